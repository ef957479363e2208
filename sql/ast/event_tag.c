#include "sql/ast/event_tag.h"

#include "sql/ast/ast_define.h"
#include "sql/ast/ast_grant.h"

/* Each list has its items between commas. The first two follow a verb. */
static const char local_objects[] =
    ",ACCESS METHOD,AGGREGATE,CAST,COLLATION,CONVERSION,"
    "DOMAIN,EXTENSION,FOREIGN DATA WRAPPER,FOREIGN TABLE,FUNCTION,INDEX,"
    "LANGUAGE,MATERIALIZED VIEW,OPERATOR,OPERATOR CLASS,OPERATOR FAMILY,"
    "POLICY,PROCEDURE,PUBLICATION,ROUTINE,RULE,SCHEMA,SEQUENCE,SERVER,"
    "STATISTICS,SUBSCRIPTION,TABLE,TEXT SEARCH CONFIGURATION,"
    "TEXT SEARCH DICTIONARY,TEXT SEARCH PARSER,TEXT SEARCH TEMPLATE,"
    "TRANSFORM,TRIGGER,TYPE,USER MAPPING,VIEW,";
static const char silent_objects[] = ",DATABASE,EVENT TRIGGER,ROLE,TABLESPACE,";
static const char rewriting[] =
    ",ALTER MATERIALIZED VIEW,ALTER TABLE,ALTER TYPE,";
static const char firing[] =
    ",ALTER DEFAULT PRIVILEGES,ALTER LARGE OBJECT,COMMENT,"
    "CREATE TABLE AS,DROP OWNED,GRANT,IMPORT FOREIGN SCHEMA,"
    "REFRESH MATERIALIZED VIEW,REVOKE,SECURITY LABEL,SELECT INTO,";
static const char silent[] =
    ",ALTER SYSTEM,ANALYZE,CALL,CLUSTER,COPY,DELETE,DO,"
    "GRANT ROLE,INSERT,LOCK TABLE,MERGE,REASSIGN OWNED,REINDEX,REVOKE ROLE,"
    "SELECT,SET,TRUNCATE TABLE,UPDATE,VACUUM,";

static bool
is_listed(const char *list, struct str item)
{
	for (size_t n; *++list; list += n) {
		n = strcspn(list, ",");
		if (str_eq(str_of(list, n), item))
			return true;
	}
	return false;
}

enum sql_tag_events
sql_tag_events(const char *tag)
{
	struct str whole = str_c(tag), verb = str_of(tag, strcspn(tag, " "));
	struct str object =
	    is_listed(",ALTER,CREATE,DROP,", verb) && tag[verb.len]
		? str_skip(whole, verb.len + 1)
		: STR("");

	if (is_listed(rewriting, whole))
		return SQL_TAG_REWRITES;
	if (is_listed(firing, whole) || is_listed(local_objects, object))
		return SQL_TAG_FIRES;
	return is_listed(silent, whole) || is_listed(silent_objects, object)
		   ? SQL_TAG_SILENT
		   : SQL_TAG_UNKNOWN;
}

bool
sql_fires_events(const struct sql_stmt *s)
{
	if (s->kind == SQL_STMT_COMMENT)
		return s->u.comment.object != SQL_OBJ_DATABASE &&
		       s->u.comment.object != SQL_OBJ_ROLE;
	if (s->kind == SQL_STMT_GRANT)
		return s->u.grant->object != SQL_OBJ_DATABASE;
	if (s->kind == SQL_STMT_DEFINE &&
	    s->u.define->kind == SQL_DEF_EVENT_TRIGGER)
		return false;
	return s->kind != SQL_STMT_UNSUPPORTED &&
	       sql_tag_events(sql_tag(s)) >= SQL_TAG_FIRES;
}
