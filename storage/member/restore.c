#include "storage/member/restore.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/log_text.h"
#include "base/map.h"
#include "cluster/identity.h"
#include "cluster/key.h"
#include "cluster/pending.h"
#include "cluster/site.h"
#include "cluster/zones.h"
#include "storage/engine/checksums.h"
#include "storage/engine/kv.h"
#include "storage/member/restore_catalog.h"
#include "storage/member/restore_layout.h"
#include "storage/member/restore_outcomes.h"
#include "storage/raft/apply.h"
#include "storage/rows/books.h"
#include "storage/rows/slice.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/identity.h"
#include "storage/runtime/rebucket.h"

#define BATCH_BYTES (1u << 20)
#define LANES       4u
#define PROGRESS_US 10000000u

struct restore;

/* Rows for one engine job, each key and value with a varint length. */
struct batch {
	struct restore *restore;
	struct arena *arena; /* a root, for the job's thread */
	struct buf rows;
	struct kv *bulk; /* takes the rows in a bulk load */
	unsigned busy;   /* jobs that the engine has */
	struct engine_job job, bulk_job;
};

/* A table's rows all take one lane, because concurrent jobs would conflict on
 * its counters. One batch fills while the engine writes the other. */
struct lane {
	struct batch batches[2];
	unsigned filling;
};

struct restore {
	struct arena *scratch; /* a root, for the job of write_records */
	struct world *world;
	struct arena *arena;
	struct engine *engine; /* NULL: closed */
	struct engine_bulk load;
	/* During the bulk load: where rows go now, and the last rising key. */
	struct kv *bulk;
	struct buf last;
	/* The table of the previous row, and the extent of that row's group. */
	uint32_t table;
	struct cl_extent extent;
	bool is_here; /* this node has a replica of that group */
	struct st_restored_catalog made;
	struct map *omitted; /* ids whose rows are left out; may be NULL */
	struct lane lanes[LANES];
	struct cond done;
	bool full; /* the engine has refused a job */
	uint64_t rows, bytes;
	uint64_t report_us;
	struct st_checkpoints *checkpoints; /* may be NULL */
	uint64_t checkpoint_us;
	struct str loaded; /* the checkpoint that it continues from, if any */
};

static struct err *
disk_full(const struct restore *r)
{
	return ERR(r->arena, ERRCODE_DISK_FULL,
	    "not enough disk space for the restore in data directory \"%s\"",
	    r->made.conf->dir);
}

/* ---- rows ---- */

static struct st_books *
books_of(struct kv *kv, const struct restore *r, struct arena *a,
    struct map *open, struct st_gid gid)
{
	uint64_t id = (uint64_t)gid.placement << 16 | gid.slot;
	struct st_books *b = map_get(open, MAP_KEY(&id));

	if (b)
		return b;
	b = NEW(a, struct st_books);
	st_books_open(b, kv, a, r->made.catalog, gid);
	b->restores = true;
	map_put(open, MAP_KEY(&id), b);
	return b;
}

static bool
same_table(struct str key, struct str other)
{
	return other.len && memcmp(key.p, other.p, sizeof(uint32_t)) == 0;
}

static void
rows_job(struct kv *kv, void *arg)
{
	const struct batch *batch = arg;
	const struct restore *r = batch->restore;
	struct arena *a = arena_new(batch->arena, "rows");
	struct cur c = cur_of(buf_view(&batch->rows));
	struct map *open = map_new(a);
	struct st_books *books = NULL;
	struct str before = STR_NONE;
	size_t at = 0;
	void *each;

	while (c.left && !kv_failed(kv)) {
		struct str key = cur_lenstr(&c), value = cur_lenstr(&c);
		struct st_gid gid;

		if (!books || !same_table(key, before) ||
		    !st_books_owns(books, key)) {
			ASSERT(st_slice_group_of(r->made.catalog, key, &gid));
			books = books_of(kv, r, a, open, gid);
		}
		if (batch->bulk)
			st_books_count(books, key, value, r->load.entries);
		else
			st_books_put(books, key, value);
		before = key;
	}
	while (map_next(open, &at, NULL, &each))
		st_books_close(each);
	arena_free(a);
}

