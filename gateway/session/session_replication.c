/* Replication commands, which a replication connection sends as simple queries.
 */
#include "gateway/replication/sender.h"
#include "gateway/session/audit.h"
#include "gateway/session/cached_roles.h"
#include "gateway/session/login.h"

static struct err *
run(struct gw_session *s, struct arena *a, struct str text,
    const struct wire_command *c)
{
	struct cl_catalog *now = gw_catalog_retain_now(s->w->catalog, a);
	struct gw_stmt stmt;
	struct err *e;

	if (s->txn == GW_TXN_FAILED)
		return ERR(a, ERRCODE_IN_FAILED_SQL_TRANSACTION,
		    "current transaction is aborted, commands ignored until "
		    "end of transaction block");
	gw_nested_idle_begin(s, &stmt, now);
	e = gw_audit_replication(s, a, text, c->kind == WIRE_START_REPLICATION);
	if (!e)
		e = gw_replication_command(s, a, c);
	gw_nested_idle_end(s);
	if (!e || e->severity != ERR_FATAL)
		return e;
	/* The stream may have ended in the middle of a message. */
	gw_session_error(s, e);
	gw_session_flush(s);
	s->broken = true;
	return e;
}

struct err *
gw_session_replicate(struct gw_session *s, struct str text, bool *taken)
{
	struct wire_command c;
	struct arena *a;
	struct err *e;

	*taken = false;
	if (!s->login->replicates)
		return NULL;
	a = arena_new(s->arena, "replication command");
	e = wire_command_read(a, text, &c);
	*taken = e || c.kind != WIRE_NO_COMMAND;
	if (*taken && !e)
		e = gw_cached_roles_check(s, a);
	if (*taken && !e)
		e = run(s, a, text, &c);
	if (e)
		e = err_copy(s->msg_arena, e);
	arena_free(a);
	return e;
}
