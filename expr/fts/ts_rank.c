/* ts_rank and ts_rank_cd. Applications store and compare ranks, so the mix of
 * float and double below gives PostgreSQL's results to the last bit. */
#include <math.h>
#include <stdlib.h>

#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/fts/fts_int.h"

/* The bits of the normalization argument: what the rank is divided by. */
enum {
	BY_LOG_LENGTH = 1,
	BY_LENGTH = 2,
	BY_COVER_DISTANCE = 4,
	BY_LEXEMES = 8,
	BY_LOG_LEXEMES = 16,
	BY_ITSELF_PLUS_1 = 32
};

#define PI_SQUARED_SIXTH 1.64493406685 /* the sum of all 1 / (n * n) */

struct ranking {
	float weights[4];
	struct ts_vector vector;
	struct str query;
	uint32_t normalization;
	struct ts_effort effort;
};

static struct err *
read_weights(struct arena *a, struct val array, float *weights)
{
	struct ex_array list = ex_array_open(array);
	uint32_t n;
	const struct val *w = ex_array_values(a, array, &n);

	if (list.dims.n != 1)
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "array of weight must be one-dimensional");
	if (n < 4)
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "array of weight is too short");
	for (uint32_t i = 0; i < n; i++)
		if (w[i].null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "array of weight must not contain nulls");
	for (int i = 0; i < 4; i++) {
		if (w[i].u.d > 1)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "weight out of range");
		if (w[i].u.d >= 0)
			weights[i] = (float)w[i].u.d;
	}
	return NULL;
}

static struct err *
read_arguments(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct ranking *r)
{
	*r = (struct ranking){
	    .weights = {0.1f, 0.2f, 0.4f, 1.0f}, .effort.ctx = ctx};
	if (args[0].type != EX_TSVECTOR) {
		TRY(read_weights(ctx->arena, *args++, r->weights));
		n--;
	}
	r->vector = ex_ts_vector(ctx->arena, args[0].u.s);
	r->query = args[1].u.s;
	r->normalization = n > 2 ? (uint32_t)args[2].u.i : 0;
	return NULL;
}

static double
word_count(const struct ts_vector *v)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < v->n; i++)
		n += v->lexemes[i].n ? v->lexemes[i].n : 1;
	return n;
}

/* ---- ts_rank ---- */

/* A lexeme without positions counts as one occurrence at the very end. */
static struct ts_lexeme
positioned(const struct ts_lexeme *l)
{
	static const uint8_t last[] = {
	    TS_POSITION_MAX >> 8, TS_POSITION_MAX & 255};

	return l->n ? *l : (struct ts_lexeme){l->word, 1, last};
}

static float
weight_at(const struct ranking *r, const struct ts_lexeme *l, uint32_t i)
{
	return r->weights[TS_WEIGHT(ts_position_at(l, i))];
}

/* By word; of equal words, the last in the query comes first. */
static int
operand_order(const void *x, const void *y)
{
	const struct ts_node *a = x, *b = y;
	int order = str_cmp(a->word, b->word);

	return order ? order
		     : (a->word.p < b->word.p) - (a->word.p > b->word.p);
}

/* Reduces the query's nodes to its distinct operands, in order. */
static void
keep_operands(struct ts_query *q)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < q->n; i++)
		if (q->nodes[i].kind == TS_WORD)
			q->nodes[n++] = q->nodes[i];
	guard_sort(q->nodes, n, sizeof *q->nodes, operand_order);
	q->n = 0;
	for (uint32_t i = 0; i < n; i++)
		if (!q->n || !str_eq(q->nodes[i].word, q->nodes[q->n - 1].word))
			q->nodes[q->n++] = q->nodes[i];
}

/* The n-th occurrence counts 1 / (n * n), but the heaviest counts in full. */
static float
frequency_score(const struct ranking *r, struct ts_lexeme l)
{
	float sum = 0, best = -1, best_share = 0;

	for (uint32_t i = 0; i < l.n; i++) {
		float weight = weight_at(r, &l, i);
		float share = weight / (float)((i + 1) * (i + 1));

		sum += share;
		if (weight > best) {
			best = weight;
			best_share = share;
		}
	}
	return best + sum - best_share;
}

static struct err *
rank_by_frequency(struct ranking *r, const struct ts_query *q, float *rank)
{
	*rank = 0;
	for (uint32_t i = 0; i < q->n; i++) {
		uint32_t at, to = ex_ts_range(&r->vector, &q->nodes[i], &at);

		TRY(ts_spend(&r->effort, to - at));
		for (; at < to; at++)
			*rank =
			    (float)((double)*rank +
				    (double)frequency_score(
					r, positioned(&r->vector.lexemes[at])) /
					PI_SQUARED_SIXTH);
	}
	*rank /= (float)q->n;
	return NULL;
}

