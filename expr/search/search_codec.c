/* The compiled form of a query as bytes; search.h gives the format. */
#include "base/guard.h"
#include "expr/func.h"
#include "expr/search/analyzer.h"
#include "expr/search/search.h"

#define FORMAT 1u
/* Keeps every score finite. */
#define REAL_MAX 1e18
#define REAL_MIN 1e-18

static void
put_query(struct buf *b, const struct ex_search *s)
{
	buf_varint(b, FORMAT);
	buf_varint(b, s->form);
	buf_varint(b, s->index);
	buf_lenstr(b, s->text);
	buf_varint(b, s->n_fields);
	for (uint32_t i = 0; i < s->n_fields; i++) {
		buf_lenstr(b, s->fields[i].name);
		buf_lenstr(b, str_c(ex_analyzer_name(s->fields[i].analyzer)));
		buf_varint(b, s->fields[i].column);
		buf_varint(b, s->fields[i].boost);
	}
	buf_varint(b, s->n_leaves);
	for (uint32_t i = 0; i < s->n_leaves; i++) {
		buf_varint(b, s->leaves[i].field);
		buf_varint(b, s->leaves[i].prefix);
		buf_lenstr(b, s->leaves[i].term);
	}
	buf_varint(b, s->n_nodes);
	for (uint32_t i = 0; i < s->n_nodes; i++) {
		buf_varint(b, s->nodes[i].op);
		buf_varint(b, s->nodes[i].occur);
		buf_varint(b, s->nodes[i].count);
		buf_varint(b, s->nodes[i].operand);
	}
}

struct str
ex_search_encode(struct arena *a, const struct ex_search *s)
{
	struct buf b;

	buf_init(&b, a);
	put_query(&b, s);
	buf_varint(&b, s->has_statistics);
	for (uint32_t i = 0; s->has_statistics && i < s->n_fields; i++)
		buf_double(&b, s->fields[i].average);
	for (uint32_t i = 0; s->has_statistics && i < s->n_leaves; i++)
		buf_double(&b, s->leaves[i].weight);
	return buf_view(&b);
}

bool
ex_search_same(const struct ex_search *x, const struct ex_search *y)
{
	struct arena *a = guard_arena("search query");
	struct buf bx, by;
	bool same;

	buf_init(&bx, a);
	buf_init(&by, a);
	put_query(&bx, x);
	put_query(&by, y);
	same = str_eq(buf_view(&bx), buf_view(&by));
	arena_free(a);
	return same;
}

/* ---- decoding ---- */

static double
get_real(struct cur *c, double min)
{
	double d = cur_double(c);

	c->bad |= !(d >= min && d <= REAL_MAX);
	return d;
}

static struct str
get_text(struct cur *c)
{
	struct str s = cur_lenstr(c);

	c->bad |= s.len > EX_SEARCH_TEXT_MAX || !str_utf8(s, NULL);
	return s;
}

static struct err *
get_fields(struct arena *a, struct cur *c, struct ex_search *s)
{
	s->n_fields = cur_at_most(c, EX_SEARCH_FIELDS_MAX);
	c->bad |= !s->n_fields;
	s->fields = NEW_N(a, struct ex_search_field, s->n_fields + 1);
	for (uint32_t i = 0; i < s->n_fields; i++) {
		struct ex_search_field *f = &s->fields[i];
		struct str analyzer;

		f->name = get_text(c);
		analyzer = get_text(c);
		f->analyzer = ex_analyzer_find(analyzer);
		f->column = cur_at_most(c, EX_SEARCH_FIELDS_MAX - 1);
		f->boost = cur_at_most(c, EX_SEARCH_BOOST_MAX);
		if (cur_ok(c) && !f->analyzer)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "analyzer \"%.*s\" is not supported by this build",
			    STR_FMT(analyzer));
	}
	return NULL;
}

static void
get_leaves(struct arena *a, struct cur *c, struct ex_search *s)
{
	s->n_leaves = cur_at_most(c, EX_SEARCH_LEAVES_MAX);
	s->leaves = NEW_N(a, struct ex_search_leaf, s->n_leaves + 1);
	for (uint32_t i = 0; i < s->n_leaves; i++) {
		struct ex_search_leaf *leaf = &s->leaves[i];

		leaf->field = cur_at_most(c, s->n_fields - 1);
		leaf->prefix = cur_at_most(c, 1);
		leaf->term = cur_lenstr(c);
		c->bad |= !leaf->term.len;
	}
}

