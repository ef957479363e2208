/* The extension fuzzystrmatch: edit distances and phonetic codes. */
#include "base/guard.h"
#include "expr/extension/extension.h"
#include "expr/extension/fuzzystrmatch/phonetic.h"
#include "expr/text/text_int.h"

#define LENGTH_MAX         255
#define CODE_BYTES         4
#define ZERO_LENGTH_STRING "2200F"

struct characters {
	int64_t n;
	uint32_t bytes[LENGTH_MAX]; /* of the first characters, packed */
};

static void
split_characters(struct str s, struct characters *out)
{
	for (out->n = 0; s.len; out->n++) {
		size_t len = ex_char_len(s);
		uint32_t c = 0;

		guard_poll();
		for (size_t i = 0; i < len; i++)
			c = c << 8 | (uint8_t)s.p[i];
		if (out->n < LENGTH_MAX)
			out->bytes[out->n] = c;
		s = str_skip(s, len);
	}
}

struct costs {
	int64_t insertion, deletion, substitution;
};

static int64_t
smaller(int64_t x, int64_t y)
{
	return x < y ? x : y;
}

static int64_t
edit_distance(
    const struct characters *from, const struct characters *to, struct costs c)
{
	int64_t row[LENGTH_MAX + 1] = {0};

	for (int64_t i = 0; i <= from->n; i++)
		row[i] = i * c.deletion;
	for (int64_t j = 0; j < to->n; j++) {
		int64_t diagonal = row[0];

		row[0] += c.insertion;
		for (int64_t i = 0; i < from->n; i++) {
			int64_t above = row[i + 1];

			if (from->bytes[i] != to->bytes[j])
				diagonal += c.substitution;
			row[i + 1] = smaller(diagonal,
			    smaller(above + c.insertion, row[i] + c.deletion));
			diagonal = above;
		}
	}
	return row[from->n];
}

/* The two strings may be followed by three costs, and then by a bound. Any
 * result above the bound stands for "too far". */
BODY(levenshtein)
{
	int64_t bound = n % 3 == 0 ? args[n - 1].u.i : -1, distance;
	struct characters from, to;
	struct costs c = {1, 1, 1};

	if (n >= 5)
		c = (struct costs){args[2].u.i, args[3].u.i, args[4].u.i};
	split_characters(args[0].u.s, &from);
	split_characters(args[1].u.s, &to);
	if (!from.n || !to.n)
		distance = from.n * c.deletion + to.n * c.insertion;
	else if (from.n > LENGTH_MAX || to.n > LENGTH_MAX)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "levenshtein argument exceeds maximum length of %d "
		    "characters",
		    LENGTH_MAX);
	else
		distance = smaller(edit_distance(&from, &to, c),
		    bound < 0 ? INT64_MAX : bound + 1);
	if (distance != (int32_t)distance)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "integer out of range");
	ex_set_int(out, distance);
	return NULL;
}

static struct str
from_first_letter(struct str s)
{
	for (; s.len && !ex_sound_letter(*s.p); guard_poll())
		s = str_skip(s, 1);
	return s;
}

/* A byte that is not a letter stands for itself. */
static char
soundex_digit(char c)
{
	static const char *const groups[] = {
	    "AEHIOUWY", "BFPV", "CGJKQSXZ", "DT", "L", "MN", "R"};
	char letter = ex_sound_letter(c);

	for (size_t i = 0; letter && i < sizeof groups / sizeof *groups; i++)
		if (strchr(groups[i], letter))
			return (char)('0' + i);
	return c;
}

/* The code of a text without letters consists of zero bytes. */
static const char *
soundex_code(struct arena *a, struct str text)
{
	struct str s = from_first_letter(text);
	char *code = arena_alloc(a, CODE_BYTES + 1);

	if (!s.len)
		return code;
	memset(code, '0', CODE_BYTES);
	code[0] = ex_sound_letter(s.p[0]);
	for (size_t i = 1, n = 1; i < s.len && n < CODE_BYTES; i++) {
		char digit = soundex_digit(s.p[i]);

		guard_poll();
		if (ex_sound_letter(s.p[i]) && digit != '0' &&
		    digit != soundex_digit(s.p[i - 1]))
			code[n++] = digit;
	}
	return code;
}

BODY(soundex)
{
	UNUSED(n);
	ex_set_str(out, str_c(soundex_code(ctx->arena, args[0].u.s)));
	return NULL;
}

BODY(difference)
{
	const char *x = soundex_code(ctx->arena, args[0].u.s);
	const char *y = soundex_code(ctx->arena, args[1].u.s);

	UNUSED(n);
	ex_set_int(out, 0);
	for (size_t i = 0; i < CODE_BYTES; i++)
		out->u.i += x[i] == y[i];
	return NULL;
}

BODY(metaphone)
{
	struct str text = args[0].u.s;
	int64_t limit = text.len ? args[1].u.i : 1;

	UNUSED(n);
	if (text.len > LENGTH_MAX || limit > LENGTH_MAX)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "%s exceeds the maximum length of %d bytes",
		    text.len > LENGTH_MAX ? "argument" : "output", LENGTH_MAX);
	if (limit < 1)
		return ERR(ctx->arena, ZERO_LENGTH_STRING,
		    "output cannot be empty string");
	ex_set_str(out, ex_sound_code(ctx->arena, ex_metaphone_rules,
			    from_first_letter(text), false, (size_t)limit));
	return NULL;
}

#define DOUBLE_METAPHONE(fname, alternate)                                     \
	BODY(fname)                                                            \
	{                                                                      \
		UNUSED(n);                                                     \
		ex_set_str(                                                    \
		    out, ex_sound_code(ctx->arena, ex_double_metaphone_rules,  \
			     args[0].u.s, alternate, CODE_BYTES));             \
		return NULL;                                                   \
	}
DOUBLE_METAPHONE(primary_code, false)
DOUBLE_METAPHONE(alternate_code, true)

#define MEMBER(n, name, ...)                                                   \
	FN(2090000 + (n), "fuzzystrmatch." name, __VA_ARGS__)
#define COSTS EX_INT4, EX_INT4, EX_INT4

static const struct ex_func funcs[] = {
    MEMBER(0, "levenshtein", levenshtein, EX_INT4, EX_TEXT, EX_TEXT),
    MEMBER(1, "levenshtein", levenshtein, EX_INT4, EX_TEXT, EX_TEXT, COSTS),
    MEMBER(2, "levenshtein_less_equal", levenshtein, EX_INT4, EX_TEXT, EX_TEXT,
	EX_INT4),
    MEMBER(3, "levenshtein_less_equal", levenshtein, EX_INT4, EX_TEXT, EX_TEXT,
	COSTS, EX_INT4),
    MEMBER(4, "soundex", soundex, EX_TEXT, EX_TEXT),
    MEMBER(5, "text_soundex", soundex, EX_TEXT, EX_TEXT),
    MEMBER(6, "difference", difference, EX_INT4, EX_TEXT, EX_TEXT),
    MEMBER(7, "metaphone", metaphone, EX_TEXT, EX_TEXT, EX_INT4),
    MEMBER(8, "dmetaphone", primary_code, EX_TEXT, EX_TEXT),
    MEMBER(9, "dmetaphone_alt", alternate_code, EX_TEXT, EX_TEXT),
};
static EX_FUNCS(area);

static const struct ex_funcs *const areas[] = {&area};

EX_EXTENSION(fuzzystrmatch, .name = "fuzzystrmatch", .version = "1.1",
    .comment = "edit distances and phonetic codes", EX_WITH(areas));
