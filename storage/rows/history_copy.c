#include "storage/rows/history_copy.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/rows/chunks.h"
#include "storage/rows/history_chain.h"
#include "storage/rows/history_delta.h"
#include "storage/rows/history_pack.h"
#include "storage/rows/view.h"

/* What an item takes in a page besides its key and row. */
#define ITEM_BYTES 16u
/* A change list can be longer than a page. So a position is a record's key,
 * the number of its items that were sent (4 bytes), and the version of the
 * extent in which those were counted (2 bytes). */
#define POSITION_TAIL 6u
/* Takes the place of a log index in the key of an imported change list. */
#define IMPORTED (UINT64_C(1) << 63)
/* Added to a walk's cost for an entry that needs the sandbox or chunks. */
#define SLOW_ENTRY_COST (64u << 10)
/* The same for finding the version that a delta stands for. */
#define DELTA_COST (4u << 10)

/* ---- the sender ---- */

struct sending {
	struct st_history_walk walk;
	struct cl_history_page *page;
	uint32_t cap_horizons, cap_versions;
	size_t bytes, bytes_max;
};

static void
add_horizon(struct sending *s, uint32_t table, cl_stamp stamp)
{
	struct cl_history_page *p = s->page;

	if (!stamp || mutate("horizon_not_sent"))
		return;
	p->horizons = arena_more(s->walk.range->arena, p->horizons,
	    p->n_horizons, &s->cap_horizons, sizeof *p->horizons);
	p->horizons[p->n_horizons++] = (struct cl_horizon){table, stamp};
}

static void
add_version(struct sending *s, const struct cl_old_version *v, struct str row)
{
	struct cl_history_page *p = s->page;
	struct arena *a = s->walk.range->arena;

	p->versions = arena_more(
	    a, p->versions, p->n_versions, &s->cap_versions, sizeof *v);
	p->versions[p->n_versions++] = (struct cl_old_version){
	    v->stamp, arena_str(a, v->key), arena_str(a, row)};
}

/* Returns the number of the record's items that were sent if the page is full,
 * and otherwise 0. */
static uint32_t
add_items(struct sending *s, uint32_t skip)
{
	struct st_history_walk *w = &s->walk;
	struct cl_history_page *p = s->page;
	struct cl_old_version v;
	uint32_t n = 0;

	while (st_history_walk_item(w, &v)) {
		struct str covered = STR_NONE;

		if (v.stamp <= w->since || v.stamp > w->range->upto ||
		    !st_extent_has(&w->extent, v.key) || n++ < skip)
			continue;
		if (w->kind != ST_HISTORY_CHANGES &&
		    !st_history_unseal(w->cursor->kv, v.key, &v.row)) {
			/* All versions of a record have one stamp. */
			add_horizon(s, w->table, v.stamp);
			break;
		}
		s->bytes += ITEM_BYTES + v.key.len + v.row.len;
		if (w->kind == ST_HISTORY_CHANGES)
			covered = st_history_walk_covered(w, &v);
		if (covered.len)
			s->bytes += ITEM_BYTES + v.key.len + covered.len;
		if (p->n_versions + (covered.len > 0) >= CL_PAGE_ROWS_MAX ||
		    (p->n_versions && s->bytes > s->bytes_max)) {
			st_history_walk_pause(w);
			return n - 1;
		}
		add_version(s, &v, v.row);
		if (covered.len)
			add_version(s, &v, covered);
	}
	return 0;
}

void
st_history_export(const struct st_history *h, struct kv *kv,
    struct st_history_range *r, cl_stamp since, uint32_t bytes,
    struct cl_history_page *out)
{
	struct sending s = {.page = out, .bytes_max = bytes};
	struct st_history_walk *w = &s.walk;
	struct cur at = cur_of(r->from);
	bool resumes = at.left > POSITION_TAIL;
	struct str key =
	    cur_bytes(&at, at.left - (resumes ? POSITION_TAIL : 0));
	uint32_t skip = cur_be32(&at), sent = 0;
	/* Pruning may have overtaken the position since the previous page. */
	uint32_t first = resumes ? cl_key_table(key) : 0;
	uint16_t version = (uint16_t)st_extent_version(r->catalog, r->gid);
	struct buf next;

