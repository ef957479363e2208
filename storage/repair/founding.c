#include "storage/repair/founding.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/adoption.h"
#include "cluster/holders.h"
#include "cluster/key.h"
#include "cluster/marks.h"
#include "storage/index/fill.h"
#include "storage/raft/apply.h"
#include "storage/raft/driver.h"
#include "storage/raft/epoch.h"
#include "storage/raft/load.h"
#include "storage/repair/clear.h"
#include "storage/repair/resync_int.h"
#include "storage/rows/part_record.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"

#define AGAIN_US 50000u
/* Of the records that one engine transaction copies or removes. */
#define STEP_BYTES (1u << 20)

/* ---- records, inside engine jobs ---- */

struct change {
	struct st_node *node;
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	const struct cl_object *placement;
	struct st_gid old, gid;
	struct st_group_record record; /* the new epoch's first */
	bool founded;
};

/* Some of a group's records with one letter, or of its log if that is 0. */
struct records {
	struct arena *arena; /* a root */
	const struct change *change;
	char letter;
	struct str from, next; /* `next` is empty after the last step */
};

static struct buf
record_key(struct arena *a, char letter, struct st_gid gid)
{
	struct buf key;

	buf_init(&key, a);
	if (letter)
		buf_u8(&key, (uint8_t)letter);
	st_gid_put(&key, gid);
	return key;
}

static void
find_state_job(struct kv *kv, void *arg)
{
	struct change *x = arg;
	struct buf key = record_key(x->arena, 'G', x->gid);
	struct str value;

	x->founded = kv_get(kv, KV_META, buf_view(&key), &value);
}

/* The replica may have missed the return of a table that had left. A handover
 * in progress gets a new fence, and a split is withdrawn. */
static bool
is_outdated_fence(const struct change *x, struct str table, struct str version)
{
	struct cur id = cur_of(table), v = cur_of(version);
	uint32_t of = cur_be32(&id);
	const struct cl_table *t = cl_catalog_table(x->catalog, of);

	if (of == CL_MARK_GROUPS)
		return cur_le32(&v) >
			   cl_hash_groups(&x->placement->u.placement) &&
		       !mutate("withdrawn_split_fenced");
	return t && t->placement == x->gid.placement &&
	       st_table_state_of(cur_le32(&v)) != ST_TABLE_OWNED;
}

/* The new epoch has no log, so the record of a part gets its whole entry. */
static void
copy_job(struct kv *kv, void *arg)
{
	struct records *r = arg;
	struct buf old = record_key(r->arena, r->letter, r->change->old);
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	size_t bytes = 0;

	r->next = STR_NONE;
	for (bool more =
		 kv_seek(c, r->from.len ? r->from : buf_view(&old), &k, &v);
	     more && str_has_prefix(k, buf_view(&old));
	     more = kv_next(c, &k, &v)) {
		struct buf key =
		    record_key(r->arena, r->letter, r->change->gid);

		k = arena_str(r->arena, k);
		if (bytes >= STEP_BYTES) {
			r->next = k;
			break;
		}
		v = r->letter == 'Y' ? st_part_record_entry(kv, r->arena, k, v)
				     : arena_str(r->arena, v);
		bytes += k.len + v.len;
		buf_str(&key, str_skip(k, old.len));
		if (r->letter != 'V' ||
		    !is_outdated_fence(r->change, str_skip(k, old.len), v))
			kv_put(kv, KV_META, buf_view(&key), v);
	}
	kv_close(c);
}

/* Stores the number of a Freeze or an Adopt, unless the group has a later one.
 */
static void
raise_number(struct kv *kv, const struct change *x, struct st_entry missed)
{
	struct st_owned now = st_owned_read(kv, x->arena, x->gid);
	struct st_schema stored;
	struct buf key, value;
	uint32_t at = 0;

	if (!st_owned_allows(&now, &missed) ||
	    !st_owned_stores(&missed, &at, &stored))
		return;
	buf_init(&key, x->arena);
	st_key_schema(&key, x->gid, stored.table);
	buf_init(&value, x->arena);
	buf_le32(&value, stored.version);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
}

/* The group owns what the catalog says, whichever transfers the replica has
 * missed. The state record comes last, and ends the founding. */
