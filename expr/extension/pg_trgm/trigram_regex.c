/* Approximates a regular expression by a few LIKE patterns. In them, a blank is
 * anything that separates words, and % replaces whatever has too many forms. */
#include "expr/extension/pg_trgm/trigram.h"
#include "expr/text/are_int.h"
#include "expr/text/text_int.h"

#define REGEX_BYTES_MAX 1024u
#define SET_CHARS_MAX   4u

static struct ex_like_patterns
patterns_new(struct arena *a, uint32_t n)
{
	struct ex_like_patterns out = {NEW_N(a, struct buf, n + 1), n};

	for (uint32_t i = 0; i < n; i++)
		buf_init(&out.list[i], a);
	return out;
}

static struct ex_like_patterns
only(struct arena *a, const char *pattern)
{
	struct ex_like_patterns out = patterns_new(a, 1);

	buf_str(out.list, str_c(pattern));
	return out;
}

/* Returns each of x followed by each of y. It may change x. */
static struct ex_like_patterns
product(struct arena *a, struct ex_like_patterns x, struct ex_like_patterns y)
{
	struct ex_like_patterns out;

	if (x.n * y.n > EX_TRGM_PATTERNS_MAX)
		y = only(a, "%");
	out = y.n == 1 ? x : patterns_new(a, x.n * y.n);
	for (uint32_t i = 0; i < out.n; i++) {
		if (y.n > 1)
			buf_str(&out.list[i], buf_view(&x.list[i / y.n]));
		buf_str(&out.list[i], buf_view(&y.list[i % y.n]));
	}
	return out;
}

static struct ex_like_patterns
either(struct arena *a, struct ex_like_patterns x, struct ex_like_patterns y)
{
	struct ex_like_patterns out;

	if (x.n + y.n > EX_TRGM_PATTERNS_MAX)
		return only(a, "%");
	if (x.n == 1 && y.n == 1 && str_eq(buf_view(x.list), buf_view(y.list)))
		return x;
	out = patterns_new(a, x.n + y.n);
	for (uint32_t i = 0; i < out.n; i++)
		out.list[i] = i < x.n ? x.list[i] : y.list[i - x.n];
	return out;
}

static struct ex_like_patterns
of_char(const struct are_program *p, uint32_t c)
{
	struct ex_like_patterns out = patterns_new(p->arena, 1);

	ex_char_put(out.list, ex_trigram_char(c));
	return out;
}

static struct ex_like_patterns
of_set(const struct are_program *p, const struct are_set *s)
{
	const unsigned blanks = 1u << ARE_SPACE | 1u << ARE_BLANK;
	struct ex_like_patterns out = {.n = 0};
	uint32_t chars = 0;

	if (s->negated || s->complements || s->classes & ~blanks)
		return only(p->arena, "%");
	if (s->classes || !s->n)
		out = only(p->arena, " ");
	for (uint32_t i = 0; i < s->n; i++)
		for (uint32_t c = s->intervals[i].first;
		     c <= s->intervals[i].last; c++) {
			uint32_t small = ex_are_lower(c, p->flags);

			if (small != c && ex_are_set_has(s, small, p->flags) &&
			    ex_trigram_char(small) == ex_trigram_char(c))
				continue;
			if (++chars > SET_CHARS_MAX)
				return only(p->arena, "%");
			out = either(p->arena, out, of_char(p, c));
		}
	return out;
}

/* The parser limits the depth. */
static struct ex_like_patterns
of_node(const struct are_program *p, const struct are_node *n)
{
	struct ex_like_patterns out = {.n = 0};
	struct arena *a = p->arena;

	switch (n->kind) {
	case ARE_CHAR:
		return of_char(p, n->value);
	case ARE_SET:
		return of_set(p, n->set);
	case ARE_ANCHOR:
		/* The word boundaries of \m and \M are not those of trigrams.
		 */
		return only(a, n->value <= ARE_LINE_END ? " " : "");
	case ARE_LOOK:
		return only(a, "");
	case ARE_SEQUENCE:
	case ARE_GROUP:
		out = only(a, "");
		for (uint32_t i = 0; i < n->n; i++)
			out = product(a, out, of_node(p, n->children[i]));
		return out;
	case ARE_CHOICE:
		for (uint32_t i = 0; i < n->n; i++)
			out = either(a, out, of_node(p, n->children[i]));
		return out;
	case ARE_REPEAT:
		if (!n->min && n->max != 1)
			return only(a, "%");
		out = of_node(p, n->children[0]);
		return n->min ? product(a, out, only(a, n->max > 1 ? "%" : ""))
			      : either(a, out, only(a, ""));
	default:
		return only(a, "%");
	}
}

struct ex_like_patterns
ex_regex_patterns(struct arena *a, struct str regex, unsigned flags)
{
	struct are_program p = {.arena = a, .flags = flags};

	if (regex.len > REGEX_BYTES_MAX || ex_are_parse(&p, regex))
		return only(a, "%");
	return product(
	    a, product(a, only(a, "%"), of_node(&p, p.root)), only(a, "%"));
}
