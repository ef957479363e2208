#include "expr/extension/pg_trgm/trigram.h"

#include "base/order.h"

#include <math.h>
#include <stdlib.h>
#include <unicode/uchar.h>

#include "base/guard.h"
#include "expr/fts/fts_int.h"
#include "expr/text/text_int.h"

#define WILDCARD       0u
#define INSERTION_MAX  64u /* insertion sort is faster up to here */
#define PIECE_TRIGRAMS 4096u

/* ---- extraction ---- */

uint32_t
ex_trigram_char(uint32_t c)
{
	if (c >= 0x80)
		return u_isUAlphabetic((UChar32)c) || u_isdigit((UChar32)c)
			   ? (uint32_t)u_tolower((UChar32)c)
			   : ' ';
	c = (uint32_t)ex_lower((char)c);
	return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ? c : ' ';
}

/* Three bytes of PostgreSQL's legacy CRC-32, which no library computes. */
static uint32_t
hash_of(struct str bytes)
{
	return __builtin_bswap32(ex_ts_checksum(bytes)) >> 8;
}

struct scanner {
	struct ex_trigrams out;
	uint32_t before[2]; /* the last two characters */
	bool awaits_next;   /* the last trigram ends in before[1] */
	struct buf bytes;
};

static uint32_t
code_of(struct scanner *s, uint32_t c)
{
	if ((s->before[0] | s->before[1] | c) < 0x80)
		return s->before[0] << 16 | s->before[1] << 8 | c;
	s->bytes.len = 0;
	ex_char_put(&s->bytes, s->before[0]);
	ex_char_put(&s->bytes, s->before[1]);
	ex_char_put(&s->bytes, c);
	return hash_of(buf_view(&s->bytes));
}

/* Takes a result of ex_trigram_char, or WILDCARD. */
static void
feed(struct scanner *s, uint32_t c)
{
	struct ex_trigrams *t = &s->out;
	bool first = s->before[1] == ' ', last = c == ' ';
	bool complete = s->before[0] != WILDCARD && s->before[1] != WILDCARD &&
			c != WILDCARD && !(first && last);

	if (s->awaits_next)
		t->list[t->n - 1].next = c;
	if (complete) {
		t->list = arena_more(
		    s->bytes.arena, t->list, t->n, &t->cap, sizeof *t->list);
		t->list[t->n++] =
		    (struct ex_trigram){code_of(s, c), 0, first, last};
	}
	s->awaits_next = complete && !last;
	s->before[0] = last ? ' ' : s->before[1];
	s->before[1] = c;
}

static struct ex_trigrams
scan(struct arena *a, struct str text, bool is_pattern)
{
	struct scanner s = {.before = {' ', ' '}};
	bool escaped = false;

	buf_init(&s.bytes, a);
	for (; text.len; text = str_skip(text, ex_char_len(text))) {
		uint32_t c = (uint8_t)text.p[0];
		bool special = is_pattern && !escaped;

		guard_poll();
		escaped = special && c == '\\';
		if (special && (c == '%' || c == '_'))
			feed(&s, WILDCARD);
		else if (!escaped)
			feed(&s, ex_trigram_char(
				     c < 0x80 ? c : ex_char_first(text)));
	}
	feed(&s, ' ');
	/* A pattern that ends in its escape raises an error, which an index
	 * should not hide. */
	return escaped ? (struct ex_trigrams){.n = 0} : s.out;
}

struct ex_trigrams
ex_trigrams_of(struct arena *a, struct str text)
{
	return scan(a, text, false);
}

struct ex_trigrams
ex_trigrams_of_pattern(struct arena *a, struct str pattern)
{
	return scan(a, pattern, true);
}

void
ex_trigrams_in_pieces(struct arena *a, struct str text,
    void (*take)(void *arg, struct ex_trigrams piece), void *arg)
{
	struct scanner s = {.before = {' ', ' '}};

	buf_init(&s.bytes, a);
	for (; text.len; text = str_skip(text, ex_char_len(text))) {
		uint32_t c = (uint8_t)text.p[0];

		guard_poll();
		feed(&s, ex_trigram_char(c < 0x80 ? c : ex_char_first(text)));
		if (s.out.n < PIECE_TRIGRAMS)
			continue;
		/* The last trigram may still lack its next character. */
		s.out.n--;
		take(arg, s.out);
		s.out.list[0] = s.out.list[s.out.n];
		s.out.n = 1;
	}
	feed(&s, ' ');
	take(arg, s.out);
}

