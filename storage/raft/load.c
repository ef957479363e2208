#include "storage/raft/load.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/mutate.h"
#include "storage/raft/apply.h"
#include "storage/raft/config.h"
#include "storage/raft/logfile.h"
#include "storage/rows/part_record.h"
#include "storage/state/pass.h"
#include "storage/state/txns.h"

struct piece {
	struct piece *next;
	struct str key, value;
};

/* What an engine job reads of a group, as bytes in a scratch arena. */
struct load {
	struct arena *arena;
	struct st_gid gid;
	struct str record, promise, pass, members, purged, corrupt;
	struct piece *sessions, *schemas, *entries;
	struct piece *txns[3]; /* decisions, resolved ones, parts */
	uint64_t first;        /* index of the oldest entry kept; 0 = none */
	struct piece **tail;   /* of `entries` */
	bool sound;            /* the records of the log */
};

static void
load_prefix(struct kv *kv, struct load *l, enum kv_file f, struct str prefix,
    struct str from, struct piece **out)
{
	struct kv_cur *c = kv_open(kv, f);
	struct str k, v;
	bool more = kv_seek(c, from, &k, &v);

	*out = NULL;
	while (more && str_has_prefix(k, prefix)) {
		struct piece *p = NEW(l->arena, struct piece);

		p->key = arena_str(l->arena, k);
		p->value = arena_str(l->arena, v);
		*out = p;
		out = &p->next;
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
}

static void
load_meta(struct kv *kv, struct load *l, char letter, struct piece **out)
{
	struct buf b;

	buf_init(&b, l->arena);
	buf_u8(&b, (uint8_t)letter);
	st_gid_put(&b, l->gid);
	load_prefix(kv, l, KV_META, buf_view(&b), buf_view(&b), out);
}

static bool
load_entry(void *arg, uint64_t index, struct str bytes)
{
	struct load *l = arg;
	struct piece *p = NEW(l->arena, struct piece);

	(void)index;
	p->value = arena_str(l->arena, bytes);
	*l->tail = p;
	l->tail = &p->next;
	return true;
}

static void
load_log(struct kv *kv, struct load *l, uint64_t applied)
{
	l->entries = NULL;
	l->tail = &l->entries;
	l->sound =
	    st_logfile_read(kv, l->arena, l->gid, applied + 1, load_entry, l);
	l->first = st_logfile_first(kv, l->arena, l->gid);
}

static struct str
load_record(
    struct kv *kv, struct load *l, void (*name)(struct buf *b, struct st_gid g))
{
	struct buf key;
	struct str v;

	buf_init(&key, l->arena);
	name(&key, l->gid);
	return kv_get(kv, KV_META, buf_view(&key), &v) ? arena_str(l->arena, v)
						       : STR_NONE;
}

static void
load_job(struct kv *kv, void *arg)
{
	struct load *l = arg;
	struct st_group_record r = {.applied = 0};

	l->record = load_record(kv, l, st_key_group);
	if (l->record.len)
		st_group_record_get(l->record, &r);
	l->promise = load_record(kv, l, st_key_promise);
	l->purged = load_record(kv, l, st_key_purged);
	if (!l->purged.len)
		l->purged = load_record(kv, l, st_key_replaced);
	l->pass = load_record(kv, l, st_key_pass);
	l->corrupt = load_record(kv, l, st_key_corrupt);
	l->members = load_record(kv, l, st_key_members);
	load_meta(kv, l, 'S', &l->sessions);
	load_meta(kv, l, 'V', &l->schemas);
	for (int i = 0; i < 3; i++)
		load_meta(kv, l, "DEY"[i], &l -> txns[i]);
	for (struct piece *p = l->txns[2]; p; p = p->next)
		p->value = st_part_record_entry(kv, l->arena, p->key, p->value);
	load_log(kv, l, r.applied);
}

static struct err *
take_sessions(struct st_group *g, struct arena *a, const struct load *l)
{
	cl_stamp window = CL_STAMP_OF_MS(g->node->conf.retry_window_us / 1000);

	g->results = st_results_new(g->arena, window);
	for (const struct piece *p = l->sessions; p; p = p->next) {
		struct str id = str_skip(p->key, 1 + ST_GID_LEN);

		if (id.len != 16)
			return ERR(a, ERRCODE_DATA_CORRUPTED,
			    "a stored record of write results is corrupt");
		TRY(st_results_load(
		    a, g->results, (const uint8_t *)id.p, p->value));
	}
	st_results_loaded(g->results, g->raft->applied);
	return NULL;
}

static struct err *
take_schemas(struct st_group *g, struct arena *a, const struct load *l)
{
	for (const struct piece *p = l->schemas; p; p = p->next) {
		struct cur k = cur_of(str_skip(p->key, 1 + ST_GID_LEN));
		struct cur v = cur_of(p->value);
		uint32_t table = cur_be32(&k), version = cur_le32(&v);

		if (!cur_done(&k) || !cur_done(&v))
			return ERR(a, ERRCODE_DATA_CORRUPTED,
			    "a stored record of a schema version is corrupt");
		st_group_set_schema(g, table, version);
	}
	return NULL;
}

static struct err *
take_txns(struct st_group *g, struct arena *a, const struct load *l)
{
	g->txns = NULL;
	for (int i = 0; i < 3; i++)
		for (const struct piece *p = l->txns[i]; p; p = p->next) {
			struct buf key;

			buf_init(&key, a);
			buf_u8(&key, (uint8_t)p->key.p[0]);
			buf_str(&key, str_skip(p->key, 1 + ST_GID_LEN));
			TRY(st_txns_load(
			    a, st_group_txns(g), buf_view(&key), p->value));
		}
	if (g->txns)
		st_txns_loaded(g->txns, g->raft->applied);
	return NULL;
}

/* Entries that were appended before the stop but not applied: they are the end
 * of this member's log. */
static struct err *
take_entries(struct st_group *g, struct arena *a, const struct load *l)
{
	const struct piece *x = l->entries;

	while (x && !st_group_restore(g, a, x->value))
		x = x->next;
	if (x || !l->sound)
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the log of slot %u is damaged after entry %" PRIu64,
		    g->gid.slot, g->raft->last);
	return NULL;
}

