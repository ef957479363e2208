/* A record of the sort has the entry's key without its prefix, after a byte
 * for its kind. Its value is a struct origin, and then the entry's value. */
#include "storage/index/fill_sort.h"

#include <endian.h>

#include "base/sandbox.h"
#include "cluster/row.h"
#include "expr/index_cover.h"
#include "storage/rows/chunks.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/index_terms.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"

#define TOKEN_BYTES 8u
/* A window has at most as many entries as this number of full parts. */
#define WINDOW_PARTS 4u
/* What an unknown entry counts as: its row has a large value. */
#define UNKNOWN_BYTES (64u << 10)
/* The end of a row counts as the row, which may have to be derived again, and
 * as at least this share of a window. */
#define WINDOW_ROW_ENDS 500u

struct origin {
	uint32_t bytes; /* of the columns; of the row for its end */
	uint16_t part, slot;
};

static uint64_t
shards_version(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_object *o = cl_find(c, CL_SHARDS, table);

	return o ? o->version : 0;
}

struct st_fill_sort *
st_fill_sort_new(struct st_node *n, const struct cl_index *def)
{
	struct arena *a = arena_new(n->arena, "sorted backfill");
	struct st_fill_sort *s = NEW(a, struct st_fill_sort);
	uint8_t *token = arena_alloc(a, TOKEN_BYTES);

	world_random(n->world, token, TOKEN_BYTES);
	s->arena = a;
	s->sorting = st_sorting_new(n, a, def->table);
	s->index = def->id;
	s->inverted = def->inverted;
	s->token = str_of(token, TOKEN_BYTES);
	buf_init(&s->at, a);
	return s;
}

struct st_fill_part *
st_fill_sort_find(struct st_fill_sort *s, uint32_t group)
{
	for (uint32_t i = 0; s && i < s->n; i++)
		if (s->parts[i].gid.slot == group && !s->parts[i].left)
			return &s->parts[i];
	return NULL;
}

struct st_fill_part *
st_fill_sort_join(
    struct st_fill_sort *s, const struct cl_catalog *c, struct st_gid gid)
{
	ASSERT(s->phase == ST_SORT_JOINING && s->n < UINT16_MAX);
	s->parts =
	    arena_more(s->arena, s->parts, s->n, &s->cap, sizeof *s->parts);
	s->parts[s->n] = (struct st_fill_part){.gid = gid,
	    .token = s->token,
	    .written = s->sorting->written,
	    .extent_version = st_extent_version(c, gid),
	    .shards_version = shards_version(c, s->sorting->table)};
	return &s->parts[s->n++];
}

bool
st_fill_part_is_doubted(
    const struct st_fill_part *p, const struct cl_catalog *c, uint32_t table)
{
	return p->extent_version != st_extent_version(c, p->gid) &&
	       p->shards_version != shards_version(c, table);
}

struct str
st_sorted_row_key(
    struct arena *a, uint32_t table, const struct st_sorted_entry *e)
{
	return st_key_of(a, table, cl_key_slot_of(e->key),
	    str_skip(e->key, CL_KEY_PREFIX + e->columns));
}

/* ---- reading, on an engine thread ---- */

/* A row of a computed index, which waits for the sandbox. */
struct waiting {
	struct st_fill_part *part;
	uint16_t slot;
};

struct page {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	const struct cl_placement *placement;
	struct st_fill_sort *sort;
	struct st_fill_part *first, *end; /* the parts of the pass */
	/* By group, if the rows of the parts are interleaved; else NULL. */
	struct st_fill_part **by_group;
	uint32_t rows_max;
	size_t bytes_max;
	const atomic_bool *dropped;

	struct st_indexes indexes;
	struct st_index *index;
	struct buf record, value;
	struct waiting *waiting;
	struct st_derived *derived;
	uint32_t n_waiting;

	struct buf at; /* out: the last primary key that is done */
	bool ended;    /* out: the pass has no further row */
	bool stopped;  /* out: the next row has no valid key */
};

struct record {
	enum st_sorted_kind kind;
	uint32_t bytes;
	struct str head, rest; /* of the key */
	struct str value;
};

static void
begin_record(struct page *p, enum st_sorted_kind kind)
{
	p->record.len = 0;
	buf_u8(&p->record, (uint8_t)kind);
}

/* p->record has the key. */
static void
end_record(struct page *p, const struct waiting *from, uint32_t bytes,
    struct str value)
{
	const struct origin o = {
	    bytes, (uint16_t)(from->part - p->sort->parts), from->slot};
	size_t key_bytes = p->record.len;

