/* Nodes that combine sorted inputs, or hand them to joins. */
#include "base/heap.h"
#include "sql/exec/ordered.h"
#include "sql/exec/spill/sorter.h"

/* ---- merging ---- */

struct input {
	struct sql_node link; /* for EXPLAIN; the child is on its left */
	struct val *row;
	struct buf key;
};

struct merge {
	struct sql_node node;
	const struct sql_sort_key *keys;
	uint32_t n_keys;
	struct input *inputs;
	uint32_t n_inputs;
	struct heap heap; /* the inputs that have a row */
	bool started;
};

static struct err *
advance(const struct merge *m, struct input *in)
{
	TRY(sql_pull(in->link.left, &in->row));
	in->key.len = 0;
	return in->row ? sql_sort_key_put(&in->key, m->keys, m->n_keys, in->row)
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
	for (uint32_t i = 0; i < m->n_inputs; i++) {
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

struct sql_node *
sql_merge_sorted_node(struct sql_exec *x, struct sql_node *const *children,
    uint32_t n, const struct sql_sort_key *keys, uint32_t n_keys)
{
	struct merge *m =
	    sql_node_new(x, sizeof *m, "Merge Append", merge_next);
	struct sql_node **link = &m->node.left;

	m->keys = keys;
	m->n_keys = n_keys;
	m->inputs = NEW_N(x->arena, struct input, n);
	heap_init(&m->heap, x->arena, n);
	m->n_inputs = n;
	for (uint32_t i = 0; i < n; i++, link = &(*link)->right) {
		*link = &m->inputs[i].link;
		(*link)->left = children[i];
		buf_init(&m->inputs[i].key, m->node.scratch);
	}
	return &m->node;
}

/* ---- sorting in two stages ---- */

struct staged {
	struct sql_node node;
	uint64_t count;
	bool first_done;
};

/* The first stage ends between two different keys. So the second one begins
 * with the same set of rows, however it orders ties. */
static struct err *
staged_next(struct sql_node *n, struct val **row)
{
	struct staged *s = (struct staged *)(void *)n;

	*row = NULL;
	if (!s->first_done)
		TRY(sql_pull(n->left, row));
	s->first_done = !*row;
	if (*row || n->left->rows < s->count)
		return NULL;
	do
		TRY(sql_pull(n->right, row));
	while (*row && n->right->rows <= n->left->rows);
	return NULL;
}

struct sql_node *
sql_staged_node(struct sql_node *first, struct sql_node *all, uint64_t count)
{
	struct staged *s =
	    sql_node_new(first->x, sizeof *s, "Staged Sort", staged_next);

	s->node.left = first;
	s->node.right = all;
	s->count = count;
	return &s->node;
}

/* ---- back into the base row ---- */

struct scatter {
	struct sql_node node;
	const uint32_t *positions;
	uint32_t n;
	struct val *flat;
};

static struct err *
scatter_next(struct sql_node *n, struct val **row)
{
	struct scatter *s = (struct scatter *)(void *)n;

	TRY(sql_pull(n->left, row));
	if (!*row)
		return NULL;
	for (uint32_t i = 0; i < s->n; i++)
		s->flat[s->positions[i]] = (*row)[i];
	*row = s->flat;
	return NULL;
}

struct sql_node *
sql_scatter_node(struct sql_node *child, const uint32_t *positions, uint32_t n,
    struct val *flat)
{
	struct scatter *s =
	    sql_node_new(child->x, sizeof *s, NULL, scatter_next);

	s->node.left = child;
	s->positions = positions;
	s->n = n;
	s->flat = flat;
	return &s->node;
}
