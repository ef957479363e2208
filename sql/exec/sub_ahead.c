/* Runs uncorrelated subqueries while their statement is planned. Their results
 * become constants, which can select keys and be sent to the nodes. */
#include "base/mutate.h"
#include "expr/array/array.h"
#include "expr/scalar/tid.h"
#include "sql/bind/new_refusal.h"
#include "sql/exec/batch/hashed_exists.h"
#include "sql/exec/batch/prefetch.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/store.h"
#include "sql/exec/sub_int.h"
#include "sql/plan/goal.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/quantified.h"
#include "sql/plan/simplify.h"
#include "sql/plan/subquery.h"

/* Of the long values that a subquery may copy into a list of constants. */
#define AHEAD_BYTES_MAX (4u << 20)
/* Of a list that may end up as a filter, which each request carries. */
#define FILTER_VALUES_MAX 10000u
#define ARMS_DEPTH_MAX    8u
/* The part of the statement's memory that an array of values may take. */
#define ARRAY_SHARE 16u
/* Lists of so few rows make few combinations. */
#define TUPLES_FEW 8u
/* About what the planner takes for each arm of an OR, and a margin. */
#define TUPLE_BYTES 8192u

static struct err *
sample_subquery(struct expr *e, void *arg, struct expr **out)
{
	struct sql_exec *x = arg;
	const struct sql_sub *sub = sql_sub_of(e);

	*out =
	    sub ? sql_sample(x, e->type, x->n_params + sub->number + 1) : NULL;
	return NULL;
}

/* Returns the value of an expression without columns as a constant. */
static struct expr *
value_ahead(struct sql_exec *x, struct expr *e)
{
	struct sql_rewrite how = {.before = sample_subquery, .arg = x};
	struct ex_ctx ctx = sql_ctx(x, x->arena, NULL, 0);
	struct val v;

	if (!sql_has_subquery(e) || sql_expr_has(e, EX_COLUMN) ||
	    sql_expr_volatile(e))
		return e;
	if (x->explain)
		return sql_expr_rewrite(x->arena, e, &how, &e)
			   ? e
			   : sql_fold_condition(x, e);
	return ex_eval(&ctx, e, &v) ? e : ex_const(x->arena, v);
}

/* Returns one column of x IN (SELECT ...) as x IN (constants), if these are few
 * enough; else e. */
static struct expr *
list_ahead(struct sql_exec *x, struct expr *e, uint32_t column, uint32_t most)
{
	struct sql_sub_state *s = sql_sub_state_of(x, sql_sub_of(e));
	struct ex_ctx ctx = sql_ctx(x, x->arena, s->pair, 2 * e->n_args);
	struct expr **args;
	struct val *row, v;
	size_t bytes = 0;
	uint32_t n = 1;

	/* A list of one column replaces the subquery, which needs no set then.
	 */
	if ((e->n_args == 1 ? sql_sub_load_rows : sql_sub_load_set)(s, x) ||
	    !s->hashable || sql_store_count(s->rows) > most)
		return e;
	args = NEW_N(x->arena, struct expr *, sql_store_count(s->rows) + 1);
	args[0] = sql_substitute(x->arena, s->keys[0][column], e->args);
	for (sql_reader_seek(s->reader, 0);;) {
		if (sql_reader_next(s->reader, &row))
			return e;
		if (!row)
			break;
		s->pair[e->n_args + column] = row[column];
		if (ex_eval(&ctx, s->keys[1][column], &v) ||
		    bytes > AHEAD_BYTES_MAX ||
		    (v.type == EX_TID && !v.null &&
			ex_tid_check_known(x->arena, v)))
			return e;
		bytes += sql_row_bytes(&v, 1);
		if (sql_value_as(args[0]->type, &v))
			args[n++] = ex_const(x->arena, val_copy(x->arena, v));
	}
	return n > 1 ? sql_fold_condition(
			   x, ex_op(x->arena, EX_IN, EX_BOOL, args, n))
		     : ex_const(x->arena, val_bool(false));
}

static size_t
memory_of(const struct sql_exec *x)
{
	return x->env->memory_max ? x->env->memory_max : SQL_MEMORY_DEFAULT;
}

