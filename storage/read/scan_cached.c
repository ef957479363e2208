/* Forward scans by primary key through the scan cache (engine/segments.h).
 *
 * The walk alternates between segments and a cursor, which reads the ranges
 * that have none. In a segment the filter's simple conjuncts select rows from
 * column vectors, and only these rows are looked at one by one. The
 * rows that have changed since it was filled are merged in by key. */
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/shards.h"
#include "expr/guarded.h"
#include "expr/pushdown/batch.h"
#include "expr/pushdown/groups.h"
#include "expr/pushdown/vector.h"
#include "storage/engine/kv.h"
#include "storage/read/scan_series.h"

#define SEGMENT_BYTES (512u << 10)
#define FILL_STEPS    (8 * ST_SEGMENT_ROWS)
/* A longer run of tombstones is left to the cursor, which records gaps. */
#define FILL_TOMBSTONES 64u
/* So many rows that vectors reject count as the work of reading one. */
#define SKIMMED_PER_ROW 16u
/* The first batch of a scan that may stop early. */
#define BATCH_FEW     64u
#define PREFETCH_ROWS 4u

struct walk {
	struct st_scan *scan;
	struct st_scan_slice *slice;
	struct kv *kv;
	struct st_segment_job *job;
	uint64_t *looked;
	struct str at, end; /* the primary keys that are left */
	uint32_t batch_max;
	bool ended; /* the slice is over */
	/* Of the present segment. */
	const struct st_segment *segment;
	bool foreign; /* it has rows of slots that are not asked for */
	const struct ex_vector **columns;
	uint16_t *batch;
	uint32_t n_batch;
	struct ex_selection selected;
	/* Of the selected rows: those that are done, and those that precede the
	 * next change. */
	uint32_t taken, stop;
	const struct st_segment_change *changes; /* that are left */
	uint32_t n_changes;
	struct kv_cur *cursor; /* for their rows; NULL until it is needed */
};

static bool
may_stop_early(const struct st_scan *s)
{
	return s->m->limit || s->scanned_max != UINT64_MAX;
}

/* ---- filling ---- */

/* A scan between bounds has to prove long first. */
static bool
would_fill(const struct walk *w)
{
	const struct st_scan *s = w->scan;

	return !s->listed && !may_stop_early(s) &&
	       (s->at.begun || !s->bounded) &&
	       world_mono_us(s->node->world) < w->slice->until_us;
}

/* Reads the newest rows from g->start on, and lowers g->end if they do not all
 * fit. Returns false if the range is not to be cached. */
static bool
read_rows(struct walk *w, uint32_t rows_max, struct st_segment *g)
{
	struct st_scan *s = w->scan;
	struct kv *kv = st_view_below(w->kv);
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	uint32_t *offsets = NEW_N(s->row, uint32_t, 2 * rows_max + 1);
	uint32_t steps = 0, tombstones = 0;
	struct buf from, bytes;
	struct cl_row_head h;
	bool sound = true;
	struct str k, v;

	buf_init(&from, s->row);
	cl_key_prefix(&from, g->table, st_scan_walk_slot(s, 0));
	buf_str(&from, g->start);
	buf_init(&bytes, s->row);
	for (bool more = kv_seek(c, buf_view(&from), &k, &v);
	     more && sound && st_scan_same_walk(s, k, buf_view(&from)) &&
	     str_cmp(str_skip(k, CL_KEY_PREFIX), g->end) < 0;
	     more = kv_next(c, &k, &v)) {
		if (g->n == rows_max || bytes.len >= SEGMENT_BYTES ||
		    ++steps > FILL_STEPS || tombstones == FILL_TOMBSTONES) {
			g->end = arena_str(s->row, str_skip(k, CL_KEY_PREFIX));
			break;
		}
		tombstones = st_scan_is_tombstone(v) ? tombstones + 1 : 0;
		if (!st_scan_asks_for(s, cl_key_slot_of(k)))
			continue;
		sound = cl_row_head(v, &h);
		g->newest = h.stamp > g->newest ? h.stamp : g->newest;
		g->has_large |= h.flags & CL_ROW_LARGE;
		if (tombstones)
			continue;
		buf_str(&bytes, k);
		offsets[2 * g->n + 1] = (uint32_t)bytes.len;
		buf_str(&bytes, v);
		offsets[2 * ++g->n] = (uint32_t)bytes.len;
	}
	kv_close(c);
	g->bytes = buf_cstr(&bytes);
	g->offsets = offsets;
	return sound && g->n && !kv_failed(kv);
}

