/* Plans the scan of a partitioned table. Each partition is read by its own keys
 * and indexes, and is usually planned only when the reader gets near it. */
#include <math.h>

#include "sql/plan/append.h"
#include "sql/plan/condition.h"
#include "sql/plan/demand.h"
#include "sql/plan/partition_cost.h"
#include "sql/plan/session_use.h"
#include "sql/plan/time_zone.h"

#define PARTITIONS_MANY 32u

static struct sql_append_spec *
append_of(const struct sql_plan_node *n)
{
	ASSERT(sql_is_append_plan(n));
	return n->u.append;
}

/* ---- branches ---- */

/* Returns a node with the rows that a merge takes. */
static struct sql_plan_node *
merge_input(const struct sql_append_spec *p, const struct sql_branch *b)
{
	struct sql_exec *x = p->node.x;
	const struct sql_query *q = b->query;
	struct sql_plan_node *n =
	    sql_select_plan(x, b->scan, q->width, p->outs, p->n_outs);

	if (b->ordered)
		return n;
	sql_push_top(b->scan, q, p->limit);
	n = sql_sort_plan(x, n, p->n_outs, p->keys, q->n_sort, p->limit);
	sql_note_sort(n, q, p->outs);
	return n;
}

/* Passes on to branch i what the reader has asked for so far. */
static void
complete_branch(struct sql_append_spec *p, uint32_t i)
{
	struct sql_branch *b = p->branches[i];

	b->top = p->outs ? merge_input(p, b) : b->scan;
	if (p->few && (b->ordered || !p->outs))
		sql_scan_expect_few(b->scan);
	if (p->limit && (b->ordered || !p->outs))
		sql_scan_limit(b->scan, p->limit);
	if (p->sent && sql_scan_may_omit(b->scan))
		sql_scan_send_only(b->scan, p->sent);
	if (p->program) {
		p->node.estimate.total -= b->scan->estimate.total;
		(void)sql_scan_run(b->scan, p->program, NULL);
		p->node.estimate.total += b->scan->estimate.total;
	}
	if (p->top && b->ordered) {
		sql_scan_limit(b->scan, p->top);
		b->top = sql_limit_plan(p->node.x, b->scan, 0, p->top, NULL, 0);
	} else if (p->top) {
		sql_push_top(b->scan, b->query, p->top);
	}
}

static void
complete_branches(struct sql_append_spec *p)
{
	for (uint32_t i = 0; i < p->planned; i++)
		complete_branch(p, i);
}

static void
add_estimate(struct sql_node_estimate *sum, const struct sql_node_estimate *e)
{
	sum->startup = fmax(sum->startup, e->startup);
	sum->total += e->total;
	sum->rows += e->rows;
}

static struct err *
plan_branch(struct sql_append_spec *p, uint32_t i)
{
	struct sql_exec *x = p->node.x;
	struct sql_query *q = arena_dup(x->arena, p->node.query, sizeof *q);
	struct sql_branch *b = p->branches[i] =
	    NEW(x->arena, struct sql_branch);
	struct sql_conjs conjs;
	struct sql_rel *r;

	TRY(sql_leaves_bind(x, &p->leaves, i, &r, &conjs));
	q->rels = arena_dup(x->arena, q->rels, q->n_rels * sizeof r);
	for (uint32_t k = 0; k < q->n_rels; k++)
		q->rels[k] = q->rels[k] == p->leaves.rel ? r : q->rels[k];
	if (!p->wants_order) {
		q->n_sort = 0;
		q->limit = q->offset = NULL;
	}
	b->query = q;
	TRY(sql_scan_plan(x, q, r, &conjs, p->node.flat, &b->scan));
	if (!p->limited)
		q->limit = NULL;
	b->ordered = p->wants_order && sql_scan_order(b->scan, q);
	if (x->plan->explain)
		add_estimate(&p->node.estimate, &b->scan->estimate);
	complete_branch(p, i);
	return NULL;
}

struct err *
sql_plan_branches(struct sql_append_spec *p, uint32_t n)
{
	for (; p->planned < n; p->planned++)
		TRY(plan_branch(p, p->planned));
	return NULL;
}

/* ---- order ---- */

/* Readers that lock rows in steps sort by the rows' keys too (plan_query.c),
 * unless they may stop early. */
static bool
wants_order(const struct sql_exec *x, const struct sql_query *q)
{
	return q->n_sort && q->n_rels == 1 && !q->grouped && !q->windows &&
	       !q->returns_sets &&
	       (!sql_locks_in_steps(x->plan, q) ||
		   (q->limit && x->plan->unfetched > 0));
}