static bool
reads_only(const struct expr *e, uint32_t column)
{
	const struct expr *inner = sql_behind_cast(e);

	e = inner ? inner : e;
	return e->node == EX_COLUMN && e->u.col == column;
}

/* Whether the test is a built-in equality whose right side an array can hold.
 */
static bool
suits_array(const struct expr *test)
{
	return test->node == EX_CALL && test->n_args == 2 &&
	       test->u.func == sql_array_equality(
				   test->args[0]->type, test->args[1]->type) &&
	       reads_only(test->args[0], 0) && reads_only(test->args[1], 1);
}

/* Returns false if the values fail or take too much memory. */
static bool
collect_values(struct sql_exec *x, struct sql_sub_state *s, struct val *array)
{
	struct arena *a = arena_new(x->arena, "values");
	struct ex_ctx ctx = sql_ctx(x, a, s->pair, 2);
	struct ex_array_builder b;
	bool complete = false;
	struct val *row, v;
	size_t bytes = 0;

	ex_array_begin(&b, a, s->test->args[1]->type);
	sql_reader_seek(s->reader, 0);
	while (bytes <= memory_of(x) / ARRAY_SHARE &&
	       !sql_reader_next(s->reader, &row)) {
		if (!row) {
			complete = !ex_array_finish(&b, x->arena, NULL, array);
			break;
		}
		s->pair[1] = row[0];
		if (ex_eval(&ctx, s->test->args[1], &v) || ex_array_add(&b, v))
			break;
		bytes += sql_row_bytes(&v, 1);
	}
	arena_free(a);
	return complete;
}

/* Returns x IN (SELECT ...) as x = ANY (constant), or else e. An array takes
 * more values than a list, and values of another type than x has. */
static struct expr *
array_ahead(struct sql_exec *x, struct expr *e)
{
	struct sql_sub_state *s = sql_sub_state_of(x, sql_sub_of(e));
	struct arena *a = x->arena;
	struct val array;

	if (sql_sub_load_rows(s, x) || !suits_array(s->test) ||
	    mutate("subquery_is_no_array") || !collect_values(x, s, &array))
		return e;
	return sql_fold_condition(
	    x, sql_equals_any(
		   a, sql_substitute(a, s->test->args[0], e->args), array));
}

static bool
is_row_list(const struct sql_exec *x, const struct expr *e)
{
	const struct sql_sub *sub = sql_sub_of(e);

	return sub && sub->kind == SQL_SUB_ANY && e->n_args == sub->n_left &&
	       !x->explain && !sql_expr_volatile(e);
}

static bool
is_list(const struct sql_exec *x, const struct expr *e)
{
	return e->n_args == 1 && is_row_list(x, e);
}

/* Puts a list for each column before (a, b) IN (SELECT ...). The lists select
 * keys, and the subquery then rejects the other combinations. */
static struct expr *
row_list_ahead(struct sql_exec *x, struct expr *e)
{
	struct sql_operands all = {0};

	for (uint32_t i = 0; i < e->n_args; i++) {
		struct expr *list =
		    e->args[i]->node == EX_COLUMN
			? list_ahead(x, e, i, FILTER_VALUES_MAX / e->n_args)
			: e;

		if (list != e)
			sql_operands_add(x->arena, &all, list);
	}
	sql_operands_add(x->arena, &all, e);
	return sql_operands_expr(x->arena, &all, EX_AND);
}

static uint32_t
has_column(const struct sql_rel *r, const struct expr *call, uint32_t id)
{
	for (uint32_t i = 0; id && i < call->n_args; i++)
		if (sql_column_id(r, call->args[i]) == id)
			return 1;
	return 0;
}

/* Whether the left side of IN has several columns of one key. */
static bool
has_composite_key(
    struct sql_exec *x, const struct sql_rel *r, const struct expr *call)
{
	const struct cl_index *index;
	uint32_t n = 0;
	size_t at = 0;

	for (uint32_t i = 0; i < call->n_args; i++)
		if (r->table->open || !sql_column_id(r, call->args[i]))
			return false;
	for (uint32_t i = 0; i < r->table->n_pkey; i++)
		n += has_column(r, call, r->table->pkey[i]);
	while (n < 2 &&
	       (index = cl_index_each(x->env->catalog, r->table->id, &at))) {
		n = 0;
		for (uint32_t i = 0; i < index->n_columns; i++)
			n += has_column(r, call, index->columns[i].column);
	}
	return n > 1;
}

