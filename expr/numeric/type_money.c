/* money: a number of cents in u.i, written as lc_monetary asks.  Rows and keys
 * hold it as they hold a bigint. */
#include <ctype.h>
#include <math.h>

#include "base/guard.h"
#include "expr/numeric/currency.h"
#include "expr/numeric/numeric.h"
#include "expr/scalar/ordering.h"
#include "expr/type_impl.h"

static void
skip_all(struct str *s, const char *set)
{
	while (s->len && s->p[0] && strchr(set, s->p[0]))
		*s = str_skip(*s, 1);
}

static bool
take(struct str *s, char c)
{
	skip_all(s, " \t\n\r");
	return str_take_char(s, c);
}

static bool
take_symbol(struct str *s, const struct ex_currency *c)
{
	skip_all(s, " \t\n\r");
	return ex_currency_skip(c, s);
}

static const struct ex_currency *
currency_of(const struct ex_env *env)
{
	return env ? env->currency : NULL;
}

/* Reads digits, commas and a point, and rounds to cents.  The result saturates
 * above the range of the type. */
static __int128
take_cents(struct str *s)
{
	__int128 cents = 0;
	int places = -1; /* digits after the point */

	for (; s->len; *s = str_skip(*s, 1)) {
		char c = s->p[0];

		if (c == '.' && places < 0) {
			places = 0;
		} else if (!isdigit((unsigned char)c)) {
			if (c != ',')
				break;
		} else if (places < 2) {
			if (cents <= UINT64_MAX)
				cents = cents * 10 + (c - '0');
			places += places >= 0;
		} else if (places == 2) {
			cents += c >= '5';
			places++;
		}
	}
	return cents * (places <= 0 ? 100 : places == 1 ? 10 : 1);
}

static struct err *
money_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	const struct ex_currency *c = currency_of(env);
	struct str s = text;
	bool negative;
	__int128 cents;

	UNUSED(typmod);
	if (c && !c->symbol)
		return ex_currency_unsupported(a, "input of type money");
	(void)take_symbol(&s, c);
	negative = take(&s, '-') || take(&s, '(');
	if (!negative)
		(void)take(&s, '+');
	(void)take_symbol(&s, c);
	skip_all(&s, " \t\n\r");
	cents = take_cents(&s);
	for (;;) {
		guard_poll();
		skip_all(&s, " \t\n\r)+");
		if (take(&s, '-'))
			negative = true;
		else if (!take_symbol(&s, c))
			break;
	}
	if (cents > (__int128)INT64_MAX + negative)
		return ex_bad_range(a, "money", text);
	if (s.len)
		return ex_bad_text(a, "money", text);
	*out = val_int(EX_MONEY, (int64_t)(negative ? -cents : cents));
	return NULL;
}

static void
money_out(struct buf *b, const struct ex_env *env, struct val v)
{
	unsigned long long cents =
	    v.u.i < 0 ? -(uint64_t)v.u.i : (uint64_t)v.u.i;
	unsigned long long dollars = cents / 100, group = 1;
	const struct ex_currency *c = currency_of(env);

	if (c && !c->symbol) {
		guard_fail(
		    ex_currency_unsupported(b->arena, "output of type money"));
		/* A message must not hide its own error, so it shows the stored
		 * number and names no currency. */
		buf_str(b, v.u.i < 0 ? STR("-") : STR(""));
		buf_printf(b, "%llu.%02llu", dollars, cents % 100);
		return;
	}
	while (dollars / group >= 1000)
		group *= 1000;
	buf_printf(b, "%s%s%llu", v.u.i < 0 ? "-" : "", c ? c->symbol : "$",
	    dollars / group);
	while ((group /= 1000) > 0)
		buf_printf(b, ",%03llu", dollars / group % 1000);
	buf_printf(b, ".%02llu", cents % 100);
}

static struct err *
money_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(ex_recv(a, EX_INT8, typmod, bytes, out));
	out->type = EX_MONEY;
	return NULL;
}

static void
money_row_enc(struct buf *b, struct val v)
{
	ex_type_def_int8.row_enc(b, v);
}

static const struct ex_type money_type = {
    .oid = EX_MONEY,
    .name = "money",
    .sql_name = "money",
    .len = 8,
    .category = 'N',
    .array = 791,
    .tag = CL_TAG_MONEY,
    .by_value = true,
    .in = money_in,
    .out = money_out,
    .recv = money_recv,
    .send = ex_send_be64,
    .cmp = ex_cmp_int,
    .key_enc = ex_key_enc_int,
    .key_dec = ex_key_dec_int,
    .key_exact = true,
    .row_enc = money_row_enc,
    .row_dec = ex_row_dec_int8,
};

/* ---- arithmetic ---- */

static struct err *
give(const struct ex_ctx *ctx, __int128 cents, struct val *out)
{
	if (cents < INT64_MIN || cents > INT64_MAX)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "money out of range");
	ex_set_int(out, (int64_t)cents);
	return NULL;
}

static struct err *
give_rounded(const struct ex_ctx *ctx, double cents, struct val *out)
{
	return give(
	    ctx, (__int128)(fabs(cents) < 0x1p64 ? rint(cents) : 0x1p64), out);
}

