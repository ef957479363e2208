/* Records a transaction's changes for the journal of logical replication
 * (doc/internals/logical-replication.md).
 *
 * The entries lie beside the write buffer, in a log that only grows. Its length
 * is a change *in* the buffer, so whatever cuts the buffer back to a mark also
 * shortens the log. COMMIT replaces that change by the record's pieces. */
#ifndef GATEWAY_TXN_CAPTURE_H
#define GATEWAY_TXN_CAPTURE_H

#include "base/spill.h"
#include "cluster/journal.h"
#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"

struct gw_capture {
	uint32_t database;
	/* The transaction has changed a table without recording it. It cannot
	 * commit once a slot relies on the journal. */
	bool missed;
	/* Row versions do not show all that it has done. It cannot commit once
	 * a slot relies on them. */
	bool beyond_versions;
	/* For overwrite.c. */
	bool has_blind_writes;
	uint32_t attempts;  /* to commit */
	uint32_t savepoint; /* of the row locks, before the first one; or 0 */
	/* For the record's head; may be set until COMMIT. */
	bool standalone;
	uint64_t xid;
	struct str origin;

	struct arena *arena; /* of the blocks; NULL before the first entry */
	struct spill spill;
	char **blocks;
	uint32_t n_blocks, cap_blocks;
	size_t first_size; /* the first block begins small */
	size_t paged_in;   /* bytes since the last eviction */
};
/* It is stored in the write buffer. */
struct gw_capture *gw_overlay_capture(struct gw_overlay *o);

/* Entries that become part of the transaction together. Nothing may cut the
 * buffer before gw_capture_end. */
struct gw_capturing {
	struct gw_stmt *stmt;
	struct gw_overlay *overlay;
	struct arena *scratch;
	struct gw_capture_length {
		uint64_t bytes, changes;
		uint64_t catalog; /* the version whose holds are recorded */
	} length;
	struct gw_capture *log;
};
/* Also records what the transaction's DDL has changed since the last entry. */
struct gw_capturing gw_capture_begin(struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, uint32_t database);
void gw_capture_add(struct gw_capturing *x, const struct cl_journal_entry *e);
void gw_capture_define(struct gw_capturing *x, enum cl_kind kind, uint32_t id,
    const struct cl_catalog *from);
/* `depth` is as in struct gw_row_change. The error is 53200. */
struct err *gw_capture_end(struct gw_capturing *x, uint16_t depth);

/* Notes a change that is not recorded. */
void gw_capture_miss(struct gw_overlay *o, uint32_t database);
/* `refusal` says why row versions cannot describe a change, or is NULL. Returns
 * it if a slot reads row versions, and otherwise sets beyond_versions. */
struct err *gw_capture_require(const struct gw_stmt *s, struct gw_overlay *o,
    uint32_t database, struct err *refusal);
/* cl_schema_duties for a commit of these rows. With beyond_versions, the result
 * makes a leader refuse the commit if it knows a newer slot without a journal.
 */
uint32_t gw_capture_duties(const struct cl_catalog *c,
    const struct gw_overlay_table *t, uint32_t below);
/* 40001 if the transaction has missed a change that a slot needs. */
struct err *gw_capture_check(
    const struct gw_stmt *s, struct arena *a, struct gw_overlay *o);
/* May change an entry, with memory from `a`, or clear *keep to omit it. */
typedef struct err *gw_capture_correction(
    void *arg, struct arena *a, struct cl_journal_entry *e, bool *keep);
/* For an attempt to commit: puts the pieces into the buffer, which the caller
 * cuts back. A small record joins a Raft group that is written anyway.
 * `correct` may be NULL; it sees the entries in order, and the log stays as it
 * is. */
struct err *gw_capture_store(struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, gw_capture_correction *correct, void *arg);

#endif