/* It uses no transaction, so the engine never runs it again. */
static void
bulk_job(struct kv *kv, void *arg)
{
	const struct batch *batch = arg;

	batch->bulk->checksums = kv->checksums;
	for (struct cur c = cur_of(buf_view(&batch->rows)); c.left;) {
		struct str key = cur_lenstr(&c);

		kv_put(batch->bulk, KV_ROWS, key, cur_lenstr(&c));
	}
}

static void
batch_done_ev(void *arg, enum engine_result result)
{
	struct batch *b = arg;

	b->restore->full |= result != ENGINE_OK;
	if (!--b->busy)
		b->rows.len = 0;
	cond_broadcast(&b->restore->done);
}

static void
wait_for(struct restore *r, const struct batch *b)
{
	while (b->busy)
		cond_wait_hard(&r->done);
}

static void
report_progress(struct restore *r)
{
	if (world_mono_us(r->world) < r->report_us)
		return;
	r->report_us = world_mono_us(r->world) + PROGRESS_US;
	LOG(r->world, LOG_INFO, "restore", "progress",
	    "rows=%" PRIu64 " bytes=%" PRIu64, r->rows, r->bytes);
}

/* Hands the lane's batch to the engine, and waits until the other is free. */
static struct err *
submit(struct restore *r, struct lane *l)
{
	struct batch *b = &l->batches[l->filling];

	if (r->full || engine_room(r->engine) >= ENGINE_ROOM_TIGHT)
		return disk_full(r);
	if (!b->rows.len)
		return NULL;
	b->bulk = r->bulk;
	b->busy = r->bulk ? 2 : 1;
	b->job = (struct engine_job){.lane = (uint64_t)(l - r->lanes) + 1,
	    .kind = ENGINE_WRITE,
	    .run = rows_job,
	    .done = batch_done_ev,
	    .arg = b};
	engine_submit(r->engine, &b->job);
	if (r->bulk) {
		b->bulk_job = (struct engine_job){.lane = b->job.lane + 1,
		    .kind = ENGINE_READ,
		    .run = bulk_job,
		    .done = batch_done_ev,
		    .arg = b};
		engine_submit(r->engine, &b->bulk_job);
	}
	fiber_yield(r->world); /* the loop passes the job on */
	l->filling = !l->filling;
	wait_for(r, &l->batches[l->filling]);
	report_progress(r);
	return NULL;
}

static void
wait_for_all(struct restore *r)
{
	for (uint32_t i = 0; i < 2 * LANES; i++)
		wait_for(r, &r->lanes[i / 2].batches[i % 2]);
}

static struct err *
flush(struct restore *r)
{
	for (uint32_t i = 0; i < LANES; i++)
		TRY(submit(r, &r->lanes[i]));
	wait_for_all(r);
	return r->full ? disk_full(r) : NULL;
}

static void
close_engine(struct restore *r)
{
	if (!r->engine)
		return;
	wait_for_all(r);
	engine_sync(r->engine);
	engine_close(r->engine);
	r->engine = NULL;
	r->bulk = NULL;
}

/* Afterwards jobs can read and write all files. */
static struct err *
end_bulk(struct restore *r)
{
	struct engine_config conf = st_engine_config(r->made.conf);
	struct engine_checksums *checksums = r->engine->checksums;

	TRY(flush(r));
	if (!r->bulk)
		return NULL;
	close_engine(r);
	TRY(engine_open(r->world, r->arena, &conf, &r->engine));
	r->engine->checksums = checksums;
	return NULL;
}

/* The first key of the base that does not rise ends the bulk load. */
static struct err *
follow_order(struct restore *r, struct str key)
{
	if (cl_key_cmp(key, buf_view(&r->last)) > 0) {
		buf_set(&r->last, key);
		return NULL;
	}
	LOG(r->world, LOG_INFO, "restore", "bulk_load_ended", "rows=%" PRIu64,
	    r->rows);
	return end_bulk(r);
}

