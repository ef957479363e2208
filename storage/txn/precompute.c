#include "storage/txn/precompute.h"

#include "storage/raft/catalog.h"
#include "storage/rows/chunks.h"
#include "storage/rows/derive_cache.h"
#include "storage/rows/history.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/part_record.h"
#include "storage/state/key_runs.h"

/* The rows that go to the sandbox together. */
#define BATCH_ROWS  128u
#define BATCH_BYTES (256u << 10)

struct job {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	struct st_derive_cache *cache;
	uint16_t group;
	const struct cl_propose *proposal; /* or NULL */
	struct str *parts;                 /* their keys in KV_META */
	uint32_t n_parts, cap_parts;
	bool only_new;  /* the replaced rows are left to st_precompute_parts */
	bool has_large; /* stored rows may have chunks */

	struct kv *kv;
	struct map *pending; /* struct cl_write by key */
	struct map *tables; /* by id: a map with the keys of its changed rows */
	uint32_t unindexable;
};

/* Rows of one index. */
struct batch {
	struct job *job;
	struct st_indexes *indexes;
	const struct st_index *index;
	bool only_long;
	struct arena *arena;
	struct st_derived rows[BATCH_ROWS];
	bool is_new[BATCH_ROWS];
	uint32_t n;
	bool faulted;
};

static uint32_t
table_of(struct str key)
{
	struct cur c = cur_of(key);

	return cur_be32(&c);
}

static bool
changes_row(const struct cl_write *w)
{
	return w->kind == CL_WRITE_PUT || w->kind == CL_WRITE_DELETE;
}

/* ---- the job ---- */

/* An inverted index tolerates an exceeded limit. Other faults are not cached,
 * because the apply may not meet them. */
static void
finish_batch(struct batch *b)
{
	const struct cl_index *def = b->index->def;

	for (uint32_t i = 0; i < b->n && !b->faulted; i++) {
		struct st_derived *d = &b->rows[i];
		bool over;

		st_derive_as(
		    b->arena, b->index->table, def, d, b->n - i, false);
		/* Only a new row of a proposal can still be refused. */
		if (st_is_over_limit(d->error) && !def->inverted &&
		    !(b->is_new[i] && b->job->proposal)) {
			*d = (struct st_derived){.pk = d->pk, .row = d->row};
			st_derive(b->arena, b->index->table, def, d, 1);
		}
		over = st_is_over_limit(d->error);
		b->faulted = d->error && !(over && def->inverted) &&
			     st_is_fault(str_c(d->error->sqlstate));
		if (!b->faulted)
			st_derive_cache_put(b->job->cache, def, d);
		else if (over && b->is_new[i])
			b->job->unindexable = def->id;
	}
	b->n = 0;
	arena_reset(b->arena);
}

