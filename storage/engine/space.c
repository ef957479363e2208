#include "storage/engine/space.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/order.h"
#include "base/world_real.h"
#include "storage/engine/engine_wt.h"
#include "storage/engine/horizon.h"
#include "storage/engine/salvage.h"
#include "storage/engine/sizing.h"

#define CHECK_US   100000u
#define RECLAIM_US 1000000u /* between two runs of the thread */
/* Compaction goes on for so long after a deletion: Raft logs shrink later. */
#define AFTERMATH_US 60000000u
/* Queries go first, but a checkpoint must not starve: it holds up eviction. */
#define GENTLE_NICE 10
/* A job that writes this much belongs to a bulk load. */
#define BULK_BYTES (64u << 10)
/* Such jobs write a row up to three times, and the log compresses it. So the
 * engine's own checkpoint would come after several times
 * storage.checkpoint_log. */
#define BULK_PER_LOG 2u
#define SPARE_MAX    (1ull << 30)
/* So much of the cache may hold changed pages on any disk. */
#define SMALL_CACHE (64ull << 20)

struct st_space {
	struct world *world;
	const struct engine_config *conf;
	const char *spare_path;
	struct st_space_limits limits;
	uint64_t disk_size, unused;
	enum engine_room room;
	_Atomic bool has_spare;
	_Atomic bool ran_out;  /* a write has waited since the last check */
	_Atomic bool reported; /* that wait is in the log */
	bool cannot_spare;     /* the file system does not preallocate */
	struct timer timer;

	struct st_reclaimer reclaimer;
	void *thread;                  /* NULL while none runs */
	bool repack, compact, measure; /* what the thread is to do */
	bool gentle;                   /* and at a lower priority */
	bool finished, shrank;         /* what it has done */
	struct st_tidy tidy;
	uint64_t began_us; /* of the thread */
	_Atomic uint64_t written, dropped;
	/* The bytes of bulk jobs since the last repacking. */
	_Atomic uint64_t bulk;
	_Atomic bool trimmed, uncommitted;
	bool reclaimed;
	uint64_t next_us;
	uint64_t compact_until_us;
	_Atomic bool freed, done, stopping, disturbed;
	_Atomic uint64_t reusable;
};

/* A node has one engine, whose system calls carry no reference to it. */
static struct st_space *_Atomic running;

uint64_t
engine_wt_reserve(const struct engine_config *conf, uint64_t total)
{
	uint64_t need = u64_min(conf->cache_bytes, SMALL_CACHE) +
			4 * conf->log_file_bytes + conf->checkpoint_log_bytes;

	if (conf->disk_reserve)
		return conf->disk_reserve;
	return need > total / 20 ? need : total / 20;
}

struct st_space_limits
st_space_limits(const struct engine_config *conf, uint64_t disk_size)
{
	struct st_space_limits l = {
	    .reserve = engine_wt_reserve(conf, disk_size)};
	uint64_t small = u64_min(conf->cache_bytes, SMALL_CACHE);

	/* Two more log files, and the pages that deletions change between two
	 * checkpoints of the reclaiming thread. */
	l.floor = u64_min(l.reserve / 2, 2 * conf->log_file_bytes + small / 8);
	l.spare = u64_min(
	    u64_min(l.reserve / 2, SPARE_MAX), l.floor + conf->log_file_bytes);
	/* They must fit into the half of the reserve that no write takes. */
	l.dirty = u64_min(conf->cache_bytes / 4 * 3, l.reserve / 10 * 3);
	if (l.dirty < small / 10 * 6)
		l.dirty = small / 10 * 6;
	return l;
}

enum engine_room
st_space_room(const struct st_space_limits *l, enum engine_room was,
    uint64_t unused, uint64_t reusable)
{
	uint64_t want = l->reserve;

	if (was != ENGINE_ROOM_OK)
		want += l->reserve / 10;
	if (unused < l->floor)
		return ENGINE_ROOM_NONE;
	if (unused < l->reserve / 2)
		return ENGINE_ROOM_TIGHT;
	return unused >= want / 2 && unused + reusable >= want
		   ? ENGINE_ROOM_OK
		   : ENGINE_ROOM_LOW;
}

/* Keeps the last figures if the file system gives none. */
static void
measure(struct st_space *s)
{
	struct statvfs fs;
	uint64_t size;

	if (statvfs(s->conf->dir, &fs) != 0)
		return;
	size = (uint64_t)fs.f_blocks * fs.f_frsize;
	s->disk_size = size;
	s->unused = (uint64_t)fs.f_bavail * fs.f_frsize;
	s->limits = st_space_limits(s->conf, size);
	metric_set(M_ENGINE_DISK_FREE, (int64_t)s->unused);
	metric_set(M_ENGINE_DISK_SIZE, (int64_t)size);
	metric_set(M_ENGINE_DISK_RESERVE, (int64_t)s->limits.reserve);
}

/* ---- the spare file ---- */

