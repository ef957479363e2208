/* A known commit is one that a leader has heard of before its log has the
 * Decide or the Resolve (doc/internals/commit.md#known-commits). Reads by key
 * then take their rows from the prepared part, whose keys stay locked.
 *
 * Only an outcome that may be acknowledged is reported, so the knowledge holds
 * in every term. Without it, a request waits. No function here yields. */
#ifndef STORAGE_TXN_KNOWN_H
#define STORAGE_TXN_KNOWN_H

#include "storage/serving/serving.h"
#include "storage/state/txns.h"

/* The version that a known commit gives to one point of a read. */
struct st_known_row {
	cl_stamp committed; /* 0: the point has none */
	struct str value;   /* empty: the row is deleted */
	bool displaces;     /* the key has not kept the stored row */
};

/* Notes the commit at the transaction's part, and wakes its readers. `g` may be
 * NULL. */
void st_known_note(
    struct st_group *g, const struct st_txn *txn, cl_stamp committed);
/* Takes the commits that a gateway's request reports. */
void st_known_take(
    struct st_node *n, const struct cl_commit_notice *commits, uint32_t count);

/* Returns whether the read need not wait for a part that writes the key of its
 * point `i`. If it has to see that write, the row goes to on->known. */
bool st_known_passes(
    struct st_serving *on, uint32_t i, struct str key, struct st_part *p);
/* In an engine job: whether the read returns `row` instead of a stored version.
 * Sets row->displaces. */
bool st_known_is_newest(
    struct kv *kv, struct str key, struct st_known_row *row);

#endif
