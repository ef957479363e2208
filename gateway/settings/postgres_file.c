#include "gateway/settings/postgres_file.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/text_file.h"
#include "gateway/auth/lines.h"

#define DEPTH_MAX 10u
#define FILES_MAX 1000u
#define BLANKS    " \t"

/* ---- one file ---- */

/* *at is behind a backslash, and moves to the escape's last character. */
static char
unescape(const char **at)
{
	static const char letters[] = "bfnrt", controls[] = "\b\f\n\r\t";
	const char *p = *at, *letter = strchr(letters, *p);
	unsigned octal = 0;

	if (*p < '0' || *p > '7')
		return *(letter ? &controls[letter - letters] : p);
	for (; p < *at + 3 && *p >= '0' && *p <= '7'; p++)
		octal = octal * 8 + (unsigned)(*p - '0');
	*at = p - 1;
	return (char)octal;
}

/* Returns NULL if the value is missing, or its quote is not closed. */
static const char *
take_value(struct arena *a, const char **at)
{
	const char *p = *at;
	struct buf b;

	if (*p != '\'') {
		*at += strcspn(p, BLANKS "#'");
		return *at > p ? arena_cstr(a, str_of(p, (size_t)(*at - p)))
			       : NULL;
	}
	buf_init(&b, a);
	for (p++; *p && (*p != '\'' || p[1] == '\''); p++) {
		if (*p == '\\' && p[1]) {
			p++;
			buf_u8(&b, (uint8_t)unescape(&p));
		} else {
			p += *p == '\'';
			buf_u8(&b, (uint8_t)*p);
		}
	}
	if (!*p)
		return NULL;
	*at = p + 1;
	return buf_cstr(&b);
}

static bool
is_name_byte(char c)
{
	return !isascii(c) || isalnum(c) || c == '_' || c == '.';
}

/* `p` is at the first character of the line that is no blank. */
static struct gw_postgres_line
parse_line(struct arena *a, const char *p)
{
	const char *value;
	struct buf name;

	buf_init(&name, a);
	for (; is_name_byte(*p); p++)
		buf_u8(&name, (uint8_t)(isascii(*p) ? tolower(*p) : *p));
	p += strspn(p, BLANKS);
	p += *p == '=';
	p += strspn(p, BLANKS);
	value = take_value(a, &p);
	p += strspn(p, BLANKS);
	if (name.len && value && (!*p || *p == '#'))
		return (struct gw_postgres_line){
		    .name = buf_cstr(&name), .value = value};
	return (struct gw_postgres_line){
	    .name = buf_cstr(&name), .value = "", .error = "syntax error"};
}

static struct err *
append(struct arena *a, struct gw_postgres_lines *to, struct gw_postgres_line l)
{
	if (to->n >= GW_POSTGRES_LINES_MAX)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "%s: more than %u parameters", l.source,
		    GW_POSTGRES_LINES_MAX);
	to->items = arena_more(a, to->items, to->n, &to->cap, sizeof l);
	to->items[to->n++] = l;
	return NULL;
}

struct err *
gw_postgres_parse(struct arena *a, const char *path, struct str text,
    struct gw_postgres_lines *out)
{
	const char *problem = text_problem(text);

	if (problem)
		return ERR(
		    a, ERRCODE_CONFIG_FILE_ERROR, "%s: %s", path, problem);
	text = text_without_bom(text);
	for (uint32_t number = 1; text.len; number++) {
		const char *p = arena_cstr(a, text_next_line(&text));
		struct gw_postgres_line l;

		p += strspn(p, BLANKS);
		if (!*p || *p == '#')
			continue;
		l = parse_line(a, p);
		l.source = arena_printf(a, "%s:%u", path, number);
		TRY(append(a, out, l));
	}
	return NULL;
}

/* ---- includes ---- */

struct reader {
	struct arena *arena;
	struct gw_postgres_lines *out;
	uint32_t files; /* that have been read */
};

static struct err *read_file(
    struct reader *r, const char *path, uint32_t depth);

static int
compare_paths(const void *x, const void *y)
{
	return strcmp(*(const char *const *)x, *(const char *const *)y);
}

static struct err *
read_directory(struct reader *r, const char *path, uint32_t depth)
{
	DIR *dir = opendir(path);
	const char **paths = NULL;
	uint32_t n = 0, cap = 0;
	struct stat st;

	if (!dir)
		return ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "could not open configuration directory \"%s\": %s", path,
		    strerror(errno));
	for (const struct dirent *d; n <= FILES_MAX && (d = readdir(dir));) {
		const char *dot = strrchr(d->d_name, '.');

		if (*d->d_name == '.' || !dot || strcmp(dot, ".conf") != 0)
			continue;
		paths = arena_more(r->arena, paths, n, &cap, sizeof *paths);
		paths[n++] = arena_printf(r->arena, "%s/%s", path, d->d_name);
	}
	(void)closedir(dir);
	if (n)
		qsort(paths, n, sizeof *paths, compare_paths);
	for (uint32_t i = 0; i < n; i++)
		if (stat(paths[i], &st) != 0 || !S_ISDIR(st.st_mode))
			TRY(read_file(r, paths[i], depth));
	return NULL;
}

static struct err *
include(struct reader *r, const char *from, struct gw_postgres_line l,
    uint32_t depth)
{
	const char *slash = strrchr(from, '/'), *path = l.value;
	struct stat st;

	if (*path != '/' && slash)
		path = arena_printf(
		    r->arena, "%.*s/%s", (int)(slash - from), from, path);
	if (*l.value && (stat(path, &st) == 0 || errno != ENOENT))
		return strcmp(l.name, "include_dir") == 0
			   ? read_directory(r, path, depth + 1)
			   : read_file(r, path, depth + 1);
	if (strcmp(l.name, "include_if_exists") == 0)
		return NULL;
	l.error = arena_printf(r->arena, "could not find \"%s\"", l.value);
	return append(r->arena, r->out, l);
}

static bool
is_include(const struct gw_postgres_line *l)
{
	return !l->error && (strcmp(l->name, "include") == 0 ||
				strcmp(l->name, "include_dir") == 0 ||
				strcmp(l->name, "include_if_exists") == 0);
}

static struct err *
read_file(struct reader *r, const char *path, uint32_t depth)
{
	struct gw_postgres_lines lines = {.n = 0};
	struct str text;

	if (depth > DEPTH_MAX || ++r->files > FILES_MAX)
		return ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR,
		    "%s: includes are limited to %u files in %u levels", path,
		    FILES_MAX, DEPTH_MAX);
	TRY(gw_lines_file(r->arena, path, &text));
	TRY(gw_postgres_parse(r->arena, path, text, &lines));
	for (uint32_t i = 0; i < lines.n; i++)
		TRY(is_include(&lines.items[i])
			? include(r, path, lines.items[i], depth)
			: append(r->arena, r->out, lines.items[i]));
	return NULL;
}

struct err *
gw_postgres_read(
    struct arena *a, const char *path, struct gw_postgres_lines *out)
{
	return read_file(&(struct reader){a, out, 0}, path, 0);
}
