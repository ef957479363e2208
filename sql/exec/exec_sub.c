/* Runs subqueries in expressions, each when its value is first needed.
 *
 * A subquery without captures runs once for each run of the boundary that it
 * needs. One with captures runs for each distinct set of values; its results
 * are memoized, often by a batch that ran ahead (batch/prefetch.h). */
#include "base/arena_room.h"
#include "expr/array/array.h"
#include "sql/exec/batch/hashed_exists.h"
#include "sql/exec/batch/memo.h"
#include "sql/exec/batch/prefetch.h"
#include "sql/exec/key_set.h"
#include "sql/exec/nested.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/subquery.h"

/* Of the long values that a subquery may copy into a list of constants. */
#define AHEAD_BYTES_MAX (4u << 20)
/* Of a list that may end up as a filter, which each request carries. */
#define FILTER_VALUES_MAX   10000u
#define RUNS_BEFORE_HASHING 256u
#define ARMS_DEPTH_MAX      8u

struct sql_sub_state {
	struct sql_exec *home;
	const struct sql_sub *sub;
	struct expr *test; /* folded */
	struct val *pair;  /* the row that it computes over */
	struct arena *results;
	struct sql_memo *memo; /* with captures, unless it is volatile */
	struct val *value;     /* without arguments; NULL: it has not run */
	uint64_t runs;
	struct sql_hashed_exists *hashed;
	struct err *failed;
	bool joined; /* see sql_note_joined */
	/* The rows of a comparison without captures: */
	struct sql_store *rows;
	struct sql_reader *reader;
	struct sql_key_set *set; /* their keys; NULL: they are not hashed */
	bool set_has_null;
	struct expr **keys[2]; /* left and right sides of the equalities */
};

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
		TRY(sql_pull(n, &row));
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
	e = sql_plan_query(run, query_to_run(run, sub), &n);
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
	for (;;) {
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

static struct err *
load_rows(struct sql_sub_state *s, struct sql_exec *x)
{
	struct err *e;

	if (s->rows)
		return s->failed;
	s->rows = sql_store_new(sql_temp_of(x), s->home->work, s->sub->n_left);
	s->reader = sql_reader_new(s->rows);
	e = run_query(s, x, NULL, NULL, NULL);
	if (!e && find_keys(s))
		e = hash_rows(s);
	s->failed = e ? err_copy(s->home->arena, e) : NULL;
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

	TRY(load_rows(s, x));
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

static struct sql_sub_state *
state_of(struct sql_exec *x, const struct sql_sub *sub)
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
		TRY(sql_hashed_exists_count(s->hashed));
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
	s = state_of(x, sub);
	if (sub->n_left && !sub->boundary->n_captures)
		return compare_with_rows(s, x, args, out);
	if (sql_hashed_exists_ready(s->hashed))
		return sql_hashed_exists_test(s->hashed, ctx->arena, args, out);
	return n ? correlated_value(s, ctx, args, n, out)
		 : only_value(s, x, out);
}

/* ---- values for the planner ---- */

static bool
is_column(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN;
}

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

	if (!sql_has_subquery(e) || sql_expr_any(e, is_column, NULL) ||
	    sql_expr_volatile(e))
		return e;
	if (x->explain)
		return sql_expr_rewrite(x->arena, e, &how, &e)
			   ? e
			   : sql_fold_condition(x, e);
	return ex_eval(&ctx, e, &v) ? e : ex_const(x->arena, v);
}

/* Returns x IN (SELECT ...) as x IN (constants), if these are few enough. */
static struct expr *
list_ahead(struct sql_exec *x, struct expr *e, uint32_t most)
{
	struct sql_sub_state *s = state_of(x, sql_sub_of(e));
	struct ex_ctx ctx = sql_ctx(x, x->arena, s->pair, 2);
	struct expr **args;
	struct val *row, v;
	size_t bytes = 0;
	uint32_t n = 1;

	if (load_rows(s, x) || !s->set || sql_store_count(s->rows) > most)
		return e;
	args = NEW_N(x->arena, struct expr *, sql_store_count(s->rows) + 1);
	args[0] = sql_substitute(x->arena, s->keys[0][0], e->args);
	for (sql_reader_seek(s->reader, 0);;) {
		if (sql_reader_next(s->reader, &row))
			return e;
		if (!row)
			break;
		s->pair[1] = row[0];
		if (ex_eval(&ctx, s->keys[1][0], &v) || bytes > AHEAD_BYTES_MAX)
			return e;
		bytes += sql_row_bytes(&v, 1);
		if (sql_value_as(args[0]->type, &v))
			args[n++] = ex_const(x->arena, val_copy(x->arena, v));
	}
	return n > 1 ? sql_fold_condition(
			   x, ex_op(x->arena, EX_IN, EX_BOOL, args, n))
		     : ex_const(x->arena, val_bool(false));
}