static void
spare_make(struct st_space *s)
{
	int fd;

	if (s->has_spare || s->cannot_spare || !s->limits.spare ||
	    s->unused < s->limits.reserve + 3 * s->limits.spare)
		return;
	fd = open(s->spare_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	s->has_spare =
	    fd >= 0 && fallocate(fd, 0, 0, (off_t)s->limits.spare) == 0;
	if (fd < 0)
		return;
	close(fd);
	s->cannot_spare = !s->has_spare;
	if (s->cannot_spare)
		(void)unlink(s->spare_path);
}

/* Any thread. Returns false if there is no spare file. */
static bool
spare_release(struct st_space *s, uint64_t unused)
{
	if (!atomic_exchange(&s->has_spare, false))
		return false;
	(void)unlink(s->spare_path);
	LOG(NULL, LOG_WARN, "engine", "spare_released",
	    "free=%" PRIu64 " dir=%s", unused, s->conf->dir);
	return true;
}

static void
spare_release_below(struct st_space *s, uint64_t bytes)
{
	if (s->unused < bytes && spare_release(s, s->unused))
		measure(s);
}

/* The caller may be the thread that runs the guard's timer. */
bool
st_space_ran_out(void)
{
	struct st_space *s = atomic_load(&running);

	if (!s || spare_release(s, 0))
		return s != NULL;
	atomic_store(&s->ran_out, true);
	if (!atomic_exchange(&s->reported, true))
		LOG(NULL, LOG_ERROR, "engine", "disk_exhausted",
		    "dir=%s why=\"the storage engine waits until other files "
		    "are removed, or the disk grows\"",
		    s->conf->dir);
	return true;
}

/* ---- reclaiming ---- */

static uint64_t
file_bytes(const struct st_space *s)
{
	return st_dir_bytes(s->conf->dir, "*.wt");
}

static void
reclaim_main(void *arg)
{
	struct st_space *s = arg;
	const struct st_reclaimer *r = &s->reclaimer;

	/* On Linux a priority belongs to one thread. */
	if (s->gentle && getpriority(PRIO_PROCESS, 0) < GENTLE_NICE)
		(void)setpriority(PRIO_PROCESS, 0, GENTLE_NICE);
	if (s->repack)
		r->repack(r->arg);
	if (s->compact) {
		uint64_t before = file_bytes(s);

		s->finished = r->compact(r->arg);
		s->shrank = file_bytes(s) < before - before / 100;
	}
	atomic_store(&s->reusable, s->measure ? r->reusable(r->arg) : 0);
	atomic_store(&s->done, true);
}

static void
join_reclaimer(struct st_space *s, uint64_t now)
{
	world_real_join(s->thread);
	s->thread = NULL;
	s->next_us = now + RECLAIM_US;
	if (!s->compact)
		return;
	st_tidy_end(&s->tidy, s->finished, s->shrank);
	if (!s->finished)
		st_space_freed(s);
}

/* On a full disk only deletions start a compaction: a node that won a little
 * space by housekeeping alone would flap between refusing and accepting writes.
 */
static bool
wants_compaction(struct st_space *s, uint64_t now)
{
	if (atomic_exchange(&s->freed, false))
		s->compact_until_us = now + AFTERMATH_US;
	if (s->room != ENGINE_ROOM_OK) {
		s->reclaimed |= now < s->compact_until_us;
		return now < s->compact_until_us;
	}
	s->compact_until_us = 0;
	return st_tidy_begin(
	    &s->tidy, now, s->tidy.since.dropped ? file_bytes(s) : 0);
}

/* During a bulk load, and when the node has become quiet after one. */
static bool
wants_repacking(struct st_space *s)
{
	uint64_t bulk = atomic_load(&s->bulk);
	uint64_t limit = s->conf->checkpoint_log_bytes;

	if (s->room != ENGINE_ROOM_OK ||
	    (bulk < BULK_PER_LOG * limit && !(bulk && s->compact && s->gentle)))
		return false;
	atomic_fetch_sub(&s->bulk, bulk);
	return true;
}

static void
reclaim_step(struct st_space *s)
{
	uint64_t now = world_mono_us(s->world);
	const struct st_churn churn = {
	    .written = atomic_exchange(&s->written, 0),
	    .dropped = atomic_exchange(&s->dropped, 0),
	    .trimmed = atomic_exchange(&s->trimmed, false),
	    .uncommitted = atomic_exchange(&s->uncommitted, false)};

	st_tidy_note(&s->tidy, now, &churn);
	if (s->thread && atomic_exchange(&s->done, false))
		join_reclaimer(s, now);
	if (s->thread && s->gentle && s->tidy.quiet_from_us > s->began_us)
		atomic_store(&s->disturbed, true);
	if (s->thread || now < s->next_us)
		return;
	s->gentle = s->room == ENGINE_ROOM_OK && !s->reclaimed &&
		    !st_tidy_follows_drop(&s->tidy, now);
	s->compact = wants_compaction(s, now);
	s->measure = s->reclaimed && s->unused / 2 < s->limits.reserve;
	s->repack = wants_repacking(s);
	s->began_us = now;
	atomic_store(&s->disturbed, false);
	if (s->repack || s->compact || s->measure)
		world_real_thread(
		    "skaidb-reclaim", reclaim_main, s, &s->thread);
	else
		atomic_store(&s->reusable, 0);
}

/* ---- the guard ---- */

static void
judge(struct st_space *s)
{
	bool was_ok = s->room == ENGINE_ROOM_OK, ok;

	s->room = st_space_room(
	    &s->limits, s->room, s->unused, atomic_load(&s->reusable));
	ok = s->room == ENGINE_ROOM_OK;
	metric_set(M_ENGINE_DISK_FULL, !ok);
	if (ok == was_ok)
		return;
	LOG(s->world, ok ? LOG_INFO : LOG_ERROR, "engine",
	    ok ? "disk_space_back" : "disk_full",
	    "free=%" PRIu64 " reserve=%" PRIu64 " dir=%s%s", s->unused,
	    s->limits.reserve, s->conf->dir,
	    ok ? ""
	       : " why=\"writes that add data are refused until DROP, TRUNCATE "
		 "or DELETE frees space, or the disk grows\"");
}

static void
check_ev(void *arg)
{
	struct st_space *s = arg;

	measure(s);
	/* The free bytes do not show a quota, or a lack of inodes. */
	if (atomic_exchange(&s->ran_out, false))
		s->unused = 0;
	else
		atomic_store(&s->reported, false);
	spare_release_below(s, s->limits.floor);
	spare_make(s);
	judge(s);
	reclaim_step(s);
	timer_set(s->world, &s->timer, world_mono_us(s->world) + CHECK_US,
	    check_ev, s);
}

/* Recovery writes the pages that the log has changed. */
static uint64_t
needed_to_open(const struct st_space *s)
{
	uint64_t log = st_dir_bytes(s->conf->dir, ST_LOG_PREFIX "*");

	log -= u64_min(log, s->conf->log_file_bytes);
	return u64_min(s->limits.reserve / 2, s->limits.floor + 2 * log);
}

struct err *
st_space_open(struct world *w, struct arena *a, struct engine_config *conf,
    struct st_space **out)
{
	struct st_space *s = NEW(w->arena, struct st_space);
	uint64_t need;

	*out = s;
	s->world = w;
	s->conf = conf;
	s->spare_path = arena_printf(w->arena, "%s/" ST_SPARE_FILE, conf->dir);
	s->has_spare = access(s->spare_path, F_OK) == 0;
	measure(s);
	if (!conf->checkpoint_log_bytes) {
		conf->checkpoint_log_bytes =
		    st_default_checkpoint_log(conf->cache_bytes, s->disk_size);
		measure(s);
	}
	need = needed_to_open(s);
	spare_release_below(s, need);
	if (s->unused >= need)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_DISK_FULL,
		"not enough free disk space to open data directory \"%s\": "
		"recovery may need %" PRIu64 " kB, and %" PRIu64 " kB are free",
		conf->dir, need >> 10, s->unused >> 10),
	    "Enlarge the file system or remove other files from it. Never "
	    "remove files from the data directory.");
}