/* Returns the OR of the tests of all rows, or NULL if they are too large. */
static struct expr *
any_tuple(struct sql_exec *x, struct sql_sub_state *s, const struct expr *call)
{
	uint32_t n = call->n_args;
	struct expr **pair = NEW_N(x->arena, struct expr *, 2 * n);
	struct sql_operands arms = {0};
	struct val *row;
	size_t bytes = 0;

	memcpy(pair, call->args, n * sizeof *pair);
	sql_reader_seek(s->reader, 0);
	while (bytes <= AHEAD_BYTES_MAX && !sql_reader_next(s->reader, &row)) {
		if (!row)
			return sql_operands_expr(x->arena, &arms, EX_OR);
		bytes += sql_row_bytes(row, n);
		for (uint32_t i = 0; i < n; i++)
			pair[n + i] =
			    ex_const(x->arena, val_copy(x->arena, row[i]));
		sql_operands_add(x->arena, &arms,
		    sql_fold_condition(
			x, sql_substitute(x->arena, s->test, pair)));
	}
	return NULL;
}

/* As row_list_ahead, for a whole condition. The lists of a composite key would
 * multiply, so a hint names the rows, and one list remains for a scan that has
 * no use for it. BEGIN ATOMIC PARTITION needs all lists. */
static struct expr *
tuples_ahead(struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	struct sql_sub_state *s = sql_sub_state_of(x, sql_sub_of(e));
	const struct sql_rel *r = sql_only_table(q, sql_rels_of(q, e));
	struct sql_operands all = {0};
	struct expr *hint = NULL, *list;

	if (r && sql_filters_scan(q, r, s->sub) && has_composite_key(x, r, e) &&
	    x->src && (!x->src->ops->reach || x->src->ignores_reach) &&
	    !sql_sub_load_rows(s, x) && sql_store_count(s->rows) > TUPLES_FEW &&
	    sql_store_count(s->rows) <= SQL_POINTS_MAX &&
	    sql_store_count(s->rows) <= memory_of(x) / TUPLE_BYTES &&
	    !mutate("tuples_are_no_hint"))
		hint = any_tuple(x, s, e);
	if (!hint)
		return row_list_ahead(x, e);
	hint->position = SQL_HINT_POSITION;
	sql_operands_add(x->arena, &all, hint);
	list = list_ahead(x, e, e->n_args - 1, FILTER_VALUES_MAX);
	if (list != e)
		sql_operands_add(x->arena, &all, list);
	sql_operands_add(x->arena, &all, e);
	return sql_operands_expr(x->arena, &all, EX_AND);
}

/* Whether e is an ANY or ALL that can select keys once its array is known. */
static bool
array_may_bound(const struct expr *e)
{
	struct sql_quantified c;

	return e->node == EX_ANY_OF ||
	       (e->node == EX_ALL_OF &&
		   sql_quantified_begin(&c, e->args[2], true));
}

struct expr *
sql_run_ahead(struct sql_exec *x, struct expr *e)
{
	const struct sql_sub *sub = sql_sub_of(e);
	struct expr *copy;

	if (!x->plan->nested.n_subs || !sql_has_subquery(e))
		return e;
	if (is_list(x, e)) {
		copy = list_ahead(x, e, 0, SQL_POINTS_MAX);
		return copy != e || sql_is_repeated(x) ? copy
						       : array_ahead(x, e);
	}
	if (is_row_list(x, e))
		return row_list_ahead(x, e);
	if (sub ||
	    (e->node != EX_CALL && e->node != EX_IN && e->node != EX_LET &&
		(!array_may_bound(e) || x->explain)))
		return e;
	copy = arena_dup(x->arena, e, sizeof *e);
	copy->args = arena_dup(x->arena, e->args, e->n_args * sizeof *e->args);
	for (uint32_t i = 0; i + (e->node == EX_LET) < e->n_args; i++)
		copy->args[i] = value_ahead(x, e->args[i]);
	return sql_fold_condition(x, copy);
}

