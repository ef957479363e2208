/* The engine's default sizes, and when it shrinks its files. */
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cpus.h"
#include "base/memory.h"
#include "regress/lib/cu.h"
#include "storage/engine/sizing.h"
#include "storage/engine/space.h"

#define MB     (UINT64_C(1) << 20)
#define GB     (UINT64_C(1) << 30)
#define SECOND UINT64_C(1000000)

static char root[64];

static int
remove_ev(const char *path, const struct stat *st, int kind, struct FTW *at)
{
	(void)st;
	(void)kind;
	(void)at;
	return remove(path);
}

static void
put(const char *path, const char *text)
{
	char line[256];
	FILE *f;

	snprintf(line, sizeof line, "%s/%s", root, path);
	for (char *p = line + strlen(root) + 1; (p = strchr(p, '/')); p++) {
		*p = '\0';
		(void)mkdir(line, 0700);
		*p = '/';
	}
	f = fopen(line, "w");
	MUST(f != NULL);
	fputs(text, f);
	fclose(f);
}

/* A machine with 8 GB. */
static void
begin(void)
{
	snprintf(root, sizeof root, "/tmp/skaidb-sizing-XXXXXX");
	MUST(mkdtemp(root) != NULL);
	CHECK(memory_limit(root) == 0);
	put("proc/meminfo", "MemFree: 5 kB\nMemTotal:     8388608 kB\n");
	CHECK(memory_limit(root) == 8 * GB);
}

static void
end(void)
{
	MUST(nftw(root, remove_ev, 8, FTW_DEPTH | FTW_PHYS) == 0);
}

static void
the_least_limit_of_cgroup_v2_counts(void)
{
	begin();
	put("proc/self/mountinfo",
	    "garbage\n - \n1 2 - cgroup2\n"
	    "30 24 0:26 / /cg rw shared:9 - cgroup2 cgroup2 rw\n");
	put("proc/self/cgroup", "garbage\n0::/a.slice/b\n");
	put("cg/a.slice/b/memory.max", "max\n");
	put("cg/a.slice/other/memory.max", "1048576\n");
	CHECK(memory_limit(root) == 8 * GB);
	put("cg/a.slice/memory.max", "2147483648\n");
	CHECK(memory_limit(root) == 2 * GB);
	put("cg/a.slice/b/memory.high", "1073741824\n");
	CHECK(memory_limit(root) == GB);
	put("cg/a.slice/b/cpu.max", "max 100000\n");
	CHECK(cpus_quota(root) == 0);
	put("cg/a.slice/cpu.max", "1250000 100000\n");
	CHECK(cpus_quota(root) == 13);
	put("cg/a.slice/b/cpu.max", "1000 50000\n");
	CHECK(cpus_quota(root) == 1);
	/* A container with a cgroup namespace. */
	put("proc/self/cgroup", "0::/\n");
	put("cg/memory.max", "3221225472\n");
	CHECK(memory_limit(root) == 3 * GB);
	end();
}

static void
the_limit_of_cgroup_v1_counts(void)
{
	begin();
	put("proc/self/mountinfo",
	    "37 36 0:33 / /cpu rw - cgroup cgroup rw,cpu\n"
	    "40 36 0:36 / /mem rw - cgroup cgroup rw,memory\n");
	put("proc/self/cgroup", "5:cpu:/other\n4:blkio,memory:/box/7\n0::/\n");
	put("cpu/box/7/memory.limit_in_bytes", "1048576\n");
	put("mem/box/7/memory.limit_in_bytes", "9223372036854771712\n");
	CHECK(memory_limit(root) == 8 * GB);
	put("mem/box/7/memory.limit_in_bytes", "2147483648\n");
	CHECK(memory_limit(root) == 2 * GB);
	put("cpu/other/cpu.cfs_period_us", "100000\n");
	put("cpu/other/cpu.cfs_quota_us", "-1\n");
	CHECK(cpus_quota(root) == 0);
	put("cpu/other/cpu.cfs_quota_us", "1200000\n");
	CHECK(cpus_quota(root) == 12);
	/* A container that has only its own cgroup mounted. */
	put("proc/self/mountinfo",
	    "40 36 0:36 /box/7 /own ro - cgroup cgroup rw,memory\n");
	put("own/memory.limit_in_bytes", "1073741824\n");
	CHECK(memory_limit(root) == GB);
	end();
}

static void
defaults_follow_memory_and_disk(void)
{
	struct engine_config conf = {.cache_bytes = 8 * GB,
	    .log_file_bytes = 8 * MB,
	    .checkpoint_log_bytes = 32 * MB};
	struct st_space_limits l = st_space_limits(&conf, 2 * GB);

	CHECK(st_default_cache(24 * GB, 1) == 8 * GB);
	CHECK(st_default_cache(9 * GB, 3) == GB);
	CHECK(st_default_cache(256 * MB, 9) == 16 * MB);
	CHECK(st_default_cache(0, 1) == 64 * MB);
	CHECK(st_default_threads(2, 3) == 2 && st_default_threads(24, 3) == 8);
	CHECK(st_default_threads(64, 1) == 16);
	CHECK(st_default_yield_divisor(8, 1) == 10);
	CHECK(st_default_yield_divisor(2, 9) == 23);
	CHECK(st_default_checkpoint_log(64 * MB, 100 * GB) == 32 * MB);
	CHECK(st_default_checkpoint_log(400 * MB, 100 * GB) == 100 * MB);
	CHECK(st_default_checkpoint_log(8 * GB, 100 * GB) == 256 * MB);
	CHECK(st_default_checkpoint_log(8 * GB, 2 * GB) == 32 * MB);
	/* A large cache takes no disk space, and holds no more changes than a
	 * checkpoint can write. */
	CHECK(l.reserve == 128 * MB && l.spare == 32 * MB);
	CHECK(l.dirty < l.reserve / 2);
	CHECK(st_space_limits(&conf, 1000 * GB).dirty == 6 * GB);
}

