/* Reads a batch of the unique backfill: table rows, and their existing entries.
 */
#include <stdlib.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/row.h"
#include "cluster/shape.h"
#include "expr/index_libraries.h"
#include "expr/index_stored.h"
#include "expr/table.h"
#include "storage/engine/kv.h"
#include "storage/index/unique_int.h"
#include "storage/raft/link.h"
#include "storage/rows/chunks.h"
#include "storage/rows/derive.h"
#include "storage/rows/folded.h"
#include "storage/rows/index.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/slice.h"
#include "storage/rows/written.h"
#include "storage/runtime/peer.h"

#define LOOKUP_US 1000000u

/* ---- table rows ---- */

struct reading {
	struct kv *kv;
	struct st_claims *c;
	/* Reset for each row, so that the claims' bytes lie close together. */
	struct arena *row;
	struct ex_index *index;
	struct st_span **span_of; /* by group; NULL: it is not read */
	struct map *values;       /* entry keys of the batch; or NULL */
	uint32_t slots;           /* of the cluster */
	uint32_t rows, skipped;
	size_t bytes;
	bool full;
	const struct cl_shards *shards; /* of an ordered table, or NULL */
	bool needs_trials; /* the sandbox may not have evaluated every row */
	bool collated;
	bool plain;                  /* has_plain_entries */
	struct buf entry_key, entry; /* of the last row */
};

/* A column became NOT NULL with the index, for a primary key: writers that know
 * the one know the other, and what was there before is looked at here. */
static struct err *
check_nulls(const struct st_claims *c, const struct val *vals)
{
	const struct cl_index *x = c->def;

	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct cl_column *col =
		    cl_table_column_id(c->table, x->columns[i].column);

		if (vals[i].null && col && (col->flags & CL_COL_NOT_NULL))
			return ERR(c->arena, ERRCODE_NOT_NULL_VIOLATION,
			    "column \"%.*s\" of relation \"%.*s\" contains "
			    "null values",
			    STR_FMT(col->name), STR_FMT(c->table->name));
	}
	return NULL;
}

/* A row that crashes the sandbox is stored together with the failure of the
 * local index, so the job that reads the row also sees that record. An index
 * that needed no backfill has no record. */
static bool
needs_trials(const struct reading *r, uint16_t group)
{
	const struct st_claims *c = r->c;
	const struct cl_entry_table *x =
	    cl_entry_table_find(c->catalog, c->def->id);
	struct st_index_record local;

	if (!st_index_is_computed(c->def) ||
	    mutate("entry_table_of_failed_index"))
		return false;
	st_index_read(r->kv, r->row, x ? x->index : c->def->id, group, &local);
	return local.state != ST_INDEX_WHOLE && local.state != ST_INDEX_NONE;
}

static struct err *
trial_run(const struct reading *r, struct str pk, struct str row)
{
	struct st_derived d = {.pk = pk, .row = row};

	st_derive(r->row, r->c->table, r->c->def, &d, 1);
	return d.error;
}

/* The key of a local entry includes the primary key, and has the same limit. An
 * index that is built folded has no local backfill that would check it. */
static struct err *
check_local_key(const struct reading *r, struct str pk, struct str row,
    const struct ex_entry *e)
{
	struct buf key;
	bool in;

	if (e->key.len + pk.len <= EX_INDEX_KEY_MAX ||
	    !st_index_may_fold(r->c->def))
		return NULL;
	buf_init(&key, r->row);
	return ex_index_row_key(r->row, r->index, pk, row, &key, &in);
}

/* Whether the key of an entry row is that of the local entry without its owner,
 * and its value has nothing but the owner. */
static bool
has_plain_entries(const struct cl_index *def)
{
	const struct cl_table *t = def->entries;

	if (def->ordered || def->exclusion || t->n_pkey != def->n_columns)
		return false;
	for (uint32_t i = 0; i < def->n_columns; i++) {
		const struct cl_index_column *c = &def->columns[i];
		const struct ex_type *type = ex_type(c->type);

		if (t->pkey[i] != i + 1 || c->desc || c->nulls_first || !type ||
		    !type->key_exact)
			return false;
	}
	return true;
}

void
st_claim_put_entry(struct buf *b, const struct cl_index *def, struct str pk)
{
	cl_row_begin(b, 0);
	cl_row_col(b, def->n_columns + 1, CL_TAG_BYTEA, pk);
}

