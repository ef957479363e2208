/* Utilities: statements that sql/ only parses. Each kind has one handler, which
 * leaves a tag, rows, or an inner portal behind. */
#include "gateway/commands/access/policy.h"
#include "gateway/commands/access/role_commands.h"
#include "gateway/commands/catalog_update.h"
#include "gateway/commands/cluster/cluster.h"
#include "gateway/commands/create.h"
#include "gateway/commands/restore/restore.h"
#include "gateway/commands/routine/routine.h"
#include "gateway/commands/target.h"
#include "gateway/commands/utility/direct_load.h"
#include "gateway/commands/utility/utility.h"
#include "gateway/commands/view/matview.h"
#include "gateway/commands/view/rule.h"
#include "gateway/plpgsql/call.h"
#include "gateway/routine/as_owner.h"
#include "gateway/routine/routine.h"
#include "gateway/session/txn/txn_deferred.h"
#include "sql/explain/explain.h"

#include <stdarg.h>

#include "gateway/commands/define/define.h"
#include "gateway/commands/index/index.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/routine/trigger.h"
#include "gateway/commands/table/statistics.h"
#include "gateway/schema/version.h"
#include "gateway/session/statement_log.h"
#include "sql/bind/system.h"
#include "sql/parse/parse.h"

void
gw_util_notice(struct gw_portal *p, const char *sqlstate, const char *fmt, ...)
{
	struct err *e;
	va_list ap;

	va_start(ap, fmt);
	e = ERR(p->arena, sqlstate, "%s", arena_vprintf(p->arena, fmt, ap));
	va_end(ap);
	e->severity = ERR_NOTICE;
	gw_session_notice(p->session, e);
}

struct err *
gw_util_find(struct gw_portal *p, const struct sql_name *n, bool if_exists,
    const struct cl_object **out)
{
	struct err *e =
	    sql_find_command_relation(p->arena, &p->env, n, if_exists, out);

	if (!e)
		return NULL;
	e->position = 0;
	if (!if_exists || !err_is(e, ERRCODE_UNDEFINED_TABLE))
		return e;
	gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "relation \"%s\" does not exist, skipping", n->name);
	return NULL;
}

/* No buffers to write: the engine does it by itself. */
static struct err *
no_op(struct gw_session *s, struct gw_portal *p)
{
	(void)s;
	(void)p;
	return NULL;
}

