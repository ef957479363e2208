/* The format of backups and archives, on a store in memory. */
#include <stdio.h>

#include "cluster/backup/archive.h"
#include "cluster/backup/backup_set.h"
#include "cluster/backup/excerpt.h"
#include "cluster/backup/export.h"
#include "cluster/backup/format_int.h"
#include "cluster/backup/progress.h"
#include "cluster/backup/reader.h"
#include "cluster/backup/standbys.h"
#include "cluster/backup/tail.h"
#include "cluster/catalog.h"
#include "cluster/feature.h"
#include "cluster/row.h"
#include "cluster/t/vec.h"
#include "regress/lib/filestore_memory.h"

#define OK(call) MUST(is_ok(call))
#define TABLE    CL_ID_FIRST
#define KEYS     40u
/* Stamps of the tests are whole milliseconds. */
#define AT(ms) CL_STAMP_OF_MS(ms)

static struct arena *a;
static struct filestore *store;
static struct cl_omissions omitted; /* by the next files that are written */
static const uint8_t cluster[16] = {1, 2, 3};

static bool
is_ok(const struct err *e)
{
	if (e)
		printf("%s %s\n", e->sqlstate, e->message);
	return !e;
}

static bool
says(const struct err *e, const char *sqlstate, const char *text)
{
	bool found = e && err_is(e, sqlstate) && strstr(e->message, text);

	if (!found)
		printf("expected %s, got %s\n", text, e ? e->message : "none");
	return found;
}

static void
begin(void)
{
	a = vec_arena();
	store = filestore_memory(a, "dir");
	omitted = (struct cl_omissions){0};
}

static struct cl_backup_source *
source_at(uint64_t ms)
{
	struct cl_backup_source *s = NEW(a, struct cl_backup_source);

	memcpy(s->cluster, cluster, sizeof cluster);
	s->level = 6;
	s->stamp = AT(ms);
	return s;
}

/* Every fourth key is the catalog's. */
static struct str
key_of(uint32_t n)
{
	struct buf b;

	buf_init(&b, a);
	cl_key_prefix(&b, n % 4 ? TABLE : CL_TABLE_OBJECTS, 0);
	buf_be32(&b, n);
	return buf_view(&b);
}

/* A tombstone if `content` is empty. */
static struct str
row_of(uint64_t ms, struct str content)
{
	struct buf b;

	buf_init(&b, a);
	cl_row_begin(&b, (uint8_t)(content.len ? 0 : CL_ROW_TOMBSTONE));
	cl_row_set_stamp(b.p, AT(ms));
	if (content.len)
		cl_row_col(&b, 1, CL_TAG_BYTEA, content);
	return buf_view(&b);
}

static struct str
content_of(const char *name)
{
	uint64_t size = 0;
	size_t got;
	void *p;

	OK(filestore_size(store, a, name, &size));
	p = arena_alloc(a, size + 1);
	OK(filestore_read(store, a, name, 0, p, size, &got));
	return str_of(p, got);
}

static bool
has_file(const char *name)
{
	uint64_t size;

	return !filestore_size(store, a, name, &size);
}

/* Reads a whole cut into rows[n], and checks the order. */
static struct err *
read_cut(cl_stamp until, struct str rows[KEYS])
{
	struct arena *own = arena_new(a, "cut");
	bool past_catalog = false;
	struct cl_cut *cut;
	struct str key, value;
	struct err *e = cl_cut_open(store, own, until, &cut);

	memset(rows, 0, KEYS * sizeof *rows);
	while (!e && !(e = cl_cut_next(cut, &key, &value)) && key.len) {
		struct cur c = cur_of(str_skip(key, CL_KEY_PREFIX));
		uint32_t n = cur_be32(&c);

		MUST(n < KEYS && !rows[n].len);
		MUST(!past_catalog || !cl_key_is_catalog(key));
		past_catalog = !cl_key_is_catalog(key);
		rows[n] = arena_str(a, value);
	}
	e = e ? err_copy(a, e) : NULL;
	arena_free(own);
	return e;
}

static struct err *
restore(cl_stamp until)
{
	struct str rows[KEYS];

	return read_cut(until, rows);
}

static struct err *
verify(void)
{
	struct arena *own = arena_new(a, "verify");
	struct cl_backup_report r;
	struct err *e = cl_backup_verify(store, own, &r);

	e = e ? err_copy(a, e) : NULL;
	arena_free(own);
	return e;
}

/* The restorable periods in milliseconds, such as "10-20 25-30 ". */
static const char *
periods(void)
{
	struct cl_backup_report r;
	struct buf b;

	(void)cl_backup_verify(store, a, &r);
	buf_init(&b, a);
	for (size_t i = 0; i < r.n_periods; i++)
		buf_printf(&b, "%u-%u ",
		    (unsigned)CL_STAMP_MS(r.periods[i].from),
		    (unsigned)CL_STAMP_MS(r.periods[i].to));
	return buf_cstr(&b);
}

/* Keys 0 and 1, with stamp 1. */
static struct err *
add_base(struct cl_archive *ar, uint64_t ms)
{
	struct cl_backup_stream *s;
	struct cl_backup *b;
	struct err *e;

	TRY(cl_archive_base(ar, a, source_at(ms), &b));
	s = cl_backup_stream(b);
	OK(cl_backup_add(s, a, key_of(0), row_of(1, STR("c"))));
	OK(cl_backup_add(s, a, key_of(1), row_of(1, STR("r"))));
	cl_backup_omit(b, &omitted);
	e = cl_archive_base_finish(ar, a, b, NULL);
	cl_backup_free(b);
	return e;
}

