/* Escalated row locks (doc/internals/locking.md): the keys that one transaction
 * has locked in one table and mode, in less memory than a lock for each.
 *
 * A set keeps a 64-bit hash of each key that is added. When its owner has no
 * memory for that, it widens the set's one key range instead, which then also
 * covers keys that were never locked. No function here yields. */
#ifndef STORAGE_STATE_KEY_SET_H
#define STORAGE_STATE_KEY_SET_H

#include "base/arena.h"

/* The memory of one hash, with its share of the hash table. */
#define ST_KEY_SET_BYTES 24u

struct st_key_set;

struct st_key_set *st_key_set_new(struct arena *parent);
void st_key_set_free(struct st_key_set *s);

void st_key_set_add(struct st_key_set *s, uint64_t hash, uint32_t savepoint);
void st_key_set_widen(struct st_key_set *s, struct str key, uint32_t savepoint);
/* Removes the hashes that were added at the savepoint or later. The range goes
 * only if it began then; otherwise it keeps its width. */
void st_key_set_rollback(struct st_key_set *s, uint32_t savepoint);

/* Returns the number of hashes. */
uint32_t st_key_set_count(const struct st_key_set *s);
/* Returns the hash at a position below that number, and its savepoint. */
uint64_t st_key_set_at(
    const struct st_key_set *s, uint32_t position, uint32_t *savepoint);
/* Returns false if the set has no range. */
bool st_key_set_range(
    const struct st_key_set *s, struct str bounds[2], uint32_t *savepoint);
bool st_key_set_has(const struct st_key_set *s, uint64_t hash);
/* Returns whether the key is in the range, by the order of cl_key_cmp. */
bool st_key_set_covers(const struct st_key_set *s, struct str key);

#endif
