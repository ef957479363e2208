/* Shared by the parts of the unique backfill: unique.c schedules batches,
 * batch.c reads their rows, unique_sort.c sorts those of a large table, load.c
 * writes their entries in bulk, and claim.c commits the rest in transactions.
 */
#ifndef STORAGE_INDEX_UNIQUE_INT_H
#define STORAGE_INDEX_UNIQUE_INT_H

#include "cluster/shards.h"
#include "storage/index/unique.h"

/* Limits of one batch. Its cost is mostly per shard and not per row, but
 * writers of its entries wait for it. */
#define ST_CLAIMS_MAX       16384u
#define ST_CLAIMS_BYTES     (1u << 20)
#define ST_CLAIMS_BYTES_MIN 512u
/* Of a batch that is one proposal or one transaction. */
#define ST_CLAIMS_AT_ONCE 8192u

/* A row of the table, and the entry row that it needs. */
struct st_claim {
	struct str key; /* whole */
	cl_stamp stamp;
	struct str pk;
	uint16_t row_slot;
	uint16_t slot; /* of the entry */
	struct str entry_key, entry;
	bool done;
	bool left; /* it counts as done, but a sweep has to take its row */
	bool unanswered; /* its load got no answer about it */
	cl_stamp taken;  /* the entry that another row has */
};

/* The rows of one shard in a batch. Keys are whole. */
struct st_span {
	uint16_t slot;
	struct str after;  /* in: the last row that is done; empty: none */
	struct str loaded; /* in: up to here only written rows are read */
	struct str upto;   /* the last row that was read; empty: none */
	uint32_t first, n; /* its claims */
	bool end;          /* the shard has no further row */
};

struct st_claims {
	struct st_node *node;
	struct arena *arena;        /* a root */
	struct cl_catalog *catalog; /* pinned */
	const struct cl_table *table;
	const struct cl_index *def;
	const struct cl_placement *placement;
	const uint8_t *session; /* 16 bytes */
	uint64_t *sequence;
	struct st_span *spans;
	uint32_t n_spans;
	uint32_t rows_max;     /* to read */
	struct st_claim *list; /* by span and key */
	uint32_t n;
	/* By the entry's shard and key; NULL after the load. */
	struct st_claim **sorted;
	/* If it is set, it gets each claim that is read in place of `list`. The
	 * claim has views and no `slot`, and an empty `entry` if that would
	 * have only the owner. */
	void (*take)(void *arg, const struct st_claim *k);
	void *take_arg;
	struct st_written *written; /* for `loaded` of the spans */
	/* A write that the batch has not seen commits above this stamp. */
	cl_stamp as_of;
	bool loads;     /* st_claims_load may be used */
	bool cut;       /* out: the batch ends before a duplicate */
	bool locked;    /* out: a transaction has locked table rows */
	struct str why; /* the row after the last claim has no valid key */
	/* Out: the batch ends before this row, which lacks chunks of an indexed
	 * value. The key is empty if there is no such row. */
	struct st_incomplete {
		struct str key; /* whole */
		cl_stamp stamp;
		uint16_t slot;
	} incomplete;
	bool again;   /* the previous batch stopped at the first claim */
	bool resumed; /* in and out: some entries probably exist already */
};

/* The slot field at which a group's rows of the table begin. */
static inline uint16_t
st_claims_key_slot(const struct st_claims *c, uint16_t group)
{
	if (c->table->ordered)
		return CL_SLOT_ORDERED;
	return c->placement->ranged ? CL_SLOT_INTERLEAVED : group;
}

/* The limit of a batch follows the size of a page, which the simulator varies.
 */
static inline size_t
st_claims_bytes_max(const struct st_claims *c)
{
	size_t page = c->node->conf.resync_page;

	return page > ST_CLAIMS_BYTES       ? ST_CLAIMS_BYTES
	       : page < ST_CLAIMS_BYTES_MIN ? ST_CLAIMS_BYTES_MIN
					    : page;
}

/* In a job: fills the spans, and passes their claims to `take`. */
void st_claims_collect(struct kv *kv, struct st_claims *c);
/* Appends the entry row that has only its owner. */
void st_claim_put_entry(
    struct buf *b, const struct cl_index *def, struct str pk);
/* In a fiber: fills the spans and `list`. Returns false if the read failed. */
bool st_claims_read(struct st_claims *c);

/* In a fiber: writes the entries whose keys are vacant, and marks the claims as
 * done that then have their entries. */
void st_claims_load(struct st_claims *c);

enum st_claimed {
	ST_CLAIMED,
	ST_CLAIM_AGAIN, /* the first row that is not done has changed */
	ST_CLAIM_LATER, /* a group is unavailable, or that row is locked */
	ST_CLAIM_TAKEN  /* that row has the value of another one */
};

/* In a fiber: commits the entries in the order of `list`. */
enum st_claimed st_claim_all(struct st_claims *c);

/* In a fiber: marks the claims as done whose entries exist, as far as nearby
 * replicas know. Returns whether it found any. */
bool st_claims_lookup(struct st_claims *c);
/* Whether `entry`, a stored entry row, names the claim's row as its owner. */
bool st_claim_owns(
    struct st_claims *c, const struct st_claim *k, struct str entry);
/* Marks the claim as done if it owns `entry`, which may be empty, and returns
 * whether it does. */
bool st_claim_found(struct st_claims *c, struct st_claim *k, struct str entry);
/* Whether a lockable hold keeps all writers out of the table. The holders of
 * its row locks may be waiting for that hold, so the backfill must pass them.
 */
bool st_claims_pass_locks(const struct st_claims *c);

#endif
