/* An unordered scan by primary key that visits only the candidates of a term
 * query. Each slice lists those of its keys at one moment, so a row that
 * matches all the time is found once, however its terms change.
 *
 * Under a TOP program that orders by a search score, the entries give a row's
 * score, and the row is read only if the program could keep it. If the filter
 * is that search alone, rows wait in a batch, where later ones may beat them.
 */
#include <math.h>

#include "base/mutate.h"
#include "expr/pushdown/top.h"
#include "storage/engine/prefetch.h"
#include "storage/read/scan_postings.h"

/* Lists with more entries are not made again for each slice. */
#define LISTED_OFTEN    1000u
#define KEYS_MAX        (1u << 18)
#define BATCH_ROWS      512u
#define BATCH_LIMIT_MAX 128u /* of the program */
#define KEY_BYTES       (16u << 20)

/* ---- the request ---- */

static void
find_score(struct st_scan *s, struct st_scan_terms *t)
{
	const struct expr *columns[CL_INDEX_COLUMNS_MAX] = {NULL};
	const struct cl_index *index = t->index;
	const struct ex_program *p = s->program;
	const struct ex_search *score, *match;
	struct expr *filter;

	if (!p || p->kind != EX_PROGRAM_TOP || !p->keys[0].order.desc ||
	    p->ties == EX_TIES_DENSE || !ex_index_is_search(index))
		return;
	for (uint32_t i = 0; i < index->n_columns; i++)
		for (uint32_t k = 0; k < s->wanted.n; k++)
			if (s->wanted.ids[k] == index->columns[i].column)
				columns[i] = ex_column(
				    s->arena, k, s->wanted.types[k], -1);
	score = ex_inverted_search(
	    s->arena, index, columns, p->keys[0].e, EX_FN_SEARCH_SCORE);
	if (!score || score->has_phrases || !score->has_statistics)
		return;
	for (uint32_t i = 0; i < score->n_leaves; i++)
		if (score->leaves[i].prefix &&
		    score->leaves[i].term.len > EX_TERM_KEPT)
			return;
	t->score = score;
	if (!s->filter || p->limit > BATCH_LIMIT_MAX ||
	    ex_decode(s->arena, s->m->filter, &filter))
		return;
	match = ex_inverted_search(
	    s->arena, index, columns, filter, EX_FN_SEARCH_MATCH);
	t->decided = match && ex_search_same(match, score);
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
	if (s->m->flags & (CL_SCAN_REVERSE | CL_SCAN_VERSIONS) ||
	    (counts && (s->program || s->filter || s->listed ||
			   s->m->flags & CL_SCAN_ORDERED)))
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
	if (t->request.query.op == EX_TERM_NEAREST &&
	    !st_scan_nearest_open(s, t))
		return NULL;
	t->current = ex_inverted_is_current(s->arena, def);
	find_score(s, t);
	t->rows_walk = NEW(s->arena, uint32_t);
	only->index = index;
	s->terms = t;
	s->candidates = only;
	s->n_candidates = 1;
	return NULL;
}

/* ---- ranking from entries ---- */

struct waiting {
	struct str key;
	double score;
};

