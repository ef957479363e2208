/* What a running statement carries through the cluster side: its deadlines,
 * its cancel flag, its catalog, and the client session's operation ids. */
#ifndef GATEWAY_WORKER_STMT_H
#define GATEWAY_WORKER_STMT_H

#include "base/err.h"
#include "cluster/catalog.h"
#include "cluster/msg.h"

struct gw_command_event;
struct gw_lock_wait;
struct gw_object_locks;
struct gw_pending;
struct gw_route;
struct gw_rowlocks;
struct gw_snapshot;
struct gw_staged;
struct gw_temp;
struct gw_trace;
struct gw_view;
struct gw_worker;

/* Of one client session; gw_ops_init gives it its never reused id. */
struct gw_ops {
	uint8_t session[16];
	uint64_t sequence; /* the last one used */
	cl_stamp age;      /* of the last block: each has another one */
	/* At or above all that it has read or written; its commits go above. */
	cl_stamp seen;
	/* Its last parallel commit, and a bit for each of its groups that no
	 * read has told of it (kv/parallel.h). */
	struct cl_commit_notice last_commit;
	uint64_t unreported;
	/* The group in which the transaction of that age last waited for a row.
	 */
	struct gw_contended {
		cl_stamp age;
		uint32_t placement;
		uint16_t slot;
	} contended;
	bool waits_alone;     /* a statement outside a block is asking for a row
				 lock */
	bool changed_catalog; /* in the present transaction */
	/* The transaction's xmin, 0 until it is needed, and whether the rows
	 * that it writes record it (gateway/kv/xmin.h). */
	uint64_t xmin;
	bool stores_xmin;
	uint64_t last_xmin; /* that the session has chosen */
	/* Records DDL for event triggers (schema/journal.h); usually NULL. */
	struct gw_journal *journal;
	/* The extension whose script is running (schema/membership.h), or 0. */
	uint32_t extension;
	/* Of the statement that runs outside of blocks, once it needs them. */
	struct gw_rowlocks *locks;
	/* Of the statements that run speculatively (txn/guess.h), or NULL. */
	struct gw_guesses *guesses;
	/* Its table and advisory locks; NULL before the first one. */
	struct gw_object_locks *objects;
	/* Statistics of rows that only it sees; NULL without a session. */
	struct gw_own_statistics *statistics;
	struct sql_usage *usage; /* what it counts; NULL without a session */
	/* Hidden keys: a block, for up to GW_HIDDEN_BLOCK rows of one
	 * statement. */
	uint64_t block;
	uint32_t block_used, block_first;
	void (*notice)(void *arg, struct err *e); /* NULL: nobody listens */
	void *notice_arg;
	/* log_lock_waits (lock_wait.h); 0: off. The function gets notice_arg.
	 */
	uint64_t log_waits_after_us;
	void (*log_wait)(
	    void *arg, const struct gw_lock_wait *w, const char *event);
	/* What the session waits for, as pg_stat_activity names it ("Lock",
	 * "advisory"). String literals; NULL while it does not wait. */
	const char *wait_type, *wait_event;
	/* A node was lost during a scan of this table. Scans that begin before
	 * that time are suspect too, because the statement may restart. */
	uint32_t suspect_table;
	uint64_t suspect_until_us;
	/* The record that the session is to continue (task/stored.h), and the
	 * term in which it was abandoned; usually 0. */
	uint32_t resumed_task, resumed_term;
	/* Of the running ALTER TABLE (schema/validation.h); usually NULL. */
	struct gw_validation *validation;
	/* Unconfirmed sequence values (kv/assumed_draw.h); usually NULL. */
	struct gw_assumed_draw *assumed;
};
#define GW_HIDDEN_BLOCK 1000u

/* Of a group that has no majority. */
struct gw_away {
	uint32_t table; /* 0: not known */
	uint32_t placement;
	uint32_t members[CL_COPIES_MAX];
	uint32_t n, of; /* away, of so many; 0: there is no such group */
};

#define GW_AWAITED_MAX 8u

struct gw_stmt {
	struct gw_worker *worker;
	struct gw_ops *ops;
	/* What it was planned against; held by the caller until its end. */
	const struct cl_catalog *catalog;
	/* Monotonic. Until when the cluster must have done what it was asked
	 * last: never WORLD_FOREVER, never after end_us. */
	uint64_t deadline_us;
	uint64_t begun_us;
	uint64_t end_us; /* of the whole statement; WORLD_FOREVER: no limit */
	const bool *cancel; /* set by who cancels (who also cancels the
			     * fiber); may be NULL */
	size_t row_max;     /* row_size_max */
	uint32_t as_role;   /* whose rights count; 0: no check (superusers,
			     * internal work) */

	/* How its session sees the catalog, and the session's uncommitted
	 * schema changes. Both are NULL for work on the stored catalog. */
	struct gw_view *view;
	struct gw_pending *pending;
	/* What its catalog changes add to the event log, or NULL. */
	struct gw_command_event *event;
	struct gw_temp *temp; /* the session's temporary objects, or NULL */
	struct gw_rowlocks *locks; /* NULL: rows are not locked (yet) */
	/* In BEGIN ATOMIC, those of the block, which lock no rows; else NULL.
	 */
	struct gw_rowlocks *atomic_locks;
	bool alone; /* in no block: gw_rowlocks_of gives it some */
	uint64_t lock_timeout_us;        /* 0: none */
	enum cl_consistency consistency; /* of its reads */
	struct gw_snapshot
	    *snapshot;          /* NULL: all reads are of the newest rows */
	struct gw_trace *trace; /* NULL: nobody wants to know */
	/* Reads are of this transaction, which has prepared: its own writes are
	 * not seen, and 55P03 says that an older one is in the way. Or NULL. */
	const struct gw_staged *within;
	/* For gw_stmt_settle; NULL: there is nothing to settle. */
	struct err *(*settle)(struct gw_stmt *s, struct arena *a);

