/* SEARCH and CYCLE: the columns that they add to a recursive query.
 *
 * Each term is wrapped in a query that computes them from the term's columns
 * c0, c1, ... and, in the recursive term, from those of the previous row. */
#include "expr/extension/extension.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/stored.h"

static uint32_t
column_of(const struct sql_bound_cte *cte, const char *name)
{
	uint32_t i = 0;

	while (i < cte->n_shown && strcmp(cte->cols[i].name, name) != 0)
		i++;
	return i;
}

/* Writes "c0, c2" for the columns that a clause lists. */
static struct err *
list_columns(struct sql_bind *b, const struct sql_bound_cte *cte, bool search,
    const char **out)
{
	const struct sql_search *s = cte->ast->search;
	const struct sql_cycle *c = cte->ast->cycle;
	const char **names = search ? s->columns : c->columns;
	const char *what = search ? "search" : "cycle";
	int position = search ? s->position : c->position;
	struct buf text;

	buf_init(&text, b->arena);
	for (uint32_t i = 0; i < (search ? s->n_columns : c->n_columns); i++) {
		if (column_of(cte, names[i]) == cte->n_shown)
			return err_at(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
					  "%s column \"%s\" not in WITH query "
					  "column list",
					  what, names[i]),
			    position);
		for (uint32_t k = 0; k < i; k++)
			if (strcmp(names[k], names[i]) == 0)
				return err_at(
				    ERR(b->arena, ERRCODE_DUPLICATE_COLUMN,
					"%s column \"%s\" specified more than "
					"once",
					what, names[i]),
				    position);
		buf_printf(
		    &text, "%sc%u", i ? ", " : "", column_of(cte, names[i]));
	}
	*out = buf_cstr(&text);
	return NULL;
}

static struct err *
check_names(struct sql_bind *b, const struct sql_bound_cte *cte)
{
	static const char *const what[] = {
	    "search sequence", "cycle mark", "cycle path"};
	const struct sql_search *s = cte->ast->search;
	const struct sql_cycle *c = cte->ast->cycle;
	const char *names[] = {
	    s ? s->sequence : NULL, c ? c->mark : NULL, c ? c->path : NULL};

	for (int i = 0; i < 3; i++) {
		int position = !names[i] ? 0 : i ? c->position : s->position;

		if (names[i] && column_of(cte, names[i]) < cte->n_shown)
			return err_at(
			    ERR(b->arena, ERRCODE_SYNTAX_ERROR,
				"%s column name \"%s\" already used in "
				"WITH query column list",
				what[i], names[i]),
			    position);
		for (int k = i + 1; names[i] && k < 3; k++)
			if (names[k] && strcmp(names[i], names[k]) == 0)
				return err_at(
				    ERR(b->arena, ERRCODE_SYNTAX_ERROR,
					"%s column name and %s column name are "
					"the "
					"same",
					what[i], what[k]),
				    position);
	}
	return NULL;
}

/* ---- the wrapper ---- */

static void
add_out(
    struct sql_bind *b, struct sql_query *q, const char *name, struct expr *e)
{
	ASSERT(q->n_outs == q->n_visible);
	q->outs = arena_grow(b->arena, q->outs, q->n_outs * sizeof *q->outs,
	    (q->n_outs + 1) * sizeof *q->outs);
	q->outs[q->n_outs++] = (struct sql_out){.expr = e, .name = name};
	q->n_visible++;
}

/* Binds the text of an expression over the columns of the wrapped term. */
static struct err *
bind_text(struct sql_bind *b, struct sql_query *q, const char *text,
    struct expr **out)
{
	struct sql_scope scope = {.query = q};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = "WITH"};
	const struct sql_env *env = b->env;
	struct sql_stmt *stmts;
	struct err *e;
	size_t n;

	TRY(sql_parse(b->arena,
	    str_c(arena_printf(b->arena, "SELECT %s", text)), &stmts, &n));
	/* Without notes, its operators and types are the built-in ones. */
	b->env = sql_stored_env(b->arena, env, &(struct cl_stored_sql){0});
	e = sql_bind_expr(&c, stmts[0].u.select->targets.items[0].expr, out);
	b->env = env;
	if (e)
		e->position = 0;
	return e;
}

static struct err *
add_text(
    struct sql_bind *b, struct sql_query *q, const char *name, const char *text)
{
	struct expr *e;

	TRY(bind_text(b, q, text, &e));
	add_out(b, q, name, e);
	return NULL;
}

/* Makes the recursive term return the added columns of the previous row. */
static struct err *
pass_previous(
    struct sql_bind *b, const struct sql_bound_cte *cte, struct sql_query *term)
{
	static const char *const names[] = {"seq", "mark", "path"};
	uint32_t i = 0;