/* Whether the node at `at` may be a word of the phrase at `phrase`. */
static bool
fits_phrase(const struct ex_search *s, uint32_t phrase, uint32_t at)
{
	const struct ex_search_node *n = &s->nodes[at];
	const struct ex_search_leaf *leaf = &s->leaves[n->operand];

	if (n->op != EX_SEARCH_LEAF || n->occur != EX_SEARCH_MUST ||
	    leaf->prefix)
		return false;
	if (at == phrase + 1)
		return n->count == 0;
	return leaf->field == s->leaves[n[-1].operand].field &&
	       n->count > n[-1].count;
}

/* Checks the subtree at `at`, and sets its ends. */
static bool
link_nodes(struct ex_search *s, uint32_t at, uint32_t depth)
{
	struct ex_search_node *n = &s->nodes[at];

	if (at >= s->n_nodes || depth > EX_SEARCH_DEPTH_MAX)
		return false;
	n->end = at + 1;
	if (n->op == EX_SEARCH_LEAF)
		return n->operand < s->n_leaves;
	if (n->operand || (n->op == EX_SEARCH_PHRASE && n->count < 2))
		return false;
	s->has_phrases |= n->op == EX_SEARCH_PHRASE;
	for (uint32_t i = 0; i < n->count; i++) {
		if (!link_nodes(s, n->end, depth + 1) ||
		    (n->op == EX_SEARCH_PHRASE && !fits_phrase(s, at, n->end)))
			return false;
		n->end = s->nodes[n->end].end;
	}
	return true;
}

static void
get_nodes(struct arena *a, struct cur *c, struct ex_search *s)
{
	s->n_nodes = cur_at_most(c, EX_SEARCH_NODES_MAX);
	s->nodes = NEW_N(a, struct ex_search_node, s->n_nodes + 1);
	for (uint32_t i = 0; i < s->n_nodes; i++) {
		s->nodes[i].op = cur_at_most(c, EX_SEARCH_GROUP);
		s->nodes[i].occur = cur_at_most(c, EX_SEARCH_MUST_NOT);
		s->nodes[i].count = cur_at_most(c, EX_SEARCH_TEXT_MAX);
		s->nodes[i].operand = cur_at_most(c, EX_SEARCH_LEAVES_MAX - 1);
	}
	if (cur_ok(c) && s->n_nodes)
		c->bad = !link_nodes(s, 0, 1) || s->nodes[0].end != s->n_nodes;
}

struct err *
ex_search_decode(struct arena *a, struct str bytes, struct ex_search **out)
{
	struct ex_search *s = *out = NEW(a, struct ex_search);
	struct cur c = cur_of(bytes);
	uint32_t format = cur_at_most(&c, UINT32_MAX);

	if (cur_ok(&c) && format != FORMAT)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "format %u of compiled search queries is not supported by "
		    "this build",
		    format);
	s->form = cur_at_most(&c, EX_SEARCH_SYNTAX);
	s->index = cur_at_most(&c, UINT32_MAX);
	s->text = get_text(&c);
	TRY(get_fields(a, &c, s));
	get_leaves(a, &c, s);
	get_nodes(a, &c, s);
	s->has_statistics = cur_at_most(&c, 1);
	for (uint32_t i = 0; s->has_statistics && i < s->n_fields; i++)
		s->fields[i].average = get_real(&c, REAL_MIN);
	for (uint32_t i = 0; s->has_statistics && i < s->n_leaves; i++)
		s->leaves[i].weight = get_real(&c, 0);
	if (cur_done(&c))
		return NULL;
	return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
	    "malformed compiled search query");
}

const struct ex_search *
ex_search_of_call(struct arena *a, const struct expr *e, uint32_t func)
{
	struct ex_search *s;

	if (e->node != EX_CALL || e->u.func->id != func ||
	    e->args[0]->node != EX_CONST || e->args[0]->u.con.null ||
	    ex_search_decode(a, e->args[0]->u.con.u.s, &s))
		return NULL;
	return s->n_nodes && s->n_fields + 1 == e->n_args ? s : NULL;
}