static void
add_version(struct batch *b, struct str key, struct str row, bool is_new)
{
	struct st_derived d = {.pk = str_skip(key, CL_KEY_PREFIX), .row = row};

	if (!row.len ||
	    st_derive_cache_get(b->job->cache, b->arena, b->index->def, &d))
		return;
	b->is_new[b->n] = is_new;
	b->rows[b->n++] = d;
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

/* The writes change the row with that key, or its chunks, or both. */
static void
add_change(struct batch *b, struct str key)
{
	const struct job *j = b->job;
	const struct cl_write *w = map_get(j->pending, key);
	struct str was, is;

	if (w && b->only_long && !j->has_large && !st_row_is_long(w->value))
		return;
	was = stored_row(b, key);
	is = w ? w->value : was;
	if ((b->only_long && !st_row_is_long(was) && !st_row_is_long(is)) ||
	    (w && st_chunks_unchanged(b->index->def, was, is)))
		return;
	was = with_chunks(b, NULL, key, was);
	is = with_chunks(b, j->pending, key, is);
	arena_reset(b->indexes->row);
	if (st_index_same_inputs(b->indexes, b->index, key, was, is))
		return;
	add_version(b, key, is, true);
	if (!j->only_new)
		add_version(b, key, was, false);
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

	if (cost == ST_COST_NONE || i->broken)
		return;
	st_index_read(j->kv, j->arena, i->def->id, j->group, &r);
	if (r.state == ST_INDEX_FAILED)
		return;
	b = NEW(j->arena, struct batch);
	b->job = j;
	b->indexes = x;
	b->index = i;
	b->only_long = cost == ST_COST_BY_SIZE;
	b->arena = arena_new(j->arena, "index rows");
	for (size_t at = 0;
	     !b->faulted && map_next(keys, &at, &key, &unused);) {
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
		uint32_t table = table_of(w->key);
		struct map *keys = map_get(j->tables, MAP_KEY(&table));

		if (!changes_row(w))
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

static void
precompute_job(struct kv *kv, void *arg)
{
	struct job *j = arg;
	struct str id, record;
	void *keys;

	j->kv = kv;
	j->pending = map_new(j->arena);
	j->tables = map_new(j->arena);
	j->unindexable = 0;
	if (j->proposal)
		note_writes(j, j->proposal->writes, j->proposal->n_writes);
	for (uint32_t i = 0; i < j->n_parts; i++) {
		struct st_entry e;

		if (st_part_record_read(kv, j->arena, j->parts[i], &record) &&
		    !st_entry_decode(j->arena, record, &e))
			note_writes(j, e.writes, e.n_writes);
	}
	for (size_t at = 0; map_next(j->tables, &at, &id, &keys);) {
		struct st_indexes x;
		uint32_t table;

		memcpy(&table, id.p, sizeof table);
		st_indexes_open(&x, j->arena, j->catalog, table, j->group);
		for (uint32_t i = 0; i < x.n && !j->unindexable; i++)
			compute_index(j, &x, &x.list[i], keys);
	}
}

/* ---- on the loop ---- */

static void
run(struct st_group *g, struct job *j)
{
	struct st_node *n = g->node;

	/* The sandbox has the limit. */
	arena_limit(j->arena, 0);
	j->catalog = st_catalog_pin(n, j->arena);
	j->cache = n->precomputed;
	j->group = g->gid.slot;
	j->has_large = st_history_has_large(n->history);
	engine_run_slow(
	    n->engine, ENGINE_LANE_POOL, ENGINE_READ, precompute_job, j);
}

/* A long row that is replaced shows by the deletion of its chunks. */
static bool
may_be_costly(
    const struct cl_catalog *c, const struct cl_write *writes, uint32_t n)
{
	enum st_index_cost cost = ST_COST_NONE;
	uint32_t table = 0;

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_write *w = &writes[i];

		if (table != table_of(w->key)) {
			table = table_of(w->key);
			cost = st_table_index_cost(c, table);
		}
		if (cost != ST_COST_NONE && changes_row(w) &&
		    (cost == ST_COST_ANY || cl_key_is_chunk(w->key) ||
			st_row_is_long(w->value)))
			return true;
	}
	return false;
}

void
st_precompute_proposal(struct st_prop *p)
{
	struct st_scratch *s;
	struct job j;

	if (p->unindexable ||
	    !may_be_costly(p->node->catalog.snap, p->m->writes, p->m->n_writes))
		return;
	s = st_scratch_new(p->node, "precompute");
	j = (struct job){
	    .arena = s->arena, .proposal = p->m, .only_new = p->txn.stamp != 0};
	run(p->group, &j);
	p->unindexable = j.unindexable;
	st_scratch_free(s);
}

/* The rows of a large part are not in memory, but its locks name its tables. */
static bool
part_may_be_costly(const struct st_group *g, const struct st_part *p)
{
	const struct cl_catalog *c = g->node->catalog.snap;

	if (p->rows)
		return may_be_costly(c, p->e.writes, p->e.n_writes);
	for (uint32_t i = 0; i < p->locks.n_runs; i++)
		if (st_table_index_cost(c, table_of(p->locks.runs[i].first)) !=
		    ST_COST_NONE)
			return true;
	return false;
}

bool
st_precompute_is_needed(const struct st_group *g, const struct st_tx *x)
{
	LIST_FOREACH(at, &x->parts)
	if (part_may_be_costly(g, LIST_ENTRY(at, struct st_part, mate)))
		return true;
	return false;
}

static void
finish_parts(struct st_group *g, const struct st_txn *id)
{
	const struct st_tx *x = st_txns_find(g->txns, id);

	cond_broadcast(&g->changed);
	if (!x)
		return;
	LIST_FOREACH(at, &x->parts)
	LIST_ENTRY(at, struct st_part, mate)->precomputing = false;
}

/* Lists the parts of the step, and marks them. */
static void
claim_parts(struct job *j, const struct st_group *g, const struct st_tx *x,
    uint64_t upto)
{
	LIST_FOREACH(at, &x->parts)
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, mate);
		struct buf key;

		if (upto && p->e.index > upto)
			break;
		p->precomputed = p->precomputing = true;
		buf_init(&key, j->arena);
		st_key_part(&key, g->gid, &x->id, p->e.part);
		j->parts = arena_more(j->arena, j->parts, j->n_parts,
		    &j->cap_parts, sizeof *j->parts);
		j->parts[j->n_parts++] = buf_view(&key);
	}
}

enum st_precomputed
st_precompute_parts(struct st_group *g, const struct st_tx *x, uint64_t upto)
{
	struct st_txn id = x->id;
	struct st_scratch *s;
	bool costly = false;
	struct job j;

	LIST_FOREACH(at, &x->parts)
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, mate);

		if (upto && p->e.index > upto)
			break;
		if (p->precomputing)
			return ST_PRECOMPUTE_BUSY;
		costly =
		    costly || (!p->precomputed && part_may_be_costly(g, p));
	}
	if (!costly)
		return ST_PRECOMPUTED;
	s = st_scratch_new(g->node, "precompute");
	j = (struct job){.arena = s->arena};
	claim_parts(&j, g, x, upto);
	run(g, &j);
	finish_parts(g, &id);
	st_scratch_free(s);
	return ST_PRECOMPUTE_AGAIN;
}