static float
closeness(int distance)
{
	if (!distance || distance > 100)
		return 1e-30f;
	return (float)(1.0 / (1.005 + 0.05 * exp(distance / 1.5 - 2)));
}

/* Adds each pair of occurrences of two lexemes as an independent chance. */
static void
add_pairs(const struct ranking *r, const struct ts_lexeme *first,
    const struct ts_lexeme *second, float *rank)
{
	struct ts_lexeme x = positioned(first), y = positioned(second);

	for (uint32_t i = 0; i < x.n; i++)
		for (uint32_t j = 0; j < y.n; j++) {
			int distance =
			    abs((int)TS_POSITION(ts_position_at(&x, i)) -
				(int)TS_POSITION(ts_position_at(&y, j)));
			float chance;

			if (!distance && first->n && second->n)
				continue;
			chance =
			    sqrtf(weight_at(r, &x, i) * weight_at(r, &y, j) *
				  closeness(distance));
			*rank = *rank < 0
				    ? chance
				    : (float)(1 - (1 - (double)*rank) *
						      (1 - (double)chance));
		}
}

static struct err *
rank_by_proximity(struct ranking *r, const struct ts_query *q, float *rank)
{
	const struct ts_lexeme *lexemes = r->vector.lexemes;
	/* The last lexeme that each earlier operand found. */
	uint32_t *seen = NEW_N(r->effort.ctx->arena, uint32_t, q->n), n = 0;

	*rank = -1;
	for (uint32_t i = 0; i < q->n; i++) {
		uint32_t from,
		    to = ex_ts_range(&r->vector, &q->nodes[i], &from);

		for (uint32_t at = from; at < to; at++)
			for (uint32_t k = 0; k < n; k++) {
				add_pairs(
				    r, &lexemes[at], &lexemes[seen[k]], rank);
				TRY(ts_spend(
				    &r->effort, 1 + (size_t)lexemes[at].n *
							lexemes[seen[k]].n));
			}
		if (from < to)
			seen[n++] = to - 1;
	}
	if (*rank < 0)
		*rank = 1e-20f;
	return NULL;
}

BODY(rank)
{
	struct ranking r;
	struct ts_query q;
	enum ts_kind root;
	float v;

	TRY(read_arguments(ctx, args, n, &r));
	q = ex_ts_query(ctx->arena, r.query);
	ex_set_double(out, 0);
	if (!q.n || !r.vector.n)
		return NULL;
	root = q.nodes[q.n - 1].kind;
	keep_operands(&q);
	if ((root == TS_AND || root == TS_PHRASE) && q.n > 1)
		TRY(rank_by_proximity(&r, &q, &v));
	else
		TRY(rank_by_frequency(&r, &q, &v));
	if (r.normalization & BY_LOG_LENGTH)
		v = (float)((double)v /
			    (log(word_count(&r.vector) + 1) / log(2)));
	if (r.normalization & BY_LENGTH)
		v /= (float)word_count(&r.vector);
	if (r.normalization & BY_LEXEMES)
		v /= (float)r.vector.n;
	if (r.normalization & BY_LOG_LEXEMES)
		v = (float)((double)v / (log(r.vector.n + 1) / log(2)));
	if (r.normalization & BY_ITSELF_PLUS_1)
		v /= v + 1;
	ex_set_double(out, (double)v);
	return NULL;
}

/* ---- ts_rank_cd: cover density (Clarke, Cormack and Tudhope, 1999) ---- */

struct hit {
	uint32_t position; /* with its weight */
	uint32_t lexeme, node;
};

struct covers {
	struct ts_matcher matcher;
	struct hit
	    *words; /* the occurrences of operands, in the text's order */
	uint32_t n;
	struct ts_occurrences *operands;
};

static int
hit_order(const void *x, const void *y)
{
	const struct hit *a = x, *b = y;

	if (TS_POSITION(a->position) != TS_POSITION(b->position))
		return TS_POSITION(a->position) < TS_POSITION(b->position) ? -1
									   : 1;
	if (a->position != b->position)
		return a->position < b->position ? -1 : 1;
	return (a->lexeme > b->lexeme) - (a->lexeme < b->lexeme);
}