/* A negative limit is the planner's demand for the order. */
static bool
stops_early(struct sql_exec *x, const struct sql_query *q)
{
	const struct expr *e = q->limit ? sql_fold(x, q->limit) : NULL;

	if (!e || e->node != EX_CONST)
		return e != NULL;
	return !e->u.con.null && e->u.con.u.i >= -SQL_MERGE_LIMIT_MAX &&
	       e->u.con.u.i <= SQL_MERGE_LIMIT_MAX;
}

static bool
has_volatile_key(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_sort; i++)
		if (sql_expr_volatile(q->outs[q->sort[i].out].expr))
			return true;
	return false;
}

static void
make_merge(struct sql_append_spec *p)
{
	const struct sql_query *q = p->node.query;
	const struct sql_rel *r = p->leaves.rel;
	struct sql_exec *x = p->node.x;
	struct arena *a = x->arena;

	p->outs = NEW_N(a, struct expr *, q->n_sort + r->n_used + 2);
	p->keys = arena_dup(a, q->sort, q->n_sort * sizeof *q->sort);
	for (uint32_t i = 0; i < q->n_sort; i++) {
		p->outs[p->n_outs++] =
		    sql_fold(x, q->outs[q->sort[i].out].expr);
		p->keys[i].out = i;
	}
	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *c = &r->cols[r->used[i]];

		p->outs[p->n_outs++] =
		    ex_column(a, c->pos - 1, c->type, c->typmod);
	}
	if (r->lock) {
		p->outs[p->n_outs++] = ex_column(a, r->lock_pos, EX_BYTEA, -1);
		p->outs[p->n_outs++] =
		    ex_column(a, r->lock_pos + 1, EX_INT8, -1);
	}
	p->few = p->limited;
	complete_branches(p);
	p->node.keys = p->keys;
	p->node.n_keys = q->n_sort;
	if (p->leaves.merged > 1)
		sql_note_sort(&p->node, q, p->outs);
}

/* If the bounds order the partitions, a limit saves the later ones even if each
 * has to be sorted. Otherwise a merge needs scans that return the order. */
static struct err *
choose_order(struct sql_append_spec *p)
{
	const struct sql_leaves *all = &p->leaves;
	const struct sql_query *q = p->node.query;
	bool limited = p->limited = stops_early(p->node.x, q);
	uint32_t checked =
	    sql_leaves_can_sort(all, q) ? !limited && all->n : all->n;

	if (!sql_leaves_can_merge(all, limited) || has_volatile_key(q))
		return NULL;
	for (uint32_t i = 0; i < checked; i++) {
		TRY(sql_plan_branches(p, i + 1));
		if (!p->branches[i]->ordered)
			return NULL;
	}
	p->node.sorted = true;
	if (all->n > 1 || (all->n && !checked))
		make_merge(p);
	return sql_plan_branches(p, all->n > 0);
}

/* ---- the node ---- */

/* A source that restricts a statement's reach has to know all of it at once. */
static bool
plans_lazily(const struct sql_exec *x)
{
	return !x->plan->explain && x->src &&
	       (!x->src->ops->reach || x->src->ignores_reach);
}

/* The source may have to wait for a partition's lock before the first row. */
static struct err *
announce_leaves(struct sql_exec *x, const struct sql_leaves *all)
{
	static const struct cl_key_range whole;
	struct sql_bounds what = {.ranges = &whole, .n_ranges = 1};

	for (uint32_t i = 0; x->src->ops->reach && i < all->n; i++) {
		what.table = all->items[i].table;
		TRY(x->src->ops->reach(x->src, x->arena, &what));
	}
	return NULL;
}

/* Whether q is the statement's query of one table, or a form of it that needs
 * the same rows, such as the scan for an order. An aggregate may have a scan of
 * its own, with further conditions. */
static bool
reads_all_input(const struct sql_exec *x, const struct sql_query *q)
{
	const struct sql_query *top = x->plan->query;

	if (x->parent || !top || top->n_rels != 1)
		return false;
	return q == top ||
	       (!top->grouped && q->n_rels == 1 && q->rels[0] == top->rels[0] &&
		   q->where == top->where);
}

