/* Counts what ranking needs: the rows and lengths of a search index, or the
 * rows that have each of some terms. Each slice adds a row of counts to the
 * page, for exactly the keys that it has passed.
 *
 * The counts come from the entries. Rows that have changed since the snapshot
 * are analyzed, and so are all rows where the index is of no use. */
#include "cluster/shard_walk.h"
#include "storage/read/scan_postings.h"

struct tally {
	struct st_scan_slice *slice;
	struct kv *kv;
	uint64_t *counts;
	uint32_t n;
};

static void
add_row(struct tally *t, struct str key, struct str row)
{
	struct st_scan *s = t->slice->scan;
	struct ex_postings p;
	struct err *e;

	s->scanned++;
	arena_reset(s->row);
	e = st_terms_of_row(
	    t->kv, s->row, s->table, s->terms->index, key, row, &p);
	if (e)
		s->err = err_copy(s->job, e);
	else
		ex_postings_tally(
		    s->row, &p, &s->terms->request, t->counts, t->n);
}

static void
add_changed_row(struct tally *t, struct str key)
{
	struct str row;

	if (kv_get(t->kv, KV_ROWS, key, &row))
		add_row(t, key, row);
}

static bool
count_rows(struct tally *t, uint64_t *looked)
{
	struct st_scan *s = t->slice->scan;
	struct st_scan_range r = {.slot = s->at.slot};

	st_scan_range_open(
	    t->kv, t->slice, &r, s->at.begun ? &s->at.key : NULL, true);
	while (r.live) {
		if (st_scan_asks_for(s, cl_key_slot_of(r.key)))
			add_row(t, r.key, r.value);
		if (st_scan_slice_ends(t->slice, ++*looked)) {
			st_scan_stand_at(s, r.slot, r.key);
			break;
		}
		st_scan_range_next(s, &r);
	}
	kv_close(r.cur);
	return !r.live;
}

static bool
count_postings(struct tally *t, struct st_postings *p, uint64_t *looked)
{
	struct st_scan *s = t->slice->scan;
	enum st_postings_step step;

	if (t->slice->rows_max < ST_SCAN_STEPS_MAX)
		t->slice->rows_max = ST_SCAN_STEPS_MAX;
	t->slice->until_us = world_mono_us(s->node->world) + ST_SCAN_SLICE_US;
	while ((step = st_postings_next(p)) != ST_POSTINGS_END) {
		if (step == ST_POSTINGS_FOUND && st_postings_has(p, p->changed))
			add_changed_row(t, buf_view(&p->key));
		else if (step == ST_POSTINGS_FOUND)
			for (uint32_t i = 0; i < t->n; i++)
				t->counts[i] +=
				    st_postings_has(p, p->query->args[i]);
		if (st_scan_slice_ends(t->slice, ++*looked)) {
			st_scan_stand_at(s, s->at.slot, buf_view(&p->key));
			return false;
		}
	}
	return true;
}

static struct str
entry_key(struct buf *b, const struct st_scan *s, uint16_t slot, uint8_t kind,
    struct str rest)
{
	b->len = 0;
	cl_key_prefix(b, s->terms->index->id, slot);
	buf_u8(b, kind);
	buf_str(b, rest);
	return buf_view(b);
}

static void
sum_shards(struct st_postings *p, struct st_terms_sums *sums)
{
	const struct st_scan *s = p->slice->scan;

	for (uint32_t i = 0; i < s->m->n_shards; i++) {
		arena_reset(s->row);
		st_terms_sums_of(p->kv, s->row, s->terms->index,
		    cl_shard_ref_keys(&s->m->shards[i]), sums);
	}
}

static void
sum_slots(struct st_postings *p, struct st_terms_sums *sums)
{
	const struct st_scan *s = p->slice->scan;
	struct kv_cur *c = kv_open(p->kv, KV_INDEX);
	struct str k, v, first;
	struct buf b;

	buf_init(&b, p->slice->arena);
	first = entry_key(
	    &b, s, st_scan_walk_slot(s, s->at.slot), ST_TERMS_SUMS, STR_NONE);
	for (bool more = kv_seek(c, first, &k, &v);
	     more && st_scan_same_walk(s, k, first); more = kv_next(c, &k, &v))
		if (st_scan_asks_for(s, cl_key_slot_of(k)))
			st_terms_sums_add(sums, v, 1);
	kv_close(c);
}

static bool
count_totals(struct tally *t, struct st_postings *p)
{
	struct st_scan *s = t->slice->scan;
	struct st_terms_sums sums = {{0}};
	struct str k, v;
	struct buf b;

	buf_init(&b, t->slice->arena);
	(s->m->n_shards ? sum_shards : sum_slots)(p, &sums);
	while (!s->err && st_postings_next(p) != ST_POSTINGS_END) {
		k = buf_view(&p->key);
		if (!st_postings_has(p, p->changed))
			continue;
		if (kv_get(p->kv, KV_INDEX,
			entry_key(&b, s, cl_key_slot_of(k), ST_TERMS_ROW,
			    str_skip(k, CL_KEY_PREFIX)),
			&v))
			st_terms_sums_add(&sums, v, -1);
		add_changed_row(t, k);
	}
	for (uint32_t i = 0; i < t->n; i++)
		t->counts[i] += sums.n[i];
	return true;
}

static void
add_counts(const struct tally *t)
{
	struct st_scan *s = t->slice->scan;
	uint64_t any = 0;
	struct buf b;

	buf_init(&b, s->row);
	for (uint32_t i = 0; i < t->n; i++) {
		buf_varint(&b, t->counts[i]);
		any |= t->counts[i];
	}
	if (any)
		st_scan_add(s,
		    (struct cl_row){STR_NONE, arena_str(s->job, buf_view(&b))});
}

bool
st_scan_statistics(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	static const struct ex_term_query none = {.op = EX_TERM_NONE};
	struct st_scan *s = sl->scan;
	const struct st_scan_terms *terms = s->terms;
	bool totals = terms->request.kind == EX_TERM_TOTALS;
	struct tally t = {sl, kv,
	    .n = totals ? 1 + terms->index->n_columns
			: terms->request.query.n_args};
	struct st_postings p = {.n_leaves = 0};
	/* The sums cannot be divided at a primary key. */
	bool usable = *terms->rows_walk != s->at.slot + 1 &&
		      !(totals && (s->at.begun || s->bounded)) &&
		      st_postings_open(
			  &p, kv, sl, totals ? &none : &terms->request.query);
	bool done = false;

	t.counts = NEW_N(sl->arena, uint64_t, t.n);
	if (!s->pooled && (!usable || p.changed->n || (totals && s->n_owned))) {
		s->pooled = true; /* a row may take long to analyze */
	} else if (usable) {
		done = totals ? count_totals(&t, &p)
			      : count_postings(&t, &p, looked);
	} else {
		*terms->rows_walk = s->at.slot + 1;
		done = count_rows(&t, looked);
	}
	st_postings_close(&p);
	add_counts(&t);
	return done;
}