static gw_command *const handlers[] = {
    [SQL_STMT_UPDATE] = gw_util_update_catalog,
    [SQL_STMT_CREATE_TABLE] = gw_util_table,
    [SQL_STMT_CREATE_INDEX] = gw_util_index,
    [SQL_STMT_CREATE_DATABASE] = gw_util_object,
    [SQL_STMT_CREATE_SCHEMA] = gw_util_object,
    [SQL_STMT_CREATE_ROLE] = gw_util_role,
    [SQL_STMT_CREATE_SEQUENCE] = gw_util_sequence,
    [SQL_STMT_CREATE_VIEW] = gw_util_view,
    [SQL_STMT_POLICY] = gw_util_policy,
    [SQL_STMT_RULE] = gw_util_rule,
    [SQL_STMT_STATISTICS] = gw_util_statistics,
    [SQL_STMT_DEFINE] = gw_util_define,
    [SQL_STMT_CREATE_TRIGGER] = gw_util_create_trigger,
    [SQL_STMT_CREATE_TYPE] = gw_util_create_type,
    [SQL_STMT_ALTER_TYPE] = gw_util_alter_type,
    [SQL_STMT_ALTER_SEQUENCE] = gw_util_sequence,
    [SQL_STMT_ALTER_ROLE] = gw_util_role,
    [SQL_STMT_ALTER_ROLE_SET] = gw_util_set_default,
    [SQL_STMT_ALTER_DATABASE_SET] = gw_util_set_default,
    [SQL_STMT_ALTER_TABLE] = gw_util_alter_relation,
    [SQL_STMT_ALTER_OBJECT] = gw_util_alter_object,
    [SQL_STMT_RENAME] = gw_util_rename_object,
    [SQL_STMT_DROP] = gw_util_object,
    [SQL_STMT_TRUNCATE] = gw_util_truncate,
    [SQL_STMT_COMMENT] = gw_util_comment,
    [SQL_STMT_SET] = gw_util_set,
    [SQL_STMT_SET_CONSTRAINTS] = gw_util_set_constraints,
    [SQL_STMT_SHOW] = gw_util_show,
    [SQL_STMT_TRANSACTION] = gw_txn_statement,
    [SQL_STMT_COPY] = gw_util_copy,
    [SQL_STMT_PREPARE] = gw_util_prepared,
    [SQL_STMT_EXECUTE] = gw_util_prepared,
    [SQL_STMT_EXPLAIN] = gw_util_prepared, /* of EXECUTE */
    [SQL_STMT_DEALLOCATE] = gw_util_prepared,
    [SQL_STMT_DECLARE] = gw_util_cursor,
    [SQL_STMT_FETCH] = gw_util_cursor,
    [SQL_STMT_CLOSE] = gw_util_cursor,
    [SQL_STMT_DISCARD] = gw_util_discard,
    [SQL_STMT_LOCK] = gw_util_lock,
    [SQL_STMT_VACUUM] = gw_util_vacuum,
    [SQL_STMT_LISTEN] = gw_util_notify,
    [SQL_STMT_UNLISTEN] = gw_util_notify,
    [SQL_STMT_NOTIFY] = gw_util_notify,
    [SQL_STMT_CHECKPOINT] = no_op,
    [SQL_STMT_REINDEX] = gw_util_reindex,
    [SQL_STMT_EXTENSION] = gw_util_extension,
    [SQL_STMT_CALL] = gw_routine_call,
    [SQL_STMT_DO] = gw_pl_do,
    [SQL_STMT_CREATE_FUNCTION] = gw_util_create_routine,
    [SQL_STMT_DROP_FUNCTION] = gw_util_drop_routine,
    [SQL_STMT_ALTER_FUNCTION] = gw_util_alter_routine,
    [SQL_STMT_REFRESH] = gw_util_refresh,
    [SQL_STMT_GRANT] = gw_util_grant,
    [SQL_STMT_GRANT_ROLE] = gw_util_grant_role,
    [SQL_STMT_OWNED] = gw_util_owned,
    [SQL_STMT_USE] = gw_util_use,
    [SQL_STMT_SHOW_LIST] = gw_util_list,
    [SQL_STMT_DESCRIBE] = gw_util_list,
    [SQL_STMT_REPAIR_CLUSTER] = gw_util_repair,
    [SQL_STMT_RECLAIM] = gw_util_reclaim,
    [SQL_STMT_BACKUP] = gw_util_backup,
    [SQL_STMT_RESTORE] = gw_util_restore,
    [SQL_STMT_ALTER_CLUSTER] = gw_util_cluster,
    [SQL_STMT_ALTER_NODE] = gw_util_node,
    [SQL_STMT_ALTER_SYSTEM] = gw_util_system,
};

/* Returns the relations that the statement drops, empties or alters. */
static const struct sql_name *
changed_relations(const struct sql_stmt *stmt, uint32_t *n, bool *if_exists)
{
	*n = 1;
	switch (stmt->kind) {
	case SQL_STMT_DROP:
		*n = stmt->u.drop.names.n;
		*if_exists = stmt->u.drop.if_exists;
		return stmt->u.drop.names.items;
	case SQL_STMT_TRUNCATE:
		*n = stmt->u.truncate.tables.n;
		return stmt->u.truncate.tables.items;
	case SQL_STMT_ALTER_TABLE:
		*if_exists = stmt->u.alter_table.if_exists;
		return &stmt->u.alter_table.table;
	case SQL_STMT_ALTER_OBJECT:
		*if_exists = stmt->u.alter_object.if_exists;
		return &stmt->u.alter_object.name;
	case SQL_STMT_ALTER_SEQUENCE:
		*if_exists = stmt->u.sequence.if_exists;
		return &stmt->u.sequence.name;
	case SQL_STMT_RENAME:
		*if_exists = stmt->u.rename.if_exists;
		return &stmt->u.rename.name;
	default:
		*n = 0;
		return NULL;
	}
}