/* One version of key 1, at the segment's end. */
static struct err *
add_segment(struct cl_archive *ar, uint64_t ms, uint64_t exact_from)
{
	struct cl_segment *s = cl_segment_begin(ar, AT(ms));
	struct err *e;

	OK(cl_segment_add(s, a, key_of(1), row_of(ms, STR("s"))));
	cl_segment_omit(s, &omitted);
	e = cl_segment_finish(s, a, AT(exact_from), NULL);
	cl_segment_free(s);
	return e;
}

/* A base at `ms`, and segments to 10, 20 and 30 later. */
static struct cl_archive *
small_archive(uint64_t ms)
{
	struct cl_archive *ar;

	OK(cl_archive_open(store, a, cluster, &ar));
	OK(add_base(ar, ms));
	for (uint64_t i = 1; i <= 3; i++)
		OK(add_segment(ar, ms + 10 * i, 0));
	return ar;
}

static const char *const small_files[] = {"HEAD", "base-000001/MANIFEST",
    "base-000001/catalog-00", "base-000001/rows-00",
    "base-000001/segment-0000000001", "base-000001/segment-0000000002",
    "base-000001/segment-0000000003"};
#define SMALL_FILES (sizeof small_files / sizeof *small_files)

/* ---- backups ---- */

static void
a_backup_of_many_blocks_reads_back(void)
{
	struct cl_backup_stream *streams[3];
	struct str rows[KEYS], got[KEYS];
	struct cl_backup_totals totals;
	struct cl_backup_report report;
	struct cl_backup *b;

	begin();
	OK(cl_backup_begin(store, a, source_at(50), &b));
	for (int i = 0; i < 3; i++)
		streams[i] = cl_backup_stream(b);
	for (uint32_t n = 0; n < KEYS; n++) {
		size_t len = n == 7 ? 3u << 20 : 1 + vec_below(300000);
		char *content = arena_alloc(a, len);

		memset(content, (int)n, len);
		rows[n] = row_of(n + 1, str_of(content, len));
		OK(cl_backup_add(streams[n % 2], a, key_of(n), rows[n]));
	}
	CHECK(says(verify(), FILESTORE_MISSING, "dir/MANIFEST"));
	OK(cl_backup_finish(b, a, &totals));
	cl_backup_free(b);
	CHECK(totals.rows == KEYS && totals.stored < totals.bytes / 100);
	OK(read_cut(CL_CUT_LATEST, got));
	for (uint32_t n = 0; n < KEYS; n++)
		CHECK(str_eq(got[n], rows[n]));
	OK(cl_backup_verify(store, a, &report));
	CHECK(!report.is_archive && report.source.stamp == AT(50));
	CHECK(memcmp(&report.in_bases, &totals, sizeof totals) == 0);
	CHECK(says(restore(AT(49)), "22023", "only the state at its own time"));
	CHECK(says(cl_backup_begin(store, a, source_at(60), &b),
	    FILESTORE_EXISTS, "not empty"));
}

static void
sorted_streams_are_merged(void)
{
	struct cl_backup_stream *streams[7];
	struct str key, value;
	struct cl_backup *b;
	struct cl_cut *cut;
	uint32_t n;

	begin();
	OK(cl_backup_begin(store, a, source_at(50), &b));
	for (int i = 0; i < 7; i++)
		streams[i] = cl_backup_stream(b);
	for (n = 1; n < 1000; n += 2)
		OK(cl_backup_add(
		    streams[vec_below(7)], a, key_of(n), row_of(1, STR("x"))));
	OK(cl_backup_finish(b, a, NULL));
	cl_backup_free(b);
	OK(cl_cut_open(store, a, CL_CUT_LATEST, &cut));
	for (n = 1; is_ok(cl_cut_next(cut, &key, &value)) && key.len; n += 2)
		CHECK(str_eq(key, key_of(n)));
	CHECK(n == 1001);
}

/* Puts the keys of `n` rising sequences, a few of one at a time, and returns
 * whether they read back in order. */
static bool
sequences_are_sorted(uint32_t n)
{
	uint32_t *next = NEW_N(a, uint32_t, n), rows = 0, read = 0;
	struct str key, value, before = STR_NONE;
	struct cl_backup *b;
	struct cl_cut *cut;
	bool rising = true;

	OK(cl_backup_begin(store, a, source_at(10), &b));
	for (uint32_t turn = 0; turn < 20 * n; turn++) {
		uint32_t i = n - 1 - turn % n;

		for (uint32_t k = 0; k <= turn % 3; k++, rows++)
			OK(cl_backup_put(b, a,
			    key_of(4 * (next[i]++ * n + i) + 1),
			    row_of(1, STR("r"))));
	}
	CHECK(cl_backup_totals(b).rows == rows);
	OK(cl_backup_finish(b, a, NULL));
	cl_backup_free(b);
	OK(cl_cut_open(store, a, CL_CUT_LATEST, &cut));
	for (; is_ok(cl_cut_next(cut, &key, &value)) && key.len; read++) {
		CHECK(cl_cut_in_base(cut));
		rising &= str_cmp(before, key) < 0;
		before = arena_str(a, key);
	}
	CHECK(read == rows);
	return rising;
}

static void
interleaved_sequences_get_a_stream_each(void)
{
	begin();
	CHECK(sequences_are_sorted(3));
	CHECK(has_file("rows-02") && !has_file("rows-03"));
	begin();
	CHECK(sequences_are_sorted(CL_BACKUP_RUNS_MAX));
	begin();
	CHECK(!sequences_are_sorted(2 * CL_BACKUP_RUNS_MAX));
}