/* NOT IN is never true if the list has a NULL, and always if it is empty. */
static struct expr *
negated_list_ahead(struct sql_exec *x, struct expr *e)
{
	struct sql_sub_state *s = sql_sub_state_of(x, sql_sub_of(e->args[0]));
	struct expr *list = list_ahead(x, e->args[0], 0, FILTER_VALUES_MAX);

	if (sql_sub_load_set(s, x) || !s->set)
		return e;
	if (s->set_has_null || !sql_store_count(s->rows))
		return ex_const(x->arena, val_bool(!s->set_has_null));
	return list->node == EX_IN
		   ? ex_op(x->arena, EX_NOT, EX_BOOL,
			 arena_dup(x->arena, &list, sizeof list), 1)
		   : e;
}

/* Returns (a, b) = (SELECT ...) as a comparison with constants. */
static struct expr *
row_ahead(struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	struct sql_sub_state *s = sql_sub_state_of(x, sql_sub_of(e));
	uint32_t n = e->n_args;
	struct expr **pair = NEW_N(x->arena, struct expr *, 2 * n), *test;
	struct val *row;

	if (sql_sub_load_rows(s, x) || sql_store_count(s->rows) > 1)
		return e;
	sql_reader_seek(s->reader, 0);
	if (sql_reader_next(s->reader, &row))
		return e;
	if (!row)
		return ex_const(x->arena, val_bool(false));
	for (uint32_t i = 0; i < n; i++) {
		pair[i] = e->args[i];
		pair[n + i] = ex_const(x->arena, val_copy(x->arena, row[i]));
	}
	test = sql_fold_condition(x, sql_substitute(x->arena, s->test, pair));
	return sql_may_test_early(q, test) ? test : e;
}

/* Whether e is an inequality with ANY or ALL of an uncorrelated subquery. */
static bool
is_quantified(
    const struct sql_query *q, const struct expr *e, struct sql_quantified *c)
{
	const struct sql_sub *sub = sql_sub_of(e);

	return sub && (sub->kind == SQL_SUB_ANY || sub->kind == SQL_SUB_ALL) &&
	       e->n_args == 1 &&
	       sql_quantified_begin(c, sub->test, sub->kind == SQL_SUB_ALL) &&
	       sub->test->args[1]->node == EX_COLUMN &&
	       sub->test->args[1]->u.col == 1 &&
	       sql_may_test_early(q, e->args[0]);
}

static struct err *
find_bound(
    struct sql_exec *x, struct sql_sub_state *s, struct sql_quantified *c)
{
	struct val *row;

	TRY(sql_sub_load_rows(s, x));
	for (sql_reader_seek(s->reader, 0);;) {
		TRY(sql_tick(x));
		TRY(sql_reader_next(s->reader, &row));
		if (!row)
			return NULL;
		if (!sql_quantified_add(c, row[0]))
			continue;
		arena_reset(s->results);
		c->bound = val_copy(s->results, row[0]);
	}
}

/* An error is left to the rows that reach the subquery. */
static struct expr *
quantified_ahead(struct sql_exec *x, const struct sql_query *q, struct expr *e,
    struct sql_quantified *c)
{
	struct sql_sub_state *s = sql_sub_state_of(x, sql_sub_of(e));
	struct expr *left = sql_substitute(x->arena, c->test->args[0], e->args);
	struct err *failed;

	if (!sql_may_test_early(q, left))
		return e;
	failed = find_bound(x, s, c);
	if (!failed)
		return sql_fold_condition(
		    x, sql_quantified_end(x->arena, c, left));
	s->failed = err_copy(s->home->arena, failed);
	return e;
}

static struct expr *
exists_ahead(struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	struct sql_sub_state *s = sql_sub_state_of(x, sql_sub_of(e));
	struct expr *list;

	if (!s->listed)
		s->listed = sql_listed_exists_new(s->home, s->sub);
	list = s->listed ? sql_exists_as_list(s->listed, x, q, e) : NULL;
	return list ? list : e;
}

static struct expr *arms_ahead(struct sql_exec *x, const struct sql_query *q,
    struct expr *e, unsigned depth);

/* The planner leaves a CASE or NOT around an AND with subqueries, since these
 * may fail. Their values cannot. */
