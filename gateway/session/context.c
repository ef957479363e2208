#include "gateway/session/login.h"
#include "gateway/session/txn/txn_definitions.h"

struct gw_session *
gw_session_of(void *arg)
{
	return TAKE(struct gw_session, arg, GW_SESSION_MAGIC);
}

struct gw_worker *
gw_session_worker(const struct gw_session *s)
{
	return s->w;
}

struct gw_settings *
gw_session_settings(const struct gw_session *s)
{
	return s->settings;
}

struct gw_stmt *
gw_session_stmt(const struct gw_session *s)
{
	return s->stmt;
}

struct gw_session_info
gw_session_info(const struct gw_session *s)
{
	return (struct gw_session_info){s->pid, s->role, s->database, s->user,
	    s->database_name, s->superuser, s->broken,
	    s->login && s->login->applies, s->statements_run, s->stream,
	    s->statements};
}

struct gw_txn_info
gw_txn_info(const struct gw_session *s)
{
	return (struct gw_txn_info){
	    s->txn != GW_TXN_IDLE, s->atomic, s->overlay, s->snapshot, s->temp};
}

struct err *
gw_txn_require_none(
    const struct gw_session *s, struct arena *a, const char *what)
{
	if (s->nesting.routine)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "%s cannot be executed from a function", what);
	if (s->txn != GW_TXN_IDLE && !s->nesting.promoted)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "%s cannot run inside a transaction block", what);
	return NULL;
}

struct gw_session_caches *
gw_session_caches(struct gw_session *s)
{
	return &s->caches;
}

void
gw_session_reads_catalog(struct gw_session *s)
{
	s->names_catalog = true;
}

const struct cl_catalog *
gw_session_catalog(struct gw_session *s)
{
	if (gw_described(s))
		return gw_described(s);
	return s->stmt ? s->stmt->catalog : gw_txn_catalog(s);
}

struct sql_env *
gw_env_now(struct gw_session *s, struct gw_env *room)
{
	gw_session_env(s, gw_txn_catalog(s), &room->ex, room->path, &room->sql);
	return &room->sql;
}
