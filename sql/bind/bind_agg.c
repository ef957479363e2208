/* Calls of aggregates, of window functions and of GROUPING(). */
#include "cluster/level.h"
#include "expr/agg/agg_series.h"
#include "expr/level.h"
#include "expr/text/collation.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/collate.h"
#include "sql/bind/equality.h"
#include "sql/bind/extension.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_value.h"
#include "sql/routine/aggregate.h"

#define GROUPING_ARGS_MAX 31

/* ---- the aggregates of a query ---- */

static bool
same_exprs(struct expr *const *x, struct expr *const *y, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (!x[i] != !y[i] || (x[i] && !ex_equal(x[i], y[i])))
			return false;
	return true;
}

static bool
same_call(const struct sql_agg_call *x, const struct sql_agg_call *y)
{
	return (x->agg == y->agg || (sql_aggregate_routine(x->agg) &&
					x->agg->id == y->agg->id)) &&
	       x->n_args == y->n_args && x->n_direct == y->n_direct &&
	       x->n_order == y->n_order && x->distinct == y->distinct &&
	       sql_same_keys(x->order, y->order, x->n_order) &&
	       same_exprs(&x->filter, &y->filter, 1) &&
	       same_exprs(x->args, y->args, x->n_args) &&
	       same_exprs(x->direct, y->direct, x->n_direct);
}

static struct err *
check_arguments(struct arena *a, struct expr *const *args, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		const struct expr *e = sql_find_aggregate(args[i]);

		if (e)
			return err_at(
			    ERR(a, ERRCODE_GROUPING_ERROR,
				"aggregate function calls cannot be nested"),
			    e->position);
		e = sql_find_window_call(args[i]);
		if (e)
			return err_at(ERR(a, ERRCODE_GROUPING_ERROR,
					  "aggregate function calls cannot "
					  "contain window function calls"),
			    e->position);
		TRY(sql_check_no_set(a, args[i], "aggregate"));
	}
	return NULL;
}

struct err *
sql_add_aggregate(struct sql_bind *b, struct sql_query *q,
    const struct sql_agg_call *call, struct expr **out)
{
	uint32_t k = 0;

	TRY(check_arguments(b->arena, call->args, call->n_args));
	TRY(check_arguments(b->arena, call->direct, call->n_direct));
	while (k < q->n_aggs && !same_call(&q->aggs[k], call))
		k++;
	if (k == SQL_COLUMNS_OUT_MAX)
		return err_at(ERR(b->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				  "too many aggregates in one query (limit %u)",
				  SQL_COLUMNS_OUT_MAX),
		    call->position);
	if (k == q->n_aggs) {
		q->aggs = arena_more(
		    b->arena, q->aggs, k, &q->aggs_cap, sizeof *q->aggs);
		q->aggs[q->n_aggs++] = *call;
	}
	q->grouped = true;
	*out = sql_call_result(b->arena, SQL_AGG_COL + k, call);
	return NULL;
}

struct expr *
sql_call_result(struct arena *a, uint32_t col, const struct sql_agg_call *call)
{
	struct expr *e = ex_column(a, col, call->type, -1);

	e->position = call->position;
	if (call->n_args && ex_type_is_polymorphic(call->agg->ret))
		e->shape = call->args[0]->shape;
	return e;
}

/* ---- finding the function ---- */

/* One call while it is being bound. */
struct binding {
	struct sql_ectx *c;
	struct arena *arena;
	const struct sql_call *call;
	const char *name;
	int position;
	/* The arguments in parentheses, then the sort keys. */
	struct expr **args, **written;
	uint32_t n_written;
	uint32_t n; /* arguments of the function: with those of WITHIN GROUP */
	uint32_t *types;
	struct sql_agg_call out;
};

static struct err *
misuse(const struct binding *g, const char *sqlstate, const char *before,
    const char *after)
{
	return ERR(g->arena, sqlstate, "%s%s%s", before, g->name, after);
}

