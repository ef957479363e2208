#include "sql/ast/ast_define.h"
#include "sql/ast/ast_policy.h"
#include "sql/ast/ast_role.h"
#include "sql/ast/ast_routine.h"
#include "sql/ast/ast_rule.h"
#include "sql/ast/ast_statistics.h"

static const char *const tags[] = {
    [SQL_STMT_SELECT] = "SELECT",
    [SQL_STMT_INSERT] = "INSERT 0",
    [SQL_STMT_UPDATE] = "UPDATE",
    [SQL_STMT_DELETE] = "DELETE",
    [SQL_STMT_MERGE] = "MERGE",
    [SQL_STMT_EXPLAIN] = "EXPLAIN",
    [SQL_STMT_CREATE_VIEW] = "CREATE VIEW",
    [SQL_STMT_CREATE_TRIGGER] = "CREATE TRIGGER",
    [SQL_STMT_CREATE_INDEX] = "CREATE INDEX",
    [SQL_STMT_CREATE_DATABASE] = "CREATE DATABASE",
    [SQL_STMT_CREATE_SCHEMA] = "CREATE SCHEMA",
    [SQL_STMT_CREATE_ROLE] = "CREATE ROLE",
    [SQL_STMT_CREATE_SEQUENCE] = "CREATE SEQUENCE",
    [SQL_STMT_ALTER_SEQUENCE] = "ALTER SEQUENCE",
    [SQL_STMT_ALTER_ROLE] = "ALTER ROLE",
    [SQL_STMT_ALTER_ROLE_SET] = "ALTER ROLE",
    [SQL_STMT_ALTER_DATABASE_SET] = "ALTER DATABASE",
    [SQL_STMT_TRUNCATE] = "TRUNCATE TABLE",
    [SQL_STMT_DO] = "DO",
    [SQL_STMT_CALL] = "CALL",
    [SQL_STMT_REFRESH] = "REFRESH MATERIALIZED VIEW",
    [SQL_STMT_COMMENT] = "COMMENT",
    [SQL_STMT_SHOW] = "SHOW",
    [SQL_STMT_COPY] = "COPY",
    [SQL_STMT_PREPARE] = "PREPARE",
    [SQL_STMT_EXECUTE] = "EXECUTE",
    [SQL_STMT_DECLARE] = "DECLARE CURSOR",
    [SQL_STMT_SET_CONSTRAINTS] = "SET CONSTRAINTS",
    [SQL_STMT_LOCK] = "LOCK TABLE",
    [SQL_STMT_LISTEN] = "LISTEN",
    [SQL_STMT_UNLISTEN] = "UNLISTEN",
    [SQL_STMT_NOTIFY] = "NOTIFY",
    [SQL_STMT_CHECKPOINT] = "CHECKPOINT",
    [SQL_STMT_REINDEX] = "REINDEX",
    [SQL_STMT_USE] = "USE",
    [SQL_STMT_SHOW_LIST] = "SHOW",
    [SQL_STMT_DESCRIBE] = "DESCRIBE",
    [SQL_STMT_REPAIR_CLUSTER] = "REPAIR CLUSTER",
    [SQL_STMT_RECLAIM] = "RECLAIM",
    [SQL_STMT_BACKUP] = "BACKUP",
    [SQL_STMT_RESTORE] = "RESTORE",
    [SQL_STMT_ALTER_CLUSTER] = "ALTER CLUSTER",
    [SQL_STMT_ALTER_NODE] = "ALTER NODE",
    [SQL_STMT_ALTER_SYSTEM] = "ALTER SYSTEM",
};

static const char *const txn_tags[] = {
    [SQL_TXN_BEGIN] = "BEGIN",
    [SQL_TXN_START] = "START TRANSACTION",
    [SQL_TXN_COMMIT] = "COMMIT",
    [SQL_TXN_ROLLBACK] = "ROLLBACK",
    [SQL_TXN_SAVEPOINT] = "SAVEPOINT",
    [SQL_TXN_RELEASE] = "RELEASE",
    [SQL_TXN_ROLLBACK_TO] = "ROLLBACK",
    [SQL_TXN_PREPARE] = "PREPARE TRANSACTION",
    [SQL_TXN_COMMIT_PREPARED] = "COMMIT PREPARED",
    [SQL_TXN_ROLLBACK_PREPARED] = "ROLLBACK PREPARED",
};

