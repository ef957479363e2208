#include "gateway/session/txn/txn_schema.h"
#include "gateway/extension/package.h"
#include "gateway/lock/parent_uses.h"

#include "base/mutate.h"
#include "expr/extension/extension.h"
#include "gateway/lock/tablelock.h"
#include "gateway/session/session_int.h"
#include "gateway/session/session_uses.h"
#include "gateway/worker/view.h"
#include "sql/access/need.h"
#include "sql/ast/ast_define.h"
#include "sql/partition/tree.h"

bool
gw_txn_changes_cluster(const struct sql_stmt *stmt)
{
	return stmt->kind == SQL_STMT_ALTER_CLUSTER ||
	       stmt->kind == SQL_STMT_ALTER_NODE ||
	       stmt->kind == SQL_STMT_ALTER_SYSTEM;
}

bool
gw_txn_needs_block(const struct sql_stmt *stmt)
{
	switch (stmt->kind) {
	case SQL_STMT_CREATE_TABLE:
		return stmt->u.create_table->as ||
		       stmt->u.create_table->inherits.n ||
		       stmt->u.create_table->partition_by ||
		       stmt->u.create_table->partition_of;
	case SQL_STMT_ALTER_TABLE:
		return stmt->u.alter_table.cmds[0].kind == SQL_ALTER_ATTACH;
	case SQL_STMT_CREATE_SCHEMA:
		return stmt->u.create_schema.n_elements > 0;
	case SQL_STMT_DEFINE: /* it may rebuild indexes */
		return stmt->u.define->kind == SQL_DEF_TS_CONFIG ||
		       stmt->u.define->kind == SQL_DEF_TS_DICTIONARY;
	case SQL_STMT_EXTENSION: /* it may run scripts */
		return !ex_extension_named(str_c(stmt->u.extension.name)) ||
		       gw_package_is_bundled(stmt->u.extension.name);
	case SQL_STMT_REFRESH:
	case SQL_STMT_ALTER_TYPE:
	case SQL_STMT_ALTER_SEQUENCE:
		return true;
	default:
		return false;
	}
}

/* A conversion of the table's sharding also locks its foreign key partners. In
 * any fixed order that could deadlock with their writers. */
static enum gw_ddl_manner
manner_of_commands(const struct sql_alter_cmd *cmds, uint32_t n, bool alone)
{
	enum gw_ddl_manner manner = GW_DDL_PASSIVE;

	if (alone && n == 1 && sql_option_find(&cmds->options, "sharding"))
		return GW_DDL_CONCURRENT;
	for (uint32_t i = 0; i < n; i++)
		switch (cmds[i].kind) {
		case SQL_ALTER_VALIDATE:
		case SQL_ALTER_SET_OPTIONS:
		case SQL_ALTER_RESET_OPTIONS:
		case SQL_ALTER_STATISTICS:
		case SQL_ALTER_COLUMN_SET:
		case SQL_ALTER_COLUMN_RESET:
		case SQL_ALTER_CLUSTER_ON:
		case SQL_ALTER_ATTACH:
		case SQL_ALTER_INHERIT:
		case SQL_ALTER_NO_INHERIT:
			break;
		case SQL_ALTER_ADD_CONSTRAINT:
			if (cmds[i].constraint->kind != SQL_CON_FOREIGN_KEY)
				return GW_DDL_EXCLUSIVE;
			manner = GW_DDL_SHARED;
			break;
		case SQL_ALTER_ENABLE_TRIGGER:
		case SQL_ALTER_DISABLE_TRIGGER:
			manner = GW_DDL_SHARED;
			break;
		case SQL_ALTER_DETACH:
			return cmds[i].partition->concurrently
				   ? GW_DDL_CONCURRENT
				   : GW_DDL_EXCLUSIVE;
		default:
			return GW_DDL_EXCLUSIVE;
		}
	return manner;
}

/* A table without a parent or a query concerns only the tables that it
 * references. */
static enum gw_ddl_manner
manner_of_new_table(const struct sql_create_table *ct)
{
	if (ct->inherits.n)
		return GW_DDL_PASSIVE;
	return ct->partition_of || ct->as ? GW_DDL_EXCLUSIVE : GW_DDL_SHARED;
}

static bool
constrains_domain(const struct sql_alter_type *at)
{
	return at->action == SQL_DOMAIN_ADD_CONSTRAINT ||
	       at->action == SQL_DOMAIN_SET_NOT_NULL ||
	       at->action == SQL_DOMAIN_VALIDATE;
}

