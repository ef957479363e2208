#include "expr/numeric/digits.h"

#include "base/guard.h"
#include "expr/numeric/numeric_int.h"
#include "expr/type_impl.h"

/* Any number with more bits has more than NUM_INT_DIGITS digits. */
#define BITS_MAX (4 * NUM_INT_DIGITS)

int
num_radix(struct str s)
{
	if (s.len < 2 || s.p[0] != '0')
		return 10;
	switch (s.p[1]) {
	case 'x':
	case 'X':
		return 16;
	case 'o':
	case 'O':
		return 8;
	case 'b':
	case 'B':
		return 2;
	default:
		return 10;
	}
}

static bool
is_digit(struct str s, size_t i, int radix)
{
	int digit = i < s.len ? str_hex_digit(s.p[i]) : -1;

	return digit >= 0 && digit < radix;
}

size_t
num_digits_end(struct str s, size_t from, int radix)
{
	size_t i = from;

	for (;; i++) {
		guard_poll();
		if (is_digit(s, i + 1, radix) && s.p[i] == '_' &&
		    (i > from || radix != 10))
			i++;
		if (!is_digit(s, i, radix))
			return i;
	}
}

/* Returns a copy without the underscores that stand between digits. */
static char *
without_separators(struct arena *a, struct str s, int radix)
{
	char *copy = arena_alloc(a, s.len + 1), *to = copy;

	for (size_t i = 0; i < s.len; i++) {
		guard_poll();
		if (s.p[i] != '_' || !is_digit(s, i + 1, radix) ||
		    (radix == 10 && (!i || !is_digit(s, i - 1, radix))))
			*to++ = s.p[i];
	}
	return copy;
}

static struct err *
parse_integer(struct arena *a, const char *digits, int radix, bool negative,
    struct str *out)
{
	struct num n;

	while (digits[0] == '0' && digits[1])
		digits++;
	if (strlen(digits) > BITS_MAX)
		return num_overflow(a);
	num_init(&n);
	mpz_set_str(n.m, digits, radix);
	if (negative)
		mpz_neg(n.m, n.m);
	return num_store(a, &n, out);
}

struct err *
num_parse_spelled(struct arena *a, struct str text, struct str *out)
{
	struct str t = ex_trim(text);
	size_t sign = t.len && (t.p[0] == '-' || t.p[0] == '+');
	int radix = num_radix(str_skip(t, sign));
	struct err *e;

	*out = STR_NONE;
	if (radix != 10) {
		struct str digits = str_skip(t, sign + 2);

		if (!digits.len ||
		    num_digits_end(digits, 0, radix) < digits.len)
			return ex_bad_text(a, "numeric", text);
		return parse_integer(a, without_separators(a, digits, radix),
		    radix, t.p[0] == '-', out);
	}
	e = num_parse(a, str_c(without_separators(a, t, radix)), out);
	return err_is(e, ERRCODE_INVALID_TEXT_REPRESENTATION)
		   ? ex_bad_text(a, "numeric", text)
		   : e;
}
