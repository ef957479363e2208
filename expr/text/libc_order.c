#include "expr/text/libc_order.h"

#include <unicode/utf8.h>

#include "base/guard.h"
#include "cluster/msg.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* A character or contraction has one or more collation elements:
 *
 *   bits 16-31  first level: the bytes of the key, without a final 0
 *   bits 14-15  flags, only in the first element
 *   bits 5-13   second level     bits 0-4  third level
 *
 * A weight of 0 is ignored, and 1 is the common one. Punctuation has only
 * BACKWARD, and its bytes for the fourth level in place of the first. */
#define BACKWARD     0x8000u /* no letter; a run has its accents reversed */
#define STARTS       0x4000u /* it may start a contraction */
#define FIRST_SHIFT  16
#define SECOND_SHIFT 5
#define SECOND_MASK  511u
#define THIRD_MASK   31u
#define COMMON       1u

/* Each character has `width` elements, from elements[value] on. With the width
 * 0, the first one has the element `value`, and the first level counts up. */
struct run {
	uint32_t first;
	uint16_t count, width;
	uint32_t value;
};

#define CONTRACTION_MAX 3
struct contraction {
	uint32_t chars[CONTRACTION_MAX]; /* a pair ends with 0 */
	uint16_t width, at;
};

#include "expr/text/libc_order.def"

/* The C library weighs each byte of a character that it lacks as U+0001. */
#define UNKNOWN elements[1]

/* ---- from text to elements ---- */

struct reader {
	const uint8_t *p;
	size_t at, len;
	uint32_t (*fold)(uint32_t c);
};

/* The elements of one character or contraction. */
struct unit {
	uint32_t first;
	uint32_t n;
	const uint32_t *all; /* NULL: `first` is repeated */
};

static struct reader
reader_of(struct str s)
{
	return (struct reader){(const uint8_t *)s.p, .len = s.len};
}

static uint32_t
element_at(struct unit u, uint32_t i)
{
	return u.all ? u.all[i] : u.first;
}

static struct unit
listed(size_t at, uint32_t n)
{
	return (struct unit){elements[at], n, elements + at};
}

static bool
is_punctuation(struct unit u)
{
	return u.first & BACKWARD && !(u.first & THIRD_MASK);
}

static uint32_t
next_char(struct reader *r)
{
	UChar32 c;

	if (r->len >= CL_KEY_MAX)
		guard_poll();
	U8_NEXT_OR_FFFD(r->p, r->at, r->len, c);
	return r->fold ? r->fold((uint32_t)c) : (uint32_t)c;
}

static struct unit
unit_of(uint32_t c)
{
	const struct run *r = runs;

	if (c < runs->count)
		return listed(c, 1);
	for (size_t n = COUNT(runs); n > 1; n -= n / 2)
		if (r[n / 2].first <= c)
			r += n / 2;
	if (c - r->first >= r->count)
		return (struct unit){UNKNOWN, U8_LENGTH(c), NULL};
	c -= r->first;
	return r->width ? listed(r->value + c * r->width, r->width)
			: (struct unit){r->value + (c << FIRST_SHIFT), 1, NULL};
}

/* Returns the first contraction that starts with c, which must have one. */
static const struct contraction *
contractions_of(uint32_t c)
{
	const struct contraction *k = contractions;

	for (size_t n = COUNT(contractions); n > 1; n -= n / 2)
		if (k[n / 2 - 1].chars[0] < c)
			k += n / 2;
	return k;
}

static bool
starts_with(const struct contraction *k, uint32_t c)
{
	return k < contractions + COUNT(contractions) && k->chars[0] == c;
}

/* Reads as many characters as continue the contraction. Returns whether that
 * was all of it. */
static bool
read_rest(struct reader *r, const struct contraction *k, bool *text_ended)
{
	for (size_t i = 1; i < CONTRACTION_MAX && k->chars[i]; i++) {
		*text_ended = r->at == r->len;
		if (*text_ended || next_char(r) != k->chars[i])
			return false;
	}
	return true;
}

