#include "sql/exec/batch/hashed_exists.h"

#include <math.h>

#include "base/mutate.h"
#include "expr/array/array.h"
#include "sql/exec/batch/batch_int.h"
#include "sql/exec/key_set.h"
#include "sql/exec/row_key.h"
#include "sql/plan/estimate.h"
#include "sql/plan/goal.h"
#include "sql/plan/methods.h"
#include "sql/plan/path.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/quantified.h"
#include "sql/plan/subquery.h"

#define COST_RUN  (4 * SQL_COST_ROW_SENT) /* of one trial in a batch */
#define KEY_BYTES 64.0
#define REPEATS_MIN                                                            \
	4.0 /* rows of a key, if the nodes are to drop duplicates              \
	     */
/* A list of keys within these limits is always worth reading. */
#define LIST_ROWS_MAX  1000u
#define LIST_ROW_BYTES 256u
#define LIST_TRIPS_MAX 4.0
/* A longer one may cost this share of the scan that it saves. */
#define LIST_SHARE_MAX 0.25
/* The least rows of a table that a list filters. */
#define FILTERED_ROWS_MIN  1000.0
#define SUBQUERY_DEPTH_MAX 4u

struct sql_hashed_exists {
	struct sql_exec *home;
	uint32_t number;        /* of the subquery */
	struct sql_query query; /* returns the keys */
	uint32_t *captures;     /* by key: the value that it equals */
	/* By key: the captured value as it is compared, if the key's hash does
	 * not serve that comparison. Only an array can list such keys. */
	const struct expr **unhashed;
	bool has_unhashed;
	double cost;     /* of the query */
	double run_cost; /* of one run in a batch */
	bool priced, failed;
	struct sql_key_set *set;
	bool listed;
	bool has_list;
	struct val **list; /* the rows of `query` */
	uint32_t n_list;
};

static bool
is_capture(const struct expr *e, const struct sql_boundary *b, uint32_t i)
{
	return e && e->node == EX_PARAM && e->u.param == b->captures[i].slot;
}

/* Whether e is a built-in equality whose side `at` may be the left of ANY. */
static bool
suits_array(const struct expr *e, uint32_t at)
{
	return e->node == EX_CALL && e->n_args == 2 && !sql_expr_volatile(e) &&
	       e->u.func ==
		   sql_array_equality(e->args[0]->type, e->args[1]->type) &&
	       sql_array_equality(e->args[at]->type, e->args[!at]->type) &&
	       (e->args[at]->node == EX_PARAM ||
		   !sql_node_may_fail(e->args[at])) &&
	       !mutate("exists_is_no_array");
}

/* Makes an output of the inner side of `inner = captured value`. */
static bool
take_key(struct sql_hashed_exists *h, const struct sql_boundary *b,
    const struct expr *e)
{
	for (uint32_t i = 0; i < 2 * b->n_captures && e->n_args == 2; i++) {
		const struct expr *outer = e->args[i % 2], *bare = outer;
		struct expr *inner = e->args[!(i % 2)];

		/* varchar is compared as text. */
		if (outer->node == EX_TYPMOD && outer->type == EX_TEXT &&
		    outer->args[0]->type == EX_VARCHAR)
			bare = outer->args[0];
		if ((!is_capture(bare, b, i / 2) &&
			!is_capture(sql_behind_cast(outer), b, i / 2)) ||
		    sql_expr_varies(h->home, inner))
			continue;
		if (!sql_is_hashable(e) || !is_capture(bare, b, i / 2)) {
			if (!suits_array(e, i % 2))
				return false;
			h->unhashed[h->query.n_outs] = outer;
			h->has_unhashed = true;
		}
		h->captures[h->query.n_outs] = i / 2;
		h->query.outs[h->query.n_outs++].expr = inner;
		return true;
	}
	return false;
}

static bool
is_eligible(struct sql_exec *home, const struct sql_sub *sub)
{
	struct sql_query q = *sub->query;

	if (sub->kind != SQL_SUB_EXISTS || home->trial ||
	    sub->boundary->volatile_ || !q.from || !q.where ||
	    sql_query_traits(home, &q) & ~(unsigned)SQL_READS_TABLE)
		return false;
	if (q.limit && !sql_expr_varies(home, q.limit)) {
		const struct expr *n = sql_fold(home, q.limit);

		if (n->node == EX_CONST && !n->u.con.null && n->u.con.u.i > 0)
			q.limit = NULL;
	}
	return !sql_may_read_open_table(&q) && sql_query_is_simple(&q) &&
	       !sql_tree_varies(home, q.from);
}

static bool
reads_only_tables(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->kind != SQL_REL_TABLE)
			return false;
	return true;
}

