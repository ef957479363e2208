/* Serves requests by one query in which each equality with an input has become
 * a list of values, and each inequality has its weakest bound. A hash table on
 * the equalities then leads each row to its requests.
 *
 * If the equalities are all that varies, the query can be a *summary*: it
 * aggregates the rows of each request, or returns only the first of them. */
#include <math.h>

#include "sql/exec/batch/batch_int.h"
#include "sql/exec/row_key.h"
#include "sql/plan/estimate.h"
#include "sql/plan/first_rows.h"
#include "sql/plan/path.h"
#include "sql/plan/scan.h"

#define KEYS_MAX 8u
/* Requests without an equality share their rows, in groups of this size. */
#define SHARING_MAX 32u
/* A read that mostly returns rows for closed requests starts again without
 * them, at most so many times. */
#define READS_MAX 4u
/* Of a first page, which also has rows for requests that are closed already. */
#define ROWS_PER_KIB 8.0

/* An equality between an expression over the rows and an input. */
struct key {
	struct expr *e;
	uint32_t input;
};

struct keys {
	struct key items[KEYS_MAX];
	uint32_t n;
	bool any;   /* they are the arms of an OR */
	bool exact; /* no other condition varies */
};

enum form { ROWS, FIRST_ROWS, GROUPS };

struct reading {
	struct sql_exec *run;
	struct sql_batch_fetch *f;
	struct sql_requests *rs;
	struct keys keys;
	enum form form;
	bool by_arms; /* the condition is an OR with an arm for each request */
	struct sql_query query; /* its outputs are the row, then the keys */
	uint32_t width;         /* of the row */
	uint32_t limit;         /* rows that satisfy a request; 0: all */
	uint32_t rows_max;      /* with more rows, a request runs alone */
	bool priced;            /* rows_max reflects the cost of that run */
	struct map *requests;   /* struct sql_requests, by hash key */
	uint32_t n_open;
	uint64_t surplus; /* rows whose requests were all closed */
	struct buf key;
	struct sql_node *plan;
};

/* ---- conditions ---- */

static bool
is_input(const struct expr *e, void *arg)
{
	return e->node == EX_COLUMN && e->u.col >= *(uint32_t *)arg;
}

/* Returns which argument of a binary call is its only input, or -1. */
static int
input_side(const struct sql_batch_fetch *f, const struct expr *e)
{
	uint32_t width = f->query.width;

	for (int i = 0; e->node == EX_CALL && e->n_args == 2 && i < 2; i++)
		if (is_input(e->args[i], &width) &&
		    !sql_expr_any(e->args[!i], is_input, &width))
			return i;
	return -1;
}

static bool
add_key(const struct sql_batch_fetch *f, struct keys *k, const struct expr *e)
{
	int side = input_side(f, e);

	if (side < 0 || k->n == KEYS_MAX || !sql_is_hashable(e))
		return false;
	k->items[k->n++] =
	    (struct key){e->args[!side], e->args[side]->u.col - f->query.width};
	return true;
}

/* Takes one equality from each arm of an OR, if each has one. */
static void
add_arms(const struct sql_batch_fetch *f, struct keys *k, const struct expr *e)
{
	for (uint32_t i = 0; i < e->n_args && k->n == i; i++) {
		const struct expr *arm = e->args[i];

		add_key(f, k, arm);
		for (uint32_t j = 0;
		     arm->node == EX_AND && j < arm->n_args && k->n == i; j++)
			add_key(f, k, arm->args[j]);
	}
	k->any = k->n == e->n_args;
	k->n = k->any ? k->n : 0;
}

static struct keys
keys_of(const struct sql_batch_fetch *f)
{
	struct keys k = {.exact = true};

	for (uint32_t i = 0; i < f->templates.n; i++)
		k.exact &= add_key(f, &k, f->templates.items[i]);
	for (uint32_t i = 0; i < f->templates.n && !k.n; i++)
		if (f->templates.items[i]->node == EX_OR)
			add_arms(f, &k, f->templates.items[i]);
	return k;
}

