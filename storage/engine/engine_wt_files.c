/* WiredTiger's files: opening, repairing, tuning and compacting them. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/log.h"
#include "storage/engine/datadir.h"
#include "storage/engine/engine_wt_int.h"
#include "storage/engine/quarantine.h"
#include "storage/engine/salvage.h"
#include "storage/engine/sizing.h"
#include "storage/engine/wt_private.h"

/* A shutdown waits for a compaction until its timeout. Version 11 would skip a
 * file with less than 20 MB to gain. */
#define COMPACT_OPTIONS                                                        \
	(ST_WT_11 ? "timeout=10,free_space_target=1MB" : "timeout=10")
/* Values up to these sizes stay in their pages. An overflow item costs further
 * copies when it is written, and a read when it is removed. */
#define LOG_VALUE_MAX "4MB"
#define ROW_VALUE_MAX "128KB"
/* Most entries of the Raft log are deleted before a page of this size is full,
 * and so never reach the file. WiredTiger lowers it for a small cache. */
#define LOG_PAGE_MAX "32MB"
/* WiredTiger's default, in percent of the cache. */
#define EVICTION_TARGET 80u

const char *const st_wt_uris[KV_FILES] = {
    [KV_ROWS] = "file:rows.wt",
    [KV_INDEX] = "file:index.wt",
    [KV_LOG] = "file:log.wt",
    [KV_META] = "file:meta.wt",
    [KV_HISTORY] = "file:history.wt",
};

void
st_wt_die(const struct st_wt *e, const char *what, int r)
{
	LOG(NULL, LOG_ERROR, "engine", "panic", "what=%s error=\"%s\" dir=%s",
	    what, wiredtiger_strerror(r), e->conf.dir);
	_exit(ENGINE_WT_EXIT);
}

/* ---- reclaiming disk space ---- */

static uint64_t
reusable_in(WT_SESSION *s, const char *statistics)
{
	const char *name, *text;
	int64_t bytes = 0;
	WT_CURSOR *c;

	if (s->open_cursor(s, statistics, NULL, "statistics=(fast)", &c) != 0)
		return 0;
	c->set_key(c, WT_STAT_DSRC_BLOCK_REUSE_BYTES);
	if (c->search(c) != 0 || c->get_value(c, &name, &text, &bytes) != 0)
		bytes = 0;
	(void)c->close(c);
	return bytes > 0 ? (uint64_t)bytes : 0;
}

static uint64_t
reusable(void *arg)
{
	struct st_wt *e = arg;
	uint64_t bytes;
	WT_SESSION *s;

	if (e->conn->open_session(e->conn, NULL, NULL, &s) != 0)
		return 0;
	bytes = reusable_in(s, "statistics:file:rows.wt") +
		reusable_in(s, "statistics:file:index.wt");
	(void)s->close(s, NULL);
	return bytes;
}

/* Blocks become free at the second checkpoint after their deletion, and each
 * compaction begins with one. It moves blocks from the end of a file into free
 * ones, and does nothing unless that saves a tenth of the file. Checkpoints
 * also let WiredTiger remove its old log files. */
static bool
compact(void *arg)
{
	struct st_wt *e = arg;
	bool finished = true;
	WT_SESSION *s;
	int r;

	if (e->conn->open_session(e->conn, NULL, NULL, &s) != 0)
		return true;
	r = st_wt_checkpoint(e, s, "force=true");
	for (int f = 0; r == 0 && f < KV_FILES; f++) {
		if (st_space_interrupted(e->space)) {
			finished = false;
			break;
		}
		r = s->compact(s, st_wt_uris[f], COMPACT_OPTIONS);
		if (r != ETIMEDOUT && r != EBUSY && r != WT_ROLLBACK)
			continue;
		finished = false;
		r = 0;
	}
	if (r != 0)
		LOG(NULL, LOG_WARN, "engine", "compact_failed", "error=\"%s\"",
		    wiredtiger_strerror(r));
	(void)s->close(s, NULL);
	return finished;
}

/* By default the engine starts to write changed pages at 5 % of the cache, so
 * that with scattered keys a page reaches the disk for almost every change. A
 * checkpoint writes a page once for all of its changes. */
static uint64_t
dirty_target(uint64_t dirty_max)
{
	return dirty_max / 4 * 3;
}