static struct err *
not_found(const struct binding *g)
{
	struct buf b;

	buf_init(&b, g->arena);
	for (uint32_t i = 0; i < g->n; i++)
		buf_printf(&b, "%s%s", i ? ", " : "",
		    ex_type_format(g->arena, g->types[i], -1));
	return ERR(g->arena, ERRCODE_UNDEFINED_FUNCTION,
	    "function %s(%s) does not exist", g->name, buf_cstr(&b));
}

static struct err *
check_ordered_set(const struct binding *g)
{
	const struct ex_agg *agg = g->out.agg;
	uint32_t n_direct = agg->n_args - 1u;

	if (!g->call->within_group)
		return misuse(g, ERRCODE_WRONG_OBJECT_TYPE,
		    "WITHIN GROUP is required for ordered-set aggregate ", "");
	if (g->call->over)
		return misuse(g, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "OVER is not supported for ordered-set aggregate ", "");
	if (agg->kind == EX_AGG_ORDERED && g->n_written != n_direct)
		return err_hint(not_found(g),
		    "There is an ordered-set aggregate %s, but it requires %u "
		    "direct argument%s, not %u.",
		    g->name, n_direct, n_direct == 1 ? "" : "s", g->n_written);
	if (agg->kind == EX_AGG_HYPOTHETICAL &&
	    g->n_written != g->call->order.n)
		return err_hint(not_found(g),
		    "To use the hypothetical-set aggregate %s, the number of "
		    "hypothetical direct arguments (here %u) must match the "
		    "number of ordering columns (here %u).",
		    g->name, g->n_written, g->call->order.n);
	return NULL;
}

/* Whether the syntax of the call suits the kind of function. */
static struct err *
check_syntax(const struct binding *g)
{
	const struct sql_call *call = g->call;
	enum ex_agg_kind kind = g->out.agg->kind;
	const char *missing = NULL;

	if (kind == EX_AGG_ORDERED || kind == EX_AGG_HYPOTHETICAL)
		return check_ordered_set(g);
	if (kind == EX_AGG_WINDOW && !call->over)
		return misuse(g, ERRCODE_WRONG_OBJECT_TYPE, "window function ",
		    " requires an OVER clause");
	if (kind == EX_AGG_WINDOW && call->within_group)
		return misuse(g, ERRCODE_WRONG_OBJECT_TYPE, "window function ",
		    " cannot have WITHIN GROUP");
	if (call->within_group)
		return misuse(g, ERRCODE_WRONG_OBJECT_TYPE, "",
		    " is not an ordered-set aggregate, so it cannot have "
		    "WITHIN GROUP");
	if (kind == EX_AGG_PLAIN && g->n == 0 && !call->star)
		return misuse(g, ERRCODE_WRONG_OBJECT_TYPE, "",
		    "(*) must be used to call a parameterless aggregate "
		    "function");
	if (call->over && call->distinct)
		missing = "DISTINCT is not implemented for";
	else if (call->over && call->order.n)
		missing = "aggregate ORDER BY is not implemented for";
	else if (kind == EX_AGG_WINDOW && call->filter)
		missing = "FILTER is not implemented for non-aggregate";
	return missing ? ERR(g->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			     "%s window functions", missing)
		       : NULL;
}

static struct err *
find_built_in(struct binding *g)
{
	const struct ex_call_form form = {
	    .name = str_c(g->name), .types = g->types, .n = g->n};
	const struct sql_env *env = g->c->b->env;
	const char *schema = g->call->name.schema;

	TRY(sql_find_agg(g->arena, env, schema, &form, &g->out.agg));
	/* Every gateway binds stored text again. */
	if (env->stored && env->stored->recording &&
	    cl_function_level(g->out.agg->id) == CL_FEATURE_NEWER_FUNCTIONS)
		TRY(ex_need_level(g->arena, CL_FEATURE_NEWER_FUNCTIONS,
		    "storing this expression"));
	if (cl_function_level(g->out.agg->id) == CL_FEATURE_POSTGRES_18)
		TRY(sql_stored_need_level(
		    g->arena, env, CL_FEATURE_POSTGRES_18, 0));
	return sql_member_use(
	    g->arena, env, ex_extension_of_name(g->out.agg->name), schema);
}