static const char *const discard_tags[] = {
    [SQL_DISCARD_ALL] = "DISCARD ALL",
    [SQL_DISCARD_PLANS] = "DISCARD PLANS",
    [SQL_DISCARD_SEQUENCES] = "DISCARD SEQUENCES",
    [SQL_DISCARD_TEMP] = "DISCARD TEMP",
};

static const char *const statistics_tags[] = {
    [SQL_STATISTICS_CREATE] = "CREATE STATISTICS",
    [SQL_STATISTICS_DROP] = "DROP STATISTICS",
    [SQL_STATISTICS_COMMENT] = "COMMENT",
    [SQL_STATISTICS_TARGET] = "ALTER STATISTICS",
    [SQL_STATISTICS_RENAME] = "ALTER STATISTICS",
    [SQL_STATISTICS_SCHEMA] = "ALTER STATISTICS",
    [SQL_STATISTICS_OWNER] = "ALTER STATISTICS",
};

static const char *const policy_tags[] = {
    [SQL_POLICY_CREATE] = "CREATE POLICY",
    [SQL_POLICY_ALTER] = "ALTER POLICY",
    [SQL_POLICY_RENAME] = "ALTER POLICY",
    [SQL_POLICY_DROP] = "DROP POLICY",
    [SQL_POLICY_COMMENT] = "COMMENT",
};

static const char *const rule_tags[] = {
    [SQL_RULE_CREATE] = "CREATE RULE",
    [SQL_RULE_RENAME] = "ALTER RULE",
    [SQL_RULE_DROP] = "DROP RULE",
    [SQL_RULE_COMMENT] = "COMMENT",
};

/* Columns and constraints are parts of a table. */
static const struct {
	const char *alter;
	const char *drop;
} object_tags[] = {
    [SQL_OBJ_TABLE] = {"ALTER TABLE", "DROP TABLE"},
    [SQL_OBJ_INDEX] = {"ALTER INDEX", "DROP INDEX"},
    [SQL_OBJ_SCHEMA] = {"ALTER SCHEMA", "DROP SCHEMA"},
    [SQL_OBJ_DATABASE] = {"ALTER DATABASE", "DROP DATABASE"},
    [SQL_OBJ_ROLE] = {"ALTER ROLE", "DROP ROLE"},
    [SQL_OBJ_COLUMN] = {"ALTER TABLE", "DROP"},
    [SQL_OBJ_CONSTRAINT] = {"ALTER TABLE", "DROP"},
    [SQL_OBJ_VIEW] = {"ALTER VIEW", "DROP VIEW"},
    [SQL_OBJ_MATERIALIZED_VIEW] = {"ALTER MATERIALIZED VIEW",
	"DROP MATERIALIZED VIEW"},
    [SQL_OBJ_SEQUENCE] = {"ALTER SEQUENCE", "DROP SEQUENCE"},
    [SQL_OBJ_TRIGGER] = {"ALTER TRIGGER", "DROP TRIGGER"},
    [SQL_OBJ_TYPE] = {"ALTER TYPE", "DROP TYPE"},
    [SQL_OBJ_DOMAIN] = {"ALTER DOMAIN", "DROP DOMAIN"},
    [SQL_OBJ_FUNCTION] = {"ALTER FUNCTION", "DROP FUNCTION"},
    [SQL_OBJ_EXTENSION] = {"ALTER EXTENSION", "DROP EXTENSION"},
    [SQL_OBJ_OTHER] = {"ALTER", "DROP"},
};

static const char *
create_table_tag(const struct sql_table_as *as)
{
	if (!as)
		return "CREATE TABLE";
	if (as->materialized)
		return "CREATE MATERIALIZED VIEW";
	return as->select_into ? "SELECT INTO" : "CREATE TABLE AS";
}

static const char *
routine_tag(const struct sql_stmt *s)
{
	static const char *const by_word[][3] = {
	    [SQL_WORD_FUNCTION] = {"CREATE FUNCTION", "DROP FUNCTION",
		"ALTER FUNCTION"},
	    [SQL_WORD_PROCEDURE] = {"CREATE PROCEDURE", "DROP PROCEDURE",
		"ALTER PROCEDURE"},
	    [SQL_WORD_ROUTINE] = {NULL, "DROP ROUTINE", "ALTER ROUTINE"},
	    [SQL_WORD_AGGREGATE] = {
		"CREATE AGGREGATE", "DROP AGGREGATE", "ALTER AGGREGATE"}};

	if (s->u.routine->action == SQL_ROUTINE_COMMENT)
		return "COMMENT";
	return by_word[s->u.routine->word][s->kind - SQL_STMT_CREATE_FUNCTION];
}