void
st_space_start(struct st_space *s, const struct st_reclaimer *r)
{
	s->reclaimer = *r;
	/* The last process may have ended before it could compact. */
	atomic_store(&s->freed, true);
	atomic_store(&s->written, file_bytes(s));
	atomic_store(&running, s);
	check_ev(s);
}

void
st_space_stop(struct st_space *s)
{
	timer_clear(s->world, &s->timer);
	atomic_store(&running, NULL);
	atomic_store(&s->stopping, true);
	if (s->thread)
		world_real_join(s->thread);
	s->thread = NULL;
}

uint64_t
st_space_dirty_max(const struct st_space *s, uint64_t cache_bytes)
{
	struct engine_config conf = *s->conf;

	conf.cache_bytes = cache_bytes;
	return st_space_limits(&conf, s->disk_size).dirty;
}

enum engine_room
st_space_now(const struct st_space *s)
{
	return s->room;
}

uint64_t
st_space_headroom(const struct st_space *s)
{
	return s->unused - u64_min(s->unused, s->limits.reserve / 2);
}

uint64_t
st_space_surplus(const struct st_space *s)
{
	return s->unused - u64_min(s->unused, s->limits.reserve);
}

void
st_space_freed(struct st_space *s)
{
	atomic_store(&s->freed, true);
}

void
st_space_note(struct st_space *s, const struct st_churn *c)
{
	atomic_fetch_add(&s->written, c->written);
	if (c->written >= BULK_BYTES)
		atomic_fetch_add(&s->bulk, c->written);
	if (c->dropped)
		atomic_fetch_add(&s->dropped, c->dropped);
	if (c->trimmed)
		atomic_store(&s->trimmed, true);
}

void
st_space_writing(struct st_space *s)
{
	atomic_store(&s->uncommitted, true);
}

bool
st_space_interrupted(const struct st_space *s)
{
	return atomic_load(&s->stopping) || atomic_load(&s->disturbed);
}
