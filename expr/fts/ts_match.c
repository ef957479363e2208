/* Whether a query matches. Outside phrases an operand is only present or
 * absent. Inside one, each subtree yields the positions at which it matches. */

#include "base/guard.h"
#include "base/order.h"
#include "expr/fts/fts_int.h"

void
ex_ts_matcher_init(
    struct ts_matcher *m, const struct ex_ctx *ctx, struct str query)
{
	struct ts_query q = ex_ts_query(ctx->arena, query);
	uint32_t phrase_from = UINT32_MAX;

	*m = (struct ts_matcher){.effort.ctx = ctx,
	    .query = q,
	    .in_phrase = NEW_N(ctx->arena, bool, q.n + 1),
	    .stack = NEW_N(ctx->arena, struct ts_hits, q.n / 2 + 1)};
	for (uint32_t i = q.n; i--;) {
		m->in_phrase[i] = i >= phrase_from;
		if (!m->in_phrase[i] && q.nodes[i].kind == TS_PHRASE)
			phrase_from = i + 1 - q.nodes[i].size;
	}
	if (phrase_from != UINT32_MAX)
		m->scratch = arena_new(ctx->arena, "phrase positions");
}

static void
negate(struct ts_hits *h)
{
	if (h->truth == TS_UNKNOWN)
		return;
	h->negated = !h->negated;
	h->truth = h->n || h->negated ? TS_YES : TS_NO;
}

/* The union or intersection of two sets of positions, either of which may be
 * the complement of its list. Each list is first moved by its shift. */
static struct ts_hits
merge(struct arena *a, bool either, const struct ts_hits *l, uint32_t l_shift,
    const struct ts_hits *r, uint32_t r_shift)
{
	uint32_t *at =
	    arena_alloc_raw(a, ((size_t)l->n + r->n + 1) * sizeof *at);
	struct ts_hits h = {.at = at,
	    .negated =
		either ? l->negated || r->negated : l->negated && r->negated};

	for (uint32_t i = 0, j = 0; i < l->n || j < r->n;) {
		uint64_t x =
		    i < l->n ? (uint64_t)l->at[i] + l_shift : UINT64_MAX;
		uint64_t y =
		    j < r->n ? (uint64_t)r->at[j] + r_shift : UINT64_MAX;
		bool in_l = (x <= y) != l->negated,
		     in_r = (y <= x) != r->negated;

		if ((either ? in_l || in_r : in_l && in_r) != h.negated)
			at[h.n++] = (uint32_t)(x < y ? x : y);
		i += x <= y;
		j += y <= x;
	}
	h.truth = h.n || h.negated ? TS_YES : TS_NO;
	return h;
}

static struct ts_hits
join_positions(struct arena *a, const struct ts_node *op, struct ts_hits l,
    struct ts_hits r)
{
	bool either = op->kind == TS_OR;
	uint32_t width;
	struct ts_hits h;

	if (either ? !l.truth && !r.truth : !l.truth || !r.truth)
		return (struct ts_hits){.truth = TS_NO};
	if (l.truth == TS_UNKNOWN || r.truth == TS_UNKNOWN)
		return (struct ts_hits){.truth = TS_UNKNOWN};
	l.width = l.truth ? l.width : 0;
	r.width = r.truth ? r.width : 0;
	if (op->kind == TS_PHRASE) {
		width = l.width + op->distance + r.width;
		h = merge(a, false, &l, width - l.width, &r, 0);
	} else {
		/* Operands of different widths start at the same word. */
		width = l.width > r.width ? l.width : r.width;
		h = merge(a, either, &l, width - l.width, &r, width - r.width);
	}
	h.width = width;
	return h;
}

/* Applies node i to the stack, and returns the new top. With `positions`, an
 * operand outside a phrase gets its positions too. */