struct sql_hashed_exists *
sql_hashed_exists_new(struct sql_exec *home, const struct sql_sub *sub)
{
	struct sql_hashed_exists *h =
	    sql_may_prefetch(home) && reads_only_tables(sub->query)
		? sql_listed_exists_new(home, sub)
		: NULL;

	return h && !h->has_unhashed ? h : NULL;
}

struct sql_hashed_exists *
sql_listed_exists_new(struct sql_exec *home, const struct sql_sub *sub)
{
	struct expr *where = sub->query->where;
	struct sql_hashed_exists *h;
	uint32_t n;

	if (!is_eligible(home, sub))
		return NULL;
	n = where->node == EX_AND ? where->n_args : 1;
	h = NEW(home->arena, struct sql_hashed_exists);
	h->home = home;
	h->number = sub->number;
	h->captures = NEW_N(home->arena, uint32_t, n);
	h->unhashed = NEW_N(home->arena, const struct expr *, n);
	h->query = *sub->query;
	h->query.where = h->query.limit = NULL;
	h->query.outs = NEW_N(home->arena, struct sql_out, n);
	h->query.n_outs = 0;
	for (uint32_t i = 0; i < n; i++) {
		struct expr *e = where->node == EX_AND ? where->args[i] : where;

		if (!sql_expr_varies(home, e))
			h->query.where =
			    sql_both(home->arena, h->query.where, e);
		else if (!take_key(h, sub->boundary, e))
			return NULL;
	}
	h->query.n_visible = h->query.n_outs;
	return h->query.n_outs && sql_may_prefetch_query(home, &h->query)
		   ? h
		   : NULL;
}

/* Returns the cost of the full scans that a batch needs; 0 if an index serves
 * one of the keys. */
static double
scan_cost(struct sql_exec *run, const struct sql_query *q)
{
	struct expr **keys = NEW_N(run->arena, struct expr *, q->n_outs);
	struct sql_conjs all = {0};
	double most = 0;

	if (q->where)
		sql_split_and(run, q, sql_fold_condition(run, q->where), &all);
	for (uint32_t i = 0; i < q->n_outs; i++) {
		uint64_t rels = sql_rels_of(q, q->outs[i].expr);
		const struct sql_rel *r = sql_only_table(q, rels);
		struct sql_lookup batch = {keys, .n_values = SQL_PREFETCH_ROWS};
		struct sql_conjs own = {0};
		struct sql_estimate read;

		if (!r)
			continue;
		for (uint32_t k = 0; k < all.n; k++)
			if (all.items[k].rels == rels)
				sql_conjs_add(run, &own, all.items[k]);
		for (uint32_t k = 0; k < q->n_outs; k++)
			if (sql_rels_of(q, q->outs[k].expr) == rels)
				keys[batch.n_exprs++] = q->outs[k].expr;
		sql_estimate_lookup(run, r, own.items, own.n, &batch, &read);
		if (read.access != SQL_ACCESS_FULL)
			return 0;
		most = fmax(most, read.cost);
	}
	return most;
}

/* Lets the nodes drop the duplicates. */
static void
group_keys(struct arena *a, struct sql_query *q, struct expr **keys)
{
	q->grouped = true;
	q->groups = arena_dup(a, keys, q->n_outs * sizeof *keys);
	q->n_groups = q->n_outs;
	q->n_aggs = q->n_dependent = 0;
	for (uint32_t i = 0; i < q->n_outs; i++)
		q->outs[i].expr = sql_column_for(a, i, keys[i]);
}

/* Without an index, a run pays for its share of the scan, and for all rows of
 * its key. */
static struct err *
price(struct sql_hashed_exists *h, struct sql_exec *run)
{
	struct sql_batch_fetch all = {.query = h->query};
	struct expr **outs = NEW_N(run->arena, struct expr *, h->query.n_outs);
	struct sql_path *path;
	double keys, scan;

	h->priced = true;
	TRY(sql_fetch_path(run, &all, NULL, &path));
	h->cost = path->cost + SQL_COST_HASH_ROW * path->rows;
	for (uint32_t i = 0; i < h->query.n_outs; i++)
		outs[i] = h->query.outs[i].expr;
	keys = fmax(1,
	    sql_group_count(run, &h->query, outs, h->query.n_outs, path->rows));
	scan = scan_cost(run, &h->query);
	h->run_cost =
	    COST_RUN + (scan > 0 ? scan / SQL_PREFETCH_ROWS +
				       h->cost / fmax(keys, SQL_PREFETCH_ROWS)
				 : 0);
	if (path->rows > LIST_ROWS_MAX && path->rows > REPEATS_MIN * keys)
		group_keys(h->home->arena, &h->query, outs);
	h->failed = KEY_BYTES * keys > (double)sql_batch_memory(run);
	return NULL;
}

