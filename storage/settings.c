#include "storage/settings.h"

#include <inttypes.h>
#include <unistd.h>

#include "base/log.h"
#include "base/sandbox.h"
#include "cluster/options.h"
#include "cluster/retention.h"
#include "storage/engine/files.h"
#include "storage/engine/sizing.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/node_int.h"
#include "storage/task/resident.h"

/* The file has this line, and then a line "name=value" for each option, and
 * for each of the node's own former values (cluster/retention.h). Earlier
 * releases skip the latter. */
#define SAVED_FILE   "SETTINGS"
#define SAVED_HEADER "skaidb settings 1\n"

#define HISTORY "storage.history_retention"

#define LOOK_US  500000u /* for a reloaded file, and between cache steps */
#define REPLY_US 3000000u
/* The engine's threads keep a tenth of the cache free. A larger step would make
 * requests evict pages themselves, and so could delay heartbeats. */
#define SHRINK_DIVISOR 10u
/* The lowest values that a node takes from ALTER SYSTEM. */
#define SPLIT_SIZE_MIN (1 << 20)
#define SHARD_SIZE_MIN (4 << 10)

struct st_settings {
	const struct conf *conf;
	uint64_t generation;  /* of `conf`, as st_conf has it */
	int64_t cache_option; /* storage.cache; 0 selects the default */
	uint64_t cache_wanted, cache_size;
	uint64_t next_step_us;
	struct arena *saved_arena; /* NULL until the file has been written */
	struct str saved;
	bool cannot_save;
	uint64_t version; /* of the catalog whose values are in effect */
	struct cond followed;
	struct cl_retentions retentions;
};

/* ---- reading the options ---- */

static uint64_t
number(const struct conf *c, const char *name)
{
	return (uint64_t)conf_int(c, name);
}

/* Whatever reads one of these fields must tolerate a change at any wait. */
static void
read_online(const struct conf *c, struct st_conf *out)
{
	out->statement_timeout_us =
	    number(c, "storage.statement_timeout_secs") * 1000000;
	out->request_memory = number(c, "storage.request_memory_max");
	out->exchange_memory = number(c, "storage.exchange_memory");
	out->exchange_disk = number(c, "storage.exchange_disk");
	out->tombstone_age_us = number(c, "storage.tombstone_age");
	out->sweep_interval_us = number(c, "storage.sweep_interval");
	out->lock_memory = number(c, "storage.lock_memory");
	out->select_locks_max = (uint32_t)number(c, "storage.select_locks_max");
	out->drain_us = number(c, "storage.drain");
	out->log_retention = number(c, "storage.log_retention");
	out->resync_rate = number(c, "storage.resync_rate");
	out->move_rate = number(c, "storage.move_rate");
	out->shard_bytes = number(c, "storage.shard_size");
	out->split_bytes = number(c, "storage.split_size");
	out->spread_bytes = number(c, "storage.spread_size");
	out->split_after_us = number(c, "storage.split_after");
	out->split_rate = (uint32_t)number(c, "storage.split_rate");
	out->merge_after_us = number(c, "storage.merge_after");
	out->reclaim_after_us = number(c, "storage.reclaim_after");
	out->torn_log_wait_us = number(c, "storage.torn_log_wait");
	out->scrub_interval_us = number(c, "storage.scrub_interval");
}

void
st_conf_read_shared(const struct conf *c, struct st_conf *out)
{
	read_online(c, out);
	out->history_retention_us = number(c, HISTORY);
	out->cache_bytes = st_conf_cache(c);
	out->scan_cache_bytes = st_conf_scan_cache(c);
	out->engine_threads = st_conf_threads(c);
	out->row_locks_max = (uint32_t)number(c, "storage.row_locks_max");
}

/* A forgotten unit must not shatter every table, because merging takes hours.
 * Tests can still give such a size to each process. */
static struct err *
check_split_limit(
    struct arena *a, const struct conf *c, struct conf_candidate *x)
{
	int64_t least =
	    strcmp(x->name, "storage.split_size") == 0   ? SPLIT_SIZE_MIN
	    : strcmp(x->name, "storage.shard_size") == 0 ? SHARD_SIZE_MIN
							 : 0;

	(void)c;
	if (!x->stored || x->number <= 0 || x->number >= least)
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "a size below %s would split even small tables many times",
	    conf_number_text(a, cl_node_option(str_c(x->name)), least));
}

/* ---- the saved copy ---- */

