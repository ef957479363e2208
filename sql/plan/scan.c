#include "sql/plan/scan.h"

#include <math.h>

#include "cluster/scan_hints.h"
#include "cluster/skip.h"
#include "expr/record/layout.h"
#include "expr/record/stored.h"
#include "sql/bind/match.h"
#include "sql/plan/append.h"
#include "sql/plan/condition.h"
#include "sql/plan/fallible.h"
#include "sql/plan/gist_failure.h"
#include "sql/plan/lock_input.h"
#include "sql/plan/long_or.h"
#include "sql/plan/long_overlap.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/plan_tid.h"
#include "sql/plan/plan_vector.h"
#include "sql/plan/pushdown.h"
#include "sql/plan/time_zone.h"
#include "sql/rewrite/replace.h"

/* Under a limit, the first request allows for so many keys without a row. */
#define FIRST_KEYS_SPARE 128u

static struct sql_scan_spec *
scan_of(const struct sql_plan_node *n)
{
	ASSERT(sql_is_scan_plan(n));
	return n->u.scan;
}

/* ---- making one ---- */

struct localising {
	const struct sql_scan_spec *scan;
	const struct sql_rel
	    *joined; /* its columns follow the scan's; or NULL */
	const struct ex_program *program; /* or those of its sides do */
	bool missing;
};

static struct err *
localise_node(struct expr *e, void *arg, struct expr **out)
{
	struct localising *l = arg;
	const struct sql_scan_spec *s = l->scan;
	const struct sql_rel *j = l->joined;
	uint32_t at = UINT32_MAX;

	*out = NULL;
	if (e->node != EX_COLUMN)
		return NULL;
	for (uint32_t i = 0; i < s->req.n_columns; i++)
		if (s->pos[i] == e->u.col)
			at = i;
	for (uint32_t i = 0; j && i < j->n_used; i++)
		if (j->cols[j->used[i]].pos == e->u.col + 1)
			at = s->req.n_columns + i;
	if (at == UINT32_MAX && l->program)
		at = ex_program_side_column(
		    l->program, s->req.n_columns, e->u.col);
	l->missing |= at == UINT32_MAX;
	*out = arena_dup(s->node.x->arena, e, sizeof *e);
	(*out)->u.col = at;
	return NULL;
}

/* e (may be NULL) over the columns asked for instead of the base row. */
static struct expr *
localise(struct localising *l, struct expr *e)
{
	struct sql_rewrite how = {.before = localise_node, .arg = l};

	if (e)
		e = sql_rewritten(l->scan->node.x->arena, e, &how);
	return sql_with_zone(l->scan->node.x, e);
}

static void
set_columns(struct sql_scan_spec *s)
{
	struct arena *a = s->node.x->arena;
	const struct sql_rel *r = s->rel;
	uint32_t *ids = arena_alloc_raw(a, 2 * sizeof *ids * r->n_used);

	s->pos = ids + r->n_used;
	for (uint32_t i = 0; i < r->n_used; i++) {
		ids[i] = r->cols[r->used[i]].id;
		s->pos[i] = r->cols[r->used[i]].pos - 1;
	}
	s->req.columns = ids;
	s->req.n_columns = r->n_used;
}

bool
sql_scan_gathers_search(const struct sql_scan_spec *s)
{
	return s->rel->table->n_distribute && sql_has_search(s->req.filter);
}

static struct expr *
all_of(struct sql_exec *x, const struct sql_conj *mine, uint32_t n)
{
	struct expr **all = NEW_N(x->arena, struct expr *, n + 1);

	for (uint32_t i = 0; i < n; i++)
		all[i] = mine[i].e;
	return sql_join_and(x, all, n);
}

/* Takes the condition that has supplied the keys out of the n residual ones. */
static void
set_tid_shortcut(
    struct sql_scan_spec *s, struct expr *const *residual, uint32_t n)
{
	const struct sql_conj *by = s->access.key->cols->eq_conj;
	struct expr **rest = NEW_N(s->node.x->arena, struct expr *, n + 1);
	uint32_t n_rest = 0;

	for (uint32_t i = 0; by && i < n; i++)
		if (residual[i] != by->e)
			rest[n_rest++] = residual[i];
	s->besides_tid = sql_join_and(s->node.x, rest, n_rest);
	for (uint32_t i = 0; by && i < s->req.n_columns; i++)
		if (s->req.columns[i] == CL_COLUMN_CTID)
			s->ctid = i + 1;
}