/* The longest contraction wins, and it is the last one that matches. No ASCII
 * character continues one. */
static struct unit
next_unit(struct reader *r)
{
	uint32_t c = next_char(r);
	struct unit u = unit_of(c);
	size_t from = r->at;

	if (!(u.first & STARTS) || r->at == r->len || r->p[r->at] < 0x80)
		return u;
	for (const struct contraction *k = contractions_of(c);
	     starts_with(k, c); k++) {
		struct reader rest = {r->p, from, r->len, r->fold};

		if (read_rest(&rest, k, &(bool){false})) {
			u = listed(k->at, k->width);
			r->at = rest.at;
		}
	}
	return u;
}

/* ---- keys ---- */

#define LEVEL_END 1
/* From the second level on, a run of common weights is written as its length.
 * Before a lower weight or the end a longer run sorts later, and before a
 * higher weight earlier. So a level has 2 * RUN_MAX + 1 bytes for runs: the
 * ascending lengths, one for RUN_MAX of a longer run, and the descending ones.
 */
#define RUN_MAX     24
#define RUNS        2  /* the first of them on the second and third level */
#define FOURTH_RUNS 76 /* above all punctuation */
/* Higher weights follow those bytes. From this one on they take two. */
#define LONG_WEIGHT 200

struct writer {
	uint8_t *key;
	size_t len, size;
	size_t commons; /* that have yet to be written */
	unsigned runs;  /* RUNS or FOURTH_RUNS */
};

static void
put(struct writer *w, unsigned byte)
{
	if (w->len < w->size)
		w->key[w->len] = (uint8_t)byte;
	w->len++;
}

static void
put_bytes_of(struct writer *w, uint32_t element)
{
	unsigned code = element >> FIRST_SHIFT;

	if (code)
		put(w, code >> 8);
	if (code & 0xff)
		put(w, code & 0xff);
}

static void
end_run(struct writer *w, bool before_higher)
{
	for (; w->commons > RUN_MAX; w->commons -= RUN_MAX)
		put(w, w->runs + RUN_MAX);
	if (w->commons && before_higher)
		put(w, w->runs + 2 * RUN_MAX + 1 - (unsigned)w->commons);
	else if (w->commons)
		put(w, w->runs + (unsigned)w->commons - 1);
	w->commons = 0;
}

static void
put_weight(struct writer *w, unsigned weight)
{
	unsigned base = w->runs + 2 * RUN_MAX - COMMON;

	w->commons += weight == COMMON;
	if (weight <= COMMON)
		return;
	end_run(w, true);
	put(w, base + (weight < LONG_WEIGHT ? weight : LONG_WEIGHT));
	if (weight >= LONG_WEIGHT)
		put(w, weight - LONG_WEIGHT + LEVEL_END + 1);
}

static void
put_accents(struct writer *w, struct unit u)
{
	for (uint32_t i = 0; i < u.n; i++)
		put_weight(w, element_at(u, i) >> SECOND_SHIFT & SECOND_MASK);
}

static void
put_first_level(struct writer *w, struct reader r)
{
	while (r.at < r.len) {
		struct unit u = next_unit(&r);

		for (uint32_t i = 0; i < u.n && !is_punctuation(u); i++)
			put_bytes_of(w, element_at(u, i));
	}
}

/* Writes the BACKWARD characters from `start` to r.at, the last one first. If a
 * letter follows them, the C library's strcoll omits the last but one. That
 * puts "1 a" before "1A" and "1a", and PostgreSQL does so too. */
static void
put_reversed(struct writer *w, struct reader r, size_t start)
{
	bool omits = r.at < r.len;

	for (size_t end = r.at, done = 0; end > start;) {
		struct unit u;

		do
			end--;
		while (end > start && U8_IS_TRAIL(r.p[end]));
		r.at = end;
		u = unit_of(next_char(&r));
		if (!omits || done != 1)
			put_accents(w, u);
		done += u.all ? 1 : u.n;
	}
}

