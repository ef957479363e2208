/* The data directory as files: log check, lock, version, cluster key, identity;
 * and the real engine on a damaged one. */
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/handshake.h"
#include "regress/lib/cu.h"
#include "storage/engine/datadir.h"
#include "storage/engine/engine_wt.h"
#include "storage/engine/engine_wt_int.h"
#include "storage/engine/kv.h"
#include "storage/engine/salvage.h"
#include "storage/engine/space.h"
#include "storage/engine/wt_private.h"
#include "storage/member/bootstrap.h"
#include "storage/runtime/identity.h"
#include "storage/t/rig.h"

static struct arena *arena;
static char dir[64];

/* The engine forgets to free what it has read of a log that it then asks to
 * repair. Called by the leak checker, where there is one. */
const char *__lsan_default_suppressions(void);
const char *
__lsan_default_suppressions(void)
{
	return "leak:libwiredtiger";
}

static int
remove_ev(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
	(void)st;
	(void)flag;
	(void)ftw;
	return remove(path);
}

static void
begin(void)
{
	arena = arena_new(NULL, "disk");
	snprintf(dir, sizeof dir, "/tmp/skaidb-disk-XXXXXX");
	MUST(mkdtemp(dir) != NULL);
}

static void
end(void)
{
	nftw(dir, remove_ev, 16, FTW_DEPTH | FTW_PHYS);
	arena_free(arena);
}

static const char *
in_dir(const char *name)
{
	return arena_printf(arena, "%s/%s", dir, name);
}

static void
write_file(const char *name, const void *p, size_t n)
{
	FILE *f = fopen(in_dir(name), "wb");

	MUST(f != NULL);
	MUST(fwrite(p, 1, n, f) == n);
	fclose(f);
}

/* ---- the log check ---- */

static void
put_record(uint8_t *at, uint32_t len)
{
	uint32_t crc;

	memset(at, 0x5a, len);
	memcpy(at, &len, 4);
	memset(at + 4, 0, 4);
	crc = st_wal_crc32c(0, at, len);
	memcpy(at + 4, &crc, 4);
}

static void
the_checksum_is_crc32c(void)
{
	CHECK(st_wal_crc32c(0, "123456789", 9) == 0xe3069283u);
	CHECK(st_wal_crc32c(st_wal_crc32c(0, "1234", 4), "56789", 5) ==
	      0xe3069283u);
}

static void
a_torn_tail_passes_and_damage_before_a_record_does_not(void)
{
	static uint8_t log[8192];
	struct st_horizon last;

	begin();
	CHECK(st_wal_check(arena, dir, NULL) == NULL); /* no log at all */
	memset(log, 0, sizeof log);
	put_record(log, 128);
	put_record(log + 128, 256);
	put_record(log + 384, 128);
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	CHECK(st_wal_check(arena, dir, &last) == NULL && !last.torn);
	/* The last record is torn. */
	log[400] ^= 1;
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	CHECK(st_wal_check(arena, dir, &last) == NULL && last.torn);
	log[400] ^= 1;
	/* One in the middle is damaged. */
	log[200] ^= 1;
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	CHECK(err_is(st_wal_check(arena, dir, NULL), ERRCODE_DATA_CORRUPTED));
	log[200] ^= 1;
	/* A hole that nothing was ever written to, in the newest file. */
	memset(log + 128, 0, 256);
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	CHECK(st_wal_check(arena, dir, NULL) == NULL);
	/* The same when the engine had gone on to the next file. */
	write_file("WiredTigerLog.0000000002", log, 128);
	CHECK(st_wal_check(arena, dir, NULL) == NULL);
	/* The one before these was flushed: it is damage. */
	write_file("WiredTigerLog.0000000003", log, 128);
	CHECK(err_is(st_wal_check(arena, dir, NULL), ERRCODE_DATA_CORRUPTED));
	/* A whole file with zeros behind is not. */
	put_record(log + 128, 256);
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	CHECK(st_wal_check(arena, dir, NULL) == NULL);
	end();
}