static bool
is_list(const struct sql_exec *x, const struct expr *e)
{
	const struct sql_sub *sub = sql_sub_of(e);

	return sub && sub->kind == SQL_SUB_ANY && e->n_args == 1 &&
	       !x->explain && !sql_expr_volatile(e);
}

struct expr *
sql_run_ahead(struct sql_exec *x, struct expr *e)
{
	const struct sql_sub *sub = sql_sub_of(e);
	struct expr *copy;

	if (!x->plan->nested.n_subs || !sql_has_subquery(e))
		return e;
	if (is_list(x, e))
		return list_ahead(x, e, SQL_POINTS_MAX);
	if (sub || (e->node != EX_CALL && e->node != EX_IN &&
		       (e->node != EX_ANY_OF || x->explain)))
		return e;
	copy = arena_dup(x->arena, e, sizeof *e);
	copy->args = arena_dup(x->arena, e->args, e->n_args * sizeof *e->args);
	for (uint32_t i = 0; i < e->n_args; i++)
		copy->args[i] = value_ahead(x, e->args[i]);
	return sql_fold_condition(x, copy);
}

/* NOT IN is never true if the list has a NULL, and always if it is empty. */
static struct expr *
negated_list_ahead(struct sql_exec *x, struct expr *e)
{
	const struct sql_sub_state *s = state_of(x, sql_sub_of(e->args[0]));
	struct expr *list = list_ahead(x, e->args[0], FILTER_VALUES_MAX);

	if (s->failed || !s->set)
		return e;
	if (s->set_has_null || !sql_store_count(s->rows))
		return ex_const(x->arena, val_bool(!s->set_has_null));
	return list->node == EX_IN
		   ? ex_op(x->arena, EX_NOT, EX_BOOL,
			 arena_dup(x->arena, &list, sizeof list), 1)
		   : e;
}

/* Only AND and OR are above e, so false may take the place of NULL. */
static struct expr *
arms_ahead(struct sql_exec *x, struct expr *e, unsigned depth)
{
	if (!sql_has_subquery(e) || depth == ARMS_DEPTH_MAX)
		return e;
	if (!sql_expr_any(e, is_column, NULL))
		return value_ahead(x, e);
	if (is_list(x, e))
		return list_ahead(x, e, FILTER_VALUES_MAX);
	if (e->node == EX_NOT && is_list(x, e->args[0]))
		return negated_list_ahead(x, e);
	if (e->node != EX_OR && e->node != EX_AND)
		return sql_run_ahead(x, e);
	e = arena_dup(x->arena, e, sizeof *e);
	e->args = arena_dup(x->arena, e->args, e->n_args * sizeof *e->args);
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct expr *arm = e->args[i] =
		    arms_ahead(x, e->args[i], depth + 1);

		if (arm->node == EX_CONST && !arm->u.con.null &&
		    arm->u.con.u.b == (e->node == EX_OR))
			return arm;
	}
	return sql_fold_condition(x, e);
}

/* Whether it would show if the subquery ran although no row needs it. */
static bool
must_wait(const struct expr *e, void *arg)
{
	const struct sql_sub *sub = sql_sub_of(e);

	return sub &&
	       sql_query_traits(arg, sub->query) & ~(unsigned)SQL_READS_TABLE;
}

/* A few rows may never reach an arm, so its subquery waits for them. */
struct expr *
sql_run_arms_ahead(
    struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	if (!x->plan->nested.n_subs ||
	    (e->node != EX_OR && e->node != EX_NOT) || x->explain ||
	    x->parent || !sql_has_subquery(e) ||
	    sql_expr_any(e, must_wait, x) || sql_selects_few(x, q))
		return sql_run_ahead(x, e);
	return arms_ahead(x, e, 0);
}

void
sql_note_joined(struct sql_exec *x, const struct sql_sub *sub)
{
	state_of(x, sub)->joined = true;
}

bool
sql_is_joined(struct sql_exec *x, const struct sql_sub *sub)
{
	const struct sql_sub_state *s = sql_states_of(x)->subs[sub->number];

	return sub->joined || (s && s->joined);
}