static void
a_failed_backup_leaves_no_file(void)
{
	struct cl_backup_stream *s;
	struct cl_backup *b, *other;
	const char **names;
	size_t n;

	begin();
	OK(cl_backup_begin(store, a, source_at(50), &b));
	CHECK(says(
	    cl_backup_begin(store, a, source_at(50), &other), "55006", "dir"));
	s = cl_backup_stream(b);
	OK(cl_backup_add(s, a, key_of(1),
	    row_of(1, str_of(arena_alloc(a, 2u << 20), 2u << 20))));
	CHECK(has_file("rows-00"));
	CHECK(says(cl_backup_add(s, a, key_of(2), row_of(51, STR("x"))),
	    "XX001", "newer"));
	cl_backup_free(b);
	OK(filestore_list(store, a, "", &names, &n));
	CHECK(n == 0);
}

/* ---- archives ---- */

#define END_MS 200u

/* Each millisecond of the segment changes a few keys; some are idle. */
static void
add_random_segment(
    struct cl_archive *ar, uint64_t from, uint64_t to, struct str (*at)[KEYS])
{
	struct cl_segment *s = cl_segment_begin(ar, AT(to));
	bool idle = vec_below(4) == 0;

	for (uint64_t ms = from + 1; ms <= to; ms++)
		for (uint32_t n = 0; n < KEYS; n++)
			at[ms][n] = idle || vec_below(8) ? at[ms - 1][n]
				    : vec_below(3) ? row_of(ms, vec_bytes(9))
						   : row_of(ms, STR_NONE);
	/* In descending order, and some twice. */
	for (uint64_t ms = to; ms > from; ms--)
		for (uint32_t n = 0; n < KEYS; n++)
			for (uint64_t i = vec_below(2); i < 2; i++)
				if (at[ms][n].p != at[ms - 1][n].p)
					OK(cl_segment_add(
					    s, a, key_of(n), at[ms][n]));
	OK(cl_segment_finish(s, a, 0, NULL));
	cl_segment_free(s);
}

static void
every_cut_matches_a_model(void)
{
	static struct str at[END_MS + 1][KEYS];
	struct str got[KEYS];
	struct cl_archive *ar;

	begin();
	at[1][0] = row_of(1, STR("c"));
	at[1][1] = row_of(1, STR("r"));
	OK(cl_archive_open(store, a, cluster, &ar));
	OK(add_base(ar, 1));
	for (uint64_t from = 1, to; from < END_MS; from = to) {
		to = from + 1 + vec_below(20);
		to = to < END_MS ? to : END_MS;
		add_random_segment(ar, from, to, at);
		cl_archive_free(ar);
		OK(cl_archive_open(store, a, cluster, &ar));
		CHECK(cl_archive_state(ar).until == AT(to));
	}
	cl_archive_free(ar);
	CHECK_STR(periods(), "1-200 ");
	for (uint64_t ms = 1; ms <= END_MS; ms++) {
		OK(read_cut(AT(ms), got));
		for (uint32_t n = 0; n < KEYS; n++)
			CHECK(at[ms][n].len > CL_ROW_HEADER
				  ? str_eq(got[n], at[ms][n])
				  : !got[n].len);
	}
}

static void
a_segment_may_change_many_rows(void)
{
	struct str key, value;
	struct cl_archive *ar;
	struct cl_segment *s;
	struct cl_cut *cut;
	uint32_t rows = 0;

	begin();
	ar = small_archive(10);
	s = cl_segment_begin(ar, AT(50));
	for (uint32_t n = 0; n < 20000; n++)
		OK(cl_segment_add(s, a, key_of(n % 10000),
		    row_of(41 + n / 10000, n < 15000 ? STR("x") : STR_NONE)));
	OK(cl_segment_finish(s, a, 0, NULL));
	cl_segment_free(s);
	cl_archive_free(ar);
	OK(cl_cut_open(store, a, CL_CUT_LATEST, &cut));
	while (is_ok(cl_cut_next(cut, &key, &value)) && key.len)
		rows += str_eq(value, row_of(42, STR("x"))) ? 1 : 100000;
	CHECK(rows == 5000);
}

static void
times_that_are_not_covered_are_refused(void)
{
	struct cl_archive *ar;
	struct cl_cut *cut;
	struct err *e;

	begin();
	ar = small_archive(10);
	OK(add_segment(ar, 50, 45));
	OK(add_base(ar, 60));
	OK(add_segment(ar, 70, 0));
	cl_archive_free(ar);
	CHECK_STR(periods(), "10-40 45-50 60-70 ");
	CHECK(says(restore(AT(10) - 1), "22023", "begins later"));
	CHECK(says(restore(AT(40) + 1), "22023", "segment-0000000004"));
	CHECK(says(restore(AT(45) - 1), "22023", "segment-0000000004"));
	CHECK(says(restore(AT(50) + 1), "22023", "gap"));
	e = restore(AT(70) + 1);
	MUST(says(e, "22023", "ends earlier"));
	CHECK(strstr(e->detail, "1970-01-01 00:00:00.045000+00 to "
				"1970-01-01 00:00:00.050000+00, ") != NULL);
	/* The ends of the periods, as they are printed. */
	for (const char *ms = "\x0a\x28\x2d\x32\x3c\x46"; *ms; ms++) {
		OK(restore(AT(*ms)));
		OK(cl_cut_open_time(store, a, 1000u * (uint8_t)*ms, &cut));
		CHECK(cl_stamp_us(cl_cut_source(cut)->stamp) ==
		      1000u * (uint8_t)*ms);
	}
	CHECK(says(cl_cut_open_time(store, a, 70001, &cut), "22023", "ends"));
}

/* Begins a test with a small archive and a second base. */
static struct cl_archive *
begin_with_two_bases(void)
{
	struct cl_archive *ar;

	begin();
	ar = small_archive(10);
	OK(add_base(ar, 40));
	return ar;
}

