/* The private state of sessions and portals. Other folders use context.h,
 * portal.h and nested.h instead; regress/lint/layers checks that. */
#ifndef GATEWAY_SESSION_SESSION_INT_H
#define GATEWAY_SESSION_SESSION_INT_H

#include "base/fiber.h"
#include "base/guard.h"
#include "expr/scalar/reg.h"
#include "gateway/session/cursor.h"
#include "gateway/session/nested.h"
#include "gateway/session/session.h"
#include "gateway/session/session_io.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/txn/overlay_source.h"
#include "gateway/txn/reads.h"
#include "gateway/txn/temp.h"

#define GW_SESSION_MAGIC 0x5e5510aeu

/* What output is gathered before it goes to the stream. */
#define GW_OUT_CHUNK (32u * 1024)
/* The named portals of a session. Some statements visit all of them. */
#define GW_PORTALS_MAX 1000u

/*  IDLE --BEGIN--> BLOCK --error--> FAILED
 *   ^----COMMIT, ROLLBACK----'         |
 *   ^----COMMIT (as ROLLBACK), ROLLBACK'   ROLLBACK TO: back to BLOCK */
enum gw_txn { GW_TXN_IDLE = 'I', GW_TXN_BLOCK = 'T', GW_TXN_FAILED = 'E' };

/* The protocol, cursor and transaction state of a portal. */
struct gw_portal_run {
	uint32_t refs;   /* its name's, or who made it; each FETCH from it */
	uint64_t number; /* in the order in which they were made */
	/* Its own or its block's, with a reference; or NULL (txn_snapshot.h).
	 */
	struct gw_snapshot *snapshot;
	/* While it runs: the portal that it runs inside, or NULL. */
	struct gw_portal *outer;
	uint16_t depth;              /* the length of that chain */
	struct gw_overlay_view view; /* the write buffer when it was opened */
	bool restartable; /* it runs to its end, and its rows can be taken back
			   */
	const struct gw_sink *sink; /* while it runs; NULL: the client */
	uint8_t restarts;           /* for a newer snapshot */
	/* The catalog when it first waited for a schema change, or NULL. */
	struct cl_catalog *before_wait;
	uint16_t *formats; /* result formats as bound */
	uint32_t n_formats;
	/* Where rows come from: this, `rows`, `inner`, or none. */
	struct sql_cursor *cursor;
	bool owns_inner;    /* EXECUTE, COPY TO */
	bool inner_limited; /* FETCH: at most inner_left more rows */
	uint64_t inner_left;
	bool inner_backward; /* FETCH: toward the first row */
	/* Rows are numbered from 1. Position 0 is before the first row, and
	 * taken + 1 after the last. */
	uint64_t position;
	uint64_t taken; /* from `cursor` or `rows` */
	bool exhausted; /* they have no more */
	enum gw_scroll scroll;
	struct gw_stored *stored; /* portal_rows.c; may be NULL */
	/* sql_prepared.row_keys of the row taken last, and their arena. */
	struct val *keys;
	struct arena *keys_arena;
	bool binary;   /* DECLARE ... BINARY */
	uint64_t sent; /* rows sent so far */
	/* Running time that pg_stat_statements has not counted yet. */
	uint64_t uncounted_us;
	bool untold; /* of a simple query: columns come before the rows */
	bool function_call; /* its row is sent as a FunctionCallResponse */
	bool opened;
	bool stepping;  /* its executor is computing a row */
	bool idle;      /* done, without any row */
	bool committed; /* it has, what its block had written before */
	bool at_gates; /* it has not begun, and is passing them (lock/uses.h) */
	bool met_change;      /* it has restarted for a schema change */
	bool settings_differ; /* from checked_settings */
	/* Outside of blocks: others were faster than all of it, since then. */
	uint64_t contended_us;
	uint64_t end_us; /* of all tries; 0: there was none yet */
	bool kept;       /* it reads what a transaction has not committed */
	bool hold;       /* DECLARE ... WITH HOLD: outlives its transaction */
	bool in_loop;    /* a FOR loop of PL/pgSQL is fetching from it */
	bool is_cursor;  /* made by DECLARE */
	/* gw_settings_digest, if its access to past rows depends on it; or 0.
	 */
	uint32_t checked_settings;
	struct gw_portal *next_suspended; /* see gw_nesting.suspended */
	bool no_predictions;              /* misprediction.h */
	bool keeps_definitions; /* its routines bind to its plan's catalog */
	bool redefined;         /* one of them has run DDL */
	bool call_spent; /* the present call has done what cannot be undone */
	/* For a restart with a new snapshot: gw_snapshot.begun_us of the first
	 * attempt, or 0. */
	uint64_t begun_us;
	/* Of the current run: its row limit or 0, and whether it opens the
	 * portal for reading forward. */
	uint64_t max_rows;
	bool fresh;
	uint64_t flushes; /* gw_session.flushes when that run began */
	/* What it shows of its snapshot's catalog, and when
	 * (txn/txn_definitions.h); NULL until that is needed. */
	struct cl_catalog *definitions;
	bool describing, dumping;
	/* See layout.h. The catalogs may be NULL. */
	bool follows_fields, raw_rows;
	const struct cl_catalog *params_layout, *key_layout;
	uint64_t considered; /* the catalog version that redefined.c saw last */
};