static void
a_record_that_did_not_extend_its_file_is_no_damage(void)
{
	static uint8_t log[16384];
	struct st_horizon last;

	begin();
	put_record(log, 128);
	put_record(log + 128, 12032);
	write_file("WiredTigerLog.0000000001", log, 8192);
	write_file("WiredTigerLog.0000000002", log, 128);
	CHECK(st_wal_check(arena, dir, &last) == NULL && last.torn);
	/* A record in its place shows that the length is wrong. */
	put_record(log + 4096, 128);
	write_file("WiredTigerLog.0000000001", log, 8192);
	CHECK(err_is(st_wal_check(arena, dir, NULL), ERRCODE_DATA_CORRUPTED));
	/* A file before the last two was flushed. */
	put_record(log + 128, 12032);
	write_file("WiredTigerLog.0000000001", log, 8192);
	write_file("WiredTigerLog.0000000003", log, 128);
	CHECK(err_is(st_wal_check(arena, dir, NULL), ERRCODE_DATA_CORRUPTED));
	end();
}

/* Records of more than a page, of which one page did not reach the disk. */
static void
a_page_that_was_never_written_is_no_damage(void)
{
	static uint8_t log[32768];

	begin();
	put_record(log, 128);
	put_record(log + 128, 12032);
	put_record(log + 12160, 128);
	memset(log + 8192, 0, 3968);
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	CHECK(err_is(st_wal_check(arena, dir, NULL), ERRCODE_DATA_CORRUPTED));
	memset(log + 8192, 0, 4096);
	put_record(log + 12288, 128);
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	CHECK(st_wal_check(arena, dir, NULL) == NULL);
	/* Zeros behind the bad record say nothing about it. */
	put_record(log + 128, 12032);
	log[8192] ^= 1;
	memset(log + 12160, 0, sizeof log - 12160);
	put_record(log + 20480, 128);
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	CHECK(err_is(st_wal_check(arena, dir, NULL), ERRCODE_DATA_CORRUPTED));
	memset(log + 128, 0xa5, 64);
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	CHECK(err_is(st_wal_check(arena, dir, NULL), ERRCODE_DATA_CORRUPTED));
	end();
}

static void
put_rows(struct kv *kv, void *arg)
{
	uint64_t x = 1;
	char value[1000];

	(void)arg;
	for (int i = 0; i < 100; i++) {
		char key[16];
		int n = snprintf(key, sizeof key, "key%d", i);

		/* The log must grow although it is compressed. */
		for (size_t k = 0; k < sizeof value; k++) {
			x = x * 6364136223846793005u + 1442695040888963407u;
			value[k] = (char)(x >> 56);
		}
		kv_put(kv, KV_ROWS, str_of(key, (size_t)n),
		    str_of(value, sizeof value));
	}
}

static void
write_rows(struct rig *r)
{
	for (int i = 0; i < 10; i++)
		engine_run(r->engine, 1, ENGINE_WRITE, put_rows, NULL);
	engine_sync(r->engine);
}

/* The directory of an engine that runs: as a crash leaves it, the log has what
 * no checkpoint has. */
static void
copy_files(const char *from)
{
	char *command = arena_printf(
	    arena, "find %s -maxdepth 1 -type f -exec cp {} %s \\;", from, dir);

	MUST(system(command) == 0);
}

