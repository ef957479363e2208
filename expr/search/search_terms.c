/* What a search index holds of a value, and what a query asks of the index. */

#include "base/guard.h"
#include "base/map.h"
#include "base/order.h"
#include "expr/search/analyzer.h"
#include "expr/search/search.h"

bool
ex_search_is_text(uint32_t type)
{
	return type == EX_TEXT || type == EX_VARCHAR || type == EX_BPCHAR ||
	       type == EX_NAME;
}

/* ---- values ---- */

struct counting {
	struct arena *arena;
	struct ex_terms *terms;
	struct map *places; /* term to 1 + its index in the list */
	uint32_t cap;
};

/* Up to this many distinct terms, a linear search beats a hash table. */
#define LINEAR_MAX 48u

static void
note_place(struct counting *c, uint32_t i)
{
	map_put(c->places, c->terms->list[i].bytes, (void *)(uintptr_t)(i + 1));
}

static struct ex_term *
find_term(const struct counting *c, struct str term)
{
	struct ex_term *list = c->terms->list;

	if (c->places) {
		uintptr_t place = (uintptr_t)map_get(c->places, term);

		return place ? &list[place - 1] : NULL;
	}
	for (uint32_t i = 0; i < c->terms->n; i++)
		if (list[i].bytes.p[0] == term.p[0] &&
		    str_eq(list[i].bytes, term))
			return &list[i];
	return NULL;
}

static void
count_token(const struct ex_token *t, void *arg)
{
	struct counting *c = arg;
	struct ex_terms *out = c->terms;
	struct ex_term *known = find_term(c, t->term);

	out->length++;
	if (known) {
		known->count++;
		return;
	}
	out->list =
	    arena_more(c->arena, out->list, out->n, &c->cap, sizeof *out->list);
	out->list[out->n++] = (struct ex_term){arena_str(c->arena, t->term), 1};
	if (c->places) {
		note_place(c, out->n - 1);
	} else if (out->n > LINEAR_MAX) {
		c->places = map_new(c->arena);
		for (uint32_t i = 0; i < out->n; i++)
			note_place(c, i);
	}
}

struct err *
ex_search_terms(
    struct arena *a, struct str analyzer, struct val v, struct ex_terms *out)
{
	const struct ex_analyzer *an = ex_analyzer_find(analyzer);
	struct counting c = {.arena = a, .terms = out};

	*out = (struct ex_terms){.list = NULL};
	if (!an)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "analyzer \"%.*s\" is not supported by this build",
		    STR_FMT(analyzer));
	if (v.null || !ex_search_is_text(v.type))
		return NULL;
	TRY(ex_analyze(a, an, EX_ANALYZE_TERMS, v.u.s, count_token, &c));
	if (out->n > 1)
		guard_sort(out->list, out->n, sizeof *out->list, order_str);
	return NULL;
}

/* ---- queries ---- */

static struct ex_term_query
term_query(struct arena *a, const struct ex_search *s, uint32_t at)
{
	const struct ex_search_node *n = &s->nodes[at];
	struct ex_term_query q = {.op = EX_TERM_OR};
	enum ex_search_occur needed = EX_SEARCH_SHOULD;

	if (n->op == EX_SEARCH_LEAF) {
		const struct ex_search_leaf *leaf = &s->leaves[n->operand];

		return (struct ex_term_query){
		    .op = leaf->prefix ? EX_TERM_PREFIX : EX_TERM_IS,
		    .column = s->fields[leaf->field].column,
		    .term = leaf->term};
	}
	if (!n->count)
		return (struct ex_term_query){.op = EX_TERM_NONE};
	for (uint32_t i = at + 1; i < n->end; i = s->nodes[i].end)
		if (s->nodes[i].occur == EX_SEARCH_MUST) {
			needed = EX_SEARCH_MUST;
			q.op = EX_TERM_AND;
		}
	q.args = NEW_N(a, struct ex_term_query, n->count);
	for (uint32_t i = at + 1; i < n->end; i = s->nodes[i].end) {
		struct ex_term_query arg;

		if (s->nodes[i].occur != needed)
			continue;
		arg = term_query(a, s, i);
		if (arg.op != EX_TERM_ANY)
			q.args[q.n_args++] = arg;
		else if (q.op == EX_TERM_OR)
			return arg;
	}
	if (!q.n_args)
		return (struct ex_term_query){.op = EX_TERM_ANY};
	return q.n_args == 1 ? q.args[0] : q;
}

struct ex_term_query
ex_search_term_query(struct arena *a, const struct ex_search *s)
{
	ASSERT(s->n_nodes);
	return term_query(a, s, 0);
}