static struct err *
find_words(struct ranking *r, struct covers *c)
{
	struct arena *a = r->effort.ctx->arena;
	const struct ts_query *q = &c->matcher.query;
	struct hit *hits = NULL;
	uint32_t n = 0, cap = 0;

	for (uint32_t i = 0; i < q->n; i++) {
		uint32_t at = 0, to = 0;

		if (q->nodes[i].kind == TS_WORD)
			to = ex_ts_range(&r->vector, &q->nodes[i], &at);
		for (; at < to; at++) {
			const struct ts_lexeme *l = &r->vector.lexemes[at];

			for (uint32_t j = 0; j < l->n; j++) {
				if (!ts_weight_fits(
					&q->nodes[i], ts_position_at(l, j)))
					continue;
				hits =
				    arena_more(a, hits, n, &cap, sizeof *hits);
				hits[n++] =
				    (struct hit){ts_position_at(l, j), at, i};
			}
			TRY(ts_spend(&r->effort, l->n + 1));
		}
		TRY(ex_room(r->effort.ctx, n * sizeof *hits));
	}
	if (n)
		guard_sort(hits, n, sizeof *hits, hit_order);
	c->words = hits;
	c->operands = NEW_N(a, struct ts_occurrences, q->n + 1);
	for (uint32_t i = 0; i < n; i++) {
		if (!c->n || hit_order(&hits[i], &hits[c->n - 1]))
			hits[c->n++] = hits[i];
		ex_ts_occurs(a, &c->operands[hits[i].node], c->n - 1,
		    TS_POSITION(hits[i].position));
	}
	return NULL;
}

/* Finds the first shortest span of words from *first on that satisfies the
 * query. *last is c->n if there is none. */
static struct err *
next_cover(struct covers *c, uint32_t *first, uint32_t *last)
{
	bool found = false;

	for (*last = *first; *last < c->n; ++*last) {
		TRY(ex_ts_test_span(
		    &c->matcher, c->operands, *first, *last, &found));
		if (found)
			break;
	}
	for (uint32_t from = *last; found && from > *first; from--) {
		bool enough;

		TRY(ex_ts_test_span(
		    &c->matcher, c->operands, from, *last, &enough));
		if (enough) {
			*first = from;
			break;
		}
	}
	return NULL;
}

/* The harmonic mean of the cover's weights, less for each other word in it. */
static double
cover_score(const struct ranking *r, const struct hit *words, uint32_t n)
{
	int gaps = (int)n - 1;
	int others = (int)TS_POSITION(words[gaps].position) -
		     (int)TS_POSITION(words[0].position) - gaps;
	double inverses = 0;

	for (uint32_t i = 0; i < n; i++)
		inverses +=
		    1 / (double)r->weights[TS_WEIGHT(words[i].position)];
	return n / inverses / (1 + (others < 0 ? gaps / 2 : others));
}

BODY(rank_cover_density)
{
	struct ranking r;
	struct covers c = {.n = 0};
	double v = 0, nearness = 0, previous = 0;
	uint32_t count = 0;

	TRY(read_arguments(ctx, args, n, &r));
	ex_ts_matcher_init(&c.matcher, ctx, r.query);
	TRY(find_words(&r, &c));
	for (uint32_t first = 0, last;; first++, count++) {
		double middle;

		TRY(next_cover(&c, &first, &last));
		if (last >= c.n)
			break;
		v += cover_score(&r, c.words + first, last - first + 1);
		middle = (TS_POSITION(c.words[first].position) +
			     TS_POSITION(c.words[last].position)) /
			 2.0;
		if (count && middle > previous)
			nearness += 1 / (middle - previous);
		previous = middle;
	}
	arena_free(c.matcher.scratch);
	ex_set_double(out, 0);
	if (!count)
		return NULL;
	if (r.normalization & BY_LOG_LENGTH)
		v /= log(word_count(&r.vector) + 1);
	if (r.normalization & BY_LENGTH)
		v /= word_count(&r.vector);
	if (r.normalization & BY_COVER_DISTANCE && nearness > 0)
		v /= count / nearness;
	if (r.normalization & BY_LEXEMES)
		v /= r.vector.n;
	if (r.normalization & BY_LOG_LEXEMES)
		v /= log(r.vector.n + 1) / log(2);
	if (r.normalization & BY_ITSELF_PLUS_1)
		v /= v + 1;
	ex_set_double(out, (double)(float)v);
	return NULL;
}

#define FORMS(id, name, body)                                                  \
	FN(id, name, body, EX_FLOAT4, EX_FLOAT4_ARRAY, EX_TSVECTOR,            \
	    EX_TSQUERY, EX_INT4),                                              \
	    FN((id) + 1, name, body, EX_FLOAT4, EX_FLOAT4_ARRAY, EX_TSVECTOR,  \
		EX_TSQUERY),                                                   \
	    FN((id) + 2, name, body, EX_FLOAT4, EX_TSVECTOR, EX_TSQUERY,       \
		EX_INT4),                                                      \
	    FN((id) + 3, name, body, EX_FLOAT4, EX_TSVECTOR, EX_TSQUERY)
static const struct ex_func funcs[] = {
    FORMS(3703, "ts_rank", rank),
    FORMS(3707, "ts_rank_cd", rank_cover_density),
};
EX_FUNCS(ex_funcs_ts_rank);