static void
a_damaged_log_is_not_opened(void)
{
	struct rig r;
	struct engine *e;
	struct err *err;
	int fd;

	begin();
	rig_start(&r, RIG_WT);
	rig_open(&r);
	rig_run(&r, write_rows);
	copy_files(r.dir);
	CHECK(st_wal_check(arena, dir, NULL) == NULL);
	rig_close(&r);
	/* A bad byte in the middle, with acknowledged writes behind it. */
	fd = open(in_dir("WiredTigerLog.0000000001"), O_RDWR);
	MUST(fd >= 0);
	MUST(pwrite(fd, "X", 1, 200000) == 1);
	close(fd);
	CHECK(err_is(st_wal_check(arena, dir, NULL), ERRCODE_DATA_CORRUPTED));
	r.conf.dir = dir;
	err = engine_open(r.world, arena, &r.conf, &e);
	CHECK(err && err_is(err, ERRCODE_DATA_CORRUPTED));
	rig_stop(&r);
	end();
}

/* ---- what a power loss leaves ---- */

static void
put_named(struct kv *kv, void *arg)
{
	kv_put(kv, KV_ROWS, str_c(arg), STR("value"));
}

static void
write_first(struct rig *r)
{
	char first[] = "first", second[] = "second";

	engine_run(r->engine, 1, ENGINE_WRITE, put_named, first);
	engine_run(r->engine, 1, ENGINE_WRITE, put_named, second);
	engine_sync(r->engine);
}

/* Into the second log file. */
static void
write_late(struct rig *r)
{
	for (int i = 0; i < 25; i++)
		engine_run(r->engine, 1, ENGINE_WRITE, put_rows, NULL);
	engine_sync(r->engine);
}

static void
find_named(struct kv *kv, void *arg)
{
	uint32_t *found = arg;
	struct str v;

	*found = kv_get(kv, KV_ROWS, STR("first"), &v);
	*found += kv_get(kv, KV_ROWS, STR("second"), &v);
}

static uint32_t named_found;

static void
read_first(struct rig *r)
{
	engine_run(
	    r->engine, ENGINE_LANE_ANY, ENGINE_READ, find_named, &named_found);
}

static void
rename_in(const char *from, const char *to)
{
	MUST(rename(in_dir(from), in_dir(to)) == 0);
}

/* What was flushed is in the first log; of the second, `damage` leaves some. */
static void
open_damaged(void (*damage)(int fd), bool repaired)
{
	struct rig r;
	int fd;

	begin();
	rig_start(&r, RIG_WT);
	rig_open(&r);
	rig_run(&r, write_first);
	copy_files(r.dir);
	rename_in(ST_HORIZON_FILE, "before");
	rig_run(&r, write_late);
	copy_files(r.dir);
	rig_close(&r);
	/* The power fails during the second flush. */
	rename_in("before", ST_HORIZON_FILE);
	fd = open(in_dir("WiredTigerLog.0000000002"), O_RDWR);
	MUST(fd >= 0);
	damage(fd);
	close(fd);
	r.conf.dir = dir;
	for (int i = 0; i < 2; i++) {
		named_found = 0;
		rig_open(&r);
		rig_run(&r, read_first);
		CHECK(named_found == 2);
		rig_close(&r);
	}
	CHECK(repaired == (access(in_dir("salvage-1"), F_OK) == 0));
	CHECK(access(in_dir("salvage-2"), F_OK) != 0);
	rig_stop(&r);
	end();
}

static void
hole(int fd)
{
	static const char zeros[128];

	MUST(pwrite(fd, zeros, sizeof zeros, 128) == sizeof zeros);
}

/* Where the first rows begin, so that the engine meets the middle of them. */
static void
missing_page(int fd)
{
	static const char zeros[4096 - 256];

	MUST(pwrite(fd, zeros, sizeof zeros, 256) == sizeof zeros);
}

static void
only_header(int fd)
{
	MUST(ftruncate(fd, 128) == 0);
}

/* Blocks that were not flushed reach the disk in any order. Of the newest log
 * there are the header, a hole, and more; or a recovery that died itself has
 * cut that off, after which the engine asks to be told to repair, and a copy of
 * its files is kept. */
static void
a_log_torn_behind_what_was_flushed_loses_nothing_that_was(void)
{
	open_damaged(hole, false);
	open_damaged(missing_page, false);
	open_damaged(only_header, true);
}