static void
pruning_keeps_the_bases_that_a_time_needs(void)
{
	struct cl_archive *ar = begin_with_two_bases();

	OK(add_segment(ar, 50, 0));
	OK(add_base(ar, 50));
	OK(cl_archive_prune(ar, a, AT(39)));
	CHECK_STR(periods(), "10-50 ");
	OK(cl_archive_prune(ar, a, AT(40)));
	CHECK_STR(periods(), "40-50 ");
	CHECK(!has_file("base-000001/rows-00"));
	OK(cl_archive_prune(ar, a, AT(99)));
	CHECK_STR(periods(), "50-50 ");
	OK(verify());
	cl_archive_free(ar);
}

static void
the_writer_notices_each_missing_file(void)
{
	for (size_t i = 1; i < SMALL_FILES; i++) {
		struct cl_archive *ar;

		begin();
		ar = small_archive(10);
		OK(cl_archive_check(ar, a));
		OK(filestore_remove(store, a, small_files[i]));
		CHECK(says(cl_archive_check(ar, a), FILESTORE_MISSING,
		    small_files[i]));
		cl_archive_free(ar);
	}
}

static void
the_oldest_base_may_be_deleted(void)
{
	cl_archive_free(begin_with_two_bases());
	for (size_t i = 1; i < SMALL_FILES; i++)
		OK(filestore_remove(store, a, small_files[i]));
	OK(verify());
	CHECK_STR(periods(), "40-40 ");
	CHECK(says(restore(AT(20)), FILESTORE_MISSING, "base-000001/MANIFEST"));
}

static void
an_archive_has_one_writer_and_one_cluster(void)
{
	static const uint8_t other[16] = {9};
	struct cl_archive *ar, *second;
	struct cl_backup *b;

	begin();
	ar = small_archive(10);
	CHECK(
	    says(cl_archive_open(store, a, cluster, &second), "55006", "use"));
	CHECK(says(cl_archive_base(ar, a, source_at(39), &b), "55000", "ends"));
	cl_archive_free(ar);
	CHECK(says(cl_archive_open(store, a, other, &ar), "55000", "another"));
	OK(filestore_remove(store, a, "HEAD"));
	CHECK(says(cl_archive_open(store, a, cluster, &ar), "55000",
	    "not an archive"));
}

/* The writer stops at each change of the store in turn. */
static void
an_interrupted_writer_loses_nothing_that_it_finished(void)
{
	bool failed = true;

	for (uint64_t changes = 0; failed; changes++) {
		struct cl_archive *ar;
		uint64_t done = 40;

		begin();
		ar = small_archive(10);
		filestore_memory_fail_after(store, changes);
		done += add_segment(ar, 50, 0) ? 0 : 10;
		done += done < 50 || add_base(ar, 60) ? 0 : 10;
		failed = done < 60 || add_segment(ar, 70, 0);
		done += failed ? 0 : 10;
		cl_archive_free(ar);
		filestore_memory_crash(store);
		filestore_memory_fail_after(store, UINT64_MAX);
		OK(verify());
		OK(cl_archive_open(store, a, cluster, &ar));
		CHECK(cl_archive_state(ar).until == AT(done));
		OK(add_segment(ar, 80, 0));
		OK(add_base(ar, 90));
		cl_archive_free(ar);
		OK(verify());
		OK(restore(AT(75)));
	}
}

/* ---- takeover ---- */

static struct cl_archive *
claimed_by(uint64_t writer)
{
	struct cl_archive *ar;

	OK(cl_archive_open(store, a, cluster, &ar));
	OK(cl_archive_claim(ar, a, writer));
	return ar;
}

static void
a_replaced_writer_changes_nothing(void)
{
	struct cl_archive *old[12], *ar;

	begin();
	cl_archive_free(small_archive(10));
	for (size_t i = 0; i < 12; i++)
		old[i] = claimed_by(i + 1);
	ar = claimed_by(99);
	OK(add_segment(ar, 50, 0));
	OK(add_segment(ar, 60, 0));
	for (size_t i = 0; i < 12; i++) {
		CHECK(says(
		    i % 2 ? add_base(old[i], 45) : add_segment(old[i], 45, 0),
		    FILESTORE_CHANGED, "HEAD"));
		cl_archive_free(old[i]);
	}
	CHECK_STR(periods(), "10-60 ");
	CHECK(has_file("base-000001/segment-0000000004.9"));
	OK(cl_archive_check(ar, a));
	CHECK(!has_file("base-000001/segment-0000000004.9"));
	CHECK(has_file("base-000001/segment-0000000004.13"));
	OK(verify());
	cl_archive_free(ar);
}

static void
a_late_removal_misses_the_next_attempt(void)
{
	struct cl_archive *ar;
	struct cl_segment *s;
	struct cl_backup *b;

	begin();
	ar = claimed_by(1);
	OK(cl_archive_base(ar, a, source_at(5), &b));
	cl_backup_free(b);
	OK(add_base(ar, 10));
	s = cl_segment_begin(ar, AT(30));
	OK(cl_segment_add(s, a, key_of(1),
	    row_of(30, str_of(arena_alloc(a, 2u << 20), 2u << 20))));
	CHECK(has_file("base-000002/segment-0000000001"));
	cl_segment_free(s);
	OK(add_segment(ar, 20, 0));
	OK(filestore_remove_folder(store, a, "base-000001"));
	OK(filestore_remove(store, a, "base-000002/segment-0000000001"));
	CHECK_STR(periods(), "10-20 ");
	cl_archive_free(ar);
}

