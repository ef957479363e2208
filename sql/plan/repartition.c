/* What repartitioned plans share, and the stages above FROM and WHERE: groups,
 * HAVING, DISTINCT and sorts. Each takes the place of an ordinary plan node. */
#include "sql/plan/repartition.h"

#include "cluster/feature.h"
#include "sql/plan/append.h"
#include "sql/plan/methods.h"
#include "sql/plan/session_use.h"
#include "sql/plan/time_zone.h"
#include "sql/routine/effects.h"

/* Below these, the gateway is done before the nodes' extra work has paid. */
#define GROUPS_MIN      250000.0
#define SORTED_ROWS_MIN 500000.0

#define PARTITIONS_SAMPLED 4u

bool
sql_always_repartitions(const struct sql_exec *x)
{
	return x->env->disabled & SQL_METHOD_REPARTITION_COSTS;
}

static bool
may_take_part(struct sql_exec *x, const struct sql_rel *r)
{
	if (r->lock || r->lateral || r->security || r->mark.pos)
		return false;
	return r->kind != SQL_REL_TABLE ||
	       (!r->table->open && !sql_has_written(x, r));
}

/* A nested run may be one of thousands. A cursor would hold the nodes' memory
 * for long, and would not survive the death of one. */
bool
sql_may_repartition(struct sql_exec *x, const struct sql_query *q)
{
	bool spread = false;

	if (!x->src || !x->src->ops->exchange || x->src->lags || x->parent ||
	    x->trial || x->exchange_lost || x->env->no_pushdown ||
	    x->env->disabled & SQL_METHOD_REPARTITION ||
	    x->plan->effects & SQL_READER_PAUSES || q->n_locked)
		return false;
	if (!cl_has_level(x->env->catalog, CL_FEATURE_EXCHANGE))
		return false;
	for (uint32_t i = 0; i < q->n_rels && !spread; i++)
		spread = q->rels[i]->kind == SQL_REL_TABLE &&
			 (sql_always_repartitions(x) ||
			     (!(x->env->disabled & SQL_METHOD_NETWORK_COSTS) &&
				 sql_nodes_of(x, q->rels[i]) > 1));
	for (uint32_t i = 0; i < q->n_rels && spread; i++)
		if (!may_take_part(x, q->rels[i]))
			return false;
	/* After a failure, the gateway reads the input again. */
	return spread && !sql_input_varies(x->plan, q);
}

/* ---- stages ---- */

static void
add_table(struct arena *a, struct sql_repartition *r, const struct cl_table *t)
{
	r->tables = arena_more(a, r->tables, r->n_tables, &r->cap_tables,
	    sizeof(const struct cl_table *));
	r->tables[r->n_tables++] = t;
}

void
sql_repartition_add_tables(
    struct sql_repartition *r, const struct sql_plan_node *scan)
{
	struct arena *a = scan->x->arena;

	if (sql_is_scan_plan(scan))
		add_table(a, r, scan->u.scan->rel->table);
	for (uint32_t i = 0;
	     sql_is_append_plan(scan) && i < scan->u.append->leaves.n; i++)
		add_table(a, r, scan->u.append->leaves.items[i].table);
}

static struct expr *
with_zone(void *x, struct expr *e)
{
	return sql_with_zone(x, e);
}

struct ex_program *
sql_stage_program(struct sql_exec *x, const struct ex_program *p)
{
	struct ex_program *copy = ex_program_rewrite(x->arena, p, with_zone, x);

	copy->outlet = NULL;
	return copy;
}

struct sql_stage *
sql_leaf_stage(struct sql_plan_node *input, const struct sql_query *q,
    const struct ex_program *p, double rows)
{
	struct sql_exec *x = input->x;
	struct sql_stage *s = NEW(x->arena, struct sql_stage);
	struct ex_program *own = arena_dup(x->arena, p, sizeof *p);
	bool at_nodes;

	own->outlet = s->outlet = NEW(x->arena, struct ex_stream *);
	at_nodes = sql_is_scan_plan(input) ? sql_scan_run(input, own, NULL)
					   : sql_is_append_plan(input) &&
						 sql_append_run(input, own);
	s->step.output = sql_stage_program(x, p);
	s->plan = sql_partial_plan(input, q, own, at_nodes);
	s->rows = rows;
	return s;
}

struct sql_plan_node *
sql_repartition_plan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_repartition *r, double cost)
{
	return SQL_PLAN(x, EXCHANGE, .query = q,
	    .estimate = {.startup = cost, .total = cost, .rows = r->root->rows},
	    .u.exchange = arena_dup(x->arena, r, sizeof *r));
}

/* Returns a COPY or COMBINE stage without an input, which reads the rows of `p`
 * and puts out its whole row. Returns NULL if nodes cannot run it. */
