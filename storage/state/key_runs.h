/* Lock escalation for large prepared parts (doc/internals/large-writes.md).
 *
 * A *run* stands for the keys that one part locks in one table. It keeps their
 * range and, while memory allows, a four-byte fingerprint of each key. A lookup
 * finds every key of the run. It also finds any other key in the range if the
 * run has no fingerprints, and about one in 10^8 of them if it has. Keys are in
 * the order of cl_key_cmp. No function here yields. */
#ifndef STORAGE_STATE_KEY_RUNS_H
#define STORAGE_STATE_KEY_RUNS_H

#include "base/arena.h"
#include "storage/state/entry.h"

struct st_lock_req;

/* How a run holds a key; a set of these bits. */
enum { ST_RUN_SHARED = 1, ST_RUN_EXCLUSIVE = 2, ST_RUN_WRITES = 4 };

struct st_key_run {
	struct str first, last;
	struct st_lock_req *req;
	uint32_t n_keys;
	unsigned holds; /* the union over its keys */
	bool fences;    /* it locks a key exclusively without writing it */
	/* Bucket b of the fingerprints is prints[starts[b] .. starts[b + 1]).
	 */
	uint32_t n_buckets; /* 0: the range stands for the keys */
	uint32_t *starts, *prints;
};

/* Builds the runs of a Prepare entry in `a`, and returns their number. Adds the
 * memory that they take to *bytes. */
uint32_t st_key_runs_of(struct arena *a, const struct st_entry *e,
    bool fingerprints, struct st_key_run **out, size_t *bytes);

/* The runs that hold locks in one group. */
struct st_key_run_index {
	struct st_indexed_key_run {
		const struct st_key_run *run;
		struct str reach; /* the greatest last key up to this item */
	} * items;                /* by first key */
	uint32_t n, cap;
};

void st_key_run_index_add(
    struct st_key_run_index *x, struct arena *a, const struct st_key_run *run);
void st_key_run_index_remove(
    struct st_key_run_index *x, const struct st_key_run *run);

/* A search for the runs that hold a key. */
struct st_key_run_search {
	const struct st_key_run_index *index;
	struct str key;
	uint64_t hash;
	uint32_t at;
	unsigned holds; /* how the run that was found last holds the key */
};

/* `hash` is XXH3_64bits of the key. */
struct st_key_run_search st_key_run_search(
    const struct st_key_run_index *x, struct str key, uint64_t hash);
/* Returns the next run that holds the key, or NULL. */
const struct st_key_run *st_key_run_next(struct st_key_run_search *s);

#endif
