#include "expr/search/analyzer.h"

#include "base/ascii.h"
#include "expr/text/text_int.h"

#include <stdatomic.h>
#include <unicode/ubrk.h>
#include <unicode/uchar.h>
#include <unicode/unorm2.h>
#include <unicode/ustring.h>
#include <unicode/utf16.h>
#include <unicode/utf8.h>

#include "base/guard.h"
#include "expr/fts/stem.h"
#include "expr/search/word_breaks.h"

/* Longer words are only put in lower case, as far as they are ASCII. */
#define WORD_MAX 255u
/* Normalization can make 18 characters of one. */
#define EXPANSION_MAX 18
/* ICU divides a shorter piece in about 10 ms. */
#define LONG_PIECE (64u << 10)

/* ---- names ---- */

struct ex_analyzer {
	char unused; /* its place in `analyzers` says what it is */
};

enum { STANDARD, FOLDING, KEYWORD, WHITESPACE, FIRST_LANGUAGE };

static const char *const plain_names[FIRST_LANGUAGE] = {
    "standard", "folding", "keyword", "whitespace"};

static const struct revision {
	const char *name;
	/* The words that are dropped before an apostrophe, each followed by
	 * one. */
	const char *elided;
	bool dotless_i; /* is the lower case of I */
} revisions[] = {
    {"catalan/2", "d'l'm'n's't'", false},
    {"french/2", "c'd'j'l'm'n's't'qu'jusqu'lorsqu'puisqu'quoiqu'", false},
    {"italian/2",
	"c'd'l'm's't'v'un'gl'all'coll'dall'dell'nell'sull'quell'quest'", false},
    {"turkish/2", "", true},
};

#define FIRST_REVISION ((size_t)FIRST_LANGUAGE + EX_LANGUAGES)
#define N_REVISIONS    (sizeof revisions / sizeof *revisions)

static const struct ex_analyzer analyzers[FIRST_REVISION + N_REVISIONS];

#define N_ANALYZERS (sizeof analyzers / sizeof *analyzers)

const char *
ex_analyzer_name(const struct ex_analyzer *an)
{
	size_t i = (size_t)(an - analyzers);

	if (i >= FIRST_REVISION)
		return revisions[i - FIRST_REVISION].name;
	return i < FIRST_LANGUAGE ? plain_names[i]
				  : ex_language_at(i - FIRST_LANGUAGE)->name;
}

const struct ex_analyzer *
ex_analyzer_find(struct str name)
{
	for (size_t i = 0; i < N_ANALYZERS; i++)
		if (str_eq(name, str_c(ex_analyzer_name(&analyzers[i]))))
			return &analyzers[i];
	return NULL;
}

struct str
ex_analyzer_family(struct str name)
{
	const char *slash = name.len ? memchr(name.p, '/', name.len) : NULL;

	return slash ? str_of(name.p, (size_t)(slash - name.p)) : name;
}

struct str
ex_analyzer_newest(struct str name)
{
	for (size_t i = N_REVISIONS; i-- > 0;)
		if (str_eq(name, ex_analyzer_family(str_c(revisions[i].name))))
			return str_c(revisions[i].name);
	return name;
}

const char *
ex_analyzer_names(struct arena *a)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < FIRST_REVISION; i++)
		buf_printf(
		    &b, "%s%s", i ? ", " : "", ex_analyzer_name(&analyzers[i]));
	return buf_cstr(&b);
}

/* ---- words to terms ---- */

struct analysis {
	struct str text;
	const struct ex_language *language; /* NULL: no stemming */
	bool folds_accents, dotless_i;
	const char *elided; /* as in struct revision, or NULL */
	ex_token_fn *fn;
	void *arg;
	const struct ex_sieve *sieve; /* or NULL */
	uint32_t position, skipped;
	struct buf word;
	/* Made at the first text that is not ASCII. */
	UBreakIterator *breaks;
	UText *piece;
	UChar *units[2];
	int32_t room; /* of each */
	UErrorCode status;
};

static void
emit(struct analysis *x, struct str term, size_t start, size_t end)
{
	struct ex_token t = {
	    term, x->position++, (uint32_t)start, (uint32_t)end};
	bool stop = false;

	if (x->language && term.len && term.len <= WORD_MAX) {
		struct str stem = ex_stem(x->language, term, &stop);

		/* The callback may poll, and the stem is in the thread's cache.
		 */
		if (stem.len && stem.p != term.p)
			t.term = str_of(memcpy(buf_reserve(&x->word, stem.len),
					    stem.p, stem.len),
			    stem.len);
	}
	if (!stop && term.len)
		x->fn(&t, x->arg);
}