/* Appends the entry's primary key to r->entry_key, unless the row has no entry.
 */
static struct err *
derive_entry(struct reading *r, struct str pk, struct str row)
{
	const struct st_claims *c = r->c;
	struct ex_entry e;

	if (r->plain &&
	    ex_index_stored_key(r->row, r->index, pk, row, &r->entry_key)) {
		r->entry_key.len -= pk.len;
		return NULL;
	}
	TRY(ex_index_row_entry(
	    r->row, r->index, pk, arena_str(r->row, row), &e));
	if (!e.in)
		return c->def->exclusion || c->def->ordered
			   ? NULL
			   : check_nulls(c, e.vals);
	TRY(check_local_key(r, pk, row, &e));
	buf_str(&r->entry_key, e.key);
	return ex_table_row(
	    r->row, c->def->entries, e.vals, CL_VALUE_MAX, &r->entry);
}

/* Copies the claim into the list, or sets r->full. */
static struct err *
list_claim(struct reading *r, struct st_claim k)
{
	struct st_claims *c = r->c;

	k.slot = cl_key_group(c->catalog, c->placement, k.entry_key);
	if (k.slot >= c->placement->n_slots)
		return ERR(c->arena, ERRCODE_DATA_CORRUPTED,
		    "a shard of index \"%.*s\" has no Raft group",
		    STR_FMT(c->def->name));
	/* The next batch finds the duplicate of an earlier row. */
	r->full = r->values && map_get(r->values, k.entry_key);
	if (r->full)
		return NULL;
	if (!r->entry.len)
		st_claim_put_entry(&r->entry, c->def, k.pk);
	k.entry_key = arena_str(c->arena, k.entry_key);
	k.entry = arena_str(c->arena, buf_view(&r->entry));
	k.key = arena_str(c->arena, k.key);
	k.pk = str_skip(k.key, CL_KEY_PREFIX);
	if (r->values)
		map_put(r->values, k.entry_key, r);
	c->list[c->n++] = k;
	return NULL;
}

static void
put_key_slot(struct reading *r)
{
	uint16_t slot = ex_table_key_slot(r->c->def->entries, r->c->placement,
	    r->slots, str_skip(buf_view(&r->entry_key), CL_KEY_PREFIX));

	r->entry_key.p[CL_KEY_PREFIX - 2] = (uint8_t)(slot >> 8);
	r->entry_key.p[CL_KEY_PREFIX - 1] = (uint8_t)slot;
}

/* Sets r->full if the batch has to end before this row. */
static struct err *
add_row(struct reading *r, uint16_t slot, struct str key, struct str row)
{
	struct st_claims *c = r->c;
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct cl_row_head h;
	struct st_claim k;

	kv_need_row(r->kv, row);
	if (!cl_row_head(row, &h) || (h.flags & CL_ROW_TOMBSTONE))
		return NULL;
	arena_reset(r->row);
	if (cl_row_is_large(row))
		TRY(st_chunks_for_index(r->kv, r->row, c->def,
		    cl_key_slot_of(key), &(struct cl_row){pk, row}, &row));
	/* A commit is being applied in steps. If it keeps the entry's value, it
	 * may write no entry, so the row must be read again. */
	if (!row.len) {
		if (mutate("incomplete_row_passed"))
			return NULL;
		c->incomplete = (struct st_incomplete){
		    arena_str(c->arena, key), h.stamp, slot};
		r->full = true;
		return NULL;
	}
	if (r->needs_trials)
		TRY(trial_run(r, pk, row));
	r->entry_key.len = CL_KEY_PREFIX;
	r->entry.len = 0;
	TRY(derive_entry(r, pk, row));
	r->bytes += row.len / 8; /* bounds the work on wide rows */
	if (r->collated)
		r->bytes += st_collation_cost(c->catalog, key, row);
	if (r->entry_key.len == CL_KEY_PREFIX)
		return NULL;
	put_key_slot(r);
	k = (struct st_claim){key, h.stamp, pk, slot,
	    .entry_key = buf_view(&r->entry_key), .entry = buf_view(&r->entry)};
	if (c->take)
		c->take(c->take_arg, &k);
	else
		TRY(list_claim(r, k));
	r->bytes += key.len + r->entry_key.len + r->entry.len;
	r->span_of[slot]->n += !r->full;
	return NULL;
}

/* Returns the key from which the spans' remaining rows begin. */
static struct str
start_of(struct st_claims *c, const struct st_span *spans, uint32_t n,
    struct str prefix)
{
	struct str least = spans[0].after;