static void
write_flushed(struct rig *r)
{
	for (int i = 0; i < 50; i++) {
		engine_run(r->engine, 1, ENGINE_WRITE, put_rows, NULL);
		engine_sync(r->engine);
	}
}

/* Whether the log check refuses a file with zeros from `at` on. */
static bool
refuses_zeros(const char *name, off_t at, size_t n)
{
	char *was = arena_alloc(arena, n), *zeros = NEW_N(arena, char, n);
	int fd = open(in_dir(name), O_RDWR);
	ssize_t got = pread(fd, was, n, at);
	struct err *e;

	MUST(got > 0 && pwrite(fd, zeros, (size_t)got, at) == got);
	e = st_wal_check(arena, dir, NULL);
	MUST(pwrite(fd, was, (size_t)got, at) == got);
	close(fd);
	return e && err_is(e, ERRCODE_DATA_CORRUPTED);
}

static void
zeros_in_what_was_flushed_are_damage(void)
{
	const char *older = "WiredTigerLog.0000000002";
	const char *newest = "WiredTigerLog.0000000003";
	struct rig r;

	begin();
	rig_start(&r, RIG_WT);
	rig_open(&r);
	rig_run(&r, write_flushed);
	copy_files(r.dir);
	rig_close(&r);
	MUST(access(in_dir(newest), F_OK) == 0);
	MUST(access(in_dir("WiredTigerLog.0000000004"), F_OK) != 0);
	CHECK(st_wal_check(arena, dir, NULL) == NULL);
	/* The end of the log, and the newest file as a whole. */
	CHECK(refuses_zeros(newest, 8192, 2u << 20));
	rename_in(newest, "away");
	CHECK(err_is(st_wal_check(arena, dir, NULL), ERRCODE_DATA_CORRUPTED));
	rename_in("away", newest);
	/* After a power loss the marks in the log may be all there is. */
	for (int i = 0; i < 2; i++) {
		CHECK(refuses_zeros(newest, 8192, 4096));
		CHECK(refuses_zeros(older, 8192, 4096));
		CHECK(refuses_zeros(older, 256, 2u << 20));
		CHECK(st_wal_check(arena, dir, NULL) == NULL);
		write_file(ST_HORIZON_FILE, "", 0);
	}
	rig_stop(&r);
	end();
}

static void
the_horizon_has_its_format(void)
{
	static const uint8_t golden[16] = {
	    1, 0, 0, 0, 2, 1, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0};
	struct st_horizon h = {.mark = 258, .log_file = 7};
	uint8_t bytes[ST_HORIZON_BYTES];

	begin();
	st_horizon_encode(&h, bytes);
	CHECK(memcmp(bytes, golden, sizeof golden) == 0);
	write_file(ST_HORIZON_FILE, bytes, sizeof bytes);
	h = st_horizon_read(arena, dir);
	CHECK(h.mark == 258 && h.log_file == 7);
	bytes[4] ^= 1;
	write_file(ST_HORIZON_FILE, bytes, sizeof bytes);
	CHECK(st_horizon_read(arena, dir).mark == 0);
	end();
}

static void
a_torn_end_counts_after_a_boot_and_until_a_flush(void)
{
	static uint8_t log[8192];
	struct st_horizon_writer w;
	struct st_horizon last = {0};

	begin();
	put_record(log, 128);
	log[130] = 1;
	write_file("WiredTigerLog.0000000001", log, sizeof log);
	MUST(!st_horizon_open(arena, dir, last, &w));
	st_horizon_flushed(&w);
	CHECK(!st_wal_check(arena, dir, &last) && !last.torn);
	w.boot[0] ^= 1;
	st_horizon_flushed(&w);
	CHECK(!st_wal_check(arena, dir, &last) && last.torn);
	st_horizon_note_torn(arena, dir);
	write_file("WiredTigerLog.0000000001", log, 128);
	CHECK(!st_wal_check(arena, dir, &last) && last.torn);
	st_horizon_flushed(&w);
	CHECK(!st_wal_check(arena, dir, &last) && !last.torn);
	st_horizon_close(&w);
	end();
}