struct cache_options {
	char text[256];
};

/* Version 11 has further limits for the changes within the changed pages. At
 * their defaults it would roll back transactions of half the size. */
static struct cache_options
cache_options(uint64_t cache_bytes, uint64_t dirty_max)
{
	struct cache_options o;
	int n = snprintf(o.text, sizeof o.text,
	    "cache_size=%" PRIu64 ",eviction_dirty_target=%" PRIu64
	    ",eviction_dirty_trigger=%" PRIu64 ",eviction_target=%u",
	    cache_bytes, dirty_target(dirty_max), dirty_max, EVICTION_TARGET);

	if (ST_WT_11)
		snprintf(o.text + n, sizeof o.text - (size_t)n,
		    ",eviction_updates_target=%" PRIu64
		    ",eviction_updates_trigger=%" PRIu64,
		    dirty_target(dirty_max), dirty_max);
	return o;
}

/* Keeps st_wt.dirty_max and the engine's limits in step. */
static pthread_mutex_t dirty_lock = PTHREAD_MUTEX_INITIALIZER;

/* The value is a percentage of the cache up to 100, and bytes above. */
static int
set_dirty_target(struct st_wt *e, uint64_t value)
{
	char config[64];

	snprintf(
	    config, sizeof config, "eviction_dirty_target=%" PRIu64, value);
	return e->conn->reconfigure(e->conn, config);
}

/* New keys stay in a page's skip lists until the page is evicted, which a large
 * cache never does. Searches and checkpoints are several times slower there
 * than in a packed page. With a low target the engine evicts the changed pages
 * before the checkpoint, and keeps their packed images in the cache. */
static void
repack(void *arg)
{
	struct st_wt *e = arg;
	WT_SESSION *s;
	int r;

	if (e->conn->open_session(e->conn, NULL, NULL, &s) != 0)
		return;
	r = set_dirty_target(e, 1);
	if (r == 0)
		r = st_wt_checkpoint(e, s, NULL);
	if (r != 0)
		LOG(NULL, LOG_WARN, "engine", "checkpoint_failed",
		    "error=\"%s\"", wiredtiger_strerror(r));
	pthread_mutex_lock(&dirty_lock);
	r = set_dirty_target(e, dirty_target(e->dirty_max));
	pthread_mutex_unlock(&dirty_lock);
	if (r != 0)
		st_wt_die(e, "reconfigure", r);
	(void)s->close(s, NULL);
}

/* ---- resizing the cache ---- */

struct resizing {
	struct st_wt *store;
	uint64_t cache_bytes, dirty_max;
	int result;
};

static void
resize(void *arg)
{
	struct resizing *x = arg;
	struct st_wt *e = x->store;
	struct cache_options cache =
	    cache_options(x->cache_bytes, x->dirty_max);

	pthread_mutex_lock(&dirty_lock);
	x->result = e->conn->reconfigure(e->conn, cache.text);
	if (x->result == 0)
		e->dirty_max = x->dirty_max;
	pthread_mutex_unlock(&dirty_lock);
}

bool
st_wt_resize(struct st_wt *e, uint64_t cache_bytes)
{
	struct resizing x = {
	    e, cache_bytes, st_space_dirty_max(e->space, cache_bytes), 0};

	fiber_compute(e->world, resize, &x);
	if (x.result == 0)
		e->conf.cache_bytes = cache_bytes;
	else
		LOG(e->world, LOG_ERROR, "engine", "resize_failed",
		    "error=\"%s\"", wiredtiger_strerror(x.result));
	return x.result == 0;
}

/* The engine refuses a target beyond a cache that has just been made smaller.
 */
void
st_wt_evict_to(struct st_wt *e, uint64_t bytes)
{
	char config[64];

	snprintf(config, sizeof config, "eviction_target=%" PRIu64,
	    bytes ? bytes : EVICTION_TARGET);
	(void)e->conn->reconfigure(e->conn, config);
}

/* ---- opening and closing ---- */

