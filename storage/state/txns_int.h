/* What txns.c and txns_load.c share. */
#ifndef STORAGE_STATE_TXNS_INT_H
#define STORAGE_STATE_TXNS_INT_H

#include "storage/state/txns.h"

#define ST_TXNS_FORMAT 1 /* of decisions' and resolved ids' records */

struct st_txns {
	struct arena *arena;
	struct st_txns_conf conf;
	uint64_t taken; /* index: given to st_txns_take */
	uint64_t applied;
	struct list *buckets;
	size_t n_buckets, n_txns;
	struct list parts;
	struct list decisions;
	size_t n_unsettled; /* of these */
	struct list known;  /* resolved ones */
	cl_stamp next;      /* no resolved one is to be forgotten before */
	struct list spare;  /* struct st_tx, by chain */
};

/* What is known of the transaction, nothing at first. */
struct st_tx *st_txns_add(struct st_txns *t, const struct st_txn *id);
/* From a Prepare, a Decide and a Resolve. */
struct st_part *st_txns_add_part(struct st_txns *t, const struct st_entry *e);
void st_txns_add_decision(struct st_txns *t, const struct st_entry *e);
/* It is known to be resolved everywhere. */
void st_txns_settle(struct st_txns *t, struct st_decision *d);
void st_txns_note(struct st_txns *t, const struct st_entry *e);

#endif