static void
always_conflicts(struct kv *kv, void *arg)
{
	kv_put(kv, KV_ROWS, STR("first"), STR("half"));
	kv->failed = true;
	(void)arg;
}

static void
conflict_for_ever(struct rig *r)
{
	char second[] = "second";

	engine_run_durable(r->engine, 1, put_named, second);
	engine_run(r->engine, 1, ENGINE_WRITE, always_conflicts, NULL);
}

static void
a_job_that_always_conflicts_ends_the_process_and_changes_nothing(void)
{
	struct rig r;
	int status;
	pid_t child;

	begin();
	child = fork();
	rig_start(&r, RIG_WT);
	r.conf.dir = dir;
	r.conf.conflict_us = 20000;
	if (child == 0) {
		(void)rmdir(r.dir);
		rig_open(&r);
		rig_run(&r, conflict_for_ever);
		_exit(0);
	}
	MUST(child > 0 && waitpid(child, &status, 0) == child);
	CHECK(WIFEXITED(status) && WEXITSTATUS(status) == ENGINE_WT_EXIT);
	rig_open(&r);
	rig_run(&r, read_first);
	CHECK(named_found == 1);
	rig_close(&r);
	rig_stop(&r);
	end();
}

static void
the_guard_has_four_levels(void)
{
	struct engine_config conf = {
	    .cache_bytes = 64, .log_file_bytes = 8, .checkpoint_log_bytes = 32};
	struct st_space_limits l = st_space_limits(&conf, 1000);

	CHECK(l.reserve == 128 && l.floor == 24 && l.spare == 32);
	CHECK(st_space_room(&l, ENGINE_ROOM_OK, 128, 0) == ENGINE_ROOM_OK);
	CHECK(st_space_room(&l, ENGINE_ROOM_OK, 127, 0) == ENGINE_ROOM_LOW);
	CHECK(st_space_room(&l, ENGINE_ROOM_LOW, 139, 0) == ENGINE_ROOM_LOW);
	CHECK(st_space_room(&l, ENGINE_ROOM_LOW, 100, 40) == ENGINE_ROOM_OK);
	CHECK(st_space_room(&l, ENGINE_ROOM_OK, 63, 999) == ENGINE_ROOM_TIGHT);
	CHECK(st_space_room(&l, ENGINE_ROOM_OK, 23, 999) == ENGINE_ROOM_NONE);
}

static void
move(const char *files, const char *from, const char *to)
{
	char *command = arena_printf(arena,
	    "cd %s && mkdir -p away && mv %s/%s %s", dir, from, files, to);

	MUST(system(command) == 0);
}

/* The engine opens what is left, with what that says. */
static void
a_log_without_all_of_its_files_is_not_opened(void)
{
	static const char *const lost[] = {"WiredTigerLog.*",
	    "WiredTigerLog.0000000001", "WiredTigerLog.0000000002"};
	struct rig r;
	struct engine *e;

	begin();
	rig_start(&r, RIG_WT);
	rig_open(&r);
	rig_run(&r, write_first);
	rig_run(&r, write_late);
	rig_run(&r, write_late);
	copy_files(r.dir);
	rig_close(&r);
	r.conf.dir = dir;
	MUST(access(in_dir("WiredTigerLog.0000000003"), F_OK) == 0);
	for (size_t i = 0; i < sizeof lost / sizeof *lost; i++) {
		move(lost[i], ".", "away");
		CHECK(err_is(engine_open(r.world, arena, &r.conf, &e),
		    ERRCODE_DATA_CORRUPTED));
		move(lost[i], "away", ".");
	}
	rig_open(&r);
	rig_run(&r, read_first);
	CHECK(named_found == 2);
	rig_close(&r);
	rig_stop(&r);
	end();
}