static struct err *
find_function(struct binding *g)
{
	struct err *e;

	g->types = NEW_N(g->arena, uint32_t, g->n + 1);
	for (uint32_t i = 0; i < g->n; i++)
		g->types[i] = g->args[i]->type;
	e = g->out.agg ? NULL : find_built_in(g);
	if (err_is(e, ERRCODE_UNDEFINED_FUNCTION) && g->call->order.n > 1 &&
	    !g->call->within_group)
		err_hint(e, "No aggregate function matches the given name and "
			    "argument types. Perhaps you misplaced ORDER BY; "
			    "ORDER BY must appear after all regular arguments "
			    "of the aggregate.");
	if (!e)
		e = check_syntax(g);
	return e ? err_at(e, g->position)
		 : sql_member_called(g->c->b, g->out.agg->id);
}

/* Each direct argument takes a common type with its sort key. */
static struct err *
coerce_hypothetical(struct binding *g)
{
	for (uint32_t i = 0; i < g->n_written; i++) {
		struct expr **key = &g->args[g->n_written + i];
		struct expr *pair[2] = {*key, g->args[i]};
		uint32_t type;

		TRY(sql_common(g->c->b, pair, 2, "WITHIN GROUP", &type));
		*key = pair[0];
		g->args[i] = pair[1];
	}
	return NULL;
}

static struct err *
coerce_arguments(struct binding *g)
{
	const struct ex_agg *agg = g->out.agg;
	uint32_t want[EX_AGG_ARGS_MAX];

	g->out.type = agg->ret;
	if (sql_aggregate_routine(agg))
		return NULL;
	if (agg->kind == EX_AGG_HYPOTHETICAL)
		return coerce_hypothetical(g);
	memcpy(want, agg->args, sizeof want);
	TRY(ex_polymorphic_resolve(
	    g->arena, want, g->types, g->n, &g->out.type));
	if (ex_agg_extreme(agg) && !sql_can_sort(g->out.type))
		return ERR(g->arena, ERRCODE_UNDEFINED_FUNCTION,
		    "could not identify a comparison function for type %s",
		    ex_type_format(g->arena, ex_type_elem(g->out.type), -1));
	for (uint32_t i = 0; i < g->n; i++)
		if (want[i] == EX_ANY)
			TRY(sql_settle_text(g->c->b, g->args[i], &g->args[i]));
		else
			TRY(sql_coerce(g->c->b, g->args[i], want[i], -1,
			    EX_IMPLICIT, &g->args[i]));
	return NULL;
}

/* ---- ORDER BY and DISTINCT ---- */

/* The index of a sort key of ORDER BY among the arguments; adds it if needed.
 */
static struct err *
order_argument(struct binding *g, struct expr *e, uint32_t *out)
{
	struct sql_agg_call *a = &g->out;

	for (*out = 0; *out < g->n_written; ++*out)
		if (ex_equal(g->written[*out], e) || ex_equal(a->args[*out], e))
			return NULL;
	if (a->distinct)
		return err_at(ERR(g->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
				  "in an aggregate with DISTINCT, ORDER BY "
				  "expressions must appear in argument list"),
		    sql_leftmost(e));
	*out = a->n_args++;
	return sql_settle_text(g->c->b, e, &a->args[*out]);
}

/* Makes k sort by the collation key of item i of ORDER BY, if that has one. */
static struct err *
collate_input_order(struct binding *g, uint32_t i, struct sql_sort_key *k)
{
	struct expr *e = g->written[g->n_written + i], *key = e;

	TRY(sql_collated_key(g->c->b, &g->call->order.items[i], &key));
	if (key == e)
		return NULL;
	if (k->out < g->n_written)
		k->out = g->out.n_args++;
	g->out.args[k->out] = key;
	return NULL;
}