static void
an_archive_stays_readable_after_its_last_base(void)
{
	struct cl_archive *ar;
	struct cl_head head;

	begin();
	cl_archive_free(claimed_by(1));
	OK(cl_head_read(store, a, &head));
	head.last_base = INT32_MAX - 1;
	OK(filestore_replace(store, a, CL_HEAD_NAME, cl_head_encode(a, &head)));
	ar = claimed_by(2);
	OK(add_base(ar, 10));
	CHECK(says(add_base(ar, 20), "54000", "no numbers left"));
	OK(add_segment(ar, 20, 0));
	CHECK_STR(periods(), "10-20 ");
	OK(verify());
	cl_archive_free(ar);
}

/* A successor may begin a base between the pruner's swap and its listing. */
static void
pruning_spares_the_base_of_a_successor(void)
{
	struct cl_archive *ar = begin_with_two_bases();

	OK(cl_archive_claim(ar, a, 1));
	OK(filestore_replace(store, a, "base-000003/rows-00", STR("x")));
	OK(cl_archive_prune(ar, a, AT(99)));
	CHECK(!has_file("base-000001/rows-00"));
	CHECK(has_file("base-000003/rows-00"));
	cl_archive_free(ar);
}

static void
the_writer_restores_a_deleted_head(void)
{
	struct cl_archive *ar = begin_with_two_bases();

	OK(cl_archive_claim(ar, a, 1));
	OK(filestore_remove(store, a, "HEAD"));
	OK(add_segment(ar, 50, 0));
	CHECK_STR(periods(), "10-50 ");
	cl_archive_free(ar);
}

/* ---- backup sets ---- */

#define FOLDER(n) "1970-01-01T000000Z-000000ab-" #n

static struct cl_backup_set *
opened_set(void)
{
	struct cl_backup_set *s = NEW(a, struct cl_backup_set);

	*s = (struct cl_backup_set){
	    .store = store, .arena = a, .id = 0xab, .created_us = 5};
	memcpy(s->cluster, cluster, sizeof cluster);
	OK(cl_set_open(s));
	return s;
}

/* Writes the files of an attempt that starts at that microsecond. */
static struct cl_backup_set *
attempted_with(uint64_t us, uint32_t level, uint32_t incrementals)
{
	struct cl_backup_source *source = source_at(us);
	struct cl_backup_set *s = opened_set();
	struct filestore *folder;
	struct cl_backup *b;
	const char *parent;

	source->tag = us % 2;
	source->level = level;
	OK(cl_set_begin(s, 7, us));
	OK(filestore_sub(store, a, cl_set_folder(s, &s->last), true, &folder));
	OK(cl_backup_begin(folder, a, source, &b));
	OK(cl_set_find_parent(s, incrementals, &parent));
	if (parent)
		OK(cl_backup_set_parent(b, a, parent));
	cl_backup_omit(b, &omitted);
	OK(cl_backup_put(b, a, key_of(1), row_of(1, STR("r"))));
	OK(cl_backup_finish(b, a, NULL));
	cl_backup_free(b);
	return s;
}

static struct cl_backup_set *
attempted(uint64_t us)
{
	return attempted_with(us, source_at(us)->level, 0);
}

/* Returns the last character of each name that is left. */
static const char *
after_expiry(uint64_t before_us, uint32_t keep)
{
	struct cl_backup_set *s = opened_set();
	const char **names;
	struct buf b;
	size_t n;

	OK(cl_set_expire(s, before_us, keep));
	OK(cl_set_sweep(s));
	OK(filestore_list(store, a, "", &names, &n));
	buf_init(&b, a);
	for (size_t i = 0; i < n; i++)
		buf_put(&b, strchr(names[i], 0) - 1, 1);
	return buf_cstr(&b);
}

static void
retention_keeps_the_newest_whole_backups(void)
{
	begin();
	for (uint64_t us = 1; us <= 6; us++)
		OK(cl_set_commit(attempted(us)));
	CHECK(strstr(verify()->hint, FOLDER(4) "\" and 3 more") != NULL);
	CHECK(strstr(restore(CL_CUT_LATEST)->hint, "first: \"" FOLDER(6)) !=
	      NULL);
	CHECK_STR(after_expiry(99, 7), "123456E");
	CHECK_STR(after_expiry(2, 1), "23456E");
	CHECK_STR(after_expiry(99, 4), "3456E");
	OK(filestore_remove(store, a, FOLDER(6) "/rows-00"));
	OK(filestore_replace(store, a, FOLDER(5) "/MANIFEST", STR("x")));
	CHECK_STR(after_expiry(99, 1), "456E");
}

/* Backups 1, 2, 5 and 7 are full ones. */
static void
retention_keeps_the_parents_of_a_backup(void)
{
	begin();
	OK(cl_set_commit(attempted(1)));
	for (uint64_t us = 2; us <= 8; us++) {
		if (us == 7)
			OK(filestore_remove(store, a, FOLDER(6) "/rows-00"));
		OK(cl_set_commit(
		    attempted_with(us, CL_FEATURE_BACKUP_PIECES, 2)));
	}
	CHECK_STR(after_expiry(4, 1), "2345678E");
	CHECK_STR(after_expiry(6, 1), "5678E");
	CHECK_STR(after_expiry(99, 1), "78E");
}

static void
retention_spares_foreign_files(void)
{
	static const char *const foreign[] = {"notes", "monday/MANIFEST",
	    FOLDER(1) "/rows-00.bak", FOLDER(1) ".kept/MANIFEST",
	    "1970-01-01T000000Z-000000ac-1/MANIFEST"};
	struct cl_backup_set *s;

	begin();
	OK(cl_set_commit(attempted(1)));
	OK(cl_set_commit(attempted(2)));
	for (size_t i = 0; i < sizeof foreign / sizeof *foreign; i++)
		OK(filestore_replace(store, a, foreign[i], STR("x")));
	(void)after_expiry(99, 1);
	CHECK(!has_file(FOLDER(1) "/MANIFEST"));
	for (size_t i = 0; i < sizeof foreign / sizeof *foreign; i++)
		CHECK(has_file(foreign[i]));
	s = opened_set();
	s->cluster[0]++;
	CHECK(says(cl_set_open(s), "55000", "another cluster"));
}