static int
on_error(WT_EVENT_HANDLER *h, WT_SESSION *s, int error, const char *message)
{
	(void)s;
	/* A compaction that has used up its time is continued later. */
	if (error == ETIMEDOUT)
		return 0;
	LOG(NULL, LOG_ERROR, "engine", "error", "code=%d message=\"%s\"", error,
	    message);
	st_wt_notice_damage(
	    CONTAINER(h, struct st_wt, handler), error, message);
	if (st_wt_error_is_fatal(error, message,
		CONTAINER(h, struct st_wt, handler)->conn != NULL))
		_exit(ENGINE_WT_EXIT);
	return 0;
}

static int
on_message(WT_EVENT_HANDLER *h, WT_SESSION *s, const char *message)
{
	struct st_wt *e = CONTAINER(h, struct st_wt, handler);

	(void)s;
	if (st_wt_message_is_damage(message)) {
		atomic_store(&e->alarm, true);
		LOG(NULL, LOG_ERROR, "engine", "damage", "message=\"%s\"",
		    message);
	} else {
		LOG(NULL, LOG_INFO, "engine", "message", "text=\"%s\"",
		    message);
	}
	return 0;
}

static int
try_open(struct st_wt *e, struct arena *a, const char *more)
{
	const struct engine_config *c = &e->conf;
	struct cache_options cache =
	    cache_options(c->cache_bytes, e->dirty_max);
	const char *config = arena_printf(a,
	    "create,config_base=false,use_environment=false,"
	    "%s,%s,session_max=%d,"
	    "log=(enabled=true,file_max=%" PRIu64 "%s),"
	    "transaction_sync=(enabled=false),"
	    "checkpoint=(wait=300),statistics=(fast),"
	    "eviction=(threads_min=1,threads_max=2)%s",
	    cache.text, st_wt_extensions(a),
	    ST_THREADS_MAX +
		(int)(ST_WT_SLOW_THREADS + ST_WT_BACKGROUND_THREADS +
		      STRAND_THREADS_MAX + 2 * c->reader_threads) +
		32,
	    c->log_file_bytes, e->compressed ? ",compressor=snappy" : "", more);
	int r;

	st_wt_protect_allocations();
	r = wiredtiger_open(e->conf.dir, &e->handler, config, &e->conn);
	/* Only now is Snappy loaded. */
	st_wt_protect_allocations();
	return r;
}

static struct err *
wt_err(struct st_wt *e, struct arena *a, const char *what, int r)
{
	return ERR(a, r == ENOSPC ? ERRCODE_DISK_FULL : ERRCODE_IO_ERROR,
	    "could not %s in data directory \"%s\": %s", what, e->conf.dir,
	    wiredtiger_strerror(r));
}

static struct err *
verify_all(struct st_wt *e, struct arena *a)
{
	WT_SESSION *s;
	int r = e->conn->open_session(e->conn, NULL, NULL, &s);

	for (int f = 0; r == 0 && f < KV_FILES; f++) {
		r = s->verify(s, st_wt_uris[f], NULL);
		if (r == ENOENT)
			r = 0; /* not made yet */
		if (r != 0)
			break;
	}
	return r == 0 ? NULL : wt_err(e, a, "verify files", r);
}

/* A normal outcome of a power loss, once the log check has passed: the engine's
 * own files are put aside, and it is asked to repair them. */
static struct err *
open_by_salvage(struct st_wt *e, struct arena *a)
{
	int r;

	LOG(e->world, LOG_WARN, "engine", "salvage", "dir=%s", e->conf.dir);
	TRY(st_salvage_keep(a, e->conf.dir));
	r = try_open(e, a, ",salvage=true");
	if (r == WT_ERROR || r == WT_TRY_SALVAGE)
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the storage engine's metadata or write-ahead log is "
		    "damaged");
	if (r != 0)
		return wt_err(e, a, "repair the write-ahead log", r);
	TRY(verify_all(e, a));
	atomic_store(&e->alarm, false);
	LOG(e->world, LOG_WARN, "engine", "salvaged", "dir=%s", e->conf.dir);
	return NULL;
}

/* ---- the options of the files ---- */

/* Names and values, of which any file may change any at any time: each page
 * says whether it is compressed. */
static const char *const tuning[][2] = {
    /* A page with more changes is split, so that searching them stays cheap. */
    {"memory_page_max", "1MB"},
    /* A point read that misses the cache decompresses no more than this. */
    {"memory_page_image_max", "32KB"},
    /* A checkpoint's final fsync must not hold up the flushes of the log. */
    {"os_cache_dirty_max", "8MB"},
};

