/* The membership record, and the page check on real files. */
#include <fcntl.h>
#include <glob.h>
#include <unistd.h>

#include "regress/lib/cu.h"
#include "storage/engine/damage.h"
#include "storage/engine/files.h"
#include "storage/engine/wt_private.h"
#include "storage/t/rig.h"

#define VALUE_BYTES 20000u
#define BATCH       50u

static const struct st_membership sample = {.cluster = {1, [15] = 2},
    .member = 3,
    .witness = true,
    .rebuilt_s = {300, 20, 10},
    .addr = {"a:1", 3},
    .seeds = {"b,c", 3}};

static void
the_record_has_a_fixed_form_and_a_checksum(void)
{
	const struct str golden = STR("\1\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\2"
				      "\3\0\0\0\1\0\254\2\24\12\3a:1\3b,c"
				      "\xe4\xcc\x9a\x3e\x17\x7e\xba\xd1");
	struct arena *a = arena_new(NULL, "test");
	struct st_membership m;
	struct buf b;

	buf_init(&b, a);
	st_membership_put(&b, &sample);
	CHECK(str_eq(buf_view(&b), golden));
	CHECK(st_membership_get(golden, &m) && m.member == 3 && m.witness &&
	      m.rebuilt_s[2] == 10 && str_eq(m.seeds, sample.seeds));
	for (size_t i = 0; i < b.len; i++) {
		CHECK(!st_membership_get(str_of(b.p, i), &m));
		b.p[i] ^= 1;
		CHECK(!st_membership_get(buf_view(&b), &m) && !m.member);
		b.p[i] ^= 1;
	}
	arena_free(a);
}

static void
a_fourth_rebuild_waits_for_a_day(void)
{
	struct st_membership m = sample;

	CHECK(st_membership_obstacle(&m, false, 86409) != NULL);
	CHECK(st_membership_obstacle(&m, false, 86410) == NULL);
	m.rebuilt_s[2] = 0;
	CHECK(st_membership_obstacle(&m, false, 301) == NULL);
}

static void
write_job(struct kv *kv, void *arg)
{
	static uint8_t value[VALUE_BYTES];
	static uint64_t state;

	(void)arg;
	for (uint32_t i = 0; i < BATCH; i++) {
		/* Incompressible. */
		for (size_t k = 0; k < sizeof value; k++) {
			state = state * 6364136223846793005u + 1;
			value[k] = (uint8_t)(state >> 56);
		}
		kv_put(
		    kv, KV_LOG, str_of(value, 8), str_of(value, sizeof value));
	}
}

/* More than one step of the check. */
static void
write_values(struct rig *r)
{
	for (uint32_t n = 0; n < ST_PAGE_CHECK_BYTES / 4 * 5;
	     n += BATCH * VALUE_BYTES)
		engine_run(r->engine, 1, ENGINE_WRITE, write_job, NULL);
}

/* Returns the message, or "" without damage. */
static const char *
check_from(struct rig *r, struct st_page_position at)
{
	struct engine_damage *d = r->engine->damage;
	struct err *e;

	do
		e = d->check(d, r->arena, &at);
	while (!e && (at.file || at.offset));
	CHECK(!e || err_is(e, ERRCODE_DATA_CORRUPTED));
	return e ? e->message : "";
}

static void
flip(int fd, off_t at)
{
	uint8_t byte;

	MUST(pread(fd, &byte, 1, at) == 1);
	byte ^= 4;
	MUST(pwrite(fd, &byte, 1, at) == 1);
}

static void
one_wrong_bit_is_found_and_the_engine_goes_on(void)
{
	const struct st_page_position start = {0, 0};
	const off_t places[] = {1 << 20, ST_PAGE_CHECK_BYTES + (1 << 20) + 29};
	struct rig r;
	int fd;

	rig_start(&r, RIG_WT);
	r.conf.cache_bytes = 256u << 20;
	r.conf.checkpoint_log_bytes = 128u << 20;
	rig_open(&r);
	CHECK(!*check_from(&r, start));
	rig_run(&r, write_values);
	rig_close(&r);
	rig_open(&r);
	/* A checkpoint may have put a block across the position. */
	for (uint32_t i = 0; i < 3; i++)
		CHECK(!*check_from(
		    &r, (struct st_page_position){
			    KV_LOG, ST_PAGE_CHECK_BYTES + i * ST_BLOCK_UNIT}));
	fd = open(arena_printf(r.arena, "%s/log.wt", r.dir), O_RDWR);
	for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
		flip(fd, places[i]);
		CHECK(strstr(check_from(&r, start), "\"log.wt\" is damaged") !=
		      NULL);
		flip(fd, places[i]);
	}
	close(fd);
	CHECK(!*check_from(&r, start));
	rig_close(&r);
	rig_stop(&r);
}

