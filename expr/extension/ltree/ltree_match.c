/* The operators that test a path, or the paths of an array. */
#include <unicode/uchar.h>

#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/extension/ltree/ltree.h"
#include "expr/text/text_int.h"

/* Removes and returns the text up to the separator. *s must not be empty. */
static struct str
next_part(struct str *s, char separator)
{
	const char *end = memchr(s->p, separator, s->len);
	struct str part = str_of(s->p, end ? (size_t)(end - s->p) : s->len);

	guard_poll();
	*s = str_skip(*s, part.len + (end != NULL));
	return part;
}

struct lt_path
ex_ltree_split(struct arena *a, struct str text)
{
	struct lt_path p = {.n = 0};

	for (uint32_t cap = 0; text.len;) {
		p.labels = arena_more(a, p.labels, p.n, &cap, sizeof text);
		p.labels[p.n++] = next_part(&text, '.');
	}
	return p;
}

struct err *
ex_ltree_values(
    struct arena *a, const struct val *v, const struct val **out, uint32_t *n)
{
	*out = v;
	*n = 1;
	if (!ex_type_elem(v->type))
		return NULL;
	if (ex_array_open(*v).dims.n > 1)
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "array must be one-dimensional");
	*out = ex_array_values(a, *v, n);
	for (uint32_t i = 0; i < *n; i++)
		if ((*out)[i].null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "array must not contain nulls");
	return NULL;
}

/* ---- labels ---- */

static bool
text_matches(const struct lt_word *w, struct str wanted, struct str s)
{
	if (!w->any_case)
		return w->prefix ? str_has_prefix(s, wanted)
				 : str_eq(s, wanted);
	while (wanted.len && s.len &&
	       u_tolower((UChar32)ex_char_first(wanted)) ==
		   u_tolower((UChar32)ex_char_first(s))) {
		wanted = str_skip(wanted, ex_char_len(wanted));
		s = str_skip(s, ex_char_len(s));
	}
	return !wanted.len && (w->prefix || !s.len);
}

static bool
word_matches(const struct lt_word *w, struct str label)
{
	bool found = true;

	guard_poll();
	if (!w->by_parts)
		return text_matches(w, w->text, label);
	for (struct str rest = w->text; rest.len && found;) {
		struct str wanted = next_part(&rest, '_');

		found = !wanted.len;
		for (struct str parts = label; parts.len && !found;)
			found = text_matches(w, wanted, next_part(&parts, '_'));
	}
	return found;
}

static bool
level_matches(const struct lt_level *l, struct str label)
{
	bool found = !l->n;

	for (uint32_t i = 0; i < l->n && !found; i++)
		found = word_matches(&l->words[i], label);
	return found != l->negated;
}

/* ---- paths ---- */

/* Dynamic programming: ends[k] is whether the items so far can match exactly
 * the first k labels. Backtracking would take exponential time. */
static bool
lquery_matches(struct arena *a, const struct lt_pattern *q, struct lt_path p)
{
	bool *ends = NEW_N(a, bool, p.n + 1), *next = NEW_N(a, bool, p.n + 1);
	bool alive = ends[0] = true;

	for (uint32_t i = 0; i < q->n && alive; i++) {
		const struct lt_level *l = &q->levels[i];
		/* The latest possible start, and the matching labels before k.
		 */
		int64_t start = -1, run = 0;

		guard_poll();
		alive = false;
		for (uint32_t k = 0; k <= p.n; k++) {
			if (k >= l->low && ends[k - l->low])
				start = k - l->low;
			next[k] = k - start <= run && k - start <= l->high;
			alive |= next[k];
			run = k < p.n && level_matches(l, p.labels[k]) ? run + 1
								       : 0;
		}
		memcpy(ends, next, (p.n + 1) * sizeof *ends);
	}
	return ends[p.n];
}

static bool
ltxtquery_matches(struct arena *a, const struct lt_pattern *q, struct lt_path p)
{
	bool *holds = NEW_N(a, bool, q->n);

	for (uint32_t i = 0; i < q->n; i++) {
		const struct lt_node *n = &q->nodes[i];

		if (n->op)
			holds[i] = n->op == '!' ? !holds[i - 1]
				   : n->op == '&'
				       ? holds[n->left] && holds[i - 1]
				       : holds[n->left] || holds[i - 1];
		for (uint32_t k = 0; !n->op && k < p.n && !holds[i]; k++)
			holds[i] = word_matches(&n->word, p.labels[k]);
	}
	return holds[q->n - 1];
}

static bool
is_ancestor(struct str x, struct str y)
{
	return !x.len ||
	       (str_has_prefix(y, x) && (x.len == y.len || y.p[x.len] == '.'));
}

/* ---- calls ---- */

/* Added to the id for the operators that begin with ^, which use no index. */
#define NO_INDEX 1000u

struct patterns {
	struct str source;
	struct lt_pattern *list;
	uint32_t n;
};

/* A constant is parsed once for each call site. */
static struct err *
patterns_of(
    const struct ex_ctx *ctx, struct val v, bool constant, struct patterns *out)
{
	struct arena *a;
	struct patterns *cached = ex_site_state(ctx, sizeof *cached, &a);
	bool keep = constant && !cached->list;
	const struct val *texts;

	*out = *cached;
	if (cached->list && str_eq(cached->source, v.u.s))
		return NULL;
	TRY(ex_ltree_values(ctx->arena, &v, &texts, &out->n));
	a = keep ? a : ctx->arena;
	out->source = arena_str(a, v.u.s);
	out->list = NEW_N(a, struct lt_pattern, out->n + 1);
	for (uint32_t i = 0; i < out->n; i++)
		TRY(ex_ltree_parse(a, val_copy(a, texts[i]), &out->list[i]));
	if (keep)
		*cached = *out;
	return NULL;
}

