#include "sql/bind/bind_series.h"

#include "expr/agg/agg_series.h"
#include "sql/bind/user_value.h"
#include "sql/bind/value.h"

static bool
is_pick(const char *name)
{
	return strcmp(name, "first") == 0 || strcmp(name, "last") == 0;
}

static bool
is_change(const char *name)
{
	return strcmp(name, "rate") == 0 || strcmp(name, "increase") == 0 ||
	       strcmp(name, "delta") == 0;
}

static bool
is_column_of(const struct expr *e, void *arg)
{
	const struct sql_rel *r = arg;

	for (uint32_t i = 0; e->node == EX_COLUMN && i < r->n_cols; i++)
		if (r->cols[i].pos == e->u.col + 1)
			return true;
	return false;
}

/* The one time-series table of the query whose columns `value` reads, or NULL.
 * A column that an open table does not have yet is a constant.
 */
static struct sql_rel *
find_table(const struct sql_ectx *c, const struct expr *value)
{
	const struct sql_query *q = c->scope ? c->scope->query : NULL;
	struct sql_rel *found = NULL;

	for (uint32_t i = 0; q && i < q->n_rels; i++) {
		struct sql_rel *r = q->rels[i];

		if (r->kind != SQL_REL_TABLE || !r->table->series.window_us ||
		    (value->node != EX_CONST &&
			!sql_expr_any(value, is_column_of, r)))
			continue;
		if (found)
			return NULL;
		found = r;
	}
	return found;
}

static struct expr *
key_column(struct sql_ectx *c, struct sql_rel *r, uint32_t k, int position)
{
	uint32_t i = 0;

	while (i < r->n_cols && r->cols[i].id != r->table->pkey[k])
		i++;
	ASSERT(i < r->n_cols);
	return sql_rel_expr(c->b, c->scope->query, r, i, position);
}

static struct err *
needs_table(struct arena *a, const struct sql_expr *e)
{
	const char *name = e->u.call->name.name;

	return err_at(
	    err_hint(ERR(a, ERRCODE_UNDEFINED_FUNCTION,
			 "%s with one argument needs a column of one "
			 "time-series table",
			 name),
		"On other tables, views and subqueries, write %s(value, "
		"time%s).",
		name, is_pick(name) ? "" : ", series"),
	    e->position);
}

/* The value, the time and, for a change, the columns of the series key. */
static struct err *
add_table_columns(struct sql_ectx *c, const struct sql_expr *e,
    struct expr ***args, uint32_t *n)
{
	struct sql_rel *r = find_table(c, (*args)[0]);
	struct expr **all;
	uint32_t n_series;

	if (!r)
		return needs_table(c->b->arena, e);
	n_series = r->table->n_pkey - 1;
	all = NEW_N(c->b->arena, struct expr *, n_series + 2);
	all[0] = (*args)[0];
	all[1] = key_column(c, r, n_series, e->position);
	*n = is_pick(e->u.call->name.name) ? 2 : n_series + 2;
	for (uint32_t i = 2; i < *n; i++)
		all[i] = key_column(c, r, i - 2, e->position);
	*args = all;
	return NULL;
}

/* Replaces the arguments from the third on by the id of the series. */
static struct err *
name_series(struct sql_bind *b, const struct sql_expr *e, struct expr ***args,
    uint32_t *n)
{
	struct expr **all =
	    arena_dup(b->arena, *args, *n * sizeof(struct expr *));

	for (uint32_t i = 2; i < *n; i++) {
		TRY(sql_settle_text(b, all[i], &all[i]));
		TRY(sql_check_equality(b->arena, all[i], e->position));
	}
	*args = arena_dup(b->arena, all, 3 * sizeof(struct expr *));
	(*args)[2] = sql_call_of(
	    b, EX_FN_SERIES_ID, EX_BYTEA, all + 2, *n - 2, e->position);
	*n = 3;
	return NULL;
}

struct err *
sql_series_arguments(struct sql_ectx *c, const struct sql_expr *e,
    struct expr ***args, uint32_t *n, struct expr **other)
{
	const struct sql_call *call = e->u.call;
	const char *name = call->name.name;

	*other = NULL;
	if (call->form != SQL_CALL_FUNCTION ||
	    (!is_pick(name) && !is_change(name)) || call->within_group)
		return NULL;
	if (*n == 1 && !call->name.schema && !sql_check_plain_call(c, e)) {
		TRY(sql_field_named(
		    c->b, (*args)[0], name, e->position, other));
		if (!*other && !find_table(c, (*args)[0]))
			TRY(sql_bind_type_call(c->b, e, *args, 1, other));
		if (*other)
			return NULL;
	}
	if (is_change(name) && (call->over || call->distinct || call->order.n))
		return err_at(ERR(c->b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "OVER, DISTINCT and ORDER BY are not "
				  "supported for aggregate %s",
				  name),
		    e->position);
	if (*n == 1)
		TRY(add_table_columns(c, e, args, n));
	return is_change(name) && *n > 2 ? name_series(c->b, e, args, n) : NULL;
}

void
sql_series_order(
    struct arena *a, const struct sql_expr *e, struct sql_agg_call *call)
{
	if (!ex_agg_follows_series(call->agg))
		return;
	call->n_order = call->n_args;
	call->order = NEW_N(a, struct sql_sort_key, call->n_order);
	for (uint32_t i = 0; i < call->n_order; i++)
		call->order[i] = (struct sql_sort_key){
		    .out = call->n_args - 1 - i, .implied = e->n_args == 1};
}
