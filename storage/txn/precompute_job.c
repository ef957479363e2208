/* The engine job that computes index entries, and puts them into the cache. */
#include "storage/rows/chunks.h"
#include "storage/rows/derive_cache.h"
#include "storage/rows/history.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/part_record.h"
#include "storage/runtime/catalog.h"
#include "storage/txn/precompute_int.h"
#include "storage/txn/reach.h"
#include "storage/txn/tablelocks.h"

/* The rows that go to the sandbox together. */
#define BATCH_ROWS  128u
#define BATCH_BYTES (256u << 10)
/* A larger row is not even read without a permit. */
#define BRIEF_BYTES (4u << 20)

struct job {
	struct arena *arena; /* a root */
	struct st_precompute_work *work;
	struct world *world;
	const struct cl_catalog *catalog;
	struct st_derive_cache *cache;
	bool only_new;  /* the replaced rows are left to st_precompute_parts */
	bool has_large; /* stored rows may have chunks */

	struct kv *kv;
	struct map *pending; /* struct cl_write by key */
	struct map *tables; /* by id: a map with the keys of its changed rows */
	uint32_t unindexable;
	bool needs_permit;
};

/* Rows of one index. */
struct batch {
	struct job *job;
	struct st_indexes *indexes;
	const struct st_index *index;
	bool only_long;
	struct arena *arena;
	struct st_derived rows[BATCH_ROWS];
	struct str cached_as[BATCH_ROWS];
	bool is_new[BATCH_ROWS];
	uint32_t n;
	bool faulted;
};

static bool
goes_on(const struct batch *b)
{
	return !b->faulted && !b->job->needs_permit;
}

static void
note_cost(struct st_precompute_work *w, uint64_t us)
{
	if (us > w->cost_us)
		w->cost_us = us;
}

/* Returns whether the result may be cached. An inverted index tolerates an
 * exceeded limit. Other faults are not cached, as the apply may not meet them.
 */
static bool
compute_row(struct batch *b, uint32_t i)
{
	const struct cl_table *table = b->index->table;
	const struct cl_index *def = b->index->def;
	struct st_derived *d = &b->rows[i];
	struct job *j = b->job;
	bool refusable =
	    b->is_new[i] && j->work->m->n_writes && b->index->computed;
	bool over;

	if (j->work->permitted) {
		st_derive_as(b->arena, table, def, d, b->n - i, false);
	} else {
		st_derive_briefly(b->arena, table, def, d, b->n - i);
		j->needs_permit = st_is_over_limit(d->error);
		if (j->needs_permit)
			return false;
	}
	if (st_is_over_limit(d->error) && !def->inverted && !refusable) {
		*d = (struct st_derived){.pk = d->pk, .row = d->row};
		st_derive(b->arena, table, def, d, 1);
	}
	over = st_is_over_limit(d->error);
	b->faulted = d->error && !(over && def->inverted) &&
		     st_is_fault(str_c(d->error->sqlstate));
	if (b->faulted && over && refusable)
		j->unindexable = def->id;
	return !b->faulted;
}

static void
finish_batch(struct batch *b)
{
	struct st_precompute_work *w = b->job->work;
	uint32_t n = 0;
	uint64_t us;

	while (n < b->n && goes_on(b) && compute_row(b, n))
		n++;
	us = world_mono_us(b->job->world) - w->batch_us;
	if (!n || !w->permitted || us < ST_DERIVE_COSTLY_US)
		us = 0;
	note_cost(w, us);
	for (uint32_t i = 0; i < n; i++) {
		b->rows[i].row = b->cached_as[i];
		st_derive_cache_put(
		    b->job->cache, b->arena, b->index->def, &b->rows[i], us);
	}
	b->n = 0;
	arena_reset(b->arena);
}

static void
begin_batch(const struct batch *b)
{
	struct st_precompute_work *w = b->job->work;
	uint64_t now_us = world_mono_us(b->job->world);

	w->index = b->index->def->id;
	w->batch_us = now_us;
	if (!w->begun_us)
		w->begun_us = now_us;
	if (!w->permitted && now_us - w->begun_us >= ST_PRECOMPUTE_LONG_US)
		b->job->needs_permit = true;
}

