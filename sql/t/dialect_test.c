/* The grammar is that of PostgreSQL 17, and text written for 15 keeps its
 * meaning. */
#include "sql/parse/pgparse.h"
#include "sql/t/parse_case.h"

#define MERGE "merge into t using s on true "

static bool
is_newer(const char *sql)
{
	struct sql_stmt *s;
	size_t n;

	fresh();
	return !sql_parse(arena, str_c(sql), &s, &n) &&
	       s->kind != SQL_STMT_UNSUPPORTED && sql_has_newer_syntax(s);
}

/* Earlier releases could not read such text from the catalog. */
static void
newer_syntax_is_marked(void)
{
	static const char *const newer[] = {"select now() at local",
	    "select 1 from (select 1)", "select 0x1F", "select 0o17",
	    "select 1.0_1", "create table t (a varchar(1_0))",
	    MERGE "when matched then delete returning *",
	    MERGE "when not matched by source then delete",
	    MERGE "when not matched by target then do nothing",
	    "select a is json", "select json('1' with unique keys)",
	    "select json_object('a': 1)", "select json_objectagg(k value v)",
	    "select json_array(select 1)",
	    "select json_value(j, '$' returning int)",
	    "select * from json_table(j, '$' columns (a int))"};

	for (size_t i = 0; i < sizeof newer / sizeof *newer; i++) {
		if (!is_newer(newer[i]))
			fprintf(stderr, "%s\n", newer[i]);
		CHECK(is_newer(newer[i]));
	}
	CHECK(!is_newer("select '0x1', 1e5, a_1 from (select 1) x"));
	CHECK(!is_newer("select json_object('{a,1}'), json_value(j, '$')"));
}

static void
similar_older_syntax_is_accepted(void)
{
	one("grant a to b with admin option", SQL_STMT_GRANT_ROLE);
	one("revoke admin option for a from b", SQL_STMT_GRANT_ROLE);
	one("copy t to stdout (null 'default', force_quote *)", SQL_STMT_COPY);
	one("copy t to stdout csv force quote *", SQL_STMT_COPY);
	one("explain (format json) select timezone(a)", SQL_STMT_EXPLAIN);
	one("create table t (format json, without time, b time without /* c */ "
	    "time zone)",
	    SQL_STMT_CREATE_TABLE);
	CHECK(
	    one("table t order by 1 fetch first row with ties", SQL_STMT_SELECT)
		->u.select->with_ties);
	CHECK(!one("table t limit 1", SQL_STMT_SELECT)->u.select->with_ties);
}

static void
newer_keywords_are_names(void)
{
	static const char *const words[] = {"json", "json_array",
	    "json_arrayagg", "json_exists", "json_object", "json_objectagg",
	    "json_query", "json_scalar", "json_serialize", "json_table",
	    "json_value", "merge_action", "system_user"};
	int n = 0, category;

	for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
		const char *w = words[i];
		char sql[100];
		const struct sql_expr *e;

		snprintf(sql, sizeof sql, "select %s(%s::%s)", w, w, w);
		e = target(sql);
		CHECK_STR(sql_deparse(arena, e), sql + strlen("select "));
		CHECK(!sql_pg_needs_quotes(w));
	}
	while (sql_pg_keyword(n, false, &category))
		n++;
	CHECK(n == 460);
	CHECK_STR(sql_pg_keyword(1, false, &category), "absolute");
}

static void
tokens_keep_their_meaning(void)
{
	CHECK_STR(
	    target("select E'\\v\\\\v'\n'\\' 0x1 \\v'")->u.text, "v\\v' 0x1 v");
	CHECK_STR(target("select /* \v 1_0 */ '\\v\v'")->u.text, "\\v\v");
	check_refused("select 0xyz", "42601", 8,
	    "trailing junk after numeric literal at or near \"0xyz\"");
	CHECK_STR(refused(STR("select $1a"))->sqlstate, "42601");
	check_refused(
	    "select ), 1_0", "42601", 8, "syntax error at or near \")\"");
	check_refused("select json_object(,)", "42601", 20,
	    "syntax error at or near \",\"");
	arena_free(arena);
	arena = NULL;
}

CU_MAIN("dialect", {"newer_syntax_is_marked", newer_syntax_is_marked},
    {"similar_older_syntax_is_accepted", similar_older_syntax_is_accepted},
    {"newer_keywords_are_names", newer_keywords_are_names},
    {"tokens_keep_their_meaning", tokens_keep_their_meaning})