enum gw_ddl_manner
gw_txn_ddl_manner(const struct sql_stmt *stmt, bool alone)
{
	bool concurrently = false;

	switch (stmt->kind) {
	case SQL_STMT_GRANT:
		return GW_DDL_UNLOCKED;
	case SQL_STMT_CREATE_TRIGGER:
		return GW_DDL_SHARED;
	case SQL_STMT_ALTER_TYPE:
		return constrains_domain(stmt->u.alter_type) ? GW_DDL_SHARED
							     : GW_DDL_EXCLUSIVE;
	case SQL_STMT_COMMENT:
	case SQL_STMT_STATISTICS:
		return GW_DDL_PASSIVE;
	case SQL_STMT_VACUUM:
		return stmt->u.vacuum.cluster ? GW_DDL_PASSIVE
					      : GW_DDL_EXCLUSIVE;
	case SQL_STMT_CREATE_TABLE:
		return manner_of_new_table(stmt->u.create_table);
	case SQL_STMT_RENAME:
		return stmt->u.rename.object == SQL_OBJ_INDEX
			   ? GW_DDL_UNLOCKED
			   : GW_DDL_EXCLUSIVE;
	case SQL_STMT_ALTER_TABLE:
		return manner_of_commands(stmt->u.alter_table.cmds,
		    stmt->u.alter_table.n_cmds, alone);
	case SQL_STMT_CREATE_INDEX:
		return stmt->u.create_index->concurrently ? GW_DDL_CONCURRENT
							  : GW_DDL_SHARED;
	case SQL_STMT_DROP:
		concurrently = stmt->u.drop.concurrently;
		break;
	case SQL_STMT_REINDEX:
		concurrently =
		    sql_option_find(&stmt->u.reindex.options, "concurrently");
		break;
	default:
		break;
	}
	return concurrently ? GW_DDL_CONCURRENT : GW_DDL_EXCLUSIVE;
}

bool
gw_txn_suits_block(const struct sql_stmt *stmt)
{
	return !(stmt->kind == SQL_STMT_DEFINE &&
		   stmt->u.define->kind == SQL_DEF_SUBSCRIPTION) &&
	       !gw_txn_runs_alone(stmt) && !gw_txn_changes_cluster(stmt) &&
	       gw_txn_ddl_manner(stmt, true) != GW_DDL_CONCURRENT;
}

static bool
is_local_command(enum sql_alter_kind kind)
{
	switch (kind) {
	case SQL_ALTER_OWNER:
	case SQL_ALTER_ENABLE_TRIGGER:
	case SQL_ALTER_DISABLE_TRIGGER:
	case SQL_ALTER_SWITCH_RULE:
	case SQL_ALTER_ENABLE_ROW_SECURITY:
	case SQL_ALTER_DISABLE_ROW_SECURITY:
	case SQL_ALTER_FORCE_ROW_SECURITY:
	case SQL_ALTER_NO_FORCE_ROW_SECURITY:
	case SQL_ALTER_ATTACH:
	case SQL_ALTER_DETACH:
		return true;
	default:
		return false;
	}
}

bool
gw_txn_stays_local(const struct sql_stmt *stmt)
{
	switch (stmt->kind) {
	case SQL_STMT_ALTER_OBJECT:
	case SQL_STMT_COMMENT:
	case SQL_STMT_CREATE_TABLE:
	case SQL_STMT_CREATE_TRIGGER:
	case SQL_STMT_DROP:
	case SQL_STMT_GRANT:
	case SQL_STMT_POLICY:
	case SQL_STMT_RULE:
	case SQL_STMT_STATISTICS:
		return true;
	case SQL_STMT_RENAME:
		return stmt->u.rename.object == SQL_OBJ_TABLE;
	case SQL_STMT_ALTER_TYPE:
		return stmt->u.alter_type->action == SQL_DOMAIN_DEFAULT ||
		       stmt->u.alter_type->action == SQL_DOMAIN_DROP_NOT_NULL ||
		       stmt->u.alter_type->action == SQL_DOMAIN_DROP_CONSTRAINT;
	case SQL_STMT_ALTER_TABLE:
		for (uint32_t i = 0; i < stmt->u.alter_table.n_cmds; i++)
			if (!is_local_command(stmt->u.alter_table.cmds[i].kind))
				return false;
		return true;
	default:
		return false;
	}
}

