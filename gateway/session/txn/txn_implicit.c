/* Transactions that nobody said BEGIN for: the statements of one simple query,
 * and what a client sends by the extended protocol up to Sync.  They are blocks
 * that the session begins and ends itself.
 *
 * A statement that is alone needs none: it is a transaction with its own last
 * write.  So an Execute has to know whether Sync follows.  It may wait for
 * that, since a client learns nothing of it before it has sent Sync or Flush.
 */
#include "gateway/session/session_int.h"
#include "gateway/session/txn/txn_schema.h"

/* Runs BEGIN, COMMIT or ROLLBACK as a client would. */
static struct err *
run_control(struct gw_session *s, enum sql_txn_kind kind)
{
	struct gw_statement *st = gw_statement_new(s);
	struct sql_stmt *stmt = NEW(st->arena, struct sql_stmt);
	struct gw_portal *p;
	struct err *e;
	bool more;

	stmt->kind = SQL_STMT_TRANSACTION;
	stmt->u.txn.kind = kind;
	st->stmt = stmt;
	/* To its own COMMIT it is one like any other. */
	s->implicit = false;
	e = gw_statement_plan(s, st, s->msg_arena);
	if (!e) {
		p = gw_portal_new(s, st);
		e = gw_portal_run(s, p, 0, &more);
		if (e)
			e = err_copy(s->msg_arena, e);
		gw_portal_free(p);
	}
	gw_statement_unref(st);
	s->implicit = !e && kind == SQL_TXN_BEGIN;
	return e;
}

static bool
wants_none(const struct gw_session *s, const struct sql_stmt *stmt)
{
	return s->txn != GW_TXN_IDLE || stmt->kind == SQL_STMT_TRANSACTION;
}

/* COPY FROM: its data come first, and any Sync among them means nothing. */
static bool
takes_data(const struct sql_stmt *stmt)
{
	return stmt->kind == SQL_STMT_COPY && stmt->u.copy.from;
}

/* Is it a transaction by itself, if it is alone? Above READ COMMITTED that
 * would not be held to what it has read. */
static bool
is_enough(struct gw_session *s, const struct sql_stmt *stmt)
{
	if (gw_txn_needs_block(stmt))
		return false;
	if (!gw_settings_derived(s->settings)->default_serializable ||
	    takes_data(stmt))
		return true;
	switch (stmt->kind) {
	case SQL_STMT_SELECT:
	case SQL_STMT_INSERT:
	case SQL_STMT_UPDATE:
	case SQL_STMT_DELETE:
	case SQL_STMT_MERGE:
	case SQL_STMT_EXECUTE:
	case SQL_STMT_EXPLAIN:
	case SQL_STMT_COPY:
		return false;
	case SQL_STMT_DECLARE:
		return !stmt->u.declare.hold; /* or it is refused */
	default:
		return true;
	}
}

struct err *
gw_txn_string(struct gw_session *s, const struct sql_stmt *stmt, bool alone)
{
	return wants_none(s, stmt) || (alone && is_enough(s, stmt))
		   ? NULL
		   : run_control(s, SQL_TXN_BEGIN);
}

struct err *
gw_txn_pipeline(struct gw_session *s, const struct sql_stmt *stmt)
{
	const char *alone = gw_txn_runs_alone(stmt);
	bool last = false;

	if (s->implicit && alone)
		return ERR(s->msg_arena, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "%s cannot be executed within a pipeline", alone);
	if (wants_none(s, stmt) || alone)
		return NULL;
	if (takes_data(stmt))
		/* Bit by bit, if that is what the session wants. */
		last = !gw_settings_derived(s->settings)->statement_atomicity;
	else
		TRY(gw_session_sync_next(s, &last));
	return last && is_enough(s, stmt) ? NULL
					  : run_control(s, SQL_TXN_BEGIN);
}

struct err *
gw_txn_implicit_end(struct gw_session *s, struct err *e)
{
	if (!s->implicit)
		return e;
	if (!e)
		return run_control(s, SQL_TXN_COMMIT);
	/* It may be the portal's, which goes now. */
	e = err_copy(s->msg_arena, e);
	(void)run_control(s, SQL_TXN_ROLLBACK);
	return e;
}