	for (uint32_t i = 1; i < n; i++)
		if (cl_key_cmp(spans[i].after, least) < 0)
			least = spans[i].after;
	return least.len ? cl_key_after(c->arena, least) : prefix;
}

static const struct st_span *
span_of(const struct reading *r, uint16_t group)
{
	return group < r->c->placement->n_slots ? r->span_of[group] : NULL;
}

/* `key` is a row of an ordered table that is done, or that another node reads.
 * Returns the higher key at which to go on; empty at the end. */
static struct str
next_shard(const struct reading *r, struct str key)
{
	uint32_t at = cl_shard_at(r->shards, str_skip(key, CL_KEY_PREFIX));
	struct st_claims *c = r->c;

	for (; at < r->shards->n; at++) {
		const struct st_span *s = span_of(r, r->shards->list[at].group);
		struct cl_key_range keys = cl_shard_keys(r->shards, at);
		struct str done = s && s->after.len
				      ? str_skip(s->after, CL_KEY_PREFIX)
				      : STR_NONE;
		struct buf from;

		if (!s || (keys.end.len && str_cmp(keys.end, done) <= 0))
			continue;
		if (done.len && str_cmp(keys.start, done) <= 0)
			return cl_key_after(c->arena, s->after);
		buf_init(&from, c->arena);
		ex_table_row_key(&from, c->table, CL_SLOT_ORDERED, keys.start);
		return buf_view(&from);
	}
	return STR_NONE;
}

/* Whether a sorted round has given the row its entry. */
static bool
is_loaded(const struct st_claims *c, const struct st_span *s, struct str key)
{
	return s->loaded.len && cl_key_cmp(key, s->loaded) <= 0 &&
	       (!st_written_has(
		    c->written, c->table->id, str_skip(key, CL_KEY_PREFIX)) ||
		   mutate("unique_batch_skipped"));
}

/* Reads `n` spans whose rows are interleaved, in one pass. */
static struct err *
read_spans(
    struct reading *r, struct kv_cur *cur, struct st_span *spans, uint32_t n)
{
	struct st_claims *c = r->c;
	struct buf prefix, last, key;
	struct err *e = NULL;
	struct str k, v;
	bool more;

	buf_init(&last, c->arena);
	buf_init(&key, c->arena);
	buf_init(&prefix, c->arena);
	cl_key_prefix(
	    &prefix, c->table->id, st_claims_key_slot(c, spans->slot));
	more = kv_seek(cur, start_of(c, spans, n, buf_view(&prefix)), &k, &v);
	while (more && cl_key_is_under(k, buf_view(&prefix)) &&
	       !cl_key_is_chunk(k)) {
		const struct st_span *s = span_of(r,
		    r->shards
			? cl_shards_group(r->shards, str_skip(k, CL_KEY_PREFIX))
			: cl_slot_group(c->placement, cl_key_slot_of(k)));
		bool own = s && cl_key_cmp(k, s->after) > 0;
		struct buf passed;

		if (!own && r->shards) {
			k = next_shard(r, k);
			more = k.len && kv_seek(cur, k, &k, &v);
			continue;
		}
		own = own && !is_loaded(c, s, k);
		r->full = own ? r->rows++ >= c->rows_max ||
				    r->bytes >= st_claims_bytes_max(c)
			      : r->skipped++ >= 4 * ST_SLICE_SKIPS;
		buf_set(&key, k);
		if (own && !r->full)
			e = add_row(r, s->slot, buf_view(&key), v);
		if (e || r->full)
			break;
		passed = key;
		key = last;
		last = passed;
		more = kv_next(cur, &k, &v);
	}
	for (struct st_span *s = spans; s < spans + n; s++) {
		if (cl_key_cmp(buf_view(&last), s->after) > 0)
			s->upto = buf_view(&last);
		s->end = !e && !r->full;
	}
	return e;
}

/* A stable counting sort. */
static void
order_by_span(struct reading *r)
{
	struct st_claims *c = r->c;
	struct st_claim *read = c->list;
	uint32_t first = 0;

	if (c->n_spans == 1 || !c->n)
		return;
	read = arena_dup(c->arena, read, c->n * sizeof *read);
	for (struct st_span *s = c->spans; s < c->spans + c->n_spans; s++) {
		s->first = first;
		first += s->n;
		s->n = 0;
	}
	for (uint32_t i = 0; i < c->n; i++) {
		struct st_span *s = r->span_of[read[i].row_slot];

		c->list[s->first + s->n++] = read[i];
	}
}

