/* Sessions from the inside: shared by the session_*.c files. */
#ifndef GATEWAY_SESSION_SESSION_INT_H
#define GATEWAY_SESSION_SESSION_INT_H

#include "base/fiber.h"
#include "base/map.h"
#include "gateway/kv/source.h"
#include "gateway/schema/pending.h"
#include "gateway/session/session.h"
#include "gateway/session/session_charset.h"
#include "gateway/session/session_types.h"
#include "gateway/settings/settings.h"
#include "gateway/txn/overlay_source.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/worker.h"
#include "sql/sql.h"
#include "wire/msg.h"

#define GW_SESSION_MAGIC 0x5e5510aeu

/* What output is gathered before it goes to the stream. */
#define GW_OUT_CHUNK (32u * 1024)
/* Named statements and portals a session may keep. */
#define GW_STATEMENTS_MAX 10000u
#define GW_PORTALS_MAX    1000u
#define GW_SAVEPOINTS_MAX 1000u

/*  IDLE --BEGIN--> BLOCK --error--> FAILED
 *   ^----COMMIT, ROLLBACK----'         |
 *   ^----COMMIT (as ROLLBACK), ROLLBACK'   ROLLBACK TO: back to BLOCK */
enum gw_txn { GW_TXN_IDLE = 'I', GW_TXN_BLOCK = 'T', GW_TXN_FAILED = 'E' };

/* A statement bound against one catalog: shared by the statement and the
 * portals that run it. */
struct gw_plan {
	struct arena *arena;
	uint32_t refs;
	struct cl_catalog *catalog;
	uint64_t names_version;   /* of the session, when it was made */
	uint64_t columns_version; /* gw_txn_columns.version, likewise */
	struct sql_prepared *prepared;
	const struct sql_column_out *columns; /* NULL: returns no rows */
	uint32_t n_columns;
	bool reads_catalog;
};

/* A prepared statement: kept by its name, by portals, or by a simple query. */
struct gw_statement {
	struct arena *arena;
	uint32_t refs;
	const struct sql_stmt *stmt; /* NULL: an empty query */
	uint32_t *given;             /* parameter types the client named */
	uint32_t n_given;
	/* Those that it may have been told of: a later plan may want others. */
	uint32_t *told;
	struct gw_plan *plan; /* NULL before the first gw_statement_plan */
	/* EXPLAIN EXECUTE: the statement whose tree this one refers to. */
	struct gw_statement *explained;
	bool by_sql;     /* PREPARE, not Parse */
	bool for_cursor; /* the query of DECLARE */
	bool no_params;  /* of a simple query */
	int64_t prepared_us;
	/* Replaces sql_prepare, unless it is NULL. */
	struct err *(*prepare)(const struct gw_statement *st, struct arena *a,
	    const struct sql_env *env, struct sql_prepared **out);
	const void *prepare_arg;
	uint64_t query_id; /* for pg_stat_statements; 0: not computed yet */
};

/* Rows that a utility made all at once. */
struct gw_rows {
	struct arena *arena;
	uint32_t n_columns;
	struct val **rows;
	size_t n, cap;
};

/* Whether a cursor can move backward. */
enum gw_scroll {
	GW_SCROLL_NEVER,
	GW_SCROLL_IF_SMALL, /* declared with neither SCROLL nor NO SCROLL */
	GW_SCROLL_ALWAYS
};

struct gw_portal {
	struct arena *arena;
	uint32_t refs;   /* its name's, or who made it; each FETCH from it */
	uint64_t number; /* in the order in which they were made */
	struct gw_session *session;
	struct gw_statement *st;
	struct gw_plan *plan; /* NULL: an empty query */
	struct ex_env ex;
	uint32_t path[16];
	struct sql_env env;
	struct gw_stmt stmt;
	struct sql_source *source;
	/* Its own or its block's, with a reference; or NULL (txn_snapshot.h).
	 */
	struct gw_snapshot *snapshot;
	/* While it runs: the portal that it runs inside, or NULL. */
	struct gw_portal *outer;
	uint16_t depth;              /* the length of that chain */
	struct gw_overlay_view view; /* the write buffer when it was opened */
	bool restartable; /* it runs to its end, and its rows can be taken back
			   */
	uint8_t restarts; /* for a newer snapshot */
	/* The catalog when it first waited for a schema change, or NULL. */
	struct cl_catalog *before_wait;
	struct val *params;
	uint32_t n_params;
	uint16_t *formats; /* result formats as bound */
	uint32_t n_formats;
	/* Where rows come from: one of these, or none. */
	struct sql_cursor *cursor;
	struct gw_rows *rows;
	struct gw_portal *inner; /* its own, or (FETCH) the cursor's */
	bool owns_inner;         /* EXECUTE, COPY TO */
	bool inner_limited;      /* FETCH: at most inner_left more rows */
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
	bool opened;
	bool stepping; /* its executor is computing a row */
	bool done;
	bool failed;     /* it cannot be run any more */
	bool idle;       /* done, without any row */
	const char *tag; /* when done */
	bool spent; /* it has used up what a second run would need: its block,
		     * the data of a COPY, rows of a cursor */
	bool committed; /* it has, what its block had written before */
	/* Outside of blocks: others were faster than all of it, since then. */
	uint64_t contended_us;
	uint64_t end_us; /* of all tries; 0: there was none yet */
	bool kept;       /* it reads what a transaction has not committed */
	bool hold;       /* DECLARE ... WITH HOLD: outlives its transaction */
	bool in_loop;    /* a FOR loop of PL/pgSQL is fetching from it */
	bool is_cursor;  /* made by DECLARE */
	bool pauses;     /* other statements may run between its rows */
	struct gw_portal *next_suspended; /* see gw_nesting.suspended */
};

