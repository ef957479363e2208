/* Reads only the first rows of each group: by a skip scan, or by letting the
 * nodes rank the rows. Both may return more, so the steps above do not change.
 *
 * The prefix of a skip scan may be finer than a group, because the first rows
 * of a group are among the first rows of its parts. */
#include "sql/plan/first_rows.h"
#include "sql/plan/append.h"
#include "sql/plan/partition_cost.h"

#include <math.h>

#include "cluster/feature.h"
#include "cluster/skip.h"
#include "expr/text/order_key.h"
#include "sql/plan/goal.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/plan_vector.h"
#include "sql/plan/pushdown.h"

#define NOWHERE   UINT32_MAX
#define COST_SKIP (2 * SQL_COST_SEEK) /* some steps, and a seek */
/* Ranking at the nodes pays if it drops most rows, and a page holds the rest.
 */
#define RANKED_SHARE_MAX 0.3
#define RANKED_BYTES_MAX 700e3

struct err *
sql_plan_first_rows(struct sql_exec *x, const struct sql_query *q,
    uint32_t n_group, uint64_t k, struct sql_plan_node **out)
{
	struct sql_query *copy = sql_with_demand(x->arena, q);

	ASSERT(k && n_group <= q->n_sort && !q->n_distinct_on);
	copy->n_distinct_on = n_group;
	copy->demand->per_group = k;
	if (!n_group)
		copy->limit = ex_const(x->arena, val_int(EX_INT8, (int64_t)k));
	return sql_plan_query(x, copy, out);
}

static bool
nodes_select_rows(const struct sql_exec *x)
{
	return sql_has_extended_programs(x) && !x->env->no_pushdown;
}

/* ---- matching a key ---- */

struct match {
	const struct sql_key *key;
	struct cl_skip skip;
	bool reverse;
	uint32_t n_columns; /* those of the prefix, and those that rank rows */
};

static uint32_t
column_of(const struct sql_key *k, struct expr *e)
{
	e = sql_sorted_value(e);
	for (uint32_t i = 0; i < k->n_all; i++)
		if (sql_key_orders_by(k, &k->cols[i], e))
			return i;
	return NOWHERE;
}

/* Equal values are adjacent in the order of any deterministic collation. */
static uint32_t
group_column_of(const struct sql_key *k, struct expr *e)
{
	for (uint32_t i = 0; i < k->n_all; i++)
		if (sql_key_is(k, &k->cols[i], sql_sorted_value(e)))
			return i;
	return column_of(k, e);
}

static bool
has_order(const struct sql_key_col *c, const struct sql_term *t, bool reverse)
{
	bool has_nulls =
	    c->nullable && !c->not_null && !c->has_lo && !c->has_hi;

	return t->desc == (c->order.desc != reverse) &&
	       (!has_nulls ||
		   t->nulls_first == (c->order.nulls_first != reverse));
}

/* Matches the terms that vary within the first `prefix` columns. The first of
 * them decides where the prefix really ends. */
static bool
match_terms(const struct sql_goal *g, uint32_t prefix, struct match *m)
{
	const struct sql_key *k = m->key;
	bool ties = g->ties;

	m->n_columns = prefix;
	for (uint32_t i = 0; i < g->n_terms && m->n_columns < k->n_all; i++) {
		const struct sql_term *t = &g->terms[i];
		uint32_t at = column_of(k, t->e);

		if (at < m->n_columns || t->e->node == EX_CONST)
			continue;
		if (at != NOWHERE && m->n_columns == prefix) {
			m->n_columns = prefix = at;
			m->reverse = t->desc != k->cols[at].order.desc;
		}
		if (at != m->n_columns ||
		    !has_order(&k->cols[at], t, m->reverse)) {
			ties = true;
			break;
		}
		m->n_columns++;
	}
	m->skip = (struct cl_skip){
	    (uint8_t)prefix, (uint8_t)(ties ? m->n_columns : 0), g->first};
	return prefix < k->n_all && (!ties || m->n_columns > prefix) &&
	       prefix > (g->n_groups ? 0 : sql_key_pinned(k));
}

static bool
match_key(const struct sql_key *k, const struct sql_goal *g, struct match *m)
{
	uint32_t prefix = sql_key_pinned(k);

	*m = (struct match){.key = k};
	for (uint32_t i = 0; i < g->n_terms; i++)
		if (column_of(k, g->terms[i].e) == prefix)
			m->reverse =
			    g->terms[i].desc != k->cols[prefix].order.desc;
	for (uint32_t i = 0; i < g->n_groups; i++) {
		uint32_t at = group_column_of(k, g->groups[i]);

		if (at == NOWHERE && g->groups[i]->node != EX_CONST)
			return false;
		if (at != NOWHERE && at >= prefix)
			prefix = at + 1;
	}
	return match_terms(g, prefix, m);
}