	buf_put(&p->record, &o, sizeof o);
	if (value.len)
		buf_str(&p->record, value);
	st_sorting_add(p->sort->sorting, str_of(p->record.p, key_bytes),
	    str_skip(buf_view(&p->record), key_bytes));
}

static void
add_record(struct page *p, const struct waiting *from, struct record r)
{
	begin_record(p, r.kind);
	buf_str(&p->record, r.head);
	buf_str(&p->record, r.rest);
	end_record(p, from, r.bytes, r.value);
}

/* p->record has the entry's key. */
static void
end_entry(
    struct page *p, const struct waiting *from, struct str pk, struct str row)
{
	end_record(p, from, (uint32_t)(p->record.len - 1 - pk.len),
	    ex_index_projection(p->indexes.row, p->index->def, row));
}

static void
add_postings(
    struct page *p, const struct waiting *from, const struct st_derived *d)
{
	const struct cl_index *def = p->index->def;
	struct record end = {
	    ST_SORTED_ROW_END, (uint32_t)d->row.len, .head = d->pk};

	for (uint32_t i = 0; i < d->postings.n; i++) {
		const struct ex_posting *x = &d->postings.list[i];

		add_record(p, from,
		    (struct record){ST_SORTED_POSTING, (uint32_t)x->key.len,
			x->key, d->pk, st_terms_posting_value(&p->value, x)});
	}
	if (d->postings.in && ex_index_is_search(def))
		end.value = st_terms_row_value(&p->value, def, &d->postings);
	add_record(p, from, end);
}

/* Returns false if the row has no valid key. */
static bool
add_row(
    struct page *p, struct st_fill_part *part, struct str key, struct str row)
{
	const struct waiting from = {part, cl_key_slot_of(key)};
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct cl_row_head h;
	bool has_entry;

	part->read++;
	if (!cl_row_head(row, &h))
		return false;
	if (h.flags & CL_ROW_TOMBSTONE)
		return true;
	if (st_chunks_indexed(p->index->def, row)) {
		add_record(
		    p, &from, (struct record){ST_SORTED_UNKNOWN, .head = pk});
		return true;
	}
	if (p->index->computed) {
		p->waiting[p->n_waiting] = from;
		p->derived[p->n_waiting++] =
		    (struct st_derived){.pk = arena_str(p->arena, pk),
			.row = arena_str(p->arena, row)};
		return true;
	}
	arena_reset(p->indexes.row);
	begin_record(p, ST_SORTED_ENTRY);
	if (ex_index_row_key(p->indexes.row, p->index->keys, pk, row,
		&p->record, &has_entry))
		return false;
	if (has_entry)
		end_entry(p, &from, pk, row);
	return true;
}

static void
move_to(struct page *p, struct str pk)
{
	buf_set(&p->at, pk);
}

/* An error ends the page before its row. */
static void
derive_waiting(struct page *p)
{
	for (uint32_t i = 0; i < p->n_waiting; i++) {
		struct st_derived *d = &p->derived[i];

		st_derive(p->arena, p->index->table, p->index->def, d,
		    p->n_waiting - i);
		st_terms_waive(p->arena, p->index->def, d);
		if (d->error) {
			move_to(p, i ? d[-1].pk : buf_view(&p->sort->at));
			p->stopped = true;
			return;
		}
		if (p->sort->inverted) {
			add_postings(p, &p->waiting[i], d);
		} else if (d->key.len) {
			begin_record(p, ST_SORTED_ENTRY);
			buf_str(&p->record, d->key);
			end_entry(p, &p->waiting[i], d->pk, d->row);
		}
	}
}

/* Returns NULL for a row of another group, and for one that is done. */
static struct st_fill_part *
part_of(const struct page *p, struct str key)
{
	struct st_fill_part *part;

	if (!p->by_group)
		return p->first;
	part = p->by_group[cl_slot_group(p->placement, cl_key_slot_of(key))];
	return part && str_cmp(str_skip(key, CL_KEY_PREFIX), part->after) > 0
		   ? part
		   : NULL;
}