/* How far a block's schema changes have come. */
struct gw_schema_mark {
	uint32_t changes; /* gw_pending_mark */
	uint32_t columns; /* gw_txn_columns.recorded */
};

struct gw_savepoint {
	struct list link;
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
	struct gw_bodies *bodies; /* of SQL functions; NULL before the first */
	/* The open queries of set-returning SQL functions, newest first. */
	struct gw_portal *suspended;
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
	uint64_t statements_run;
	uint64_t blocks_ended;
	struct gw_nesting nesting;
	struct map *sequences;  /* id -> what this session was given of it */
	uint32_t last_sequence; /* lastval()'s; 0: none yet */
	struct gw_ops ops;      /* operation ids */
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
	struct gw_pl_state *plpgsql; /* NULL before the first PL/pgSQL call */
	const struct gw_pins *pins;  /* BEGIN ATOMIC PARTITION; lives with it */
	bool atomic;                 /* BEGIN ATOMIC: an error leaves it open */
	bool implicit;               /* nobody said BEGIN: txn_implicit.c */
	uint8_t txn_id[16];
	enum {
		GW_TXN_UNNAMED, /* nobody has asked for its id */
		GW_TXN_NAMED,
		GW_TXN_NAMED_PART /* and a first part of it is committed */
	} txn_named;
	struct list savepoints;
	struct list free_savepoints;
	uint32_t n_savepoints;