static int
by_shard_and_key(const void *left, const void *right)
{
	const struct st_claim *x = *(struct st_claim *const *)left;
	const struct st_claim *y = *(struct st_claim *const *)right;

	if (x->slot != y->slot)
		return x->slot < y->slot ? -1 : 1;
	return str_cmp(str_skip(x->entry_key, CL_KEY_PREFIX),
	    str_skip(y->entry_key, CL_KEY_PREFIX));
}

static void
sort_claims(struct st_claims *c)
{
	bool in_order = true;

	c->sorted = NEW_N(c->arena, struct st_claim *, c->n + 1);
	for (uint32_t i = 0; i < c->n; i++) {
		c->sorted[i] = &c->list[i];
		in_order =
		    in_order && (!i || by_shard_and_key(&c->sorted[i - 1],
					   &c->sorted[i]) <= 0);
	}
	if (!in_order)
		qsort(c->sorted, c->n, sizeof(struct st_claim *),
		    by_shard_and_key);
}

static void
read_claims(struct kv *kv, struct st_claims *c, struct map *values)
{
	struct reading r = {.kv = kv,
	    .c = c,
	    .row = arena_new(c->arena, "claim"),
	    .values = values,
	    .shards = c->table->ordered ? cl_shards_of(c->catalog, c->table->id)
					: NULL,
	    .collated = st_index_is_collated(c->def),
	    .plain = has_plain_entries(c->def),
	    .slots = cl_catalog_cluster(c->catalog)->slots};
	struct kv_cur *cur = kv_open(kv, KV_ROWS);
	struct err *e = ex_index_open(c->arena, c->table, c->def, &r.index);
	uint32_t together = c->placement->ranged ? c->n_spans : 1;

	if (!e)
		e = ex_index_check_libraries(c->arena, c->def);
	buf_init(&r.entry_key, c->arena);
	buf_init(&r.entry, c->arena);
	cl_key_prefix(&r.entry_key, c->def->entries->id, 0);
	c->n = 0;
	c->incomplete.key = STR_NONE;
	r.span_of = NEW_N(c->arena, struct st_span *, c->placement->n_slots);
	for (uint32_t i = 0; i < c->n_spans; i++) {
		struct st_span *s = &c->spans[i];

		*s = (struct st_span){
		    .slot = s->slot, .after = s->after, .loaded = s->loaded};
		r.span_of[s->slot] = s;
		r.needs_trials |= needs_trials(&r, s->slot);
	}
	for (uint32_t i = 0; i < c->n_spans && !e && !r.full; i += together)
		e = read_spans(&r, cur, &c->spans[i], together);
	order_by_span(&r);
	c->why = e ? st_index_failure(c->arena, e) : STR_NONE;
	kv_close(cur);
	arena_free(r.row);
}

void
st_claims_collect(struct kv *kv, struct st_claims *c)
{
	read_claims(kv, c, NULL);
}

static bool
has_duplicates(const struct st_claims *c)
{
	for (uint32_t i = 1; i < c->n; i++)
		if (str_eq(
			c->sorted[i - 1]->entry_key, c->sorted[i]->entry_key))
			return true;
	return false;
}

/* Duplicates are rare, so only a second read finds out where the first one is,
 * and ends the batch there. */
static void
read_job(struct kv *kv, void *arg)
{
	struct st_claims *c = arg;

	read_claims(kv, c, NULL);
	sort_claims(c);
	c->cut = has_duplicates(c) && !mutate("unique_batch_unlooked");
	if (!c->cut)
		return;
	read_claims(kv, c, map_new(c->arena));
	sort_claims(c);
}

bool
st_claims_read(struct st_claims *c)
{
	ASSERT(c->rows_max && c->rows_max <= ST_CLAIMS_MAX);
	c->list = NEW_N(c->arena, struct st_claim, c->rows_max);
	if (st_index_is_slow(c->def))
		return engine_run_slow(c->node->engine, ENGINE_LANE_POOL,
			   ENGINE_READ, read_job, c) == ENGINE_OK;
	return engine_run(c->node->engine, ENGINE_LANE_POOL, ENGINE_READ,
		   read_job, c) == ENGINE_OK;
}