static struct sql_stage *
stage_above(struct sql_exec *x, const struct ex_program *p, double rows)
{
	struct sql_stage *s = NEW(x->arena, struct sql_stage);
	struct ex_program *all = NEW(x->arena, struct ex_program);
	bool combines = p->kind == EX_PROGRAM_GROUP;

	all->kind = EX_PROGRAM_ROWS;
	all->n_keys = p->n_aggs + p->n_keys;
	all->keys = NEW_N(x->arena, struct ex_program_key, all->n_keys + 1);
	for (uint32_t i = 0; i < all->n_keys; i++)
		all->keys[i].e = ex_column(x->arena, i,
		    i < p->n_aggs ? p->aggs[i].type
				  : p->keys[i - p->n_aggs].e->type,
		    -1);
	s->step =
	    (struct ex_step){.kind = combines ? EX_STEP_COMBINE : EX_STEP_COPY,
		.inputs = {sql_stage_program(x, p)},
		.n_keys = combines ? p->n_keys : 0,
		.width = all->n_keys,
		.output = all};
	s->rows = rows;
	return ex_step_can_travel(x->arena, &s->step) ? s : NULL;
}

/* ---- sizes ---- */

static bool
is_enough(const struct sql_exec *x, double rows, double least)
{
	return rows >= least || sql_always_repartitions(x);
}

/* Spares a query over one small table the further estimates. */
static bool
may_have(struct sql_exec *x, const struct sql_query *q, double rows)
{
	const struct sql_rel *r = q->rels[0];

	return q->n_rels > 1 || r->partitions ||
	       (r->kind == SQL_REL_TABLE &&
		   is_enough(x, sql_table_rows(x, r->table), rows));
}

/* A few partitions stand for all, since each count may take a request. */
static double
appended_rows(struct sql_exec *x, const struct sql_leaves *all)
{
	uint32_t n = all->n < PARTITIONS_SAMPLED ? all->n : PARTITIONS_SAMPLED;
	double rows = 0;

	for (uint32_t i = 0; i < n; i++)
		rows += sql_table_rows(x, all->items[i * all->n / n].table) *
			all->n / n;
	for (uint32_t i = 0; i < all->conjs.n && rows >= GROUPS_MIN; i++)
		rows *= sql_selectivity(x, all->rel, all->conjs.items[i].e);
	return rows;
}

/* Estimates the rows of a scan or an append, without sampling them. */
static double
scanned_rows(const struct sql_plan_node *n)
{
	const struct sql_scan_spec *s;
	double rows;

	if (sql_is_append_plan(n))
		return appended_rows(n->x, &n->u.append->leaves);
	if (n->estimate.rows > 0)
		return n->estimate.rows;
	s = n->u.scan;
	rows = sql_table_rows(n->x, s->rel->table);
	if (s->filter)
		rows *= sql_selectivity(n->x, s->rel, s->filter);
	for (uint32_t i = 0; i < s->access.n_index_cond; i++)
		rows *= sql_selectivity(n->x, s->rel, s->access.index_cond[i]);
	return rows;
}

/* Returns 0 at once if there cannot be enough groups. */
static double
group_count(struct sql_exec *x, const struct sql_query *q,
    const struct ex_program *p, double rows)
{
	struct expr **keys = NEW_N(x->arena, struct expr *, p->n_keys + 1);

	if (rows < 1 || !is_enough(x, rows, GROUPS_MIN))
		return 0;
	for (uint32_t i = 0; i < p->n_keys; i++)
		keys[i] = p->keys[i].e;
	return sql_group_count(x, q, keys, p->n_keys, rows);
}

/* ---- GROUP BY ---- */

const struct ex_program *
sql_with_outlet(
    struct sql_exec *x, const struct sql_query *q, const struct ex_program *p)
{
	struct ex_program *copy;

	if (!p || !p->n_keys || p->n_keys != q->n_groups || q->n_sets ||
	    q->partial || !sql_may_repartition(x, q) ||
	    !may_have(x, q, GROUPS_MIN))
		return p;
	/* Partial groups reach a node in no particular order. */
	for (uint32_t i = 0; i < q->n_aggs; i++)
		if (!sql_call_is_partial(&q->aggs[i]))
			return p;
	if (q->n_rels == 1 && q->rels[0]->partitions &&
	    !sql_nodes_can_run(x, p))
		return p;
	copy = arena_dup(x->arena, p, sizeof *p);
	copy->outlet = NEW(x->arena, struct ex_stream *);
	return copy;
}