const char *
sql_tag(const struct sql_stmt *s)
{
	switch (s->kind) {
	case SQL_STMT_CREATE_TABLE:
		return create_table_tag(s->u.create_table->as);
	case SQL_STMT_CREATE_TYPE:
		return s->u.create_type->form == SQL_TYPE_DOMAIN
			   ? "CREATE DOMAIN"
			   : "CREATE TYPE";
	case SQL_STMT_ALTER_TYPE:
		return s->u.alter_type->action >= SQL_DOMAIN_DEFAULT
			   ? "ALTER DOMAIN"
			   : "ALTER TYPE";
	case SQL_STMT_ALTER_TABLE:
		return object_tags[s->u.alter_table.object].alter;
	case SQL_STMT_ALTER_OBJECT:
		return object_tags[s->u.alter_object.object].alter;
	case SQL_STMT_RENAME:
		return object_tags[s->u.rename.object == SQL_OBJ_COLUMN
				       ? s->u.rename.holder
				       : s->u.rename.object]
		    .alter;
	case SQL_STMT_DROP:
		return object_tags[s->u.drop.object].drop;
	case SQL_STMT_SET:
		return s->u.set.kind == SQL_SET_RESET ||
			       s->u.set.kind == SQL_SET_RESET_ALL
			   ? "RESET"
			   : "SET";
	case SQL_STMT_TRANSACTION:
		return txn_tags[s->u.txn.kind];
	case SQL_STMT_DEALLOCATE:
		return s->u.deallocate.name ? "DEALLOCATE" : "DEALLOCATE ALL";
	case SQL_STMT_FETCH:
		return s->u.fetch.move ? "MOVE" : "FETCH";
	case SQL_STMT_CLOSE:
		return s->u.close.cursor ? "CLOSE CURSOR" : "CLOSE CURSOR ALL";
	case SQL_STMT_DISCARD:
		return discard_tags[s->u.discard];
	case SQL_STMT_VACUUM:
		if (s->u.vacuum.cluster)
			return "CLUSTER";
		return s->u.vacuum.analyze_only ? "ANALYZE" : "VACUUM";
	case SQL_STMT_EXTENSION:
		return s->u.extension.update || s->u.extension.member
			   ? "ALTER EXTENSION"
			   : "CREATE EXTENSION";
	case SQL_STMT_CREATE_FUNCTION:
	case SQL_STMT_DROP_FUNCTION:
	case SQL_STMT_ALTER_FUNCTION:
		return routine_tag(s);
	case SQL_STMT_GRANT:
		if (s->u.grant->target == SQL_GRANT_DEFAULTS)
			return "ALTER DEFAULT PRIVILEGES";
		return s->u.grant->revoke ? "REVOKE" : "GRANT";
	case SQL_STMT_GRANT_ROLE:
		return s->u.grant_role->revoke ? "REVOKE ROLE" : "GRANT ROLE";
	case SQL_STMT_POLICY:
		return policy_tags[s->u.policy->action];
	case SQL_STMT_RULE:
		return rule_tags[s->u.rule->command];
	case SQL_STMT_STATISTICS:
		return statistics_tags[s->u.statistics->action];
	case SQL_STMT_DEFINE:
		return s->u.define->tag;
	case SQL_STMT_OWNED:
		return s->u.owned->reassign ? "REASSIGN OWNED" : "DROP OWNED";
	case SQL_STMT_UNSUPPORTED:
		return s->u.unsupported.feature;
	default:
		ASSERT(tags[s->kind]);
		return tags[s->kind];
	}
}

const char *
sql_lock_name(enum sql_lock_strength s)
{
	static const char *const names[] = {
	    [SQL_LOCK_KEY_SHARE] = "FOR KEY SHARE",
	    [SQL_LOCK_SHARE] = "FOR SHARE",
	    [SQL_LOCK_NO_KEY_UPDATE] = "FOR NO KEY UPDATE",
	    [SQL_LOCK_UPDATE] = "FOR UPDATE",
	};

	return names[s];
}