static void
only_the_last_attempt_commits(void)
{
	struct cl_backup_set *first, *stale, *second;

	begin();
	first = attempted(1);
	stale = opened_set();
	second = attempted(2);
	OK(cl_set_sweep(stale));
	CHECK(says(cl_set_commit(first), FILESTORE_CHANGED, "SCHEDULE"));
	CHECK_STR(after_expiry(99, 1), "2E");
	OK(cl_set_commit(second));
}

/* ---- missing tables ---- */

static void
omit(uint32_t id, cl_stamp after, cl_stamp until)
{
	cl_omissions_add(&omitted, a,
	    &(struct cl_omission){id, id, 2, after, until, .name = "t"});
}

static void
a_missing_table_is_refused_until_the_catch_up(void)
{
	struct cl_archive *ar;
	struct cl_segment *s;
	struct str rows[KEYS];

	begin();
	ar = claimed_by(7);
	OK(add_base(ar, 10));
	omit(TABLE, AT(10), CL_OMISSION_OPEN);
	OK(add_segment(ar, 20, 0));
	CHECK_STR(periods(), "10-10 ");
	CHECK(cl_archive_last_whole(ar) == AT(10));
	CHECK(says(restore(CL_CUT_LATEST), "22023", "lacks \"t\""));
	CHECK(says(verify(), "22023", "partial"));
	s = cl_segment_begin(ar, AT(30));
	OK(cl_segment_add(s, a, key_of(2), row_of(12, STR("late"))));
	omitted.n = 0;
	omit(0, AT(10), AT(30));
	cl_segment_omit(s, &omitted);
	OK(cl_segment_finish(s, a, 0, NULL));
	cl_segment_free(s);
	OK(read_cut(AT(15), rows));
	CHECK(str_eq(rows[2], row_of(12, STR("late"))));
	CHECK(str_eq(rows[1], row_of(1, STR("r"))));
	omit(TABLE, AT(30), AT(40));
	OK(add_segment(ar, 50, 0));
	OK(verify());
	CHECK_STR(periods(), "10-30 40-50 ");
	OK(filestore_remove(store, a, "base-000001/segment-0000000002"));
	CHECK_STR(periods(), "10-10 ");
	CHECK(says(restore(AT(15)), "58P01", "segment-0000000002"));
	cl_archive_free(ar);
}

static void
an_omission_can_name_groups(void)
{
	struct cl_omissions read;
	struct buf b;
	struct cur c;

	begin();
	omit(5, 0, CL_OMISSION_OPEN);
	cl_group_set_add(&omitted.items[0].groups, 9);
	omitted.items[0].keys = 7;
	buf_init(&b, a);
	cl_omissions_put(&b, &omitted);
	GOLDEN(&b, "01 05000000 05000000 02000080 0000000000000000"
		   "ffffffffffffffff 0174 020002 0700000000000000");
	c = cur_of(buf_view(&b));
	read = cl_omissions_get(&c, a);
	CHECK(cur_done(&c) && read.items[0].placement == 2);
	CHECK(!cl_omissions_grow(&omitted, &read));
	cl_group_set_add(&read.items[0].groups, 3);
	CHECK(cl_omissions_grow(&omitted, &read));
	CHECK(!cl_omissions_grow(&read, &omitted));

	/* The same keys, in two omissions. */
	omit(5, 0, CL_OMISSION_OPEN);
	cl_group_set_add(&omitted.items[1].groups, 3);
	omitted.items[1].keys = 4;
	read.items[0].keys = 11;
	CHECK(!cl_omissions_grow(&omitted, &read));
	/* The same groups, with other keys. */
	read.items[0].keys = 12;
	CHECK(cl_omissions_grow(&omitted, &read));
	/* Files without the table have no rows of it to keep. */
	omit(5, 0, CL_OMISSION_OPEN);
	CHECK(!cl_omissions_grow(&omitted, &read));
}

static void
retention_keeps_the_last_files_with_a_missing_table(void)
{
	struct cl_archive *ar;

	begin();
	ar = claimed_by(7);
	for (uint64_t ms = 10; ms <= 40; ms += 10) {
		if (ms == 30)
			omit(TABLE, 0, CL_OMISSION_OPEN);
		OK(add_base(ar, ms));
	}
	OK(cl_archive_prune(ar, a, AT(99)));
	CHECK_STR(periods(), "20-20 ");
	CHECK(!has_file("base-000003/MANIFEST"));
	omitted.n = 0;
	OK(add_base(ar, 50));
	OK(cl_archive_prune(ar, a, AT(99)));
	CHECK_STR(periods(), "50-50 ");
	cl_archive_free(ar);
	begin();
	for (uint32_t us = 1; us <= 6; us++) {
		if (us == 3 || us == 5)
			omit(TABLE + us, 0, CL_OMISSION_OPEN);
		OK(cl_set_commit(attempted(us)));
	}
	CHECK_STR(after_expiry(99, 1), "246E");
}

/* The checksums at the ends are left out. */
static void
format_3_is_stable(void)
{
	const char *list = "01 00010000 00010000 02000000 0000000000000000 "
			   "ffffffffffffffff 0174";
	struct cl_archive *ar;
	struct str head;

	begin();
	ar = claimed_by(7);
	omit(256, 0, CL_OMISSION_OPEN);
	OK(add_base(ar, 10));
	cl_archive_free(ar);
	CHECK(str_has_prefix(content_of("base-000001/MANIFEST"),
	    vec_unhex(arena_printf(a,
		"736b61696462424b03000100 0000000000000000 %s 010203", list))));
	head = content_of("HEAD");
	CHECK(str_has_prefix(head, vec_unhex("736b61696462424b03000200 01")));
	CHECK(str_eq(str_of(head.p + 113, head.len - 121), vec_unhex(list)));
}