static bool
tests_pinned_column(const struct sql_key *k, struct expr *e)
{
	if (e->node != EX_IN && (e->node != EX_CALL || e->n_args != 2))
		return false;
	for (uint32_t i = 0; k && i < k->n && k->cols[i].has_eq; i++)
		if (sql_key_is(k, &k->cols[i], e->args[0]) ||
		    sql_key_is(k, &k->cols[i], e->args[e->n_args - 1]))
			return true;
	return false;
}

/* A key takes only one condition on a column that has an equality. PostgreSQL's
 * index tests the others too, so they must precede any that may fail. */
static void
test_key_first(const struct sql_scan_spec *s, struct expr **es, uint32_t n)
{
	for (uint32_t i = 1, safe = 0; i < n; i++) {
		struct expr *e = es[i];

		if (!tests_pinned_column(s->access.key, e) ||
		    !sql_may_test_early(s->node.query, e))
			continue;
		while (safe < i && sql_may_test_early(s->node.query, es[safe]))
			safe++;
		memmove(es + safe + 1, es + safe, (i - safe) * sizeof *es);
		es[safe] = e;
	}
}

/* Nodes evaluate expressions on records as the rows store them. */
static bool
needs_conversion(const struct sql_scan_spec *s, const struct expr *local)
{
	return ex_needs_conversion(
	    local, s->req.table, s->req.columns, s->req.n_columns);
}

/* The values of an open table's column have no common order. */
static struct expr *
with_or_trees(const struct sql_scan_spec *s, struct expr *e, bool travels)
{
	struct expr *trees =
	    s->rel->table->open ? e : sql_with_or_trees(s->node.x, e);

	return trees == e || !travels || ex_can_travel(trees) ? trees : e;
}

/* The conditions that the access leaves over: the source tests those that can
 * travel, unless it is asked for single keys. */
static void
set_filters(struct sql_scan_spec *s, struct sql_conj *mine, uint32_t n)
{
	struct sql_exec *x = s->node.x;
	struct expr **push = NEW_N(x->arena, struct expr *, n + 1);
	struct expr **keep = NEW_N(x->arena, struct expr *, n + 1);
	struct expr **all = NEW_N(x->arena, struct expr *, n + 1);
	uint32_t n_push = 0, n_keep = 0, n_all = 0;
	struct localising l = {.scan = s};
	struct expr *filter;

	for (uint32_t i = 0; i < n; i++)
		if (!mine[i].taken && !sql_is_hint(mine[i].e))
			all[n_all++] = mine[i].e;
	test_key_first(s, all, n_all);
	for (uint32_t i = 0; i < n_all; i++) {
		struct expr *e = all[i];
		bool travels;

		/* A condition that stays here may protect the later ones. */
		if (n_keep && !s->access.points && !ex_is_lenient(e) &&
		    sql_is_fallible(e) && sql_has_extended_programs(x))
			e = ex_lenient(x->arena, e);
		travels = !s->access.points && !x->env->no_pushdown &&
			  sql_nodes_can_test(x, sql_with_zone(x, e));
		push[n_push] = travels ? localise(&l, e) : NULL;
		travels = travels && !needs_conversion(s, push[n_push]);
		n_push += travels;
		if (!travels || e != all[i])
			keep[n_keep++] = all[i];
	}
	if (s->access.probe)
		s->whole = all_of(x, mine, n);
	filter = sql_join_and(x, push, n_push);
	if (filter && !ex_can_travel(filter)) {
		/* Each can, all together are too much. */
		filter = NULL;
		memcpy(keep, all, n_all * sizeof *all);
		n_keep = n_all;
	}
	s->req.filter =
	    sql_with_overlap_lists(x, with_or_trees(s, filter, true));
	s->residual = with_or_trees(s, sql_join_and(x, keep, n_keep), false);
	if (s->access.points && s->access.key && sql_key_is_tid(s->access.key))
		set_tid_shortcut(s, keep, n_keep);
	s->filter = sql_join_and(x, all, n_all);
}

void
sql_points_to_ranges(struct arena *a, struct sql_reach *r)
{
	r->ranges = NEW_N(a, struct cl_key_range, r->n_keys + 1);
	for (uint32_t i = 0; i < r->n_keys; i++)
		r->ranges[i] = (struct cl_key_range){
		    r->keys[i], cl_key_after(a, r->keys[i])};
	if (!sql_ranges_fit(r->ranges, r->n_keys))
		return;
	r->points = false;
	r->places = r->keys;
	r->n_places = r->n_ranges = r->n_keys;
}

