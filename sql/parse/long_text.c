#include "sql/parse/long_text.h"

#include "sql/parse/pgparse.h"
#include "sql/parse/prepass.h"

#define KEYWORD     "VALUES"
#define KEYWORD_LEN (sizeof KEYWORD - 1)

/* One statement of the text. */
struct parsing {
	struct arena *arena;
	struct arena *scratch;
	struct sql_piece piece;
	struct str text; /* up to the end of the statement */
};

/* Parses `sql`, which stands for the text from byte `base` on. */
static struct err *
parse_part(
    const struct parsing *p, const char *sql, size_t base, struct sql_stmt *out)
{
	struct sql_pg_input in = {
	    .text = p->piece.text, .sql = sql, .base = base};
	struct sql_lexer x = {str_c(sql), 0};
	struct sql_stmt *stmts;
	size_t n;

	for (size_t tokens = 0; x.text.len > SQL_PART_TOKENS_MAX &&
				sql_lex_next(&x).kind != SQL_TOK_END;)
		if (++tokens > SQL_PART_TOKENS_MAX)
			return err_hint(
			    ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				"statement has more than %u tokens",
				SQL_PART_TOKENS_MAX),
			    "Only the rows of INSERT ... VALUES are exempt "
			    "from this limit.");
	TRY(sql_pg_parse(p->arena, &in, &stmts, &n));
	if (n != 1)
		return sql_piece_error(p->arena, &p->piece,
		    (struct sql_token){
			SQL_TOK_END, p->piece.end, p->piece.end});
	*out = stmts[0];
	return arena_check(p->arena);
}

/* The statement with its semicolon, so that errors at its end name that. */
static char *
copy_statement(const struct parsing *p)
{
	const struct sql_piece *s = &p->piece;

	return arena_cstr(p->scratch,
	    str_of(p->text.p + s->start, s->end + s->semicolon - s->start));
}

/* ---- the rows of INSERT ... VALUES ---- */

/* If the next token opens a parenthesis, moves past the one that closes it. */
static bool
skip_row(struct sql_lexer *x)
{
	size_t depth = 0;

	do {
		struct sql_token t = sql_lex_next(x);

		if (sql_token_is_char(x->text, t, '('))
			depth++;
		else if (t.kind == SQL_TOK_END || !depth)
			return false;
		else if (sql_token_is_char(x->text, t, ')'))
			depth--;
	} while (depth);
	return true;
}

/* Moves past a comma and a row, or stays and returns false. */
static bool
skip_next_row(struct sql_lexer *x)
{
	struct sql_lexer ahead = *x;

	if (!sql_token_is_char(x->text, sql_lex_next(&ahead), ',') ||
	    !skip_row(&ahead))
		return false;
	*x = ahead;
	return true;
}

/* Finds the bytes from the end of the first row to the end of the last. */
static bool
find_more_rows(const struct parsing *p, size_t *start, size_t *end)
{
	struct sql_lexer x = {p->text, p->piece.start};
	struct sql_token t = sql_lex_next(&x);

	if (!sql_token_is_word(x.text, t, "insert"))
		return false;
	while (!sql_token_is_word(x.text, t, "values")) {
		t = sql_lex_next(&x);
		if (t.kind == SQL_TOK_END)
			return false;
		if (!sql_token_is_char(x.text, t, '('))
			continue;
		x.at = t.start;
		if (!skip_row(&x))
			return false;
	}
	if (!skip_row(&x))
		return false;
	*start = x.at;
	while (skip_next_row(&x))
		continue;
	*end = x.at;
	return *end > *start;
}

/* Whether the only row of s is the one that ends at byte `row_end`. A clause
 * after the rows may have a word VALUES, too. */
