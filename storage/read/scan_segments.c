#include "storage/read/scan_segments.h"

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/chunk.h"
#include "cluster/shards.h"

#define FILL_STEPS (8 * ST_SEGMENT_ROWS)

static enum kv_file
file_of(const struct st_segment_walk *w)
{
	return w->head.len ? KV_INDEX : KV_ROWS;
}

/* ---- filling ---- */

/* A scan between bounds has to prove long first. */
static bool
would_fill(const struct st_segment_walk *w)
{
	const struct st_scan *s = w->scan;

	return !s->listed && !st_scan_may_stop_early(s) &&
	       (s->at.begun || !s->bounded) &&
	       world_mono_us(s->node->world) < w->slice->until_us;
}

static bool
step(
    struct st_gap_walk *gaps, bool from_tombstone, struct str *k, struct str *v)
{
	enum st_gap_step step = from_tombstone
				    ? st_gap_walk_pass(gaps, gaps->stored, k, v)
				    : ST_GAP_STEP;

	return step == ST_GAP_MOVED ||
	       (step != ST_GAP_ENDED && kv_next(gaps->stored, k, v));
}

/* Reads the newest rows from g->start on, and lowers g->end if they do not all
 * fit. Returns false if the range is not to be cached. */
static bool
read_rows(struct st_segment_walk *w, uint32_t rows_max, struct st_segment *g)
{
	struct st_scan *s = w->scan;
	struct kv *kv = st_view_below(w->kv);
	struct kv_cur *c = kv_open(kv, file_of(w));
	uint32_t *offsets = NEW_N(s->row, uint32_t, 2 * rows_max + 1);
	struct st_gap_walk gaps = st_scan_gap_walk(s, kv, c);
	uint32_t steps = 0;
	struct buf from, bytes;
	struct cl_row_head h = {.stamp = 0};
	bool sound = true, deleted = false, is_rows = file_of(w) == KV_ROWS;
	struct str k, v;

	buf_init(&from, s->row);
	cl_key_prefix(&from, g->table, st_scan_walk_slot(s, 0));
	buf_str(&from, g->start);
	buf_init(&bytes, s->row);
	for (bool more = kv_seek(c, buf_view(&from), &k, &v);
	     more && sound && st_scan_same_walk(s, k, buf_view(&from)) &&
	     str_cmp(str_skip(k, CL_KEY_PREFIX), g->end) < 0;
	     more = step(&gaps, deleted, &k, &v)) {
		if (g->n == rows_max || bytes.len >= ST_SEGMENT_BYTES ||
		    ++steps > FILL_STEPS) {
			g->end = arena_str(s->row, str_skip(k, CL_KEY_PREFIX));
			break;
		}
		deleted = is_rows && st_scan_is_tombstone(v);
		if (!st_scan_asks_for(s, cl_key_slot_of(k)))
			continue;
		sound = !is_rows || cl_row_head(v, &h);
		g->newest = h.stamp > g->newest ? h.stamp : g->newest;
		g->has_large |= h.flags & CL_ROW_LARGE;
		if (deleted)
			continue;
		buf_str(&bytes, k);
		offsets[2 * g->n + 1] = (uint32_t)bytes.len;
		buf_str(&bytes, v);
		offsets[2 * ++g->n] = (uint32_t)bytes.len;
	}
	st_gap_walk_end(&gaps);
	kv_close(c);
	if (!mutate("segment_omits_gap_stamp"))
		g->newest = cl_stamp_max(g->newest, gaps.skipped);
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
	return rows > l->fill_rows ||
		       old->offsets[2 * old->n] >= ST_SEGMENT_BYTES
		   ? old->n / 2 + 1
		   : l->fill_rows;
}

static const struct st_segment *
fill(struct st_segment_walk *w, const struct st_segment_lookup *l)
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

/* ---- changed keys ---- */

bool
st_scan_is_after_snapshot(const struct st_scan *s, struct str row)
{
	struct cl_row_head h;

	return s->differs && cl_row_head(row, &h) && h.stamp > s->as_of.stamp;
}