	while (i < term->n_rels && term->rels[i] != cte->working)
		i++;
	if (i == term->n_rels || term->grouped || term->windows ||
	    term->n_outs != term->n_visible)
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "with a SEARCH or CYCLE clause, the recursive reference to "
		    "WITH query \"%s\" must be at the top level of its "
		    "right-hand "
		    "SELECT",
		    cte->ast->name);
	for (i = cte->n_shown; i < cte->n_cols; i++)
		add_out(b, term, names[i - cte->n_shown + !cte->ast->search],
		    sql_rel_expr(b, term, cte->working, i, 0));
	return NULL;
}

/* Wraps the term, and gives it the columns "yes" and "no": the cycle marks. */
static struct err *
wrap(struct sql_bind *b, const struct sql_bound_cte *cte,
    struct sql_query **term)
{
	const struct sql_cycle *cycle = cte->ast->cycle;
	struct sql_ectx c = {.b = b, .clause = "CYCLE"};
	struct expr *marks[2];
	uint32_t type;

	for (uint32_t i = 0; i < cte->n_shown; i++) {
		struct sql_out *o = &(*term)->outs[i];

		if (o->expr->type == EX_UNKNOWN)
			TRY(sql_coerce(b, o->expr, cte->cols[i].type, -1,
			    EX_IMPLICIT, &o->expr));
	}
	TRY(sql_wrap_query(b, term));
	for (uint32_t i = 0; i < cte->n_shown; i++)
		(*term)->outs[i].name = arena_printf(b->arena, "c%u", i);
	if (cycle) {
		TRY(sql_bind_expr(&c, cycle->value, &marks[0]));
		TRY(sql_bind_expr(&c, cycle->otherwise, &marks[1]));
		TRY(sql_common(b, marks, 2, "CYCLE", &type));
		add_out(b, *term, "yes", marks[0]);
		add_out(b, *term, "no", marks[1]);
	}
	TRY(sql_wrap_query(b, term));
	sql_item_of_rel(b, *term);
	(*term)->n_outs = (*term)->n_visible = cte->n_shown;
	return NULL;
}

static struct err *
add_search(struct sql_bind *b, const struct sql_bound_cte *cte, bool recursive,
    struct sql_query *q)
{
	const struct sql_search *s = cte->ast->search;
	const char *columns;

	TRY(list_columns(b, cte, true, &columns));
	return add_text(b, q, s->sequence,
	    s->breadth_first
		? arena_printf(b->arena, "ROW(%s, %s)",
		      recursive ? "(seq).f1 + 1" : "0::int8", columns)
		: arena_printf(b->arena, "%sARRAY[ROW(%s)]",
		      recursive ? "seq || " : "", columns));
}

static struct err *
add_cycle(struct sql_bind *b, const struct sql_bound_cte *cte, bool recursive,
    struct sql_query *q)
{
	const struct sql_cycle *c = cte->ast->cycle;
	const char *columns;

	TRY(list_columns(b, cte, false, &columns));
	TRY(add_text(b, q, c->mark,
	    !recursive
		? "no"
		: arena_printf(b->arena,
		      "CASE WHEN ROW(%s) = ANY (path) THEN yes ELSE no END",
		      columns)));
	TRY(add_text(b, q, c->path,
	    arena_printf(b->arena, "%sARRAY[ROW(%s)]",
		recursive ? "path || " : "", columns)));
	if (!recursive)
		return NULL;
	/* Arrays compare by the equality of their element type, also an
	 * extension's. */
	return bind_text(b, q,
	    ex_is_extension_type(q->outs[q->n_outs - 2].expr->type)
		? "ARRAY[mark] <> ARRAY[yes]"
		: "mark <> yes",
	    &q->where);
}

struct err *
sql_add_search_columns(struct sql_bind *b, struct sql_bound_cte *cte,
    bool recursive, struct sql_query **term)
{
	const struct sql_cte *ast = cte->ast;

	if (!ast->search && !ast->cycle)
		return NULL;
	if ((*term)->setop)
		return ERR(b->arena,
		    recursive ? ERRCODE_SYNTAX_ERROR
			      : ERRCODE_FEATURE_NOT_SUPPORTED,
		    "with a SEARCH or CYCLE clause, the %s side of the UNION "
		    "must "
		    "be a SELECT",
		    recursive ? "right" : "left");
	if ((*term)->n_visible != cte->n_shown)
		return err_at(
		    ERR(b->arena, ERRCODE_SYNTAX_ERROR,
			"each UNION query must have the same number of "
			"columns"),
		    (*term)->n_visible ? sql_leftmost((*term)->outs[0].expr)
				       : 0);
	if (recursive)
		TRY(pass_previous(b, cte, *term));
	TRY(wrap(b, cte, term));
	if (ast->search)
		TRY(add_search(b, cte, recursive, *term));
	if (ast->cycle)
		TRY(add_cycle(b, cte, recursive, *term));
	if (recursive)
		return NULL;
	for (; cte->n_cols < (*term)->n_visible; cte->n_cols++) {
		const struct sql_out *o = &(*term)->outs[cte->n_cols];

		cte->cols[cte->n_cols] =
		    sql_column_like(o->name, o->expr, cte->n_cols);
	}
	return check_names(b, cte);
}