struct gw_savepoint {
	struct list link;
	struct arena *arena; /* its own */
	char name[64];
	bool stays;             /* gw_session.txn_stays, when it was set */
	bool read_only;         /* the transaction, then */
	uint32_t notifications; /* gw_notify_mark */
	struct gw_overlay_mark mark;
	const struct gw_setting_was *settings;
	uint64_t portals; /* gw_session.portals_made, when it was set */
	uint32_t locks;   /* gw_rowlocks_savepoint */
	uint32_t columns; /* gw_txn_columns.n */
	struct gw_schema_mark schema;
	uint64_t deferred; /* sql_deferred_mark */
	struct gw_temp_mark temp;
};

/* What a block brings along to open tables: in the overlay's arena. */
struct gw_txn_columns {
	struct sql_new_column *items;
	uint32_t n, cap;
	uint32_t recorded; /* the first so many are schema changes by now */
	uint64_t version;  /* changes with them, over all blocks */
	struct cl_catalog *with; /* the newest one, and them; or NULL */
	struct arena *own;       /* that holds it */
};

/* What a session knows of statements inside statements (nested.h). */
struct gw_nesting {
	struct gw_portal *portal;      /* the innermost one that runs */
	struct gw_activation *routine; /* likewise; both may be NULL */
	uint64_t statements;           /* nested ones that have run */
	uint64_t calls;                /* routines that have run */
	/* Of a statement outside a block that writes; else NULL. */
	struct sql_source *own_source;
	bool promoted; /* the block began for the statement that runs */
	/* The open queries of set-returning SQL functions, newest first. */
	struct gw_portal *suspended;
	struct gw_speculation *speculation; /* speculate.c; NULL at first */
	struct map *built_in; /* gw_nested_statements; NULL at first */
	/* misprediction.h: the depth of the routine whose caller has to
	 * restart, or 0; and whether a restart has ever been impossible. */
	uint32_t mispredicted;
	bool no_predictions;
	bool in_kept_call; /* see gw_kept_catalog */
};

struct gw_session {
	uint32_t magic;
	struct gw_worker *w;
	struct world *world;
	struct stream *stream;
	struct fiber *fiber;
	struct arena *arena;
	struct arena *msg_arena; /* the message being handled */
	struct arena *out_arena;
	/* What blocks keep. Portals refer to it, and are younger: when all goes
	 * at once, they go first. */
	struct arena *txn_arena;
	/* The message being received; its body is in msg_arena. */
	struct {
		bool open; /* the header is consumed, the body is incomplete */
		uint8_t type;
		size_t len;
		struct buf body;
		bool no_memory; /* the body is skipped for that reason */
	} in;
	struct buf out;
	uint64_t flushes; /* how often `out` was handed to the stream */
	bool broken;      /* the connection is gone */
	bool out_of_step; /* nothing more can be read: it ends, answered */