static struct err *
plan_scan(struct sql_scan_spec *s, const struct sql_query *q,
    struct sql_conjs *conjs, bool by_ranges)
{
	struct sql_exec *x = s->node.x;
	const struct sql_rel *r = s->rel;
	struct sql_conj *mine = NEW_N(x->arena, struct sql_conj, conjs->n + 1);
	uint64_t mask = sql_rel_bit(q, r);
	uint32_t n = 0;

	s->node.query = q;
	s->node.width = q->width;
	s->req.table = r->table;
	s->req.in_snapshot = true;
	set_columns(s);
	for (uint32_t i = 0; i < conjs->n; i++)
		if (!conjs->items[i].taken && !(conjs->items[i].rels & ~mask)) {
			mine[n++] = conjs->items[i];
			conjs->items[i].taken = true;
		}
	/* The conditions were split for the parent, which may lack the index.
	 */
	for (uint32_t i = 0;
	     i < n && (r->table->partitioning.parent || r->table->n_parents);
	     i++)
		mine[i].e = sql_mark_gist_failures(x, r, mine[i].e);
	if (!s->access.key) {
		TRY(sql_tell_reach(x, r, mine, n));
		TRY(sql_plan_access(x, q, r, mine, n, &s->access));
	}
	if (by_ranges && s->access.points)
		sql_points_to_ranges(x->arena, &s->access);
	s->req.index = s->access.index;
	s->req.candidates = s->access.candidates;
	s->req.n_candidates = s->access.n_candidates;
	s->req.hints = s->access.hints;
	s->req.rows = s->access.rows;
	s->node.estimate = s->access.estimate;
	s->req.inverted = s->access.inverted;
	s->req.terms = s->access.terms;
	s->req.places = s->access.places;
	s->req.n_places = s->access.n_places;
	if (sql_locks_in_scan_order(x, q))
		s->req.ordered = !s->access.n_candidates && !s->access.inverted;
	set_filters(s, mine, n);
	return NULL;
}

static struct sql_scan_spec *
scan_new(struct sql_exec *x, const struct sql_rel *r, struct val *flat,
    struct sql_plan_node **out)
{
	struct sql_scan_spec *s = NEW(x->arena, struct sql_scan_spec);

	s->node.kind = SQL_PLAN_SCAN;
	s->node.x = x;
	s->node.flat = flat;
	s->node.u.scan = s;
	s->rel = r;
	*out = &s->node;
	return s;
}

struct err *
sql_scan_plan(struct sql_exec *x, const struct sql_query *q, struct sql_rel *r,
    struct sql_conjs *conjs, struct val *flat, struct sql_plan_node **out)
{
	if (r->partitions)
		return sql_append_plan(x, q, r, conjs, flat, out);
	return plan_scan(scan_new(x, r, flat, out), q, conjs, false);
}

struct sql_plan_node *
sql_point_scan_plan(struct sql_exec *x, const struct sql_query *q,
    struct str *key, struct val *flat)
{
	struct sql_plan_node *node;
	struct sql_scan_spec *s = scan_new(x, q->rels[0], flat, &node);

	s->node.query = q;
	s->node.width = q->width;
	s->req.table = s->rel->table;
	s->req.in_snapshot = true;
	s->access.points = true;
	s->access.keys = key;
	s->access.n_keys = 1;
	set_columns(s);
	return node;
}

struct err *
sql_range_scan_plan(struct sql_exec *x, const struct sql_query *q,
    struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_plan_node **out)
{
	return plan_scan(scan_new(x, r, flat, out), q, conjs, true);
}

struct err *
sql_reach_scan_plan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_reach *reach, struct sql_conjs *conjs, uint32_t each,
    bool reverse, struct sql_plan_node **out)
{
	struct sql_scan_spec *s = scan_new(
	    x, q->rels[0], NEW_N(x->arena, struct val, q->width + 1), out);

	s->access = *reach;
	s->req.ordered = true;
	s->req.reverse = reverse;
	TRY(plan_scan(s, q, conjs, false));
	if (!s->residual)
		s->req.skip = cl_skip_pack((struct cl_skip){.rows = each});
	return NULL;
}