/* Where a loop over the bytes from `at` to `end` has to poll. */
static size_t
poll_at(size_t at, size_t end)
{
	return end - at > LONG_PIECE ? at + LONG_PIECE : end;
}

/* Returns where a word begins without an elided word before it. */
static size_t
skip_elided(const struct analysis *x, size_t start, size_t end)
{
	struct str word = str_of(x->text.p + start, end - start);

	for (const char *p = x->elided; p && *p; p = strchr(p, '\'') + 1) {
		size_t n = strcspn(p, "'");

		if (word.len <= n || !str_ieq(str_of(word.p, n), str_of(p, n)))
			continue;
		if (word.p[n] == '\'')
			return start + n + 1;
		if (str_has_prefix(str_skip(word, n), STR("\u2019")))
			return start + n + 3;
	}
	return start;
}

static void
emit_lowered(struct analysis *x, size_t start, size_t end)
{
	char *word = buf_reserve(&x->word, end - start);

	for (size_t i = start; i < end; guard_poll())
		for (size_t stop = poll_at(i, end); i < stop; i++)
			word[i - start] = ex_lower(x->text.p[i]);
	emit(x, str_of(word, end - start), start, end);
}

/* Latin letters that no decomposition turns into ASCII. */
static const char *
plain_letters(UChar c)
{
	static const struct {
		UChar letter;
		char plain[3];
	} letters[] = {{0xe6, "ae"}, {0xf0, "d"}, {0xf8, "o"}, {0xfe, "th"},
	    {0x111, "d"}, {0x127, "h"}, {0x131, "i"}, {0x142, "l"},
	    {0x153, "oe"}};

	for (size_t i = 0; i < sizeof letters / sizeof *letters; i++)
		if (letters[i].letter == c)
			return letters[i].plain;
	return NULL;
}

/* Removes the accents from the n units in units[1]; returns their new number.
 */
static int32_t
fold_accents(struct analysis *x, int32_t n)
{
	UChar *in = x->units[0], *out = x->units[1];
	int32_t kept = 0;

	n = unorm2_normalize(
	    unorm2_getNFDInstance(&x->status), out, n, in, x->room, &x->status);
	for (int32_t i = 0; U_SUCCESS(x->status) && i < n; i++) {
		const char *plain = plain_letters(in[i]);

		if (kept + 2 > x->room)
			break;
		if (!plain && (in[i] < 0x300 || in[i] > 0x36f))
			out[kept++] = in[i];
		for (; plain && *plain; plain++)
			out[kept++] = (UChar)*plain;
	}
	x->units[0] = out;
	x->units[1] = in;
	return unorm2_normalize(unorm2_getNFCInstance(&x->status), out, kept,
	    in, x->room, &x->status);
}

/* Spells the typographic apostrophe as ASCII's, and drops the dot that case
 * folding leaves of a dotted capital I. Returns the new length. */
static int32_t
simplify(UChar *units, int32_t n)
{
	int32_t kept = 0;

	for (int32_t i = 0; i < n; i++)
		if (units[i] != 0x307 || !kept || units[kept - 1] != 'i')
			units[kept++] = units[i] == 0x2019 ? '\'' : units[i];
	return kept;
}

static void
emit_normalized(struct analysis *x, size_t start, size_t end)
{
	int32_t n = 0;
	char *word;

	u_strFromUTF8WithSub(x->units[0], x->room, &n, x->text.p + start,
	    (int32_t)(end - start), 0xfffd, NULL, &x->status);
	/* An I with a combining dot is the capital of i. */
	for (int32_t i = 0; x->dotless_i && U_SUCCESS(x->status) && i < n; i++)
		if (x->units[0][i] == 'I' &&
		    (i + 1 == n || x->units[0][i + 1] != 0x307))
			x->units[0][i] = 0x131;
	n = unorm2_normalize(unorm2_getNFKCCasefoldInstance(&x->status),
	    x->units[0], n, x->units[1], x->room, &x->status);
	if (x->folds_accents)
		n = fold_accents(x, n);
	if (U_FAILURE(x->status))
		return;
	n = simplify(x->units[1], n);
	word = buf_reserve(&x->word, 3 * (size_t)n + 1);
	u_strToUTF8(word, 3 * n + 1, &n, x->units[1], n, &x->status);
	if (U_SUCCESS(x->status))
		emit(x, str_of(word, (size_t)n), start, end);
}

/* ---- sieves ---- */

/* Of the stemmers, only English's is known to keep a word's first letter. */
#define SIEVED_LANGUAGE "english"

