/* Runs subqueries in expressions, each when its value is first needed.
 *
 * A subquery without captures runs once for each run of the boundary that it
 * needs. One with captures runs for each distinct set of values; its results
 * are memoized, often by a batch that ran ahead (batch/prefetch.h). */
#include <math.h>

#include "base/arena_room.h"
#include "base/mutate.h"
#include "expr/array/array.h"
#include "sql/exec/batch/hashed_exists.h"
#include "sql/exec/batch/memo.h"
#include "sql/exec/batch/prefetch.h"
#include "sql/exec/key_set.h"
#include "sql/exec/nested.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/store.h"
#include "sql/exec/sub_int.h"
#include "sql/plan/subquery.h"
#include "sql/plan/traits.h"

#define RUNS_BEFORE_HASHING 256u

/* ---- results ---- */

static struct err *
too_many_rows(struct arena *a)
{
	return ERR(a, ERRCODE_CARDINALITY_VIOLATION,
	    "more than one row returned by a subquery used as an expression");
}

/* Folds the test of one more row into *out; *done when the result is final. */
static struct err *
test_row(struct sql_sub_state *s, struct arena *a, const struct val *row,
    struct val *out, bool *done)
{
	const struct sql_sub *sub = s->sub;
	struct ex_ctx ctx = sql_ctx(s->home, a, s->pair, 2 * sub->n_left);
	struct val v;

	memcpy(&s->pair[sub->n_left], row, sub->n_left * sizeof *row);
	TRY(ex_eval(&ctx, s->test, &v));
	*done = sub->kind != SQL_SUB_COMPARE && !v.null &&
		v.u.b == (sub->kind == SQL_SUB_ANY);
	if (*done || v.null || sub->kind == SQL_SUB_COMPARE)
		*out = v;
	return NULL;
}

static struct val
result_of_no_rows(const struct sql_sub *sub)
{
	if (sub->kind == SQL_SUB_SCALAR || sub->kind == SQL_SUB_COMPARE)
		return val_null(sub->func.ret);
	return val_bool(sub->kind == SQL_SUB_ALL);
}

/* ARRAY() of arrays has one dimension more than they have. */
static struct err *
add_array(struct arena *a, struct ex_array_builder *b, struct ex_dims *dims,
    struct val v)
{
	struct ex_dims inner, all = {.n = 1, .lower = {1}};

	if (v.null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "cannot accumulate null arrays");
	inner = ex_array_open(v).dims;
	if (inner.n == 0 && dims->n == 0)
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "cannot accumulate empty arrays");
	if (inner.n == EX_DIMS_MAX)
		return ex_dims_too_many(a, inner.n + 1);
	all.length[0] = dims->length[0];
	for (int i = 0; i < inner.n; i++) {
		all.length[all.n] = inner.length[i];
		all.lower[all.n++] = inner.lower[i];
	}
	if (dims->n && !ex_dims_equal(dims, &all))
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "cannot accumulate arrays of different dimensionality");
	*dims = all;
	dims->length[0]++;
	return ex_array_add_all(b, v);
}

static struct err *
collect_array(const struct sql_sub *sub, struct sql_node *n, struct arena *a,
    struct val *out)
{
	bool of_arrays = ex_type_elem(sub->query->outs[0].expr->type) != 0;
	struct ex_dims dims = {0};
	struct ex_array_builder b;
	struct val *row;

	ex_array_begin(&b, n->x->work, ex_type_elem(sub->func.ret));
	for (;;) {
		TRY(sql_pull(n, &row));
		if (!row)
			return ex_array_finish(
			    &b, a, dims.n ? &dims : NULL, out);
		TRY(of_arrays ? add_array(n->x->arena, &b, &dims, row[0])
			      : ex_array_add(&b, row[0]));
	}
}

/* Computes the value from the rows of n, in `a`. */
static struct err *
consume(struct sql_sub_state *s, struct sql_node *n, struct arena *a,
    struct val *out)
{
	const struct sql_sub *sub = s->sub;
	struct arena *scratch = NULL;
	bool single =
	    sub->kind == SQL_SUB_SCALAR || sub->kind == SQL_SUB_COMPARE;
	bool done = false;
	struct val *row;

