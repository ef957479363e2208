/* A persistent ordered map from 64-bit keys to shared items: a copy-on-write
 * B+tree. A copy takes constant time, and a change copies one path at most.
 *
 * NULL is the empty tree. Copies may belong to different threads. Any thread
 * may read or copy a tree while its owner does not change it. */
#ifndef BASE_TREE_H
#define BASE_TREE_H

#include <stddef.h>
#include <stdint.h>

struct tree;

/* The first member of a value. */
struct tree_item {
	_Atomic size_t refs;
	uint64_t
	    version; /* for tree_next; constant while a tree has the item */
	/* Is called on the thread of the last tree that had the item. */
	void (*release)(struct tree_item *item);
};

struct tree *tree_copy(struct tree *t);
void tree_free(struct tree *t);

/* Adds the key, or replaces its item. Copies of *t do not change. */
void tree_put(struct tree **t, uint64_t key, struct tree_item *item);
/* The key may be absent. */
void tree_remove(struct tree **t, uint64_t key);

struct tree_item *tree_get(const struct tree *t, uint64_t key);
/* Returns the first item from *key on that has at least this version, and sets
 * *key to its key. Subtrees with only older items are not visited. */
struct tree_item *tree_next(
    const struct tree *t, uint64_t *key, uint64_t version);
/* Returns the first item from *key on that `other` does not have under the same
 * key, and sets *key to its key. Subtrees that both share are not visited. */
struct tree_item *tree_next_unshared(
    const struct tree *t, const struct tree *other, uint64_t *key);
size_t tree_count(const struct tree *t);
size_t tree_count_below(const struct tree *t, uint64_t key);

#endif