/* The client may have meant a schema that is missing. */
static void
notice_database_qualifiers(struct gw_portal *p)
{
	bool if_exists = false;
	uint32_t count;
	const struct sql_name *names =
	    changed_relations(p->st->stmt, &count, &if_exists);
	const struct cl_object *o;

	for (uint32_t i = 0; i < count; i++) {
		const struct sql_name *n = &names[i];

		if (n->schema && !sql_schemas_for(&p->env, n->schema).n &&
		    !sql_find_command_relation(
			p->arena, &p->env, n, if_exists, &o))
			gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
			    "there is no schema \"%s\", so %s affects "
			    "\"public.%s\" in database \"%s\"",
			    n->schema, sql_tag(p->st->stmt), n->name,
			    n->schema);
	}
}

struct err *
gw_utility(struct gw_session *s, struct gw_portal *p)
{
	enum sql_stmt_kind kind = p->st->stmt->kind;

	/* The executor runs it, and it may become a schema change on its way.
	 */
	if (kind == SQL_STMT_INSERT)
		return gw_direct_load_insert(s, p);
	if (kind == SQL_STMT_UNSUPPORTED)
		return err_copy(p->arena, p->st->stmt->u.unsupported.error);
	ASSERT(kind < sizeof handlers / sizeof *handlers && handlers[kind]);
	if (kind != SQL_STMT_COPY && kind != SQL_STMT_VACUUM &&
	    gw_utility_writes(p->st->stmt) &&
	    !gw_has_level(&p->stmt, CL_FEATURE_GRAMMAR_17) &&
	    sql_has_newer_syntax(p->st->stmt))
		return gw_need(p->stmt.worker, p->arena, GW_NEED_GRAMMAR_17);
	if (p->st->stmt->needs_18)
		TRY(gw_need_18(p->arena, &p->env, p->st->stmt->needs_18));
	TRY(gw_log_inner_body(p));
	TRY(gw_restricted_check(p));
	TRY(gw_deferred_allow(s, p));
	notice_database_qualifiers(p);
	if (gw_is_trigger_command(p->st->stmt))
		return gw_util_trigger(s, p);
	if (kind == SQL_STMT_CREATE_INDEX || kind == SQL_STMT_ALTER_TABLE ||
	    kind == SQL_STMT_REINDEX)
		return gw_index_command(p, handlers[kind]);
	return handlers[kind](s, p);
}

/* ---- columns ---- */

static const struct sql_column_out show_all[] = {
    {"name", EX_TEXT, -1, 0, 0, 0},
    {"setting", EX_TEXT, -1, 0, 0, 0},
    {"description", EX_TEXT, -1, 0, 0, 0},
};

static const struct sql_column_out query_plan[] = {
    {"QUERY PLAN", EX_TEXT, -1, 0, 0, 0},
    {"QUERY PLAN", EX_JSON, -1, 0, 0, 0},
};

static const struct sql_column_out *
show_columns(
    struct gw_session *s, const char *name, struct arena *a, uint32_t *n)
{
	struct sql_column_out *c;
	const char *spelt;

	if (strcmp(name, "all") == 0) {
		*n = 3;
		return show_all;
	}
	spelt = gw_setting_name(gw_session_settings(s), name);
	c = NEW(a, struct sql_column_out);
	*c = (struct sql_column_out){
	    arena_strdup(a, spelt ? spelt : name), EX_TEXT, -1, 0, 0, 0};
	*n = 1;
	return c;
}

const struct sql_column_out *
gw_utility_columns(struct gw_session *s, const struct sql_stmt *stmt,
    struct arena *a, uint32_t *n)
{
	*n = 0;
	switch (stmt->kind) {
	case SQL_STMT_SHOW:
		return show_columns(s, stmt->u.show.name, a, n);
	case SQL_STMT_SHOW_LIST:
	case SQL_STMT_DESCRIBE:
		return gw_list_columns(stmt, n);
	case SQL_STMT_REPAIR_CLUSTER:
		return gw_repair_columns(n);
	case SQL_STMT_RECLAIM:
		return gw_reclaim_columns(n);
	case SQL_STMT_BACKUP:
		return gw_backup_columns(n);
	case SQL_STMT_RESTORE:
		return gw_restore_columns(n);
	case SQL_STMT_EXPLAIN:
		*n = 1;
		return &query_plan[sql_explain_type(a, stmt) == EX_JSON];
	case SQL_STMT_EXECUTE:
		return gw_columns_behind(s, stmt, a, n);
	case SQL_STMT_FETCH:
		return stmt->u.fetch.move ? NULL
					  : gw_columns_behind(s, stmt, a, n);
	default:
		return NULL;
	}
}