static bool
has_group(struct restore *r, uint32_t table, struct str key)
{
	struct st_gid gid;

	if (cl_key_is_ordered(key) &&
	    str_has_prefix(str_skip(key, CL_KEY_PREFIX), ST_CHUNKS_END))
		return false;
	if (table && table == r->table && st_extent_has(&r->extent, key))
		return true;
	if (!st_slice_group_of(r->made.catalog, key, &gid))
		return false;
	r->table = table;
	r->is_here = st_restored_has(&r->made, gid);
	r->extent = st_extent_of(r->made.catalog, gid, table);
	return st_extent_has(&r->extent, key);
}

/* Leaves out the rows of other nodes, and of tables that the catalog lacks. */
static struct err *
add_row(struct restore *r, struct str key, struct str value)
{
	struct cur prefix = cur_of(key);
	uint32_t table = cur_be32(&prefix), placement;
	struct buf *rows;
	struct lane *l;

	if (r->omitted && map_get(r->omitted, MAP_KEY(&table)))
		return NULL;
	if (!has_group(r, table, key))
		return st_slice_owner(r->made.catalog, table, &placement) !=
			       ST_OWNER_KNOWN
			   ? NULL
			   : ERR(r->arena, ERRCODE_DATA_CORRUPTED,
				 "the backup has a row of table %u that "
				 "belongs to none of the table's shards",
				 table);
	if (!r->is_here)
		return NULL;
	if (r->bulk && r->bulk == r->load.rising_rows)
		TRY(follow_order(r, key));
	l = &r->lanes[r->bulk ? 0 : table % LANES];
	rows = &l->batches[l->filling].rows;
	buf_lenstr(rows, key);
	buf_lenstr(rows, value);
	r->rows++;
	r->bytes += key.len + value.len;
	return rows->len < BATCH_BYTES ? NULL : submit(r, l);
}

/* A bulk load is on disk only when it has ended, and cannot be taken up again.
 */
static struct err *
checkpoint(struct restore *r, struct str key)
{
	TRY(end_bulk(r));
	engine_sync(r->engine);
	TRY(st_checkpoint_save(r->checkpoints, r->scratch, key));
	arena_reset(r->scratch);
	LOG(r->world, LOG_INFO, "restore", "checkpoint", "rows=%" PRIu64,
	    r->rows);
	r->checkpoint_us =
	    world_mono_us(r->world) + r->checkpoints->interval_us;
	return NULL;
}

/* The changed rows precede those of the base, so every checkpoint covers them.
 * Rows after the checkpoint may be there already, and are replaced. */
static struct err *
take_row(struct restore *r, const struct st_restore_input *in, struct str key,
    struct str value)
{
	bool in_base = r->checkpoints && in->rising(in->arg);
	uint64_t batches = r->bytes / BATCH_BYTES;

	if (r->loaded.len && (!in_base || cl_key_cmp(key, r->loaded) <= 0))
		return NULL;
	TRY(add_row(r, key, value));
	return in_base && r->bytes / BATCH_BYTES != batches &&
		       world_mono_us(r->world) >= r->checkpoint_us
		   ? checkpoint(r, key)
		   : NULL;
}

/* The load has counted all rows of an ordered table in one bucket. */
static struct err *
cut_buckets(struct restore *r)
{
	const struct cl_catalog *c = r->made.catalog;
	uint32_t id = 0, placement;

	while (cl_catalog_rows_next(c, &id, &placement)) {
		const struct cl_table *t = cl_catalog_table(c, id);

		if (!t || !t->ordered)
			continue;
		TRY(end_bulk(r));
		if (!st_rebucket_loaded(r->engine, r->scratch, c, id))
			return disk_full(r);
	}
	return NULL;
}

/* ---- records ---- */

struct records {
	const struct restore *restore;
	struct arena *arena; /* a root */
	const struct cl_placement *placement;
	const struct cl_index *index;
};

static struct st_gid
gid_of(const struct cl_placement *p, uint32_t group)
{
	return (struct st_gid){p->id, (uint16_t)group, p->slots[group].epoch};
}