	*out = (struct cl_history_page){.reason = CL_REFUSE_NONE};
	st_history_walk_open(w, kv, r, key);
	w->since = since;
	if (cur_be16(&at) != version)
		skip = 0;
	if (!first || !mutate("horizon_sent_once"))
		add_horizon(&s, first, st_history_horizon(h, kv, first));
	while (st_history_walk_next(w))
		if (out->n_horizons == CL_OBJECTS_MAX)
			st_history_walk_pause(w);
		else if (w->kind == ST_HISTORY_HORIZON)
			add_horizon(
			    &s, w->table, st_history_horizon(h, kv, w->table));
		else
			sent = add_items(&s, str_eq(w->key, key) ? skip : 0);
	kv_close(w->cursor);
	if (w->unknown)
		out->reason = CL_REFUSE_CATALOG;
	if (!r->next.len)
		return;
	buf_init(&next, r->arena);
	buf_str(&next, r->next);
	buf_be32(&next, sent);
	buf_be16(&next, version);
	out->next = buf_view(&next);
}

/* ---- the receiver ---- */

bool
st_history_page_is_valid(const struct cl_history_page *page, cl_stamp upto)
{
	for (uint32_t i = 0; i < page->n_versions; i++) {
		const struct cl_old_version *v = &page->versions[i];
		struct cl_row_head h;

		if (v->key.len < CL_KEY_PREFIX || v->stamp > upto ||
		    (v->row.len &&
			(!st_version_head(v->row, &h) || h.stamp >= v->stamp)))
			return false;
	}
	return !page->next.len ||
	       page->next.len >= ST_HISTORY_HEAD + POSITION_TAIL;
}

/* A horizon holds for all of the node's groups, so one without rows of the
 * table leaves it alone. */
static void
raise_horizon(struct kv *kv, const struct st_history_range *r, uint32_t table,
    cl_stamp stamp)
{
	struct cl_extent e = st_extent_of(r->catalog, r->gid, table);

	if (!st_extent_is_empty(&e))
		st_history_lacks(kv, table, stamp);
}

/* The versions above r->upto come from this node's own log. */
static void
import_horizon(
    struct kv *kv, const struct st_history_range *r, struct cl_horizon x)
{
	cl_stamp stamp = x.stamp < r->upto ? x.stamp : r->upto;
	uint32_t table;
	size_t at = 0;

	if (x.table && st_slice_has(r->catalog, r->gid, x.table))
		raise_horizon(kv, r, x.table, stamp);
	while (!x.table && st_slice_each(r->catalog, r->gid, &at, &table))
		raise_horizon(kv, r, table, stamp);
}

/* Stores the leading items that have one table and epoch, and returns their
 * number. */