static void
a_disk_that_is_nearly_full_is_not_opened(void)
{
	struct rig r;
	struct engine *e;
	struct err *err;
	uint64_t log_file;

	begin();
	rig_start(&r, RIG_WT);
	log_file = r.conf.log_file_bytes;
	r.conf.disk_reserve = r.conf.log_file_bytes = 1ull << 60;
	err = engine_open(r.world, arena, &r.conf, &e);
	CHECK(err && err_is(err, ERRCODE_DISK_FULL));
	r.conf.disk_reserve = 0;
	r.conf.log_file_bytes = log_file;
	CHECK(engine_wt_reserve(&r.conf, 1000) ==
	      r.conf.cache_bytes + 4 * r.conf.log_file_bytes +
		  r.conf.checkpoint_log_bytes);
	CHECK(engine_wt_reserve(&r.conf, 1ull << 40) == (1ull << 40) / 20);
	rig_stop(&r);
	end();
}

/* ---- compression ---- */

static void
put_plain_rows(struct kv *kv, void *arg)
{
	static const char zeros[200];

	for (int i = 0; i < 10000; i++) {
		char key[16];
		int n = snprintf(key, sizeof key, "%s%d", (char *)arg, i);

		kv_put(kv, KV_ROWS, str_of(key, (size_t)n),
		    str_of(zeros, sizeof zeros));
	}
}

static void
count_rows(struct kv *kv, void *arg)
{
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	uint32_t *n = arg;
	struct str k, v;

	*n = 0;
	for (bool more = kv_seek(c, STR_NONE, &k, &v); more;
	     more = kv_next(c, &k, &v))
		*n += v.len == 200;
}

static char row_prefix[2];

static void
add_plain_rows(struct rig *r)
{
	engine_run(r->engine, 1, ENGINE_WRITE, put_plain_rows, row_prefix);
	engine_run(r->engine, 1, ENGINE_READ, count_rows, &named_found);
	engine_sync(r->engine);
}

/* Adds 2 MB of rows; returns by how much the file grew. */
static uint64_t
growth(struct rig *r, const char *compression, char prefix)
{
	uint64_t before = st_dir_bytes(r->conf.dir, "rows.wt");

	MUST(st_datadir_choose_format(arena, r->conf.dir, compression) == NULL);
	row_prefix[0] = prefix;
	rig_open(r);
	rig_run(r, add_plain_rows);
	if (prefix == 'b')
		copy_files(r->dir);
	rig_close(r);
	return st_dir_bytes(r->conf.dir, "rows.wt") - before;
}

static void
an_old_directory_is_compressed_on_request(void)
{
	bool compressed;
	struct rig r;

	begin();
	rig_start(&r, RIG_WT);
	CHECK(err_is(st_datadir_choose_format(arena, r.dir, "zip"),
	    ERRCODE_CONFIG_FILE_ERROR));
	CHECK(growth(&r, "off", 'a') > 2000000);
	CHECK(growth(&r, "auto", 'b') > 2000000);
	CHECK(!st_datadir_is_compressed(arena, r.dir, &compressed));
	CHECK(!compressed);
	/* The copy is as a crash left it: its log has the rows of 'b'. */
	r.conf.dir = dir;
	(void)growth(&r, "on", 'c');
	CHECK(!st_datadir_is_compressed(arena, dir, &compressed) && compressed);
	CHECK(growth(&r, "off", 'd') < 1000000);
	CHECK(named_found == 40000);
	rig_stop(&r);
	rig_start(&r, RIG_WT);
	CHECK(growth(&r, "auto", 'a') < 1000000);
	rig_stop(&r);
	end();
}

/* ---- directory ---- */