/* Notes the same churn each second; returns the seconds until a compaction of
 * 1 GB of files begins, or 0 if none does in 100 seconds. */
static unsigned
seconds_until(struct st_tidy *t, uint64_t *now, struct st_churn each)
{
	for (unsigned i = 1; i <= 100; i++) {
		*now += SECOND;
		st_tidy_note(t, *now, &each);
		if (st_tidy_begin(t, *now, GB))
			return i;
	}
	return 0;
}

static const struct st_churn busy = {.written = MB, .trimmed = true};
static const struct st_churn idle = {.written = 0};

static void
a_long_transaction_postpones_compaction(void)
{
	struct st_tidy t = {.since.written = GB};
	uint64_t now = 0;

	CHECK(!seconds_until(&t, &now, (struct st_churn){.uncommitted = true}));
	CHECK(seconds_until(&t, &now, idle) == 5);
}

static void
a_busy_node_compacts_only_after_a_large_drop(void)
{
	struct st_tidy t = {.unfinished = false};
	uint64_t now = 0;

	CHECK(seconds_until(&t, &now, busy) == 0);
	st_tidy_note(&t, now, &(struct st_churn){.dropped = 20 * MB});
	CHECK(seconds_until(&t, &now, busy) == 0);
	st_tidy_note(&t, now, &(struct st_churn){.dropped = 40 * MB});
	CHECK(!st_tidy_begin(&t, now, GB));
	CHECK(seconds_until(&t, &now, busy) == 1);
	/* It goes on while the files shrink, three more times if they do not,
	 * and then when it is quiet. */
	for (int i = 0; i < 5; i++) {
		st_tidy_end(&t, false, i < 2);
		CHECK(seconds_until(&t, &now, busy) == 1);
	}
	st_tidy_end(&t, false, false);
	/* It is repeated three times, even if it has found nothing to do, but
	 * not beside a large transaction. */
	CHECK(!seconds_until(&t, &now, (struct st_churn){.uncommitted = true}));
	for (unsigned pause = 5; pause <= 45; pause *= 3) {
		CHECK(!st_tidy_follows_drop(&t, now));
		CHECK(st_tidy_follows_drop(&t, now + pause * SECOND));
		CHECK(seconds_until(&t, &now, busy) == pause);
		st_tidy_end(&t, pause < 45, false);
	}
	CHECK(seconds_until(&t, &now, busy) == 0);
	CHECK(seconds_until(&t, &now, idle) == 5);
}

static void
a_quiet_node_compacts_once(void)
{
	const struct st_churn trim = {.trimmed = true};
	struct st_tidy t = {.unfinished = false};
	uint64_t now = 0;

	CHECK(seconds_until(&t, &now, trim) == 0);
	st_tidy_note(&t, now, &(struct st_churn){.written = 100 * MB});
	CHECK(seconds_until(&t, &now, idle) == 5);
	st_tidy_end(&t, true, true);
	/* The Raft log shrinks a little later. */
	CHECK(seconds_until(&t, &now, trim) == 5);
	st_tidy_end(&t, true, true);
	CHECK(seconds_until(&t, &now, idle) == 0);
	CHECK(seconds_until(&t, &now, trim) == 0);
}

static uint64_t
scan_cache(char *cache, char *percent)
{
	static const struct conf_item items[] = {
	    ST_SIZING_ITEMS, CL_NODE_OPTION_ITEMS, {0}};
	char name[] = "node", *argv[] = {name, cache, percent};
	struct arena *a = arena_new(NULL, "test");
	struct conf *c;
	uint64_t bytes;

	MUST(!conf_load(a, name, items, percent ? 3 : 2, argv, &c));
	bytes = st_conf_scan_cache(c);
	arena_free(a);
	return bytes;
}

static void
the_scan_cache_follows_the_cache(void)
{
	char small[] = "--storage-cache=100MB";
	char large[] = "--storage-cache=100GB";
	char half[] = "--storage-scan-cache-percent=50";

	CHECK(scan_cache(small, NULL) == 30 * MB);
	CHECK(st_default_scan_cache(2000 * MB, 16 * GB) == 600 * MB);
	CHECK(st_default_scan_cache(11 * GB, 16 * GB) == GB);
	CHECK(st_default_scan_cache(20 * GB, 16 * GB) == 32 * MB);
	CHECK(scan_cache(large, half) == 50 * GB);
}

CU_MAIN("sizing",
    {"the_scan_cache_follows_the_cache", the_scan_cache_follows_the_cache},
    {"the_least_limit_of_cgroup_v2_counts",
	the_least_limit_of_cgroup_v2_counts},
    {"the_limit_of_cgroup_v1_counts", the_limit_of_cgroup_v1_counts},
    {"defaults_follow_memory_and_disk", defaults_follow_memory_and_disk},
    {"a_long_transaction_postpones_compaction",
	a_long_transaction_postpones_compaction},
    {"a_busy_node_compacts_only_after_a_large_drop",
	a_busy_node_compacts_only_after_a_large_drop},
    {"a_quiet_node_compacts_once", a_quiet_node_compacts_once})