static bool
is_float(struct val v)
{
	return v.type == EX_FLOAT4 || v.type == EX_FLOAT8;
}

BODY(plus)
{
	UNUSED(n);
	return give(ctx, (__int128)args[0].u.i + args[1].u.i, out);
}

BODY(minus)
{
	UNUSED(n);
	return give(ctx, (__int128)args[0].u.i - args[1].u.i, out);
}

/* The arguments are an amount and a number, in either order. */
BODY(times)
{
	bool swapped = args[0].type != EX_MONEY;
	struct val cents = args[swapped], by = args[!swapped];

	UNUSED(n);
	if (is_float(by))
		return give_rounded(ctx, (double)cents.u.i * by.u.d, out);
	return give(ctx, (__int128)cents.u.i * by.u.i, out);
}

BODY(divide)
{
	struct val cents = args[0], by = args[1];

	UNUSED(n);
	if (is_float(by) ? by.u.d == 0 : by.u.i == 0)
		return ERR(
		    ctx->arena, ERRCODE_DIVISION_BY_ZERO, "division by zero");
	if (is_float(by))
		return give_rounded(ctx, (double)cents.u.i / by.u.d, out);
	if (by.type != EX_MONEY)
		return give(ctx, (__int128)cents.u.i / by.u.i, out);
	ex_set_double(out, (double)cents.u.i / (double)by.u.i);
	return NULL;
}

static struct err *
check_cents(const struct ex_ctx *ctx)
{
	const struct ex_currency *c = currency_of(ctx->env);

	if (c && !c->has_cents)
		return ex_currency_unsupported(
		    ctx->arena, "a cast of type money");
	return NULL;
}

BODY(of_number)
{
	struct arena *a = ctx->arena;
	struct str x = args[0].type == EX_NUMERIC ? args[0].u.s
						  : num_of_i64(a, args[0].u.i);

	UNUSED(n);
	TRY(check_cents(ctx));
	TRY(num_mul(a, x, num_of_i64(a, 100), &x));
	out->null = false;
	return num_to_int(a, x, EX_INT8, &out->u.i);
}

BODY(to_numeric)
{
	UNUSED(n);
	TRY(check_cents(ctx));
	ex_set_str(out, num_of_scaled(ctx->arena, args[0].u.i, 2));
	return NULL;
}

#define M EX_MONEY
#define SCALING(t, name, mul, mul_swapped, div)                                \
	FN_ROBUST(mul, "cash_mul_" name, times, M, M, t),                      \
	    FN_ROBUST(mul_swapped, name "_mul_cash", times, M, t, M),          \
	    FN_IS(EX_CHECKS_LAST, div, "cash_div_" name, divide, M, M, t)
#define SCALING_OPS(t, mul, mul_swapped, div)                                  \
	OPERATOR_LINE("*", M, t, mul), OPERATOR_LINE("*", t, M, mul_swapped),  \
	    OPERATOR_LINE("/", M, t, div)

static const struct ex_func funcs[] = {
    ORDER_FUNCS("cash_", M, 888, 889, 890, 891, 892, 893),
    FN_ROBUST(894, "cash_pl", plus, M, M, M),
    FN_ROBUST(895, "cash_mi", minus, M, M, M),
    FN_IS(EX_CHECKS_LAST, 3822, "cash_div_cash", divide, EX_FLOAT8, M, M),
    SCALING(EX_INT2, "int2", 866, 863, 867),
    SCALING(EX_INT4, "int4", 864, 862, 865),
    SCALING(EX_INT8, "int8", 3344, 3399, 3345),
    SCALING(EX_FLOAT4, "flt4", 846, 848, 847),
    SCALING(EX_FLOAT8, "flt8", 896, 919, 897),
    FN(3811, "money", of_number, M, EX_INT4),
    FN(3812, "money", of_number, M, EX_INT8),
    FN(3824, "money", of_number, M, EX_NUMERIC),
    FN(3823, "numeric", to_numeric, EX_NUMERIC, M),
};
static const struct ex_op ops[] = {
    ORDER_OPS(M, 888, 889, 890, 891, 892, 893),
    {"+", M, M, 894},
    {"-", M, M, 895},
    {"/", M, M, 3822},
    SCALING_OPS(EX_INT2, 866, 863, 867),
    SCALING_OPS(EX_INT4, 864, 862, 865),
    SCALING_OPS(EX_INT8, 3344, 3399, 3345),
    SCALING_OPS(EX_FLOAT4, 846, 848, 847),
    SCALING_OPS(EX_FLOAT8, 896, 919, 897),
};
static const struct ex_cast casts[] = {
    {EX_INT4, M, EX_ASSIGNMENT, 3811},
    {EX_INT8, M, EX_ASSIGNMENT, 3812},
    {EX_NUMERIC, M, EX_ASSIGNMENT, 3824},
    {M, EX_NUMERIC, EX_ASSIGNMENT, 3823},
};
static const struct ex_type *const types[] = {&money_type};
EX_AREA(ex_funcs_money, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
