#include "gateway/auth/lines.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/text_file.h"

#define FILE_MAX     (4u << 20)
#define DEPTH_MAX    10u
#define INCLUDES_MAX 1000u
#define TOKENS_MAX   500000u

struct lexer {
	struct arena *arena;
	gw_file_reader *reader;
	uint32_t depth, n_includes, n_tokens;
};

static const char *
read_all(struct arena *a, int fd, struct str *text)
{
	struct stat st;
	struct buf b;

	if (fstat(fd, &st) != 0)
		return strerror(errno);
	if (!S_ISREG(st.st_mode))
		return "not a regular file";
	buf_init(&b, a);
	while (b.len <= FILE_MAX) {
		ssize_t n = read(fd, buf_reserve(&b, BUFSIZ), BUFSIZ);

		if (n < 0)
			return strerror(errno);
		if (n == 0) {
			*text = buf_view(&b);
			return NULL;
		}
		b.len += (size_t)n;
	}
	return "larger than 4 MB";
}

struct err *
gw_lines_file(struct arena *a, const char *path, struct str *text)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	const char *why = fd < 0 ? strerror(errno) : read_all(a, fd, text);

	if (fd >= 0)
		(void)close(fd);
	return why ? ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			 "could not open configuration file \"%s\": %s", path,
			 why)
		   : NULL;
}

bool
gw_token_is(const struct gw_token *t, const char *keyword)
{
	return !t->quoted && str_eq(t->text, str_c(keyword));
}

/* Takes one line off *rest, joined with the lines that continue it. */
static struct str
next_line(struct arena *a, struct str *rest, uint32_t *number)
{
	struct buf b;
	bool more = true;

	buf_init(&b, a);
	while (more && rest->len) {
		struct str line = text_next_line(rest);

		more = line.len && line.p[line.len - 1] == '\\';
		buf_put(&b, line.p, line.len - more);
		++*number;
	}
	return buf_view(&b);
}

static bool
separates(char c)
{
	return c == ' ' || c == '\t' || c == ',';
}

/* *rest starts with a token. Inside quotes, two quotes stand for one. */
static const char *
next_token(struct arena *a, struct str *rest, struct gw_token *out)
{
	bool in_quotes = false;
	struct buf b;
	size_t i;

	buf_init(&b, a);
	for (i = 0; i < rest->len; i++) {
		char c = rest->p[i];

		if (!in_quotes && (separates(c) || c == '#'))
			break;
		if (c != '"')
			buf_u8(&b, (uint8_t)c);
		else if (in_quotes && i + 1 < rest->len &&
			 rest->p[i + 1] == '"')
			buf_u8(&b, (uint8_t)rest->p[i++]);
		else
			in_quotes = !in_quotes;
	}
	*out = (struct gw_token){buf_view(&b), rest->p[0] == '"'};
	*rest = str_skip(*rest, i);
	if (!str_utf8(out->text, NULL))
		return "the line is not valid UTF-8 text";
	return in_quotes ? "unterminated quoted string" : NULL;
}

static const char *
add_token(struct lexer *x, struct gw_field *f, struct gw_token t)
{
	if (++x->n_tokens > TOKENS_MAX)
		return "the file has too many entries";
	f->tokens =
	    arena_more(x->arena, f->tokens, f->n, &f->cap, sizeof *f->tokens);
	f->tokens[f->n++] = t;
	return NULL;
}

static struct err *read_lines(
    struct lexer *x, const char *path, struct gw_lines *out);

/* Adds all tokens of the file `name`, which is relative to the file `from`. */
static const char *
include(struct lexer *x, const char *from, struct str name, struct gw_field *f)
{
	const char *slash = name.p[0] == '/' ? NULL : strrchr(from, '/');
	const char *path = arena_printf(x->arena, "%.*s%.*s",
	    slash ? (int)(slash - from) + 1 : 0, from, STR_FMT(name));
	const char *why = NULL;
	struct gw_lines lines;
	struct err *e;

	if (x->depth == DEPTH_MAX || ++x->n_includes > INCLUDES_MAX)
		return "files are included too deeply or too often";
	x->depth++;
	e = read_lines(x, path, &lines);
	x->depth--;
	if (e)
		return e->message;
	for (uint32_t i = 0; i < lines.n && !why; i++) {
		const struct gw_line *l = &lines.items[i];

		if (l->error)
			return arena_printf(
			    x->arena, "%s:%u: %s", path, l->number, l->error);
		for (uint32_t j = 0; j < l->n; j++)
			for (uint32_t k = 0; k < l->fields[j].n && !why; k++)
				why = add_token(x, f, l->fields[j].tokens[k]);
	}
	return why;
}

/* A field goes on for as long as its tokens end with a comma. A field that
 * names only empty files gets an empty token, which matches nothing. */
static const char *
split(struct lexer *x, const char *path, struct str rest, struct gw_line *l)
{
	bool continued = false;

	for (;;) {
		struct gw_field *f;
		struct gw_token t;
		const char *why;

		while (rest.len && separates(rest.p[0]))
			rest = str_skip(rest, 1);
		if (!rest.len || rest.p[0] == '#')
			return NULL;
		if (!continued)
			l->fields = arena_more(x->arena, l->fields, l->n++,
			    &l->cap, sizeof *l->fields);
		f = &l->fields[l->n - 1];
		why = next_token(x->arena, &rest, &t);
		if (!why && !t.quoted && t.text.len > 1 && t.text.p[0] == '@')
			why = include(x, path, str_skip(t.text, 1), f);
		else if (!why)
			why = add_token(x, f, t);
		if (!why && !f->n)
			why = add_token(x, f, (struct gw_token){STR(""), true});
		if (why)
			return why;
		continued = rest.len && rest.p[0] == ',';
	}
}

static struct err *
read_lines(struct lexer *x, const char *path, struct gw_lines *out)
{
	struct str rest = STR_NONE;
	uint32_t number = 0;

	*out = (struct gw_lines){0};
	TRY(x->reader(x->arena, path, &rest));
	if (text_problem(rest))
		return ERR(x->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "could not read configuration file \"%s\": %s", path,
		    text_problem(rest));
	rest = text_without_bom(rest);
	while (rest.len && x->n_tokens <= TOKENS_MAX) {
		struct gw_line l = {.number = number + 1};

		l.error =
		    split(x, path, next_line(x->arena, &rest, &number), &l);
		if (!l.error && !l.n)
			continue;
		out->items = arena_more(
		    x->arena, out->items, out->n, &out->cap, sizeof l);
		out->items[out->n++] = l;
	}
	return NULL;
}

static bool
is_directive(const struct gw_line *l)
{
	return !l->error && l->n == 2 &&
	       (gw_token_is(l->fields->tokens, "include") ||
		   gw_token_is(l->fields->tokens, "include_if_exists") ||
		   gw_token_is(l->fields->tokens, "include_dir"));
}

struct err *
gw_lines_read(struct arena *a, gw_file_reader *reader, const char *path,
    struct gw_lines *out)
{
	TRY(read_lines(
	    &(struct lexer){.arena = a, .reader = reader}, path, out));
	for (uint32_t i = 0; i < out->n; i++)
		if (is_directive(&out->items[i]))
			out->items[i].error =
			    "include directives are not supported: copy the "
			    "lines into this file";
	return NULL;
}