	if (sub->kind == SQL_SUB_ARRAY)
		return collect_array(sub, n, a, out);
	*out = result_of_no_rows(sub);
	for (uint64_t i = 0; !done; i++) {
		TRY(sql_pull_some(n, 1, &row));
		if (!row)
			break;
		if (single && i > 0)
			return too_many_rows(n->x->arena);
		if (sub->kind == SQL_SUB_EXISTS) {
			*out = val_bool(done = true);
		} else if (sub->kind == SQL_SUB_SCALAR) {
			*out = val_copy(a, row[0]);
		} else {
			scratch =
			    scratch ? scratch : arena_new(n->x->arena, "row");
			arena_reset(scratch);
			TRY(test_row(s, scratch, row, out, &done));
		}
	}
	return NULL;
}

static struct err *
keep_rows(struct sql_sub_state *s, struct sql_node *n)
{
	struct val *row;

	for (;;) {
		TRY(sql_pull(n, &row));
		if (!row)
			return NULL;
		TRY(sql_store_add(s->rows, row));
	}
}

/* EXISTS needs one row, and a limit tells the nodes so. IN needs each value
 * once. */
static const struct sql_query *
query_to_run(struct sql_exec *run, const struct sql_sub *sub)
{
	struct sql_query *q;

	if (sub->n_left && !run->trial && sql_list_repeats(run, sub)) {
		q = arena_dup(run->arena, sub->query, sizeof *q);
		q->distinct = true;
		return q;
	}
	if (sub->kind != SQL_SUB_EXISTS || sub->query->limit)
		return sub->query;
	q = arena_dup(run->arena, sub->query, sizeof *q);
	if (!run->trial && !q->offset && !sql_query_locks(q)) {
		q->distinct = false;
		q->n_sort = q->n_distinct_on = 0;
	}
	q->limit = ex_const(run->arena, val_int(EX_INT8, 1));
	return q;
}

/* Runs the query once. With out NULL it fills s->rows. */
static struct err *
run_query(struct sql_sub_state *s, struct sql_exec *x, const struct val *args,
    struct arena *a, struct val *out)
{
	const struct sql_sub *sub = s->sub;
	struct sql_exec *top = sql_home(x, NULL), *run;
	struct sql_node *n = NULL;
	struct err *e;

	TRY(sql_check_stack(x->arena, 0));
	TRY(sql_tick(x));
	if (args && sub->boundary)
		TRY(arena_room(
		    x->arena, sql_row_bytes(args, sub->boundary->n_captures)));
	run = sql_nested_open(x, sub->boundary, args);
	/* Its outcome is kept for the whole home run, so it must be final. */
	if (!sub->boundary->n_captures)
		run->trial = s->home->trial;
	e = sql_query_node(run, query_to_run(run, sub), &n);
	if (!e)
		e = out ? consume(s, n, a, out) : keep_rows(s, n);
	/* An error may live in the memory of a node, until it is copied. */
	if (!e) {
		sql_close_nodes(run);
		sql_explain_keep(
		    top, &sql_states_of(top)->shown_subs[sub->number], n);
	}
	return sql_nested_close(run, e);
}

/* ---- comparisons with rows that stay the same ---- */

static bool
is_left(const struct expr *e, void *arg)
{
	return e->node == EX_COLUMN && e->u.col < *(uint32_t *)arg;
}

/* Finds s->keys, if the test is one hashable equality for each column. */
static bool
find_keys(struct sql_sub_state *s)
{
	uint32_t n = s->sub->n_left;
	struct expr **parts = n == 1 ? &s->test : s->test->args;

	if (s->sub->kind != SQL_SUB_ANY ||
	    (n > 1 && (s->test->node != EX_AND || s->test->n_args != n)))
		return false;
	for (int side = 0; side < 2; side++)
		s->keys[side] = NEW_N(s->home->arena, struct expr *, n);
	for (uint32_t i = 0; i < n; i++) {
		if (!sql_is_hashable(parts[i]) ||
		    sql_expr_any(parts[i]->args[1], is_left, &n))
			return false;
		s->keys[0][i] = parts[i]->args[0];
		s->keys[1][i] = parts[i]->args[1];
	}
	return true;
}

