/* Reads the partitions of a table in turn, or merges them. The scans of the
 * next partitions are in flight while one is read. */
#include "sql/exec/partition/append.h"
#include "base/heap.h"
#include "sql/exec/build.h"
#include "sql/exec/partition/route.h"
#include "sql/exec/spill/sorter.h"
#include "sql/plan/append.h"
#include "sql/plan/methods.h"

/* The window grows with each partition that is opened, so a reader that stops
 * early wastes requests only in proportion to those that it needs. */
#define WINDOW_FIRST 4u
#define WINDOW_MAX   32u

struct branch {
	uint32_t number; /* in `branches` */
	struct sql_node *scan, *top;
	/* In a merge: its next row, and the sort key of that. */
	const struct val *row;
	struct buf key;
};

struct append {
	struct sql_node node;
	struct sql_append_spec *spec;
	struct branch **branches;
	/* The numbers of branches that have nodes, have requested rows, and
	 * have been read from. */
	uint32_t built, started, opened;
	uint32_t window;   /* branches that may be started and not yet read */
	uint32_t current;  /* the branch of the last row */
	struct heap heap;  /* the branches of a merge that have a row */
	uint32_t n_staged; /* of these, those not of SQL_STAGE_ANY */
};

static struct append *
append_of(const struct sql_node *n)
{
	ASSERT(sql_is_append(n));
	return (struct append *)(uintptr_t)n;
}

/* Plans and builds the first n branches, unless that is done. May yield. */
static struct err *
build_branches(struct append *p, uint32_t n)
{
	struct sql_exec *x = p->node.x;

	TRY(sql_plan_branches(p->spec, n));
	for (; p->built < n; p->built++) {
		uint32_t i = p->built;
		struct branch *b = p->branches[i] =
		    NEW(x->arena, struct branch);

		b->number = i;
		buf_init(&b->key, x->arena);
		TRY(sql_build(x, p->spec->branches[i]->top, &b->top));
		for (b->scan = b->top; !sql_is_scan(b->scan);)
			b->scan = b->scan->left;
		*(i ? &p->branches[i - 1]->top->sibling : &p->node.left) =
		    b->top;
	}
	return NULL;
}

/* ---- requests ---- */

static void
widen_window(struct append *p)
{
	if (p->window)
		p->window = p->window < WINDOW_MAX ? 2 * p->window : WINDOW_MAX;
	else if (p->spec->program || p->spec->top)
		p->window = WINDOW_MAX;
	else
		p->window = p->spec->limit || p->spec->few ? 1 : WINDOW_FIRST;
}

/* Plans and starts the branches before `end`, which are about to be read. The
 * gateway starts half a window at a time, so that requests share packets. */
static struct err *
open_until(struct append *p, uint32_t end)
{
	p->opened = end;
	if (p->spec->leaves.n == 1 ||
	    p->node.x->env->disabled & SQL_METHOD_ASYNC_APPEND)
		return build_branches(p, end);
	widen_window(p);
	if (p->started >= end + p->window / 2)
		return NULL;
	end += p->window - 1;
	end = end < p->spec->leaves.n ? end : p->spec->leaves.n;
	TRY(build_branches(p, end));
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
	for (; p->current < p->spec->leaves.n; p->current++) {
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
	return p->spec->leaves.items[branch].stage != SQL_STAGE_ANY;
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
	else if (p->spec->leaves.merged > 1)
		TRY(sql_sort_key_put(
		    &b->key, p->spec->keys, p->spec->node.query->n_sort, row));
	return NULL;
}

/* The partitions of SQL_STAGE_ANY are opened with the first stage. */
static struct err *
open_stage(struct append *p)
{
	const struct sql_scanned_leaf *leaves = p->spec->leaves.items;
	uint32_t first = p->opened, end = first + 1;

	while (end < p->spec->leaves.n &&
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
	while (!p->n_staged && p->opened < p->spec->leaves.n)
		TRY(open_stage(p));
	b = heap_top(&p->heap);
	if (!b)
		return NULL;
	p->current = b->number;
	for (uint32_t i = p->spec->node.query->n_sort; i < p->spec->n_outs; i++)
		p->spec->node.flat[p->spec->outs[i]->u.col] = b->row[i];
	*row = p->spec->node.flat;
	return NULL;
}

/* ---- the node ---- */

static struct err *
append_next(struct sql_node *n, struct val **row)
{
	struct append *p = append_of(n);
	const struct sql_rel *r = p->spec->leaves.rel;

	*row = NULL;
	TRY(p->spec->outs ? next_in_order(p, row) : next_in_turn(p, row));
	if (*row && r->lock) {
		struct val *key = &(*row)[r->lock_pos];

		arena_reset(n->scratch);
		key->u.s = sql_routed_key(n->scratch,
		    p->spec->leaves.items[p->current].table, key->u.s);
	}
	return NULL;
}

struct err *
sql_build_append(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	struct append *p = sql_node_new(x, sizeof *p, "Append", append_next);
	struct sql_append_spec *spec = p->spec = plan->u.append;

	*out = &p->node;
	p->node.role = SQL_PROGRAM_INPUT;
	if (spec->leaves.n < 2)
		p->node.title = spec->leaves.n ? NULL : "Result";
	else if (spec->outs && spec->leaves.merged > 1)
		p->node.title = "Merge Append";
	if (spec->outs)
		heap_init(&p->heap, x->arena, spec->leaves.merged);
	p->window = spec->reads_all ? WINDOW_MAX : 0;
	p->branches = NEW_N(x->arena, struct branch *, spec->leaves.n + 1);
	return build_branches(p, spec->planned);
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