/* ---- sets ---- */

static struct ex_trigram_set
distinct(struct arena *a, struct ex_trigrams all)
{
	uint32_t *codes = NEW_N(a, uint32_t, all.n + 1), n = 0;
	bool few = all.n <= INSERTION_MAX;

	for (uint32_t i = 0; i < all.n; i++) {
		uint32_t at = i;

		for (; few && at && codes[at - 1] > all.list[i].code; at--)
			codes[at] = codes[at - 1];
		codes[at] = all.list[i].code;
	}
	if (!few)
		guard_sort(codes, all.n, sizeof *codes, order_u32);
	for (uint32_t i = 0; i < all.n; i++)
		if (!n || codes[n - 1] != codes[i])
			codes[n++] = codes[i];
	return (struct ex_trigram_set){codes, n};
}

struct ex_trigram_set
ex_trigram_set_of(struct arena *a, struct str text)
{
	return distinct(a, ex_trigrams_of(a, text));
}

/* Returns set.n if the code is missing. */
static uint32_t
position(struct ex_trigram_set set, uint32_t code)
{
	const uint32_t *found =
	    bsearch(&code, set.codes, set.n, sizeof code, order_u32);

	return found ? (uint32_t)(found - set.codes) : set.n;
}

/* ---- similarity ---- */

float
ex_similarity(struct ex_trigram_set x, struct ex_trigram_set y)
{
	uint32_t shared = 0;

	for (uint32_t i = 0, k = 0; i < x.n && k < y.n;) {
		int order = order_u32(&x.codes[i], &y.codes[k]);

		shared += order == 0;
		i += order <= 0;
		k += order >= 0;
	}
	return ex_trigram_ratio(x.n, y.n, shared);
}

struct occurrence {
	bool shared; /* the other text has this trigram */
	bool may_start;
	bool repeated; /* it occurs again, up to the end of the current run */
};

/* Returns the best similarity of a run that ends at `end` and starts at *start
 * or later, and sets *start to the earliest start that gives it. */
static float
best_run(const struct occurrence *all, uint32_t *start, uint32_t end,
    uint32_t n_other)
{
	uint32_t size = 0, shared = 0;
	float best = 0;

	for (uint32_t i = end + 1, from = *start; i-- > from;) {
		float ratio;

		size += !all[i].repeated;
		shared += !all[i].repeated && all[i].shared;
		if (!all[i].may_start)
			continue;
		ratio = ex_trigram_ratio(n_other, size, shared);
		if (ratio >= best) {
			best = ratio;
			*start = i;
		}
	}
	return best;
}

/* The search is greedy, as in PostgreSQL: a run never starts before the best
 * one with an earlier end. An exhaustive search would give other results. */
float
ex_word_similarity(
    struct arena *a, struct ex_trigram_set x, struct str text, bool whole_words)
{
	struct ex_trigrams t = ex_trigrams_of(a, text);
	struct ex_trigram_set set = distinct(a, t);
	struct occurrence *all = NEW_N(a, struct occurrence, t.n + 1);
	uint32_t *latest = NEW_N(a, uint32_t, set.n + 1); /* counted from 1 */
	uint32_t start = 0;
	bool any = false;
	float best = 0;

	for (uint32_t i = 0; i < t.n && best < 1; i++) {
		uint32_t *same = &latest[position(set, t.list[i].code)];

		guard_poll();
		if (*same)
			all[*same - 1].repeated = true;
		*same = i + 1;
		all[i].shared = position(x, t.list[i].code) < x.n;
		all[i].may_start = !whole_words || t.list[i].first;
		any |= all[i].shared;
		if (any && (whole_words ? t.list[i].last : all[i].shared))
			best = fmaxf(best, best_run(all, &start, i, x.n));
	}
	return best;
}