static void
level_9_formats_are_stable(void)
{
	struct cl_backup_source *source;
	struct cl_backup *b;

	begin();
	source = source_at(10);
	source->tag = 0xcd;
	OK(cl_backup_begin(store, a, source, &b));
	OK(cl_backup_finish(b, a, NULL));
	cl_backup_free(b);
	CHECK(str_eq(content_of("MANIFEST"),
	    vec_unhex("736b61696462424b02000100cd000000000000000102030000000000"
		      "00000000000000000600000000000a000000000000000000e451b445"
		      "48c8edf6")));
	begin();
	cl_archive_free(claimed_by(7));
	CHECK(str_eq(content_of("HEAD"),
	    vec_unhex("736b61696462424b0200020001000000000000000700000000000000"
		      "0000000001010203000000000000000000000000000000000069c0cc"
		      "1b079abf36")));
	OK(cl_set_commit(attempted(6)));
	(void)attempted(8);
	CHECK(str_eq(content_of("SCHEDULE"),
	    vec_unhex("736b61696462424b0100060001020300000000000000000000000000"
		      "ab000000050000000000000007000000000000000000000000000000"
		      "02000000000000000800000000000000010000000000000006000000"
		      "000000000ce8feb85f6f0d65")));
}

/* ---- damage ---- */

/* Writes the file, and expects the readers to name it. */
static void
refused_with(const char *name, struct str bytes)
{
	struct err *errors[2];

	OK(filestore_replace(store, a, name, bytes));
	errors[0] = verify();
	errors[1] = restore(CL_CUT_LATEST);
	for (int i = 0; i < 2; i++)
		CHECK(says(errors[i],
		    errors[i] && err_is(errors[i], "0A000") ? "0A000" : "XX001",
		    name));
}

static void
each_changed_or_missing_byte_is_refused_by_name(void)
{
	begin();
	cl_archive_free(small_archive(10));
	for (size_t f = 0; f < SMALL_FILES; f++) {
		const char *name = small_files[f];
		struct str whole = content_of(name);
		char *copy = arena_cstr(a, whole);

		for (size_t i = 0; i < whole.len; i++) {
			copy[i] = (char)(whole.p[i] ^ 1 << vec_below(8));
			refused_with(name, str_of(copy, whole.len));
			copy[i] = whole.p[i];
			refused_with(name, str_of(copy, i));
		}
		refused_with(name, str_of(copy, whole.len + 1));
		OK(filestore_remove(store, a, name));
		CHECK(says(verify(), FILESTORE_MISSING, name));
		CHECK(says(restore(CL_CUT_LATEST), FILESTORE_MISSING, name));
		OK(filestore_replace(store, a, name, whole));
	}
	OK(verify());
}

static void
swapped_and_foreign_files_are_refused_by_name(void)
{
	struct str own[SMALL_FILES], foreign[SMALL_FILES];

	begin();
	cl_archive_free(small_archive(11));
	for (size_t f = 0; f < SMALL_FILES; f++)
		foreign[f] = content_of(small_files[f]);
	store = filestore_memory(a, "dir");
	cl_archive_free(small_archive(10));
	for (size_t f = 0; f < SMALL_FILES; f++)
		own[f] = content_of(small_files[f]);
	for (size_t f = 1; f < SMALL_FILES; f++) {
		for (size_t g = 0; g < SMALL_FILES; g++) {
			if (g != f)
				refused_with(small_files[f], own[g]);
			if (!str_eq(foreign[g], own[f]))
				refused_with(small_files[f], foreign[g]);
		}
		OK(filestore_replace(store, a, small_files[f], own[f]));
	}
}

static void
damage_loses_only_later_times(void)
{
	struct err *e;

	begin();
	cl_archive_free(small_archive(10));
	OK(filestore_remove(store, a, "base-000001/segment-0000000002"));
	CHECK_STR(periods(), "10-20 ");
	OK(restore(AT(20)));
	e = restore(AT(20) + 1);
	MUST(says(e, FILESTORE_MISSING, "segment-0000000002"));
	CHECK(strstr(e->detail, "to 1970-01-01 00:00:00.020000+00.") != NULL);
}

static void
a_newer_format_is_refused(void)
{
	struct str head;
	char *copy;

	begin();
	cl_archive_free(small_archive(10));
	head = content_of("HEAD");
	copy = arena_cstr(a, head);
	copy[8] = 5;
	OK(filestore_replace(store, a, "HEAD", str_of(copy, head.len)));
	CHECK(says(verify(), "0A000", "dir/HEAD\" has format 5"));
}

/* ---- golden vectors ---- */

/* A base at 10 and a segment to 20 that is exact from 15. Another version of
 * zstd may write other bytes, so the vectors are only read. */
static const char *const golden[] = {
    "736b61696462424b010002000102030000000000000000000000000001000000"
    "01000000a10ace77ac758c9a00000a0000000000000014000000000001000000"
    "00000000fe2dea64ac915d1518010000000000008f00000000000000e182f9fc"
    "2ced529c",
    "736b61696462424b010001000102030000000000000000000000000006000000"
    "00000a0000000000020000000300890000000000000029176f93e3dd6a180400"
    "8f000000000000007e1ea985eebd2e8aa10ace77ac758c9a",
    "736b61696462424b010003001d0000001a00000028b52ffd201aa50000600a00"
    "000001000e010108016302002f852f5004c53821049f4ea56601000000000000"
    "0018000000000000000000000000000000000000000000000000000000000000"
    "00000000000000000000000000000000000000000000000000c53821049f4ea5"
    "6629176f93e3dd6a18",
    "736b61696462424b01000400230000001a00000028b52ffd201ad100000a0000"
    "40000000000000010e0100000001000000000001080172e4bffa93fa2c102301"
    "0000000000000018000000000000000000000000000000000000000000000000"
    "00000000000000000000000000000000000000000000000000000000000000e4"
    "bffa93fa2c10237e1ea985eebd2e8a",
    "736b61696462424b01000500230000001a00000028b52ffd201ad100000a0000"
    "40000000000000010e0100000014000000000001080173efa4700aeafe821c01"
    "000000000000001800000000000000a10ace77ac758c9a0100000000000000a1"
    "0ace77ac758c9a00000a0000000000000014000000000000000f0000000000ef"
    "a4700aeafe821cfe2dea64ac915d15"};