static void
read_rows(struct kv *kv, struct page *p)
{
	uint32_t rows = 0, skipped = 0;
	struct st_slice s;
	size_t bytes = 0;
	struct str k, v;
	bool more;

	st_slice_open(&s, kv, p->arena, p->catalog, p->first->gid);
	s.skips_left = ST_SLICE_SKIPS;
	if (p->by_group)
		s.span = (struct cl_span){CL_SLOT_INTERLEAVED, UINT16_MAX};
	more = st_slice_seek_rows(
	    &s, p->sort->sorting->table, buf_view(&p->sort->at), &k, &v);
	for (; more && rows < p->rows_max && bytes < p->bytes_max &&
	       skipped < ST_SLICE_SKIPS;
	     more = st_slice_next(&s, &k, &v)) {
		struct st_fill_part *part = part_of(p, k);

		if ((p->stopped = part && !add_row(p, part, k, v)))
			break;
		rows += part != NULL;
		skipped += part == NULL;
		bytes += part ? k.len + v.len : 0;
		if (part && p->index->collated)
			bytes += st_collation_cost(p->catalog, k, v);
		move_to(p, str_skip(k, CL_KEY_PREFIX));
	}
	if (s.paused.len)
		move_to(p, str_skip(s.paused, CL_KEY_PREFIX));
	p->ended = !more && !s.paused.len;
	st_slice_close(&s);
}

static void
read_job(struct kv *kv, void *arg)
{
	struct page *p = arg;

	for (struct st_fill_part *part = p->first; part < p->end; part++)
		part->read = 0;
	p->n_waiting = 0;
	p->index = NULL;
	p->ended = false;
	move_to(p, buf_view(&p->sort->at));
	st_indexes_open(&p->indexes, p->arena, p->catalog,
	    p->sort->sorting->table, p->first->gid.slot);
	for (uint32_t i = 0; i < p->indexes.n; i++)
		if (p->indexes.list[i].def->id == p->sort->index)
			p->index = &p->indexes.list[i];
	p->stopped = !p->index || p->index->broken;
	if (p->stopped)
		return;
	if (p->index->computed) {
		p->waiting = NEW_N(p->arena, struct waiting, p->rows_max);
		p->derived = NEW_N(p->arena, struct st_derived, p->rows_max);
	}
	read_rows(kv, p);
	sandbox_abandon_on(p->dropped);
	derive_waiting(p);
	sandbox_abandon_on(NULL);
}

/* ---- reading, on the loop ---- */

/* The groups of a hashed table in a ranged placement share one pass. Returns
 * false if no part is left to read. */
static bool
choose_parts(struct page *p)
{
	struct st_fill_sort *s = p->sort;
	const struct cl_table *t =
	    cl_catalog_table(p->catalog, s->sorting->table);
	bool shared;

	p->placement =
	    cl_catalog_placement(p->catalog, s->parts->gid.placement);
	if (!t || !p->placement)
		return false;
	shared = !t->ordered && p->placement->ranged;
	for (; !shared && s->pass < s->n && s->parts[s->pass].left; s->pass++)
		s->at.len = 0;
	p->first = s->parts + s->pass;
	if (s->pass == s->n)
		return false;
	p->end = p->first + 1;
	if (!shared)
		return true;
	p->end = s->parts + s->n;
	p->by_group =
	    NEW_N(p->arena, struct st_fill_part *, p->placement->n_slots);
	for (struct st_fill_part *part = p->first; part < p->end; part++)
		if (!part->left && part->gid.slot < p->placement->n_slots)
			p->by_group[part->gid.slot] = part;
	return true;
}

static void
begin_pass(struct page *p)
{
	struct str least = p->first->after;

	for (const struct st_fill_part *part = p->first; part < p->end; part++)
		if (str_cmp(part->after, least) < 0)
			least = part->after;
	buf_str(&p->sort->at, least);
}

/* A row without a valid key ends the round. The ordinary slice that comes next
 * fails the index, if the row is still there. */
static void
end_page(const struct page *p)
{
	struct st_fill_sort *s = p->sort;
	bool whole = p->ended && !p->stopped;
	bool last = p->stopped || !s->sorting->room || s->sorting->error;

	buf_set(&s->at, buf_view(&p->at));
	if (!whole && !last)
		return;
	for (struct st_fill_part *part = p->first; part < p->end; part++)
		if (whole)
			part->end.state = ST_INDEX_WHOLE;
		else if (str_cmp(buf_view(&s->at), part->after) > 0)
			part->end = (struct st_index_record){ST_INDEX_FILL,
			    .upto = arena_str(s->arena, buf_view(&s->at))};
	s->at.len = 0;
	s->pass = (uint32_t)(p->end - s->parts);
	if (last || s->pass == s->n)
		s->phase = ST_SORT_WRITING;
}