static struct str
stored_row(const struct batch *b, struct str key)
{
	struct cl_row_head h;
	struct str row;

	if (!kv_get(b->job->kv, KV_ROWS, key, &row) || !cl_row_head(row, &h) ||
	    h.flags & CL_ROW_TOMBSTONE)
		return STR_NONE;
	return arena_str(b->arena, row);
}

/* Returns an empty row if a chunk is missing. */
static struct str
with_chunks(const struct batch *b, const struct map *pending, struct str key,
    struct str row)
{
	const struct cl_row in = {str_skip(key, CL_KEY_PREFIX), row};

	return st_chunks_for_index_after(b->job->kv, pending, b->arena,
		   b->index->def, cl_key_slot_of(key), &in, &row)
		   ? STR_NONE
		   : row;
}

/* Returns the row in the form by which the cache knows it, or an empty row if a
 * chunk is missing. */
static struct str
cache_form(const struct batch *b, const struct map *pending, struct str key,
    struct str row)
{
	const struct cl_row in = {str_skip(key, CL_KEY_PREFIX), row};

	if (!st_chunks_indexed(b->index->def, row))
		return with_chunks(b, pending, key, row);
	return st_chunks_present(b->job->kv, pending, b->arena, b->index->def,
		   cl_key_slot_of(key), &in)
		   ? row
		   : STR_NONE;
}

static size_t
filled_size(const struct cl_index *def, struct str row)
{
	uint32_t ids[EX_INDEX_IDS_MAX];

	return ex_large_filled_size(row, ids, ex_large_index_ids(def, ids));
}

static bool
has_costly_text(const struct batch *b, struct str key, struct str row)
{
	return b->index->collated &&
	       st_collation_cost(b->job->catalog, key, row);
}

static bool
may_take_long(const struct batch *b, struct str key, struct str row)
{
	return !b->only_long || st_row_is_long(row) ||
	       has_costly_text(b, key, row);
}

/* `row` is a result of cache_form. */
static void
add_version(struct batch *b, struct str key, struct str row, bool is_new)
{
	struct st_derived d = {.pk = str_skip(key, CL_KEY_PREFIX), .row = row};
	const struct cl_index *def = b->index->def;
	struct job *j = b->job;
	uint64_t cost_us;

	if (!row.len || (!b->index->computed && !cl_row_is_large(row) &&
			    !has_costly_text(b, key, row)))
		return;
	/* A follower's cache may lack it all the same. */
	if (st_derive_cache_renew(j->cache, def, &d, &cost_us)) {
		note_cost(j->work, cost_us);
		return;
	}
	if (!b->n)
		begin_batch(b);
	if (!j->work->permitted && filled_size(def, row) > BRIEF_BYTES) {
		j->needs_permit = true;
		return;
	}
	d.row = with_chunks(b, is_new ? j->pending : NULL, key, row);
	if (!d.row.len)
		return;
	b->cached_as[b->n] = row;
	b->is_new[b->n] = is_new;
	b->rows[b->n++] = d;
}

/* The writes change the row with that key, or its chunks, or both. */
static void
add_change(struct batch *b, struct str key)
{
	const struct job *j = b->job;
	const struct cl_write *w = map_get(j->pending, key);
	struct str was, is;

	if (w && !j->has_large && !may_take_long(b, key, w->value) &&
	    !st_index_may_have_costly_text(b->index->def))
		return;
	was = stored_row(b, key);
	is = w ? w->value : was;
	if ((!may_take_long(b, key, was) && !may_take_long(b, key, is)) ||
	    (w && st_chunks_unchanged(b->index->def, was, is)))
		return;
	was = cache_form(b, NULL, key, was);
	is = cache_form(b, j->pending, key, is);
	arena_reset(b->indexes->row);
	if (cl_row_is_large(was) || cl_row_is_large(is)
		? str_eq(was, is)
		: st_index_same_inputs(b->indexes, b->index, key, was, is))
		return;
	add_version(b, key, is, true);
	if (!j->only_new)
		add_version(b, key, was, false);
}

/* The apply makes such an index's keys itself, and needs only the rules. */
static void
compile_rules(const struct batch *b)
{
	struct st_precompute_work *w = b->job->work;
	uint64_t us;

	if (!w->permitted) {
		b->job->needs_permit = true;
		return;
	}
	begin_batch(b);
	st_index_compile_rules(b->index->def);
	us = world_mono_us(b->job->world) - w->batch_us;
	if (us >= ST_DERIVE_COSTLY_US)
		note_cost(w, us);
}