/* DISTINCT sorts by argument i, in the order of its collation. */
static struct err *
add_distinct_key(struct binding *g, uint32_t i, bool keyed)
{
	struct sql_agg_call *a = &g->out;
	struct sql_sort_key *k = &a->order[a->n_order++];
	struct expr *key = g->written[i];

	*k = (struct sql_sort_key){.out = i};
	if (keyed)
		return NULL;
	if (strcmp(a->agg->name, "count") == 0)
		return sql_equality_key(g->c->b, &a->args[i]);
	TRY(sql_collated_key(g->c->b, NULL, &key));
	if (key != g->written[i]) {
		k->out = a->n_args++;
		a->args[k->out] = key;
	}
	return NULL;
}

/* `keyed`: the arguments are collation keys already. */
static struct err *
bind_input_order(struct binding *g, bool keyed)
{
	const struct sql_orders *order = &g->call->order;
	struct sql_agg_call *a = &g->out;

	a->order = NEW_N(g->arena, struct sql_sort_key, order->n + g->n + 1);
	for (uint32_t i = 0; i < order->n; i++) {
		struct sql_sort_key *k = &a->order[a->n_order++];

		k->out = i;
		if (!g->call->within_group)
			TRY(order_argument(
			    g, g->written[g->n_written + i], &k->out));
		TRY(sql_bind_sort_key(
		    g->c, &order->items[i], a->args[k->out], k));
		if (!g->call->within_group)
			TRY(collate_input_order(g, i, k));
	}
	for (uint32_t i = 0; a->distinct && i < g->n_written; i++) {
		TRY(sql_check_equality(
		    g->arena, a->args[i], sql_leftmost(g->written[i])));
		if (!sql_sorts_by(a->order, a->n_order, i))
			TRY(add_distinct_key(g, i, keyed));
	}
	return NULL;
}

/* ---- time series ---- */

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
find_series_table(const struct sql_ectx *c, const struct expr *value)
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
	struct sql_rel *r = find_series_table(c, (*args)[0]);
	struct expr **all;
	uint32_t n_series;

	if (!r)
		return needs_table(c->b->arena, e);
	n_series = r->table->n_pkey - 1;
	all = NEW_N(c->b->arena, struct expr *, n_series + 2);
	all[0] = (*args)[0];
	if (is_pick(e->u.call->name.name))
		TRY(sql_settle_text(c->b, all[0], &all[0]));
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

/* Completes the arguments of first, last, rate, increase or delta: a call with
 * one argument gets the time and the series of the query's time-series table.
 * Sets *other instead if name(x) is a field of x or a cast. */