	bool skip_to_sync;
	struct map *statements;
	struct map *portals;
	uint64_t portals_made;
	struct gw_statement *unnamed;
	struct gw_portal *unnamed_portal;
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
/* Hands gathered output to the stream; waits for a slow client. */
void gw_session_flush(struct gw_session *s);
/* The same once GW_OUT_CHUNK has gathered: 57014 or 08006 when the client went
 * away or cancelled while it had to be waited for. What the client took is
 * progress of the statement. */
struct err *gw_session_push(struct gw_session *s, struct arena *a);
void gw_session_error(struct gw_session *s, const struct err *e);
void gw_session_notice(void *session, struct err *e); /* sql_env.notice */
/* A warning that is made in `a`. */
void gw_session_warn(struct gw_session *s, struct arena *a,
    const char *sqlstate, const char *message);
/* ParameterStatus for what changed. */
void gw_session_report(struct gw_session *s);
void gw_session_ready(struct gw_session *s);

/* The client's encoding; UTF-8 until the startup parameters are applied. */
const struct ex_charset *gw_session_charset(const struct gw_session *s);
/* Replaces text from the client by its UTF-8 form, in s->msg_arena. */
struct err *gw_session_decode(struct gw_session *s, struct str *text);

/* ---- session_cursors.c: sql_env.current_of ---- */
struct err *gw_session_current_of(void *arg, struct arena *a,
    const char *cursor, const struct cl_table *t, struct str *key);

/* ---- session_setting.c ---- */
/* As SHOW; NULL if there is no such parameter. */
const char *gw_session_show(
    const struct gw_session *s, struct arena *a, const char *name);
/* As SET; a NULL value is the default. */
struct err *gw_session_set(struct gw_session *s, struct arena *a,
    const char *name, const char *value, bool local);
/* ex_env.setting; arg is the session. */
struct err *gw_session_setting(
    void *arg, struct arena *a, struct ex_setting *call);
/* Gives the expressions of a portal the present parameters. */
void gw_portal_load_settings(struct gw_portal *p);
/* The same for the statement whose call has just changed some. */
void gw_session_settings_changed(struct gw_session *s);
/* Ends what set_config() began in a statement outside a block. */
void gw_session_settings_end(struct gw_session *s, bool succeeded);

/* ---- session_auth.c ---- */
/* From the first packet to the first ReadyForQuery; false ends the session. */
bool gw_session_startup(struct gw_session *s);

/* ---- session_stmt.c ---- */
/* sql_parse; a long text is parsed while other sessions run. */
struct err *gw_session_parse(struct gw_session *s, struct arena *a,
    struct str text, struct sql_stmt **stmts, size_t *n);
/* A statement with one reference, its text parsed into its own arena. */
struct gw_statement *gw_statement_new(struct gw_session *s);
void gw_statement_unref(struct gw_statement *st);
/* st->plan bound against the newest catalog, anew when that has changed. Does
 * nothing for an empty query. */
struct err *gw_statement_plan(
    struct gw_session *s, struct gw_statement *st, struct arena *a);
/* 0A000 unless rows of `now` can be sent as those of `told`. */
struct err *gw_plan_check_columns(
    struct arena *a, const struct gw_plan *told, const struct gw_plan *now);
/* e said, by a catalog of that version, that something does not exist: NULL
 * when there is a newer one, so that it is worth another try; else the error to
 * give, which is e unless the catalog could not be asked. */
struct err *gw_session_missing(
    struct gw_session *s, struct arena *a, struct err *e, uint64_t version);
/* Changes when names may mean other objects, apart from catalog changes. */
uint64_t gw_session_names_version(const struct gw_session *s);
struct gw_plan *gw_plan_ref(struct gw_plan *p);
void gw_plan_unref(struct gw_plan *p);
void gw_session_env(struct gw_session *s, const struct cl_catalog *c,
    struct ex_env *ex, uint32_t path[16], struct sql_env *env);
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

/* ---- mirror.c ---- */

/* Unix time up to which the witness that the gateway reads has everything; 0:
 * it reads none, or that cannot say. */
struct err *gw_session_mirrored(void *arg, struct arena *a, int64_t *upto_us);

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

/* ---- session_sequence.c ---- */
/* Values drawn ahead, of one sequence; and all that is known of any. */
void gw_session_sequence_forget(struct gw_session *s, uint32_t id);
void gw_session_sequences_discard(struct gw_session *s);

/* ---- portal.c ---- */
struct gw_portal *gw_portal_new(struct gw_session *s, struct gw_statement *st);
/* Gives up one reference; with the last one it goes. NULL is fine. */
void gw_portal_free(struct gw_portal *p);
/* The same for the inner one, if there is one. */
void gw_portal_drop_inner(struct gw_portal *p);
/* Gives p an inner portal of its own, not yet open. When that fails so that st
 * would be run again, p is. */
void gw_portal_add_inner(struct gw_portal *p, struct gw_statement *st);
/* Runs for at most max_rows rows (0: all), writing DataRows; *more when it
 * stopped at the limit. */
struct err *gw_portal_run(
    struct gw_session *s, struct gw_portal *p, uint64_t max_rows, bool *more);
/* Binds and starts it, without rows yet; and its next row, *vals NULL at the
 * end. */
struct err *gw_portal_open(struct gw_session *s, struct gw_portal *p);
struct err *gw_portal_next(
    struct gw_portal *p, struct arena *row, struct val **vals);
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

/* ---- txn.c ---- */
struct err *gw_txn_statement(struct gw_session *s, struct gw_portal *p);
/* 25P02 unless this statement may run in a failed block. */
struct err *gw_txn_allow(
    struct gw_session *s, struct arena *a, const struct sql_stmt *stmt);
/* A statement has failed, in a block or not. In a fiber. */
void gw_txn_failed(struct gw_session *s);
/* What a statement that runs outside of blocks only is called; or NULL. */
const char *gw_txn_runs_alone(const struct sql_stmt *stmt);
/* Refuses what may not run in this transaction, before it does anything. */
struct err *gw_txn_may_run(
    struct gw_session *s, struct arena *a, const struct sql_stmt *stmt);
/* Where a statement reads, and writes if it does. */
struct sql_source *gw_txn_source(
    struct gw_session *s, struct gw_portal *p, bool writes);
/* A utility begins. Below CL_LEVEL_QUERY, one that changes definitions is not
 * part of its block, and commits what the block has written just before it does
 * so. */
struct err *gw_txn_definition(struct gw_session *s, struct gw_portal *p);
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
/* What statements are planned with: the newest catalog, the columns that the
 * block has brought along, and temporary objects. The session's reference. */
struct cl_catalog *gw_txn_catalog(struct gw_session *s);
/* The new columns of a statement that is about to write: for all, or outside of
 * blocks at once. 54011. */
struct err *gw_txn_columns_add(
    struct gw_session *s, struct gw_portal *p, const struct sql_prepared *pr);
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
/* Is the parameter a property of the present transaction? */
bool gw_txn_is_property(const char *name);
/* Sets it for that. 25001 when it is too late, and nothing was changed then. */
struct err *gw_txn_property(
    struct gw_session *s, struct arena *a, const char *name, const char *value);
/* What BEGIN and SET TRANSACTION list. */
struct err *gw_txn_modes(
    struct gw_session *s, struct arena *a, const struct sql_txn_modes *m);
/* SET TRANSACTION, SET SESSION CHARACTERISTICS. */
struct err *gw_txn_set(struct gw_session *s, struct gw_portal *p);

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

/* ---- util_options.c ---- */

struct gw_placing;
/* 22023, at the option. */
struct err *gw_option_error(
    struct arena *a, const struct sql_option *o, const char *text);
struct err *gw_option_unknown(struct arena *a, const struct sql_option *o);
/* The names of a list: (a, b), ['a', 'b'], or 'a,b'. */
struct err *gw_option_names(struct arena *a, const struct sql_option *o,
    const char ***out, uint32_t *n);
struct err *gw_option_replication(
    struct arena *a, const struct sql_option *o, uint32_t *out);
/* One that a table may have, now and later: where it is, or nothing that is
 * looked at. */
struct err *gw_table_option(
    struct arena *a, const struct sql_option *o, struct gw_placing *place);

/* ---- util*.c: each runs one utility and sets p->tag or p->rows ---- */
struct err *gw_utility(struct gw_session *s, struct gw_portal *p);
void gw_util_notice(struct gw_portal *p, const char *sqlstate, const char *fmt,
    ...) __attribute__((format(printf, 3, 4)));
/* The relation that a statement is to change; *out NULL: it is not there, which
 * was said and is fine. */
struct err *gw_util_find(struct gw_portal *p, const struct sql_name *n,
    bool if_exists, const struct cl_object **out);
struct err *gw_util_not_yet(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_table(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_object(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_role(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_sequence(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_index(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_alter(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_truncate(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_vacuum(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_set_constraints(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_rename(struct gw_session *s, struct gw_portal *p);
/* TABLESPACE x; USING x of what is a TABLE or an INDEX; COMPRESSION x of a
 * column. NULL: nothing was said. */
struct err *gw_check_tablespace(struct arena *a, const char *name);
struct err *gw_check_method(
    struct arena *a, const char *name, const char *type);
/* WITH (...) and TABLESPACE of an index, or of a key. */
struct err *gw_check_index(
    struct arena *a, const struct sql_options *o, const char *tablespace);
/* What follows the columns of UNIQUE and PRIMARY KEY. */
struct err *gw_check_key(struct arena *a, const struct sql_constraint *c);
/* UNIQUE as written, for one column that it stands with, or (NULL) for those
 * that it names. */
struct gw_table_def;
struct gw_unique_def;
struct err *gw_unique_read(struct arena *a, const struct sql_constraint *c,
    const char *column, struct gw_unique_def *out);
/* Adds u to t->uniques, which `list` is, unless it says what another or the
 * primary key says: then only its name is taken over. */
void gw_uniques_add(struct gw_table_def *t, struct gw_unique_def *list,
    const struct gw_unique_def *u);
struct gw_foreign_def;
/* FOREIGN KEY as written; `made`: the table that is being made, or NULL. */
struct gw_made_name {
	const char *name;
	uint32_t schema;
};
struct err *gw_foreign_read(struct gw_portal *p, const struct sql_constraint *c,
    const char *column, const struct gw_made_name *made,
    struct gw_foreign_def *out);
struct err *gw_util_set(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_show(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_list(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_reclaim(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_cluster(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_node(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_repair(struct gw_session *s, struct gw_portal *p);
const struct sql_column_out *gw_repair_columns(uint32_t *n);
const struct sql_column_out *gw_reclaim_columns(uint32_t *n);
const struct sql_column_out *gw_list_columns(
    const struct sql_stmt *stmt, uint32_t *n);
struct err *gw_util_prepared(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_cursor(struct gw_session *s, struct gw_portal *p);
/* Parses the text of p's statement again, into the arena of st. */
struct err *gw_util_reparse(struct gw_portal *p, struct gw_statement *st);
/* The statement whose rows EXECUTE or FETCH gives, or NULL. */
struct gw_statement *gw_util_behind(
    struct gw_session *s, const struct sql_stmt *stmt);
void gw_session_deallocate_all(struct gw_session *s);
struct err *gw_util_copy(struct gw_session *s, struct gw_portal *p);

/* Refused in a read-only transaction. */
bool gw_utility_writes(const struct sql_stmt *stmt);
/* Columns of utilities that return rows; NULL for the others. */
const struct sql_column_out *gw_utility_columns(struct gw_session *s,
    const struct sql_stmt *stmt, struct arena *a, uint32_t *n);
struct gw_rows *gw_rows_new(struct arena *a, uint32_t n_columns);
struct val *gw_rows_add(struct gw_rows *r);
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

#endif
