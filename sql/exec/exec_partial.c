/* Partial aggregates, and the values of a ROWS program. The nodes compute them;
 * rows that the source returns as they are get the same treatment here. */
#include "expr/pushdown/groups.h"
#include "sql/exec/broadcast.h"
#include "sql/exec/build.h"

#define LOCAL_BYTES_MAX (1u << 20)

struct partial {
	struct sql_node node;
	struct sql_node *scan;
	const struct ex_program *program;
	struct arena *arena; /* of `groups` */
	struct ex_groups *groups;
	bool draining, ended;
	uint32_t next; /* group to return while draining */
	struct val *row;
};

static struct err *
add_row(struct partial *p, const struct val *row)
{
	struct ex_ctx ctx =
	    sql_ctx(p->node.x, p->node.scratch, row, p->node.plan->width);

	if (!p->groups)
		p->groups = ex_groups_new(p->arena, p->program);
	TRY(ex_groups_add(p->groups, &ctx));
	p->draining = ex_groups_bytes(p->groups) >= LOCAL_BYTES_MAX;
	return NULL;
}

static struct err *
drain(struct partial *p, struct val **row)
{
	struct buf b;

	buf_init(&b, p->node.scratch);
	TRY(ex_groups_put(p->groups, p->next++, &b));
	TRY(ex_program_get_row(
	    p->node.scratch, p->program, buf_view(&b), p->row));
	*row = p->row;
	if (p->next == ex_groups_count(p->groups)) {
		arena_reset(p->arena);
		p->groups = NULL;
		p->next = 0;
		p->draining = false;
	}
	return NULL;
}

static bool
is_computed(const struct sql_node *scan)
{
	return sql_is_broadcast(scan) ? sql_broadcast_computed(scan)
				      : sql_scan_row(scan)->computed;
}

static struct err *
partial_next(struct sql_node *n, struct val **row)
{
	struct partial *p = (struct partial *)(void *)n;

	for (;;) {
		arena_reset(n->scratch);
		*row = NULL;
		if (p->groups && (p->draining || p->ended))
			return drain(p, row);
		if (p->ended)
			return NULL;
		TRY(sql_pull(n->left, row));
		p->ended = !*row;
		if (*row && p->scan && is_computed(p->scan))
			return NULL;
		if (*row)
			TRY(add_row(p, *row));
	}
}

static struct err *
values_next(struct sql_node *n, struct val **row)
{
	struct partial *p = (struct partial *)(void *)n;
	struct ex_ctx ctx;

	TRY(sql_pull(n->left, row));
	if (!*row || (p->scan && is_computed(p->scan)))
		return NULL;
	arena_reset(n->scratch);
	ctx = sql_ctx(n->x, n->scratch, *row, n->plan->width);
	for (uint32_t i = 0; i < p->program->n_keys; i++)
		TRY(ex_eval(&ctx, p->program->keys[i].e, &p->row[i]));
	*row = p->row;
	return NULL;
}

struct sql_node *
sql_build_partial(const struct sql_plan_node *plan, struct sql_node *child)
{
	const struct ex_program *program = plan->u.partial.program;
	struct sql_exec *x = child->x;
	bool groups = program->kind == EX_PROGRAM_GROUP;
	struct partial *p = sql_node_above(plan, child, sizeof *p,
	    !groups           ? NULL
	    : program->n_keys ? "Partial HashAggregate"
			      : "Partial Aggregate",
	    groups ? partial_next : values_next);

	if (plan->u.partial.at_nodes)
		p->scan = plan->left->kind == SQL_PLAN_COLOCATED ? child->left
								 : child;
	p->program = program;
	p->arena = arena_new(x->arena, "partial aggregates");
	p->row =
	    NEW_N(x->arena, struct val, program->n_keys + program->n_aggs + 1);
	return &p->node;
}