	struct gw_away away; /* why it was given up */
	uint64_t yield_us;   /* when long computing lets others run again */

	/* Out. */
	bool stale;   /* ended because the catalog moved on: prepare it again
		       * if nothing was applied */
	bool again;   /* ended because others changed its rows, with nothing
		       * applied: run it again */
	bool remains; /* failed, and has left definitions behind: it is not to
		       * be run again */
	uint64_t applied; /* rows surely written so far */

	/* The privileges of a statement that changes or locks rows; else NULL.
	 */
	const struct sql_need *needs;
	/* Its reads name their session, since one has met a barrier. */
	bool names_session;
	/* A ring of the tables whose barriers its reads have waited for. */
	uint32_t awaited[GW_AWAITED_MAX], n_awaited;
};

void gw_ops_init(struct gw_ops *ops, struct gw_worker *w);
/* Fills everything but row_max and cancel (reads are CL_QUORUM, without a
 * trace), and starts a new hidden-key block. `timeout_us` bounds the whole
 * statement, 0 = not at all. */
void gw_stmt_begin(struct gw_stmt *s, struct gw_worker *w, struct gw_ops *ops,
    const struct cl_catalog *catalog, uint64_t timeout_us);
/* The whole statement ends at that time, which is before its own. */
void gw_stmt_end_by(struct gw_stmt *s, uint64_t end_us);
/* The statement has got ahead: rows were written, a page came, the client took
 * or sent something. What comes next has all the time again that the gateway
 * allows, within the statement's own. */
void gw_stmt_progress(struct gw_stmt *s);
/* The time `us` from now, or the statement's deadline if that is earlier. */
uint64_t gw_stmt_within(const struct gw_stmt *s, uint64_t us);
/* Sends `e` with that severity to the client, if the statement has one. */
void gw_stmt_notice(
    const struct gw_stmt *s, enum err_severity severity, struct err *e);

/* Whether the newest known catalog has at least that feature level. */
bool gw_has_level(const struct gw_stmt *s, uint32_t level);
/* The level itself; 0 before the first catalog arrives. */
uint32_t gw_level(const struct gw_worker *w);

enum gw_refusal {
#define REFUSAL(name, feature, subject) GW_NEED_##name,
#include "gateway/worker/refusals.def"
#undef REFUSAL
};
/* Fails with 55000 below the row's level. `what` replaces its subject. */
struct err *gw_need_for(const struct gw_worker *w, struct arena *a,
    enum gw_refusal r, const char *what);
#define gw_need(w, a, r) gw_need_for(w, a, r, NULL)
/* Likewise for a level that comes from data, such as that of a backup. */
struct err *gw_need_level(const struct gw_worker *w, struct arena *a,
    uint32_t level, const char *what);

/* Below CL_FEATURE_TRANSACTIONAL_DDL, DDL in a block takes effect at once. This
 * first commits what the block has written. After an error the statement has
 * done nothing. */
struct err *gw_stmt_settle(struct gw_stmt *s, struct arena *a);

/* 57014 once it was cancelled or its deadline has passed, else NULL. */
struct err *gw_stmt_check(struct gw_stmt *s, struct arena *a);
/* For long computations, which count as progress: 57014 only after a cancel or
 * statement_timeout. It may yield to the worker's other fibers. */
struct err *gw_stmt_breathe(struct gw_stmt *s, struct arena *a);
struct err *gw_stmt_breathe_ev(void *stmt, struct arena *a); /* as a callback */
bool gw_stmt_cancelled(const struct gw_stmt *s);
/* 57P03 saying why the group or node could not be reached in time; 57014 when
 * the user cancelled, or that time was statement_timeout. */
struct err *gw_stmt_unreached(
    struct gw_stmt *s, struct arena *a, const char *why);
/* What went wrong at a node, as a sentence for a DETAIL, in `a`. Member 0: at
 * none. */
const char *gw_stmt_at_node(struct arena *a, uint32_t member, const char *why);
/* Before a pause: have most nodes of the group been away for a while? Then
 * gw_stmt_unreached names them, and there is nothing to wait for. `rounds`: how
 * often all of them were asked in vain. */
bool gw_stmt_away(struct gw_stmt *s, const struct gw_route *to, uint32_t table,
    unsigned rounds);
struct err *gw_stmt_away_error(struct gw_stmt *s, struct arena *a);
/* Waits before try number n (from 1) of something refused: false, at once, at
 * the deadline or when cancelled. */
bool gw_stmt_backoff(struct gw_stmt *s, unsigned n);
/* When try n+1 may start, for who waits by itself. */
uint64_t gw_stmt_retry_at(struct gw_stmt *s, unsigned n);

/* Whether the failed write may have been applied. `e` may be NULL. */
static inline bool
gw_is_unknown_outcome(const struct err *e)
{
	return err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN) ||
	       err_is(e, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN);
}

#endif