/* ---- what the steps above ask of it ---- */

/* Only then do the nodes read candidates in the order of an ordered scan. */
static bool
is_ranged(const struct sql_scan_spec *s)
{
	const struct cl_placement *p = cl_catalog_placement(
	    s->node.x->env->catalog, s->rel->table->placement);

	return p && p->ranged;
}

bool
sql_scan_order(struct sql_plan_node *n, const struct sql_query *q)
{
	struct sql_scan_spec *s = scan_of(n);
	bool reverse;

	if (s->access.empty || (s->access.points && s->access.n_keys <= 1))
		return true;
	if (s->access.n_candidates || s->access.n_passes ||
	    !sql_key_order(s->access.key, s->access.n_pinned, q, &reverse) ||
	    ((s->access.points || s->access.inverted) && reverse) ||
	    (s->access.inverted && !is_ranged(s)))
		return false;
	s->req.ordered = true;
	s->req.reverse = reverse;
	if (q->limit)
		sql_scan_expect_few(n);
	return true;
}

bool
sql_scan_take_filter(struct sql_plan_node *n, struct expr **filter)
{
	struct sql_scan_spec *s = scan_of(n);

	if (s->access.probe || s->lock.strength)
		return false;
	*filter = s->residual;
	s->residual = NULL;
	return true;
}

const struct cl_index *
sql_scan_index(const struct sql_plan_node *n)
{
	return scan_of(n)->access.index;
}

void
sql_scan_lock(struct sql_plan_node *n, enum sql_row_lock lock, bool may_rise)
{
	struct sql_scan_spec *s = scan_of(n);

	/* Rows that a range finds are locked when they are written. So are rows
	 * that could move unnoticed: out of a partition, or to another batch.
	 */
	if (s->req.table->partitioning.parent ||
	    s->access.n_keys > SQL_POINTS_BATCH)
		return;
	s->lock.strength = lock;
	s->lock.wait = SQL_ROW_THERE;
	s->lock.if_alone = may_rise;
}

bool
sql_scan_one_key(
    const struct sql_plan_node *n, struct str *key, struct expr **rest)
{
	const struct sql_scan_spec *s = scan_of(n);
	const struct sql_reach *r = &s->access;

	if (r->empty || !r->points || r->index || r->probe || r->n_keys != 1 ||
	    s->req.filter)
		return false;
	*key = r->keys[0];
	*rest = s->residual;
	return true;
}

void
sql_scan_lock_key(struct sql_plan_node *n)
{
	struct sql_scan_spec *s = scan_of(n);
	struct expr *rest;
	struct str key;

	if (!s->rel->lock || s->rel->lock_wait != SQL_ROW_WAIT ||
	    !sql_scan_one_key(n, &key, &rest) || rest)
		return;
	sql_scan_lock(n, s->rel->lock, false);
	if (s->lock.strength)
		s->req.fresh = s->lock.relies = true;
}

void
sql_scan_rewrites(struct sql_plan_node *n)
{
	scan_of(n)->req.rewrites = true;
}

/* With SKIP LOCKED the scan follows its key in small pages, so that a claim
 * costs the same however many rows wait. Between two pages a row may move in an
 * index, and come again. */
void
sql_scan_expect_few(struct sql_plan_node *n)
{
	struct sql_scan_spec *s = scan_of(n);

	s->req.few = true;
	if (!s->rel->lock || s->rel->lock_wait != SQL_ROW_SKIP ||
	    s->access.points || s->access.n_candidates || s->access.inverted)
		return;
	s->req.ordered = true;
	s->req.skips_locked = true;
	s->may_repeat = s->req.index != NULL;
}

void
sql_scan_limit(struct sql_plan_node *n, uint64_t limit)
{
	struct sql_scan_spec *s = scan_of(n);

	if (!s->residual && !s->access.points)
		s->req.limit = limit;
	else if (!s->residual && limit && limit < SQL_POINTS_BATCH / 2)
		s->first_keys = 2 * (uint32_t)limit + FIRST_KEYS_SPARE;
}

const struct sql_key *
sql_scan_plain_key(const struct sql_plan_node *scan)
{
	const struct sql_scan_spec *s = scan_of(scan);
	const struct sql_reach *r = &s->access;

	return r->empty || r->points || r->probe || r->n_candidates ||
		       r->inverted || s->residual
		   ? NULL
		   : r->key;
}