/* The groups continue above the cut, and have no tombstone from before it. */
static void
groups_job(struct kv *kv, void *arg)
{
	const struct records *j = arg;
	const struct cl_placement *p = j->placement;
	const struct st_group_record record = {
	    .ballot = {1, ST_RESTORED_MEMBER, 1},
	    .applied = ST_RESTORED_INDEX,
	    .stamp = j->restore->made.stamp,
	    .floor = j->restore->made.stamp,
	    .catalog_version =
		p->id == CL_PLACEMENT_CATALOG ? ST_RESTORED_INDEX : 0};
	struct buf key, value;

	buf_init(&key, j->arena);
	buf_init(&value, j->arena);
	st_group_record_put(&value, &record);
	for (uint32_t i = 0; i < p->n_slots; i++) {
		if (!st_restored_has(&j->restore->made, gid_of(p, i)))
			continue;
		key.len = 0;
		st_key_group(&key, gid_of(p, i));
		kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
	}
}

/* The index is complete, because its entries are written with the rows. Other
 * replicas backfill it only in a group that knows the table's schema version.
 */
static void
index_job(struct kv *kv, void *arg)
{
	const struct st_index_record whole = {.state = ST_INDEX_WHOLE};
	const struct records *j = arg;
	const struct cl_table *t =
	    cl_catalog_table(j->restore->made.catalog, j->index->table);
	struct buf key, value;

	buf_init(&key, j->arena);
	buf_init(&value, j->arena);
	buf_le32(&value, t->version);
	for (uint32_t i = 0; i < j->placement->n_slots; i++) {
		if (!st_restored_has(
			&j->restore->made, gid_of(j->placement, i)))
			continue;
		st_index_write(kv, j->arena, j->index->id, (uint16_t)i, &whole);
		if (!j->index->version)
			continue;
		key.len = 0;
		st_key_schema(&key, gid_of(j->placement, i), t->id);
		kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
	}
}

static void
outcomes_job(struct kv *kv, void *arg)
{
	const struct records *j = arg;

	st_restore_outcomes(kv, j->arena, &j->restore->made);
}

/* The clock's bound, where to find the catalog, and the identity that makes the
 * directory a node's. */
static void
node_job(struct kv *kv, void *arg)
{
	const struct records *j = arg;
	const struct st_restored_catalog *made = &j->restore->made;
	struct st_identity id = {.known = true,
	    .member = made->nodes->own,
	    .incarnation = 1,
	    .founder = made->nodes->own == ST_RESTORED_MEMBER};
	struct buf b;

	buf_init(&b, j->arena);
	buf_le64(&b, made->stamp);
	kv_put(kv, KV_META, STR("B"), buf_view(&b));
	st_clock_restore_steps(
	    kv, j->arena, cl_catalog_cluster(made->catalog), made->stamp);
	b.len = 0;
	for (uint32_t i = 0; i < made->nodes->n; i++)
		if (made->nodes->list[i].id != id.member)
			buf_printf(&b, "%s%.*s", b.len ? "," : "",
			    STR_FMT(made->nodes->list[i].addr));
	if (!id.founder)
		kv_put(kv, KV_META, STR("A"), buf_view(&b));
	memcpy(id.cluster, made->cluster, sizeof id.cluster);
	b.len = 0;
	st_identity_put(&b, &id);
	kv_put(kv, KV_META, STR("I"), buf_view(&b));
}

static struct err *
write_records(struct restore *r, void (*job)(struct kv *kv, void *arg),
    const struct cl_placement *p, const struct cl_index *index)
{
	struct records j = {r, r->scratch, p, index};
	enum engine_result result =
	    engine_run(r->engine, ST_LANE_META, ENGINE_WRITE, job, &j);

	arena_reset(j.arena);
	return result == ENGINE_OK ? NULL : disk_full(r);
}

/* Before the rows, since a row without a key marks its index as failed. */
static struct err *
write_groups(struct restore *r)
{
	const struct cl_catalog *c = r->made.catalog;
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		TRY(write_records(r, groups_job, &o->u.placement, NULL));
	at = 0;
	while ((o = cl_each(c, CL_INDEX, &at))) {
		const struct cl_table *t =
		    cl_catalog_table(c, o->u.index.table);

		if (t && o->u.index.state != CL_INDEX_FAILED)
			TRY(write_records(r, index_job,
			    cl_catalog_placement(c, t->placement),
			    &o->u.index));
	}
	return NULL;
}

/* ---- all of it ---- */