/* What was promised, by its record and by what was taken in that ballot. */
static struct err *
take_promise(struct st_group *g, struct arena *a, const struct load *l)
{
	struct raft_term b = {0};

	if (l->promise.len && !st_promise_get(l->promise, &b))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the stored vote of slot %u is corrupt", g->gid.slot);
	raft_start(g->core, b);
	g->born = l->record.len || l->promise.len || g->raft->last;
	return NULL;
}

static struct err *
take_members(struct st_group *g, struct arena *a, const struct load *l)
{
	struct cur c = cur_of(l->members);

	g->changed_to.n = 0;
	if (l->members.len &&
	    (!st_members_get(&c, &g->changed_to) || !cur_done(&c)))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the record of the members of slot %u is malformed",
		    g->gid.slot);
	return NULL;
}

/* A copy whose resync was cut short: it goes on. */
static struct err *
take_pass(struct st_group *g, struct arena *a, const struct load *l)
{
	struct st_pass pass;

	g->incomplete = l->pass.len > 0;
	if (g->incomplete && !st_pass_get(l->pass, &pass))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the record of a resync of slot %u is malformed",
		    g->gid.slot);
	if (g->incomplete)
		g->resync.place =
		    (struct raft_position){pass.ballot, pass.begun};
	return NULL;
}

static void
take_record(struct st_group *g, const struct st_group_record *r)
{
	g->durable = g->moved_at = r->applied;
	g->last_stamp = g->applied_stamp = r->stamp;
	g->floor = r->floor;
	g->catalog_version = r->catalog_version;
	g->n_schemas = g->cap_schemas = g->n_schemas_ahead = 0;
	g->owned = (struct st_owned){0};
	g->schemas = NULL;
	g->ring = NULL;
	g->ring_size = 0;
	g->log_bytes = 0;
}

static struct err *
load_group(struct st_group *g, struct arena *a, struct str *corrupt)
{
	struct load l = {.arena = a, .gid = g->gid};
	struct st_group_record r = {.applied = 0};

	engine_run(
	    g->node->engine, st_group_lane(g->gid), ENGINE_READ, load_job, &l);
	if (l.purged.len && !mutate("vote_in_purged_group"))
		return ERR(
		    a, ERRCODE_UNDEFINED_OBJECT, "the Raft group was removed");
	if (l.record.len && !st_group_record_get(l.record, &r))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the state record of slot %u is malformed", g->gid.slot);
	take_record(g, &r);
	*corrupt = l.corrupt;
	raft_open(g->core, g->node->id.member, g->node->id.incarnation,
	    (struct raft_position){r.ballot, r.applied},
	    l.first ? l.first - 1 : r.applied);
	g->erased = g->raft->compacted;
	TRY(take_sessions(g, a, &l));
	TRY(take_schemas(g, a, &l));
	TRY(take_txns(g, a, &l));
	TRY(take_entries(g, a, &l));
	TRY(take_promise(g, a, &l));
	TRY(take_pass(g, a, &l));
	TRY(take_members(g, a, &l));
	/* An incomplete copy knows no catalog: others are asked. */
	if (g->gid.placement == CL_PLACEMENT_CATALOG && !g->incomplete)
		TRY(g->node->hooks->catalog_loaded(g->node, a, g));
	st_config_load(g);
	return NULL;
}

void
st_group_load(struct st_group *g)
{
	struct st_scratch *s = st_scratch_new(g->node, "load group");
	struct str corrupt = STR_NONE;
	struct err *e;

	st_group_move(g, ST_GROUP_LOADING);
	g->arena = arena_new(g->node->arena, "group");
	st_locks_init(&g->locks, g->arena);
	g->locks.observer = &g->node->lock_observer;
	e = load_group(g, s->arena, &corrupt);
	if (!e) {
		st_group_move(g, ST_GROUP_FOLLOWING);
		g->node->hooks->loaded(g, corrupt);
	} else {
		if (!err_is(e, ERRCODE_UNDEFINED_OBJECT))
			LOG(g->node->world, LOG_ERROR, "group", "damaged",
			    "placement=%u slot=%u error=\"%s\"",
			    g->gid.placement, g->gid.slot, e->message);
		g->node->log.bytes -= g->log_bytes;
		arena_free(g->arena);
		g->arena = NULL;
		g->txns = NULL;
		st_group_move(g, ST_GROUP_CLOSED);
	}
	st_scratch_free(s);
}