static void
format_1_stays_readable(void)
{
	struct str rows[KEYS];
	struct cl_backup_report r;

	begin();
	for (size_t f = 0; f < sizeof golden / sizeof *golden; f++)
		OK(filestore_replace(
		    store, a, small_files[f], vec_unhex(golden[f])));
	OK(cl_backup_verify(store, a, &r));
	CHECK(r.is_archive && r.bases == 1 && r.segments == 1);
	CHECK(r.source.level == 6 && r.source.stamp == AT(10));
	CHECK(memcmp(r.source.cluster, cluster, sizeof cluster) == 0);
	CHECK_STR(periods(), "10-10 15-20 ");
	OK(read_cut(AT(15), rows));
	CHECK(str_eq(rows[1], row_of(1, STR("r"))));
	OK(read_cut(AT(20), rows));
	CHECK(str_eq(rows[0], row_of(1, STR("c"))));
	CHECK(str_eq(rows[1], row_of(20, STR("s"))));
}

#include "cluster/t/backup_owners.inc"
#include "cluster/t/backup_pieces.inc"

CU_MAIN("backup",
    {"a_backup_of_many_blocks_reads_back", a_backup_of_many_blocks_reads_back},
    {"an_archive_stays_readable_after_its_last_base",
	an_archive_stays_readable_after_its_last_base},
    {"sorted_streams_are_merged", sorted_streams_are_merged},
    {"interleaved_sequences_get_a_stream_each",
	interleaved_sequences_get_a_stream_each},
    {"a_failed_backup_leaves_no_file", a_failed_backup_leaves_no_file},
    {"every_cut_matches_a_model", every_cut_matches_a_model},
    {"a_segment_may_change_many_rows", a_segment_may_change_many_rows},
    {"times_that_are_not_covered_are_refused",
	times_that_are_not_covered_are_refused},
    {"pruning_keeps_the_bases_that_a_time_needs",
	pruning_keeps_the_bases_that_a_time_needs},
    {"the_writer_notices_each_missing_file",
	the_writer_notices_each_missing_file},
    {"the_oldest_base_may_be_deleted", the_oldest_base_may_be_deleted},
    {"an_archive_has_one_writer_and_one_cluster",
	an_archive_has_one_writer_and_one_cluster},
    {"an_interrupted_writer_loses_nothing_that_it_finished",
	an_interrupted_writer_loses_nothing_that_it_finished},
    {"a_replaced_writer_changes_nothing", a_replaced_writer_changes_nothing},
    {"a_late_removal_misses_the_next_attempt",
	a_late_removal_misses_the_next_attempt},
    {"pruning_spares_the_base_of_a_successor",
	pruning_spares_the_base_of_a_successor},
    {"the_writer_restores_a_deleted_head", the_writer_restores_a_deleted_head},
    {"retention_keeps_the_newest_whole_backups",
	retention_keeps_the_newest_whole_backups},
    {"retention_keeps_the_parents_of_a_backup",
	retention_keeps_the_parents_of_a_backup},
    {"retention_spares_foreign_files", retention_spares_foreign_files},
    {"only_the_last_attempt_commits", only_the_last_attempt_commits},
    {"a_missing_table_is_refused_until_the_catch_up",
	a_missing_table_is_refused_until_the_catch_up},
    {"retention_keeps_the_last_files_with_a_missing_table",
	retention_keeps_the_last_files_with_a_missing_table},
    {"an_omission_can_name_groups", an_omission_can_name_groups},
    {"packs_replace_old_segments", packs_replace_old_segments},
    {"incremental_backups_match_a_model", incremental_backups_match_a_model},
    {"only_adopted_files_of_guests_remain",
	only_adopted_files_of_guests_remain},
    {"an_inherited_row_must_exist", an_inherited_row_must_exist},
    {"an_excerpt_names_one_backup", an_excerpt_names_one_backup},
    {"format_4_and_packs_stay_readable", format_4_and_packs_stay_readable},
    {"a_successor_fences_the_writer_of_a_backup",
	a_successor_fences_the_writer_of_a_backup},
    {"a_follower_stops_at_gaps_and_omissions",
	a_follower_stops_at_gaps_and_omissions},
    {"a_new_owner_continues_the_chain_with_its_catalog",
	a_new_owner_continues_the_chain_with_its_catalog},
    {"owners_and_reports_are_stable", owners_and_reports_are_stable},
    {"format_3_is_stable", format_3_is_stable},
    {"level_9_formats_are_stable", level_9_formats_are_stable},
    {"each_changed_or_missing_byte_is_refused_by_name",
	each_changed_or_missing_byte_is_refused_by_name},
    {"swapped_and_foreign_files_are_refused_by_name",
	swapped_and_foreign_files_are_refused_by_name},
    {"damage_loses_only_later_times", damage_loses_only_later_times},
    {"a_newer_format_is_refused", a_newer_format_is_refused},
    {"format_1_stays_readable", format_1_stays_readable})