static struct err *
hash_keys(
    struct sql_hashed_exists *h, struct sql_exec *run, struct sql_node **plan)
{
	struct sql_key_set *set = sql_key_set_new(h->home);
	struct val *row;
	struct buf key;

	buf_init(&key, run->arena);
	TRY(sql_query_node(run, &h->query, plan));
	for (;;) {
		TRY(sql_pull(*plan, &row));
		if (!row)
			break;
		key.len = 0;
		TRY(sql_hash_key(&key, row, h->query.n_outs));
		TRY(sql_key_set_add(set, buf_view(&key)));
	}
	h->set = set;
	return NULL;
}

/* The pending trials will find their answers in the set. */
static void
drop_requests(const struct sql_hashed_exists *h, struct sql_prefetch *p)
{
	for (struct sql_batch_fetch *f = p->fetches; f; f = f->next)
		for (uint32_t i = 0; i < h->query.n_rels; i++)
			if (f->query.rels[0] == h->query.rels[i]) {
				f->requests = NULL;
				f->open.n = 0;
			}
}

/* An error in a row that no run would have read leaves the first plan. */
struct err *
sql_hashed_exists_count(
    struct sql_hashed_exists *h, struct sql_exec *x, uint64_t runs)
{
	struct sql_node *plan = NULL;
	struct sql_exec *run, *top;
	struct err *e;

	if (h->failed || h->cost > h->run_cost * (double)runs)
		return NULL;
	run = sql_nested_open(h->home, NULL, NULL);
	e = h->priced ? hash_keys(h, run, &plan) : price(h, run);
	if (!h->set)
		return sql_fetch_end(run, plan, e, &h->failed);
	if (x->trial)
		drop_requests(h, x->trial);
	/* This plan replaces the subquery's runs, so EXPLAIN shows it there. */
	top = sql_home(run, NULL);
	sql_close_nodes(run);
	sql_explain_keep(top, &sql_states_of(top)->shown_subs[h->number], plan);
	return sql_nested_close(run, e);
}

bool
sql_hashed_exists_ready(const struct sql_hashed_exists *h)
{
	return h && h->set;
}

struct err *
sql_hashed_exists_test(struct sql_hashed_exists *h, struct arena *a,
    const struct val *args, struct val *out)
{
	struct buf key;

	*out = val_bool(false);
	buf_init(&key, a);
	for (uint32_t i = 0; i < h->query.n_outs; i++) {
		if (args[h->captures[i]].null)
			return NULL;
		TRY(sql_hash_key(&key, &args[h->captures[i]], 1));
	}
	return sql_key_set_has(h->set, buf_view(&key), &out->u.b);
}

/* ---- the keys as a list ---- */

struct allowance {
	double cost;
	uint32_t rows;
};

/* Returns the cost of reading q's only table under its other conditions. */
static double
cost_without_list(struct sql_exec *x, const struct sql_query *q)
{
	struct sql_operands all = sql_operands_of(x->arena, q->where, EX_AND);
	struct sql_conjs others = {0};
	struct sql_estimate e;

	for (uint32_t i = 0; i < all.n; i++)
		if (!sql_has_subquery(all.items[i]))
			sql_split_and(
			    x, q, sql_fold_condition(x, all.items[i]), &others);
	sql_estimate_scan(x, q, q->rels[0], others.items, others.n, &e);
	return fmod(e.cost, SQL_COST_DISABLED);
}

static struct allowance
allowance_of(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct expr *column)
{
	double saved = q->n_rels == 1 && q->rels[0] == r && q->where &&
			       !q->limit && sql_may_be_keyed(x, q, r, column) &&
			       !mutate("long_exists_is_no_list")
			   ? LIST_SHARE_MAX * cost_without_list(x, q)
			   : 0;
	double room = (double)sql_batch_memory(x) / LIST_ROW_BYTES;

	return (struct allowance){
	    fmax(saved, LIST_TRIPS_MAX * sql_round_trip_cost(x, r->table)),
	    (uint32_t)fmax(LIST_ROWS_MAX,
		fmin(saved / SQL_COST_ROW_SENT, fmin(room, SQL_POINTS_MAX)))};
}

/* Whether each run would compute the whole subquery of FROM anyway. */
static bool
is_same_for_all_runs(const struct sql_query *q)
{
	const struct sql_query *from =
	    q->n_rels == 1 && q->rels[0]->kind == SQL_REL_QUERY
		? q->rels[0]->query
		: NULL;

	return from && (from->limit || (from->grouped && !from->n_groups)) &&
	       !mutate("batch_priced_whole");
}

static struct err *
list_keys(struct sql_hashed_exists *h, struct sql_exec *run,
    struct allowance most, struct sql_node **plan)
{
	struct arena *a = h->home->arena;
	uint32_t cap = 0;
	size_t bytes = 0;
	struct val *row;

