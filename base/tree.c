/* A full node passes slots to its left neighbour or else splits, and an empty
 * one disappears. Nodes never merge, so the height is logarithmic in the number
 * of insertions. */
#include "base/tree.h"

#include "base/order.h"

#include <stdatomic.h>

#include "base/arena_sized.h"
#include "base/err.h"

/* A node then takes 512 bytes. Copying it touches each of its children, so
 * wider nodes make changes slower. */
#define WIDTH 30u

union slot {
	struct tree *child;
	struct tree_item *item;
};

struct tree {
	_Atomic size_t refs;
	size_t count;    /* of the items in this subtree */
	uint64_t newest; /* none of them has a higher version */
	uint32_t n;      /* between calls, from 1 to WIDTH - 1 */
	bool leaf;
	uint64_t keys[WIDTH]; /* of the item, or the child's highest one */
	union slot slots[WIDTH];
};

/* Returns the first slot whose key is not below `key`; may be t->n. */
static uint32_t
position(const struct tree *t, uint64_t key)
{
	return order_rank(&key, t->keys, t->n, sizeof *t->keys, order_u64);
}

static uint64_t
last_key(const struct tree *t)
{
	return t->keys[t->n - 1];
}

/* ---- sharing ---- */

static struct tree *
node_new(bool leaf, uint64_t newest)
{
	struct tree *t = arena_loose_new(sizeof *t);

	atomic_init(&t->refs, 1);
	t->leaf = leaf;
	t->newest = newest;
	return t;
}

static void
ref(_Atomic size_t *refs)
{
	atomic_fetch_add_explicit(refs, 1, memory_order_relaxed);
}

/* Returns whether that was the last reference. */
static bool
unref(_Atomic size_t *refs)
{
	size_t before =
	    atomic_fetch_sub_explicit(refs, 1, memory_order_acq_rel);

	ASSERT(before);
	return before == 1;
}

static void
item_unref(struct tree_item *item)
{
	if (unref(&item->refs))
		item->release(item);
}

/* Atomic operations would wait for their cache misses one after the other. */
static void
prefetch_slots(const struct tree *t)
{
	for (uint32_t i = 0; i < t->n; i++)
		__builtin_prefetch(t->slots[i].child, 1);
}

struct tree *
tree_copy(struct tree *t)
{
	if (t)
		ref(&t->refs);
	return t;
}

void
tree_free(struct tree *t)
{
	if (!t || !unref(&t->refs))
		return;
	prefetch_slots(t);
	for (uint32_t i = 0; i < t->n; i++)
		if (t->leaf)
			item_unref(t->slots[i].item);
		else
			tree_free(t->slots[i].child);
	arena_loose_free(t);
}

/* Makes *at a node that no other tree reaches. Its parent must be one. */
static struct tree *
make_private(struct tree **at)
{
	struct tree *shared = *at, *t;

	if (atomic_load_explicit(&shared->refs, memory_order_acquire) == 1)
		return shared;
	prefetch_slots(shared);
	t = node_new(shared->leaf, shared->newest);
	t->count = shared->count;
	t->n = shared->n;
	for (uint32_t i = 0; i < t->n; i++) {
		t->keys[i] = shared->keys[i];
		t->slots[i] = shared->slots[i];
		ref(t->leaf ? &t->slots[i].item->refs
			    : &t->slots[i].child->refs);
	}
	/* Other threads may have dropped their references since the test. */
	tree_free(shared);
	return *at = t;
}

/* ---- changes ---- */

static void
insert_slot(struct tree *t, uint32_t i, uint64_t key, union slot slot)
{
	ASSERT(i <= t->n && t->n < WIDTH);
	memmove(t->keys + i + 1, t->keys + i, (t->n - i) * sizeof key);
	memmove(t->slots + i + 1, t->slots + i, (t->n - i) * sizeof slot);
	t->keys[i] = key;
	t->slots[i] = slot;
	t->n++;
}

static void
remove_slot(struct tree *t, uint32_t i)
{
	t->n--;
	memmove(t->keys + i, t->keys + i + 1, (t->n - i) * sizeof *t->keys);
	memmove(t->slots + i, t->slots + i + 1, (t->n - i) * sizeof *t->slots);
}

/* Moves the slots from `first` to before `end` to the end of `to`. */
static void
move_slots(struct tree *from, uint32_t first, uint32_t end, struct tree *to)
{
	for (; first < end; end--) {
		size_t count = to->leaf ? 1 : from->slots[first].child->count;

		insert_slot(to, to->n, from->keys[first], from->slots[first]);
		remove_slot(from, first);
		to->count += count;
		from->count -= count;
	}
	if (from->newest > to->newest)
		to->newest = from->newest;
}

/* `key` has filled the child. Ascending keys leave full nodes behind, also in
 * the middle of the tree, where the next overflow fills the left half. */