/* Keeps the options of nodes, and ends each entry with `end`. */
static struct str
node_entries(struct arena *a, struct str list, char end)
{
	struct str name, value;
	struct buf b;

	buf_init(&b, a);
	while (cl_options_next(&list, &name, &value)) {
		if (!cl_node_option(name) || memchr(value.p, '\n', value.len))
			continue;
		buf_printf(&b, "%.*s=%.*s", STR_FMT(name), STR_FMT(value));
		buf_u8(&b, (uint8_t)end);
	}
	return buf_view(&b);
}

/* Appends the former values of the list, and ends each with `end`. */
static void
put_former(struct buf *b, struct str list, char end)
{
	struct str name, value;

	while (cl_options_next(&list, &name, &value)) {
		if (!str_has_prefix(name, STR(CL_FORMER_MARK)))
			continue;
		buf_printf(b, "%.*s=%.*s", STR_FMT(name), STR_FMT(value));
		buf_u8(b, (uint8_t)end);
	}
}

static struct err *
read_saved(struct arena *a, const char *path, struct str *list)
{
	size_t size = CL_SETTINGS_MAX + sizeof SAVED_HEADER;
	char *text = arena_alloc(a, size);
	ssize_t n;

	*list = STR_NONE;
	TRY(st_file_read(a, path, text, size, &n));
	if (n < 0)
		return NULL;
	if (!str_has_prefix(str_of(text, (size_t)n), STR(SAVED_HEADER)) ||
	    text[n - 1] != '\n')
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "file \"%s\" has an unknown format", path);
	for (ssize_t i = 0; i < n; i++)
		if (text[i] == '\n')
			text[i] = '\0';
	*list = str_skip(str_of(text, (size_t)n), strlen(SAVED_HEADER));
	return NULL;
}

void
st_settings_load(const struct conf *c, const char *dir)
{
	struct arena *a = arena_new(NULL, "saved settings");
	struct str list;
	const struct err *e =
	    read_saved(a, arena_printf(a, "%s/" SAVED_FILE, dir), &list);

	conf_add_checker(c, st_sizing_check);
	conf_add_checker(c, check_split_limit);
	if (e)
		LOG(NULL, LOG_WARN, "settings", "not_loaded", "why=\"%s\"",
		    e->message);
	else
		conf_store_at_start(c, node_entries(a, list, '\0'));
	arena_free(a);
}

/* The node may prune before it has a catalog and the cluster's time, so all
 * former values count until then. */
static void
load_retentions(struct st_node *n)
{
	struct arena *a = arena_new(NULL, "saved settings");
	struct buf former;
	struct str list;

	buf_init(&former, a);
	if (!read_saved(
		a, arena_printf(a, "%s/" SAVED_FILE, n->conf.dir), &list))
		put_former(&former, list, '\0');
	cl_retentions_set(&n->settings->retentions, buf_view(&former));
	n->conf.history_retention_us =
	    (uint64_t)cl_retention_longest(buf_view(&former), HISTORY,
		(int64_t)n->conf.history_retention_us, 0, 0);
	arena_free(a);
}

struct saving {
	struct arena *arena;
	const char *path;
	struct str lines;
	struct err *error;
};

static void
write_saved(void *arg)
{
	struct saving *x = arg;

	if (x->lines.len)
		x->error = st_file_create(x->arena, x->path,
		    str_c(arena_printf(
			x->arena, SAVED_HEADER "%.*s", STR_FMT(x->lines))));
	else
		(void)unlink(x->path);
}

/* After an error, such as a full disk, the next look tries again. */
static void
save(struct st_node *n)
{
	struct st_settings *s = n->settings;
	struct st_scratch *scratch = st_scratch_new(n, "settings");
	struct arena *a = scratch->arena;
	struct saving x = {
	    .arena = a, .path = arena_printf(a, "%s/" SAVED_FILE, n->conf.dir)};
	struct buf lines;

	buf_init(&lines, a);
	buf_str(
	    &lines, node_entries(a, cl_stored_settings(n->catalog.snap), '\n'));
	put_former(&lines, str_of(s->retentions.list, s->retentions.len), '\n');
	x.lines = buf_view(&lines);
	if (!s->saved_arena || !str_eq(x.lines, s->saved)) {
		fiber_compute(n->world, write_saved, &x);
		if (s->saved_arena)
			arena_free(s->saved_arena);
		s->saved_arena = x.error ? NULL : arena_new(n->arena, "saved");
		if (s->saved_arena)
			s->saved = arena_str(s->saved_arena, x.lines);
		else if (!s->cannot_save)
			LOG(n->world, LOG_WARN, "settings", "not_saved",
			    "why=\"%s\"", x.error->message);
		s->cannot_save = !s->saved_arena;
	}
	st_scratch_free(scratch);
}