/* Leaves the first row after the catalog in *key and *value. */
static struct err *
read_catalog(struct restore *r, const struct st_restore_input *in,
    struct str *key, struct str *value)
{
	for (;;) {
		TRY(in->next(in->arg, key, value));
		if (!cl_key_is_catalog(*key))
			return st_restored_catalog_finish(&r->made);
		TRY(st_restored_catalog_add(&r->made, *key, *value));
	}
}

/* A table and the entries of its indexes are restored together or not at all.
 */
static struct err *
omit_table(struct restore *r, const struct cl_omission *o)
{
	const struct cl_index *index;
	struct buf fields;

	if (o->id == CL_TABLE_OUTCOMES && cl_pending_any(r->made.catalog))
		return ERR(r->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "the backup lacks the outcome of a schema change that was "
		    "in progress");
	if (!r->omitted)
		r->omitted = map_new(r->arena);
	if (map_get(r->omitted, MAP_KEY(&o->owner)))
		return NULL;
	map_put(r->omitted, MAP_KEY(&o->owner), r);
	for (size_t at = 0;
	     (index = cl_index_each(r->made.catalog, o->owner, &at));)
		map_put(r->omitted, MAP_KEY(&index->id), r);
	buf_init(&fields, r->arena);
	log_put_text(&fields, "table", str_c(o->name), CL_OMISSION_NAME);
	log_always(r->world, "restore", "table_missing", &fields);
	return NULL;
}

static bool
needs_piece(void *arg, const struct cl_piece *p)
{
	const struct restore *r = arg;

	if (r->loaded.len && cl_key_cmp(p->last, r->loaded) <= 0)
		return false;
	return r->made.nodes->n == 1 ||
	       st_layout_needs(r->made.catalog, r->made.nodes->own, p);
}

static struct err *
check_zones(struct arena *a, const struct cl_catalog *c)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_TABLE, &at));) {
		const struct cl_placement *p =
		    cl_catalog_placement(c, o->u.table.placement);
		struct str zones;

		if (!p || !cl_zones_are_elsewhere(c, p->zones))
			continue;
		zones = cl_zones_text(a, p->zones);
		return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				    "table \"%.*s\" would be restored outside "
				    "its zones (%.*s)",
				    STR_FMT(o->u.table.name), STR_FMT(zones)),
		    "Include a node of those zones in --restore-nodes, or add "
		    "--restore-outside-zones.");
	}
	return NULL;
}

static struct err *
write_rows(struct restore *r, const struct st_restore_input *in)
{
	struct st_restored_catalog *made = &r->made;
	struct str key, value;

	TRY(read_catalog(r, in, &key, &value));
	if (cl_has_level(made->catalog, CL_FEATURE_ROW_CHECKSUMS)) {
		r->engine->checksums = st_checksums_new(r->arena);
		st_checksums_enable(r->engine->checksums);
	}
	if (in->cut && (int64_t)cl_stamp_us(in->stamp) <
			   cl_catalog_cluster(made->catalog)->lead_until_us)
		LOG(r->world, LOG_WARN, "restore", "timestamps_ahead",
		    "why=\"%s\"",
		    "timestamps were ahead of the clocks, so the state is "
		    "earlier than its time");
	if (in->keeps_zones)
		TRY(check_zones(made->arena, made->catalog));
	if (in->begin) {
		TRY(in->begin(in->arg, made->catalog));
		TRY(in->next(in->arg, &key, &value));
	}
	if (in->cut)
		cl_cut_select(in->cut, needs_piece, r);
	for (uint32_t i = 0; i < in->omitted.n; i++)
		TRY(omit_table(r, &in->omitted.items[i]));
	if (!r->loaded.len)
		TRY(write_groups(r));
	for (uint32_t i = 0; i < made->n_rows; i++)
		TRY(add_row(r, made->rows[i].key, made->rows[i].value));
	while (key.len) {
		if (r->bulk && r->bulk != r->load.rising_rows &&
		    (!in->rising || in->rising(in->arg))) {
			TRY(submit(r, r->lanes));
			r->bulk = r->load.rising_rows;
		}
		TRY(take_row(r, in, key, value));
		TRY(in->next(in->arg, &key, &value));
	}
	TRY(flush(r));
	TRY(cut_buckets(r));
	/* The primary of a standby may still end those transactions. */
	if (cl_pending_any(made->catalog) &&
	    cl_site_of(made->catalog)->role == CL_SITE_PRIMARY) {
		TRY(end_bulk(r));
		TRY(write_records(r, outcomes_job, NULL, NULL));
	}
	if (in->finish) {
		TRY(end_bulk(r));
		TRY(in->finish(
		    in->arg, &(struct st_restored){r->engine, made->catalog}));
	}
	return write_records(r, node_job, NULL, NULL);
}