/* Only a cursor tells the slot of a stored key. */
bool
st_segment_walk_change(struct st_segment_walk *w, struct st_segment_change *x)
{
	struct kv *kv = st_view_below(w->kv);
	struct str k, v;
	bool found;

	if (!w->cursor)
		w->cursor = kv_open(kv, file_of(w));
	found =
	    kv_seek(w->cursor, x->key, &k, &v) && cl_key_cmp(k, x->key) == 0;
	x->key = found ? k : x->key;
	x->value = found ? v : STR_NONE;
	/* An empty row is malformed, and must not pass for an absent one. */
	if (!kv_failed(kv) && (!found || v.len))
		st_segment_learn(w->job, w->segment, x->key, x->value);
	return found;
}

/* Returns how many changes precede a primary key. */
static uint32_t
changes_below(const struct st_segment_lookup *l, struct str pk)
{
	uint32_t at;

	BISECT(at, l->n_changes,
	    str_cmp(str_skip(l->changes[at].key, CL_KEY_PREFIX), pk) < 0);
	return at;
}

/* ---- the walk ---- */

/* Whether the segment was filled for all slots that the scan asks for. One
 * of an ordered table has all stored rows within its bounds. */
static bool
has_slots(struct st_segment_walk *w, const struct st_segment *g)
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
wants_refill(const struct st_segment_walk *w, const struct st_segment_lookup *l)
{
	for (uint32_t i = 0; l->worn && i < l->n_changes; i++)
		if (l->changes[i].known && file_of(w) == KV_ROWS &&
		    st_scan_is_after_snapshot(w->scan, l->changes[i].value))
			return false;
	return l->worn && l->fill_rows && !w->foreign;
}

/* A new segment stays within a shard, since other nodes read its neighbors. */
static void
look_up(const struct st_segment_walk *w, struct st_segment_lookup *l)
{
	const struct st_scan *s = w->scan;
	struct cl_key_range shard = {STR_NONE, STR_NONE};

	if (s->n_owned && l->would_fill) {
		const struct cl_shards *m =
		    cl_shards_of(s->catalog, s->m->table);
		struct str pk = str_skip(w->at, w->head.len);

		shard = cl_shard_keys(m, cl_shard_at(m, pk));
		l->begins_shard = str_eq(shard.start, pk);
	}
	st_segments_find(w->job, w->slice->arena, l);
	if (l->segment)
		return;
	shard.end =
	    st_segment_walk_key(w, shard.end.len ? shard.end : CL_CHUNKS_FROM);
	if (str_cmp(shard.end, l->end) < 0)
		l->end = shard.end;
}

struct str
st_segment_walk_find(struct st_segment_walk *w)
{
	const struct st_scan *s = w->scan;
	struct st_segment_lookup l = {.table = w->id,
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

bool
st_segment_walk_has_keys(struct st_segment_walk *w)
{
	const struct st_scan *s = w->scan;
	struct str pk = str_skip(w->at, w->head.len);
	uint32_t i = cl_ranges_at(s->among, s->n_among, pk);

	if (s->n_among && i == s->n_among)
		return false;
	if (s->n_among && str_cmp(s->among[i].start, pk) > 0)
		w->at = st_segment_walk_key(w, s->among[i].start);
	return str_cmp(w->at, w->end) < 0;
}

struct str
st_segment_walk_key(const struct st_segment_walk *w, struct str pk)
{
	struct buf b;

	if (!w->head.len)
		return pk;
	buf_init(&b, w->slice->arena);
	buf_str(&b, w->head);
	buf_str(&b, pk);
	return buf_view(&b);
}

struct st_segment_walk
st_segment_walk_open(
    struct kv *kv, struct st_scan_slice *sl, const struct cl_index *index)
{
	struct st_scan *s = sl->scan;
	struct str from = s->m->start, to = CL_CHUNKS_FROM;
	struct st_segment_walk w = {.scan = s,
	    .slice = sl,
	    .kv = kv,
	    .job = &st_view_below(kv)->cached,
	    .id = index ? index->id : s->m->table,
	    .head = index ? CL_CODE_HEAD : STR_NONE};

	if (s->m->end.len && str_cmp(s->m->end, to) < 0)
		to = s->m->end;
	if (s->at.begun && str_cmp(s->at.key, from) >= 0)
		from = cl_key_after(sl->arena, s->at.key);
	w.at = st_segment_walk_key(&w, from);
	w.end = st_segment_walk_key(&w, to);
	return w;
}

void
st_segment_walk_close(struct st_segment_walk *w)
{
	if (w->cursor)
		kv_close(w->cursor);
}