static void
compute_index(struct job *j, struct st_indexes *x, const struct st_index *i,
    const struct map *keys)
{
	enum st_index_cost cost = st_index_cost(i->def);
	struct st_index_record r;
	struct batch *b;
	struct str key;
	void *unused;

	if ((cost == ST_COST_NONE && !i->collated) || i->broken)
		return;
	st_index_read(j->kv, j->arena, i->def->id, x->slot, &r);
	if (r.state == ST_INDEX_FAILED)
		return;
	b = NEW(j->arena, struct batch);
	b->job = j;
	b->indexes = x;
	b->index = i;
	b->only_long = cost != ST_COST_ANY;
	b->arena = arena_new(j->arena, "index rows");
	if (!i->computed && st_index_lacks_rules(i->def))
		compile_rules(b);
	for (size_t at = 0; goes_on(b) && !j->work->abandoned &&
			    map_next(keys, &at, &key, &unused);) {
		add_change(b, key);
		if (b->n + 2 > BATCH_ROWS ||
		    arena_bytes(b->arena) >= BATCH_BYTES)
			finish_batch(b);
	}
	finish_batch(b);
}

static void
note_writes(struct job *j, const struct cl_write *writes, uint32_t n)
{
	struct buf owner;

	buf_init(&owner, j->arena);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_write *w = &writes[i];
		struct str pk = str_skip(w->key, CL_KEY_PREFIX);
		uint32_t table = cl_key_table(w->key);
		struct map *keys = map_get(j->tables, MAP_KEY(&table));

		if (!st_write_changes_row(w))
			continue;
		if (!keys) {
			keys = map_new(j->arena);
			map_put(j->tables, MAP_KEY(&table), keys);
		}
		map_put(j->pending, w->key, arena_dup(j->arena, w, sizeof *w));
		owner.len = 0;
		buf_put(&owner, w->key.p, CL_KEY_PREFIX);
		buf_str(&owner, cl_is_chunk(pk) ? cl_chunk_owner(pk) : pk);
		map_put(keys, buf_view(&owner), keys);
	}
}

/* The engine may repeat a job. A refusal stands then, as cached results do. */
static void
precompute_job(struct kv *kv, void *arg)
{
	struct job *j = arg;
	const struct cl_precompute *m = j->work->m;
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct str id, record;
	void *keys;

	j->kv = kv;
	j->pending = map_new(j->arena);
	j->tables = map_new(j->arena);
	j->needs_permit = false;
	note_writes(j, m->writes, m->n_writes);
	for (uint32_t i = 0; i < m->n_parts; i++) {
		struct st_entry e;
		struct buf key;

		buf_init(&key, j->arena);
		st_key_part(&key, gid, &ST_MSG_TXN(m), m->parts[i].number);
		if (st_part_record_read(
			kv, j->arena, buf_view(&key), &record) &&
		    !st_entry_decode(j->arena, record, &e))
			note_writes(j, e.writes, e.n_writes);
	}
	for (size_t at = 0; map_next(j->tables, &at, &id, &keys);) {
		struct st_indexes x;
		uint32_t table;

		memcpy(&table, id.p, sizeof table);
		st_indexes_open(&x, j->arena, j->catalog, table, m->slot);
		for (uint32_t i = 0; i < x.n && !j->unindexable; i++)
			compute_index(j, &x, &x.list[i], keys);
	}
}

bool
st_precompute_job(struct st_precompute_work *w)
{
	struct st_node *n = w->node;
	struct st_scratch *s = st_scratch_new(n, "precompute");
	struct job j = {.arena = s->arena,
	    .work = w,
	    .world = n->world,
	    .catalog = st_catalog_pin(n, s->arena),
	    .cache = n->precomputed,
	    .only_new = w->m->n_writes && w->m->txn_stamp,
	    .has_large = st_history_has_large(n->history)};

	/* The sandbox has the limit. */
	arena_limit(j.arena, 0);
	engine_run_slow(
	    n->engine, ENGINE_LANE_RESERVED, ENGINE_READ, precompute_job, &j);
	st_scratch_free(s);
	w->unindexable = j.unindexable;
	return !j.needs_permit;
}