static bool
differs(const struct sql_requests *rs, uint32_t input)
{
	struct val first = rs->items[0]->inputs[input];

	for (uint32_t i = 1; i < rs->n; i++) {
		struct val v = rs->items[i]->inputs[input];

		if (!first.null && !v.null && ex_type(v.type)->cmp(v, first))
			return true;
		first = first.null ? v : first;
	}
	return false;
}

/* Several lists select all combinations of their values. */
bool
sql_lists_suffice(
    const struct sql_batch_fetch *f, const struct sql_requests *rs)
{
	struct keys k = keys_of(f);
	uint32_t lists = 0;

	for (uint32_t i = 0; k.n > 1 && i < k.n; i++)
		lists += differs(rs, k.items[i].input);
	return k.exact && lists < 2;
}

static struct err *
list_values(struct reading *g, const struct key *k, struct expr **out)
{
	struct arena *a = g->run->arena;
	struct expr **args = NEW_N(a, struct expr *, g->rs->n + 1);
	struct map *seen = g->f->inputs.n > 1 ? map_new(a) : NULL;
	uint32_t n = 1;

	args[0] = k->e;
	for (uint32_t i = 0; i < g->rs->n; i++) {
		struct val v = g->rs->items[i]->inputs[k->input];

		if (!sql_value_as(k->e->type, &v))
			continue;
		if (seen) {
			g->key.len = 0;
			TRY(sql_hash_key(&g->key, &v, 1));
			if (map_get(seen, buf_view(&g->key)))
				continue;
			map_put(seen, buf_view(&g->key), g);
		}
		args[n++] = ex_const(a, v);
	}
	*out = n > 1 ? ex_op(a, EX_IN, EX_BOOL, args, n)
		     : ex_const(a, val_bool(false));
	return NULL;
}

/* Returns an inequality with the input that admits the most rows, or NULL. */
static struct expr *
weakest_bound(struct reading *g, struct expr *e)
{
	int side = input_side(g->f, e), sign;
	const char *op = side < 0 ? NULL : sql_op_name(e->u.func);
	const struct sql_request *best = NULL;
	uint32_t at;

	if (!op || (op[0] != '<' && op[0] != '>') ||
	    (op[1] && strcmp(op + 1, "=") != 0) ||
	    !sql_can_sort(e->args[side]->type) ||
	    ex_type_is_record(e->args[side]->type))
		return NULL;
	/* Adding a time zone does not always keep the order. */
	if (e->args[side]->type == EX_TIMESTAMP &&
	    e->args[!side]->type == EX_TIMESTAMPTZ)
		return NULL;
	at = e->args[side]->u.col - g->f->query.width;
	sign = (op[0] == '<') == (side == 1) ? 1 : -1;
	for (uint32_t i = 0; i < g->rs->n; i++) {
		struct val v = g->rs->items[i]->inputs[at];

		if (!v.null &&
		    (!best ||
			sign * ex_type(v.type)->cmp(v, best->inputs[at]) > 0))
			best = g->rs->items[i];
	}
	return sql_fetch_fill(g->run, g->f, e, best ? best : g->rs->items[0]);
}

static struct expr *
any_request(struct reading *g)
{
	struct arena *a = g->run->arena;
	struct expr **arms = NEW_N(a, struct expr *, g->rs->n);

	for (uint32_t i = 0; i < g->rs->n; i++)
		for (uint32_t k = 0; k < g->f->templates.n; k++)
			arms[i] = sql_both(a, arms[i],
			    sql_fetch_fill(g->run, g->f,
				g->f->templates.items[k], g->rs->items[i]));
	return g->rs->n > 1 ? ex_op(a, EX_OR, EX_BOOL, arms, g->rs->n)
			    : arms[0];
}

static struct err *
add_conditions(struct reading *g)
{
	struct arena *a = g->run->arena;
	struct expr **lists = NEW_N(a, struct expr *, KEYS_MAX), *e;

	for (uint32_t i = 0; i < g->keys.n; i++)
		TRY(list_values(g, &g->keys.items[i], &lists[i]));
	e = g->keys.any ? ex_op(a, EX_OR, EX_BOOL, lists, g->keys.n)
			: sql_join_and(g->run, lists, g->keys.n);
	for (uint32_t i = 0; i < g->f->templates.n; i++)
		e = sql_both(a, e, weakest_bound(g, g->f->templates.items[i]));
	g->query.where =
	    sql_both(a, g->by_arms ? any_request(g) : e, g->query.where);
	return NULL;
}

