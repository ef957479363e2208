/* Reads the partitions of a table in turn, or merges them. The scans of the
 * next partitions are in flight while one is read. */
#include "sql/exec/partition/append_int.h"
#include "sql/exec/partition/route.h"
#include "sql/exec/spill/sorter.h"
#include "sql/plan/methods.h"

/* The window grows with each partition that is opened, so a reader that stops
 * early wastes requests only in proportion to those that it needs. */
#define WINDOW_FIRST 4u

/* ---- requests ---- */

static void
widen_window(struct append *p)
{
	if (p->window)
		p->window = p->window < SQL_APPEND_WINDOW_MAX
				? 2 * p->window
				: SQL_APPEND_WINDOW_MAX;
	else if (p->program || p->top)
		p->window = SQL_APPEND_WINDOW_MAX;
	else
		p->window = p->limit || p->few ? 1 : WINDOW_FIRST;
}

/* Plans and starts the branches before `end`, which are about to be read. The
 * gateway starts half a window at a time, so that requests share packets. */
static struct err *
open_until(struct append *p, uint32_t end)
{
	p->opened = end;
	if (p->leaves.n == 1 ||
	    p->node.x->env->disabled & SQL_METHOD_ASYNC_APPEND)
		return sql_append_plan(p, end);
	widen_window(p);
	if (p->started >= end + p->window / 2)
		return NULL;
	end += p->window - 1;
	end = end < p->leaves.n ? end : p->leaves.n;
	TRY(sql_append_plan(p, end));
	/* One scan by itself gains nothing from an early start. */
	if (end == 1)
		p->started = 1;
	for (; p->started < end; p->started++)
		TRY(sql_scan_start(p->branches[p->started]->scan));
	return NULL;
}

/* *row is NULL at the end of the branch, which then releases its pages. */
static struct err *
pull(const struct branch *b, struct val **row)
{
	TRY(sql_pull(b->top, row));
	if (!*row)
		b->scan->close(b->scan);
	return NULL;
}

static struct err *
next_in_turn(struct append *p, struct val **row)
{
	for (; p->current < p->leaves.n; p->current++) {
		if (p->opened == p->current)
			TRY(open_until(p, p->current + 1));
		TRY(pull(p->branches[p->current], row));
		if (*row)
			break;
	}
	return NULL;
}

/* ---- merging ---- */

static bool
precedes(const struct append *p, uint32_t x, uint32_t y)
{
	int order = str_cmp(
	    buf_view(&p->branches[x]->key), buf_view(&p->branches[y]->key));

	return order ? order < 0 : x < y;
}

static bool
is_staged(const struct append *p, uint32_t branch)
{
	return p->leaves.items[branch].stage != SQL_STAGE_ANY;
}

/* Puts the branch on the heap if it has another row. */
static struct err *
push(struct append *p, uint32_t branch)
{
	struct branch *b = p->branches[branch];
	uint32_t at = p->n_heap;
	struct val *row;

	TRY(pull(b, &row));
	if (!row)
		return NULL;
	b->row = row;
	b->key.len = 0;
	if (p->leaves.merged > 1)
		TRY(sql_sort_key_put(&b->key, p->keys, p->query->n_sort, row));
	for (; at && precedes(p, branch, p->heap[(at - 1) / 2]);
	     at = (at - 1) / 2)
		p->heap[at] = p->heap[(at - 1) / 2];
	p->heap[at] = branch;
	p->n_heap++;
	p->n_staged += is_staged(p, branch);
	return NULL;
}

static void
pop(struct append *p)
{
	uint32_t last = p->heap[--p->n_heap], at = 0, child;

	p->n_staged -= is_staged(p, p->heap[0]);
	for (; (child = 2 * at + 1) < p->n_heap; at = child) {
		child += child + 1 < p->n_heap &&
			 precedes(p, p->heap[child + 1], p->heap[child]);
		if (!precedes(p, p->heap[child], last))
			break;
		p->heap[at] = p->heap[child];
	}
	p->heap[at] = last;
}

/* The partitions of SQL_STAGE_ANY are opened with the first stage. */
static struct err *
open_stage(struct append *p)
{
	const struct sql_scanned_leaf *leaves = p->leaves.items;
	uint32_t first = p->opened, end = first + 1;

	while (end < p->leaves.n &&
	       (!is_staged(p, end - 1) ||
		   leaves[end].stage == leaves[end - 1].stage))
		end++;
	TRY(open_until(p, end));
	for (uint32_t i = first; i < end; i++)
		TRY(push(p, i));
	return NULL;
}

/* While the heap has a row of some stage, no later stage has an earlier row. */
static struct err *
next_in_order(struct append *p, struct val **row)
{
	const struct val *least;

	if (p->n_heap) {
		pop(p);
		TRY(push(p, p->current));
	}
	while (!p->n_staged && p->opened < p->leaves.n)
		TRY(open_stage(p));
	if (!p->n_heap)
		return NULL;
	p->current = p->heap[0];
	least = p->branches[p->current]->row;
	for (uint32_t i = p->query->n_sort; i < p->n_outs; i++)
		p->flat[p->outs[i]->u.col] = least[i];
	*row = p->flat;
	return NULL;
}

/* ---- the node ---- */

static struct err *
append_next(struct sql_node *n, struct val **row)
{
	struct append *p = append_of(n);
	const struct sql_rel *r = p->leaves.rel;

	*row = NULL;
	TRY(p->outs ? next_in_order(p, row) : next_in_turn(p, row));
	if (*row && r->lock) {
		struct val *key = &(*row)[r->lock_pos];

		arena_reset(n->scratch);
		key->u.s = sql_routed_key(
		    n->scratch, p->leaves.items[p->current].table, key->u.s);
	}
	return NULL;
}

struct append *
sql_append_new(struct sql_exec *x)
{
	return sql_node_new(x, sizeof(struct append), "Append", append_next);
}

bool
sql_is_append(const struct sql_node *n)
{
	return n->next == append_next;
}

const struct sql_row *
sql_append_row(const struct sql_node *n)
{
	const struct append *p = append_of(n);

	return sql_scan_row(p->branches[p->current]->scan);
}
