/* An unordered scan by primary key that visits only the candidates of a term
 * query. Each slice lists those of its keys at one moment, so a row that
 * matches all the time is found once, however its terms change.
 *
 * Under a TOP program that orders by a search score, the entries give a row's
 * score, and the row is read only if the program could keep it. The program
 * sees the rows that it would have kept anyway, in the same order. */
#include "base/mutate.h"
#include "expr/pushdown/top.h"
#include "storage/read/scan_postings.h"

/* Lists with more entries are not made again for each slice. */
#define LISTED_OFTEN 1000u
#define KEYS_MAX     (1u << 18)
#define KEY_BYTES    (16u << 20)

/* ---- the request ---- */

static const struct ex_search *
score_of(struct st_scan *s, const struct cl_index *index)
{
	const struct expr *columns[CL_INDEX_COLUMNS_MAX] = {NULL};
	const struct ex_program *p = s->program;
	const struct ex_search *score;

	if (!p || p->kind != EX_PROGRAM_TOP || !p->keys[0].order.desc ||
	    !ex_index_is_search(index))
		return NULL;
	for (uint32_t i = 0; i < index->n_columns; i++)
		for (uint32_t k = 0; k < s->wanted.n; k++)
			if (s->wanted.ids[k] == index->columns[i].column)
				columns[i] = ex_column(
				    s->arena, k, s->wanted.types[k], -1);
	score = ex_inverted_search(
	    s->arena, index, columns, p->keys[0].e, EX_FN_SEARCH_SCORE);
	if (!score || score->has_phrases || !score->has_statistics)
		return NULL;
	for (uint32_t i = 0; i < score->n_leaves; i++)
		if (score->leaves[i].prefix &&
		    score->leaves[i].term.len > EX_TERM_KEPT)
			return NULL;
	return score;
}

struct err *
st_scan_terms_open(struct st_scan *s, uint32_t index, struct str request)
{
	struct st_scan_terms *t = NEW(s->arena, struct st_scan_terms);
	const struct cl_index *def = cl_catalog_index(s->catalog, index);
	struct cl_index_range *only = NEW(s->arena, struct cl_index_range);
	bool counts;

	TRY(ex_term_request_decode(s->arena, request, &t->request));
	counts = t->request.kind != EX_TERM_CANDIDATES;
	if (s->m->flags &
		(CL_SCAN_ORDERED | CL_SCAN_REVERSE | CL_SCAN_VERSIONS) ||
	    (counts &&
		(s->program || s->filter || s->n_among || s->m->start.len)))
		return st_scan_malformed(
		    s->arena, "a term query does not fit the scan");
	if (!def || !s->table || def->table != s->m->table || !def->inverted ||
	    def->state == CL_INDEX_FAILED ||
	    (counts && !ex_index_is_search(def)))
		return !counts ? NULL
			       : ERR(s->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				     "the storage node has no search index %u",
				     index);
	t->index = def;
	t->current = ex_inverted_is_current(s->arena, def);
	t->score = score_of(s, def);
	t->rows_walk = NEW(s->arena, uint32_t);
	only->index = index;
	s->terms = t;
	s->candidates = only;
	s->n_candidates = 1;
	return NULL;
}

/* ---- ranking from entries ---- */

struct ranking {
	const struct ex_search *score; /* NULL: every candidate is read */
	struct st_cursor **leaves;
	struct ex_search_hit *hits;
	bool full;    /* the program has as many rows as it keeps */
	double least; /* then: the lowest score among them */
};

static void
note_least(struct ranking *r, const struct st_scan *s)
{
	const struct val *last =
	    r->score ? ex_top_last_key(st_scan_program_top(s)) : NULL;

	r->full = last && !last->null;
	r->least = r->full ? last->u.d : 0;
}

static void
ranking_open(struct ranking *r, struct st_postings *p)
{
	const struct ex_search *score = p->slice->scan->terms->score;
	struct arena *a = p->slice->arena;

	*r = (struct ranking){.score = NULL};
	if (!score)
		return;
	r->leaves = NEW_N(a, struct st_cursor *, score->n_leaves + 1);
	r->hits = NEW_N(a, struct ex_search_hit, score->n_leaves + 1);
	for (uint32_t i = 0; i < score->n_leaves; i++) {
		const struct ex_search_leaf *l = &score->leaves[i];

		r->leaves[i] = st_postings_leaf(
		    p, &(struct ex_term_query){
			   l->prefix ? EX_TERM_PREFIX : EX_TERM_IS,
			   score->fields[l->field].column, .term = l->term});
	}
	r->score = p->overflowed ? NULL : score;
	note_least(r, p->slice->scan);
}