static bool
matches_any(struct arena *a, const struct patterns *all, struct str text)
{
	struct lt_path p = ex_ltree_split(a, text);
	bool found = false;

	for (uint32_t i = 0; i < all->n && !found; i++)
		found = all->list[i].levels
			    ? lquery_matches(a, &all->list[i], p)
			    : ltxtquery_matches(a, &all->list[i], p);
	return found;
}

BODY(test_paths)
{
	uint32_t id = (ctx->call->u.func->id - LT_ID(0, 0)) % NO_INDEX;
	uint32_t test = id / 10, form = id % 10, i;
	bool right = form == LT_PATH_RIGHT || form == LT_ARRAY_RIGHT;
	struct val other = args[!right];
	struct patterns patterns = {.n = 0};
	const struct val *paths;

	TRY(ex_ltree_values(ctx->arena, &args[right], &paths, &n));
	if (test >= LT_LQUERY)
		TRY(patterns_of(ctx, other,
		    ctx->call->args[!right]->node == EX_CONST, &patterns));
	for (i = 0; i < n; i++)
		if (test == LT_ANCESTOR ? is_ancestor(paths[i].u.s, other.u.s)
		    : test == LT_DESCENDANT
			? is_ancestor(other.u.s, paths[i].u.s)
			: matches_any(ctx->arena, &patterns, paths[i].u.s))
			break;
	if (form != LT_FIRST)
		ex_set_bool(out, i < n);
	else if (i < n)
		*out = paths[i];
	return NULL;
}

#define PATH     EX_LTREE
#define PATHS    (EX_LTREE + 1)
#define LQUERIES (EX_LQUERY + 1)

/* clang-format off */
#define TESTS(X) \
	X(ANCESTOR, PATH, "@>", "ltree_isparent", PATH, PATH) \
	X(ANCESTOR, ARRAY, "@>", "_ltree_isparent", PATHS, PATH) \
	X(ANCESTOR, ARRAY_RIGHT, "<@", "_ltree_r_isparent", PATH, PATHS) \
	X(DESCENDANT, PATH, "<@", "ltree_risparent", PATH, PATH) \
	X(DESCENDANT, ARRAY, "<@", "_ltree_risparent", PATHS, PATH) \
	X(DESCENDANT, ARRAY_RIGHT, "@>", "_ltree_r_risparent", PATH, PATHS) \
	X(LQUERY, PATH, "~", "ltq_regex", PATH, EX_LQUERY) \
	X(LQUERY, PATH_RIGHT, "~", "ltq_rregex", EX_LQUERY, PATH) \
	X(LQUERY, ARRAY, "~", "_ltq_regex", PATHS, EX_LQUERY) \
	X(LQUERY, ARRAY_RIGHT, "~", "_ltq_rregex", EX_LQUERY, PATHS) \
	X(LQUERIES, PATH, "?", "lt_q_regex", PATH, LQUERIES) \
	X(LQUERIES, PATH_RIGHT, "?", "lt_q_rregex", LQUERIES, PATH) \
	X(LQUERIES, ARRAY, "?", "_lt_q_regex", PATHS, LQUERIES) \
	X(LQUERIES, ARRAY_RIGHT, "?", "_lt_q_rregex", LQUERIES, PATHS) \
	X(LTXTQUERY, PATH, "@", "ltxtq_exec", PATH, EX_LTXTQUERY) \
	X(LTXTQUERY, PATH_RIGHT, "@", "ltxtq_rexec", EX_LTXTQUERY, PATH) \
	X(LTXTQUERY, ARRAY, "@", "_ltxtq_exec", PATHS, EX_LTXTQUERY) \
	X(LTXTQUERY, ARRAY_RIGHT, "@", "_ltxtq_rexec", EX_LTXTQUERY, PATHS)
#define SEARCHES(X) \
	X(ANCESTOR, FIRST, "?@>", "_ltree_extract_isparent", PATHS, PATH) \
	X(DESCENDANT, FIRST, "?<@", "_ltree_extract_risparent", PATHS, PATH) \
	X(LQUERY, FIRST, "?~", "_ltq_extract_regex", PATHS, EX_LQUERY) \
	X(LTXTQUERY, FIRST, "?@", "_ltxtq_extract_exec", PATHS, EX_LTXTQUERY)

/* An array must have one dimension and no NULL. */
#define PROPERTIES(left, right) \
	((left) == PATH && (right) == PATH ? EX_SAFE : EX_ROBUST)
#define LINE(is, id, name, ...) \
	{FN_HEAD(id, "ltree." name, __VA_ARGS__), .properties = is, \
	    .fn = test_paths, .strict = true, .wants_call = true},
#define TEST(test, form, op, name, left, right) \
	LINE(PROPERTIES(left, right), LT_ID(LT_##test, LT_##form), name, \
	    EX_BOOL, left, right) \
	LINE(0, LT_ID(LT_##test, LT_##form) + NO_INDEX, name "_no_index", \
	    EX_BOOL, left, right)
#define SEARCH(test, form, op, name, left, right) \
	LINE(0, LT_ID(LT_##test, LT_##form), name, PATH, left, right)
#define OPERATOR(test, form, op, name, left, right) \
	{op, left, right, LT_ID(LT_##test, LT_##form)},
#define SYNONYM(test, form, op, name, left, right) \
	{"^" op, left, right, LT_ID(LT_##test, LT_##form) + NO_INDEX},
/* clang-format on */

static const struct ex_func funcs[] = {TESTS(TEST) SEARCHES(SEARCH)};
static const struct ex_op ops[] = {
    TESTS(OPERATOR) SEARCHES(OPERATOR) TESTS(SYNONYM)};
EX_AREA(ex_ltree_tests, EX_WITH(ops));
