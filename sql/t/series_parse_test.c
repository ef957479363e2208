#include "sql/t/parse_case.h"

static const char *
shown(const char *sql)
{
	const struct sql_expr *e = target(sql);

	return sql_deparse(arena, e);
}

static void
durations_are_intervals(void)
{
	static const char *const cases[][2] = {
	    {"select 15m", "select '15 m'::interval"},
	    {"select 1h30m", "select '1 h 30 m'::interval"},
	    {"select .5s + 2us", "select '.5 s'::interval + '2 us'::interval"},
	    {"select -(2d)", "select -('2 d'::interval)"},
	    {"select f('é 1d', 1w /* 2w */, 3)",
		"select f('é 1d', '1 w'::interval, 3)"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char got[80];

		snprintf(got, sizeof got, "%s", shown(cases[i][0]));
		CHECK_STR(got, shown(cases[i][1]));
	}
	CHECK(target("select 'é' || 15m")->args[1]->position == 15);
	CHECK(
	    one("select 1 from t as of system time now() - 5m", SQL_STMT_SELECT)
		->as_of != NULL);
}

static void
other_junk_and_other_places_are_errors(void)
{
	check_refused("select 1d, 2x", "42601", 12,
	    "trailing junk after numeric literal at or near \"2x\"");
	check_refused("select 1h30", "42601", 8,
	    "trailing junk after numeric literal at or near \"1h30\"");
	check_refused(
	    "select 1d from", "42601", 15, "syntax error at end of input");
	check_refused(
	    "select 1d 2d", "42601", 11, "a duration is not allowed here");
	check_refused("alter role r password 5s", "42601", 23,
	    "a duration is not allowed here");
	check_refused(
	    "select 'a'5s", "42601", 11, "a duration is not allowed here");
}

static void
clauses_become_options(void)
{
	const struct sql_create_table *t = one(
	    "CREATE TIMESERIES TABLE IF NOT EXISTS s.é (OOO '1 min', SERIES "
	    "KEY (Site, \"M\"), RETENTION 90d) WITH (nodes = ['a'], x = 5s)",
	    SQL_STMT_CREATE_TABLE)
					       ->u.create_table;
	const struct sql_option *key =
	    sql_option_find(&t->options, "series_key");

	CHECK(t->open && t->if_not_exists && t->options.n == 5);
	MUST(key && key->list.n == 2);
	CHECK(key->position == 57);
	CHECK_STR(sql_option_word(key->list.items[0]), "site");
	CHECK_STR(sql_option_word(key->list.items[1]), "M");
	CHECK_STR(sql_option_find(&t->options, "retention")->text, "90 d");
	CHECK_STR(sql_option_find(&t->options, "ooo")->text, "1 min");
	CHECK_STR(sql_option_find(&t->options, "x")->text, "5 s");
}

static void
clauses_stand_anywhere_among_columns(void)
{
	const struct sql_create_table *t =
	    one("create timeseries table t (ooo 1s, series numeric(4, 1), "
		"series key (series), retention 1d, retention int[] default "
		"array[1, 2], ooo interval default 1h)",
		SQL_STMT_CREATE_TABLE)
		->u.create_table;

	MUST(!t->open && t->n_columns == 3 && t->options.n == 3);
	CHECK_STR(t->columns[0].name, "series");
	CHECK_STR(t->columns[1].name, "retention");
	CHECK_STR(t->columns[2].name, "ooo");
}

static void
malformed_clauses_are_errors(void)
{
	check_refused("create timeseries table t (a int)", "42601", 25,
	    "a time-series table needs a series key");
	check_refused("create timeseries table t", "42601", 26,
	    "syntax error at end of input");
	check_refused("create timeseries view v", "42601", 19,
	    "syntax error at or near \"view\"");
	check_refused("create timeseries table t (series key (a", "42601", 41,
	    "syntax error at end of input");
	check_refused("create timeseries table t (series key (a) ooo 1s)",
	    "42601", 43, "syntax error at or near \"ooo\"");
	check_refused("create timeseries table t (ooo 1s, ooo 2s)", "42601", 36,
	    "conflicting or redundant options");
	arena_free(arena);
	arena = NULL;
}

CU_MAIN("series_parse", {"durations_are_intervals", durations_are_intervals},
    {"other_junk_and_other_places_are_errors",
	other_junk_and_other_places_are_errors},
    {"clauses_become_options", clauses_become_options},
    {"clauses_stand_anywhere_among_columns",
	clauses_stand_anywhere_among_columns},
    {"malformed_clauses_are_errors", malformed_clauses_are_errors})
