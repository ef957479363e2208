#include "gateway/system/skaidb/backup_status.h"

#include "gateway/txn/site_position.h"
#include "regress/lib/cu.h"

static const struct gw_backup_status sample = {.archive = true,
    .state = GW_BACKUP_RETRYING,
    .started_us = 1,
    .finished_us = 2,
    .as_of = 3,
    .rows = 4,
    .bytes = 300,
    .permille = 6,
    .gateway = {"g", 1},
    .directory = {"/d", 2},
    .error = {"e", 1}};
static const char golden[] = "B\1\1\5\1\2\3\4\xac\2\6\1g\2/d\1e";

static struct str
encoded(struct arena *a, const struct gw_backup_status *s)
{
	struct buf b;

	buf_init(&b, a);
	gw_backup_status_encode(&b, s);
	return buf_view(&b);
}

static void
the_format_is_stable_and_a_cut_note_is_refused(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct str note = str_c(golden);
	struct gw_backup_status s;

	CHECK(str_eq(encoded(a, &sample), note));
	CHECK(gw_backup_status_decode(note, &s));
	CHECK(str_eq(encoded(a, &s), note));
	while (note.len-- > 0)
		CHECK(!gw_backup_status_decode(note, &s));
	arena_free(a);
}

static void
a_schedule_is_appended(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct str note = str_c(arena_printf(a, "%s\1\7\6@daily", golden));
	struct gw_backup_status s;

	CHECK(gw_backup_status_decode(note, &s));
	CHECK(s.writing && s.due_us == 7 && str_eq(s.schedule, STR("@daily")));
	CHECK(str_eq(encoded(a, &s), note));
	arena_free(a);
}

static void
the_notes_of_a_standby_are_stable(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct str note =
	    str_c(arena_printf(a, "%s\1\7\1s\6paused\1r", golden));
	struct str position = STR("\1\2\0\0\0\3\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0"
				  "\5\0\0\0\0\0\0\0\1");
	struct gw_site_position at;
	struct gw_backup_status s;
	struct buf b;

	CHECK(gw_backup_status_decode(note, &s));
	CHECK(
	    str_eq(s.activity, STR("paused")) && str_eq(s.standbys, STR("r")));
	CHECK(str_eq(encoded(a, &s), note));
	CHECK(gw_site_position_get(position, &at));
	CHECK(
	    at.era == 2 && at.stamp == 3 && at.driver == 4 && at.ended_at == 5);
	buf_init(&b, a);
	gw_site_position_put(&b, &at);
	CHECK(str_eq(buf_view(&b), position));
	while (position.len-- > 0)
		CHECK(!gw_site_position_get(position, &at));
	arena_free(a);
}

static void
a_long_or_invalid_text_becomes_valid(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct gw_backup_status in = sample, out;

	in.directory = STR("a\xff"
			   "b\xc3");
	in.error = str_c(
	    arena_printf(a, "%*s\xc3\xa9", (int)GW_BACKUP_TEXT_MAX - 1, ""));
	CHECK(gw_backup_status_decode(encoded(a, &in), &out));
	CHECK(str_eq(out.directory, STR("a?b?")));
	CHECK(str_eq(str_skip(out.error, GW_BACKUP_TEXT_MAX - 1), STR("?")));
	arena_free(a);
}

CU_MAIN("backup_status",
    {"the_format_is_stable_and_a_cut_note_is_refused",
	the_format_is_stable_and_a_cut_note_is_refused},
    {"the_notes_of_a_standby_are_stable", the_notes_of_a_standby_are_stable},
    {"a_schedule_is_appended", a_schedule_is_appended},
    {"a_long_or_invalid_text_becomes_valid",
	a_long_or_invalid_text_becomes_valid})