static struct restore *
new_restore(struct world *w, struct arena *a, const struct st_conf *conf,
    const struct st_restore_input *in)
{
	struct restore *r = NEW(a, struct restore);

	r->world = w;
	r->arena = a;
	r->made = (struct st_restored_catalog){.world = w,
	    .arena = a,
	    .conf = conf,
	    .nodes = in->nodes ? in->nodes : st_restore_alone(a, conf),
	    .cut = in->cut,
	    .pieces = in->pieces,
	    .n_pieces = in->n_pieces,
	    .stamp = in->stamp};
	buf_init(&r->last, a);
	r->report_us = world_mono_us(w) + PROGRESS_US;
	r->checkpoints = in->checkpoints;
	if (r->checkpoints) {
		r->checkpoint_us =
		    world_mono_us(w) + r->checkpoints->interval_us;
		r->loaded = r->checkpoints->found;
	}
	cond_init(&r->done, w);
	for (uint32_t i = 0; i < 2 * LANES; i++) {
		struct batch *b = &r->lanes[i / 2].batches[i % 2];

		b->restore = r;
		b->arena = arena_new(NULL, "restore batch");
		arena_cleanup(a, arena_free_ev, b->arena);
		buf_init(&b->rows, b->arena);
	}
	r->scratch = arena_new(NULL, "records");
	arena_cleanup(a, arena_free_ev, r->scratch);
	return r;
}

static struct err *
cut_next(void *cut, struct str *key, struct str *value)
{
	return cl_cut_next(cut, key, value);
}

static bool
cut_rising(void *cut)
{
	return cl_cut_in_base(cut);
}

struct err *
st_restore_bulk(struct world *w, struct arena *a, const struct st_conf *conf,
    const struct st_restore_nodes *nodes, struct cl_cut *cut,
    st_bulk_opener *open_bulk, struct st_checkpoints *checkpoints,
    bool keeps_zones)
{
	const struct cl_backup_source *source = cl_cut_source(cut);
	const struct st_restore_input in = {.checkpoints = checkpoints,
	    .stamp = source->stamp,
	    .cluster = source->cluster,
	    .next = cut_next,
	    .rising = cut_rising,
	    .arg = cut,
	    .omitted = *cl_cut_omitted(cut),
	    .nodes = nodes,
	    .keeps_zones = keeps_zones,
	    .cut = cut};

	return st_restore_rows(w, a, conf, &in, open_bulk);
}

struct err *
st_restore_rows(struct world *w, struct arena *a, const struct st_conf *conf,
    const struct st_restore_input *in, st_bulk_opener *open_bulk)
{
	struct engine_config ec = st_engine_config(conf);
	struct restore *r = new_restore(w, a, conf, in);
	const char *time = cl_backup_time(a, in->stamp);
	struct err *e;

	LOG(w, LOG_INFO, "restore", r->loaded.len ? "continued" : "begun",
	    "time=\"%s\" source_cluster=%s", time,
	    cl_cluster_id_text(a, in->cluster));
	/* The rows must fit wherever their original did. */
	ec.full_pages = true;
	TRY(open_bulk ? open_bulk(w, a, &ec, &r->engine, &r->load)
		      : engine_open(w, a, &ec, &r->engine));
	r->bulk = r->load.unordered_rows;
	e = write_rows(r, in);
	close_engine(r);
	TRY(e);
	LOG(w, LOG_INFO, "restore", "finished",
	    "time=\"%s\" rows=%" PRIu64 " bytes=%" PRIu64 " cluster=%s", time,
	    r->rows, r->bytes, cl_cluster_id_text(a, r->made.cluster));
	return NULL;
}
