#include "storage/index/fill_slice.h"

#include "base/mutate.h"
#include "base/sandbox.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/rows/chunks.h"
#include "storage/rows/folded.h"
#include "storage/rows/history.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/index_terms.h"
#include "storage/rows/slice.h"

/* Removes some entries, in the order of their keys. */
static void
clear_some(struct kv *kv, struct st_fill_slice *s, const struct cl_index *def)
{
	struct cl_extent e = st_extent_of(s->catalog, s->gid, s->table);

	if (!st_index_may_clear(&e))
		kv_abort(kv);
	else if (!st_index_clear(kv, s->arena, def, &e, &s->r.upto))
		s->r = (struct st_index_record){.state = ST_INDEX_FILL};
}

/* A row whose chunks are incomplete gets its entries with the last one. */
static struct err *
add_large(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i, struct str key, struct str value)
{
	struct arena *a = arena_new(s->arena, "large values");
	struct err *e = st_chunks_for_index(kv, a, i->def, cl_key_slot_of(key),
	    &(struct cl_row){str_skip(key, CL_KEY_PREFIX), value}, &value);

	s->bytes += value.len;
	if (!e && value.len)
		e = st_index_add(x, i, kv, key, value);
	if (e)
		e = err_copy(s->arena, e);
	arena_free(a);
	return e;
}

/* Puts the entry of one row; false when it cannot have one. */
static bool
fill_row(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i, struct str key, struct str value)
{
	struct cl_row_head h;
	struct err *e;

	if (i->collated && !i->computed &&
	    st_row_is_costly_to_collate(s->catalog, i->def, key, value)) {
		s->costly = true;
		kv_abort(kv);
		return false;
	}
	if (!cl_row_head(value, &h))
		e = ERR(s->arena, ERRCODE_DATA_CORRUPTED, "a row is corrupt");
	else if (h.flags & CL_ROW_TOMBSTONE)
		return true;
	else
		e = cl_row_is_large(value) ? add_large(kv, s, x, i, key, value)
					   : st_index_add(x, i, kv, key, value);
	if (!e)
		return true;
	s->r = (struct st_index_record){
	    .state = ST_INDEX_FAILED, .text = st_index_failure(s->arena, e)};
	return false;
}

static void
fill_some(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i)
{
	struct st_slice rows;
	struct buf last;
	struct str k, v;
	bool more;

	buf_init(&last, s->arena);
	st_slice_open(&rows, kv, s->arena, s->catalog, s->gid);
	rows.skips_left = ST_SLICE_SKIPS;
	more = st_slice_seek_rows(&rows, s->table, s->r.upto, &k, &v);
	while (more && s->rows < s->rows_max && s->bytes < s->bytes_max) {
		if (!fill_row(kv, s, x, i, k, v)) {
			st_slice_close(&rows);
			return;
		}
		s->rows++;
		s->bytes += k.len + v.len;
		if (i->collated)
			s->bytes += st_collation_cost(s->catalog, k, v);
		buf_set(&last, k);
		more = st_slice_next(&rows, &k, &v);
	}
	if (more || rows.paused.len)
		s->r = (struct st_index_record){.state = ST_INDEX_FILL,
		    .upto = str_skip(
			more ? buf_view(&last) : rows.paused, CL_KEY_PREFIX)};
	else
		s->r = (struct st_index_record){.state = ST_INDEX_WHOLE};
	st_slice_close(&rows);
}

static struct str
row_of(const struct st_sorted_entry *e)
{
	return str_skip(e->key, CL_KEY_PREFIX + e->columns);
}

static bool
is_entry(const struct st_sorted_entry *e)
{
	return e->kind == ST_SORTED_ENTRY || e->kind == ST_SORTED_POSTING;
}

/* Whether the row is certainly as the round has read it. */
static bool
is_current(const struct st_fill_part *p, uint32_t table,
    const struct st_sorted_entry *e)
{
	return e->kind != ST_SORTED_UNKNOWN &&
	       (!st_written_has(p->written, table, row_of(e)) ||
		   mutate("index_sorted_unchecked"));
}