static void
found_job(struct kv *kv, void *arg)
{
	const struct change *x = arg;
	const struct cl_placement *p = &x->placement->u.placement;
	struct buf key = record_key(x->arena, 'G', x->gid), value;

	raise_number(kv, x,
	    (struct st_entry){.kind = ST_ENTRY_ADOPT,
		.version = cl_adoption_last(p, x->gid.slot)});
	raise_number(kv, x,
	    (struct st_entry){.kind = ST_ENTRY_FREEZE,
		.version = p->slots[x->gid.slot].sent});
	buf_init(&value, x->arena);
	st_group_record_put(&value, &x->record);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
}

static void
clear_books_job(struct kv *kv, void *arg)
{
	const struct change *x = arg;

	st_clear_books(kv, x->arena, x->catalog, x->gid, true);
}

/* Removes records of all earlier epochs. The marker keeps a process that starts
 * with an older catalog from opening what is left of them. */
static void
purge_job(struct kv *kv, void *arg)
{
	struct records *r = arg;
	struct st_gid gid = r->change->gid,
		      first = {gid.placement, gid.slot, 0};
	struct buf from = record_key(r->arena, r->letter, first);
	struct buf to = record_key(r->arena, r->letter, gid);
	enum kv_file file = r->letter ? KV_META : KV_LOG;
	struct kv_cur *c = kv_open(kv, file);
	struct str k, v;
	size_t bytes = 0;

	r->next = STR_NONE;
	for (bool more = kv_seek(c, buf_view(&from), &k, &v);
	     more && !r->next.len && str_cmp(k, buf_view(&to)) < 0;
	     more = kv_next(c, &k, &v)) {
		if (bytes >= STEP_BYTES)
			r->next = arena_str(r->arena, k);
		bytes += k.len + v.len;
	}
	kv_close(c);
	if (!bytes) {
		kv_abort(kv);
		return;
	}
	kv_del_range(
	    kv, file, buf_view(&from), r->next.len ? r->next : buf_view(&to));
	while (++first.epoch < gid.epoch) {
		from.len = 0;
		st_key_replaced(&from, first);
		kv_put(kv, KV_META, buf_view(&from), STR("1"));
	}
}

/* ---- the steps; each returns false if it has to be repeated ---- */

static bool
run_job(const struct change *x, void (*job)(struct kv *, void *), void *arg)
{
	return x->node->state <= ST_NODE_SERVING &&
	       engine_run(x->node->engine, st_group_lane(x->gid), ENGINE_WRITE,
		   job, arg) != ENGINE_FULL;
}

static bool
for_records(
    const struct change *x, void (*job)(struct kv *, void *), char letter)
{
	struct records r = {.change = x, .letter = letter};
	bool ok;

	do {
		struct st_scratch *s = st_scratch_new(x->node, "epoch records");

		r.arena = s->arena;
		r.next = STR_NONE;
		ok = run_job(x, job, &r);
		r.from = arena_str(x->arena, r.next);
		st_scratch_free(s);
	} while (ok && r.from.len);
	return ok;
}

static bool
stop_old_replica(const struct change *x)
{
	struct st_group *g =
	    st_group_find(x->node, x->gid.placement, x->gid.slot);

	return !g || g->gid.epoch >= x->gid.epoch || st_group_end(g);
}

/* Any entry of the survivor's log may have been acknowledged. */
static bool
apply_whole_log(struct st_group *g)
{
	st_group_step_down(g);
	g->resync.deaf = true;
	if (g->ended || mutate("founded_without_tail"))
		return true;
	st_group_force_commit(g);
	return g->raft->applied == g->raft->last;
}

/* A group that holds nothing could write its parts only into shards that come
 * to it later. A corrupt replica stays marked as such. */
static bool
inherit_state(struct change *x, struct st_group *old, bool holds)
{
	if (!apply_whole_log(old) || !stop_old_replica(x))
		return false;
	x->record = (struct st_group_record){.ballot = old->raft->applied_term,
	    .applied = old->raft->applied,
	    .stamp = old->applied_stamp,
	    .floor = old->floor};
	for (const char *letter = holds ? "DESVYx" : "DESV"; *letter; letter++)
		if ((*letter == 'V' || !mutate("founded_without_decisions")) &&
		    !for_records(x, copy_job, *letter))
			return false;
	return true;
}

/* The node may have outdated or partial rows of the group's keys. Another
 * group's job with an older catalog may still be writing them. */
static bool
clear_rows(struct change *x)
{
	struct st_group empty = {
	    .magic = ST_GROUP_MAGIC, .node = x->node, .gid = x->gid};
	struct pull p = {.node = x->node, .group = &empty, .arena = x->arena};
	struct st_emptied gone = {.rows = 0};

	if (!stop_old_replica(x))
		return false;
	st_pull_await_others(&p);
	return mutate("founded_on_stale_rows") ||
	       (run_job(x, clear_books_job, x) && st_pull_clear(&p, &gone));
}