static uint32_t
import_run(struct st_history *h, struct kv *kv,
    const struct st_history_range *r, const struct cl_old_version *v,
    uint32_t max)
{
	uint32_t table = cl_key_table(v->key),
		 epoch = st_history_epoch(v->stamp);
	bool has_table = st_slice_has(r->catalog, r->gid, table);
	bool chains = st_chain_allowed(r->catalog, r->gid.placement);
	struct cl_extent extent = st_extent_of(r->catalog, r->gid, table);
	struct st_history_pack pack = {.shards = extent.shards};
	struct st_changes changes = {.newest = 0};
	struct buf scratch;
	uint32_t n = 0;

	buf_init(&scratch, r->arena);
	st_key_list_init(&changes.list, r->arena, true);
	for (; n < max && cl_key_table(v->key) == table &&
	       st_history_epoch(v->stamp) == epoch;
	     n++, v++) {
		const struct cl_row old = {v->key, v->row};
		uint16_t slot = cl_key_slot_of(v->key);

		if (n && slot != cl_key_slot_of(v[-1].key))
			st_history_pack_flush(&pack, kv, &scratch);
		if (!has_table || !st_extent_has(&extent, v->key) ||
		    kv_failed(kv))
			continue;
		if (chains)
			(void)st_chain_mark(h, kv, &scratch, &old, v->stamp);
		if (st_is_delta(v->row))
			st_history_put_row(
			    kv, &scratch, v->key, v->row, v->stamp);
		else if (v->row.len)
			st_history_pack_add(
			    &pack, kv, &scratch, &old, v->stamp);
		else if (!mutate("change_lists_not_copied"))
			st_history_note(&changes, v->key, v->stamp);
		if (cl_row_is_large(v->row))
			st_history_note_large(h, kv);
	}
	st_history_pack_flush(&pack, kv, &scratch);
	st_history_end(h, kv, table, &changes, r->gid.slot,
	    IMPORTED | cl_row_digest(buf_view(&changes.list.bytes), 0, 0));
	return n;
}

void
st_history_import(struct st_history *h, struct kv *kv,
    const struct st_history_range *r, const struct cl_history_page *page)
{
	for (uint32_t i = 0; i < page->n_horizons; i++)
		import_horizon(kv, r, page->horizons[i]);
	for (uint32_t i = 0; i < page->n_versions;)
		i += import_run(
		    h, kv, r, page->versions + i, page->n_versions - i);
}

/* A list from before a split also has the keys of other groups. */
static void
clear_changes(struct kv *kv, struct st_history_walk *w)
{
	struct st_key_list others;
	bool has_own = false;
	struct cl_old_version v;
	struct str key = arena_str(w->range->arena, w->key);

	st_key_list_init(&others, w->range->arena, w->changes.compressed);
	while (st_history_walk_item(w, &v))
		if (st_extent_has(&w->extent, v.key))
			has_own = true;
		else
			st_key_list_add(&others, v.key, v.stamp);
	if (!others.bytes.len)
		kv_del(kv, KV_HISTORY, key);
	else if (has_own)
		kv_put(kv, KV_HISTORY, key, buf_view(&others.bytes));
}

/* So may a pack of an ordered table. Its key stays an upper bound. */
static void
clear_pack(struct kv *kv, struct st_history_walk *w)
{
	struct str key = arena_str(w->range->arena, w->key);
	struct cl_old_version v;
	struct buf others;

	buf_init(&others, w->range->arena);
	buf_u8(&others, ST_HISTORY_FORMAT);
	while (st_history_walk_item(w, &v)) {
		if (st_extent_has(&w->extent, v.key))
			continue;
		buf_lenstr(&others, str_skip(v.key, CL_KEY_PREFIX));
		buf_lenstr(&others, v.row);
	}
	if (others.len == 1)
		kv_del(kv, KV_HISTORY, key);
	else if (others.len < w->value.len)
		kv_put(kv, KV_HISTORY, key, buf_view(&others));
}

void
st_history_clear(struct kv *kv, struct st_history_range *r)
{
	struct st_history_walk w;

	st_history_walk_open(&w, kv, r, r->from);
	while (!kv_failed(kv) && st_history_walk_next(&w))
		if (w.kind == ST_HISTORY_CHANGES)
			clear_changes(kv, &w);
		else if (w.kind == ST_HISTORY_PACK &&
			 !mutate("pack_cleared_whole"))
			clear_pack(kv, &w);
		else if (w.kind != ST_HISTORY_HORIZON)
			kv_del(kv, KV_HISTORY, arena_str(r->arena, w.key));
	kv_close(w.cursor);
}

/* ---- local indexes ---- */

struct deriving {
	struct kv *kv, *view;
	struct st_as_of at; /* of the view */
	struct st_history_walk walk;
	struct st_indexes indexes;
	const struct st_index *index;
	struct buf scratch;
};

