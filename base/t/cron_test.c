#include "base/cron.h"

#include <time.h>

#include "regress/lib/cu.h"

#define LAYOUT "%Y-%m-%d %H:%M:%S"

static void
the_next_time_follows_the_rules_of_cron(void)
{
	/* 2027-01-01 is a Friday. */
	static const char *const cases[][3] = {
	    {"* * * * *", "2027-01-01 10:00:00", "2027-01-01 10:01:00"},
	    {"30 2 * * *", "2027-01-01 02:29:59", "2027-01-01 02:30:00"},
	    {" 30\t2  * * * ", "2026-12-31 02:30:00", "2027-01-01 02:30:00"},
	    {"*/20 9-17/4 * * *", "2027-01-01 09:40:00", "2027-01-01 13:00:00"},
	    {"5/30,7 * * * *", "2027-01-01 09:07:00", "2027-01-01 09:35:00"},
	    {"0 0 * * MON-fri", "2027-01-01 00:00:00", "2027-01-04 00:00:00"},
	    {"0 0 * * sat-sun", "2027-01-02 00:00:00", "2027-01-03 00:00:00"},
	    {"0 0 * * 7", "2027-01-01 00:00:00", "2027-01-03 00:00:00"},
	    {"0 0 13 * 5", "2027-01-01 00:00:00", "2027-01-08 00:00:00"},
	    {"0 0 13 * 5", "2027-01-08 00:00:00", "2027-01-13 00:00:00"},
	    {"0 0 */2 * 5", "2027-01-01 00:00:00", "2027-01-15 00:00:00"},
	    {"0 0 31 * *", "2027-01-31 00:00:00", "2027-03-31 00:00:00"},
	    {"0 0 29 feb *", "2096-03-01 00:00:00", "2104-02-29 00:00:00"},
	    {"0 0 $ * *", "2028-02-01 00:00:00", "2028-02-29 00:00:00"},
	    {"0 0 1,$ * *", "2027-12-31 00:00:00", "2028-01-01 00:00:00"},
	    {"@weekly", "2027-01-01 00:00:00", "2027-01-03 00:00:00"},
	    {"@every 6h", "2027-01-01 06:00:00", "2027-01-01 12:00:00"},
	    {"@every 10s", "2027-01-01 06:00:03", "2027-01-01 06:00:10"},
	};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct tm t = {0};
		struct cron c;
		char text[32];
		time_t next;

		MUST(!cron_parse(a, cases[i][0], &c));
		MUST(strptime(cases[i][1], LAYOUT, &t) != NULL);
		next = (time_t)(cron_next(&c, (uint64_t)timegm(&t) * 1000000) /
				1000000);
		MUST(strftime(text, sizeof text, LAYOUT, gmtime_r(&next, &t)) >
		     0);
		CHECK_STR(text, cases[i][2]);
	}
	arena_free(a);
}

static void
a_malformed_schedule_is_refused(void)
{
	static const char *const cases[] = {"", "* * * *", "* * * * * *",
	    "60 * * * *", "* 24 * * *", "* * 0 * *", "* * * 13 *", "* * * * 8",
	    "*/0 * * * *", "5-1 * * * *", "1,,2 * * * *", "*-5 * * * *",
	    "-1 * * * *", "1/ * * * *", "1-2-3 * * * *", "* * * mon *",
	    "0 0 30 2 *", "@reboot", "@every ", "@every 0s", "@every 5",
	    "@every 367d", "@every 99999999999999999999s"};
	struct arena *a = arena_new(NULL, "test");
	struct cron c;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const struct err *e = cron_parse(a, cases[i], &c);

		CHECK_STR(e ? e->sqlstate : cases[i], "22023");
	}
	arena_free(a);
}

static void
a_job_has_the_notation_of_pg_cron(void)
{
	/* The seconds from 1970 to the first time, or the SQLSTATE. */
	static const char *const cases[][2] = {{"1 second", "1"},
	    {" 59 SECONDS ", "59"}, {"5seconds", "5"}, {"0 seconds", "22023"},
	    {"60 seconds", "22023"}, {"5 seconds ago", "22023"},
	    {"seconds", "22023"}, {"2 * * * * ?", "120"}, {"* * * *", "22023"},
	    {"*/100 * * * *", "3600"}, {"*/0 * * * *", "22023"},
	    {"@midnight x", "86400"}, {"@every 5s", "22023"},
	    {"@reboot", "0A000"}, {"0 0 30 2 *", "never"},
	    {"0 5-1 * * *", "never"}, {"0 $ * * *", "22023"}, {"", "22023"}};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct cron c;
		const struct err *e = cron_parse_job(a, cases[i][0], &c);
		const uint64_t us = e ? 0 : cron_next(&c, 0);

		CHECK_STR(e ? e->sqlstate
			  : us == UINT64_MAX
			      ? "never"
			      : arena_printf(a, "%u", (unsigned)(us / 1000000)),
		    cases[i][1]);
	}
	arena_free(a);
}

CU_MAIN("cron",
    {"a_job_has_the_notation_of_pg_cron", a_job_has_the_notation_of_pg_cron},
    {"the_next_time_follows_the_rules_of_cron",
	the_next_time_follows_the_rules_of_cron},
    {"a_malformed_schedule_is_refused", a_malformed_schedule_is_refused})