static bool
has_first_row(const struct parsing *p, const struct sql_stmt *s, size_t row_end)
{
	const struct sql_insert *in =
	    s->kind == SQL_STMT_INSERT ? s->u.insert : NULL;
	int end = sql_text_position(p->piece.text, row_end);

	return in && in->source && in->source->kind == SQL_SELECT_VALUES &&
	       in->source->n_values == 1 && !in->source->order.n &&
	       !in->source->limit && !in->source->offset &&
	       (!in->conflict.action || in->conflict.position >= end) &&
	       (!in->returning.n ||
		   in->returning.items[0].expr->position >= end);
}

/* Parses the rows from x->at on, up to about SQL_PART_BYTES of them. */
static struct err *
parse_rows(const struct parsing *p, struct sql_lexer *x, struct sql_stmt *out)
{
	size_t start;

	(void)sql_lex_next(x); /* the comma */
	start = x->at;
	ASSERT(skip_row(x));
	while (x->at - start < SQL_PART_BYTES && skip_next_row(x))
		continue;
	arena_reset(p->scratch);
	return parse_part(p,
	    arena_printf(p->scratch, KEYWORD "%.*s", (int)(x->at - start),
		p->text.p + start),
	    start - KEYWORD_LEN, out);
}

static struct err *
add_rows(const struct parsing *p, struct sql_lexer *x, struct sql_stmt *s)
{
	struct sql_select *values = s->u.insert->source;
	uint32_t cap = values->n_values;

	while (x->at < x->text.len) {
		struct sql_stmt part;

		TRY(parse_rows(p, x, &part));
		if (part.kind == SQL_STMT_UNSUPPORTED) {
			s->kind = part.kind;
			s->u = part.u;
			return NULL;
		}
		if (part.n_params > s->n_params)
			s->n_params = part.n_params;
		for (uint32_t i = 0; i < part.u.select->n_values; i++) {
			values->values = arena_more(p->arena, values->values,
			    values->n_values, &cap, sizeof *values->values);
			values->values[values->n_values++] =
			    part.u.select->values[i];
		}
	}
	return NULL;
}

/* ---- statements ---- */

static struct err *
parse_plain(const struct parsing *p, struct sql_stmt *out)
{
	size_t base = p->piece.start, start, end;
	char *sql;

	if (p->piece.end - base > SQL_PART_BYTES &&
	    find_more_rows(p, &start, &end)) {
		struct sql_lexer rows = {str_of(p->text.p, end), start};

		sql = copy_statement(p);
		memset(sql + (start - base), ' ', end - start);
		TRY(parse_part(p, sql, base, out));
		if (out->kind == SQL_STMT_UNSUPPORTED)
			return NULL;
		if (has_first_row(p, out, start))
			return add_rows(p, &rows, out);
	}
	return parse_part(p, copy_statement(p), base, out);
}

static struct err *
parse_statement(struct parsing *p, struct sql_stmt *out)
{
	const struct sql_piece *s = &p->piece;
	struct err *e;

	arena_reset(p->scratch);
	p->text = str_of(s->text->text.p, s->end);
	e = parse_plain(p, out);
	if (!e)
		out->text = str_of(p->text.p + s->start, s->last - s->start);
	return err_is(e, ERRCODE_SYNTAX_ERROR)
		   ? sql_prepass_piece(p->arena, s, e, out)
		   : e;
}

struct err *
sql_parse_long(struct arena *a, const struct sql_text *t,
    struct sql_stmt **stmts, size_t *n)
{
	struct parsing p = {.arena = a,
	    .scratch = arena_new(a, "part of a statement"),
	    .piece.text = t};
	struct sql_lexer x = {t->text, 0};
	uint32_t count = 0, cap = 0;
	struct err *e = NULL;

	*stmts = NULL;
	while (!e && sql_next_piece(&x, &p.piece)) {
		*stmts = arena_more(a, *stmts, count, &cap, sizeof **stmts);
		e = parse_statement(&p, &(*stmts)[count++]);
	}
	arena_free(p.scratch);
	*n = e ? 0 : count;
	return e;
}