	uint64_t seed[2]; /* the state of random() after setseed() */
	struct gw_settings *settings;
	/* The block's three transaction_* parameters when it began. */
	char first_properties[3][sizeof "read uncommitted"];
	bool sets_config; /* outside a block: the statement has changed them */
	uint64_t uses;    /* how often USE was said */
	/* The statement being bound reads a relation that shows the catalog. */
	bool names_catalog;
	/* Until then such a statement does not ask the catalog leader. */
	uint64_t catalog_silent_us;
	struct gw_cancel *cancel; /* NULL before authentication */
	uint32_t pid, secret;
	struct gw_activity *activity; /* NULL before authentication */
	struct gw_notify *notify; /* NULL before the first LISTEN or NOTIFY */
	bool running;             /* a statement: a cancel is for it */
	struct gw_stmt *stmt;     /* that statement's; NULL between two */
	struct gw_trace *trace;   /* NULL before it was first wanted */
	struct sql_waits waits;   /* for EXPLAIN ANALYZE */
	bool times_waits;
	uint64_t statements_run;
	uint64_t blocks_ended;
	struct gw_nesting nesting;
	struct map *sequences;  /* id -> what this session was given of it */
	uint32_t last_sequence; /* lastval()'s; 0: none yet */
	/* Of the innermost running statement, or NULL (assumption.h). */
	struct gw_assumption *assumption;
	struct gw_ops ops; /* operation ids */
	/* The current role. identity.c recomputes these for each statement. */
	uint32_t role;
	struct str user;
	bool superuser;
	struct gw_identity *identity; /* NULL before authentication */
	struct gw_login *login;       /* session_auth.c */
	uint32_t database;
	struct str database_name;
	enum gw_txn txn;
	int64_t txn_start_us;
	bool txn_stays; /* it has changed what ROLLBACK does not undo */
	struct gw_overlay *overlay; /* what the block has written; else NULL */
	struct gw_reads *reads;     /* what it has read, if that matters */
	struct gw_snapshot *snapshot; /* of the whole block; or NULL */
	bool queried;                 /* since it began */
	struct gw_rowlocks *locks;    /* of a plain block */
	struct gw_txn_columns columns;
	struct sql_deferred *deferred; /* checks that wait for COMMIT */
	struct gw_pending *pending;
	struct gw_temp *temp;
	struct gw_types *types;
	struct gw_tid_handles *tids;
	struct gw_descriptors *descriptors; /* of large objects, or NULL */
	struct gw_txn_xid *xid; /* NULL before the first transaction id */
	struct gw_session_caches caches;
	const struct gw_pins *pins; /* BEGIN ATOMIC PARTITION; lives with it */
	bool atomic;                /* BEGIN ATOMIC: an error leaves it open */
	bool implicit;              /* nobody said BEGIN: txn_implicit.c */
	uint8_t txn_id[16];
	enum {
		GW_TXN_UNNAMED, /* nobody has asked for its id */
		GW_TXN_NAMED,
		GW_TXN_NAMED_PART /* and a first part of it is committed */
	} txn_named;
	struct list savepoints;
	uint32_t n_savepoints;

	bool skip_to_sync;
	struct map *statements;
	struct map *portals;
	uint64_t portals_made;
	struct gw_statement *unnamed;
	struct gw_portal *unnamed_portal;
	uint64_t transactions_ended; /* blocks, and statements outside them */
	/* transactions_ended + 1 when ids were last listed for reuse, if it was
	 * busy then; otherwise 0 (id_reuse.c). */
	uint64_t busy_at_listing;
	bool has_written; /* a statement that has ended (txn/txn_xid.h) */
	bool xmin_explained;
	struct gw_uses *relations;  /* that its transaction uses */
	struct gw_doom_watch *doom; /* NULL before its first read set */
	const struct gw_layout_scope *layout; /* the innermost, or NULL */
};

/* ---- session_io.c ---- */
enum gw_read { GW_READ_OK, GW_READ_GONE, GW_READ_IDLE, GW_READ_STOP };
/* The next message in s->msg_arena. An *err means a protocol violation that
 * ends the session. After GW_READ_IDLE or GW_READ_STOP in the middle of a
 * message, the next call continues with that message. */
enum gw_read gw_session_read(struct gw_session *s, uint64_t deadline_us,
    uint8_t *type, struct str *body, struct err **e);
/* Whether Sync is next, or comes after nothing but Close: waits for the client
 * to say so. An error when it went away or cancelled instead. */
struct err *gw_session_sync_next(struct gw_session *s, bool *yes);
void gw_session_error(struct gw_session *s, const struct err *e);
/* ParameterStatus for what changed. */
void gw_session_report(struct gw_session *s);
void gw_session_ready(struct gw_session *s);

/* Replaces text from the client by its UTF-8 form, in s->msg_arena. */
struct err *gw_session_decode(struct gw_session *s, struct str *text);

/* ---- session_cursors.c: sql_env.current_of ---- */
struct err *gw_session_current_of(void *arg, struct arena *a,
    const char *cursor, const struct cl_table *t, bool excludes_sharers,
    struct str *key);

/* ---- session_setting.c ---- */
/* Gives the expressions of a portal the present parameters. */
void gw_portal_load_settings(struct gw_portal *p);

/* ---- session_auth.c ---- */
/* From the first packet to the first ReadyForQuery; false ends the session. */
bool gw_session_startup(struct gw_session *s);

/* ---- session_stmt.c ---- */
/* 0A000 unless rows of `now` can be sent as those of `told`. */
struct err *gw_plan_check_columns(
    struct arena *a, const struct gw_plan *told, const struct gw_plan *now);
