#include "gateway/session/command_event.h"

#include "base/stream.h"
#include "gateway/schema/event_log.h"
#include "gateway/session/identity.h"
#include "gateway/session/session_int.h"
#include "gateway/worker/worker.h"

static enum cl_event_category
category_of_object(enum sql_object object)
{
	return object == SQL_OBJ_ROLE ? CL_EVENT_ROLE : CL_EVENT_DDL;
}

/* Returns 0 for a statement that is not recorded. */
static enum cl_event_category
category_of(const struct sql_stmt *stmt)
{
	switch (stmt->kind) {
	case SQL_STMT_CREATE_ROLE:
	case SQL_STMT_ALTER_ROLE:
		return CL_EVENT_ROLE;
	case SQL_STMT_DROP:
		return category_of_object(stmt->u.drop.object);
	case SQL_STMT_RENAME:
		return category_of_object(stmt->u.rename.object);
	case SQL_STMT_GRANT:
	case SQL_STMT_GRANT_ROLE:
		return CL_EVENT_PRIVILEGE;
	case SQL_STMT_ALTER_ROLE_SET:
	case SQL_STMT_ALTER_DATABASE_SET:
	case SQL_STMT_ALTER_SYSTEM:
		return CL_EVENT_SETTING;
	case SQL_STMT_ALTER_CLUSTER:
		return stmt->u.alter_cluster.action == SQL_CLUSTER_ADD_NODE ||
			       stmt->u.alter_cluster.action ==
				   SQL_CLUSTER_REMOVE_NODE ||
			       stmt->u.alter_cluster.action ==
				   SQL_CLUSTER_DECLARE_LOST
			   ? CL_EVENT_MEMBERSHIP
			   : CL_EVENT_SETTING;
	case SQL_STMT_ALTER_NODE:
		return CL_EVENT_MEMBERSHIP;
	case SQL_STMT_BACKUP:
	case SQL_STMT_RESTORE:
	case SQL_STMT_REPAIR_CLUSTER:
		return CL_EVENT_JOB;
	case SQL_STMT_UPDATE: /* of a system catalog */
	case SQL_STMT_VACUUM:
		return CL_EVENT_DDL;
	case SQL_STMT_COPY:
		return 0;
	default:
		return gw_utility_writes(stmt) ? CL_EVENT_DDL : 0;
	}
}

/* The statement may run routines that change the session's names. */
static struct gw_command_event *
describe(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;
	enum cl_event_category category = category_of(stmt);
	struct arena *a = p->arena;
	struct gw_command_event *x;

	if (!category)
		return NULL;
	x = NEW(a, struct gw_command_event);
	x->what = (struct cl_logged_event){.category = category,
	    .pid = s->pid,
	    .command = str_c(sql_tag(stmt)),
	    .statement = stmt->text,
	    .user = arena_str(a, gw_identity_login_name(s)),
	    .role = arena_str(a, s->user),
	    .database = arena_str(a, s->database_name),
	    .client = str_c(stream_peer(s->stream)),
	    .application = arena_str(
		a, str_c(gw_setting_get(s->settings, "application_name")))};
	return x;
}

/* These statements change no catalog. ADD NODE only invites the node, which
 * then joins by itself. */
static bool
needs_own_entry(const struct sql_stmt *stmt)
{
	return stmt->kind == SQL_STMT_BACKUP ||
	       stmt->kind == SQL_STMT_REPAIR_CLUSTER ||
	       (stmt->kind == SQL_STMT_ALTER_CLUSTER &&
		   (stmt->u.alter_cluster.action == SQL_CLUSTER_ADD_NODE ||
		       stmt->u.alter_cluster.action >= SQL_CLUSTER_DEMOTE));
}

/* The elements of CREATE SCHEMA belong to its event. So does the DDL in an
 * extension's script, which would otherwise fill the log. */
static struct gw_command_event *
event_of(struct gw_session *s, struct gw_portal *p)
{
	const struct gw_portal *outer = s->nesting.portal;

	if (outer && outer != p && outer->stmt.event)
		return outer->stmt.event;
	if (s->ops.extension && category_of(p->st->stmt) == CL_EVENT_DDL)
		while (outer && (outer = outer->run->outer))
			if (outer->st->stmt->kind == SQL_STMT_EXTENSION)
				return outer->stmt.event;
	return describe(s, p);
}

struct err *
gw_utility_with_event(struct gw_session *s, struct gw_portal *p)
{
	struct err *e;

	p->stmt.event = event_of(s, p);
	e = gw_session_worker(s)->commands->run(s, p);
	if (!e && needs_own_entry(p->st->stmt) && !p->stmt.event->number) {
		const struct err *lost = gw_event_write(&p->stmt, p->arena);

		if (lost)
			gw_session_warn(s, p->arena, ERRCODE_WARNING,
			    "the statement may be missing from the event log: "
			    "%s",
			    lost->message);
	}
	p->stmt.event = NULL;
	return e;
}