struct ranking {
	const struct ex_search *score; /* NULL: every candidate is read */
	struct st_cursor **leaves;
	struct ex_search_hit *hits;
	bool full;    /* the program has as many rows as it keeps */
	double least; /* then: the lowest score among them */
	/* With terms->decided: */
	struct waiting *batch;
	uint32_t n_batch;
	double *best; /* the highest scores of this slice, falling */
	uint32_t n_best;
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
	if (r->score && p->slice->scan->terms->decided) {
		r->batch = NEW_N(a, struct waiting, BATCH_ROWS);
		r->best = NEW_N(a, double, BATCH_LIMIT_MAX + 1);
	}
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

/* Returns false if the current row does not match. Its score is infinite if the
 * entries do not tell. */
static bool
rank_row(struct ranking *r, struct st_postings *p, double *score)
{
	*score = INFINITY;
	if (st_postings_has(p, p->always) ||
	    (st_postings_has(p, p->changed) &&
		!mutate("ranked_by_newer_entry")))
		return true;
	for (uint32_t i = 0; i < r->score->n_leaves; i++)
		r->hits[i] = hit_of(p, r->leaves[i]);
	return ex_search_rank(r->score, r->hits, NULL, score);
}

/* Of equal rows the program keeps the earlier, unless further keys decide. */
static bool
loses_to(const struct st_scan *s, double score, double earlier)
{
	return s->program->n_keys == 1 ? score <= earlier : score < earlier;
}

/* ---- candidates ---- */

static void
take_row(struct kv *kv, struct st_scan *s, struct ranking *r, struct str key)
{
	struct str row;

	if (!kv_get(kv, KV_ROWS, key, &row))
		return;
	st_scan_take(s, kv, key, row);
	note_least(r, s);
}

/* A full page does not end this: rows were left out in favor of these. */
static void
take_batch(struct kv *kv, struct st_scan *s, struct ranking *r)
{
	for (uint32_t i = 0; i < r->n_batch && !s->err && !s->mismatch; i++)
		if (r->n_best < s->program->limit ||
		    r->batch[i].score >= r->best[r->n_best - 1])
			take_row(kv, s, r, r->batch[i].key);
	r->n_batch = 0;
}

static void
add_to_batch(struct st_postings *p, struct ranking *r, double score)
{
	const struct st_scan *s = p->slice->scan;
	uint32_t limit = s->program->limit, at = r->n_best;

	if (at == limit && loses_to(s, score, r->best[at - 1]))
		return;
	r->batch[r->n_batch++] = (struct waiting){
	    arena_str(p->slice->arena, buf_view(&p->key)), score};
	if (isinf(score))
		return;
	for (; at && r->best[at - 1] < score; at--)
		r->best[at] = r->best[at - 1];
	r->best[at] = score;
	r->n_best += r->n_best < limit;
}

static void
offer_row(struct kv *kv, struct st_postings *p, struct ranking *r)
{
	struct st_scan *s = p->slice->scan;
	double score = INFINITY;
	bool matches = !(r->full || r->batch) || rank_row(r, p, &score);

	if (r->full && loses_to(s, score, r->least))
		return;
	if (!r->batch)
		take_row(kv, s, r, buf_view(&p->key));
	else if (matches)
		add_to_batch(p, r, score);
}

static bool
take_candidates(
    struct kv *kv, struct st_postings *p, struct ranking *r, uint64_t *looked)
{
	struct st_scan *s = p->slice->scan;
	enum st_postings_step step;

	while ((step = st_postings_next(p)) != ST_POSTINGS_END) {
		if (step == ST_POSTINGS_FOUND)
			offer_row(kv, p, r);
		if (st_scan_slice_ends(p->slice, ++*looked) ||
		    r->n_batch == BATCH_ROWS) {
			st_scan_stand_at(s, s->at.slot, buf_view(&p->key));
			break;
		}
	}
	take_batch(kv, s, r);
	return step == ST_POSTINGS_END;
}

/* Only the rows of a list are prefetched. */
static bool
wants_list(struct kv *kv, const struct st_postings *p)
{
	return p->listed > LISTED_OFTEN || kv_is_disk_bound(st_view_below(kv));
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
void
st_scan_restart_clock(struct st_scan_slice *sl)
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
	if (s->terms->request.query.op == EX_TERM_NEAREST)
		return st_scan_nearest(kv, sl, looked);
	usable = st_postings_open(&p, kv, sl, &s->terms->request.query);
	if (usable)
		ranking_open(&r, &p);
	if (st_postings_need_thread(&p)) {
		done = false;
	} else if (!usable) {
		s->at.by_rows = true;
	} else if (r.score || !wants_list(kv, &p)) {
		st_scan_restart_clock(sl);
		if (sl->rows_max < p.listed)
			sl->rows_max = p.listed;
		done = take_candidates(kv, &p, &r, looked);
	} else if (list_candidates(&p)) {
		st_scan_restart_clock(sl);
		done = st_scan_list_take(kv, sl, NULL, looked);
	}
	st_postings_close(&p);
	*looked += p.listed;
	return done;
}