/* A segment that has outgrown its limits is halved. Otherwise each refill would
 * leave a few rows to a segment of their own. */
static uint32_t
rows_to_fill(const struct st_segment_lookup *l)
{
	const struct st_segment *old = l->segment;
	uint32_t rows;

	if (!l->worn)
		return l->fill_rows;
	rows = old->n;
	for (uint32_t i = 0; i < l->n_changes; i++)
		rows += !l->changes[i].replaces;
	return rows > l->fill_rows || old->offsets[2 * old->n] >= SEGMENT_BYTES
		   ? old->n / 2 + 1
		   : l->fill_rows;
}

static const struct st_segment *
fill(struct walk *w, const struct st_segment_lookup *l)
{
	struct st_scan *s = w->scan;
	struct st_segment g = {.table = l->table,
	    .start = l->start,
	    .end = l->end,
	    .n_slots = s->m->n_shards ? 1 : s->m->n_slots};
	uint16_t *slots;

	arena_reset(s->row);
	g.slots = slots = NEW_N(s->row, uint16_t, g.n_slots);
	for (uint32_t i = 0; i < g.n_slots; i++)
		slots[i] = s->m->n_shards ? CL_RANGE_ALL : s->m->slots[i].slot;
	return read_rows(w, rows_to_fill(l), &g) ? st_segments_add(w->job, &g)
						 : NULL;
}

/* ---- vectors ---- */

/* Returns NULL if a row is malformed, which reading that row then reports. */
static const struct ex_vector *
decode_column(struct walk *w, struct arena *a, const struct cl_column *c)
{
	const struct st_segment *g = w->segment;
	struct arena *scratch = w->scan->row;
	const struct ex_reader *reader =
	    ex_reader_new(scratch, w->scan->table, &c->id, 1, NULL);
	struct val *vals = NEW_N(scratch, struct val, g->n);
	bool has_bytes = val_has_bytes(c->type);

	for (uint32_t i = 0; i < g->n; i++) {
		struct val *v = &vals[i];

		if (ex_reader_read(reader, scratch,
			str_skip(st_segment_key(g, i), CL_KEY_PREFIX),
			st_segment_value(g, i), v))
			return NULL;
		/* Sums are faster over numbers that lie side by side. */
		if (has_bytes && !v->null &&
		    (c->type == EX_NUMERIC ||
			(uintptr_t)v->u.s.p - (uintptr_t)g->bytes >=
			    g->offsets[2 * g->n]))
			v->u.s = arena_str(a, v->u.s);
		if (arena_bytes(a) > 2 * SEGMENT_BYTES)
			return NULL;
	}
	return ex_vector_new(a, c->type, vals, g->n);
}

static const struct ex_vector *
vector_of(struct walk *w, const struct cl_column *c)
{
	const struct st_segment_part *found;
	struct st_segment_part *made;
	struct arena *a;
	struct buf name;

	arena_reset(w->scan->row);
	buf_init(&name, w->scan->row);
	buf_le32(&name, c->id);
	buf_le32(&name, c->type);
	buf_str(&name, c->missing);
	found = st_segment_part(w->segment, buf_view(&name));
	if (found)
		return found->data;
	/* A few rows are cheaper to decode than a whole column. */
	if (w->n_batch * SKIMMED_PER_ROW < w->segment->n ||
	    world_mono_us(w->scan->node->world) >=
		w->slice->until_us + ST_SCAN_SLICE_US ||
	    !st_segment_has_room(w->job, w->segment))
		return NULL;
	a = arena_new(NULL, "column vector");
	made = NEW(a, struct st_segment_part);
	made->arena = a;
	made->name = arena_str(a, buf_view(&name));
	made->data = decode_column(w, a, c);
	st_segment_attach(w->job, w->segment, made);
	return made->data;
}

/* Returns whether there are vectors of all columns that expressions read. */
static bool
find_vectors(struct walk *w)
{
	const struct st_scan *s = w->scan;

	if (s->check_types || w->segment->has_large)
		return false;
	for (uint32_t i = 0; i < s->wanted.n; i++) {
		if (!s->wanted.types[i])
			continue;
		w->columns[i] = vector_of(
		    w, cl_table_column_id(s->table, s->wanted.ids[i]));
		if (!w->columns[i])
			return false;
	}
	return true;
}

