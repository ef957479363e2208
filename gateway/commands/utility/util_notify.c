/* LISTEN, UNLISTEN and NOTIFY. */
#include "gateway/commands/command.h"

#include "gateway/commands/utility/utility.h"
#include "gateway/session/notify.h"

struct err *
gw_util_notify(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;
	const struct sql_notify *n = &stmt->u.notify;
	struct str channel = str_c(n->channel ? n->channel : "");

	if (stmt->kind == SQL_STMT_LISTEN)
		return gw_notify_listen(s, p->arena, channel);
	if (stmt->kind == SQL_STMT_UNLISTEN)
		return gw_notify_unlisten(s, p->arena, channel);
	return gw_notify_send(
	    s, p->arena, channel, str_c(n->payload ? n->payload : ""));
}
