/* gin_trgm_ops and gist_trgm_ops.
 *
 * A term is a trigram (3 bytes) and a bucket (1), which is a hash of the next
 * character. A pattern usually knows that character, and then reads only a
 * fraction of the trigram's postings. Golden vectors are in
 * expr/t/opclass_test.c. */
#include "base/guard.h"
#include "expr/extension/pg_trgm/trigram.h"
#include "expr/inverted/request.h"
#include "expr/text/collation.h"
#include "expr/text/regexp_int.h"
#include "expr/text/text_int.h"

#define BUCKETS           4u
#define PATTERN_TERMS_MAX 24u
#define CODES             (1u << 24)
/* From this length on, a bitmap of all terms costs less than sorting. */
#define LONG_TEXT (32u << 10)

enum operator_function {
	TEXT_EQUAL = 67,
	TEXT_LIKE = 850,
	TEXT_ILIKE = 1633,
	REGEX = 1420000,
	REGEX_ICASE = 1420006,
	UNICODE_REGEX = EX_UNICODE_ID,
	UNICODE_REGEX_ICASE = EX_UNICODE_ID + 6
};

static const struct ex_term_query any = {.op = EX_TERM_ANY};

/* ---- terms ---- */

/* Nothing follows a final blank. */
static uint32_t
buckets_of(uint32_t code)
{
	return (code & 0xff) == ' ' ? 1 : BUCKETS;
}

/* A plain remainder would put a, e, i and u into one bucket. */
static uint32_t
bucket_of(struct ex_trigram t)
{
	return (t.next * 5 >> 2) % buckets_of(t.code);
}

static void
add_term(struct ex_term_set *s, uint32_t code, uint32_t bucket)
{
	buf_be32(&s->term, code << 8 | ('0' + bucket));
	ex_term_set_add(s);
}

struct collection {
	struct ex_term_set *terms;
	uint8_t *seen; /* a bit for each code and bucket; or NULL */
};

static void
collect_terms(void *arg, struct ex_trigrams t)
{
	const struct collection *c = arg;

	for (uint32_t i = 0; i < t.n; i++) {
		uint32_t bucket = bucket_of(t.list[i]);
		uint32_t bit = t.list[i].code * BUCKETS + bucket;

		if (c->seen && c->seen[bit / 8] >> bit % 8 & 1)
			continue;
		if (c->seen)
			c->seen[bit / 8] |= (uint8_t)(1u << bit % 8);
		add_term(c->terms, t.list[i].code, bucket);
	}
}

void
ex_trigram_terms(struct ex_term_set *out, struct val v)
{
	struct collection c = {out, NULL};

	if (v.u.s.len >= LONG_TEXT)
		c.seen = arena_alloc(out->arena, CODES * BUCKETS / 8);
	ex_trigrams_in_pieces(out->arena, v.u.s, collect_terms, &c);
}

static struct ex_term_query
trigram_query(struct arena *a, struct ex_trigram t, uint32_t column)
{
	struct ex_term_set s = ex_term_set_new(a);

	for (uint32_t i = 0; i < buckets_of(t.code); i++)
		if (!t.next || i == bucket_of(t))
			add_term(&s, t.code, i);
	return ex_term_set_query(&s, EX_TERM_OR, column);
}

/* ---- patterns ---- */

/* A node searches by the first two terms, so these should be selective and far
 * apart. The first trigram of a word, and one without a bucket, come last. */
static struct ex_term_query
all_of(struct arena *a, struct ex_trigrams t, uint32_t column)
{
	uint32_t n = t.n < PATTERN_TERMS_MAX ? t.n : PATTERN_TERMS_MAX;
	struct ex_term_query *args = NEW_N(a, struct ex_term_query, n + 1);
	uint32_t good = 0, poor = n;

	for (uint32_t i = 0; i < n; i++) {
		struct ex_trigram one = t.list[(uint64_t)i * t.n / n];

		args[one.next && !one.first ? good++ : --poor] =
		    trigram_query(a, one, column);
	}
	if (good > 2) {
		struct ex_term_query second = args[1];

		args[1] = args[good - 1];
		args[good - 1] = second;
	}
	return ex_term_combine(EX_TERM_AND, args, n);
}

static struct ex_term_query
like_query(struct arena *a, struct str pattern, uint32_t column)
{
	return all_of(a, ex_trigrams_of_pattern(a, pattern), column);
}

