/* What unique.c, who goes over rows, and claim.c, who commits, share. */
#ifndef STORAGE_INDEX_UNIQUE_INT_H
#define STORAGE_INDEX_UNIQUE_INT_H

#include "storage/index/unique.h"

/* Of one transaction: the more rows, the fewer messages and flushes for each;
 * and the longer others wait for them. */
#define ST_CLAIMS_MAX   1000u
#define ST_CLAIMS_BYTES (1u << 20)

/* A row of the table, and the row of the index' entries that it is to have. */
struct st_claim {
	struct str key; /* whole */
	cl_stamp stamp;
	struct str pk;
	uint16_t slot; /* of the entry */
	struct str entry_key, entry;
	struct val *vals; /* the entry's columns */
	bool done;
	cl_stamp taken; /* the entry that another row has */
};

struct st_claims {
	struct st_node *node;
	struct arena *arena;
	struct cl_catalog *catalog; /* pinned */
	const struct cl_table *table;
	const struct cl_index *def;
	struct st_gid gid;
	uint8_t session[16];
	uint64_t *sequence;
	struct st_claim *list; /* by key */
	uint32_t n;
	bool again; /* the batch before ended at the first one */
};

enum st_claimed {
	ST_CLAIMED,
	ST_CLAIM_AGAIN, /* a row is not what it was: those before it are done */
	ST_CLAIM_LATER, /* not now */
	ST_CLAIM_TAKEN  /* two rows have the value of the first that is not done
			 */
};

/* In a fiber. */
enum st_claimed st_claim_all(struct st_claims *c);

#endif