static size_t key_bytes;

/* Long keys with a common prefix make a root page that is compressed. */
static void
rows_job(struct kv *kv, void *arg)
{
	static uint8_t key[3000], value[VALUE_BYTES];

	(void)arg;
	for (uint8_t i = 0; i < 4; i++) {
		key[key_bytes - 1] = i;
		kv_put(kv, KV_LOG, str_of(key, key_bytes),
		    str_of(value, sizeof value));
	}
}

static void
write_rows(struct rig *r)
{
	engine_run(r->engine, 1, ENGINE_WRITE, rows_job, NULL);
}

/* In turns: a wrong bit, the previous page, as after a lost write, and zeros.
 */
static void
damage_leaves(int fd)
{
	static uint8_t block[ST_BLOCK_UNIT], other[ST_BLOCK_UNIT];
	const uint8_t type_at = 24, leaf = 7;
	unsigned n = 0;

	for (off_t at = ST_BLOCK_UNIT; pread(fd, block, sizeof block, at) > 0;
	     at += ST_BLOCK_UNIT) {
		if (block[type_at] != leaf)
			continue;
		if (n++ % 3 == 0) {
			memcpy(other, block, sizeof block);
			flip(fd, at + 100);
			continue;
		}
		MUST(pwrite(fd, other, sizeof other, at) > 0);
		memset(other, 0, sizeof other);
	}
	CHECK(n >= 3);
}

static void
a_file_opens_although_its_leaves_are_damaged(void)
{
	for (key_bytes = 3; key_bytes <= 3000; key_bytes *= 1000) {
		struct rig r;
		int fd;

		rig_start(&r, RIG_WT);
		rig_open(&r);
		rig_run(&r, write_rows);
		rig_close(&r);
		fd = open(arena_printf(r.arena, "%s/log.wt", r.dir), O_RDWR);
		damage_leaves(fd);
		close(fd);
		rig_open(&r);
		CHECK(strstr(check_from(&r, (struct st_page_position){0, 0}),
			  "\"log.wt\" is damaged") != NULL);
		rig_close(&r);
		rig_stop(&r);
	}
}

static void
a_saved_row_has_a_fixed_form_and_stays(void)
{
	struct engine_damage *d;
	char bytes[16];
	struct rig r;
	glob_t files;
	ssize_t n;

	rig_start(&r, RIG_WT);
	rig_open(&r);
	d = r.engine->damage;
	for (int i = 0; i < 2; i++)
		CHECK(!d->save_row(d, r.arena, STR("ab"), STR("c")));
	CHECK(!d->save_row(d, r.arena, STR("ab"), STR("d")));
	CHECK(!d->discard(d, r.arena));
	rig_close(&r);
	rig_open(&r);
	MUST(!glob(arena_printf(r.arena, "%s/misplaced/*", r.conf.dir), 0, NULL,
	    &files));
	CHECK(files.gl_pathc == 2);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		MUST(!st_file_read(
		    r.arena, files.gl_pathv[i], bytes, sizeof bytes, &n));
		CHECK(n == 7 && memcmp(bytes, "\0\0\0\2ab", 6) == 0 &&
		      (bytes[6] == 'c' || bytes[6] == 'd'));
	}
	globfree(&files);
	rig_close(&r);
	rig_stop(&r);
}

CU_MAIN("damage",
    {"a_file_opens_although_its_leaves_are_damaged",
	a_file_opens_although_its_leaves_are_damaged},
    {"a_saved_row_has_a_fixed_form_and_stays",
	a_saved_row_has_a_fixed_form_and_stays},
    {"the_record_has_a_fixed_form_and_a_checksum",
	the_record_has_a_fixed_form_and_a_checksum},
    {"a_fourth_rebuild_waits_for_a_day", a_fourth_rebuild_waits_for_a_day},
    {"one_wrong_bit_is_found_and_the_engine_goes_on",
	one_wrong_bit_is_found_and_the_engine_goes_on})