/* ---- following ---- */

static void
apply(struct st_node *n)
{
	struct st_settings *s = n->settings;
	uint64_t generation;
	int64_t cache;

	conf_store(s->conf, cl_catalog_version(n->catalog.snap),
	    cl_stored_settings(n->catalog.snap));
	n->conf.history_retention_us = cl_retention(&s->retentions, s->conf,
	    n->catalog.snap, HISTORY, st_wall_ms(n) * 1000);
	generation = conf_generation(s->conf);
	if (generation == s->generation)
		return;
	s->generation = generation;
	read_online(s->conf, &n->conf);
	sandbox_limit(n->conf.request_memory);
	cache = conf_int(s->conf, "storage.cache");
	if (cache != s->cache_option)
		s->cache_wanted = st_conf_cache(s->conf);
	s->cache_option = cache;
	cond_broadcast(&n->wakeup);
	st_residents_wake(n, ST_FILE_CHECK);
	st_residents_wake(n, ST_ROW_CHECK);
}

/* The node sizes its engine jobs by st_conf.cache_bytes, which therefore never
 * exceeds the engine's cache. */
static void
step_cache(struct st_node *n)
{
	struct st_settings *s = n->settings;
	uint64_t next = s->cache_size - s->cache_size / SHRINK_DIVISOR;

	if (s->cache_size == s->cache_wanted ||
	    world_mono_us(n->world) < s->next_step_us)
		return;
	if (s->cache_wanted < n->conf.cache_bytes)
		n->conf.cache_bytes = s->cache_wanted;
	if (next < s->cache_wanted)
		next = s->cache_wanted;
	s->next_step_us = world_mono_us(n->world) + LOOK_US;
	if (!n->engine->ops->resize(n->engine, next)) {
		s->cache_wanted = s->cache_size;
		next = s->cache_size;
	}
	s->cache_size = next;
	if (next != s->cache_wanted)
		return;
	n->conf.cache_bytes = next;
	LOG(n->world, LOG_INFO, "engine", "cache_resized", "cache_mb=%" PRIu64,
	    next >> 20);
}

static void
settings_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct st_settings *s = n->settings;

	while (n->state <= ST_NODE_SERVING) {
		uint64_t version = cl_catalog_version(n->catalog.snap);

		apply(n);
		save(n);
		s->version = version;
		cond_broadcast(&s->followed);
		if (n->state <= ST_NODE_SERVING)
			step_cache(n);
		if (n->state <= ST_NODE_SERVING &&
		    version == cl_catalog_version(n->catalog.snap))
			cond_wait(&n->catalog.changed,
			    world_mono_us(n->world) + LOOK_US);
	}
	st_background_end(n);
}

void
st_settings_attach(struct st_node *n, const struct conf *c)
{
	struct st_settings *s = NEW(n->arena, struct st_settings);

	*s = (struct st_settings){.conf = c,
	    .generation = conf_generation(c),
	    .cache_option = conf_int(c, "storage.cache"),
	    .cache_wanted = n->conf.cache_bytes,
	    .cache_size = n->conf.cache_bytes};
	cond_init(&s->followed, n->world);
	n->settings = s;
	load_retentions(n);
}

void
st_settings_start(struct st_node *n)
{
	if (!n->settings)
		return;
	apply(n);
	st_background(n, "settings", settings_fiber, n);
}

bool
st_settings_switch(const struct st_node *n, const char *name)
{
	return n->settings && conf_bool(n->settings->conf, name);
}

struct err *
st_settings_serve(struct st_request *r, void *msg)
{
	const struct cl_options_get *m = msg;
	struct st_node *n = r->node;
	struct st_settings *s = n->settings;
	uint64_t until_us = world_mono_us(n->world) + REPLY_US;
	struct cl_options_state out = {.n_options = 0};

	(void)st_catalog_wait(n, m->version, until_us);
	while (s && s->version < m->version && n->state == ST_NODE_SERVING &&
	       cond_wait(&s->followed, until_us) == WAKE_EVENT)
		continue;
	if (s && s->version < m->version)
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node does not have the newest settings yet");
	if (s) {
		cl_options_describe(s->conf, r->arena, &out);
		cl_retention_describe(&s->retentions, s->conf, n->catalog.snap,
		    HISTORY, st_wall_ms(n) * 1000, r->arena, &out);
	}
	st_reply(r, CL_MSG_OPTIONS_STATE, &out);
	return NULL;
}
