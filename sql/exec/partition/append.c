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
precedes(const void *left, const void *right)
{
	const struct branch *x = left, *y = right;
	int order = str_cmp(buf_view(&x->key), buf_view(&y->key));

	return order ? order < 0 : x->number < y->number;
}

static bool
is_staged(const struct append *p, uint32_t branch)
{
	return p->leaves.items[branch].stage != SQL_STAGE_ANY;
}

/* Reads the next row of a branch; b->row is NULL at its end. */
static struct err *
advance(struct append *p, struct branch *b)
{
	struct val *row;

	TRY(pull(b, &row));
	b->row = row;
	b->key.len = 0;
	if (!row)
		p->n_staged -= is_staged(p, b->number);
	else if (p->leaves.merged > 1)
		TRY(sql_sort_key_put(&b->key, p->keys, p->query->n_sort, row));
	return NULL;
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
	for (uint32_t i = first; i < end; i++) {
		p->n_staged += is_staged(p, i);
		TRY(advance(p, p->branches[i]));
		if (p->branches[i]->row)
			heap_push(&p->heap, p->branches[i], precedes);
	}
	return NULL;
}

/* While the heap has a row of some stage, no later stage has an earlier row. */
static struct err *
next_in_order(struct append *p, struct val **row)
{
	struct branch *b = heap_top(&p->heap);

	if (b) {
		TRY(advance(p, b));
		heap_replace_top(&p->heap, b->row ? b : NULL, precedes);
	}
	while (!p->n_staged && p->opened < p->leaves.n)
		TRY(open_stage(p));
	b = heap_top(&p->heap);
	if (!b)
		return NULL;
	p->current = b->number;
	for (uint32_t i = p->query->n_sort; i < p->n_outs; i++)
		p->flat[p->outs[i]->u.col] = b->row[i];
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