/* ---- existing entries ----
 * Once a row has owned its entry, its writers maintain the entry. So the answer
 * of any replica is sufficient, however far behind that replica is. */

bool
st_claim_owns(struct st_claims *c, const struct st_claim *k, struct str entry)
{
	const struct cl_table *t = c->def->entries;
	uint32_t last = t->n_columns;
	struct val owner;

	if (c->def->ordered)
		return true; /* its key names the row */
	return !ex_table_read(c->arena, t,
		   str_skip(k->entry_key, CL_KEY_PREFIX), entry, &last, 1,
		   &owner) &&
	       !owner.null && str_eq(owner.u.s, k->pk);
}

bool
st_claim_found(struct st_claims *c, struct st_claim *k, struct str entry)
{
	k->done = entry.len && (st_claim_owns(c, k, entry) ||
				   mutate("unique_lookup_any_owner"));
	return k->done;
}

/* This node if it has a replica of the shard, or else a reachable one. */
static uint32_t
nearest_replica(const struct st_claims *c, uint16_t slot)
{
	const struct cl_slot_map *s = &c->placement->slots[slot];

	if (cl_slot_has(s, c->node->id.member))
		return c->node->id.member;
	for (uint32_t i = 0; i < s->n; i++)
		if (st_link_alive(c->node, s->members[i]))
			return s->members[i];
	return cl_slot_leader(s);
}

struct local_read {
	struct arena *arena; /* a root */
	const struct cl_read *m;
	struct cl_row *rows;
};

static void
local_job(struct kv *kv, void *arg)
{
	struct local_read *r = arg;

	for (uint32_t i = 0; i < r->m->n_points; i++) {
		struct cl_row_head h;
		struct str v;
		bool live = kv_get(kv, KV_ROWS, r->m->points[i].key, &v) &&
			    cl_row_head(v, &h) && !(h.flags & CL_ROW_TOMBSTONE);

		r->rows[i].value = live ? arena_str(r->arena, v) : STR_NONE;
	}
}

/* Returns NULL if the node did not answer. */
static const struct cl_rows *
read_at(struct st_claims *c, uint32_t member, const struct cl_read *m)
{
	struct st_node *n = c->node;
	struct st_reply_msg reply;

	if (member == n->id.member) {
		struct local_read r = {
		    c->arena, m, NEW_N(c->arena, struct cl_row, m->n_points)};
		const struct cl_rows rows = {
		    .rows = r.rows, .n_rows = m->n_points};

		if (engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ,
			local_job, &r) != ENGINE_OK)
			return NULL;
		return arena_dup(c->arena, &rows, sizeof rows);
	}
	if (st_member_call(n, c->arena, member, CL_MSG_READ, m,
		world_mono_us(n->world) + LOOKUP_US, &reply) ||
	    reply.kind != CL_MSG_ROWS)
		return NULL;
	return reply.msg;
}

/* Reads the entries that `members` assigns to the node of claim `from`, and
 * clears their assignments. */
static bool
lookup_at(struct st_claims *c, uint32_t *members, uint32_t from)
{
	uint32_t member = members[from];
	struct st_claim **of = NEW_N(c->arena, struct st_claim *, c->n - from);
	struct cl_read m = {.consistency = CL_ONE,
	    .points = NEW_N(c->arena, struct cl_point, c->n - from)};
	const struct cl_rows *rows;
	bool found = false;

	for (uint32_t i = from; i < c->n; i++) {
		struct st_claim *k = &c->list[i];

		if (members[i] != member)
			continue;
		members[i] = 0;
		of[m.n_points] = k;
		m.points[m.n_points++] = (struct cl_point){c->placement->id,
		    k->slot, c->placement->slots[k->slot].epoch, k->entry_key};
	}
	rows = read_at(c, member, &m);
	if (!rows || rows->reason)
		return false;
	for (uint32_t i = 0; i < rows->n_rows && i < m.n_points; i++)
		found |= st_claim_found(c, of[i], rows->rows[i].value);
	return found;
}

bool
st_claims_lookup(struct st_claims *c)
{
	uint32_t *members = NEW_N(c->arena, uint32_t, c->n + 1);
	bool found = false;

	for (uint32_t i = 0; i < c->n; i++)
		if (!c->list[i].done)
			members[i] = nearest_replica(c, c->list[i].slot);
	for (uint32_t i = 0; i < c->n; i++)
		if (members[i])
			found |= lookup_at(c, members, i);
	return found;
}