static unsigned
stop_hash(struct str word)
{
	unsigned first = (uint8_t)word.p[0] & 31u;
	unsigned last = (uint8_t)word.p[word.len - 1] & 31u;

	return first << 7 | last << 2 | (word.len & 3u);
}

void
ex_sieve_count_terms(struct ex_sieve *s)
{
	struct str list = ex_language(STR(SIEVED_LANGUAGE))->stop_words;

	for (size_t start = 0, at = 0; at < list.len; at++)
		if (list.p[at] == ' ') {
			unsigned h =
			    stop_hash(str_of(list.p + start, at - start));

			s->stops[h / 8] |= (uint8_t)(1u << h % 8);
			start = at + 1;
		}
}

static void
emit_ascii(struct analysis *x, size_t start, size_t end)
{
	struct str word = str_of(x->text.p + start, end - start);
	unsigned h = stop_hash(word);

	if (!x->sieve || x->sieve->initials[(uint8_t)ex_lower(word.p[0])] ||
	    x->sieve->stops[h / 8] >> h % 8 & 1) {
		emit_lowered(x, start, end);
		return;
	}
	x->position++;
	x->skipped++;
}

/* ---- pieces to words ---- */

static UChar32
next_char(struct str text, size_t *at)
{
	const uint8_t *p = (const uint8_t *)text.p + *at;
	int32_t left = text.len - *at < 4 ? (int32_t)(text.len - *at) : 4;
	int32_t i = 0;
	UChar32 c;

	U8_NEXT_OR_FFFD(p, i, left, c);
	*at += (size_t)i;
	return c;
}

/* Opening an iterator loads its rules, so each text gets a clone of one. */
static void
open_icu(struct analysis *x)
{
	static _Atomic(UBreakIterator *) model;
	UBreakIterator *known = atomic_load(&model);

	if (!known) {
		UBreakIterator *made =
		    ubrk_open(UBRK_WORD, "", NULL, 0, &x->status);

		if (U_FAILURE(x->status))
			return;
		if (atomic_compare_exchange_strong(&model, &known, made))
			known = made;
		else
			ubrk_close(made);
	}
	x->breaks = ubrk_clone(known, &x->status);
	x->room = EXPANSION_MAX *
		  (int32_t)(x->text.len < WORD_MAX ? x->text.len : WORD_MAX);
	for (int i = 0; i < 2; i++)
		x->units[i] = arena_alloc_raw(
		    x->word.arena, (size_t)x->room * sizeof(UChar));
}

static bool
is_word(struct str s)
{
	for (size_t at = 0; at < s.len;) {
		UChar32 c = next_char(s, &at);

		guard_poll();
		if (u_isUAlphabetic(c) || u_isdigit(c))
			return true;
	}
	return false;
}

static void
emit_if_word(struct analysis *x, size_t from, size_t to)
{
	guard_poll();
	from = skip_elided(x, from, to);
	if (is_word(str_of(x->text.p + from, to - from)))
		(to - from > WORD_MAX ? emit_lowered : emit_normalized)(
		    x, from, to);
}

static void
divide_long(struct analysis *x, size_t start, size_t end)
{
	size_t len = end - start, from = 0;
	const uint8_t *breaks = ex_word_breaks(
	    x->word.arena, str_of(x->text.p + start, len), &x->status);

	for (size_t to = 1; to <= len && U_SUCCESS(x->status); to++) {
		guard_poll();
		if (to < len && !(breaks[to / 8] >> to % 8 & 1))
			continue;
		emit_if_word(x, start + from, start + to);
		from = to;
	}
}

static void
divide_by_icu(struct analysis *x, size_t start, size_t end)
{
	size_t from = start;

	if (!x->breaks)
		open_icu(x);
	if (end - start >= LONG_PIECE && U_SUCCESS(x->status)) {
		divide_long(x, start, end);
		return;
	}
	x->piece = utext_openUTF8(
	    x->piece, x->text.p + start, (int64_t)(end - start), &x->status);
	if (U_SUCCESS(x->status))
		ubrk_setUText(x->breaks, x->piece, &x->status);
	while (U_SUCCESS(x->status) && from < end) {
		int32_t next = ubrk_next(x->breaks);
		size_t to = next == UBRK_DONE ? end : start + (size_t)next;

		emit_if_word(x, from, to);
		from = to;
	}
}

/* Whether the punctuation at p[0] joins its neighbors, as in don't and 1,000.
 */
static bool
joins(const char *p)
{
	if (ascii_is_digit(p[-1]) && ascii_is_digit(p[1]))
		return *p != '"';
	return ascii_is_letter(p[-1]) && ascii_is_letter(p[1]) &&
	       (*p == '.' || *p == '\'');
}