static inline struct ts_hits *
step(struct ts_matcher *m, uint32_t i, struct ts_hits *top, bool positions)
{
	const struct ts_node *node = &m->query.nodes[i];

	if (node->kind == TS_WORD) {
		top += i > 0;
		*top = (struct ts_hits){.truth = TS_NO};
		m->find(m, i, positions || m->in_phrase[i], top);
	} else if (node->kind == TS_NOT && m->in_phrase[i]) {
		negate(top);
	} else if (node->kind == TS_NOT) {
		top->truth = top->truth ? TS_NO : TS_YES;
	} else if (node->kind == TS_PHRASE || m->in_phrase[i]) {
		top--;
		*top = join_positions(m->scratch, node, top[0], top[1]);
		if (!m->in_phrase[i] && top->truth == TS_UNKNOWN)
			top->truth = TS_NO;
	} else {
		top--;
		if ((node->kind == TS_OR) == (top[1].truth == TS_YES))
			top->truth = top[1].truth;
	}
	return top;
}

static struct err *
ex_ts_test(struct ts_matcher *m, bool *out)
{
	struct ts_hits *top = m->stack;

	top->truth = TS_NO;
	for (uint32_t i = 0; i < m->query.n; i++) {
		top = step(m, i, top, false);
		TRY(ts_spend(&m->effort, 4 + top->n));
	}
	*out = top->truth == TS_YES;
	if (m->scratch)
		arena_reset(m->scratch);
	return NULL;
}

/* ---- a tsvector ---- */

uint32_t
ex_ts_range(
    const struct ts_vector *v, const struct ts_node *operand, uint32_t *from)
{
	uint32_t to = *from = ex_ts_seek(v, operand->word);

	if (!operand->prefix)
		return to + (to < v->n &&
				str_eq(v->lexemes[to].word, operand->word));
	while (to < v->n && str_has_prefix(v->lexemes[to].word, operand->word))
		to++;
	return to;
}

static void
find_in_vector(
    struct ts_matcher *m, uint32_t node, bool positions, struct ts_hits *out)
{
	const struct ts_node *operand = &m->query.nodes[node];
	const struct ts_vector *v = m->arg;
	uint32_t from, to = ex_ts_range(v, operand, &from);
	uint32_t *at = NULL, n = 0, cap = 0;

	m->effort.steps += to - from;
	for (uint32_t i = from; i < to; i++) {
		const struct ts_lexeme *l = &v->lexemes[i];

		/* A stripped lexeme has every weight. */
		if (!l->n) {
			out->truth = positions ? TS_UNKNOWN : TS_YES;
			return;
		}
		for (uint32_t j = 0; j < l->n; j++) {
			if (!ts_weight_fits(operand, ts_position_at(l, j)))
				continue;
			out->truth = TS_YES;
			if (!positions)
				return;
			at = arena_more(m->scratch, at, n, &cap, sizeof *at);
			at[n++] = TS_POSITION(ts_position_at(l, j));
		}
	}
	if (n && to - from > 1)
		guard_sort(at, n, sizeof *at, order_u32);
	for (uint32_t i = 0; i < n; i++)
		if (!out->n || at[i] != at[out->n - 1])
			at[out->n++] = at[i];
	out->at = at;
}

struct err *
ex_ts_match(
    const struct ex_ctx *ctx, struct str vector, struct str query, bool *out)
{
	struct ts_vector v = ex_ts_vector(ctx->arena, vector);
	struct ts_matcher m;
	struct err *e;

	ex_ts_matcher_init(&m, ctx, query);
	m.find = find_in_vector;
	m.arg = &v;
	e = ex_ts_test(&m, out);
	arena_free(m.scratch);
	return e;
}

/* ---- a span of words ---- */

struct span {
	const struct ts_occurrences *operands;
	uint32_t first, last;
};

void
ex_ts_occurs(struct arena *a, struct ts_occurrences *o, uint32_t index,
    uint32_t position)
{
	o->index = arena_more(a, o->index, o->n, &o->index_cap, sizeof index);
	o->position =
	    arena_more(a, o->position, o->n, &o->position_cap, sizeof position);
	o->index[o->n] = index;
	o->position[o->n++] = position;
}

uint32_t
ex_ts_count_below(const uint32_t *keys, uint32_t n, uint32_t key)
{
	return order_rank(&key, keys, n, sizeof *keys, order_u32);
}