/* Computes the key of one side of s->pair; key->p is NULL if it has a NULL. */
static struct err *
key_of(struct sql_sub_state *s, int side, struct arena *a, struct str *key)
{
	struct ex_ctx ctx = sql_ctx(s->home, a, s->pair, 2 * s->sub->n_left);
	struct buf b;
	struct val v;

	*key = (struct str){NULL, 0};
	buf_init(&b, a);
	for (uint32_t i = 0; i < s->sub->n_left; i++) {
		TRY(ex_eval(&ctx, s->keys[side][i], &v));
		if (v.null)
			return NULL;
		TRY(sql_hash_key(&b, &v, 1));
	}
	*key = buf_view(&b);
	return NULL;
}

static struct err *
hash_rows(struct sql_sub_state *s)
{
	uint32_t n = s->sub->n_left;
	struct val *row;
	struct str key;

	s->set = sql_key_set_new(s->home);
	for (sql_reader_seek(s->reader, 0);;) {
		TRY(sql_tick(s->home));
		TRY(sql_reader_next(s->reader, &row));
		if (!row)
			return NULL;
		memcpy(&s->pair[n], row, n * sizeof *row);
		arena_reset(s->results);
		TRY(key_of(s, 1, s->results, &key));
		if (key.p)
			TRY(sql_key_set_add(s->set, key));
		s->set_has_null |= !key.p;
	}
}

struct err *
sql_sub_load_rows(struct sql_sub_state *s, struct sql_exec *x)
{
	struct err *e;

	if (s->rows)
		return s->failed;
	s->rows = sql_store_new(sql_temp_of(x), s->home->work, s->sub->n_left);
	s->reader = sql_reader_new(s->rows);
	e = run_query(s, x, NULL, NULL, NULL);
	s->hashable = !e && find_keys(s);
	s->failed = e ? err_copy(s->home->arena, e) : NULL;
	return s->failed;
}

struct err *
sql_sub_load_set(struct sql_sub_state *s, struct sql_exec *x)
{
	struct err *e;

	TRY(sql_sub_load_rows(s, x));
	e = s->hashable && !s->set ? hash_rows(s) : NULL;
	if (e)
		s->failed = err_copy(s->home->arena, e);
	return s->failed;
}

static struct err *
compare_with_rows(struct sql_sub_state *s, struct sql_exec *x,
    const struct val *left, struct val *out)
{
	const struct sql_sub *sub = s->sub;
	bool done = false;
	struct val *row;
	struct str key;

	TRY(sql_sub_load_set(s, x));
	*out = result_of_no_rows(sub);
	if (sub->kind == SQL_SUB_COMPARE && sql_store_count(s->rows) > 1)
		return too_many_rows(x->arena);
	memcpy(s->pair, left, sub->n_left * sizeof *left);
	if (s->set && sql_store_count(s->rows)) {
		arena_reset(s->results);
		TRY(key_of(s, 0, s->results, &key));
		if (key.p)
			TRY(sql_key_set_has(s->set, key, &out->u.b));
		if (out->u.b || (key.p && !s->set_has_null))
			return NULL;
		/* With several columns only the rows tell NULL from false. */
		out->null = sub->n_left == 1;
		done = out->null;
	}
	for (sql_reader_seek(s->reader, 0); !done;) {
		TRY(sql_tick(x));
		TRY(sql_reader_next(s->reader, &row));
		if (!row)
			break;
		arena_reset(s->results);
		TRY(test_row(s, s->results, row, out, &done));
	}
	return NULL;
}

/* ---- the call ---- */

struct sql_sub_state *
sql_sub_state_of(struct sql_exec *x, const struct sql_sub *sub)
{
	struct sql_exec *home = sql_home(x, sub->boundary->needs);
	struct sql_sub_state **at = &sql_states_of(home)->subs[sub->number], *s;

	if (*at)
		return *at;
	s = *at = NEW(home->arena, struct sql_sub_state);
	s->home = home;
	s->sub = sub;
	s->test = sub->test ? sql_fold(home, sub->test) : NULL;
	s->pair = NEW_N(home->arena, struct val, 2 * sub->n_left + 1);
	s->results = arena_new(home->work, "subquery results");
	if (sub->boundary->n_captures && sub->func.volatility != EX_VOLATILE)
		s->memo = sql_memo_new(home);
	return s;
}