static void
divide_ascii(struct analysis *x, size_t start, size_t end)
{
	const char *p = x->text.p;

	for (size_t at = start; at < end; start = ++at) {
		bool word = false;

		guard_poll();
		for (; at < end; at++) {
			if (ascii_is_letter(p[at]) || ascii_is_digit(p[at]))
				word = true;
			else if (p[at] != '_' &&
				 (at == start || at + 1 == end ||
				     !joins(p + at)))
				break;
		}
		if (word)
			emit_ascii(x, skip_elided(x, start, at), at);
	}
}

/* ---- text to pieces ---- */

/* The colon and the at sign always separate; ICU's releases disagree on them.
 */
static bool
separates(char c)
{
	return !ascii_is_letter(c) && !ascii_is_digit(c) && !(c & 0x80) &&
	       c != '_' && c != '.' && c != ',' && c != ';' && c != '\'' &&
	       c != '"';
}

static void
split_words(struct analysis *x, bool by_icu)
{
	for (size_t at = 0; at < x->text.len && U_SUCCESS(x->status); at++) {
		size_t start = at;
		unsigned bits = 0;

		for (size_t stop = at; at == stop && at < x->text.len;) {
			guard_poll();
			stop = poll_at(at, x->text.len);
			while (at < stop && !separates(x->text.p[at]))
				bits |= (uint8_t)x->text.p[at++];
		}
		if (at > start && (by_icu || bits & 0x80 ||
				      (x->dotless_i && memchr(x->text.p + start,
							   'I', at - start))))
			divide_by_icu(x, start, at);
		else
			divide_ascii(x, start, at);
	}
}

static void
split_at_spaces(struct analysis *x)
{
	for (size_t at = 0; at < x->text.len;) {
		size_t start = at, end = at;

		while (at < x->text.len &&
		       !u_isUWhiteSpace(next_char(x->text, &at))) {
			guard_poll();
			end = at;
		}
		if (end > start)
			emit(x, str_of(x->text.p + start, end - start), start,
			    end);
	}
}

static void
close_icu(void *arg)
{
	struct analysis *x = arg;

	if (x->breaks)
		ubrk_close(x->breaks);
	if (x->piece)
		utext_close(x->piece);
}

static struct err *
run(struct arena *a, struct analysis *x, const struct ex_analyzer *an,
    enum ex_analysis how)
{
	size_t kind = (size_t)(an - analyzers);
	struct str text = x->text;
	struct guard_undo undo;

	ASSERT(text.len <= INT32_MAX);
	guard_undo_push(&undo, close_icu, x);
	buf_init(&x->word, a);
	x->folds_accents = kind == FOLDING;
	if (kind >= FIRST_REVISION) {
		const struct revision *r = &revisions[kind - FIRST_REVISION];

		x->elided = r->elided;
		x->dotless_i = r->dotless_i;
		kind = (size_t)(ex_analyzer_find(
				    ex_analyzer_family(str_c(r->name))) -
				analyzers);
	}
	if (kind >= FIRST_LANGUAGE && how != EX_ANALYZE_WORDS)
		x->language = ex_language_at(kind - FIRST_LANGUAGE);
	if (x->language && strcmp(x->language->name, SIEVED_LANGUAGE) != 0)
		x->sieve = NULL;
	if (kind == KEYWORD) {
		/* character(n) pads its values. */
		while (text.len && text.p[text.len - 1] == ' ')
			text.len--;
		emit(x, text, 0, text.len);
	} else if (kind == WHITESPACE) {
		split_at_spaces(x);
	} else {
		split_words(x, how == EX_ANALYZE_BY_ICU);
	}
	guard_undo_pop(&undo);
	close_icu(x);
	if (U_SUCCESS(x->status))
		return NULL;
	return ERR(a, ERRCODE_INTERNAL_ERROR,
	    "could not divide text into words: %s", u_errorName(x->status));
}

struct err *
ex_analyze(struct arena *a, const struct ex_analyzer *an, enum ex_analysis how,
    struct str text, ex_token_fn *fn, void *arg)
{
	struct analysis x = {.text = text, .fn = fn, .arg = arg};

	return run(a, &x, an, how);
}

struct err *
ex_analyze_sieved(struct arena *a, const struct ex_analyzer *an,
    const struct ex_sieve *sieve, struct str text, ex_token_fn *fn, void *arg,
    uint32_t *skipped)
{
	struct analysis x = {
	    .text = text, .fn = fn, .arg = arg, .sieve = sieve};

	TRY(run(a, &x, an, EX_ANALYZE_TERMS));
	*skipped += x.skipped;
	return NULL;
}