static void
find_in_span(
    struct ts_matcher *m, uint32_t node, bool positions, struct ts_hits *out)
{
	const struct span *s = m->arg;
	const struct ts_occurrences *o = &s->operands[node];
	uint32_t from = ex_ts_count_below(o->index, o->n, s->first);
	uint32_t to = ex_ts_count_below(o->index, o->n, s->last + 1);
	uint32_t *at;

	out->truth = from < to ? TS_YES : TS_NO;
	if (!positions || !out->truth)
		return;
	out->at = at = arena_alloc_raw(m->scratch, (to - from) * sizeof *at);
	for (uint32_t i = from; i < to; i++)
		if (!out->n || o->position[i] != at[out->n - 1])
			at[out->n++] = o->position[i];
}

struct err *
ex_ts_test_span(struct ts_matcher *m, const struct ts_occurrences *operands,
    uint32_t first, uint32_t last, bool *out)
{
	struct span s = {operands, first, last};
	struct err *e;

	m->find = find_in_span;
	m->arg = &s;
	e = ex_ts_test(m, out);
	m->arg = NULL;
	return e;
}

/* ---- the places of a match ---- */

static struct err *
both_places(struct ts_matcher *m, struct ts_places *l, struct ts_places r)
{
	for (uint32_t i = 0; i < r.n; i++) {
		l->sets = arena_more(
		    m->scratch, l->sets, l->n, &l->cap, sizeof *l->sets);
		l->sets[l->n++] = r.sets[i];
	}
	return ts_spend(&m->effort, r.n * sizeof *r.sets);
}

/* (a & b) | c needs a position of a or c, and one of b or c. */
static struct err *
either_places(struct ts_matcher *m, struct ts_places *l, struct ts_places r)
{
	size_t n = (size_t)l->n * r.n;
	struct ts_hits *sets;

	if (!n)
		return both_places(m, l, r);
	TRY(ex_room(m->effort.ctx, n * sizeof *sets));
	sets = NEW_N(m->scratch, struct ts_hits, n);
	for (size_t i = 0; i < n; i++) {
		const struct ts_hits *x = &l->sets[i / r.n],
				     *y = &r.sets[i % r.n];

		sets[i] = merge(m->scratch, true, x, 0, y, 0);
		sets[i].width = x->width > y->width ? x->width : y->width;
		TRY(ts_spend(&m->effort, 4 + sets[i].n));
	}
	*l = (struct ts_places){sets, (uint32_t)n, (uint32_t)n};
	return NULL;
}

/* `places` has an entry for each one of the matcher's stack. */
static struct err *
locate(struct ts_matcher *m, struct ts_places *places)
{
	struct ts_hits *top = m->stack;

	for (uint32_t i = 0; i < m->query.n; i++) {
		const struct ts_node *node = &m->query.nodes[i];
		struct ts_places *p;

		top = step(m, i, top, true);
		p = places + (top - m->stack);
		TRY(ts_spend(&m->effort, 4 + top->n));
		if (m->in_phrase[i] || top->truth != TS_YES ||
		    node->kind == TS_NOT)
			*p = (struct ts_places){0};
		else if (node->kind == TS_AND)
			TRY(both_places(m, p, p[1]));
		else if (node->kind == TS_OR)
			TRY(either_places(m, p, p[1]));
		else
			*p = (struct ts_places){
			    arena_dup(m->scratch, top, sizeof *top),
			    !top->negated, 1};
	}
	return NULL;
}

struct err *
ex_ts_locate(struct ts_matcher *m, const struct ts_occurrences *operands,
    struct ts_places *out)
{
	struct arena *a = m->effort.ctx->arena, *scratch = m->scratch;
	struct ts_places *places =
	    NEW_N(a, struct ts_places, m->query.n / 2 + 1);
	struct span all = {operands, 0, UINT32_MAX - 1};
	struct err *e;

	m->find = find_in_span;
	m->arg = &all;
	m->scratch = a;
	e = locate(m, places);
	m->scratch = scratch;
	m->arg = NULL;
	*out = *places;
	return e;
}
