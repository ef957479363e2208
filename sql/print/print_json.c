/* The SQL/JSON constructs. As in PostgreSQL, some clauses that were left out
 * are spelled out, and others that repeat a default are left out. */
#include "expr/json/jsonpath.h"
#include "sql/bind/bind_json.h"
#include "sql/print/print_int.h"

#define INDENT 4

/* In place of a type that the text does not name: that of the call's result. */
static const struct sql_typename of_result;

struct printing {
	struct sql_printer *p;
	const struct sql_expr *e;
	struct sql_phrase **args;
	uint32_t n_unnamed; /* paths that have been given a name */
};

static struct sql_declared
type_of(const struct printing *g, const struct sql_json *j)
{
	const struct sql_traced_type *result =
	    sql_traced_type(g->p->trace, g->e);
	struct sql_declared t = {.type = EX_TEXT, .typmod = -1};
	struct sql_printer *p = g->p;

	if ((!j->type || j->type == &of_result) && result)
		t.type = result->type;
	else if (j->type && !p->failure)
		p->failure = sql_type_find(p->arena, p->bind.env, j->type, &t);
	return t;
}

static void
complete_clauses(struct sql_json *j)
{
	enum ex_json_behavior usual =
	    j->kind == SQL_JSON_EXISTS  ? EX_JSON_GIVE_FALSE
	    : j->kind == SQL_JSON_TABLE ? EX_JSON_GIVE_ARRAY
					: EX_JSON_GIVE_NULL;

	for (int i = 0; i < 2; i++)
		j->on[i].given &= j->on[i].how != usual;
	j->has_wrapper = j->has_quotes = j->kind == SQL_JSON_QUERY;
	j->returning.given &= j->returning.encoding != NULL;
}

/* SQL_JSON_NESTING_MAX bounds the recursion. */
static void
complete_table(struct printing *g, struct sql_json *j)
{
	struct arena *a = g->p->arena;
	const struct sql_json *given = j->columns;
	uint32_t n = 0;

	if (!j->name)
		j->name = arena_printf(a, "json_table_path_%u", g->n_unnamed++);
	j->columns = NEW_N(a, struct sql_json, j->n_columns);
	for (int nested = 0; nested < 2; nested++)
		for (uint32_t i = 0; i < j->n_columns; i++)
			if ((given[i].kind == SQL_JSON_NESTED) == nested)
				j->columns[n++] = given[i];
	for (struct sql_json *c = j->columns; c < j->columns + n; c++) {
		uint32_t type = c->type ? type_of(g, c).type : EX_INT4;

		if (c->kind == SQL_JSON_NESTED)
			complete_table(g, c);
		c->kind = sql_json_column_kind(c, type);
		complete_clauses(c);
		c->returning.given |=
		    c->kind == SQL_JSON_QUERY && ex_type(type)->category == 'S';
	}
}

static struct sql_phrase *
path(struct sql_printer *p, struct sql_phrase *x)
{
	x = sql_print_settled(p, x, EX_JSONPATH);
	return x->unlabeled && x->value.type == EX_JSONPATH ? x->unlabeled : x;
}

static void
add_piece(struct printing *g, const struct sql_json_piece *piece,
    struct sql_phrase *to)
{
	struct sql_printer *p = g->p;
	struct sql_phrase *x = NULL;
	struct sql_declared t;

	sql_phrase_add(p, to, "%s", piece->words);
	switch (piece->role) {
	case SQL_JSON_AS_NAME:
		sql_phrase_add(p, to, "%i", piece->name);
		break;
	case SQL_JSON_AS_TYPE:
		t = type_of(g, piece->of);
		sql_phrase_add(p, to, "%s",
		    t.domain ? sql_print_type(p->arena, t.domain, -1)
			     : sql_print_type(p->arena, t.type, t.typmod));
		break;
	case SQL_JSON_AS_VALUE:
		x = g->args[piece->arg];
		/* PostgreSQL leaves the key of an object without a type. */
		if (!x->untyped || !x->literal ||
		    strcmp(piece->next->words, " : ") != 0)
			x = sql_print_settled(p, x, EX_TEXT);
		break;
	case SQL_JSON_AS_PATH:
		x = path(p, g->args[piece->arg]);
		break;
	case SQL_JSON_AS_DEFAULT:
		t = type_of(g, piece->of);
		x = sql_print_settled_as(
		    p, g->args[piece->arg], t.type, t.typmod);
		break;
	case SQL_JSON_AS_ORDER:
		if (g->e->u.call->order.n)
			sql_phrase_add(p, to, " %p",
			    sql_print_order(p, &g->e->u.call->order));
		break;
	case SQL_JSON_AS_LINE:
	case SQL_JSON_AS_INDENT:
		sql_phrase_indent(p, to, INDENT * ((int)piece->arg - 1));
		if (piece->role == SQL_JSON_AS_LINE)
			sql_phrase_break(p, to, 0);
		break;
	case SQL_JSON_AS_NOTHING:
		break;
	}
	if (x)
		sql_phrase_add(p, to, "%p", x);
}

/* In the pretty style the test has no parentheses of its own. */
static struct sql_phrase *
predicate(struct printing *g, const struct sql_json_piece *piece)
{
	struct sql_printer *p = g->p;
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_TEST, "");

	g->args[0] = sql_phrase_operand(
	    p, sql_print_settled(p, g->args[0], EX_TEXT), SQL_FORM_TEST, 0);
	for (piece = p->pretty ? piece->next : piece;
	     piece && (piece->next || !p->pretty); piece = piece->next)
		add_piece(g, piece, x);
	return x;
}

struct sql_phrase *
sql_print_json(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	struct printing g = {p, e, args, 0};
	struct sql_json j = *sql_json_of(e);
	const struct sql_json_piece *piece;
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_CALL, "");

	if (j.kind == SQL_JSON_TABLE)
		complete_table(&g, &j);
	else if (!j.type && j.kind != SQL_JSON_PARSE &&
		 j.kind != SQL_JSON_SCALAR && j.kind != SQL_JSON_IS &&
		 j.kind != SQL_JSON_EXISTS && sql_traced_type(p->trace, e))
		j.type = &of_result;
	complete_clauses(&j);
	piece = sql_json_syntax(p->arena, &j, e->n_args);
	if (j.kind == SQL_JSON_IS)
		return predicate(&g, piece);
	for (; piece; piece = piece->next)
		add_piece(&g, piece, x);
	return x;
}
