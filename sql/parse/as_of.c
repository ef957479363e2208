#include "sql/parse/as_of.h"
#include "sql/parse/pgparse.h"

/* Consumes OF SYSTEM TIME if these words come next. */
static bool
accept_keywords(struct sql_lexer *x)
{
	struct sql_lexer ahead = *x;

	if (!sql_token_is_word(x->text, sql_lex_next(&ahead), "of") ||
	    !sql_token_is_word(x->text, sql_lex_next(&ahead), "system") ||
	    !sql_token_is_word(x->text, sql_lex_next(&ahead), "time"))
		return false;
	*x = ahead;
	return true;
}

static bool
ends_expression(struct str text, struct sql_token t)
{
	static const char *const words[] = {"as", "cross", "deferrable",
	    "except", "fetch", "for", "from", "full", "group", "having",
	    "inner", "intersect", "into", "isolation", "join", "left", "limit",
	    "natural", "not", "offset", "on", "order", "read", "returning",
	    "right", "union", "where", "window"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (sql_token_is_word(text, t, words[i]))
			return true;
	return sql_token_is_char(text, t, ',') ||
	       sql_token_is_char(text, t, ')');
}

/* Returns the token after the expression, and leaves the lexer before it. */
static struct sql_token
skip_expression(struct sql_lexer *x)
{
	for (size_t depth = 0;;) {
		size_t before = x->at;
		struct sql_token t = sql_lex_next(x);

		if (t.kind == SQL_TOK_END || t.kind == SQL_TOK_BROKEN ||
		    (!depth && ends_expression(x->text, t))) {
			x->at = before;
			return t;
		}
		if (sql_token_is_char(x->text, t, '('))
			depth++;
		else if (sql_token_is_char(x->text, t, ')'))
			depth--;
	}
}

/* Whether the token continues a FROM list, which must precede the clause. */
static bool
continues_from(struct str text, struct sql_token t)
{
	static const char *const words[] = {"cross", "from", "full", "inner",
	    "join", "left", "natural", "right"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (sql_token_is_word(text, t, words[i]))
			return true;
	return sql_token_is_char(text, t, ',');
}

/* The lexer is past TIME. The expression is parsed as a WHERE condition, where
 * a stray word cannot pass for an alias. */
static struct err *
parse_time(struct arena *a, const struct sql_piece *p, struct sql_lexer *x,
    struct sql_as_of *out)
{
	static const char lead[] = "SELECT WHERE ";
	size_t start = x->at, n;
	struct sql_token next = skip_expression(x);
	struct sql_pg_input in = {
	    .text = p->text, .base = start - (sizeof lead - 1)};
	struct sql_stmt *s;
	struct err *e;

	if (!*out->filler && continues_from(x->text, next))
		return err_hint(sql_piece_error(a, p, next),
		    "AS OF SYSTEM TIME comes after the whole FROM clause.");
	in.sql = arena_printf(
	    a, "%s%.*s", lead, (int)(x->at - start), x->text.p + start);
	e = sql_pg_parse(a, &in, &s, &n);
	if (e && in.failure == SQL_PG_INCOMPLETE)
		return sql_piece_error(a, p, next);
	TRY(e);
	if (n == 1 && s->kind == SQL_STMT_UNSUPPORTED)
		return s->u.unsupported.error;
	if (n != 1 || s->kind != SQL_STMT_SELECT || !s->u.select->where)
		return sql_piece_error(a, p, next);
	out->time = s->u.select->where;
	out->n_params = s->n_params;
	out->end = x->at;
	return NULL;
}

static bool
lists_transaction_modes(struct str text, struct sql_token first)
{
	return sql_token_is_word(text, first, "begin") ||
	       sql_token_is_word(text, first, "start") ||
	       sql_token_is_word(text, first, "set");
}

struct err *
sql_as_of_find(
    struct arena *a, const struct sql_piece *p, struct sql_as_of *out)
{
	struct sql_lexer x = {str_of(p->text->text.p, p->end), p->start};
	struct sql_token t = sql_lex_next(&x);
	size_t depth = 0;

	*out = (struct sql_as_of){.filler = lists_transaction_modes(x.text, t)
						? "NOT DEFERRABLE"
						: ""};
	while ((t = sql_lex_next(&x)).kind != SQL_TOK_END) {
		if (sql_token_is_char(x.text, t, '('))
			depth++;
		else if (depth && sql_token_is_char(x.text, t, ')'))
			depth--;
		if (!sql_token_is_word(x.text, t, "as") || !accept_keywords(&x))
			continue;
		if (out->found)
			return err_at(ERR(a, ERRCODE_SYNTAX_ERROR,
					  "multiple AS OF SYSTEM TIME clauses "
					  "not allowed"),
			    sql_text_position(p->text, t.start));
		out->found = true;
		out->start = t.start;
		out->depth = depth;
		TRY(parse_time(a, p, &x, out));
	}
	return NULL;
}

static void
refuse(struct sql_stmt *s, struct err *e, int position)
{
	s->kind = SQL_STMT_UNSUPPORTED;
	s->u.unsupported =
	    (struct sql_unsupported){"AS OF SYSTEM TIME", err_at(e, position)};
}

/* The statement that reads, under any EXPLAIN, PREPARE or COPY. */
static struct sql_stmt *
reader(struct sql_stmt *s)
{
	if (s->kind == SQL_STMT_EXPLAIN)
		return s->u.explain.stmt;
	if (s->kind == SQL_STMT_PREPARE)
		return s->u.prepare.stmt;
	return s->kind == SQL_STMT_COPY && s->u.copy.query ? s->u.copy.query
							   : s;
}

static bool
takes_clause(const struct sql_stmt *s)
{
	if (s->kind == SQL_STMT_TRANSACTION)
		return !s->u.txn.atomic;
	if (s->kind == SQL_STMT_SET)
		return s->u.set.kind == SQL_SET_TRANSACTION;
	return s->kind <= SQL_STMT_MERGE || s->kind == SQL_STMT_DECLARE ||
	       s->kind == SQL_STMT_UNSUPPORTED;
}

void
sql_as_of_attach(struct arena *a, const struct sql_piece *p,
    const struct sql_as_of *clause, struct sql_stmt *s)
{
	struct sql_stmt *inner = reader(s);
	int position = sql_text_position(p->text, clause->start);

	if (clause->n_params > s->n_params)
		s->n_params = clause->n_params;
	if (s->kind == SQL_STMT_UNSUPPORTED)
		return;
	if (!takes_clause(inner))
		refuse(s,
		    err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				 "AS OF SYSTEM TIME is not supported in this "
				 "statement"),
			"Use it in SELECT, BEGIN or SET TRANSACTION."),
		    position);
	else if (clause->depth != (s->kind == SQL_STMT_COPY ? 1u : 0u))
		refuse(s,
		    err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				 "AS OF SYSTEM TIME is not supported in a "
				 "subquery"),
			"Move the clause to the outermost query. It applies to "
			"the whole statement."),
		    position);
	else if (inner->kind == SQL_STMT_SELECT && inner->u.select->left)
		/* It would seem to be of one operand, and apply to both. */
		refuse(s,
		    err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				 "AS OF SYSTEM TIME is not supported in an "
				 "operand of UNION, INTERSECT or EXCEPT"),
			"A statement reads all tables as of one time. Put the "
			"operation in a subquery, and the clause after it."),
		    position);
	else
		inner->as_of = clause->time;
}