/* Turkish, Azerbaijani and Lithuanian have their own rules for the letter I. */
static bool
folds_as_usual(struct arena *a, const struct expr *fold)
{
	struct expr *args[2] = {
	    ex_const(a, val_str(EX_TEXT, STR("I\u00cc"))), fold->args[1]};
	struct expr probe = *fold;
	struct val v;

	probe.args = args;
	return args[1]->node == EX_CONST &&
	       !ex_eval(&(struct ex_ctx){.arena = a, .env = &ex_env_default},
		   &probe, &v) &&
	       !v.null && str_eq(v.u.s, STR("i\u00ec"));
}

/* With a linguistic collation, ILIKE compares ICU's lower-case forms. Unlike
 * trigrams, these may have a final sigma or an added combining dot. */
static struct ex_term_query
ilike_query(struct arena *a, const struct ex_term_condition *c)
{
	const struct expr *text = c->call->args[0];
	struct buf b;

	if (!ex_is_collated_fold(text))
		return like_query(a, c->value.u.s, c->column);
	if (!folds_as_usual(a, text))
		return any;
	buf_init(&b, a);
	for (struct str s = c->value.u.s; s.len;) {
		struct str rest = str_skip(s, s.p[0] == '\\' && s.len > 1);
		uint32_t ch = ex_char_first(rest);

		guard_poll();
		rest = str_skip(rest, ex_char_len(rest));
		buf_str(&b, ch == 0x3c2 || ch == 0x307
				? STR("%")
				: str_of(s.p, s.len - rest.len));
		s = rest;
	}
	return like_query(a, buf_view(&b), c->column);
}

static struct ex_term_query
regex_query(struct arena *a, const struct ex_term_condition *c, unsigned flags)
{
	struct ex_like_patterns p = ex_regex_patterns(a, c->value.u.s, flags);
	struct ex_term_query *args = NEW_N(a, struct ex_term_query, p.n);

	for (uint32_t i = 0; i < p.n; i++)
		args[i] = like_query(a, buf_view(&p.list[i]), c->column);
	return ex_term_combine(EX_TERM_OR, args, p.n);
}

/* ---- similarity ---- */

/* A text that has k of the constant's n trigrams has a similarity of at most
 * k / n. If the column is sought in the constant, one trigram may be enough. */
static struct ex_term_query
similarity_query(
    struct arena *a, const struct ex_term_condition *c, enum ex_trgm_measure m)
{
	struct ex_trigram_set set = ex_trigram_set_of(a, c->value.u.s);
	double threshold = c->call->args[2]->u.con.u.d;
	struct ex_term_query *args;
	uint32_t least = 1;

	if (!(threshold > 0) || set.n > EX_TERM_NODES_MAX)
		return any;
	if (m == EX_TRGM_WHOLE || c->side != ex_trgm_sought(m))
		while (least < set.n && (double)ex_trigram_ratio(
					    set.n, least, least) < threshold)
			least++;
	args = NEW_N(a, struct ex_term_query, set.n + 1);
	/* Backwards, so that the common beginnings of words come last. */
	for (uint32_t i = 0; i < set.n; i++)
		args[set.n - 1 - i] = trigram_query(
		    a, (struct ex_trigram){.code = set.codes[i]}, c->column);
	return ex_term_some(least, args, set.n);
}

struct ex_term_query
ex_trigram_query(struct arena *a, const struct ex_term_condition *c)
{
	uint32_t func = ex_plain_id(c->call->u.func),
		 first = EX_TRGM_ID(REACHES, 0);
	const unsigned classes = ex_regexp_classes(c->call->u.func);

	if (func >= first && func <= first + EX_TRGM_STRICT_FLIPPED)
		return similarity_query(
		    a, c, (enum ex_trgm_measure)(func - first));
	if (func == TEXT_EQUAL)
		return all_of(a, ex_trigrams_of(a, c->value.u.s), c->column);
	switch (c->side ? 0 : func) {
	case TEXT_LIKE:
	case TEXT_ILIKE:
		return ilike_query(a, c);
	case REGEX:
	case UNICODE_REGEX:
		return regex_query(a, c, classes);
	case REGEX_ICASE:
	case UNICODE_REGEX_ICASE:
		return regex_query(a, c, classes | EX_ARE_ICASE);
	default:
		return any;
	}
}