static struct err *
series_arguments(struct sql_ectx *c, const struct sql_expr *e,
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
		if (!*other && !find_series_table(c, (*args)[0]))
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

/* Makes rate, increase and delta sort their input by series and time. The keys
 * are `implied` if the call got them from the table, whose scan has that order.
 */
static void
series_order(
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

/* ---- calls ---- */

static struct err *
bind_filter(struct binding *g)
{
	struct sql_ectx c = *g->c;

	if (!g->call->filter)
		return NULL;
	c.aggs = c.sets = false;
	c.clause = "FILTER";
	TRY(sql_bind_expr(&c, g->call->filter, &g->out.filter));
	return sql_coerce_bool(c.b, g->out.filter, "FILTER", &g->out.filter);
}

static struct err *
bind_grouping(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	struct sql_agg_call call = {.agg = &ex_agg_grouping,
	    .type = EX_INT4,
	    .args = args,
	    .n_args = n,
	    .position = e->position};

	if (e->u.call->form != SQL_CALL_GROUPING)
		return err_at(ERR(c->b->arena, ERRCODE_SYNTAX_ERROR,
				  "grouping sets are only allowed in GROUP BY"),
		    e->position);
	if (n > GROUPING_ARGS_MAX)
		return err_at(ERR(c->b->arena, ERRCODE_TOO_MANY_ARGUMENTS,
				  "GROUPING must have fewer than 32 arguments"),
		    e->position);
	return sql_place_aggregate(c, &call, args, n, out);
}

/* `stored` is a user's aggregate, whose arguments are coerced; or NULL. */
static struct err *
bind_call(struct sql_ectx *c, const struct sql_expr *e,
    const struct ex_agg *stored, struct expr **args, uint32_t n,
    struct expr **out)
{
	const struct sql_call *call = e->u.call;
	uint32_t n_all = n + call->order.n;
	struct binding g = {.c = c,
	    .arena = c->b->arena,
	    .call = call,
	    .name = call->name.name,
	    .position = e->position,
	    .n_written = n,
	    .n = call->within_group ? n_all : n,
	    .out = {.agg = stored,
		.distinct = call->distinct,
		.position = e->position}};
	bool keyed;

	if (call->form != SQL_CALL_FUNCTION)
		return bind_grouping(c, e, args, n, out);
	TRY(sql_check_targets(c->b, n_all));
	/* DISTINCT may add a collation key for each argument. */
	g.args = NEW_N(g.arena, struct expr *, n_all + n + 1);
	for (uint32_t i = 0; i < n_all; i++)
		if (i < n)
			g.args[i] = args[i];
		else
			TRY(sql_bind_expr(
			    c, call->order.items[i - n].expr, &g.args[i]));
	g.written = arena_dup(g.arena, g.args, n_all * sizeof *g.args);
	TRY(bind_filter(&g));
	TRY(find_function(&g));
	TRY(coerce_arguments(&g));
	g.out.direct = g.args;
	g.out.n_direct = call->within_group ? n : 0;
	g.out.args = g.args + g.out.n_direct;
	g.out.n_args = g.n - g.out.n_direct;
	TRY(sql_collate_aggregate(c->b, &g.out, &keyed));
	if (call->over) {
		TRY(sql_add_window_call(c, call->over, &g.out, out));
	} else {
		TRY(bind_input_order(&g, keyed));
		series_order(g.arena, e, &g.out);
		TRY(sql_place_aggregate(c, &g.out, g.written, n_all, out));
	}
	if (keyed)
		*out = sql_collated_value(c->b, *out);
	/* mode() and percentile_disc() return one of the sorted values. */
	if (g.out.agg->kind == EX_AGG_ORDERED && g.written[n]->collation.id &&
	    ex_type_is_collatable((*out)->type) &&
	    sql_has_exact_types(g.arena, c->b->env))
		*out = sql_with_collation(c->b, *out, g.written[n]->collation);
	return NULL;
}

struct err *
sql_bind_aggregate(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	TRY(series_arguments(c, e, &args, &n, out));
	return *out ? NULL : bind_call(c, e, NULL, args, n, out);
}

struct err *
sql_bind_aggregate_of(struct sql_ectx *c, const struct sql_expr *e,
    const struct ex_agg *agg, const struct expr *call, struct expr **out)
{
	TRY(bind_call(c, e, agg, call->args, call->n_args, out));
	(*out)->shape = call->shape;
	return NULL;
}

bool
sql_is_aggregate_call(const struct sql_expr *e, uint32_t n_args)
{
	(void)n_args;
	return e->u.call->form != SQL_CALL_FUNCTION ||
	       ex_agg_exists(str_c(e->u.call->name.name));
}

struct err *
sql_check_plain_call(struct sql_ectx *c, const struct sql_expr *e)
{
	const struct sql_call *call = e->u.call;
	struct arena *a = c->b->arena;
	const char *name = call->name.name;
	const char *what = call->star           ? arena_printf(a, "%s(*)", name)
			   : call->distinct     ? "DISTINCT"
			   : call->within_group ? "WITHIN GROUP"
			   : call->order.n      ? "ORDER BY"
			   : call->filter       ? "FILTER"
						: NULL;

	if (!what && !call->over)
		return NULL;
	return err_at(ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
			  "%s specified, but %s is not %san aggregate function",
			  what ? what : "OVER", name,
			  what ? "" : "a window function nor "),
	    e->position);
}
