/* Sends the new rows of a node's bulk work: those of a rewrite or a restore,
 * and the entry rows of an index build. Each Raft group gets them in key order,
 * in proposals with write blocks. Nothing is atomic beyond one proposal. */
#ifndef STORAGE_TXN_INSERTS_H
#define STORAGE_TXN_INSERTS_H

#include "storage/runtime/node_int.h"

enum st_insert_outcome {
	ST_INSERT_PENDING,
	ST_INSERT_WRITTEN,
	ST_INSERT_EQUAL, /* its key already had this value */
	ST_INSERT_TAKEN  /* by another value, or by an earlier insert's key */
};

struct st_insert {
	struct str key, value; /* the whole key */
	struct str found;      /* the live row that had the key, or empty */
	void *owner;
	uint16_t group;
	enum st_insert_outcome outcome;
};

struct st_inserts {
	struct st_node *node;
	const struct cl_catalog *catalog;
	const struct cl_placement *placement;
	uint32_t table, version; /* groups refuse another schema version */
	enum cl_cond_kind cond;  /* of each key: absent, or vacant */
	cl_stamp as_of;          /* of that */
	cl_stamp after;          /* the writes get later timestamps */
	/* Transactions write these keys too. A key that one has locked counts
	 * as taken, and the sender limits its retries to each group. */
	bool shared;

	struct arena *arena; /* of the list, and of `found` */
	struct st_insert *list;
	uint32_t n, cap;
};

/* Adds a row of `t`, which is the table or one of its tables of entries. The
 * value is not copied. May run on an engine thread. */
struct st_insert *st_inserts_add(struct st_inserts *x, const struct cl_table *t,
    struct str pk, struct str value);
/* Writes the pending inserts, and yields. After an error, which is in `a`, any
 * that is still pending may have been written: 53100 for a full disk, and
 * otherwise 57P03. */
struct err *st_inserts_write(struct st_inserts *x, struct arena *a);

#endif