/* The floor refuses earlier snapshots, and makes the archive start a new chain,
 * since both may know rows that the new epoch lacks. */
static bool
found_epoch(struct change *x)
{
	struct st_node *n = x->node;
	struct st_group *old = x->old.epoch ? st_group_make(n, x->old) : NULL;
	bool holds = cl_holders_in(
	    x->arena, x->catalog, &x->placement->u.placement)[x->gid.slot];
	bool survives;

	if (old && old->state == ST_GROUP_CLOSED)
		st_group_load(old);
	if (old && (old->state == ST_GROUP_LOADING || old->resync.running))
		return false;
	survives = old && st_gid_eq(old->gid, x->old) && st_group_loaded(old) &&
		   st_epoch_can_continue(old);
	st_dropped_give_up(n, x->placement->stamp);
	st_dropped_store(n);
	if (!(survives ? inherit_state(x, old, holds) : clear_rows(x)))
		return false;
	/* With a compacted entry, every other replica needs a snapshot. */
	x->record.applied++;
	x->record.stamp = cl_stamp_max(x->record.stamp, x->placement->stamp);
	if (holds)
		x->record.floor = x->record.stamp;
	if (!run_job(x, found_job, x))
		return false;
	engine_sync(n->engine);
	LOG(n->world, LOG_INFO, "group", "founded",
	    "placement=%u slot=%u epoch=%u index=%" PRIu64 " survivor=%d",
	    x->gid.placement, x->gid.slot, x->gid.epoch, x->record.applied,
	    survives);
	return true;
}

static bool
begin_epoch(struct change *x)
{
	struct st_node *n = x->node;

	if (x->placement->u.placement.slots[x->gid.slot].founder ==
	    n->id.member) {
		engine_run(n->engine, st_group_lane(x->gid), ENGINE_READ,
		    find_state_job, x);
		if (!x->founded && (!n->catalog.followed || !found_epoch(x)))
			return false;
	}
	if (!stop_old_replica(x))
		return false;
	st_group_renew(n, x->gid);
	st_fill_wake(n);
	/* The sweeper files the tombstones under the new epoch. */
	for (const char *letter = ST_GROUP_RECORDS; *letter; letter++)
		if (*letter != 'T' && *letter != 'Q' &&
		    !for_records(x, purge_job, *letter))
			return false;
	return for_records(x, purge_job, 0);
}

/* `begun` has the epochs that this process has dealt with. */
static bool
begin_epochs_of(struct st_node *n, const struct cl_catalog *c,
    const struct cl_object *o, struct map *begun)
{
	bool all = true;

	for (uint32_t i = 0; i < o->u.placement.n_slots; i++) {
		const struct cl_slot_map *s = &o->u.placement.slots[i];
		const uint32_t key[] = {o->id, i, s->epoch};
		struct change x = {n, NULL, c, o,
		    {o->id, (uint16_t)i, s->continues},
		    .gid = {o->id, (uint16_t)i, s->epoch}};
		struct st_scratch *scratch;

		if (s->epoch < CL_EPOCH_FOUNDED ||
		    map_get(begun, MAP_KEY(&key)))
			continue;
		scratch = st_scratch_new(n, "epoch");
		x.arena = scratch->arena;
		if (st_gid_eq(st_epoch_current(n, x.gid), x.gid) &&
		    begin_epoch(&x))
			map_put(begun, MAP_KEY(&key), n);
		else
			all = false;
		st_scratch_free(scratch);
	}
	return all;
}

static bool
begin_epochs(struct st_node *n, struct map *begun)
{
	struct arena *a = arena_new(n->arena, "epochs");
	const struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object *o;
	bool all = true;

	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));)
		all &= o->u.placement.waits || begin_epochs_of(n, c, o, begun);
	arena_free(a);
	return all;
}

static void
epochs_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct map *begun = map_new(n->arena);
	uint64_t done = 0;

	while (n->state <= ST_NODE_SERVING) {
		uint64_t version = n->catalog.slots_version;

		if (version == done)
			cond_wait(&n->catalog.changed, WORLD_FOREVER);
		else if (begin_epochs(n, begun))
			done = version;
		else
			st_rest_until(n, world_mono_us(n->world) + AGAIN_US);
	}
	st_background_end(n);
}

void
st_epochs_start(struct st_node *n)
{
	st_background(n, "epochs", epochs_fiber, n);
}
