/* BM25. Every score comes from ex_search_rank, in one order of operations, so
 * that it does not matter where it is computed. Only the gateway takes
 * logarithms, whose last bit may depend on the C library. */
#include <math.h>

#include "base/guard.h"
#include "expr/search/search.h"

#define K1 1.2
#define B  0.75

void
ex_search_weigh(struct ex_search *s)
{
	for (uint32_t i = 0; i < s->n_fields; i++) {
		struct ex_search_field *f = &s->fields[i];

		guard_poll();
		f->average = f->words && s->rows
				 ? (double)f->words / (double)s->rows
				 : 1;
	}
	for (uint32_t i = 0; i < s->n_leaves; i++) {
		struct ex_search_leaf *leaf = &s->leaves[i];
		double with = (double)leaf->rows;
		double without =
		    s->rows > leaf->rows ? (double)(s->rows - leaf->rows) : 0;

		leaf->weight =
		    (double)s->fields[leaf->field].boost / EX_SEARCH_BOOST_UNIT;
		if (!leaf->prefix)
			leaf->weight *= log(1 + (without + 0.5) / (with + 0.5));
	}
	s->has_statistics = true;
}

struct ranking {
	const struct ex_search *s;
	const struct ex_search_hit *hits;
	const bool *phrases;
};

static double
leaf_score(const struct ranking *r, uint32_t i)
{
	const struct ex_search_leaf *leaf = &r->s->leaves[i];
	double count = r->hits[i].count, relative;

	if (!r->s->has_statistics || leaf->prefix)
		return leaf->weight;
	relative = r->hits[i].length / r->s->fields[leaf->field].average;
	return leaf->weight * (count * (K1 + 1)) /
	       (count + K1 * (1 - B + B * relative));
}

/* Sets *score only if the subtree matches. */
static bool
rank(const struct ranking *r, uint32_t at, double *score)
{
	const struct ex_search_node *nodes = r->s->nodes, *n = &nodes[at];
	bool optional = false, found = false;
	double sum = 0;

	if (n->op == EX_SEARCH_LEAF) {
		if (!r->hits[n->operand].count)
			return false;
		*score = leaf_score(r, n->operand);
		return true;
	}
	if (!n->count || (n->op == EX_SEARCH_PHRASE && !r->phrases[at]))
		return false;
	for (uint32_t i = at + 1; i < n->end; i = nodes[i].end) {
		enum ex_search_occur occur = nodes[i].occur;
		double part = 0;
		bool matches = rank(r, i, &part);

		if (occur == (matches ? EX_SEARCH_MUST_NOT : EX_SEARCH_MUST))
			return false;
		optional |= occur == EX_SEARCH_SHOULD;
		found |= matches;
		sum += part;
	}
	if (optional && !found)
		return false;
	*score = sum;
	return true;
}

bool
ex_search_rank(const struct ex_search *s, const struct ex_search_hit *hits,
    const bool *phrases, double *score)
{
	struct ranking r = {s, hits, phrases};

	ASSERT(s->n_nodes && (phrases || !s->has_phrases));
	*score = 0;
	return rank(&r, 0, score);
}