/* An entry that the next version has too does no harm, since readers compare
 * each entry with its row. */
static void
derive_entry(struct deriving *d, const struct cl_old_version *v)
{
	const struct cl_index *def = d->index->def;
	struct str row = v->row, entry = STR_NONE, value = STR_NONE;
	struct cl_row_head h;
	struct err *e;

	if (cl_key_is_chunk(v->key) || !st_version_head(v->row, &h) ||
	    (h.flags & CL_ROW_TOMBSTONE) ||
	    (st_is_delta(row) && mutate("delta_not_derived")))
		return;
	arena_reset(d->indexes.row);
	if (st_is_delta(row)) {
		d->walk.cost += DELTA_COST;
		(void)st_history_before(
		    d->kv, d->indexes.row, v->key, v->stamp, &row);
	}
	if (!row.len) {
		st_history_lacks_entries(
		    d->kv, d->indexes.catalog, def->id, v->stamp);
		return;
	}
	d->walk.cost += d->index->computed || st_chunks_indexed(def, row)
			    ? SLOW_ENTRY_COST
			    : row.len;
	d->at.stamp = v->stamp - 1;
	d->at.why = CL_REFUSE_NONE;
	e = st_chunks_for_index(d->view, d->indexes.row, def,
	    cl_key_slot_of(v->key),
	    &(struct cl_row){str_skip(v->key, CL_KEY_PREFIX), row}, &row);
	if (!e)
		e = st_index_entry(
		    &d->indexes, d->index, v->key, row, &entry, &value);
	if (e)
		st_history_lacks_entries(
		    d->kv, d->indexes.catalog, def->id, v->stamp);
	else if (entry.len)
		st_history_merge_entry(d->kv, &d->scratch, entry,
		    str_of(value.p,
			value.len - st_index_value_projection(value).len),
		    v->stamp);
}

static void
derive_entries(struct deriving *d, struct st_history_range *r, cl_stamp since)
{
	struct st_history_walk *w = &d->walk;
	uint32_t table = d->index->def->table;
	struct cl_old_version v;

	st_history_head(
	    &d->scratch, table, st_history_epoch(since), ST_HISTORY_CHANGES);
	st_history_walk_open(
	    w, d->kv, r, r->from.len ? r->from : buf_view(&d->scratch));
	while (!kv_failed(d->kv) && st_history_walk_next(w) &&
	       w->table == table && w->epoch <= st_history_epoch(r->upto))
		while (st_history_walk_item(w, &v)) {
			if (v.stamp <= since || v.stamp > r->upto ||
			    !st_extent_has(&w->extent, v.key))
				continue;
			if (w->kind == ST_HISTORY_CHANGES)
				v.row = st_history_walk_covered(w, &v);
			else
				(void)st_history_unseal(d->kv, v.key, &v.row);
			derive_entry(d, &v);
		}
	kv_close(w->cursor);
}

void
st_history_derive(const struct st_history *h, struct kv *kv,
    struct st_history_range *r, uint32_t index)
{
	const struct cl_object *o = cl_find(r->catalog, CL_INDEX, index);
	struct deriving d = {.kv = kv, .at.history = h};

	r->next = STR_NONE;
	if (!o || o->u.index.inverted)
		return;
	st_history_lacks_entries(
	    kv, r->catalog, index, o->stamp < r->upto ? o->stamp : r->upto);
	st_indexes_open(
	    &d.indexes, r->arena, r->catalog, o->u.index.table, r->gid.slot);
	for (uint32_t i = 0; i < d.indexes.n; i++)
		if (d.indexes.list[i].def->id == index)
			d.index = &d.indexes.list[i];
	if (!d.index || mutate("old_entries_not_derived"))
		return;
	d.view = st_history_view(kv, r->arena, &d.at, o->u.index.table);
	buf_init(&d.scratch, r->arena);
	derive_entries(&d, r, o->stamp);
}