bool
gw_txn_is_exclusive(const struct sql_stmt *stmt)
{
	enum gw_ddl_manner manner;

	switch (stmt->kind) {
	case SQL_STMT_ALTER_TABLE:
	case SQL_STMT_DROP:
		manner = gw_txn_ddl_manner(stmt, false);
		return manner == GW_DDL_EXCLUSIVE || manner == GW_DDL_PASSIVE;
	case SQL_STMT_RENAME:
		return stmt->u.rename.object == SQL_OBJ_TABLE ||
		       stmt->u.rename.object == SQL_OBJ_VIEW ||
		       stmt->u.rename.object == SQL_OBJ_COLUMN ||
		       stmt->u.rename.object == SQL_OBJ_CONSTRAINT;
	case SQL_STMT_CREATE_VIEW:
	case SQL_STMT_POLICY:
	case SQL_STMT_RULE:
	case SQL_STMT_TRUNCATE:
		return true;
	default:
		return false;
	}
}

/* The statement may refer to columns that the block has brought to an open
 * table, so these become schema changes of the block. Open cursors need
 * nothing: the rows and definitions that they read stay until COMMIT. */
struct err *
gw_txn_schema_begin(struct gw_session *s, struct gw_portal *p)
{
	struct gw_txn_columns *c = &s->columns;

	if (c->recorded == c->n)
		return NULL;
	TRY(gw_pending_register(
	    &p->stmt, p->arena, c->items + c->recorded, c->n - c->recorded));
	gw_txn_columns_recorded(s, c->n);
	return NULL;
}

void
gw_txn_schema_end(struct gw_session *s, struct gw_portal *p)
{
	struct err *e;

	if (s->txn == GW_TXN_IDLE || s->implicit || s->txn_stays ||
	    !(gw_txn_changes_cluster(p->st->stmt) ||
		gw_pending_has_moved(s->pending)))
		return;
	s->txn_stays = true;
	e = ERR(p->arena, ERRCODE_SUCCESSFUL_COMPLETION,
	    "%s is not part of the transaction", sql_tag(p->st->stmt));
	err_detail(e, "Changes to table placement and to the cluster take "
		      "effect immediately.");
	e->severity = ERR_NOTICE;
	gw_session_notice(s, e);
}

struct gw_schema_mark
gw_txn_schema_mark(const struct gw_session *s)
{
	return (struct gw_schema_mark){
	    gw_pending_mark(s->pending), s->columns.recorded};
}

struct err *
gw_txn_schema_cut(
    struct gw_session *s, struct arena *a, struct gw_schema_mark m)
{
	gw_txn_columns_recorded(s, m.columns);
	return gw_pending_cut(s->pending, a, m.changes);
}

/* The commit also depends on the versions of the table's parents. */
static struct err *
register_copy(struct gw_portal *p, uint32_t table, bool *waited)
{
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_of(p->env.catalog, table, &at)))
		TRY(gw_table_register_writer(
		    &p->stmt, p->arena, f->parent, waited));
	return gw_table_register_writer(&p->stmt, p->arena, table, waited);
}

struct err *
gw_txn_schema_copy(struct gw_portal *p, bool *waited)
{
	const struct sql_stmt *stmt = p->st->stmt;
	const struct cl_table **all;
	const struct cl_object *o;
	uint32_t n;

	if (stmt->kind != SQL_STMT_COPY || !stmt->u.copy.from ||
	    sql_find_relation(p->arena, &p->env, &stmt->u.copy.table, &o) ||
	    o->kind != CL_TABLE)
		return NULL;
	TRY(gw_portal_use(p, p->env.catalog,
	    &(struct sql_need){
		.kind = CL_TABLE, .id = o->id, .privileges = CL_INSERT},
	    waited));
	if (*waited)
		return NULL;
	TRY(gw_portal_meet_parent_hold(p, &o->u.table));
	all = sql_part_tables(p->arena, p->env.catalog, &o->u.table, &n);
	for (uint32_t i = 0; i < n; i++)
		if (!all[i]->partitioning.strategy) {
			TRY(gw_view_may_refer(&p->stmt, p->arena, all[i]));
			TRY(gw_parent_may_write(&p->stmt, p->arena, all[i]));
		}
	for (uint32_t i = 0; i < n; i++)
		if (!all[i]->partitioning.strategy &&
		    !mutate("copy_unregistered"))
			TRY(register_copy(p, all[i]->id, waited));
	return NULL;
}