/* Returns how many terms the order of the skip scan satisfies. */
static uint32_t
sorted_terms(const struct match *m, const struct sql_goal *g)
{
	const struct sql_key *k = m->key;
	uint32_t next = sql_key_pinned(k);

	for (uint32_t i = 0; i < g->n_terms && next < k->n_all; i++) {
		uint32_t at = column_of(k, g->terms[i].e);

		if (at < next)
			continue;
		if (at != next ||
		    !has_order(&k->cols[at], &g->terms[i], m->reverse))
			return next > sql_key_pinned(k) ? i : 0;
		next++;
	}
	return g->n_terms;
}

/* Returns NULL if the query does not read the column. */
static struct expr *
column_expr(const struct sql_key *k, uint32_t at)
{
	const struct sql_key_col *c = &k->cols[at];

	for (uint32_t i = 0; c->col && i < k->rel->n_used; i++) {
		const struct sql_rel_col *used = &k->rel->cols[k->rel->used[i]];

		if (used->id == c->col->id)
			return ex_column(k->x->arena, used->pos - 1, used->type,
			    used->typmod);
	}
	return (struct expr *)(uintptr_t)c->tree;
}

/* Returns a query whose order selects the key, or NULL. */
static struct sql_query *
key_query(const struct sql_planning *p, const struct match *m, double wanted)
{
	struct sql_term *terms =
	    NEW_N(p->x->arena, struct sql_term, m->n_columns);

	for (uint32_t i = 0; i < m->n_columns; i++) {
		const struct sql_key_col *c = &m->key->cols[i];
		struct expr *e = column_expr(m->key, i);

		if (!e)
			return NULL;
		if (c->order_locale.len)
			e = ex_order_key_of(p->x->arena, e, c->order_locale);
		terms[i] =
		    (struct sql_term){e, c->order.desc, c->order.nulls_first};
	}
	return sql_sorted_query(p, p->q->rels[0], terms, m->n_columns, wanted);
}

/* ---- skip scans ---- */

/* Estimates the distinct values of the key's first n columns. */
static double
count_prefixes(const struct sql_planning *p, const struct sql_key *k,
    uint32_t n, double rows)
{
	struct expr **others = NEW_N(p->x->arena, struct expr *, n);
	uint32_t n_others = 0;
	double count = 1;

	for (uint32_t i = 0; i < n; i++)
		if (k->cols[i].has_eq)
			count *= k->cols[i].n_eq;
		else
			others[n_others++] = column_expr(k, i);
	if (n_others)
		count *= sql_group_count(p->x, p->q, others, n_others, rows);
	return fmax(1, fmin(count, rows));
}

/* Estimates the whole skip scan. Each node returns its own first rows. */
static bool
price_skip(const struct sql_planning *p, const struct sql_path *table,
    const struct match *m, struct sql_estimate *e)
{
	const struct sql_query *sorted = key_query(p, m, 0);
	struct sql_network net = sql_rel_network(p->x, table->rel);
	double prefixes, rows = (double)m->skip.rows;

	if (!sorted || !sql_estimate_ordered(p->x, sorted, table->rel,
			   table->filter.items, table->filter.n, 0, e))
		return false;
	prefixes = count_prefixes(p, m->key, m->skip.columns, e->rows);
	if (m->skip.tie_columns)
		rows += e->rows / count_prefixes(
				      p, m->key, m->skip.tie_columns, e->rows) -
			1;
	rows = fmin(e->rows, rows * prefixes * fmax(1, net.nodes));
	e->cost = e->startup + (e->cost - e->startup) * rows / e->rows +
		  prefixes * fmax(net.nodes, net.slots) * COST_SKIP;
	e->rows = rows;
	return true;
}

static bool
stops_early(const struct sql_goal *g, const struct match *m)
{
	return g->wanted > 0 && g->n_groups &&
	       (!g->n_terms || sorted_terms(m, g));
}

static double
goal_cost(const struct sql_exec *x, const struct sql_goal *g,
    const struct match *m, const struct sql_estimate *e)
{
	bool sorts = g->n_terms && !sorted_terms(m, g);

	if (stops_early(g, m))
		return e->startup +
		       (e->cost - e->startup) *
			   fmin(1, g->wanted * (double)g->first / e->rows);
	if (sorts && x->env->disabled & SQL_METHOD_SORT)
		return e->cost + SQL_COST_DISABLED;
	return e->cost + (sorts ? sql_sort_cost(e->rows, g->wanted) : 0);
}