/* ---- the query ---- */

static uint32_t
add_output(struct sql_query *q, struct expr *e)
{
	q->outs[q->n_outs].expr = e;
	q->n_visible = ++q->n_outs;
	return q->n_outs - 1;
}

/* The keys become the first GROUP BY expressions. */
static void
select_groups(struct reading *g)
{
	const struct sql_query *from = g->f->grouping;
	struct arena *a = g->run->arena;
	struct sql_query *q = &g->query;
	uint32_t n = g->keys.n;

	q->grouped = true;
	q->aggs = from->aggs;
	q->n_aggs = from->n_aggs;
	q->n_dependent = from->n_dependent;
	q->n_groups = n + from->n_groups;
	q->groups = NEW_N(a, struct expr *, q->n_groups + 1);
	q->outs = NEW_N(a, struct sql_out, q->n_aggs + q->n_groups + 1);
	for (uint32_t i = 0; i < q->n_groups; i++)
		q->groups[i] = i < n ? g->keys.items[i].e : from->groups[i - n];
	for (uint32_t i = 0; i < q->n_aggs; i++)
		add_output(q, ex_column(a, i, q->aggs[i].type, -1));
	for (uint32_t i = 0; i < q->n_groups; i++) {
		uint32_t k = (n + i) % q->n_groups;

		add_output(q, sql_column_for(a, q->n_aggs + k, q->groups[k]));
	}
	g->width = q->n_outs - n;
}

static void
select_rows(struct reading *g)
{
	const struct sql_query *from = &g->f->query;
	const struct sql_side *side = &g->f->side;
	struct arena *a = g->run->arena;
	struct sql_query *q = &g->query;

	g->width = side->n;
	q->outs = NEW_N(a, struct sql_out, side->n + KEYS_MAX + from->n_sort);
	q->sort = NEW_N(a, struct sql_sort_key, KEYS_MAX + from->n_sort);
	for (uint32_t i = 0; i < side->n; i++) {
		const struct sql_rel_col *c;
		const struct sql_rel *r;

		ASSERT(sql_query_column(q, side->cols[i], &r, &c));
		add_output(
		    q, ex_column(a, side->cols[i],
			   c == &r->mark ? EX_BOOL : c->type, c->typmod));
	}
	for (uint32_t i = 0; i < g->keys.n; i++)
		q->sort[i].out = add_output(q, g->keys.items[i].e);
	if (g->form != FIRST_ROWS)
		return;
	q->n_sort = g->keys.n;
	for (uint32_t i = 0; i < from->n_sort; i++) {
		q->sort[q->n_sort] = from->sort[i];
		q->sort[q->n_sort++].out = add_output(q, from->outs[i].expr);
	}
}

/* The read ends once each request has its first rows, which a scan without an
 * index may find long before it has filled a page. */
static void
start_small(const struct reading *g, struct sql_plan_node *n)
{
	while (!sql_is_scan_plan(n) && n->left && !n->right)
		n = n->left;
	if (!sql_is_scan_plan(n))
		return;
	sql_scan_expect_few(n);
	sql_scan_expect_more(n,
	    (uint16_t)fmin(g->limit * (g->n_open / ROWS_PER_KIB), UINT16_MAX));
}

static struct err *
plan_query(struct reading *g)
{
	struct sql_plan_node *plan;

	g->query = g->f->query;
	g->query.n_outs = g->query.n_visible = g->query.n_sort = 0;
	TRY(add_conditions(g));
	if (!g->keys.n && !g->limit && g->form == ROWS)
		g->query.limit =
		    ex_const(g->run->arena, val_int(EX_INT8, g->rows_max + 1));
	if (g->form == GROUPS)
		select_groups(g);
	else
		select_rows(g);
	if (g->form == FIRST_ROWS) {
		TRY(sql_plan_first_rows(
		    g->run, &g->query, g->keys.n, g->limit, &plan));
		return sql_build(g->run, plan, &g->plan);
	}
	if (g->limit && !g->keys.n)
		g->query.limit =
		    ex_const(g->run->arena, val_int(EX_INT8, g->limit));
	TRY(sql_plan_query(g->run, &g->query, &plan));
	if (g->limit && g->form == ROWS)
		start_small(g, plan);
	return sql_build(g->run, plan, &g->plan);
}

