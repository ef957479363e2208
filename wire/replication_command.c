/* The grammar of replication commands, which is not that of SQL. */
#include "base/ascii.h"
#include "wire/replication.h"

enum token { END, WORD, QUOTED_NAME, STRING, MARK, UNTERMINATED };

struct parser {
	struct arena *arena;
	struct str rest;
	enum token token; /* the next one */
	struct str text;  /* a word in lower case; a string without quotes */
	struct wire_command *out;
};

/* ---- tokens ---- */

static bool
ends_word(char c)
{
	return ascii_is_space(c) || !c || strchr("(),;'\"", c);
}

static enum token
scan_quoted(struct parser *p, struct buf *b)
{
	char quote = p->rest.p[0];

	for (size_t i = 1; i < p->rest.len; i++) {
		if (p->rest.p[i] == quote &&
		    (++i == p->rest.len || p->rest.p[i] != quote)) {
			p->rest = str_skip(p->rest, i);
			return quote == '"' ? QUOTED_NAME : STRING;
		}
		buf_u8(b, (uint8_t)p->rest.p[i]);
	}
	return UNTERMINATED;
}

static enum token
scan(struct parser *p, struct buf *b)
{
	size_t n = 0;

	while (p->rest.len && ascii_is_space(p->rest.p[0]))
		p->rest = str_skip(p->rest, 1);
	if (!p->rest.len)
		return END;
	if (p->rest.p[0] == '"' || p->rest.p[0] == '\'')
		return scan_quoted(p, b);
	for (; n < p->rest.len && !ends_word(p->rest.p[n]); n++) {
		char c = p->rest.p[n];

		buf_u8(b, (uint8_t)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c));
	}
	if (!n)
		buf_u8(b, (uint8_t)p->rest.p[0]);
	p->rest = str_skip(p->rest, n ? n : 1);
	return n ? WORD : MARK;
}

static void
advance(struct parser *p)
{
	struct buf b;

	buf_init(&b, p->arena);
	p->token = scan(p, &b);
	p->text = str_of(buf_cstr(&b), b.len);
}

/* Takes a keyword or a punctuation mark, if it is next. */
static bool
take(struct parser *p, const char *text)
{
	if ((p->token != WORD && p->token != MARK) ||
	    !str_eq(p->text, str_c(text)))
		return false;
	advance(p);
	return true;
}

static bool
take_name(struct parser *p, struct str *name)
{
	if ((p->token != WORD && p->token != QUOTED_NAME) || !p->text.len)
		return false;
	*name = p->text;
	advance(p);
	return true;
}

/* ---- commands ---- */

static bool
add_option(struct parser *p, struct str name, struct str value)
{
	struct wire_command *c = p->out;

	if (c->n_options == WIRE_COMMAND_OPTIONS_MAX)
		return false;
	if (!c->options)
		c->options = NEW_N(
		    p->arena, struct wire_param_pair, WIRE_COMMAND_OPTIONS_MAX);
	c->options[c->n_options++] = (struct wire_param_pair){name, value};
	return true;
}

static bool
options(struct parser *p)
{
	if (!take(p, "("))
		return true;
	do {
		struct str name, value = STR_NONE;

		if (!take_name(p, &name))
			return false;
		if (p->token == STRING || p->token == WORD) {
			value = p->text;
			advance(p);
		}
		if (!add_option(p, name, value))
			return false;
	} while (take(p, ","));
	return take(p, ")");
}

static bool
old_options(struct parser *p)
{
	static const char *const words[][3] = {
	    {"export_snapshot", "snapshot", "export"},
	    {"noexport_snapshot", "snapshot", "nothing"},
	    {"use_snapshot", "snapshot", "use"},
	    {"two_phase", "two_phase", "true"}};
	const size_t n = sizeof words / sizeof *words;

	while (p->token == WORD) {
		size_t i = 0;

		while (i < n && !take(p, words[i][0]))
			i++;
		if (i == n ||
		    !add_option(p, str_c(words[i][1]), str_c(words[i][2])))
			return false;
	}
	return true;
}

static bool
create_slot(struct parser *p, bool *physical)
{
	if (!take_name(p, &p->out->slot))
		return false;
	p->out->temporary = take(p, "temporary");
	*physical = take(p, "physical");
	return take(p, "logical") && take_name(p, &p->out->plugin) &&
	       (p->token == WORD ? old_options(p) : options(p));
}

static bool
start_replication(struct parser *p, bool *physical)
{
	if (take(p, "slot") && !take_name(p, &p->out->slot))
		return false;
	*physical = !take(p, "logical");
	if (!p->out->slot.len || p->token != WORD ||
	    !wire_lsn_read(p->text, &p->out->lsn))
		return false;
	advance(p);
	return options(p);
}

struct err *
wire_command_read(struct arena *a, struct str text, struct wire_command *out)
{
	struct parser p = {.arena = a, .rest = text, .out = out};
	bool ok = true, physical = false;

	*out = (struct wire_command){.kind = WIRE_NO_COMMAND};
	advance(&p);
	if (take(&p, "identify_system")) {
		out->kind = WIRE_IDENTIFY_SYSTEM;
	} else if (take(&p, "create_replication_slot")) {
		out->kind = WIRE_CREATE_SLOT;
		ok = create_slot(&p, &physical);
	} else if (take(&p, "drop_replication_slot")) {
		out->kind = WIRE_DROP_SLOT;
		ok = take_name(&p, &out->slot);
		out->wait = take(&p, "wait");
	} else if (take(&p, "start_replication")) {
		out->kind = WIRE_START_REPLICATION;
		ok = start_replication(&p, &physical);
	} else {
		physical = take(&p, "base_backup") ||
			   take(&p, "timeline_history") ||
			   take(&p, "read_replication_slot");
		if (!physical)
			return NULL;
	}
	if (physical)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "physical replication is not supported");
	(void)take(&p, ";");
	return ok && p.token == END
		   ? NULL
		   : ERR(a, ERRCODE_SYNTAX_ERROR,
			 "syntax error in replication command");
}

bool
wire_names_read(
    struct arena *a, struct str list, struct str **names, uint32_t *n)
{
	struct parser p = {.arena = a, .rest = list};
	uint32_t cap = 0;

	*names = NULL;
	*n = 0;
	advance(&p);
	do {
		*names = arena_more(a, *names, *n, &cap, sizeof **names);
		if (*n == UINT16_MAX || !take_name(&p, &(*names)[(*n)++]))
			return false;
	} while (take(&p, ","));
	return p.token == END;
}
