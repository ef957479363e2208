#include "sql/bind/virtual_column.h"

#include "expr/property.h"
#include "sql/ast/columns.h"
#include "sql/bind/generation.h"
#include "sql/bind/stored.h"

/* ---- references ---- */

static struct err *
fail(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	(void)n, (void)out;
	return ERR(ctx->arena, ERRCODE_INVALID_OBJECT_DEFINITION,
	    "could not compute a virtual generated column: %.*s",
	    STR_FMT(args[0].u.s));
}

/* A reference cannot fail to bind, so its evaluation reports the error. */
static struct expr *
failure(struct arena *a, uint32_t type, const struct err *why)
{
	static const struct ex_func func = {.id = SQL_FUNC_UNBOUND_COLUMN,
	    .name = "unbound_column",
	    .ret = EX_ANY,
	    .n_args = 1,
	    .args = {EX_TEXT},
	    .volatility = EX_STABLE,
	    .fn = fail};
	struct expr *text = ex_const(a, val_str(EX_TEXT, str_c(why->message)));
	struct expr *e = ex_call(a, &func, arena_dup(a, &text, sizeof text), 1);

	e->type = type;
	return e;
}

/* The table whose names the expression has. Stored SQL sees its tables under
 * their former names. */
static const struct cl_table *
named_table(const struct sql_bind *b, const struct cl_table *t,
    const struct cl_column *c)
{
	const struct cl_table *now = cl_catalog_table(b->env->catalog, t->id);
	const struct cl_column *own =
	    now ? cl_table_column_id(now, c->id) : NULL;

	return own && own->generated == c->generated ? now : t;
}

/* The inputs need no privileges of their own. */
static struct expr *
over_base_row(struct sql_bind *b, struct sql_query *q, struct sql_rel *r,
    const struct cl_table *t, struct expr *e)
{
	struct expr **inputs = NEW_N(b->arena, struct expr *, t->n_columns + 1);
	bool *read = NEW_N(b->arena, bool, t->n_columns + 1);
	struct sql_need *need = r->need;

	sql_mark_columns(e, read);
	r->need = NULL;
	for (uint32_t i = 0; i < t->n_columns; i++) {
		for (uint32_t k = 0; read[i] && k < r->n_cols; k++)
			if (r->cols[k].id == t->columns[i].id)
				inputs[i] = sql_rel_expr(b, q, r, k, 0);
		ASSERT(!read[i] || inputs[i]);
	}
	r->need = need;
	return sql_substitute(b->arena, e, inputs);
}

/* Where an outer join may find no row, the value is NULL whatever the inputs
 * are. The target of a change and a stored expression always have their row. */
static struct expr *
row_guard(struct sql_bind *b, struct sql_query *q, const struct sql_rel *r)
{
	for (uint32_t i = 0; r->in_from && q->n_rels > 1 && i < q->n_rels; i++)
		if (q->rels[i] == r)
			return sql_item_has_row(b, q,
			    &(struct sql_item){.first_rel = i, .n_rels = 1});
	return NULL;
}

/* A true condition that differs for each column. It keeps grouping sets and
 * updatable views from taking the column for an equal expression. */
static struct expr *
identity_of(struct arena *a, const struct cl_column *c)
{
	struct expr *id = ex_const(a, val_int(EX_INT4, c->id));

	return ex_op(
	    a, EX_IS_NOT_NULL, EX_BOOL, arena_dup(a, &id, sizeof id), 1);
}

struct expr *
sql_virtual_column_expr(
    struct sql_bind *b, struct sql_query *q, struct sql_rel *r, uint32_t col)
{
	const struct cl_column *c = r->cols[col].virtual;
	const struct cl_table *t = named_table(b, r->table, c);
	struct arena *a = b->arena;
	struct expr *e;
	struct err *failed = sql_generation_bind(a, b->env, t, c, &e);

	if (failed)
		return failure(a, c->type, failed);
	e = over_base_row(b, q, r, t, e);
	if (q->writes_sets || e->node == EX_COLUMN)
		e = sql_only_if(a, identity_of(a, c), e);
	e = arena_dup(a, sql_only_if(a, row_guard(b, q, r), e), sizeof *e);
	e->typmod = c->typmod;
	return e;
}

/* ---- definitions ---- */

const struct cl_table *
sql_without_virtual(struct arena *a, const struct cl_table *t)
{
	struct cl_table *copy = arena_dup(a, t, sizeof *t);
	struct cl_column *columns =
	    arena_dup(a, t->columns, t->n_columns * sizeof *columns);

	for (uint32_t i = 0; i < t->n_columns; i++)
		columns[i].is_virtual = false;
	copy->columns = columns;
	return copy;
}

static bool
has_users_type(const struct cl_column *c)
{
	return c->domain || ex_type_kind(c->type) != EX_KIND_BUILTIN;
}

struct err *
sql_virtual_column_check(struct arena *a, const struct cl_table *t,
    const struct cl_column *column, const struct cl_stored_sql *stored)
{
	const struct sql_expr *e;
	const char *what = NULL;

	if (has_users_type(column))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "virtual generated column \"%.*s\" cannot have a %s type",
		    STR_FMT(column->name),
		    column->domain ? "domain" : "user-defined");
	TRY(sql_stored_expr(a, stored->text, &e));
	for (const struct cl_column *c = t->columns;
	     c < t->columns + t->n_columns; c++)
		if (sql_column_visible(c) && has_users_type(c) &&
		    sql_expr_find_column(a, e, arena_cstr(a, c->name)))
			what = "type";
	for (uint32_t i = 0; i < stored->n_references; i++) {
		const struct cl_reference *r = &stored->references[i];

		if (r->kind == CL_ROUTINE || r->kind == CL_OPERATOR ||
		    r->kind == CL_CAST)
			what = "function";
		else if (r->kind == CL_TYPE && !cl_reference_is_label(r))
			what = "type";
	}
	return what ? err_detail(
			  ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			      "generation expression uses user-defined %s",
			      what),
			  "Virtual generated columns that make use of "
			  "user-defined %ss are not yet supported.",
			  what)
		    : NULL;
}

struct err *
sql_refuse_virtual(struct arena *a, const struct cl_column *c, const char *what)
{
	return c && c->is_virtual
		   ? ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			 "%s on virtual generated columns are not supported",
			 what)
		   : NULL;
}

static bool
has_whole_row(
    struct arena *a, const struct cl_table *t, const struct sql_expr *e)
{
	return sql_expr_has_star(a, e) ||
	       (!cl_table_column(t, t->name) &&
		   sql_expr_find_column(a, e, arena_cstr(a, t->name)));
}

struct err *
sql_refuse_virtual_in(struct arena *a, const struct cl_table *t,
    const struct sql_expr *e, const char *what)
{
	for (const struct cl_column *c = t->columns;
	     e && c < t->columns + t->n_columns; c++)
		if (c->is_virtual && sql_column_visible(c) &&
		    (sql_expr_find_column(a, e, arena_cstr(a, c->name)) ||
			has_whole_row(a, t, e)))
			return sql_refuse_virtual(a, c, what);
	return NULL;
}