/* The value of a subquery without arguments stays until its home run ends. */
static struct err *
only_value(struct sql_sub_state *s, struct sql_exec *x, struct val *out)
{
	if (!s->value) {
		struct err *e;

		s->value = NEW(s->results, struct val);
		e = run_query(s, x, NULL, s->results, s->value);
		s->failed = e ? err_copy(s->home->arena, e) : NULL;
	}
	*out = *s->value;
	return s->failed;
}

/* Whether ANY or ALL compares one constant by other means than a hash. Its
 * query may then stop at the row that decides, and run again for another value.
 */
static bool
compares_one_value(
    struct sql_sub_state *s, const struct ex_ctx *ctx, struct val left)
{
	const struct sql_sub *sub = s->sub;
	struct sql_exec *x = ctx->executor;

	if (s->rows || sub->n_left != 1 || sub->kind == SQL_SUB_COMPARE ||
	    ctx->call->args[0]->node != EX_CONST || x->trial ||
	    sql_is_hashable(s->test) || mutate("any_reads_all"))
		return false;
	if (s->value)
		return str_eq(s->left, sql_memo_key(ctx->arena, &left, 1));
	if (sql_query_traits(x, sub->query) & ~(unsigned)SQL_READS_TABLE ||
	    !x->src || x->src->lags)
		return false;
	s->left = sql_memo_key(s->home->arena, &left, 1);
	s->pair[0] = left;
	return true;
}

static struct err *
correlated_value(struct sql_sub_state *s, const struct ex_ctx *ctx,
    const struct val *args, uint32_t n, struct val *out)
{
	struct sql_exec *x = ctx->executor;
	struct str key = s->memo ? sql_memo_key(ctx->arena, args, n) : STR_NONE;
	const struct val *known =
	    s->memo ? sql_memo_get(s->memo, x, key) : NULL;

	if (known) {
		*out = val_copy(ctx->arena, *known);
		return NULL;
	}
	if (++s->runs == RUNS_BEFORE_HASHING)
		s->hashed = sql_hashed_exists_new(s->home, s->sub);
	if (s->hashed)
		TRY(sql_hashed_exists_count(s->hashed, x, s->runs));
	if (sql_hashed_exists_ready(s->hashed))
		return sql_hashed_exists_test(s->hashed, ctx->arena, args, out);
	memcpy(s->pair, args, s->sub->n_left * sizeof *args);
	TRY(run_query(s, x, args + s->sub->n_left, ctx->arena, out));
	if (s->memo)
		sql_memo_put(s->memo, x, key, *out);
	return NULL;
}

struct err *
sql_run_subquery(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	const struct sql_sub *sub = sql_sub_of(ctx->call);
	struct sql_exec *x = ctx->executor;
	struct sql_sub_state *s;

	ASSERT(sub != NULL);
	if (!x)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot use subquery in this context");
	if (x->explain)
		return NULL;
	s = sql_sub_state_of(x, sub);
	if (sub->n_left && !sub->boundary->n_captures)
		return compares_one_value(s, ctx, args[0])
			   ? only_value(s, x, out)
			   : compare_with_rows(s, x, args, out);
	if (sql_hashed_exists_ready(s->hashed))
		return sql_hashed_exists_test(s->hashed, ctx->arena, args, out);
	return n ? correlated_value(s, ctx, args, n, out)
		 : only_value(s, x, out);
}

void
sql_note_joined(struct sql_exec *x, const struct sql_sub *sub, double cost)
{
	struct sql_sub_state *s = sql_sub_state_of(x, sub);

	s->joined = true;
	s->cost_of_joins += cost;
}

double
sql_cost_of_joins(struct sql_exec *x, const struct sql_sub *sub)
{
	const struct sql_sub_state *s = sql_sub_state_of(x, sub);

	return s->rows ? INFINITY : s->cost_of_joins;
}

bool
sql_is_joined(struct sql_exec *x, const struct sql_sub *sub)
{
	const struct sql_sub_state *s =
	    sql_states_of(sql_home(x, sub->boundary->needs))->subs[sub->number];

	return sub->joined || (s && s->joined);
}