static struct str
stored_value(struct buf *b, const struct st_sorted_entry *e)
{
	if (e->kind == ST_SORTED_POSTING)
		return e->value;
	b->len = 0;
	st_index_value_put(b, e->columns);
	if (e->value.len)
		buf_str(b, e->value);
	return buf_view(b);
}

static void
put_sorted(struct kv *kv, struct st_indexes *x, struct st_index *i,
    const struct st_sorted_entry *e, struct buf *value, bool folded)
{
	if (folded)
		st_index_writes_add(
		    &i->writes, x->arena, e->key, stored_value(value, e));
	else if (is_entry(e))
		kv_put(kv, KV_INDEX, e->key, stored_value(value, e));
	else if (e->value.len)
		st_terms_count_row(x, i, kv,
		    st_sorted_row_key(x->arena, i->def->table, e), e->value);
}

/* The ends of rows come last, and write other keys than their own. */
static uint32_t
run_length(const struct st_fill_part *p)
{
	uint32_t n = p->n;

	while (n && !is_entry(&p->entries[n - 1]))
		n--;
	return n - p->n_written;
}

/* The entries of a row that may have changed since it was read are derived
 * again. Its writer has added none if it has left the key as it was. Such a row
 * stays suspect for the whole round, so its postings can wait for its end. */
static bool
fill_sorted(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i, const struct cl_extent *owned)
{
	const struct st_fill_part *p = s->part;
	bool doubted = st_fill_part_is_doubted(p, s->catalog, s->table);
	bool folded = st_is_folded(kv, s->arena, i->def);
	struct arena *a = arena_new(s->arena, "written row");
	struct buf value;

	buf_init(&value, s->arena);
	s->rows = p->rows;
	if (!i->looks_ahead)
		kv_expect_run(kv, KV_INDEX, run_length(p));
	for (uint32_t k = 0; k < p->n && !kv_failed(kv); k++) {
		const struct st_sorted_entry *e = &p->entries[k];
		struct str key, row;

		if (e->written ||
		    (owned && !cl_extent_has(
				  owned, cl_key_slot_of(e->key), row_of(e))))
			continue;
		if (!doubted && is_current(p, s->table, e)) {
			if (!i->looks_ahead)
				put_sorted(kv, x, i, e, &value, folded);
			continue;
		}
		if (e->kind == ST_SORTED_POSTING ||
		    (e->kind == ST_SORTED_ROW_END &&
			mutate("sorted_row_incomplete")))
			continue;
		arena_reset(a);
		key = st_sorted_row_key(a, s->table, e);
		if (kv_get(kv, KV_ROWS, key, &row) &&
		    !fill_row(kv, s, x, i, key, arena_str(a, row)))
			return false;
	}
	return true;
}

static void
fill_part(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i)
{
	const struct st_fill_part *p = s->part;
	struct cl_extent owned = st_extent_of(s->catalog, s->gid, s->table);
	bool moved = p->extent_version != st_extent_version(s->catalog, s->gid);

	if (s->r.state != ST_INDEX_FILL)
		return;
	if (s->round->phase == ST_SORT_JOINING)
		s->r.text = p->token;
	s->stays = str_eq(s->r.text, p->token) &&
		   fill_sorted(kv, s, x, i, moved ? &owned : NULL);
	if (s->stays && s->round->phase == ST_SORT_ENDED && p->end.state)
		s->r = p->end;
}

/* Whether the slice from `before` on has left rows to a round. */
static bool
precedes_round(const struct st_fill_slice *s, struct st_index_record before)
{
	return s->sorts && !before.upto.len && s->r.state == ST_INDEX_FILL;
}

static void
fill_plain(struct kv *kv, struct st_fill_slice *s, struct st_indexes *x,
    struct st_index *i)
{
	struct st_index_record before = s->r;

	if (s->skips && !before.upto.len) {
		s->r = (struct st_index_record){.state = ST_INDEX_FILL};
		return;
	}
	fill_some(kv, s, x, i);
	if (i->computed || !precedes_round(s, before))
		return;
	s->r.upto = STR_NONE;
	s->rows = i->writes.n = 0;
}