/* ---- changed keys ---- */

static bool
is_after_snapshot(const struct st_scan *s, struct str row)
{
	struct cl_row_head h;

	return s->differs && cl_row_head(row, &h) && h.stamp > s->as_of.stamp;
}

/* Reads the newest version. Only a cursor tells the slot of a stored key. */
static bool
read_change(struct walk *w, struct st_segment_change *x)
{
	struct kv *kv = st_view_below(w->kv);
	struct str k, v;
	bool found;

	if (!w->cursor)
		w->cursor = kv_open(kv, KV_ROWS);
	found =
	    kv_seek(w->cursor, x->key, &k, &v) && cl_key_cmp(k, x->key) == 0;
	x->key = found ? k : x->key;
	x->value = found ? v : STR_NONE;
	/* An empty row is malformed, and must not pass for an absent one. */
	if (!kv_failed(kv) && (!found || v.len))
		st_segment_learn(w->job, w->segment, x->key, x->value);
	return found;
}

static void
take_change(struct walk *w)
{
	struct st_scan *s = w->scan;
	struct st_segment_change x = *w->changes++;
	struct str pk = str_skip(x.key, CL_KEY_PREFIX);

	w->n_changes--;
	if (s->n_among && !cl_ranges_have(s->among, s->n_among, pk))
		return;
	if (x.known ? !x.value.len : !read_change(w, &x))
		return;
	if (!st_scan_asks_for(s, cl_key_slot_of(x.key)))
		return;
	if (is_after_snapshot(s, x.value) && !mutate("change_past_snapshot")) {
		if (!kv_get(w->kv, KV_ROWS, x.key, &x.value))
			return;
	} else if (x.known && st_scan_is_tombstone(x.value)) {
		return;
	}
	st_scan_take(s, w->kv, x.key, x.value);
	w->ended = st_scan_slice_ends(w->slice, ++*w->looked);
	if (w->ended)
		st_scan_stand_at(s, 0, x.key);
}

/* Returns how many changes precede a primary key. */
static uint32_t
changes_below(const struct st_segment_lookup *l, struct str pk)
{
	uint32_t low = 0, high = l->n_changes;

	while (low < high) {
		uint32_t at = low + (high - low) / 2;

		if (str_cmp(str_skip(l->changes[at].key, CL_KEY_PREFIX), pk) <
		    0)
			low = at + 1;
		else
			high = at;
	}
	return low;
}

/* Returns the end of the ascending rows[from..n) that precede the next change.
 */
static uint32_t
before_change(
    const struct walk *w, const uint16_t *rows, uint32_t from, uint32_t n)
{
	if (!w->n_changes || from == n)
		return n;
	for (n -= from; n > 1; n -= n / 2)
		from += rows[from + n / 2 - 1] < w->changes->at ? n / 2 : 0;
	return from + (rows[from] < w->changes->at);
}

/* ---- batches ---- */

static inline void
prefetch(const struct st_segment *g, uint32_t row)
{
	__builtin_prefetch(st_segment_key(g, row).p);
	__builtin_prefetch(st_segment_key(g, row).p + 64);
}

/* Whether the selected rows go straight into groups. */
static bool
only_groups(const struct walk *w)
{
	const struct st_scan *s = w->scan;
	const struct ex_program *p = s->program;
	uint32_t plain;

	if (!p || p->kind != EX_PROGRAM_GROUP || s->join || s->sides ||
	    (s->filter && !ex_filter_is_simple(s->filter)))
		return false;
	plain = ex_program_plain_from(p, w->segment->start);
	return (plain == p->n_plain ||
		   str_cmp(p->plain[plain], w->segment->end) >= 0) &&
	       ex_groups_take_batches(st_scan_program_groups(s));
}

static struct err *
group_selected(void *arg)
{
	struct walk *w = arg;
	struct st_scan *s = w->scan;
	struct ex_ctx ctx = {.arena = s->row, .env = s->env};

	while (w->taken < w->stop && !w->ended) {
		struct ex_selection some = {w->columns,
		    w->selected.rows + w->taken, w->stop - w->taken};

		some.n = some.n < EX_BATCH_ROWS ? some.n : EX_BATCH_ROWS;
		arena_reset(s->row);
		TRY(ex_groups_add_batch(
		    st_scan_program_groups(s), &ctx, &some));
		w->taken += some.n;
		*w->looked += some.n;
		s->scanned += some.n;
		s->at.returned += some.n;
		s->full |= st_scan_program_is_full(s);
		w->ended = s->full || (some.n == EX_BATCH_ROWS &&
					  world_mono_us(s->node->world) >=
					      w->slice->until_us);
	}
	return NULL;
}