/* The options of single files. */
static const struct {
	enum kv_file file;
	const char *name, *value;
} file_tuning[] = {
    {KV_ROWS, "leaf_value_max", ROW_VALUE_MAX},
    {KV_LOG, "leaf_value_max", LOG_VALUE_MAX},
    {KV_LOG, "memory_page_max", LOG_PAGE_MAX},
    {KV_HISTORY, "leaf_value_max", ROW_VALUE_MAX},
};

/* Replaces the value of an option that `config` has, as ",name=value". */
static const char *
with_option(
    struct arena *a, const char *config, const char *name, const char *value)
{
	const char *key = arena_printf(a, ",%s=", name);
	const char *at = strstr(config, key);

	if (!at)
		return arena_printf(a, "%s%s%s", config, key, value);
	at += strlen(key);
	return arena_printf(a, "%.*s%s%s", (int)(at - config), config, value,
	    at + strcspn(at, ","));
}

static const char *
tuned(
    const struct st_wt *e, struct arena *a, enum kv_file f, const char *config)
{
	for (size_t i = 0; i < sizeof tuning / sizeof *tuning; i++)
		config = with_option(a, config, tuning[i][0], tuning[i][1]);
	for (size_t i = 0; i < sizeof file_tuning / sizeof *file_tuning; i++)
		if (file_tuning[i].file == f)
			config = with_option(a, config, file_tuning[i].name,
			    file_tuning[i].value);
	return e->compressed
		   ? with_option(a, config, "block_compressor", "snappy")
		   : config;
}

/* WT_SESSION.alter refuses most of the options, so this edits the file's record
 * in the metadata. */
static int
tune_file(const struct st_wt *e, struct arena *a, WT_CURSOR *metadata,
    enum kv_file f, bool *changed)
{
	const char *uri = st_wt_uris[f], *was, *now;
	int r;

	metadata->set_key(metadata, uri);
	r = metadata->search(metadata);
	if (r == 0)
		r = metadata->get_value(metadata, &was);
	if (r != 0)
		return r;
	now = tuned(e, a, f, was);
	if (strcmp(was, now) == 0)
		return 0;
	*changed = true;
	metadata->set_key(metadata, uri);
	metadata->set_value(metadata, now);
	return metadata->update(metadata);
}

/* A file keeps these options for life. A page takes at least one block, so
 * smaller pages would make a well compressed file grow after an upgrade.
 *
 * A new page has at most 28 kB, or if it is small 16 kB, and may grow to 32 kB.
 * The limit on keys would shrink with it. doc/internals/wiredtiger.md has the
 * measurements. */
static const char *
fixed_options(const struct st_wt *e, struct arena *a, enum kv_file f)
{
	bool small = f == KV_ROWS && !e->conf.full_pages;

	return arena_printf(a,
	    "key_format=u,value_format=u,checksum=on,leaf_page_max=16KB%s",
	    small ? ",split_pct=50,leaf_key_max=1536" : "");
}

/* Creates the files that are missing, and gives the others today's options.
 * Those take effect when the engine is opened again, which *changed asks for.
 */
static struct err *
prepare_files(struct st_wt *e, struct arena *a, bool *changed)
{
	WT_CURSOR *metadata = NULL;
	WT_SESSION *s;
	int r = e->conn->open_session(e->conn, NULL, NULL, &s);

	for (int f = 0; r == 0 && f < KV_FILES; f++)
		r = s->create(
		    s, st_wt_uris[f], tuned(e, a, f, fixed_options(e, a, f)));
	/* So that the files' existence does not hang on the log alone. It also
	 * leaves nothing for a concurrent checkpoint to note in the metadata.
	 */
	if (r == 0)
		r = s->checkpoint(s, NULL);
	if (r == 0)
		r = s->open_cursor(
		    s, "metadata:", NULL, "readonly=false", &metadata);
	for (int f = 0; r == 0 && f < KV_FILES; f++)
		r = tune_file(e, a, metadata, f, changed);
	if (r == 0)
		r = s->close(s, NULL);
	return r == 0 ? NULL : wt_err(e, a, "create files", r);
}