static void
one_directory_has_one_owner(void)
{
	int a, b;
	struct err *e;

	begin();
	CHECK(st_datadir_open(arena, in_dir("d"), &a) == NULL);
	e = st_datadir_open(arena, in_dir("d"), &b);
	CHECK(e && err_is(e, ERRCODE_OBJECT_IN_USE));
	st_datadir_close(a);
	CHECK(st_datadir_open(arena, in_dir("d"), &b) == NULL);
	st_datadir_close(b);
	end();
}

static void
a_directory_of_another_format_is_refused(void)
{
	struct err *e;
	int fd;

	begin();
	write_file("VERSION", "skaidb data format 1\n", 21);
	e = st_datadir_open(arena, dir, &fd);
	CHECK(
	    e && strstr(e->message, "format") && strstr(e->detail, "format 1"));
	unlink(in_dir("VERSION"));
	write_file("WiredTiger", "x", 1);
	CHECK(st_datadir_open(arena, dir, &fd) != NULL);
	unlink(in_dir("WiredTiger"));
	write_file("VERSION", "skaidb data format 4\n", 21);
	write_file("rows.wt", "x", 1);
	e = st_wt_check_files(&(struct st_wt){.conf.dir = dir}, arena);
	CHECK(e && err_is(e, ERRCODE_DATA_CORRUPTED));
	unlink(in_dir("rows.wt"));
	CHECK(st_datadir_open(arena, dir, &fd) == NULL);
	st_datadir_close(fd);
	end();
}

static void
a_directory_of_somebody_else_is_left_alone(void)
{
	struct err *e;
	int fd;

	begin();
	write_file("letter.txt", "x", 1);
	e = st_datadir_open(arena, dir, &fd);
	CHECK(e && strstr(e->message, "letter.txt"));
	CHECK(access(in_dir("LOCK"), F_OK) != 0);
	unlink(in_dir("letter.txt"));
	/* What a disk of its own has, or who joins by a key. */
	MUST(mkdir(in_dir("lost+found"), 0700) == 0);
	write_file("cluster.key", "x", 1);
	CHECK(st_datadir_open(arena, dir, &fd) == NULL);
	st_datadir_close(fd);
	/* Once it is ours, more may lie there. */
	write_file("letter.txt", "x", 1);
	CHECK(st_datadir_open(arena, dir, &fd) == NULL);
	st_datadir_close(fd);
	end();
}

static void
the_cluster_key_is_made_once(void)
{
	const uint8_t random[32] = {1, 2, 3}, other[32] = {9};
	struct cl_key_file key, again;
	struct stat st;

	begin();
	CHECK(st_keyfile_load(arena, in_dir("k"), false, random, &key) != NULL);
	CHECK(st_keyfile_load(arena, in_dir("k"), true, random, &key) == NULL);
	CHECK(key.current.len == 32 && memcmp(key.current.p, random, 32) == 0);
	CHECK(stat(in_dir("k"), &st) == 0 && (st.st_mode & 0777) == 0600);
	CHECK(st_keyfile_load(arena, in_dir("k"), true, other, &again) == NULL);
	CHECK(str_eq(key.current, again.current));
	write_file("short", "abcd", 4);
	CHECK(st_keyfile_load(arena, in_dir("short"), false, other, &key) !=
	      NULL);
	write_file("bad", "no hexadecimal", 14);
	CHECK(
	    st_keyfile_load(arena, in_dir("bad"), false, other, &key) != NULL);
	end();
}

static void
an_identity_is_what_it_was(void)
{
	static const uint8_t golden[] = {1, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
	    7, 7, 7, 7, 3, 0, 0, 0, 9, 0, 0, 0, 1};
	struct st_identity id = {.member = 3,
			       .incarnation = 9,
			       .founder = true},
			   out;
	struct buf b;

	begin();
	memset(id.cluster, 7, 16);
	buf_init(&b, arena);
	st_identity_put(&b, &id);
	CHECK(str_eq(buf_view(&b), str_of(golden, sizeof golden)));
	CHECK(st_identity_get(buf_view(&b), &out));
	CHECK(out.known && out.member == 3 && out.founder);
	for (size_t n = 0; n < b.len; n++)
		CHECK(!st_identity_get(str_of(b.p, n), &out));
	end();
}