/* A summary reads all rows of a frequent value, where a run of its own may find
 * the first of them at once in an index that has the wanted order. */
static struct err *
refuse_frequent(struct reading *g)
{
	const struct sql_rel *r = sql_fetch_table(g->f);
	double trip = sql_round_trip_cost(g->run, r->table);
	struct sql_values_estimate values;
	struct sql_estimate ordered;
	struct sql_path *path;

	sql_estimate_values(g->run, r, g->keys.items[0].e, &values);
	if (values.top_fraction * sql_table_rows(g->run, r->table) < trip)
		return NULL;
	for (uint32_t i = 0; i < g->rs->n; i++) {
		TRY(sql_fetch_path(g->run, g->f, g->rs->items[i], &path));
		if (i > 0 && path->rows < trip)
			continue;
		if (!sql_estimate_ordered(g->run, &g->f->query, r,
			path->filter.items, path->filter.n, g->limit, &ordered))
			break;
		if (ordered.cost < path->rows)
			g->rs->items[i]->state = SQL_REQUEST_REFUSED;
	}
	sql_keep_open(g->rs);
	return NULL;
}

/* ---- rows ---- */

static uint32_t
n_arms(const struct keys *k)
{
	return k->any ? k->n : 1;
}

/* Puts the hash key of one arm into g->key; it is empty if a value is NULL. */
static struct err *
hash_arm(struct reading *g, uint32_t arm, const struct val *vals)
{
	uint32_t n = g->keys.any ? 1 : g->keys.n;

	g->key.len = 0;
	for (uint32_t i = 0; i < n; i++)
		if (vals[arm + i].null)
			return NULL;
	buf_u8(&g->key, (uint8_t)arm);
	return sql_hash_key(&g->key, vals + arm, n);
}

static struct err *
hash_request(struct reading *g, struct sql_request *r)
{
	struct val vals[KEYS_MAX];
	bool may_match = false;

	r->exact = g->keys.exact;
	r->sorted = g->form == FIRST_ROWS;
	r->grouped = g->form == GROUPS;
	for (uint32_t i = 0; i < g->keys.n; i++)
		vals[i] = r->inputs[g->keys.items[i].input];
	for (uint32_t arm = 0; arm < n_arms(&g->keys); arm++) {
		struct sql_requests *same;

		TRY(hash_arm(g, arm, vals));
		if (!g->key.len)
			continue;
		same = map_get(g->requests, buf_view(&g->key));
		if (!same)
			map_put(g->requests, buf_view(&g->key),
			    same = NEW(g->run->arena, struct sql_requests));
		sql_requests_add(g->run->arena, same, r);
		may_match = true;
	}
	g->n_open += may_match;
	return NULL;
}

/* Without an index, a run of its own costs far more than its rows. So does one
 * that has to receive all of them anyway. */
static struct err *
price_run(struct reading *g, const struct sql_request *r)
{
	struct sql_path *path;
	double rows;

	g->priced = true;
	TRY(sql_fetch_path(g->run, g->f, r, &path));
	rows = (path->cost - SQL_COST_POINT * path->rows) /
	       (2 * SQL_COST_ROW_SENT);
	if (g->keys.exact && !r->wanted)
		g->rows_max *= 8;
	g->rows_max = (uint32_t)fmin(fmax(rows, g->rows_max), UINT16_MAX);
	return NULL;
}

static struct err *
give_row(struct reading *g, struct sql_request *r, struct val *row)
{
	if (r->n && r->rows[r->n - 1] == row)
		return NULL; /* through another arm */
	sql_request_add_row(g->f->owner->arena, r, row);
	if (r->n > g->rows_max && g->keys.n && !g->priced)
		TRY(price_run(g, r));
	if (r->n != g->limit && r->n <= g->rows_max)
		return NULL;
	/* If any rows will do, those so far may be enough. */
	r->truncated = true;
	r->state = r->sorted || (r->wanted && !g->f->query.n_sort)
		       ? SQL_REQUEST_SERVED
		       : SQL_REQUEST_REFUSED;
	g->n_open--;
	return NULL;
}

