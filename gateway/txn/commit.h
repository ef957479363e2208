/* COMMIT of a transaction's write set. */
#ifndef GATEWAY_TXN_COMMIT_H
#define GATEWAY_TXN_COMMIT_H

#include "gateway/kv/transact.h"
#include "gateway/txn/overlay.h"
#include "gateway/txn/reads.h"
#include "sql/sql.h"

/* What one group is to do: its conditions and writes, by placement and slot. */
struct gw_commit_part {
	struct gw_part msg;
	/* Of the row conditions, in their order; those of schemas come first.
	 */
	const struct gw_row_change **asked;
	/* Those name these tables. */
	const struct gw_overlay_table **tables;
	uint32_t n_schemas;
	/* Keys that go and that foreign keys refer to: locked first. */
	struct cl_write *fenced;
	uint32_t n_fenced;
	bool relies; /* on rows that have to be there */
};
struct gw_commit {
	struct gw_stmt *stmt;
	const struct sql_env *env;
	struct gw_overlay_view rows;  /* as the transaction sees them */
	struct gw_overlay_view view;  /* as they are stored (chunking.h) */
	bool large;                   /* the parts are of one slice (large.h) */
	struct gw_commit_part *parts; /* of one group each */
	size_t n;
	struct gw_fence *fence;
	size_t samples; /* that must not replace others (series_write.h) */
	/* By the caller: what is to be looked at again; or NULL. */
	struct gw_reads *reads;
	/* Those reads as a precondition of the only part; or without a key. */
	struct cl_cond unchanged;
	struct gw_reads *read_set; /* however it is validated; or NULL */
	/* Set by a run without an error that applied nothing, because a table
	 * has moved to other groups, a row has other chunks, a taken value has
	 * been freed, or the reads need another validation. The caller must
	 * rebuild the parts. */
	bool moved;
	uint32_t entry_tables; /* `view` has the rows of those born before */
	uint64_t sent_seq; /* gw_commit_share leaves out the changes up to it */
	struct gw_early_watch *watches; /* kv/watch.h; may be NULL */
	/* By the caller of gw_commit_statement: a locked row that it does not
	 * wait for counts as a lost race, after which it takes row locks. */
	enum gw_patience patience;
};

/* Shares the write set out over the groups that the newest catalog names, in
 * `a`. 57P03 when it knows none for a row. */
struct err *gw_commit_parts(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, struct gw_overlay_view v, struct gw_commit *out);

/* The same for a transaction with a read set, which is to hold at its commit.
 * That may add preconditions to the overlay. 40001 if it cannot hold. */
struct err *gw_commit_parts_reading(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, struct gw_overlay *o, struct gw_reads *reads,
    struct gw_commit *out);

/* For large.c and stream.c: replaces c's parts by those of the changes with
 * ranks in [first, end); and describes c's parts as an operation. */
struct err *gw_commit_share(struct gw_stmt *s, struct arena *a, size_t first,
    size_t end, struct gw_commit *c);
struct gw_transact gw_commit_transact(const struct gw_stmt *s, struct arena *a,
    struct gw_commit *c, const char *unknown_sqlstate);

/* The age by which nodes know the transaction's row locks; 0: it has none. */
cl_stamp gw_commit_age(const struct gw_stmt *s);

/* 40001: surely nothing was applied, and another try is worth it. detail may be
 * NULL. */
struct err *gw_commit_retry(
    struct arena *a, const char *why, const char *detail);

/* 08007, with the detail of the error that left the outcome unknown. */
struct err *gw_commit_unknown(struct arena *a, const struct err *e);

/* Carries the parts out, all or nothing, whatever their size. *open: nothing
 * was sent, and the transaction may go on. Errors: 23505 or 40001 when a
 * condition is false, 40001 when it surely was not applied for want of a
 * leader, or for other transactions; 08007 when nobody knows. */
struct err *gw_commit_run(
    struct gw_stmt *s, struct arena *a, struct gw_commit *c, bool *open);

/* The same for a statement that is a transaction by itself. *lost: nothing was
 * applied, since a row is not what the statement saw; it may look again. Errors
 * are those of a statement: 23505, 40003 when nobody knows, 57P03. */
struct err *gw_commit_statement(
    struct gw_stmt *s, struct arena *a, struct gw_commit *c, bool *lost);
#define GW_BIT_BY_BIT_HINT                                                     \
	"Use SET skaidb.statement_atomicity = off to apply the statement "     \
	"non-atomically, in batches."

#endif
