/* What commands, routines and system views may ask of the session that runs
 * them. The session itself is private to this folder. */
#ifndef GATEWAY_SESSION_CONTEXT_H
#define GATEWAY_SESSION_CONTEXT_H

#include "base/map.h"
#include "gateway/settings/settings.h"
#include "gateway/worker/stmt.h"
#include "gateway/worker/worker.h"
#include "sql/sql.h"

struct gw_session;

/* The session that is the argument of an ex_env. */
struct gw_session *gw_session_of(void *arg);
struct gw_worker *gw_session_worker(const struct gw_session *s);
struct gw_settings *gw_session_settings(const struct gw_session *s);
/* The running statement; NULL between two. */
struct gw_stmt *gw_session_stmt(const struct gw_session *s);

/* The next two are copies, which any nested statement can outdate. */
struct gw_session_info {
	uint32_t pid, role, database; /* `role` is the current role */
	struct str user, database_name;
	bool superuser, disconnected;
	bool applies; /* it works for a subscription */
	uint64_t statements_run;
	const struct stream *stream;
	const struct map *prepared; /* struct gw_statement by name */
};
struct gw_session_info gw_session_info(const struct gw_session *s);

struct gw_txn_info {
	bool in_block, atomic;
	struct gw_overlay *overlay;   /* the block's write buffer, or NULL */
	struct gw_snapshot *snapshot; /* of the whole block, or NULL */
	struct gw_temp *temp;
};
struct gw_txn_info gw_txn_info(const struct gw_session *s);
/* Returns the write buffer of the running statement, which has its source. NULL
 * if the transaction's rules do not let it bypass that buffer. */
struct gw_overlay *gw_txn_load_buffer(const struct gw_session *s);
/* 25001 unless the running statement is a transaction by itself. */
struct err *gw_txn_require_none(
    const struct gw_session *s, struct arena *a, const char *what);

/* State that other folders create in `arena` on first use. */
struct gw_session_caches {
	struct arena *arena; /* lives as long as the session */
	struct gw_pl_state *plpgsql;
	struct gw_bodies *bodies;     /* of SQL functions */
	struct gw_slot_use *slots;    /* its temporary replication slots */
	struct gw_snapshot *exported; /* by its newest slot; or NULL */
	struct gw_lsn_readings *lsns; /* for lag queries; or NULL */
};
struct gw_session_caches *gw_session_caches(struct gw_session *s);

/* What statements are planned with: the newest catalog, the columns that the
 * block has brought along, and temporary objects. The session's reference. */
struct cl_catalog *gw_txn_catalog(struct gw_session *s);
/* That of the running statement, or else gw_txn_catalog. */
const struct cl_catalog *gw_session_catalog(struct gw_session *s);
/* Notes that the statement being bound reads a system catalog. */
void gw_session_reads_catalog(struct gw_session *s);
/* Changes when names may mean other objects, apart from catalog changes. */
uint64_t gw_session_names_version(const struct gw_session *s);
void gw_session_env(struct gw_session *s, const struct cl_catalog *c,
    struct ex_env *ex, uint32_t path[16], struct sql_env *env);
/* An environment outside a portal. It is valid until the fiber yields. */
struct gw_env {
	struct sql_env sql;
	struct ex_env ex;
	uint32_t path[16];
};
/* Fills `room` for the catalog of gw_txn_catalog, and returns &room->sql. */
struct sql_env *gw_env_now(struct gw_session *s, struct gw_env *room);
/* e said, by a catalog of that version, that something does not exist: NULL
 * when there is a newer one, so that it is worth another try; else the error to
 * give, which is e unless the catalog could not be asked. */
struct err *gw_session_missing(
    struct gw_session *s, struct arena *a, struct err *e, uint64_t version);
/* How the client has authenticated, as method:identity; NULL if it has not. */
const char *gw_session_system_user(const struct gw_session *s);
void gw_session_notice(void *session, struct err *e); /* sql_env.notice */
/* A warning that is made in `a`. */
void gw_session_warn(struct gw_session *s, struct arena *a,
    const char *sqlstate, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
/* As SHOW; NULL if there is no such parameter. */
const char *gw_session_show(
    const struct gw_session *s, struct arena *a, const char *name);
/* As SET; a NULL value is the default. */
struct err *gw_session_set(struct gw_session *s, struct arena *a,
    const char *name, const char *value, bool local);
/* Returns `e`, the result of setting a parameter. For a program of 0.5.0, which
 * could set that parameter freely, it gives a warning and returns NULL. */
struct err *gw_session_excuse(
    struct gw_session *s, struct arena *a, const char *name, struct err *e);
/* Is the parameter a property of the present transaction? */
bool gw_txn_is_property(const char *name);
/* Drops the values of a sequence that the session has drawn ahead. */
void gw_session_sequence_forget(struct gw_session *s, uint32_t id);

#endif