static struct err *
distribute(struct reading *g, const struct val *row)
{
	struct val *copy = NULL;
	bool matched = false;

	for (uint32_t arm = 0; arm < n_arms(&g->keys); arm++) {
		struct sql_requests *same;

		TRY(hash_arm(g, arm, row + g->width));
		same =
		    g->key.len ? map_get(g->requests, buf_view(&g->key)) : NULL;
		matched |= same != NULL;
		for (uint32_t i = same ? same->n : 0; i-- > 0;) {
			if (same->items[i]->state != SQL_REQUEST_OPEN) {
				same->items[i] = same->items[--same->n];
				continue;
			}
			if (!copy)
				copy = sql_row_copy(
				    g->f->owner->arena, row, g->width);
			TRY(give_row(g, same->items[i], copy));
		}
	}
	g->surplus += matched && !copy;
	return NULL;
}

static struct err *
read_rows(struct reading *g)
{
	struct val *row;

	if (g->form == FIRST_ROWS && g->keys.n)
		TRY(refuse_frequent(g));
	for (uint32_t i = 0; i < g->rs->n; i++)
		TRY(hash_request(g, g->rs->items[i]));
	if (g->n_open)
		TRY(plan_query(g));
	while (g->n_open) {
		TRY(sql_pull(g->plan, &row));
		if (!row)
			break;
		TRY(distribute(g, row));
		if (sql_batch_is_full(g->f->owner) ||
		    g->surplus >
			(uint64_t)(g->n_open + 16) * SQL_ROWS_PER_RUN / 4)
			return NULL;
	}
	for (uint32_t i = 0; i < g->rs->n; i++)
		if (g->rs->items[i]->state == SQL_REQUEST_OPEN)
			g->rs->items[i]->state = SQL_REQUEST_SERVED;
	return NULL;
}

static void
choose_form(struct reading *g)
{
	const struct sql_batch_fetch *f = g->f;
	uint32_t limit = g->keys.exact ? sql_fetch_limit(f, g->rs, true) : 0;

	if (g->keys.exact && !f->no_summary) {
		if (f->grouping)
			g->form = GROUPS;
		else if (limit && f->query.n_sort && sql_fetch_table(f))
			g->form = FIRST_ROWS;
	}
	if (g->form == FIRST_ROWS || !f->query.n_sort)
		g->limit = limit;
	g->rows_max = SQL_ROWS_PER_RUN + limit;
}

static struct err *
read_until_served(
    struct sql_batch_fetch *f, struct sql_requests *rs, bool by_arms)
{
	for (uint32_t i = 0;
	     i < READS_MAX && rs->n && !f->no_rows && !f->owner->full; i++) {
		struct reading g = {.f = f, .rs = rs, .keys = keys_of(f)};
		struct err *e;

		g.by_arms = by_arms;
		g.run = sql_nested_open(f->owner->x, NULL, NULL);
		g.requests = map_new(g.run->arena);
		buf_init(&g.key, g.run->arena);
		choose_form(&g);
		e = read_rows(&g);
		TRY(sql_fetch_end(g.run, g.plan, e,
		    g.form == ROWS ? &f->no_rows : &f->no_summary));
		sql_keep_open(rs);
	}
	for (uint32_t i = 0; i < rs->n; i++)
		rs->items[i]->state = SQL_REQUEST_REFUSED;
	return NULL;
}

struct err *
sql_fetch_by_values(struct sql_batch_fetch *f, struct sql_requests rs)
{
	const struct sql_rel *r = sql_fetch_table(f);
	bool by_arms =
	    f->templates.n && !keys_of(f).n &&
	    (!r || sql_table_rows(f->owner->x, r->table) > SQL_ROWS_PER_RUN);

	while (rs.n) {
		uint32_t n = by_arms && rs.n > SHARING_MAX ? SHARING_MAX : rs.n;
		const struct sql_request *first = rs.items[0];

		TRY(read_until_served(
		    f, &(struct sql_requests){rs.items, n, n}, by_arms));
		f->no_rows |= by_arms && !f->owner->full &&
			      first->state == SQL_REQUEST_REFUSED;
		rs.items += n;
		rs.n -= n;
	}
	return NULL;
}