static struct err *
take_selected(void *arg)
{
	struct walk *w = arg;
	struct st_scan *s = w->scan;
	bool tests = s->filter && !ex_filter_is_simple(s->filter), yes = true;
	uint32_t width = tests || s->program ? s->wanted.n : 0;
	struct ex_ctx ctx = {
	    .arena = s->row, .env = s->env, .row = s->vals, .n_row = width};

	while (w->taken < w->stop && !w->ended) {
		uint32_t row = w->selected.rows[w->taken++];
		struct str key = st_segment_key(w->segment, row);
		struct st_scan_found f = {key,
		    str_of(key.p + CL_KEY_PREFIX, key.len - CL_KEY_PREFIX),
		    st_segment_value(w->segment, row)};

		arena_reset(s->row);
		s->scanned++;
		if (w->taken + PREFETCH_ROWS < w->selected.n &&
		    (tests || !s->program))
			prefetch(w->segment,
			    w->selected.rows[w->taken + PREFETCH_ROWS]);
		for (uint32_t i = 0; i < width; i++)
			if (w->columns[i])
				ex_vector_get(w->columns[i], row, &s->vals[i]);
		if (tests)
			TRY(ex_filter_test_rest(s->filter, &ctx, &yes));
		if (yes)
			TRY(st_scan_accept(s, w->kv, &f));
		st_scan_check_full(s);
		w->ended = st_scan_slice_ends(w->slice, ++*w->looked);
	}
	return NULL;
}

/* Takes batch[from..done), and returns how far it has come. */
static uint32_t
take_by_vectors(struct walk *w, uint32_t from, uint32_t done)
{
	struct st_scan *s = w->scan;
	uint32_t first, skimmed;
	struct err *e = NULL;

	/* Changes have replaced these rows. */
	while (w->stop < w->selected.n &&
	       w->selected.rows[w->stop] < w->batch[from])
		w->stop++;
	first = w->taken = w->stop;
	w->stop = before_change(w, w->selected.rows, first, w->selected.n);
	if (first == w->stop ||
	    ((s->m->flags & (CL_SCAN_COUNT | CL_SCAN_DIGEST)) ==
		    CL_SCAN_COUNT &&
		!s->m->limit &&
		(!s->filter || ex_filter_is_simple(s->filter)))) {
		s->count += w->stop - first;
		s->at.returned += w->stop - first;
	} else if (s->reader && !s->join) {
		/* One guard saves each evaluation its own. */
		e = ex_guarded(s->row, s->env,
		    only_groups(w) ? group_selected : take_selected, w);
	} else {
		e = take_selected(w);
	}
	if (e)
		s->err = err_copy(s->job, e);
	while (w->ended && w->batch[done - 1] > w->selected.rows[w->taken - 1])
		done--;
	skimmed = done - from - (w->taken - first);
	s->scanned += skimmed;
	s->skimmed += skimmed - skimmed / SKIMMED_PER_ROW;
	*w->looked += skimmed / SKIMMED_PER_ROW;
	st_scan_check_full(s);
	return done;
}

/* Takes the batch's rows from that one to the next change, and returns how far
 * it has come. */
static uint32_t
take_unchanged(struct walk *w, uint32_t from, bool by_vectors)
{
	const struct st_segment *g = w->segment;
	struct st_scan *s = w->scan;
	uint32_t end = before_change(w, w->batch, from, w->n_batch);
	uint32_t done = by_vectors ? take_by_vectors(w, from, end) : from;

	for (; done < end && !w->ended; done++) {
		st_scan_take(s, w->kv, st_segment_key(g, w->batch[done]),
		    st_segment_value(g, w->batch[done]));
		w->ended = st_scan_slice_ends(w->slice, ++*w->looked);
	}
	metric_add(M_NODE_ROWS_CACHED, done - from);
	w->ended |= st_scan_page_ends(s);
	if (w->ended)
		st_scan_stand_at(s, 0, st_segment_key(g, w->batch[done - 1]));
	return done;
}

/* Simple conjuncts cannot fail, so they may test rows that have been replaced.
 */