/* RowDescription or NoData. plan may be NULL. 22P05 for a column name that the
 * client's encoding cannot express. */
struct err *gw_session_describe_rows(struct gw_session *s,
    const struct gw_plan *plan, const uint16_t *formats, uint32_t n);

/* ---- session_sequence.c: what ex_env asks for; arg is the session ---- */
struct err *gw_session_sequence(
    void *arg, struct arena *a, struct ex_sequence *call);
struct err *gw_session_relation_id(
    void *arg, struct arena *a, struct str name, uint32_t *id);
struct str gw_session_relation_name(void *arg, struct arena *a, uint32_t id);
struct err *gw_session_serial(void *arg, struct arena *a, struct str table,
    struct str column, struct str *name);
void gw_session_sequences_discard(struct gw_session *s);

/* ---- session_types.c: user-defined types (expr/user_type.h) ---- */
/* Installs the hook for the calling fiber; lives as long as the session. */
struct gw_types *gw_types_new(struct gw_session *s);
/* Output functions cannot fail.  This returns the error of one that found no
 * label for an enum value since the last call. */
struct err *gw_types_check(struct gw_types *t, struct arena *a);
/* Frees what was kept for the expressions of the client's query. */
void gw_types_end_query(struct gw_types *t);

/* ---- session_names.c: lookups for the reg* types ---- */
/* The functions take a struct gw_session as their argument. */
extern const struct ex_names gw_session_names;

/* ---- session_prepare.c: interruptible binding ---- */
/* Binds `st` into p->prepared.  Can yield, and fails with 57014 on a cancel or
 * after statement_timeout, even if no statement is running yet. */
struct err *gw_session_prepare(struct gw_session *s, const struct sql_env *env,
    const struct gw_statement *st, struct gw_plan *p);
/* Runs fn(arg) in a guard, and is interrupted in the same way. */
struct err *gw_session_guarded(struct gw_session *s,
    const struct cl_catalog *catalog, struct guard g,
    struct err *(*fn)(void *arg), void *arg);
/* Makes the running statement of `s` interrupt the calling fiber's ambient
 * guards. NULL ends that. */
void gw_session_guard_fiber(struct gw_session *s);
/* gw_stmt_breathe for the running statement, if any, of the session `arg`. */
struct err *gw_session_breathe(void *arg, struct arena *a);

/* ---- mirror.c ---- */
/* Unix time up to which the witness that the gateway reads has everything; 0:
 * it reads none, or that cannot say. */
struct err *gw_session_mirrored(void *arg, struct arena *a, int64_t *upto_us);
/* Sets in_hot_standby by the cluster's role, unless a transaction is open. */
void gw_session_follow_role(struct gw_session *s);

/* ---- txn_status.c ---- */
struct err *gw_session_txn_id(void *arg, struct arena *a, uint8_t id[16]);
/* COMMIT is next: the outcome joins the writes only now, when nothing that is
 * undone can take it along any more. */
struct err *gw_txn_name_whole(struct gw_session *s, struct arena *a);
/* Only a first part is committed next; and that was done. */
struct err *gw_txn_name_part(struct gw_session *s, struct arena *a);
struct err *gw_txn_name_again(
    struct gw_session *s, struct gw_stmt *stmt, struct arena *a);
struct err *gw_session_txn_status(
    void *arg, struct arena *a, const uint8_t id[16], const char **out);

/* ---- session_placement.c ---- */
struct err *gw_session_placement(
    void *arg, struct arena *a, struct ex_placement *p);

/* ---- portal.c ---- */
/* Runs for at most max_rows rows (0: all), writing DataRows; *more when it
 * stopped at the limit. */
struct err *gw_portal_run(
    struct gw_session *s, struct gw_portal *p, uint64_t max_rows, bool *more);
/* What its end is called after a run that sent n rows. */
const char *gw_portal_tag(const struct gw_portal *p, uint64_t n);
/* Closes every portal but `keep` (may be NULL); held cursors only if `all`. */
void gw_session_drop_portals(
    struct gw_session *s, const struct gw_portal *keep, bool all);
/* Those with a name that were made after the first n of the session. */
void gw_session_drop_newer(
    struct gw_session *s, const struct gw_portal *keep, uint64_t n);

/* ---- session_query.c, session_ext.c ---- */
void gw_session_query(struct gw_session *s, struct str body);
void gw_session_extended(struct gw_session *s, uint8_t type, struct str body);
/* A statement begins: deadline and cancel; and ends. */
void gw_session_begin(struct gw_session *s, struct gw_portal *p);
void gw_session_end(struct gw_session *s);