static void
note_skip(struct sql_plan_node *scan, const struct match *m,
    const struct sql_estimate *e)
{
	struct expr **es =
	    NEW_N(scan->x->arena, struct expr *, m->skip.columns + 1u);

	for (uint32_t i = 0; i < m->skip.columns; i++)
		es[i] = column_expr(m->key, i);
	scan->u.scan->skipped = es;
	scan->estimate = (struct sql_node_estimate){
	    e->startup, e->cost, e->rows, scan->estimate.width};
}

static struct err *
try_key(const struct sql_planning *p, const struct sql_path *table,
    const struct sql_goal *g, struct match m, struct sql_input *in)
{
	const struct sql_key *key;
	struct sql_estimate e;
	struct sql_plan_node *scan;

	if (!price_skip(p, table, &m, &e) ||
	    goal_cost(p->x, g, &m, &e) >= in->cost)
		return NULL;
	TRY(sql_goal_scan(p, table, key_query(p, &m, 0), &scan));
	/* The scan may have chosen another key with the same order. */
	key = sql_is_scan_plan(scan) ? sql_scan_plain_key(scan) : NULL;
	if (!key || !match_key(key, g, &m) || !key_query(p, &m, 0))
		return NULL;
	sql_scan_skip(scan, cl_skip_pack(m.skip), m.reverse);
	if (stops_early(g, &m))
		sql_scan_expect_few(scan);
	if (p->x->plan->explain)
		note_skip(scan, &m, &e);
	*in = (struct sql_input){scan, goal_cost(p->x, g, &m, &e), g->terms,
	    sorted_terms(&m, g), false, false};
	return NULL;
}

/* Each partition returns its own first rows, so the result is in no order. A
 * partition without such a key returns all its rows. */
static struct err *
try_partitions(const struct sql_planning *p, const struct sql_path *table,
    const struct sql_goal *g, struct match m, struct sql_input *in)
{
	double n = sql_tables_read(p->x, table->rel, &table->filter);
	struct sql_rel rel = *table->rel;
	struct sql_path whole = *table;
	struct sql_plan_node *append, **scans;
	struct sql_estimate e;
	double cost;

	rel.partitions = NULL;
	whole.rel = &rel;
	if (!price_skip(p, &whole, &m, &e))
		return NULL;
	cost = e.startup +
	       n * (e.cost - e.startup + SQL_OVERLAPPED_TRIP * e.startup) +
	       sql_sort_cost(n * e.rows, g->wanted);
	if (cost >= in->cost)
		return NULL;
	TRY(sql_goal_scan(p, table, key_query(p, &m, 0), &append));
	if (!sql_is_append_plan(append))
		return NULL;
	TRY(sql_append_unmerged(append, &scans));
	for (; *scans; scans++) {
		const struct sql_key *key = sql_scan_plain_key(*scans);

		if (!key || !match_key(key, g, &m) || !key_query(p, &m, 0))
			continue;
		sql_scan_skip(*scans, cl_skip_pack(m.skip), m.reverse);
		if (p->x->plan->explain)
			note_skip(*scans, &m, &e);
	}
	*in =
	    (struct sql_input){.node = append, .cost = cost, .terms = g->terms};
	return NULL;
}

static bool
may_skip(
    struct sql_exec *x, const struct sql_query *q, const struct sql_goal *g)
{
	const struct sql_rel *r = q->from->rel;

	return g->first && g->ties != EX_TIES_DENSE &&
	       (g->n_groups || g->n_terms) && q->n_rels == 1 && r &&
	       r->kind == SQL_REL_TABLE && !q->n_locked &&
	       !r->table->series.window_us && nodes_select_rows(x) &&
	       sql_may_be_keyed(
		   x, q, r, g->n_groups ? g->groups[0] : g->terms[0].e) &&
	       sql_table_rows(x, r->table) >= SQL_GOAL_ROWS_MIN;
}

