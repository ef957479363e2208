#include "sql/parse/series_clauses.h"

#include "sql/parse/duration.h"

struct lifting {
	struct arena *arena;
	const struct sql_piece *piece;
	struct sql_lexer lexer;
	struct sql_token token; /* the next one to be looked at */
	char *copy;
	struct sql_series_clauses *out;
};

static void
advance(struct lifting *l)
{
	l->token = sql_lex_next(&l->lexer);
}

static bool
at_word(const struct lifting *l, const char *word)
{
	return sql_token_is_word(l->lexer.text, l->token, word);
}

static bool
at_char(const struct lifting *l, char c)
{
	return sql_token_is_char(l->lexer.text, l->token, c);
}

static bool
at_end(const struct lifting *l)
{
	return l->token.kind == SQL_TOK_END || l->token.kind == SQL_TOK_BROKEN;
}

static struct sql_token
peek(const struct lifting *l)
{
	struct sql_lexer ahead = l->lexer;

	return sql_lex_next(&ahead);
}

static struct err *
unexpected(const struct lifting *l)
{
	return sql_piece_error(l->arena, l->piece, l->token);
}

static void
blank(struct lifting *l, size_t start, size_t end)
{
	memset(l->copy + (start - l->piece->start), ' ', end - start);
}

/* Returns the option that the next list element sets, or NULL. A column may
 * have the name of a clause, but no type begins as a clause continues. */
static const char *
clause_name(const struct lifting *l)
{
	struct sql_token next = peek(l);

	if (at_word(l, "series") &&
	    sql_token_is_word(l->lexer.text, next, "key"))
		return "series_key";
	if (next.kind == SQL_TOK_WORD || next.kind == SQL_TOK_QUOTED)
		return NULL;
	if (at_word(l, "retention"))
		return "retention";
	return at_word(l, "ooo") ? "ooo" : NULL;
}

/* The token is KEY. */
static struct err *
read_columns(struct lifting *l, struct sql_option *o)
{
	uint32_t cap = 0;

	o->kind = SQL_OPT_LIST;
	advance(l);
	if (!at_char(l, '('))
		return unexpected(l);
	do {
		struct sql_expr *e = NEW(l->arena, struct sql_expr);

		advance(l);
		if (l->token.kind != SQL_TOK_WORD &&
		    (l->token.kind != SQL_TOK_QUOTED ||
			l->lexer.text.p[l->token.start] != '"' ||
			l->token.end - l->token.start == 2))
			return unexpected(l);
		e->kind = SQL_E_STRING;
		e->position = sql_text_position(l->piece->text, l->token.start);
		e->u.text = sql_token_name(l->arena, l->lexer.text, l->token);
		o->list.items = arena_more(l->arena, o->list.items, o->list.n,
		    &cap, sizeof(struct sql_expr *));
		o->list.items[o->list.n++] = e;
		advance(l);
	} while (at_char(l, ','));
	return at_char(l, ')') ? NULL : unexpected(l);
}

static struct err *
read_duration(struct lifting *l, struct sql_option *o)
{
	o->kind = SQL_OPT_STRING;
	o->text = l->token.kind == SQL_TOK_STRING
		      ? sql_token_string(l->arena, l->lexer.text, l->token)
		      : sql_duration_read(l->arena, &l->lexer, l->token);
	return o->text ? NULL
		       : err_hint(unexpected(l),
			     "Write a duration such as 90d, 10m or '90 days'.");
}

static struct err *
lift_clause(struct lifting *l, const char *name)
{
	struct sql_options have = {l->out->options, l->out->n};
	size_t start = l->token.start;
	struct sql_option o = {
	    .name = name, .position = sql_text_position(l->piece->text, start)};

	if (sql_option_find(&have, name))
		return err_at(ERR(l->arena, ERRCODE_SYNTAX_ERROR,
				  "conflicting or redundant options"),
		    o.position);
	advance(l);
	TRY(at_word(l, "key") ? read_columns(l, &o) : read_duration(l, &o));
	l->out->options[l->out->n++] = o;
	blank(l, start, l->lexer.at);
	advance(l);
	return at_char(l, ',') || at_char(l, ')') ? NULL : unexpected(l);
}

static void
skip_element(struct lifting *l)
{
	for (size_t depth = 0; !at_end(l); advance(l)) {
		bool closes = at_char(l, ')') || at_char(l, ']');

		if (!depth && (closes || at_char(l, ',')))
			return;
		depth += at_char(l, '(') || at_char(l, '[');
		depth -= closes;
	}
}

/* The token opens the list. A comma stays only between elements that stay. */
static struct err *
lift_clauses(struct lifting *l)
{
	bool any_kept = false;

	do {
		struct sql_token before = l->token;
		bool comma = at_char(l, ',');
		const char *name;

		advance(l);
		if (comma && (at_char(l, ',') || at_char(l, ')')))
			return unexpected(l);
		name = clause_name(l);
		if (comma && (name || !any_kept))
			blank(l, before.start, before.end);
		any_kept |= !name;
		if (name)
			TRY(lift_clause(l, name));
		else
			skip_element(l);
	} while (at_char(l, ','));
	return NULL;
}

struct err *
sql_series_clauses_lift(struct arena *a, const struct sql_piece *p, char *copy,
    struct sql_series_clauses *out)
{
	struct lifting l = {.arena = a,
	    .piece = p,
	    .lexer = {str_of(p->text->text.p, p->end), p->start},
	    .out = out};
	size_t start;

	l.copy = copy;
	advance(&l);
	if (!at_word(&l, "create"))
		return NULL;
	advance(&l);
	if (at_word(&l, "temp") || at_word(&l, "temporary") ||
	    at_word(&l, "unlogged"))
		advance(&l);
	start = l.token.start;
	if (at_word(&l, "time") &&
	    sql_token_is_word(l.lexer.text, peek(&l), "series"))
		advance(&l);
	else if (!at_word(&l, "timeseries"))
		return NULL;
	out->found = true;
	blank(&l, start, l.token.end);
	advance(&l);
	if (!at_word(&l, "table"))
		return unexpected(&l);
	while (!at_end(&l) && !at_char(&l, '(') && !at_word(&l, "as") &&
	       !at_word(&l, "with"))
		advance(&l);
	return at_char(&l, '(') ? lift_clauses(&l) : unexpected(&l);
}

struct err *
sql_series_clauses_attach(struct arena *a,
    const struct sql_series_clauses *clauses, struct sql_stmt *s)
{
	struct sql_options *to;
	struct sql_option *items;

	if (!clauses->found || s->kind != SQL_STMT_CREATE_TABLE)
		return NULL;
	to = &s->u.create_table->options;
	items = NEW_N(a, struct sql_option, clauses->n + to->n + 1);
	for (uint32_t i = 0; i < clauses->n + to->n; i++)
		items[i] = i < clauses->n ? clauses->options[i]
					  : to->items[i - clauses->n];
	*to = (struct sql_options){items, clauses->n + to->n};
	if (sql_option_find(to, "series_key"))
		return NULL;
	return err_at(
	    err_hint(ERR(a, ERRCODE_SYNTAX_ERROR,
			 "a time-series table needs a series key"),
		"Add SERIES KEY (column, ...) to the list in parentheses."),
	    s->u.create_table->table.position);
}
