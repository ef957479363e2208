/* pg_size_pretty and pg_size_bytes: numbers of bytes with binary units. */
#include <ctype.h>

#include "expr/func_int.h"
#include "expr/numeric/numeric.h"
#include "expr/type_impl.h"

static const char *const units[] = {"bytes", "kB", "MB", "GB", "TB", "PB"};
#define N_UNITS (sizeof units / sizeof *units)

/* x in the unit with this index, rounded half away from zero. */
static struct err *
in_unit(struct arena *a, struct str x, size_t unit, struct str *out)
{
	int64_t size = INT64_C(1) << (10 * unit);

	*out = x;
	if (!unit)
		return NULL;
	TRY(num_add(a, x, num_of_i64(a, size / 2 * num_sign(x)), &x));
	return num_div_trunc(a, x, num_of_i64(a, size), out);
}

/* Takes the smallest unit in which the number stays below 10240. */
BODY(size_pretty)
{
	struct arena *a = ctx->arena;
	struct str x = args[0].type == EX_NUMERIC ? args[0].u.s
						  : num_of_i64(a, args[0].u.i);
	struct str shown;
	size_t unit = 0;
	struct buf b;

	UNUSED(n);
	for (;; unit++) {
		TRY(in_unit(a, x, unit, &shown));
		if (unit + 1 == N_UNITS ||
		    num_cmp(num_abs(a, shown), num_of_i64(a, 10240)) < 0)
			break;
	}
	buf_init(&b, a);
	num_text(&b, shown);
	buf_printf(&b, " %s", units[unit]);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

static size_t
after_digits(struct str s, size_t at)
{
	while (at < s.len && isdigit((unsigned char)s.p[at]))
		at++;
	return at;
}

static size_t
after_sign(struct str s, size_t at)
{
	return at + (at < s.len && (s.p[at] == '-' || s.p[at] == '+'));
}

/* The length of the number at the start of s; 0 if there is none. */
static size_t
number_length(struct str s)
{
	size_t first = after_sign(s, 0), end = after_digits(s, first);
	bool point = end < s.len && s.p[end] == '.';

	if (point)
		end = after_digits(s, end + 1);
	if (end == first + point)
		return 0;
	if (end == s.len || tolower((unsigned char)s.p[end]) != 'e')
		return end;
	first = after_sign(s, end + 1);
	return after_digits(s, first) > first ? after_digits(s, first) : end;
}

BODY(size_bytes)
{
	struct arena *a = ctx->arena;
	struct str s = ex_trim(args[0].u.s), x;
	size_t len = number_length(s), unit = 0;
	struct str name = ex_trim(str_skip(s, len));
	struct err *e;

	UNUSED(n);
	if (str_ieq(name, STR("B")))
		name = STR_NONE;
	while (name.len && unit < N_UNITS && !str_ieq(name, str_c(units[unit])))
		unit++;
	if (len)
		TRY(num_parse(a, str_of(s.p, len), &x));
	if (len && unit < N_UNITS) {
		TRY(num_mul(
		    a, x, num_of_i64(a, INT64_C(1) << (10 * unit)), &x));
		out->null = false;
		return num_to_int(a, x, EX_INT8, &out->u.i);
	}
	e = ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, "invalid size: \"%.*s\"",
	    STR_FMT(args[0].u.s));
	if (!len)
		return e;
	return err_hint(
	    err_detail(e, "Invalid size unit: \"%.*s\".", STR_FMT(name)),
	    "Valid units are \"bytes\", \"kB\", \"MB\", \"GB\", \"TB\", and "
	    "\"PB\".");
}

static const struct ex_func funcs[] = {
    FN(2288, "pg_size_pretty", size_pretty, EX_TEXT, EX_INT8),
    FN(3166, "pg_size_pretty", size_pretty, EX_TEXT, EX_NUMERIC),
    FN(3334, "pg_size_bytes", size_bytes, EX_INT8, EX_TEXT),
};
EX_FUNCS(ex_funcs_size);
