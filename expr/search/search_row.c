#include "expr/search/search_row.h"

#include "base/guard.h"
#include "base/order.h"

/* Occurrences that one row may keep: each takes memory. */
#define OCCURRENCES_MAX (4u << 20)
#define CHECK_EVERY     1024u

struct err *
ex_matcher_open(struct arena *a, struct str bytes, struct ex_matcher **out)
{
	struct ex_matcher *m;
	struct ex_search *s;

	TRY(ex_search_decode(a, bytes, &s));
	if (!s->n_nodes)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "search query is not compiled");
	m = NEW(a, struct ex_matcher);
	m->query = s;
	m->next = NEW_N(a, uint16_t, s->n_leaves + 1);
	for (uint32_t i = 0; i < s->n_leaves; i++) {
		uint16_t *first = &m->first[(uint8_t)s->leaves[i].term.p[0]];

		m->sieve.initials[first - m->first] = true;
		m->next[i] = *first;
		*first = (uint16_t)(i + 1);
	}
	/* Only scores depend on lengths. */
	if (s->has_statistics)
		ex_sieve_count_terms(&m->sieve);
	*out = m;
	return NULL;
}

struct ex_matching
ex_matching_begin(
    const struct ex_ctx *ctx, const struct ex_matcher *m, bool occurrences)
{
	uint32_t n = m->query->n_leaves + 1;

	return (struct ex_matching){.ctx = ctx,
	    .matcher = m,
	    .hits = NEW_N(ctx->arena, struct ex_search_hit, n),
	    .occurrences = occurrences || m->query->has_phrases
			       ? NEW_N(ctx->arena, struct ex_occurrences, n)
			       : NULL};
}

struct reading {
	struct ex_matching *m;
	uint32_t field, length;
	uint64_t kept;
};

static void
note_token(const struct ex_token *t, void *arg)
{
	struct reading *r = arg;
	const struct ex_matcher *matcher = r->m->matcher;

	r->length++;
	for (uint32_t i = matcher->first[(uint8_t)t->term.p[0]]; i--;
	     i = matcher->next[i]) {
		const struct ex_search_leaf *leaf = &matcher->query->leaves[i];
		struct ex_occurrences *o;

		if (leaf->field != r->field ||
		    !(leaf->prefix ? str_has_prefix(t->term, leaf->term)
				   : str_eq(t->term, leaf->term)))
			continue;
		r->m->hits[i].count++;
		if (!r->m->occurrences || ++r->kept > OCCURRENCES_MAX)
			continue;
		o = &r->m->occurrences[i];
		o->list = arena_more(
		    r->m->ctx->arena, o->list, o->n, &o->cap, sizeof *o->list);
		o->list[o->n++] =
		    (struct ex_occurrence){t->position, t->start, t->end};
	}
}

struct err *
ex_matching_read(struct ex_matching *m, uint32_t field, struct val v)
{
	const struct ex_search *s = m->matcher->query;
	struct arena *a = m->ctx->arena;
	struct reading r = {.m = m, .field = field};
	uint32_t first = 0;

	if (v.null)
		return NULL;
	if (!ex_search_is_text(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot search a value of type %s",
		    ex_type_format(a, v.type, -1));
	while (first < s->n_leaves && s->leaves[first].field != field)
		first++;
	if (first == s->n_leaves)
		return NULL;
	TRY(ex_analyze_sieved(a, s->fields[field].analyzer, &m->matcher->sieve,
	    v.u.s, note_token, &r, &r.length));
	if (r.kept > OCCURRENCES_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "the words of the search query occur more than %u times in "
		    "one value",
		    OCCURRENCES_MAX);
	for (uint32_t i = first; i < s->n_leaves; i++)
		if (s->leaves[i].field == field)
			m->hits[i].length = r.length;
	return NULL;
}

const struct ex_occurrence *
ex_occurrence_at(const struct ex_occurrences *o, uint32_t position)
{
	if (!o->n)
		return NULL;
	return bsearch(&position, o->list, o->n, sizeof *o->list, order_u32);
}

struct err *
ex_matching_phrase(
    struct ex_matching *m, uint32_t node, uint32_t *i, bool *found)
{
	const struct ex_search_node *phrase = &m->matcher->query->nodes[node];
	const struct ex_search_node *words = phrase + 1;
	const struct ex_occurrences *first = &m->occurrences[words->operand];

	for (*found = false; *i < first->n; ++*i) {
		uint32_t k = 1;

		guard_poll();
		if (*i % CHECK_EVERY == CHECK_EVERY - 1)
			TRY(ex_work_check(m->ctx, &m->work, "phrase search"));
		while (k < phrase->count &&
		       ex_occurrence_at(&m->occurrences[words[k].operand],
			   first->list[*i].position + words[k].count))
			k++;
		*found = k == phrase->count;
		if (*found)
			break;
	}
	return NULL;
}
