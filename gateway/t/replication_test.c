/* The formats and parsers of logical replication. */
#include "cluster/t/vec.h"
#include "gateway/replication/progress.h"
#include "gateway/replication/status.h"
#include "regress/lib/cu.h"
#include "wire/conninfo.h"
#include "wire/replication.h"

static void
progress_matches_its_vector_and_forgets_passed_copies(void)
{
	struct gw_copied runs[] = {{1, 3}, {2, 4}, {4, 9}};
	struct gw_progress p = {5, runs, 3}, back;
	struct arena *a = vec_arena();
	uint64_t from;

	CHECK(str_eq(
	    gw_progress_encode(a, &p), vec_unhex("01 05  02 04  04 09")));
	MUST(gw_progress_decode(a, gw_progress_encode(a, &p), &back));
	CHECK(gw_progress_table(
		  &back, &(struct cl_subscribed){7, 1, true}, &from) &&
	      from <= back.lsn);
	CHECK(gw_progress_table(
		  &back, &(struct cl_subscribed){7, 3, true}, &from) &&
	      from == 9);
	CHECK(gw_progress_table(
		  &back, &(struct cl_subscribed){7, 3, false}, &from) &&
	      !from);
	CHECK(!gw_progress_table(
	    &back, &(struct cl_subscribed){7, 5, true}, &from));
	CHECK(!gw_progress_decode(a, vec_unhex("02 05"), &back));
	CHECK(!gw_progress_decode(a, vec_unhex("01 05 02"), &back));
}

static void
a_report_matches_its_vector(void)
{
	const struct gw_stream_status s = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11,
	    12, 13, 14, 15, 16, 17, STR("g"), STR("e"), 0};
	struct gw_stream_status back;
	struct buf b;

	buf_init(&b, vec_arena());
	gw_stream_status_encode(&b, &s);
	CHECK(str_eq(buf_view(&b),
	    vec_unhex("52 01 0102030405060708090a0b0c0d0e0f1011 0167 0165")));
	CHECK(gw_stream_status_decode(buf_view(&b), &back) &&
	      back.failed_lsn == 17);
	while (b.len--)
		CHECK(!gw_stream_status_decode(buf_view(&b), &back));
}

static void
both_forms_of_a_connection_string_mean_the_same(void)
{
	static const char *const forms[] = {
	    "host = '::1,/run,db' port=1,,3 user=u password='a \\'@' dbname=d "
	    "sslmode=require",
	    "postgres://u:a%20'%40@[::1]:1,%2Frun,db:3/"
	    "d?sslmode=require&keepalives=1"};
	struct wire_conninfo c;

	for (size_t i = 0; i < 2; i++) {
		MUST(!wire_conninfo_read(vec_arena(), str_c(forms[i]), &c) &&
		     c.n_hosts == 3);
		CHECK_STR(c.hosts[0].address, "[::1]:1");
		CHECK_STR(c.hosts[1].address, "unix:/run/.s.PGSQL.5432");
		CHECK_STR(c.hosts[2].address, "db:3");
		CHECK_STR(c.password, "a '@");
		CHECK_STR(c.dbname, "d");
		CHECK(c.sslmode == WIRE_SSL_REQUIRE);
	}
}

static void
errors_never_quote_a_connection_string(void)
{
	static const char *const bad[] = {"host=h password=open sesame",
	    "host=h password=open sesame=1", "host=h password='sesame",
	    "postgres://u:sesame%zz@h", "postgres://u:sesame/x@h",
	    "host=h sslmode=sesame", "password=sesame", "host=a,b port=1,2,3"};
	struct wire_conninfo c;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		struct err *e =
		    wire_conninfo_read(vec_arena(), str_c(bad[i]), &c);

		CHECK(e && !strstr(e->message, "sesame"));
	}
}

static void
commands_are_told_from_sql_and_checked(void)
{
	static const struct {
		const char *text, *sqlstate;
	} refused[] = {{"START_REPLICATION 0/0", "0A000"},
	    {"base_backup", "0A000"},
	    {"CREATE_REPLICATION_SLOT s PHYSICAL", "0A000"},
	    {"START_REPLICATION SLOT s LOGICAL 0/", "42601"},
	    {"START_REPLICATION SLOT s LOGICAL 0/0 (a 'b)", "42601"},
	    {"DROP_REPLICATION_SLOT \"\"", "42601"},
	    {"IDENTIFY_SYSTEM; SELECT", "42601"}};
	struct arena *a = vec_arena();
	struct wire_command c;

	for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
		CHECK(err_is(wire_command_read(a, str_c(refused[i].text), &c),
		    refused[i].sqlstate));
	CHECK(!wire_command_read(a, STR("SELECT 'a"), &c) &&
	      c.kind == WIRE_NO_COMMAND);
	MUST(!wire_command_read(a,
	    STR("start_replication SLOT \"S\" logical 1/fF (A 'it''s', "
		"\"B\");"),
	    &c));
	CHECK(str_eq(c.slot, STR("S")) && c.lsn == 0x1000000ffull &&
	      c.n_options == 2);
	CHECK(str_eq(c.options[0].name, STR("a")) &&
	      str_eq(c.options[0].value, STR("it's")));
	CHECK(str_eq(c.options[1].name, STR("B")) && !c.options[1].value.p);
}

CU_MAIN("gateway/replication",
    {"progress_matches_its_vector_and_forgets_passed_copies",
	progress_matches_its_vector_and_forgets_passed_copies},
    {"a_report_matches_its_vector", a_report_matches_its_vector},
    {"both_forms_of_a_connection_string_mean_the_same",
	both_forms_of_a_connection_string_mean_the_same},
    {"errors_never_quote_a_connection_string",
	errors_never_quote_a_connection_string},
    {"commands_are_told_from_sql_and_checked",
	commands_are_told_from_sql_and_checked})