/* ---- all of it ---- */

static struct err *
reopen(struct st_wt *e, struct arena *a)
{
	int r = e->conn->close(e->conn, NULL);

	e->conn = NULL;
	if (r == 0)
		r = try_open(e, a, "");
	return r == 0 ? NULL : wt_err(e, a, "open the storage engine", r);
}

static struct err *
open_files(struct st_wt *e, struct arena *a)
{
	struct st_horizon last = {0};
	bool changed = false;
	int r;

	atomic_store(&e->alarm, false);
	/* The rebuilt rows must fit wherever the damaged ones did. */
	e->conf.full_pages |= st_quarantine_pending(a, e->conf.dir);
	TRY(st_quarantine_move(a, e->conf.dir));
	TRY(st_wt_check_files(e, a));
	TRY(st_datadir_is_compressed(a, e->conf.dir, &e->compressed));
	if (!e->space)
		TRY(st_space_open(e->world, a, &e->conf, &e->space));
	e->dirty_max = st_space_dirty_max(e->space, e->conf.cache_bytes);
	TRY(st_wal_check(a, e->conf.dir, &last));
	e->torn = last.torn;
	if (last.torn)
		st_horizon_note_torn(a, e->conf.dir);
	TRY(st_datadir_record_engine(a, e->conf.dir));
	r = try_open(e, a, "");
	if (r == WT_TRY_SALVAGE)
		TRY(open_by_salvage(e, a));
	else if (r != 0)
		return wt_err(e, a, "open the storage engine", r);
	if (atomic_load(&e->alarm))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the storage engine reports corruption in data directory "
		    "\"%s\"",
		    e->conf.dir);
	TRY(st_wt_check_metadata(e, a));
	TRY(prepare_files(e, a, &changed));
	if (changed)
		TRY(reopen(e, a));
	TRY(st_quarantine_finish(e->world->arena, e->conf.dir, &e->damage));
	return st_horizon_open(a, e->conf.dir, last, &e->horizon);
}

static struct err *
open_or_replace_files(struct st_wt *e, struct arena *a)
{
	struct err *err = open_files(e, a);

	if (!err || !err_is(err, ERRCODE_DATA_CORRUPTED))
		return err;
	if (e->conn)
		(void)e->conn->close(e->conn, NULL);
	e->conn = NULL;
	TRY(st_wt_condemn(e, a, err));
	return open_files(e, a);
}

struct err *
st_wt_open(struct st_wt *e, struct arena *a)
{
	const struct st_reclaimer reclaimer = {compact, repack, reusable, e};
	struct err *err;
	int major, minor;

	(void)wiredtiger_version(&major, &minor, NULL);
	TRY(st_wt_check_version(a, major, minor));
	e->handler.handle_error = on_error;
	e->handler.handle_message = on_message;
	TRY(st_datadir_open(a, e->conf.dir, &e->lock_fd));
	st_wt_damage_init(e);
	err = open_or_replace_files(e, a);
	if (err) {
		if (e->conn)
			(void)e->conn->close(e->conn, NULL);
		st_datadir_close(e->lock_fd);
		return err;
	}
	LOG(e->world, LOG_INFO, "engine", "opened",
	    "cache_mb=%" PRIu64 " checkpoint_log_mb=%" PRIu64
	    " compression=%s wiredtiger=%d.%d",
	    e->conf.cache_bytes >> 20, e->conf.checkpoint_log_bytes >> 20,
	    e->compressed ? "on" : "off", major, minor);
	e->checkpointer = st_wt_checkpointer_start(e);
	st_space_start(e->space, &reclaimer);
	st_wt_sampling_start(e);
	e->relief = st_wt_relief_start(e);
	e->prefill = st_prefill_start(e->world, e->conf.dir);
	return NULL;
}

void
st_wt_close(struct st_wt *e)
{
	int r;

	st_wt_relief_stop(e->relief);
	st_wt_sampling_stop(e);
	st_wt_checkpointer_stop(e->checkpointer);
	st_prefill_stop(e->prefill);
	st_horizon_close(&e->horizon);
	r = e->conn->close(e->conn, NULL);
	if (r != 0)
		st_wt_die(e, "close", r);
	st_datadir_close(e->lock_fd);
}