static void
put_second_level(struct writer *w, struct reader r)
{
	size_t start = 0;

	while (r.at < r.len) {
		struct reader before = r;
		struct unit u = next_unit(&r);

		if (u.first & BACKWARD)
			continue;
		put_reversed(w, before, start);
		put_accents(w, u);
		start = r.at;
	}
	put_reversed(w, r, start);
}

static void
put_third_level(struct writer *w, struct reader r)
{
	while (r.at < r.len) {
		struct unit u = next_unit(&r);

		for (uint32_t i = 0; i < u.n; i++)
			put_weight(w, element_at(u, i) & THIRD_MASK);
	}
}

/* Punctuation sorts before letters and digits, and those before ideographs,
 * which count only if something else follows. The C library also ranks the
 * letters here. Texts in which only that would differ look alike, and go by
 * their bytes instead. */
static void
put_fourth_level(struct writer *w, struct reader r)
{
	size_t ideographs = 0;

	while (r.at < r.len) {
		struct unit u = next_unit(&r);

		if (!(u.first & (BACKWARD | THIRD_MASK))) {
			ideographs++;
			continue;
		}
		for (; ideographs; ideographs--)
			put_weight(w, COMMON + 1);
		if (!is_punctuation(u)) {
			w->commons += u.n;
			continue;
		}
		end_run(w, false);
		for (uint32_t i = 0; i < u.n; i++)
			put_bytes_of(w, u.first);
	}
}

static void
end_level(struct writer *w)
{
	end_run(w, false);
	put(w, LEVEL_END);
}

size_t
ex_libc_sort_key(
    struct str text, uint32_t (*fold)(uint32_t c), uint8_t *key, size_t size)
{
	struct reader r = reader_of(text);
	struct writer w = {.size = size, .runs = RUNS};

	w.key = key;
	r.fold = fold;
	put_first_level(&w, r);
	end_level(&w);
	put_second_level(&w, r);
	end_level(&w);
	put_third_level(&w, r);
	end_level(&w);
	w.runs = FOURTH_RUNS;
	put_fourth_level(&w, r);
	end_run(&w, false);
	return w.len;
}

/* ---- shortcuts ---- */

struct letters {
	struct reader text;
	struct unit unit;
	uint32_t next; /* of its elements */
};

/* Returns the next weight of the first level, or 0 at the end. */
static uint32_t
next_letter(struct letters *l)
{
	uint32_t weight = 0;

	while (!weight && (l->next < l->unit.n || l->text.at < l->text.len)) {
		if (l->next < l->unit.n) {
			weight = element_at(l->unit, l->next++) >> FIRST_SHIFT;
		} else {
			l->unit = next_unit(&l->text);
			l->next = is_punctuation(l->unit) ? l->unit.n : 0;
		}
	}
	return weight;
}

int
ex_libc_compare_letters(struct str x, struct str y)
{
	struct letters left = {.text = reader_of(x)};
	struct letters right = {.text = reader_of(y)};
	uint32_t p, q;

	do {
		p = next_letter(&left);
		q = next_letter(&right);
	} while (p == q && p);
	return (p > q) - (p < q);
}

/* Whether more text could change the first level of the unit at r.at. A
 * contraction that begins with the weight of a last character cannot. */
static bool
is_open(struct reader r)
{
	uint32_t c = next_char(&r);
	struct unit u = unit_of(c);

	if (!(u.first & STARTS))
		return false;
	for (const struct contraction *k = contractions_of(c);
	     starts_with(k, c); k++) {
		struct reader rest = r;
		bool ended = false;

		if (!read_rest(&rest, k, &ended) && ended &&
		    (r.at < r.len || u.n > 1 ||
			(elements[k->at] ^ u.first) >> FIRST_SHIFT))
			return true;
	}
	return false;
}

/* The caller may have cut the prefix within a character. */
struct str
ex_libc_stable_prefix(struct str prefix)
{
	struct reader r = reader_of(prefix);
	size_t valid;

	if (!str_utf8(prefix, &valid))
		r.len = valid;
	while (r.at < r.len && !is_open(r))
		(void)next_unit(&r);
	return str_of(prefix.p, r.at);
}