static void
relieve_child(struct tree *parent, uint32_t at, uint64_t key)
{
	struct tree *full = parent->slots[at].child, *other;
	uint32_t room = at ? WIDTH - 1 - parent->slots[at - 1].child->n : 0;

	/* A few slots are not worth a copy of the neighbour. */
	if (room >= WIDTH / 8) {
		other = make_private(&parent->slots[at - 1].child);
		move_slots(full, 0, room, other);
		parent->keys[at - 1] = last_key(other);
		return;
	}
	other = node_new(full->leaf, 0);
	move_slots(
	    full, key == last_key(full) ? WIDTH - 1 : WIDTH / 2, WIDTH, other);
	parent->keys[at] = last_key(full);
	insert_slot(parent, at + 1, last_key(other), (union slot){other});
}

/* Returns whether the key is new. The caller relieves a full `t`. */
static bool
put(struct tree *t, uint64_t key, struct tree_item *item)
{
	uint32_t i = position(t, key);
	bool added = i == t->n || t->keys[i] != key;

	if (item->version > t->newest)
		t->newest = item->version;
	if (!t->leaf) {
		if (i == t->n)
			t->keys[--i] = key;
		added = put(make_private(&t->slots[i].child), key, item);
		if (t->slots[i].child->n == WIDTH)
			relieve_child(t, i, key);
	} else if (added) {
		insert_slot(t, i, key, (union slot){.item = item});
	} else {
		item_unref(t->slots[i].item);
		t->slots[i].item = item;
	}
	t->count += added;
	return added;
}

void
tree_put(struct tree **t, uint64_t key, struct tree_item *item)
{
	struct tree *root;

	if (!*t)
		*t = node_new(true, 0);
	ref(&item->refs);
	(void)put(make_private(t), key, item);
	if ((*t)->n < WIDTH)
		return;
	root = node_new(false, (*t)->newest);
	root->count = (*t)->count;
	insert_slot(root, 0, last_key(*t), (union slot){*t});
	relieve_child(root, 0, key);
	*t = root;
}

static void
remove_present(struct tree **at, uint64_t key)
{
	struct tree *t = make_private(at);
	uint32_t i = position(t, key);

	ASSERT(i < t->n);
	if (t->leaf)
		item_unref(t->slots[i].item);
	else
		remove_present(&t->slots[i].child, key);
	if (t->leaf || !t->slots[i].child)
		remove_slot(t, i);
	else
		t->keys[i] = last_key(t->slots[i].child);
	if (!--t->count) {
		tree_free(t);
		*at = NULL;
	}
}

void
tree_remove(struct tree **t, uint64_t key)
{
	if (!tree_get(*t, key))
		return;
	remove_present(t, key);
	while (*t && !(*t)->leaf && (*t)->n == 1) {
		struct tree *only = tree_copy((*t)->slots[0].child);

		tree_free(*t);
		*t = only;
	}
}

/* ---- lookups ---- */

struct tree_item *
tree_get(const struct tree *t, uint64_t key)
{
	for (uint32_t i; t && (i = position(t, key)) < t->n;
	     t = t->slots[i].child)
		if (t->leaf)
			return t->keys[i] == key ? t->slots[i].item : NULL;
	return NULL;
}

struct tree_item *
tree_next(const struct tree *t, uint64_t *key, uint64_t version)
{
	if (!t || t->newest < version)
		return NULL;
	for (uint32_t i = position(t, *key); i < t->n; i++) {
		struct tree_item *item;

		if (!t->leaf) {
			item = tree_next(t->slots[i].child, key, version);
			if (item)
				return item;
		} else if (!version || t->slots[i].item->version >= version) {
			*key = t->keys[i];
			return t->slots[i].item;
		}
	}
	return NULL;
}

static bool
has_node(const struct tree *t, const struct tree *node)
{
	while (t && t != node) {
		uint32_t i = position(t, last_key(node));

		t = t->leaf || i == t->n ? NULL : t->slots[i].child;
	}
	return t != NULL;
}

struct tree_item *
tree_next_unshared(
    const struct tree *t, const struct tree *other, uint64_t *key)
{
	if (!t || has_node(other, t))
		return NULL;
	for (uint32_t i = position(t, *key); i < t->n; i++) {
		struct tree_item *item;

		if (!t->leaf) {
			item =
			    tree_next_unshared(t->slots[i].child, other, key);
			if (item)
				return item;
		} else if (t->slots[i].item != tree_get(other, t->keys[i])) {
			*key = t->keys[i];
			return t->slots[i].item;
		}
	}
	return NULL;
}

size_t
tree_count(const struct tree *t)
{
	return t ? t->count : 0;
}

size_t
tree_count_below(const struct tree *t, uint64_t key)
{
	uint32_t at = t ? position(t, key) : 0;
	size_t count = 0;

	if (!t || t->leaf)
		return at;
	for (uint32_t i = 0; i < at; i++)
		count += t->slots[i].child->count;
	return at < t->n ? count + tree_count_below(t->slots[at].child, key)
			 : count;
}