/* The stage of partial groups that a scan computes, perhaps after a join. */
static struct sql_stage *
partial_leaf(struct sql_repartition *r, const struct sql_query *q,
    const struct ex_program *p, struct sql_plan_node *partial)
{
	struct sql_exec *x = partial->x;
	struct sql_stage *s = NEW(x->arena, struct sql_stage);

	s->step.output = sql_stage_program(x, p);
	s->plan = partial;
	s->outlet = (struct ex_stream **)(uintptr_t)p->outlet;
	s->rows = q->n_rels == 1 ? scanned_rows(partial->left)
				 : partial->left->estimate.rows;
	sql_repartition_add_tables(r, partial->left);
	for (uint32_t i = 0; q->n_rels > 1 && i < q->n_rels; i++)
		if (q->rels[i]->kind == SQL_REL_TABLE)
			add_table(x->arena, r, q->rels[i]->table);
	return s;
}

struct sql_plan_node *
sql_repartition_groups(const struct sql_query *q, const struct ex_program *p,
    struct sql_plan_node *partial)
{
	struct sql_exec *x = partial->x;
	struct sql_repartition r = {0};
	struct sql_stage *input;
	double groups;

	if (!p || !p->outlet)
		return NULL;
	if (partial->kind == SQL_PLAN_EXCHANGE)
		r = *partial->u.exchange;
	else if (partial->kind == SQL_PLAN_PARTIAL &&
		 partial->u.partial.at_nodes &&
		 partial->u.partial.program->outlet == p->outlet)
		r.root = partial_leaf(&r, q, p, partial);
	else
		return NULL;
	input = r.root;
	groups = group_count(x, q, p, input->rows);
	if (!is_enough(x, groups, GROUPS_MIN) ||
	    !(r.root = stage_above(x, p, groups)))
		return NULL;
	r.root->inputs[0] = input;
	r.replans_groups = true;
	r.replaced = NULL;
	return sql_repartition_plan(x, q, &r,
	    partial->estimate.total + input->rows * SQL_COST_GATEWAY_GROUP);
}

/* ---- HAVING, DISTINCT and ORDER BY ---- */

/* Puts a copy of `node` on top of the replaced steps. */
static void
replace(struct sql_repartition *r, const struct sql_plan_node *node)
{
	struct sql_plan_node *copy = sql_plan_new(node->x, node);

	copy->left = (struct sql_plan_node *)(uintptr_t)r->replaced;
	r->replaced = copy;
}

/* Gives r a root that may be changed. Returns false if the present one has no
 * row that a further step could read. */
static bool
reopen(struct sql_repartition *r, const struct sql_plan_node *exchange)
{
	*r = *exchange->u.exchange;
	r->root = arena_dup(exchange->x->arena, r->root, sizeof *r->root);
	return r->root->step.output->kind == EX_PROGRAM_ROWS &&
	       !r->root->step.n_order;
}

static bool
take_having(struct sql_repartition *r, const struct sql_plan_node *having)
{
	if (having->left->kind != SQL_PLAN_EXCHANGE || !reopen(r, having->left))
		return false;
	ASSERT(r->root->step.kind == EX_STEP_COMBINE && !r->root->step.filter);
	r->root->step.filter = sql_with_zone(having->x, having->u.filter.cond);
	return ex_step_can_travel(having->x->arena, &r->root->step);
}

static struct ex_program *
program_of(const struct sql_plan_node *select, enum ex_program_kind kind)
{
	struct ex_program *p = NEW(select->x->arena, struct ex_program);

	p->kind = kind;
	p->n_keys = select->u.select.n;
	p->keys = NEW_N(select->x->arena, struct ex_program_key, p->n_keys + 1);
	for (uint32_t i = 0; i < p->n_keys; i++)
		p->keys[i].e = select->u.select.es[i];
	return p;
}

/* Whether the plan reads the only table of q in a way that suits a program. It
 * may replace one that keeps the first row of each DISTINCT value. */
static bool
is_whole_scan(const struct sql_query *q, const struct sql_plan_node *n)
{
	const struct ex_program *p;

	if (q->n_rels != 1 || q->grouped || n->query != q)
		return false;
	if (sql_is_append_plan(n) && !n->u.append->top)
		p = n->u.append->program;
	else if (sql_scan_may_omit(n) && !n->u.scan->req.n_places)
		p = n->u.scan->req.program;
	else
		return false;
	return !p || (q->distinct && p->kind == EX_PROGRAM_TOP);
}

/* Lets a scan compute `p` for the stage `above`. */
static bool
take_scan(struct sql_repartition *r, const struct sql_query *q,
    struct sql_plan_node *scan, const struct ex_program *p,
    struct sql_stage *above)
{
	struct sql_stage *leaf = sql_leaf_stage(scan, q, p, above->rows);

	*r = (struct sql_repartition){.root = above};
	above->inputs[0] = leaf;
	sql_repartition_add_tables(r, scan);
	return leaf->plan->u.partial.at_nodes;
}