static void
select_rows(struct walk *w)
{
	w->stop = 0;
	w->selected.n = w->n_batch;
	memcpy(w->selected.rows, w->batch, w->n_batch * sizeof *w->batch);
	if (w->scan->filter)
		ex_filter_select(w->scan->filter, w->scan->row, &w->selected);
}

static void
take_batch(struct walk *w)
{
	struct st_scan *s = w->scan;
	uint32_t done = 0;
	bool by_vectors;

	if (!w->n_batch)
		return;
	by_vectors = find_vectors(w);
	if (by_vectors)
		select_rows(w);
	while (done < w->n_batch && !w->ended) {
		if (w->n_changes && w->changes->at <= w->batch[done]) {
			done += w->changes->replaces &&
				w->changes->at == w->batch[done];
			take_change(w);
		} else {
			done = take_unchanged(w, done, by_vectors);
		}
	}
	if (!w->ended &&
	    (*w->looked >= w->slice->rows_max ||
		(done >= BATCH_FEW &&
		    world_mono_us(s->node->world) >= w->slice->until_us))) {
		w->ended = true;
		st_scan_stand_at(
		    s, 0, st_segment_key(w->segment, w->batch[done - 1]));
	}
	w->n_batch = 0;
	if (w->batch_max < ST_SEGMENT_ROWS)
		w->batch_max *= 2;
}

static void
add_rows(struct walk *w, uint32_t from, uint32_t to)
{
	while (from < to && !w->ended) {
		uint32_t n = w->n_batch, stop = from + w->batch_max - n;
		uint16_t *batch = w->batch;

		stop = stop < to ? stop : to;
		for (; w->foreign && from < stop; from++) {
			batch[n] = (uint16_t)from;
			n += st_scan_asks_for(w->scan,
			    cl_key_slot_of(st_segment_key(w->segment, from)));
		}
		while (from < stop)
			batch[n++] = (uint16_t)from++;
		w->n_batch = n;
		if (n == w->batch_max)
			take_batch(w);
	}
}

static void
take_segment(struct walk *w)
{
	const struct st_segment *g = w->segment;
	const struct st_scan *s = w->scan;
	struct arena *a = w->slice->arena;
	uint32_t first = st_segment_search(g, w->at);
	uint32_t end = st_segment_search(g, w->end);

	if (!w->batch) {
		w->batch =
		    arena_alloc_raw(a, 2 * ST_SEGMENT_ROWS * sizeof *w->batch);
		w->columns =
		    NEW_N(a, const struct ex_vector *, s->wanted.n + 1);
		w->selected.columns = w->columns;
		w->selected.rows = w->batch + ST_SEGMENT_ROWS;
	}
	if (!s->n_among)
		add_rows(w, first, end);
	for (uint32_t i = cl_ranges_at(s->among, s->n_among, w->at);
	     i < s->n_among && first < end && !w->ended; i++) {
		const struct cl_key_range *r = &s->among[i];
		uint32_t from = st_segment_search(g, r->start);
		uint32_t to = r->end.len ? st_segment_search(g, r->end) : end;

		add_rows(w, from > first ? from : first, to < end ? to : end);
		first = to > first ? to : first;
	}
	take_batch(w);
	while (w->n_changes && !w->ended)
		take_change(w);
}

/* ---- the walk ---- */

/* Whether the segment was filled for all slots that the scan asks for. One
 * of an ordered table has all stored rows within its bounds. */
static bool
has_slots(struct walk *w, const struct st_segment *g)
{
	const struct cl_scan *m = w->scan->m;

	if (m->n_shards)
		return true;
	w->foreign = g->n_slots != m->n_slots;
	for (uint32_t i = 0; i < m->n_slots && !w->foreign; i++)
		w->foreign = g->slots[i] != m->slots[i].slot;
	for (uint32_t i = 0; w->foreign && i < m->n_slots; i++) {
		struct cl_span asked = cl_range_span(m->slots[i].slot);
		uint32_t k = 0;

		while (k < g->n_slots &&
		       !cl_span_covers(cl_range_span(g->slots[k]), asked))
			k++;
		if (k == g->n_slots && !mutate("segment_of_other_slots"))
			return false;
	}
	return true;
}

/* A new segment would be of no use to a snapshot that precedes a change. */
static bool
wants_refill(const struct walk *w, const struct st_segment_lookup *l)
{
	for (uint32_t i = 0; l->worn && i < l->n_changes; i++)
		if (l->changes[i].known &&
		    is_after_snapshot(w->scan, l->changes[i].value))
			return false;
	return l->worn && l->fill_rows && !w->foreign;
}

