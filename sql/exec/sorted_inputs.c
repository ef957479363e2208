/* Nodes that combine sorted inputs, or hand them to joins. */
#include "base/heap.h"
#include "sql/exec/build.h"
#include "sql/exec/nested.h"
#include "sql/exec/spill/sorter.h"
#include "sql/plan/nearest.h"

/* ---- merging ---- */

struct input {
	struct sql_node link; /* for EXPLAIN; the child is on its left */
	struct val *row;
	struct buf key;
};

struct merge {
	struct sql_node node;
	const struct sql_plan_node *plan;
	struct input *inputs;
	struct heap heap; /* the inputs that have a row */
	bool started;
};

static struct err *
advance(const struct merge *m, struct input *in)
{
	TRY(sql_pull(in->link.left, &in->row));
	in->key.len = 0;
	return in->row ? sql_sort_key_put(
			     &in->key, m->plan->keys, m->plan->n_keys, in->row)
		       : NULL;
}

static bool
precedes(const void *left, const void *right)
{
	const struct input *x = left, *y = right;
	int order = str_cmp(buf_view(&x->key), buf_view(&y->key));

	return order ? order < 0 : x < y;
}

static struct err *
merge_start(struct merge *m)
{
	m->started = true;
	for (uint32_t i = 0; i < m->plan->u.inputs.n; i++) {
		TRY(advance(m, &m->inputs[i]));
		if (m->inputs[i].row)
			heap_push(&m->heap, &m->inputs[i], precedes);
	}
	return NULL;
}

static struct err *
merge_next(struct sql_node *n, struct val **row)
{
	struct merge *m = (struct merge *)(void *)n;
	struct input *in = heap_top(&m->heap);

	TRY(sql_check_stack(n->x->arena, 0));
	if (!m->started) {
		TRY(merge_start(m));
	} else if (in) {
		TRY(advance(m, in));
		heap_replace_top(&m->heap, in->row ? in : NULL, precedes);
	}
	in = heap_top(&m->heap);
	*row = in ? in->row : NULL;
	return NULL;
}

struct err *
sql_build_merge(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	uint32_t n = plan->u.inputs.n;
	struct merge *m =
	    sql_node_new(x, sizeof *m, "Merge Append", merge_next);
	struct sql_node **link = &m->node.left;

	*out = &m->node;
	m->plan = plan;
	m->inputs = NEW_N(x->arena, struct input, n);
	heap_init(&m->heap, x->arena, n);
	for (uint32_t i = 0; i < n; i++, link = &(*link)->right) {
		*link = &m->inputs[i].link;
		TRY(sql_build(x, plan->u.inputs.items[i], &(*link)->left));
		buf_init(&m->inputs[i].key, m->node.scratch);
	}
	return NULL;
}

/* ---- sorting in two stages ---- */

struct staged {
	struct sql_node node;
	const struct sql_plan_node *plan;
	struct buf last,
	    key; /* of the first stage's last row; of a later row */
	bool first_done, caught_up;
};

static struct err *
staged_key(const struct staged *s, struct buf *key, struct val *row)
{
	key->len = 0;
	return sql_sort_key_put(key, s->plan->keys, s->plan->n_keys, row);
}

/* The first stage ends between two different keys, and the second one continues
 * above its last key. So no row comes twice, even if a vector index has left
 * some out of the first stage. */
static struct err *
staged_next(struct sql_node *n, struct val **row)
{
	struct staged *s = (struct staged *)(void *)n;

	*row = NULL;
	if (!s->first_done)
		TRY(sql_pull(n->left, row));
	s->first_done = !*row;
	if (*row)
		return staged_key(s, &s->last, *row);
	if (n->left->rows < s->plan->u.limit.count)
		return NULL;
	TRY(sql_pull(n->right, row));
	while (*row && !s->caught_up) {
		TRY(staged_key(s, &s->key, *row));
		s->caught_up =
		    str_cmp(buf_view(&s->key), buf_view(&s->last)) > 0;
		if (!s->caught_up)
			TRY(sql_pull(n->right, row));
	}
	return NULL;
}

struct err *
sql_build_staged(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	struct staged *s =
	    sql_node_new(x, sizeof *s, "Staged Sort", staged_next);

	*out = &s->node;
	s->plan = plan;
	buf_init(&s->last, x->arena);
	buf_init(&s->key, x->arena);
	TRY(sql_build(x, plan->left, &s->node.left));
	return sql_build(x, plan->right, &s->node.right);
}

/* ---- rings of growing distance ---- */

struct rings {
	struct sql_node node;
	const struct sql_rings *plan;
	struct sql_ring_position at;
	struct sql_node *ring; /* NULL at the end */
};

static struct err *
open_ring(struct rings *r)
{
	struct sql_plan_node *plan;

	r->ring = NULL;
	TRY(sql_next_ring(r->plan, &r->at, &plan));
	return plan ? sql_build(r->node.x, plan, &r->ring) : NULL;
}

/* For EXPLAIN ANALYZE, which shows each ring as a loop. */
static void
keep_ring(struct sql_node *n)
{
	struct rings *r = (struct rings *)(void *)n;

	if (!n->x->meter || !r->ring)
		return;
	if (n->left == r->ring)
		n->left = NULL;
	sql_explain_keep(n->x, &n->left, r->ring);
}

static struct err *
rings_next(struct sql_node *n, struct val **row)
{
	struct rings *r = (struct rings *)(void *)n;

	*row = NULL;
	while (r->ring) {
		TRY(sql_pull(r->ring, row));
		if (*row) {
			r->at.last = (*row)[r->plan->sort->keys->out];
			break;
		}
		r->at.rows += r->ring->rows;
		keep_ring(n);
		TRY(open_ring(r));
	}
	return NULL;
}

/* Without ANALYZE, EXPLAIN shows the first ring. */
struct err *
sql_build_rings(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	struct rings *r =
	    sql_node_new(x, sizeof *r, "Nearest First", rings_next);

	*out = &r->node;
	r->node.close = keep_ring;
	r->plan = plan->u.rings;
	TRY(open_ring(r));
	r->node.left = r->ring;
	return NULL;
}

/* ---- back into the base row ---- */

static struct err *
scatter_next(struct sql_node *n, struct val **row)
{
	const struct sql_plan_node *plan = n->plan;

	TRY(sql_pull(n->left, row));
	if (!*row)
		return NULL;
	for (uint32_t i = 0; i < plan->width; i++)
		plan->flat[plan->u.scatter.positions[i]] = (*row)[i];
	*row = plan->flat;
	return NULL;
}

struct sql_node *
sql_build_scatter(const struct sql_plan_node *plan, struct sql_node *child)
{
	return sql_node_above(plan, child, sizeof *child, NULL, scatter_next);
}