void
sql_scan_expect_more(struct sql_plan_node *scan, uint16_t kib)
{
	scan_of(scan)->req.hints |= kib * CL_HINT_PAGE_UNIT;
}

void
sql_scan_skip(struct sql_plan_node *scan, uint64_t skip, bool reverse)
{
	struct sql_scan_spec *s = scan_of(scan);

	ASSERT(sql_scan_plain_key(scan) && !s->req.limit);
	s->req.ordered = true;
	s->req.reverse = reverse;
	s->req.skip = skip;
}

bool
sql_scan_offset(struct sql_plan_node *scan, uint64_t offset)
{
	struct sql_scan_spec *s = scan_of(scan);

	if (!sql_scan_plain_key(scan) || !s->req.ordered || s->req.skip ||
	    !sql_may_pass_offset(scan->x, s->rel->table))
		return false;
	s->offset = offset;
	return true;
}

static struct expr *
localise_in_program(void *l, struct expr *e)
{
	return localise(l, e);
}

static void
deduct_sending(struct sql_node_estimate *e)
{
	e->total = fmax(e->startup, e->total - e->rows * SQL_COST_ROW_SENT);
}

static bool
program_needs_conversion(const struct sql_scan_spec *s,
    const struct ex_program *p, const struct sql_rel *joined)
{
	uint32_t n = 0;
	const struct expr **all =
	    ex_table_has_layouts(s->req.table)
		? ex_program_exprs(s->node.x->arena, p, &n)
		: NULL;

	for (uint32_t i = 0; i < n; i++)
		if (needs_conversion(s, all[i]))
			return true;
	for (uint32_t i = 0; joined && i < joined->n_used; i++)
		if (ex_may_hold_records(joined->cols[joined->used[i]].type) &&
		    ex_table_has_layouts(joined->table))
			return true;
	return false;
}

bool
sql_scan_run(struct sql_plan_node *scan, const struct ex_program *base,
    const struct sql_rel *joined)
{
	struct sql_scan_spec *s = scan_of(scan);
	struct localising l = {.scan = s, .joined = joined, .program = base};
	const struct ex_program *p;

	if (s->access.empty || s->access.points || s->access.probe ||
	    s->access.n_passes || s->residual || s->req.ordered ||
	    s->req.limit || !sql_can_run(scan->x, s->rel, base->kind) ||
	    sql_scan_gathers_search(s))
		return false;
	p = ex_program_rewrite(scan->x->arena, base, localise_in_program, &l);
	if (l.missing || !ex_program_can_travel(scan->x->arena, p) ||
	    program_needs_conversion(s, p, joined))
		return false;
	if (!s->req.program)
		deduct_sending(&scan->estimate);
	s->req.program = p;
	sql_use_vector_index(s, base);
	return true;
}

bool
sql_scan_may_omit(const struct sql_plan_node *n)
{
	const struct sql_scan_spec *s = sql_is_scan_plan(n) ? scan_of(n) : NULL;

	return s && !s->access.empty && !s->access.points && !s->access.probe &&
	       !s->access.n_passes && !s->residual &&
	       !s->req.table->series.window_us && sql_can_push(n->x, s->rel) &&
	       sql_has_extended_programs(n->x);
}

void
sql_scan_send_only(struct sql_plan_node *scan, const struct expr **read)
{
	struct sql_scan_spec *s = scan_of(scan);

	for (uint32_t i = 0; i < s->req.n_columns && i < 64; i++)
		s->req.unsent |= (uint64_t)!read[s->pos[i]] << i;
}

struct sql_plan_node *
sql_count_plan(struct sql_plan_node *scan)
{
	struct sql_scan_spec *s = scan_of(scan);

	if (s->residual || s->access.points || s->access.n_passes ||
	    scan->x->env->no_pushdown || sql_scan_gathers_search(s))
		return NULL;
	if (s->access.probe && s->req.filter) {
		if (s->access.index->unique)
			return NULL;    /* one row for a value at most */
		s->access.probe = NULL; /* they may be many */
	}
	s->counted = true;
	return SQL_PLAN(scan->x, COUNT, .left = scan);
}

bool
sql_may_pass_offset(struct sql_exec *x, const struct cl_table *t)
{
	struct sql_network net = {0};

	if (x->src && x->src->ops->network)
		x->src->ops->network(x->src, t, &net);
	return net.one_snapshot && net.takes_hints && !t->series.window_us;
}