void
st_fill_sort_read(struct st_node *n, struct st_fill_sort *s, uint32_t rows,
    const atomic_bool *dropped)
{
	struct st_scratch *scratch = st_scratch_new(n, "sorted backfill");
	struct page p = {.arena = scratch->arena,
	    .catalog = st_catalog_pin(n, scratch->arena),
	    .sort = s,
	    .rows_max = rows,
	    .bytes_max = n->conf.resync_page,
	    .dropped = dropped};

	/* The sandbox limits the postings of a row. */
	if (s->inverted)
		arena_limit(p.arena, 0);
	buf_init(&p.record, p.arena);
	buf_init(&p.value, p.arena);
	buf_init(&p.at, p.arena);
	for (uint32_t i = 0; i < s->n; i++)
		s->parts[i].read = 0;
	s->phase = choose_parts(&p) ? ST_SORT_READING : ST_SORT_WRITING;
	if (s->phase == ST_SORT_READING) {
		if (!s->at.len)
			begin_pass(&p);
		engine_run_slow(
		    n->engine, ENGINE_LANE_POOL, ENGINE_READ, read_job, &p);
		end_page(&p);
	}
	st_scratch_free(scratch);
}

/* ---- windows ---- */

struct window {
	struct arena *arena; /* a root */
	struct st_fill_sort *sort;
	uint32_t rows_max;
	size_t bytes_max;
	bool ended;
};

static struct st_fill_part *
add_entry(struct window *w, struct str record, const struct origin *o,
    struct str value)
{
	enum st_sorted_kind kind = (uint8_t)record.p[0];
	struct st_fill_part *part = &w->sort->parts[o->part];
	struct str rest = str_skip(record, 1);
	uint8_t *key = arena_alloc_raw(w->arena, CL_KEY_PREFIX + rest.len);
	uint32_t index = htobe32(w->sort->index);
	uint16_t slot = htobe16(o->slot);

	memcpy(key, &index, sizeof index);
	memcpy(key + sizeof index, &slot, sizeof slot);
	memcpy(key + CL_KEY_PREFIX, rest.p, rest.len);
	part->entries = arena_more(w->arena, part->entries, part->n, &part->cap,
	    sizeof *part->entries);
	part->entries[part->n++] =
	    (struct st_sorted_entry){str_of(key, CL_KEY_PREFIX + rest.len),
		value.len ? arena_str(w->arena, value) : STR_NONE,
		kind == ST_SORTED_ROW_END ? 0 : o->bytes, kind, false};
	w->sort->order[w->sort->n_order++] = o->part;
	part->rows += kind != ST_SORTED_POSTING;
	return part;
}

/* One large value can have as many postings as several windows. */
static size_t
weight(const struct window *w, struct str record, const struct origin *o)
{
	size_t least = w->bytes_max / WINDOW_ROW_ENDS;

	if (record.p[0] == ST_SORTED_UNKNOWN)
		return w->sort->inverted ? w->bytes_max : UNKNOWN_BYTES;
	if (record.p[0] == ST_SORTED_ROW_END)
		return o->bytes > least ? o->bytes : least;
	return record.len;
}

static void
window_job(struct kv *kv, void *arg)
{
	struct window *w = arg;
	struct str record, value;
	size_t bytes = 0;
	struct origin o;

	(void)kv;
	for (uint32_t n = 0;
	     n < WINDOW_PARTS * w->rows_max && bytes < w->bytes_max; n++) {
		w->ended = !st_sorting_next(w->sort->sorting, &record, &value);
		if (w->ended)
			return;
		memcpy(&o, value.p, sizeof o);
		bytes += weight(w, record, &o);
		value = str_skip(value, sizeof o);
		if (add_entry(w, record, &o, value)->n == w->rows_max)
			return;
	}
}

void
st_fill_sort_window(
    struct st_node *n, struct st_fill_sort *s, struct arena *a, uint32_t rows)
{
	struct window w = {a, s, rows, n->conf.resync_page, false};

	for (struct st_fill_part *p = s->parts; p < s->parts + s->n; p++) {
		p->cap = WINDOW_PARTS < s->n ? 0 : rows;
		p->entries = arena_alloc_raw(a, p->cap * sizeof *p->entries);
		p->n = p->rows = p->n_written = 0;
		p->joint = false;
	}
	s->order = arena_alloc_raw(a, WINDOW_PARTS * rows * sizeof *s->order);
	s->n_order = 0;
	engine_run_slow(
	    n->engine, ENGINE_LANE_POOL, ENGINE_READ, window_job, &w);
	if (w.ended)
		s->phase = ST_SORT_ENDED;
}
