/* The keys that a large transaction has locked, in less memory than a record
 * for each (doc/internals/locking.md). Nodes keep escalated locks in such sets,
 * and gateways the tokens of locks.
 *
 * A set keeps a 64-bit hash of each key that is added. When its owner has no
 * memory for that, it widens the set's one key range instead, which then also
 * covers keys that were never locked. No function here yields. */
#ifndef CLUSTER_KEY_SET_H
#define CLUSTER_KEY_SET_H

#include "base/arena.h"

/* The memory of one hash, with its share of the hash table. */
#define CL_KEY_SET_BYTES 32u

struct cl_key_set;

struct cl_hashed_key {
	uint64_t hash;
	uint64_t label; /* for the set's owner; 0 at first */
	uint32_t savepoint;
	uint32_t next; /* the set's own */
};

struct cl_key_set *cl_key_set_new(struct arena *parent);
void cl_key_set_free(struct cl_key_set *s);
struct arena *cl_key_set_arena(const struct cl_key_set *s);

/* Returns the label. A hash that the set has keeps the earlier savepoint. */
uint64_t *cl_key_set_add(
    struct cl_key_set *s, uint64_t hash, uint32_t savepoint);
void cl_key_set_widen(struct cl_key_set *s, struct str key, uint32_t savepoint);
/* Removes the hashes that were added at the savepoint or later. The range goes
 * only if it began then; otherwise it keeps its width. */
void cl_key_set_rollback(struct cl_key_set *s, uint32_t savepoint);

/* Returns the number of hashes. */
uint32_t cl_key_set_count(const struct cl_key_set *s);
/* Returns the key at a position below that number. */
const struct cl_hashed_key *cl_key_set_at(
    const struct cl_key_set *s, uint32_t position);
/* Returns NULL if the set lacks the hash. */
uint64_t *cl_key_set_label(const struct cl_key_set *s, uint64_t hash);
/* Returns false if the set has no range. */
bool cl_key_set_range(
    const struct cl_key_set *s, struct str bounds[2], uint32_t *savepoint);
bool cl_key_set_has(const struct cl_key_set *s, uint64_t hash);
/* Returns whether the key is in the range, by the order of cl_key_cmp. */
bool cl_key_set_covers(const struct cl_key_set *s, struct str key);

#endif