struct err *
sql_append_plan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_plan_node **out)
{
	struct sql_append_spec *p = NEW(x->arena, struct sql_append_spec);
	uint64_t bit = sql_rel_bit(q, r);
	struct sql_query *own = sql_with_demand(x->arena, q);
	struct sql_conjs mine = {0};

	p->node = (struct sql_plan_node){
	    .kind = SQL_PLAN_APPEND, .x = x, .u.append = p};
	*out = &p->node;
	for (uint32_t i = 0; i < conjs->n; i++) {
		struct sql_conj *c = &conjs->items[i];

		if (c->taken || c->rels & ~bit)
			continue;
		sql_conjs_add(x, &mine, *c);
		c->taken = true;
	}
	/* The caller's query may be gone when a later branch is planned. */
	own->rels = arena_dup(x->arena, q->rels, q->n_rels * sizeof r);
	p->node.query = own;
	p->node.flat = flat;
	p->wants_order = wants_order(x, q);
	sql_leaves_find(
	    x, r, mine.items, mine.n, p->wants_order ? q : NULL, &p->leaves);
	if (reads_all_input(x, q))
		x->leaves = &p->leaves;
	own->demand->among_many = p->leaves.n >= PARTITIONS_MANY;
	p->branches = NEW_N(x->arena, struct sql_branch *, p->leaves.n + 1);
	if (p->wants_order)
		TRY(choose_order(p));
	return p->leaves.n > 1 && plans_lazily(x)
		   ? announce_leaves(x, &p->leaves)
		   : sql_plan_branches(p, p->leaves.n);
}

/* ---- what the steps above ask of it ---- */

bool
sql_append_sorts(const struct sql_plan_node *n)
{
	return sql_is_append_plan(n) && append_of(n)->outs &&
	       !append_of(n)->branches[0]->ordered;
}

struct err *
sql_append_unmerged(struct sql_plan_node *n, struct sql_plan_node ***scans)
{
	struct sql_append_spec *p = append_of(n);

	if (n->notes)
		n->notes->sort_exprs = NULL;
	n->sorted = false;
	p->outs = NULL;
	p->reads_all = true;
	complete_branches(p);
	TRY(sql_plan_branches(p, p->leaves.n));
	*scans = NEW_N(n->x->arena, struct sql_plan_node *, p->leaves.n + 1);
	for (uint32_t i = 0; i < p->leaves.n; i++)
		(*scans)[i] = p->branches[i]->scan;
	return NULL;
}

void
sql_append_send_only(struct sql_plan_node *n, const struct expr **read)
{
	append_of(n)->sent = read;
	complete_branches(append_of(n));
}

void
sql_append_take_limit(
    struct sql_plan_node *n, const struct sql_query *q, uint64_t wanted)
{
	bool streams = n->sorted || !q->n_sort;

	if (!wanted)
		return;
	if (q->distinct || q->n_distinct_on || q->n_locked) {
		if (streams)
			sql_append_expect_few(n);
	} else if (streams) {
		append_of(n)->limit = wanted;
		complete_branches(append_of(n));
	} else if (append_of(n)->wants_order && n->query->sort == q->sort) {
		append_of(n)->top = wanted;
		complete_branches(append_of(n));
	}
}

void
sql_append_expect_few(struct sql_plan_node *n)
{
	append_of(n)->few = true;
	complete_branches(append_of(n));
}

/* A partition whose nodes cannot run the program returns plain rows. */
bool
sql_append_run(struct sql_plan_node *n, const struct ex_program *program)
{
	struct sql_append_spec *p = append_of(n);

	if (n->sorted || p->limit || !p->leaves.n ||
	    (p->top && program->kind != EX_PROGRAM_ROWS) ||
	    program->join.table ||
	    !sql_can_run(n->x, p->leaves.rel, program->kind))
		return false;
	p->program = arena_dup(n->x->arena, program, sizeof *program);
	complete_branches(p);
	return true;
}

struct sql_plan_node *
sql_append_groups(struct sql_plan_node *n, const struct sql_query *q)
{
	const struct ex_program *program =
	    sql_agg_is_partial(q) ? sql_group_program(n->x, q) : NULL;

	return program && sql_nodes_can_run(n->x, program) &&
		       sql_append_run(n, program)
		   ? sql_partial_plan(n, q, program, true)
		   : NULL;
}

/* Several partitions are counted by a program, whose requests can overlap. */
struct sql_plan_node *
sql_append_count(struct sql_plan_node *n)
{
	const struct sql_append_spec *p = append_of(n);

	return p->leaves.n == 1 ? sql_count_plan(p->branches[0]->scan) : NULL;
}