	TRY(price(h, run));
	if (fmod(h->cost, SQL_COST_DISABLED) > most.cost &&
	    !is_same_for_all_runs(&h->query))
		return NULL;
	TRY(sql_query_node(run, &h->query, plan));
	for (;;) {
		TRY(sql_pull(*plan, &row));
		if (!row)
			break;
		bytes += sql_row_bytes(row, h->query.n_outs);
		if (h->n_list == most.rows ||
		    bytes > (size_t)most.rows * LIST_ROW_BYTES)
			return NULL;
		h->list = arena_more(a, h->list, h->n_list, &cap, sizeof row);
		h->list[h->n_list++] = sql_row_copy(a, row, h->query.n_outs);
	}
	h->has_list = true;
	return NULL;
}

static struct expr *
list_of_key(
    const struct sql_hashed_exists *h, uint32_t key, struct expr *column)
{
	struct arena *a = h->home->arena;
	struct expr **args = NEW_N(a, struct expr *, h->n_list + 1);
	uint32_t n = 0;

	args[n++] = column;
	for (uint32_t i = 0; i < h->n_list; i++) {
		struct val v = h->list[i][key];

		if (sql_value_as(column->type, &v))
			args[n++] = ex_const(a, v);
	}
	return n > 1 ? ex_op(a, EX_IN, EX_BOOL, args, n)
		     : ex_const(a, val_bool(false));
}

/* Returns NULL if the array is too large. */
static struct expr *
array_of_key(
    const struct sql_hashed_exists *h, uint32_t key, struct expr *column)
{
	const struct expr *written = h->unhashed[key];
	struct arena *a = h->home->arena;
	struct expr *left = column;
	struct ex_array_builder b;
	struct val array;

	if (written->node != EX_PARAM) {
		left = arena_dup(a, written, sizeof *written);
		left->args = arena_dup(a, &column, sizeof column);
	}
	ex_array_begin(&b, a, h->query.outs[key].expr->type);
	for (uint32_t i = 0; i < h->n_list; i++)
		if (ex_array_add(&b, h->list[i][key]))
			return NULL;
	return ex_array_finish(&b, a, NULL, &array)
		   ? NULL
		   : sql_equals_any(a, left, array);
}

/* Returns the table of a column that is worth a list, or NULL. Of a UNION, the
 * first branch stands for all. */
static const struct sql_rel *
filtered_table(
    struct sql_exec *x, const struct sql_query *q, const struct expr *column)
{
	for (unsigned depth = 0; depth < SUBQUERY_DEPTH_MAX; depth++) {
		const struct sql_rel_col *c;
		const struct sql_rel *r;

		if (column->node != EX_COLUMN ||
		    !sql_query_column(q, column->u.col, &r, &c) ||
		    c == &r->mark)
			return NULL;
		if (r->kind == SQL_REL_TABLE)
			return !r->table->open && sql_table_rows(x, r->table) >=
						      FILTERED_ROWS_MIN
				   ? r
				   : NULL;
		if (r->kind != SQL_REL_QUERY || mutate("union_gets_no_list"))
			return NULL;
		for (q = r->query; q->setop;)
			q = q->setop->branches[0];
		if (!q->from || q->grouped || q->windows || q->returns_sets ||
		    sql_may_read_open_table(r->query))
			return NULL;
		column = q->outs[c - r->cols].expr;
	}
	return NULL;
}

/* An error is left to the runs that need those rows. */
static void
read_list(struct sql_hashed_exists *h, struct allowance most)
{
	struct sql_exec *run = sql_nested_open(h->home, NULL, NULL);
	struct sql_node *plan = NULL;
	struct err *e = list_keys(h, run, most, &plan);

	h->listed = true;
	if (sql_fetch_end(run, plan, e, &h->failed))
		h->has_list = false;
}

struct expr *
sql_exists_as_list(struct sql_hashed_exists *h, struct sql_exec *x,
    const struct sql_query *q, struct expr *call)
{
	struct sql_operands all = {0};

	if (!reads_only_tables(&h->query) && mutate("exists_lists_only_tables"))
		return NULL;
	for (uint32_t i = 0; i < h->query.n_outs; i++) {
		struct expr *column = call->args[h->captures[i]];
		const struct sql_rel *r = filtered_table(x, q, column);
		struct expr *list;

		if (r && !h->listed)
			read_list(h, allowance_of(x, q, r, column));
		if (!r || !h->has_list)
			continue;
		list =
		    (h->unhashed[i] ? array_of_key : list_of_key)(h, i, column);
		if (list)
			sql_operands_add(
			    x->arena, &all, sql_fold_condition(x, list));
	}
	if (all.n && h->query.n_outs > 1)
		sql_operands_add(x->arena, &all, call);
	return sql_operands_expr(x->arena, &all, EX_AND);
}
