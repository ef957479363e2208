/* The language does not depend on the version of libpg_query. */
#include "sql/parse/pgparse.h"
#include "sql/t/parse_case.h"

#define MERGE "merge into t using s on true "

static void
newer_syntax_is_not_supported(void)
{
	/* A statement, and words of its error. */
	static const char *const cases[][2] = {
	    {"select now() at local", "AT LOCAL"},
	    {"select 1 from (select 1)", "alias"},
	    {"select 1; select 1 from t, lateral (values (1))", "alias"},
	    {"select 0x1F", "prefix"},
	    {"select 0o17", "prefix"},
	    {"select 0b_1", "prefix"},
	    {"select 1h, 1_000", "underscores"},
	    {"select 1.0_1", "underscores"},
	    {"select 1e1_0", "underscores"},
	    {"create table t (a varchar(1_0))", "underscores"},
	    {"create table t (a text storage plain)", "STORAGE in"},
	    {"create schema s create table t (a text storage main)",
		"STORAGE in"},
	    {"alter table t add a text storage default", "STORAGE in"},
	    {"alter table t alter a set storage default", "DEFAULT for"},
	    {"alter table t alter a set statistics default", "DEFAULT for"},
	    {"alter index i alter 1 set statistics default", "DEFAULT for"},
	    {"alter table t set access method default", "DEFAULT for"},
	    {"alter table t alter a set expression as (1)", "EXPRESSION"},
	    {"alter domain d add not null", "ADD NOT NULL"},
	    {"alter domain d add constraint c not null", "ADD NOT NULL"},
	    {"alter type e drop value 'a'", "DROP VALUE"},
	    {"copy t from stdin csv force not null *", "FORCE"},
	    {"copy t from stdin csv force null *", "FORCE"},
	    {"copy t from stdin (null default)", "COPY option"},
	    {"grant a to b with inherit false", "membership"},
	    {"grant a to b with admin false", "membership"},
	    {"grant a to b with admin option, set true", "membership"},
	    {"revoke set option for a from b", "membership"},
	    {"reindex database", "REINDEX"},
	    {"reindex (verbose) system concurrently;", "REINDEX"},
	    {"create statistics on a, b from t", "STATISTICS"},
	    {MERGE "when matched then delete returning *", "RETURNING"},
	    {MERGE "when not matched by source then delete", "MATCHED BY"},
	    {MERGE "when not matched by target then do nothing", "MATCHED BY"},
	    {"select xmlserialize(content x as text indent)", "INDENT"},
	    {"select a is json", "JSON"},
	    {"select a is not json object", "JSON"},
	    {"select json('1' with unique keys)", "JSON"},
	    {"select json_object('a': 1)", "JSON"},
	    {"select json_objectagg(k value v)", "JSON"},
	    {"select json_array(select 1)", "JSON"},
	    {"select json_arrayagg(a null on null)", "JSON"},
	    {"select json_value(j, '$' returning int)", "JSON"},
	    {"select * from json_table(j, '$' columns (a int))", "JSON"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct sql_stmt *s;
		const struct err *e;
		size_t n;
		bool right;

		fresh();
		e = sql_parse(arena, str_c(cases[i][0]), &s, &n);
		if (!e && s->kind == SQL_STMT_UNSUPPORTED)
			e = s->u.unsupported.error;
		right =
		    e && err_is(e, "0A000") && strstr(e->message, cases[i][1]);
		if (!right)
			fprintf(stderr, "%s: %s\n", cases[i][0],
			    e ? e->message : "accepted");
		CHECK(right);
	}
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
	while (sql_pg_keyword(n, &category))
		n++;
	CHECK(n == 460);
	CHECK_STR(sql_pg_keyword(1, &category), "absolute");
}

static void
tokens_are_those_of_version_15(void)
{
	CHECK_STR(
	    target("select E'\\v\\\\v'\n'\\' 0x1 \\v'")->u.text, "v\\v' 0x1 v");
	CHECK_STR(target("select /* \v 1_0 */ '\\v\v'")->u.text, "\\v\v");
	CHECK_STR(refused(STR("select\v1"))->sqlstate, "42601");
	check_refused("select 0xyz", "42601", 8,
	    "trailing junk after numeric literal at or near \"0x\"");
	check_refused("select $1_0", "42601", 8,
	    "trailing junk after parameter at or near \"$1_\"");
	check_refused(
	    "select ), 1_0", "42601", 8, "syntax error at or near \")\"");
	check_refused("select json_object(,)", "42601", 20,
	    "syntax error at or near \",\"");
	arena_free(arena);
	arena = NULL;
}

CU_MAIN("dialect",
    {"newer_syntax_is_not_supported", newer_syntax_is_not_supported},
    {"similar_older_syntax_is_accepted", similar_older_syntax_is_accepted},
    {"newer_keywords_are_names", newer_keywords_are_names},
    {"tokens_are_those_of_version_15", tokens_are_those_of_version_15})