static struct expr *
unwrapped_ahead(struct sql_exec *x, const struct sql_query *q, struct expr *e,
    unsigned depth)
{
	struct expr *inner = sql_simplify_top(x, e);

	if (inner == e || mutate("wrapped_subqueries_wait"))
		return e;
	inner = arms_ahead(x, q, inner, depth + 1);
	return sql_may_test_early(q, inner) ? inner : e;
}

/* Only AND and OR are above e, so false may take the place of NULL. */
static struct expr *
arms_ahead(struct sql_exec *x, const struct sql_query *q, struct expr *e,
    unsigned depth)
{
	const struct sql_sub *sub = sql_sub_of(e);
	struct sql_quantified c;

	if (!sql_has_subquery(e) || depth == ARMS_DEPTH_MAX)
		return e;
	if (!sql_expr_has(e, EX_COLUMN))
		return value_ahead(x, e);
	if (is_quantified(q, e, &c))
		return quantified_ahead(x, q, e, &c);
	if (is_list(x, e))
		return list_ahead(x, e, 0, FILTER_VALUES_MAX);
	if (sub && sub->kind == SQL_SUB_EXISTS)
		return exists_ahead(x, q, e);
	if (sub && sub->kind == SQL_SUB_COMPARE && e->n_args == sub->n_left &&
	    !sql_expr_volatile(e))
		return row_ahead(x, q, e);
	if (e->node == EX_NOT && is_list(x, e->args[0]))
		return negated_list_ahead(x, e);
	if (e->node == EX_CASE || e->node == EX_NOT)
		return unwrapped_ahead(x, q, e, depth);
	if (e->node != EX_OR && e->node != EX_AND)
		return sql_run_ahead(x, e);
	e = arena_dup(x->arena, e, sizeof *e);
	e->args = arena_dup(x->arena, e->args, e->n_args * sizeof *e->args);
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct expr *arm = e->args[i] =
		    arms_ahead(x, q, e->args[i], depth + 1);

		if (arm->node == EX_CONST && !arm->u.con.null &&
		    arm->u.con.u.b == (e->node == EX_OR))
			return arm;
	}
	return sql_fold_condition(x, e);
}

struct condition {
	struct sql_exec *x;
	const struct sql_query *q;
	struct expr *e;
};

static bool
is_unkeyed_column(const struct expr *e, void *arg)
{
	const struct condition *c = arg;
	const struct sql_rel *r;

	if (e->node != EX_COLUMN)
		return false;
	r = sql_only_table(c->q, sql_rels_of(c->q, e));
	return !r || !sql_may_be_keyed(c->x, c->q, r, e);
}

/* A recursion may have no end where no row needs it. PostgreSQL runs it first
 * only if indexes serve the whole condition, and release 0.5.0 never did. */
static bool
may_recurse_ahead(struct condition *c)
{
	return !sql_session_is_for_11(c->x->arena, c->x->env) &&
	       !sql_expr_any(c->e, is_unkeyed_column, c) &&
	       !mutate("recursive_array_waits");
}

/* Whether it would show if the subquery ran although no row needs it. EXISTS,
 * IN and ALL may stop a recursion that has no end; an array reads all of it. */
static bool
must_wait(const struct expr *e, void *arg)
{
	const struct sql_sub *sub = sql_sub_of(e);
	struct condition *c = arg;
	unsigned traits = sub ? sql_query_traits(c->x, sub->query) &
				    ~(unsigned)SQL_READS_TABLE
			      : 0;

	return traits &&
	       !(traits == SQL_RECURSES && sub->kind == SQL_SUB_ARRAY &&
		   may_recurse_ahead(c));
}

/* A few rows may never reach an arm, so its subquery waits for them. */
struct expr *
sql_run_arms_ahead(
    struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	struct sql_quantified c;

	if (!x->plan->nested.n_subs)
		return e;
	if (e->n_args > 1 && is_row_list(x, e) && !sql_is_repeated(x))
		return tuples_ahead(x, q, e);
	if ((is_list(x, e) && !is_quantified(q, e, &c)) || x->explain ||
	    (x->parent && (x->trial || sql_is_repeated(x) ||
			      mutate("inner_arms_wait"))) ||
	    !sql_has_subquery(e) ||
	    sql_expr_any(e, must_wait, &(struct condition){x, q, e}) ||
	    sql_selects_few(x, q))
		return sql_run_ahead(x, e);
	return arms_ahead(x, q, e, 0);
}