static void
a_consent_keeps_its_format(void)
{
	uint8_t golden[] = {
	    1, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 1};
	struct st_consent consent = {.proposed = true}, out;
	struct buf b;

	begin();
	memset(consent.cluster, 7, 16);
	buf_init(&b, arena);
	st_consent_put(&b, &consent);
	CHECK(str_eq(buf_view(&b), str_of(golden, sizeof golden)));
	CHECK(st_consent_get(buf_view(&b), &out));
	CHECK(out.proposed && memcmp(out.cluster, consent.cluster, 16) == 0);
	for (size_t n = 0; n < b.len; n++)
		CHECK(!st_consent_get(str_of(b.p, n), &out));
	golden[0] = 2;
	CHECK(!st_consent_get(str_of(golden, sizeof golden), &out));
	end();
}

static void
an_unknown_wiredtiger_is_refused_without_claiming_damage(void)
{
	struct arena *a = arena_new(NULL, "test");

	CHECK(!st_wt_check_version(a, 3, 2) == !ST_WT_11);
	CHECK((st_wt_check_version(a, 11, 3) == NULL) == ST_WT_11);
	CHECK(err_is(
	    st_wt_check_version(a, 3, 1), ERRCODE_FEATURE_NOT_SUPPORTED));
	CHECK(err_is(
	    st_wt_check_version(a, 11, 2), ERRCODE_FEATURE_NOT_SUPPORTED));
	arena_free(a);
}

CU_MAIN("disk",
    {"an_unknown_wiredtiger_is_refused_without_claiming_damage",
	an_unknown_wiredtiger_is_refused_without_claiming_damage},
    {"the_checksum_is_crc32c", the_checksum_is_crc32c},
    {"a_torn_end_counts_after_a_boot_and_until_a_flush",
	a_torn_end_counts_after_a_boot_and_until_a_flush},
    {"a_record_that_did_not_extend_its_file_is_no_damage",
	a_record_that_did_not_extend_its_file_is_no_damage},
    {"a_torn_tail_passes_and_damage_before_a_record_does_not",
	a_torn_tail_passes_and_damage_before_a_record_does_not},
    {"a_page_that_was_never_written_is_no_damage",
	a_page_that_was_never_written_is_no_damage},
    {"a_damaged_log_is_not_opened", a_damaged_log_is_not_opened},
    {"zeros_in_what_was_flushed_are_damage",
	zeros_in_what_was_flushed_are_damage},
    {"the_horizon_has_its_format", the_horizon_has_its_format},
    {"a_job_that_always_conflicts_ends_the_process_and_changes_nothing",
	a_job_that_always_conflicts_ends_the_process_and_changes_nothing},
    {"the_guard_has_four_levels", the_guard_has_four_levels},
    {"a_log_torn_behind_what_was_flushed_loses_nothing_that_was",
	a_log_torn_behind_what_was_flushed_loses_nothing_that_was},
    {"a_log_without_all_of_its_files_is_not_opened",
	a_log_without_all_of_its_files_is_not_opened},
    {"a_disk_that_is_nearly_full_is_not_opened",
	a_disk_that_is_nearly_full_is_not_opened},
    {"an_old_directory_is_compressed_on_request",
	an_old_directory_is_compressed_on_request},
    {"one_directory_has_one_owner", one_directory_has_one_owner},
    {"a_directory_of_another_format_is_refused",
	a_directory_of_another_format_is_refused},
    {"a_directory_of_somebody_else_is_left_alone",
	a_directory_of_somebody_else_is_left_alone},
    {"the_cluster_key_is_made_once", the_cluster_key_is_made_once},
    {"a_consent_keeps_its_format", a_consent_keeps_its_format},
    {"an_identity_is_what_it_was", an_identity_is_what_it_was})