/* Lets the root of an exchange compute `p`. */
static bool
take_select(struct sql_repartition *r, const struct sql_plan_node *select,
    const struct ex_program *p)
{
	if (!reopen(r, select->left))
		return false;
	r->root->step.output = sql_stage_program(select->x, p);
	r->flat = NULL;
	return ex_step_can_travel(select->x->arena, &r->root->step);
}

static bool
take_distinct(struct sql_repartition *r, const struct sql_query *q,
    const struct sql_plan_node *distinct)
{
	const struct sql_plan_node *select = distinct->left;
	struct sql_exec *x = distinct->x;
	const struct ex_program *p;
	struct sql_stage *above;
	bool scans;
	double rows;

	if (distinct->n_keys || distinct->u.n_distinct != distinct->width ||
	    select->kind != SQL_PLAN_SELECT || q->grouped)
		return false;
	scans = is_whole_scan(q, select->left);
	if (scans ? q->limit || q->demand || !sql_may_repartition(x, q) ||
			!may_have(x, q, GROUPS_MIN)
		  : select->left->kind != SQL_PLAN_EXCHANGE)
		return false;
	p = program_of(select, EX_PROGRAM_GROUP);
	rows = group_count(x, q, p,
	    scans ? scanned_rows(select->left) : select->left->estimate.rows);
	if ((scans && !is_enough(x, rows, GROUPS_MIN)) ||
	    !(above = stage_above(x, p, rows)) ||
	    !(scans ? take_scan(r, q, select->left, p, above)
		    : take_select(r, select, p)))
		return false;
	if (!scans)
		above->inputs[0] = r->root;
	r->root = above;
	replace(r, select);
	return true;
}

static bool
set_order(struct ex_step *s, const struct sql_plan_node *sort)
{
	s->n_order = sort->n_keys;
	s->order = NEW_N(sort->x->arena, struct ex_step_order, s->n_order);
	for (uint32_t i = 0; i < s->n_order; i++)
		s->order[i] = (struct ex_step_order){sort->keys[i].out,
		    {sort->keys[i].desc, sort->keys[i].nulls_first}};
	s->limit =
	    sort->u.sort.top <= INT32_MAX ? (uint32_t)sort->u.sort.top : 0;
	return ex_step_can_travel(sort->x->arena, s);
}

static bool
take_sorted_scan(struct sql_repartition *r, const struct sql_query *q,
    const struct sql_plan_node *sort)
{
	const struct sql_plan_node *select = sort->left;
	struct sql_exec *x = sort->x;
	const struct ex_program *p;
	struct sql_stage *above;
	double rows;

	if (!is_whole_scan(q, select->left) || !sql_may_repartition(x, q) ||
	    !may_have(x, q, SORTED_ROWS_MIN))
		return false;
	rows = scanned_rows(select->left);
	if (!is_enough(x, rows, SORTED_ROWS_MIN))
		return false;
	p = program_of(select, EX_PROGRAM_ROWS);
	above = stage_above(x, p, rows);
	return above && set_order(&above->step, sort) &&
	       take_scan(r, q, select->left, p, above);
}

static bool
take_sort(struct sql_repartition *r, const struct sql_query *q,
    const struct sql_plan_node *sort)
{
	const struct sql_plan_node *below = sort->left;

	if (sort->u.sort.presorted || sort->u.sort.per_group)
		return false;
	if (below->kind == SQL_PLAN_EXCHANGE)
		return reopen(r, below) && !r->flat &&
		       set_order(&r->root->step, sort);
	if (below->kind != SQL_PLAN_SELECT ||
	    !(below->left->kind != SQL_PLAN_EXCHANGE
		    ? take_sorted_scan(r, q, sort)
		    : take_select(
			  r, below, program_of(below, EX_PROGRAM_ROWS)) &&
			  set_order(&r->root->step, sort)))
		return false;
	replace(r, below);
	return true;
}

struct sql_plan_node *
sql_repartition_above(const struct sql_query *q, struct sql_plan_node *top)
{
	const struct sql_plan_node *source = top;
	struct sql_plan_node *exchange;
	struct sql_repartition r;

	if (q->kind != SQL_SELECT_PLAIN || q->windows ||
	    !(top->kind == SQL_PLAN_HAVING       ? take_having(&r, top)
		: top->kind == SQL_PLAN_DISTINCT ? take_distinct(&r, q, top)
		: top->kind == SQL_PLAN_SORT     ? take_sort(&r, q, top)
						 : false))
		return top;
	replace(&r, top);
	while (source->left)
		source = source->left;
	exchange = sql_repartition_plan(top->x, q, &r,
	    source->estimate.total + r.root->rows * SQL_COST_GATEWAY_GROUP);
	if (top->kind == SQL_PLAN_SORT) { /* for EXPLAIN */
		exchange->keys = top->keys;
		exchange->n_keys = top->n_keys;
		exchange->notes = top->notes;
	}
	return exchange;
}