struct err *
sql_try_skip_scan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_goal *g, struct sql_input *in)
{
	struct sql_conjs conjs = {0};
	struct sql_planning p;
	struct sql_path *table;
	struct sql_network net;
	struct sql_choice c;
	struct sql_part part;
	struct match m;

	if (!may_skip(x, q, g))
		return NULL;
	net = sql_rel_network(x, q->rels[0]);
	if (!net.one_snapshot || !net.takes_hints)
		return NULL;
	sql_begin_from(x, q, &p, &part);
	TRY(sql_best_path(&p, &part, &table));
	for (uint32_t i = 0; i < table->filter.n; i++)
		sql_conjs_add(x, &conjs, table->filter.items[i]);
	c = (struct sql_choice){
	    .rel = table->rel, .conjs = conjs.items, .n = conjs.n};
	sql_choose_key(x, &c);
	for (uint32_t i = 0; i < c.n_keys; i++) {
		if (!match_key(c.keys[i], g, &m))
			continue;
		if (!(in->cost > 0)) {
			TRY(sql_price_rel(&p, table));
			in->cost = sql_plain_cost(&p, g, table);
		}
		TRY((table->rel->partitions ? try_partitions : try_key)(
		    &p, table, g, m, in));
	}
	return NULL;
}

bool
sql_end_after_ties(
    struct sql_plan_node *scan, const struct sql_query *sorted, uint64_t rows)
{
	const struct sql_key *k = sql_scan_plain_key(scan);
	struct cl_skip skip = {.rows = rows};
	uint64_t ranges;
	bool reverse;

	if (!k || k->n_arms || k->t->series.window_us || !sorted->n_sort ||
	    !nodes_select_rows(scan->x) ||
	    !sql_network_of(scan->x, k->t).takes_hints ||
	    !sql_key_order(k, sql_key_pinned(k), sorted, &reverse))
		return false;
	for (uint32_t i = 0; i < sorted->n_outs; i++) {
		uint32_t at = column_of(k, sorted->outs[i].expr);

		if (at != NOWHERE && at >= skip.tie_columns)
			skip.tie_columns = (uint8_t)(at + 1);
	}
	sql_key_prefix(k, &ranges);
	if (ranges > 1 || !skip.tie_columns)
		return false;
	sql_scan_skip(scan, cl_skip_pack(skip), reverse);
	return true;
}

/* ---- ranking at the nodes ---- */

static bool
ranking_pays(
    struct sql_exec *x, const struct sql_query *q, const struct sql_goal *g)
{
	const struct sql_rel *r = q->rels[0];
	struct sql_estimate e;
	struct sql_planning p;
	struct sql_part part;
	double kept;

	if (r->kind != SQL_REL_TABLE ||
	    sql_table_rows(x, r->table) < SQL_GOAL_ROWS_MIN)
		return false;
	sql_begin_from(x, q, &p, &part);
	sql_estimate_scan(x, q, r, part.conjs.items, part.conjs.n, &e);
	kept = (double)g->first * sql_values_under(&p, &part.conjs, g->groups,
				      g->n_groups, e.rows);
	/* Without ORDER BY, the first few rows may have enough groups. */
	if (!g->n_terms && g->wanted > 0 && g->wanted < kept / 2)
		return false;
	return kept < RANKED_SHARE_MAX * e.rows &&
	       kept * (sql_row_width(x, r) + SQL_PAGE_ROW_BYTES) <
		   RANKED_BYTES_MAX;
}

bool
sql_push_first_rows(struct sql_plan_node *scan, const struct sql_query *q,
    const struct sql_goal *g)
{
	struct sql_exec *x = scan->x;
	struct ex_program p = {.kind = EX_PROGRAM_TOP,
	    .limit = (uint32_t)g->first,
	    .n_group_keys = g->n_groups,
	    .ties = g->ties};

	if (!(sql_is_scan_plan(scan) ||
		(sql_is_append_plan(scan) && !scan->sorted)) ||
	    !g->first || g->first > EX_PROGRAM_LIMIT_MAX ||
	    ((g->n_groups || g->ties) && !nodes_select_rows(x)) ||
	    (g->ties == EX_TIES_DENSE &&
		!cl_has_level(x->env->catalog, CL_FEATURE_DENSE_RANK)) ||
	    (g->n_groups && (q->n_rels != 1 || !ranking_pays(x, q, g))))
		return false;
	p.keys = NEW_N(
	    x->arena, struct ex_program_key, g->n_groups + g->n_terms + 1);
	for (; p.n_keys < g->n_groups; p.n_keys++)
		p.keys[p.n_keys].e = sql_fold(x, g->groups[p.n_keys]);
	for (uint32_t i = 0; i < g->n_terms; i++) {
		const struct sql_term *t = &g->terms[i];

		if (!sql_is_among(t->e, g->groups, g->n_groups))
			p.keys[p.n_keys++] =
			    (struct ex_program_key){sql_fold_top_key(x, t->e),
				{t->desc, t->nulls_first}};
	}
	return sql_is_scan_plan(scan) ? sql_scan_run(scan, &p, NULL)
				      : sql_append_run(scan, &p);
}