/* ---- session_replication.c ---- */
/* Runs the text if the session and the text are those of a replication command.
 */
struct err *gw_session_replicate(
    struct gw_session *s, struct str text, bool *taken);

/* ---- txn.c ---- */
/* 25P02 unless this statement may run in a failed block. */
struct err *gw_txn_allow(
    struct gw_session *s, struct arena *a, const struct sql_stmt *stmt);
/* A statement has failed, in a block or not. In a fiber. */
void gw_txn_failed(struct gw_session *s);
/* Refuses what may not run in this transaction, before it does anything. */
struct err *gw_txn_may_run(
    struct gw_session *s, struct arena *a, const struct sql_stmt *stmt);
/* The write set before a statement, and back to it when the statement failed.
 */
struct gw_txn_mark {
	uint64_t blocks_ended;
	uint32_t notifications;
	struct gw_overlay *overlay; /* NULL: none is kept */
	struct gw_overlay_mark mark;
	uint32_t columns;
	struct gw_schema_mark schema;
	uint64_t deferred;
	struct gw_temp_mark temp;
};
/* A statement has ended with e. Outside of blocks so has its transaction, with
 * its temporary tables and schema changes. Returns the error for the client. */
struct err *gw_txn_statement_end(
    struct gw_session *s, struct gw_portal *p, struct err *e);
struct gw_txn_mark gw_txn_mark(struct gw_session *s);
void gw_txn_cut(struct gw_session *s, const struct gw_txn_mark *m);

/* ---- txn_columns.c ---- */
/* The first n are among the block's schema changes. */
void gw_txn_columns_recorded(struct gw_session *s, uint32_t n);
/* Back to the first n. */
void gw_txn_columns_cut(struct gw_session *s, uint32_t n);
/* The write set is about to be committed: all are to see them. Errors are those
 * of COMMIT. */
struct err *gw_txn_columns_commit(struct gw_session *s, struct gw_portal *p);
/* Before the overlay goes. */
void gw_txn_columns_end(struct gw_session *s);

/* ---- txn_modes.c ---- */
/* Sets it for that. 25001 when it is too late, and nothing was changed then. */
struct err *gw_txn_property(
    struct gw_session *s, struct arena *a, const char *name, const char *value);
/* What BEGIN and SET TRANSACTION list. */
struct err *gw_txn_modes(
    struct gw_session *s, struct arena *a, const struct sql_txn_modes *m);

/* ---- txn_implicit.c: transactions that nobody said BEGIN for ---- */
/* Before a statement of a simple query, which may be its only one. */
struct err *gw_txn_string(
    struct gw_session *s, const struct sql_stmt *stmt, bool alone);
/* Before an Execute: what a client sends up to Sync belongs together. It waits
 * for the client's next message. */
struct err *gw_txn_pipeline(struct gw_session *s, const struct sql_stmt *stmt);
/* The end of either, if one is under way: it is rolled back when e says what
 * went wrong, and committed otherwise. What to tell the client, in
 * s->msg_arena. */
struct err *gw_txn_implicit_end(struct gw_session *s, struct err *e);

/* ---- prepared.c ---- */
/* Parses the text of p's statement again, into the arena of st. */
struct err *gw_util_reparse(struct gw_portal *p, struct gw_statement *st);
void gw_session_deallocate_all(struct gw_session *s);

/* ---- portal_rows.c ---- */
/* Move a portal that has rows of its own by one row, and return that row; *vals
 * is NULL past either end. Only a portal that scrolls may move backward. */
struct err *gw_portal_forward(
    struct gw_portal *p, struct arena *row, struct val **vals);
struct err *gw_portal_backward(struct gw_portal *p, struct val **vals);
/* The sql_prepared.row_keys of its current row; NULL if it is on no row. */
struct err *gw_portal_current_keys(
    struct gw_portal *p, const struct val **keys);
/* Moves it to that position, or past its last row if it has fewer. */
struct err *gw_portal_seek(struct gw_portal *p, uint64_t position);
/* Reads what a portal that was opened has left, so that no later write shows in
 * it. What is large goes to disk. */
struct err *gw_portal_keep(struct gw_session *s, struct gw_portal *p);
/* The same for those of the transaction that is about to be committed by `now`:
 * cursors WITH HOLD, or all. */
struct err *gw_session_keep_rows(
    struct gw_session *s, struct gw_portal *now, bool all);
/* The portal has reached its row limit. As in PostgreSQL, that of EXECUTE takes
 * all its locks and has all its effects now. */
struct err *gw_portal_pause(struct gw_session *s, struct gw_portal *p);

#endif