void
st_fill_slice_job(struct kv *kv, void *arg)
{
	struct st_fill_slice *s = arg;
	struct st_indexes x;

	s->rows = 0;
	s->bytes = 0;
	s->stays = false;
	st_index_read(kv, s->arena, s->index, s->gid.slot, &s->r);
	if (s->r.state >= ST_INDEX_WHOLE)
		return;
	if (!mutate("late_index_complete"))
		st_history_lacks_entries(kv, s->catalog, s->index, s->since);
	st_indexes_open(&x, s->arena, s->catalog, s->table, s->gid.slot);
	for (uint32_t i = 0; i < x.n; i++) {
		if (x.list[i].def->id != s->index)
			continue;
		x.list[i].known = s->known;
		x.list[i].computed |= s->known != NULL;
		if (s->r.state == ST_INDEX_CLEAR)
			clear_some(kv, s, x.list[i].def);
		else if (s->part)
			fill_part(kv, s, &x, &x.list[i]);
		else
			fill_plain(kv, s, &x, &x.list[i]);
		st_indexes_flush(&x, kv);
		if (x.list[i].failure.len)
			s->r = (struct st_index_record){
			    ST_INDEX_FAILED, .text = x.list[i].failure};
		st_index_write(kv, s->arena, s->index, s->gid.slot, &s->r);
	}
}

void
st_fill_look_ahead_job(struct kv *kv, void *arg)
{
	struct st_fill_slice *out = arg, s = *out;
	struct st_index_record before;
	struct st_indexes x;

	st_index_read(kv, s.arena, s.index, s.gid.slot, &s.r);
	before = s.r;
	if (s.r.state >= ST_INDEX_WHOLE || s.r.state == ST_INDEX_CLEAR)
		return;
	st_indexes_open(&x, s.arena, s.catalog, s.table, s.gid.slot);
	sandbox_abandon_on(s.dropped);
	for (uint32_t i = 0; i < x.n; i++) {
		if (x.list[i].def->id != s.index)
			continue;
		x.list[i].known = s.known;
		x.list[i].looks_ahead = x.list[i].computed = true;
		if (s.part)
			fill_part(kv, &s, &x, &x.list[i]);
		else
			fill_some(kv, &s, &x, &x.list[i]);
		st_indexes_flush(&x, kv);
		out->skips =
		    !s.part && !x.list[i].faulted && precedes_round(&s, before);
	}
	sandbox_abandon_on(NULL);
}

/* ---- the joint job ---- */

/* A group that has gained or lost rows is left to its own slice. Writing the
 * record makes this job conflict with any that ends the group's round. */
static bool
joins(
    struct kv *kv, const struct st_fill_joint *j, const struct st_fill_part *p)
{
	struct st_index_record r;

	if (!p->joint ||
	    p->extent_version != st_extent_version(j->catalog, p->gid))
		return false;
	st_index_read(kv, j->arena, j->def->id, p->gid.slot, &r);
	if (r.state != ST_INDEX_FILL || !str_eq(r.text, p->token))
		return false;
	st_index_write(kv, j->arena, j->def->id, p->gid.slot, &r);
	return true;
}

void
st_fill_joint_job(struct kv *kv, void *arg)
{
	const struct st_fill_joint *j = arg;
	const struct st_fill_sort *r = j->round;
	bool folded = st_is_folded(kv, j->arena, j->def);
	uint32_t *next = NEW_N(j->arena, uint32_t, r->n), n = 0;
	bool *joined = NEW_N(j->arena, bool, r->n);
	struct buf value;

	for (uint32_t i = 0; i < r->n; i++) {
		r->parts[i].n_written = 0;
		joined[i] = !folded && joins(kv, j, &r->parts[i]);
		n += joined[i] ? run_length(&r->parts[i]) : 0;
	}
	buf_init(&value, j->arena);
	kv_expect_run(kv, KV_INDEX, n);
	for (uint32_t k = 0; k < r->n_order && !kv_failed(kv); k++) {
		uint16_t i = r->order[k];
		struct st_fill_part *p = &r->parts[i];
		struct st_sorted_entry *e = &p->entries[next[i]++];

		e->written =
		    joined[i] && is_entry(e) && is_current(p, j->def->table, e);
		p->n_written += e->written;
		if (e->written)
			kv_put(kv, KV_INDEX, e->key, stored_value(&value, e));
	}
}