/* A new segment stays within a shard, since other nodes read its neighbors. */
static void
look_up(const struct walk *w, struct st_segment_lookup *l)
{
	const struct st_scan *s = w->scan;
	struct cl_key_range shard = {STR_NONE, STR_NONE};

	if (s->n_owned && l->would_fill) {
		const struct cl_shards *m = cl_shards_of(s->catalog, l->table);

		shard = cl_shard_keys(m, cl_shard_at(m, l->pk));
		l->begins_shard = str_eq(shard.start, l->pk);
	}
	st_segments_find(w->job, w->slice->arena, l);
	if (!l->segment && shard.end.len && str_cmp(shard.end, l->end) < 0)
		l->end = shard.end;
}

/* Sets w->segment for the keys from w->at on, and returns where that ends. */
static struct str
find_segment(struct walk *w)
{
	const struct st_scan *s = w->scan;
	struct st_segment_lookup l = {.table = s->m->table,
	    .pk = w->at,
	    .now_us = s->slice_us,
	    .would_fill = would_fill(w)};
	const struct st_segment *g;

	look_up(w, &l);
	g = l.segment;
	w->n_changes = 0;
	if (!g || !has_slots(w, g) || wants_refill(w, &l)) {
		/* An earlier slice has had its chance to fill the range. */
		g = l.fill_rows && str_eq(l.start, w->at) ? fill(w, &l) : NULL;
		st_segment_release(l.segment);
		w->foreign = false;
		if (g)
			l.end = arena_str(w->slice->arena, g->end);
	} else if (l.n_changes) {
		uint32_t passed = changes_below(&l, w->at);

		w->changes = l.changes + passed;
		w->n_changes = changes_below(&l, w->end) - passed;
	}
	if (g && s->differs && g->newest > s->as_of.stamp) {
		st_segment_release(g);
		g = NULL;
	}
	w->segment = g;
	return l.end;
}

static void
take_by_cursor(struct walk *w, struct str end)
{
	struct st_scan *s = w->scan;
	const struct cl_scan *whole = s->m;
	struct cl_scan part = *whole;

	part.start = w->at;
	if (str_cmp(end, w->end) < 0)
		part.end = end;
	s->m = &part;
	w->ended = !st_scan_walk_cursor(w->kv, w->slice, w->looked);
	s->m = whole;
}

/* Moves w->at to a key that is wanted; false if none is left. */
static bool
has_keys(struct walk *w)
{
	const struct st_scan *s = w->scan;
	uint32_t i = cl_ranges_at(s->among, s->n_among, w->at);

	if (s->n_among && i == s->n_among)
		return false;
	if (s->n_among && str_cmp(s->among[i].start, w->at) > 0)
		w->at = s->among[i].start;
	return str_cmp(w->at, w->end) < 0;
}

bool
st_scan_walk_keys(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	const struct cl_scan *m = s->m;
	struct walk w = {.scan = s,
	    .slice = sl,
	    .kv = kv,
	    .job = &st_view_below(kv)->cached,
	    .looked = looked,
	    .at = m->start,
	    .end = CL_CHUNKS_FROM,
	    .batch_max = may_stop_early(s) || sl->rows_max < BATCH_FEW
			     ? BATCH_FEW
			     : ST_SEGMENT_ROWS};

	if (!w.job->cache || !s->ranged || !s->table || s->index || s->series ||
	    s->on_trial || m->skip ||
	    m->flags & (CL_SCAN_REVERSE | CL_SCAN_VERSIONS))
		return st_scan_walk_cursor(kv, sl, looked);
	if (m->end.len && str_cmp(m->end, w.end) < 0)
		w.end = m->end;
	if (s->at.begun && str_cmp(s->at.key, w.at) >= 0)
		w.at = cl_key_after(sl->arena, s->at.key);
	while (!w.ended && has_keys(&w) && !kv_failed(kv)) {
		struct str end = find_segment(&w);

		if (w.segment) {
			s->tombstones = 0;
			s->cached = true;
			take_segment(&w);
			st_segment_release(w.segment);
		} else {
			take_by_cursor(&w, end);
		}
		w.at = end;
	}
	if (w.cursor)
		kv_close(w.cursor);
	return !w.ended;
}