static struct ex_search_hit
hit_of(struct st_postings *p, struct st_cursor *leaf)
{
	struct ex_search_hit hit = {0, 0};
	struct cur c;

	if (!st_postings_has(p, leaf))
		return hit;
	if (leaf->op == EX_TERM_PREFIX)
		return (struct ex_search_hit){1, 1};
	c = cur_of(leaf->value);
	(void)cur_u8(&c);
	hit.count = (uint32_t)cur_varint(&c);
	hit.length = (uint32_t)cur_varint(&c);
	return hit;
}

/* Of equal rows the program keeps the earlier, unless further keys decide. */
static bool
cannot_win(struct ranking *r, struct st_postings *p)
{
	double score;

	if (!r->full || st_postings_has(p, p->always) ||
	    (st_postings_has(p, p->changed) &&
		!mutate("ranked_by_newer_entry")))
		return false;
	for (uint32_t i = 0; i < r->score->n_leaves; i++)
		r->hits[i] = hit_of(p, r->leaves[i]);
	(void)ex_search_rank(r->score, r->hits, NULL, &score);
	return score < r->least ||
	       (score <= r->least && p->slice->scan->program->n_keys == 1);
}

/* ---- candidates ---- */

static bool
take_candidates(
    struct kv *kv, struct st_postings *p, struct ranking *r, uint64_t *looked)
{
	struct st_scan *s = p->slice->scan;
	enum st_postings_step step;
	struct str row;

	while ((step = st_postings_next(p)) != ST_POSTINGS_END) {
		struct str key = buf_view(&p->key);

		if (step == ST_POSTINGS_FOUND && !cannot_win(r, p) &&
		    kv_get(kv, KV_ROWS, key, &row)) {
			st_scan_take(s, kv, key, row);
			note_least(r, s);
		}
		if (st_scan_slice_ends(p->slice, ++*looked)) {
			st_scan_stand_at(s, s->at.slot, key);
			return false;
		}
	}
	return true;
}

/* Makes a key list for several slices. Returns false if that is empty and the
 * walk is not done. */
static bool
list_candidates(struct st_postings *p)
{
	struct st_scan *s = p->slice->scan;
	uint64_t steps_max = s->pooled ? KEYS_MAX : p->listed + LISTED_OFTEN;
	enum st_postings_step step = ST_POSTINGS_PASSED;

	st_scan_list_begin(s, UINT32_MAX);
	for (uint64_t steps = 0;
	     steps < steps_max && arena_bytes(s->list->arena) < KEY_BYTES &&
	     (step = st_postings_next(p)) != ST_POSTINGS_END;
	     steps += 1 + p->n_leaves / 16) {
		struct str key = buf_view(&p->key);

		if (step == ST_POSTINGS_FOUND)
			(void)st_scan_list_offer(s, cl_key_slot_of(key),
			    str_skip(key, CL_KEY_PREFIX));
	}
	s->list->partial = step != ST_POSTINGS_END;
	if (s->list->n || !s->list->partial)
		return true;
	st_scan_stand_at(s, s->at.slot, buf_view(&p->key));
	return false;
}

/* A slice works at least as long as its lists took. */
static void
restart_clock(struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;

	if (!s->pooled)
		return;
	sl->begun_us = s->slice_us = world_mono_us(s->node->world);
	sl->until_us = sl->begun_us + ST_SCAN_SLICE_US;
}

bool
st_scan_by_terms(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	struct st_postings p;
	struct ranking r = {.score = NULL};
	bool usable, done = false;

	if (s->terms->request.kind != EX_TERM_CANDIDATES)
		return st_scan_statistics(kv, sl, looked);
	if (st_scan_list_goes_on(s))
		return st_scan_list_take(kv, sl, NULL, looked);
	if (!s->ranged && !st_scan_slot_rows(sl, kv, s->at.slot))
		return true;
	usable = st_postings_open(&p, kv, sl, &s->terms->request.query);
	if (usable)
		ranking_open(&r, &p);
	if (st_postings_need_thread(&p)) {
		done = false;
	} else if (!usable) {
		s->at.by_rows = true;
	} else if (r.score || p.listed <= LISTED_OFTEN) {
		restart_clock(sl);
		if (sl->rows_max < p.listed)
			sl->rows_max = p.listed;
		done = take_candidates(kv, &p, &r, looked);
	} else if (list_candidates(&p)) {
		restart_clock(sl);
		done = st_scan_list_take(kv, sl, NULL, looked);
	}
	st_postings_close(&p);
	*looked += p.listed;
	return done;
}
