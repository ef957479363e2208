/* The row store, and queries whose intermediate rows exceed work_mem. */
#include "base/spill.h"
#include "regress/lib/cu.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/run.h"
#include "sql/t/fixture.h"

#define ROWS 6000

static const struct spill roomy = {.dir = "/var/tmp", .disk = 1u << 30};

static void
start(struct fixture *f, const struct spill *spill)
{
	fixture_init(f);
	f->env.work_mem = SQL_WORK_MEM_MIN;
	f->env.memory_max = 2u << 20;
	f->env.spill = spill;
}

static bool
says(const char *got, const char *part)
{
	return strstr(got, part) != NULL;
}

/* ---- the store ---- */

/* Row i; a few rows are larger than a block. */
static void
make_row(uint64_t i, struct val *row)
{
	static char text[50000];
	size_t len = i % 997 == 5 ? sizeof text : i % 50;

	memset(text, (int)(i % 251), len);
	row[0] = val_int(EX_INT8, -(int64_t)i);
	row[1] =
	    i % 3 ? val_str(EX_BYTEA, str_of(text, len)) : val_null(EX_BYTEA);
	row[2] = (struct val){.type = EX_INTERVAL, .u.iv = {1, 2, (int32_t)i}};
}

static bool
is_row(const struct val *got, uint64_t i)
{
	struct val want[3];

	make_row(i, want);
	return got && got[0].u.i == want[0].u.i && got[1].type == EX_BYTEA &&
	       got[1].null == want[1].null &&
	       (got[1].null || str_eq(got[1].u.s, want[1].u.s)) &&
	       got[2].u.iv.months == want[2].u.iv.months;
}

static void
readers_follow_appends_and_seek(void)
{
	struct fixture f;
	struct sql_store *s;
	struct sql_reader *tail, *any;
	struct val row[3], *held = NULL, *got;
	uint64_t seed = 1;
	size_t before;

	start(&f, &roomy);
	before = arena_bytes(f.arena);
	s = sql_store_new(sql_temp_new(f.arena, &f.env), f.arena, 3);
	tail = sql_reader_new(s);
	any = sql_reader_new(s);
	for (uint64_t n = 0; n < 2 * ROWS; n++) {
		uint64_t i = n % ROWS, at;

		if (n == ROWS)
			sql_store_clear(s);
		make_row(i, row);
		MUST(!sql_store_add(s, row));
		CHECK(i == 0 || is_row(held, i - 1));
		MUST(!sql_reader_next(tail, &held));
		seed = seed * 6364136223846793005u + 1442695040888963407u;
		at = (seed >> 33) % (i + 2);
		sql_reader_seek(any, at);
		MUST(!sql_reader_next(any, &got));
		CHECK(at > i ? !got : is_row(got, at));
	}
	CHECK(sql_store_count(s) == ROWS);
	CHECK(arena_bytes(f.arena) - before < 8 * SQL_WORK_MEM_MIN);
	fixture_fini(&f);
}

static void
truncated_rows_are_rejected(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val row[3];
	struct buf b;

	buf_init(&b, a);
	make_row(7, row);
	sql_row_pack(&b, row, 3);
	for (size_t len = 0; len <= b.len; len++)
		CHECK(sql_row_unpack(arena_str(a, str_of(b.p, len)), row, 3) ==
		      (len == b.len));
	arena_free(a);
}

/* ---- queries ---- */

#define SERIES " FROM generate_series(1, 60000) g "

/* Each needs several times the memory limit. */
static const struct {
	const char *sql, *answer;
} large[] = {
    {"SELECT g" SERIES "ORDER BY g % 1000, -g OFFSET 59998",
	"|1999\n|999\nSELECT 2\n"},
    {"SELECT g" SERIES "ORDER BY g % 1000 OFFSET 59998 LIMIT 5",
	"|58999\n|59999\nSELECT 2\n"},
    {"SELECT count(*), sum(n) FROM (SELECT count(*) n" SERIES
     "GROUP BY g % 50000) s",
	"|50000|60000\nSELECT 1\n"},
    {"SELECT count(*) FROM (SELECT DISTINCT g % 50000" SERIES ") s",
	"|50000\nSELECT 1\n"},
    {"SELECT count(DISTINCT g % 50000)" SERIES, "|50000\nSELECT 1\n"},
    {"SELECT max(a - b) FROM (SELECT sum(g) OVER (ROWS 2 PRECEDING) a, "
     "lag(g, 30000) OVER () b" SERIES ") s",
	"|149997\nSELECT 1\n"},
};
#define N_LARGE (sizeof large / sizeof *large)

static void
large_queries_stay_within_the_memory_limit(void)
{
	struct fixture f;

	start(&f, &roomy);
	for (size_t i = 0; i < N_LARGE; i++)
		CHECK_STR(fixture_run(&f, large[i].sql), large[i].answer);
	fixture_fini(&f);
}

static void
check_all_fail(const struct spill *spill, const char *state, const char *why)
{
	struct fixture f;

	start(&f, spill);
	for (size_t i = 0; i < N_LARGE; i++) {
		const char *got = fixture_run(&f, large[i].sql);

		CHECK(says(got, state) && says(got, why));
	}
	CHECK_STR(fixture_run(&f, "SELECT count(DISTINCT g) FROM "
				  "generate_series(1, 500) g"),
	    "|500\nSELECT 1\n");
	fixture_fini(&f);
}

static void
errors_say_why_nothing_spills(void)
{
	const struct spill missing = {
	    .dir = "/dev/null/none", .disk = 1u << 30};
	const struct spill small = {.dir = roomy.dir, .disk = 1u << 17};

	check_all_fail(NULL, "ERROR 53200", "temp_directory is not set");
	check_all_fail(&missing, "ERROR 53200", "no file could be created");
	check_all_fail(&small, "ERROR 53400", "temp_file_limit (128kB)");
}

/* The input is too short to reach a check for a cancel request by itself. */
static void
quadratic_frames_obey_cancel(void)
{
	struct fixture f;

	start(&f, &roomy);
	f.mem.fail_check = ERR(f.arena, ERRCODE_QUERY_CANCELED, "canceled");
	CHECK(says(
	    fixture_run(&f,
		"SELECT sum(g) OVER (ROWS BETWEEN 99 PRECEDING AND 99 "
		"FOLLOWING EXCLUDE CURRENT ROW) FROM generate_series(1, 40) g"),
	    "ERROR 57014"));
	fixture_fini(&f);
}

CU_MAIN("spill",
    {"readers_follow_appends_and_seek", readers_follow_appends_and_seek},
    {"truncated_rows_are_rejected", truncated_rows_are_rejected},
    {"large_queries_stay_within_the_memory_limit",
	large_queries_stay_within_the_memory_limit},
    {"errors_say_why_nothing_spills", errors_say_why_nothing_spills},
    {"quadratic_frames_obey_cancel", quadratic_frames_obey_cancel})
