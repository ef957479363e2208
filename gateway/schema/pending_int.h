/* What the pending*.c files share. */
#ifndef GATEWAY_SCHEMA_PENDING_INT_H
#define GATEWAY_SCHEMA_PENDING_INT_H

#include "cluster/pending.h"
#include "gateway/schema/ddl.h"
#include "gateway/schema/pending.h"
#include "gateway/worker/view.h"

/* How long a session tries to store one entry that cleans up. */
#define GW_CHORE_US 10000000u

/* What a change replaced, for ROLLBACK TO. */
struct gw_undo {
	uint32_t id;
	struct str hold; /* the record's earlier body; empty: there was none */
};

struct gw_pending {
	struct gw_worker *worker;
	struct arena *arena;
	struct gw_ops *ops;
	struct gw_view *view; /* its `txn` is the id of the CL_PENDING record */
	uint32_t database;
	struct gw_overlay *block; /* NULL outside blocks */
	struct gw_reads *reads;   /* of a serializable block */
	uint64_t writers_us;      /* gw_pending_wait_for_writers */
	enum gw_ddl_manner manner;
	bool stays_local; /* gw_pending_stay_local */
	bool drop_unreachable;
	bool begun;      /* by gw_pending_begin */
	bool identified; /* `outcome` is set and locked */
	uint8_t outcome[16];
	bool proposed;    /* the catalog may have a record of it */
	bool announced;   /* by gw_pending_announce */
	bool reserved;    /* by gw_pending_reserve, unless it was revoked */
	bool doomed;      /* the catalog may differ from what `undo` says */
	bool by_rows;     /* the commit of its rows decides it */
	bool moved;       /* gw_pending_has_moved */
	bool registering; /* gw_pending_register is running */
	bool loads;       /* gw_pending_note_load */
	bool drops_first; /* gw_pending_drop_first */
	struct arena *undo_arena;
	struct gw_undo *undo;
	uint32_t n_undo, undo_cap;
	struct gw_queued_event *events; /* event_log.c; in undo_arena */
	uint32_t n_events, events_cap;
	struct map *drained; /* table ids, see pending_read.h; may be NULL */
	struct gw_locked_table *locked; /* locked_read.c; in undo_arena */
	bool is_exclusive, is_strict;   /* gw_exclusive_enter */
	/* change_locks.c */
	bool asks_workers, may_harm_readers;
	bool out_of_patience;         /* skaidb.ddl_wait has ended a wait */
	struct gw_gate *gate;         /* of COMMIT, or NULL */
	struct gw_gate *lasting_gate; /* or NULL */

	struct gw_rebind *rebind; /* gw_rebind_enter */
	uint32_t
	    changes; /* counts the session's, except of temporary objects */
	/* A direct load is replacing its table; it has done so. */
	bool begins_load, has_loaded;
};

/* ---- pending.c ---- */

/* A statement for cleaning up, with time of its own and no cancel. */
struct gw_chore {
	struct gw_stmt stmt;
	struct arena *arena;
	bool cancelled;
};
void gw_chore_begin(struct gw_chore *c, struct gw_worker *w, struct gw_ops *ops,
    uint64_t timeout_us);
void gw_chore_end(struct gw_chore *c);
/* A copy of the statement that changes the stored catalog directly. */
struct gw_stmt gw_stmt_without_view(const struct gw_stmt *s);
struct err *gw_pending_lost(struct arena *a); /* 40001 */
/* Whether its record is undecided, and no other gateway has adopted it. */
bool gw_pending_is_own(const struct gw_pending *p, const struct cl_catalog *c);
/* After a change from one stored catalog to the next: the rows that the block
 * has written are now written with the new versions of their tables. */
void gw_pending_follow(struct gw_pending *p, const struct gw_undo *changed,
    uint32_t n, const struct cl_catalog *from, struct cl_catalog *to);

/* ---- pending_record.c ---- */

/* Marks the transaction's record as concurrent, or stores one without holds
 * until the statement ends. Writers without row locks then register with a
 * node, and this waits until they have. */
struct err *gw_pending_announce(struct gw_stmt *s, struct arena *a);
/* Marks the transaction's record as committing. */
struct err *gw_pending_seal(struct gw_stmt *s, struct arena *a);
/* Reserves the catalog: other DDL waits, so that a change stays valid while
 * several entries store it. */
struct err *gw_pending_reserve(struct gw_stmt *s, struct arena *a);
/* Ends the reservation, if `p` is not NULL and has one. */
void gw_pending_unreserve(struct gw_pending *p);
/* Returns the record that has reserved the catalog, or NULL. *own: it is that
 * of `p`, which may be NULL. */
const struct cl_object *gw_reservation(
    const struct cl_catalog *c, const struct gw_pending *p, bool *own);
/* Waits until the reservation ends, and revokes it if it makes no progress. */
struct err *gw_reservation_await(struct gw_stmt *s, struct arena *a);

/* ---- pending_finish.c ---- */

/* Takes the stored holds back to a mark. Returns false if that has failed,
 * perhaps half way. */
bool gw_pending_undo(struct gw_pending *p, uint32_t mark);
/* Publishes or undoes a transaction in one entry, unless it is decided already.
 * *found: it still had a record, and has this decision. A large transaction
 * keeps its record and holds for gw_pending_release. */
struct err *gw_pending_finish(struct gw_stmt *s, struct arena *a,
    const uint8_t outcome[16], bool committed, bool *found);
/* The same for the session's own transaction, which is committed. */
struct err *gw_pending_publish(const struct gw_pending *p, struct gw_stmt *s,
    struct arena *a, bool *found);
/* Releases the holds of a decided transaction in batches. A sweeper continues
 * after a failure. With `yields`, it also stops when it loses a race. */
void gw_pending_release(struct gw_worker *w, struct gw_ops *ops,
    const uint8_t outcome[16], bool yields);

/* ---- pending_index.c ---- */

/* Whether the block may have written or locked rows of the table, or relies on
 * their timestamps, which a backfill by the nodes would change. */
bool gw_pending_uses_rows(const struct gw_stmt *s, uint32_t table);
/* Brings the block's write set into line with an index that it has created.
 * The caller has waited for the writes of other sessions. */
struct err *gw_pending_index_fill(
    struct gw_stmt *s, struct arena *a, uint32_t index);

#endif
