/* TZif files, POSIX rules and the lookup of zone files. */
#include <stdlib.h>

#include "base/clock_zone.h"
#include "expr/datetime/zone_rules.h"
#include "expr/t/type_case.h"
#include "regress/lib/cu.h"

static int64_t
utc(int64_t year, int month, int day, int hour)
{
	return ((dt_days(year, month, day) + DT_UNIX_DAYS) * 24 + hour) * 3600;
}

static void
posix_rules_change_at_the_stated_time(void)
{
	static const struct {
		const char *rule;
		int year, month, day, hour; /* UTC */
		int before, after;          /* minutes east */
	} changes[] = {
	    {"CET-1CEST,M3.5.0,M10.5.0/3", 2100, 3, 28, 1, 60, 120},
	    {"CET-1CEST,M3.5.0,M10.5.0/3", 2100, 10, 31, 1, 120, 60},
	    {"AAA5BBB", 2024, 3, 10, 7, -300, -240},
	    {"<-04>4<-03>,M9.1.6/24,M4.1.6/24", 2024, 4, 7, 3, -180, -240},
	    {"AAA0BBB-0:30,J60/0,J300/0:30", 2024, 3, 1, 0, 0, 30},
	    {"AAA0BBB,59/0,300", 2024, 2, 29, 0, 0, 60},
	    {"<-02>2<-01>,M3.5.0/-1,M10.5.0/0", 2030, 3, 31, 1, -120, -60},
	};
	struct dt_posix p;

	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
		int64_t t = utc(changes[i].year, changes[i].month,
		    changes[i].day, changes[i].hour);

		MUST(dt_posix_parse(str_c(changes[i].rule), &p));
		CHECK(dt_posix_at(&p, t - 1)->offset == changes[i].before * 60);
		CHECK(dt_posix_at(&p, t)->offset == changes[i].after * 60);
	}
}

static void
malformed_posix_rules_are_refused(void)
{
	static const char *const bad[] = {"", "CET", "<CET-1", "CET-168",
	    "CET-1:60", "CET-1CEST,M3.5.0", "CET-1CEST,M13.5.0,M10.5.0",
	    "CET-1CEST,J0,J5", "CET-1CEST,1,366", "CET-1CEST,1,2x",
	    "ABCDEFGHIJKLMNOPQ1", "CET-1,1,2"};
	struct dt_posix p;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK(!dt_posix_parse(str_c(bad[i]), &p));
}

static void
names_stay_inside_the_database(void)
{
	static const char *const bad[] = {"", "/", "Europe", "Europe/",
	    "Europe//Paris", "/Europe/Paris", "./UTC", "Europe/../UTC",
	    "../zoneinfo/UTC", "localtime", "UTC/x"};
	struct arena *a = arena_new(NULL, "test");
	struct clock_zone file;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK(!clock_zone_read(a, str_c(bad[i]), &file));
	CHECK(!clock_zone_read(a, STR("UTC\0x"), &file));
	MUST(clock_zone_read(a, STR("eUROPE/paris"), &file));
	CHECK(str_eq(file.name, STR("Europe/Paris")));
	arena_free(a);
}

static void
files_give_history_and_future(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct clock_zone file;
	struct dt_rules r;

	MUST(clock_zone_read(a, STR("Africa/Cairo"), &file));
	MUST(dt_rules_parse(a, file.bytes, &r));
	CHECK_STR(dt_rules_at(&r, utc(1800, 1, 1, 0))->abbrev, "LMT");
	CHECK(dt_rules_at(&r, utc(2022, 7, 1, 0))->offset == 7200);
	CHECK(dt_rules_at(&r, utc(2023, 7, 1, 0))->offset == 10800);
	CHECK(!dt_rules_fixed(&r));
	MUST(clock_zone_read(a, STR("Europe/Paris"), &file));
	MUST(dt_rules_parse(a, file.bytes, &r));
	CHECK_STR(dt_rules_at(&r, utc(200000, 7, 1, 0))->abbrev, "CEST");
	arena_free(a);
}

static void
truncated_and_altered_files_are_safe(void)
{
	struct arena *a = arena_new(NULL, "test"), *work = arena_new(a, "one");
	struct clock_zone file;
	struct dt_rules r;

	MUST(clock_zone_read(a, STR("Asia/Tehran"), &file));
	for (size_t n = 0; n < file.bytes.len; n++)
		CHECK(!dt_rules_parse(work, str_of(file.bytes.p, n), &r));
	for (int i = 0; i < 5000; i++) {
		uint8_t *p;

		arena_reset(work);
		p = arena_dup(work, file.bytes.p, file.bytes.len);
		p[case_random() % file.bytes.len] = (uint8_t)case_random();
		if (!dt_rules_parse(work, str_of(p, file.bytes.len), &r))
			continue;
		CHECK(abs(dt_rules_at(&r, (int32_t)case_random())->offset) <
		      170 * 3600);
	}
	arena_free(a);
}

CU_MAIN("zone",
    {"posix_rules_change_at_the_stated_time",
	posix_rules_change_at_the_stated_time},
    {"malformed_posix_rules_are_refused", malformed_posix_rules_are_refused},
    {"names_stay_inside_the_database", names_stay_inside_the_database},
    {"files_give_history_and_future", files_give_history_and_future},
    {"truncated_and_altered_files_are_safe",
	truncated_and_altered_files_are_safe})
