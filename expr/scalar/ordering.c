/* Functions that every type derives from its entry: comparisons, the larger and
 * the smaller of two values, and the binary form. */
#include "expr/scalar/ordering.h"

#define COMPARISON(fname, test)                                                \
	EX_BODY(fname)                                                         \
	{                                                                      \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		ex_set_bool(out, ex_cmp(args[0], args[1]) test 0);             \
		return NULL;                                                   \
	}
COMPARISON(ex_order_eq, ==)
COMPARISON(ex_order_ne, !=)
COMPARISON(ex_order_lt, <)
COMPARISON(ex_order_le, <=)
COMPARISON(ex_order_gt, >)
COMPARISON(ex_order_ge, >=)

EX_BODY(ex_order_cmp)
{
	int order = ex_cmp(args[0], args[1]);

	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, (order > 0) - (order < 0));
	return NULL;
}

BODY(larger)
{
	UNUSED(ctx);
	UNUSED(n);
	*out = args[ex_cmp(args[0], args[1]) <= 0];
	return NULL;
}

BODY(smaller)
{
	UNUSED(ctx);
	UNUSED(n);
	*out = args[ex_cmp(args[0], args[1]) >= 0];
	return NULL;
}

BODY(binary_form)
{
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	ex_send(&b, args[0]);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(2457, "bit_send", binary_form, EX_BYTEA, EX_BIT),
    FN(1596, "bitcmp", ex_order_cmp, EX_INT4, EX_BIT, EX_BIT),
    FN(2437, "boolsend", binary_form, EX_BYTEA, EX_BOOL),
    FN(1063, "bpchar_larger", larger, EX_BPCHAR, EX_BPCHAR, EX_BPCHAR),
    FN(1064, "bpchar_smaller", smaller, EX_BPCHAR, EX_BPCHAR, EX_BPCHAR),
    FN(1078, "bpcharcmp", ex_order_cmp, EX_INT4, EX_BPCHAR, EX_BPCHAR),
    FN(2431, "bpcharsend", binary_form, EX_BYTEA, EX_BPCHAR),
    FN(1693, "btboolcmp", ex_order_cmp, EX_INT4, EX_BOOL, EX_BOOL),
    FN(358, "btcharcmp", ex_order_cmp, EX_INT4, EX_CHAR, EX_CHAR),
    FN(354, "btfloat4cmp", ex_order_cmp, EX_INT4, EX_FLOAT4, EX_FLOAT4),
    FN(355, "btfloat8cmp", ex_order_cmp, EX_INT4, EX_FLOAT8, EX_FLOAT8),
    FN(350, "btint2cmp", ex_order_cmp, EX_INT4, EX_INT2, EX_INT2),
    FN(351, "btint4cmp", ex_order_cmp, EX_INT4, EX_INT4, EX_INT4),
    FN(842, "btint8cmp", ex_order_cmp, EX_INT4, EX_INT8, EX_INT8),
    FN(359, "btnamecmp", ex_order_cmp, EX_INT4, EX_NAME, EX_NAME),
    FN(356, "btoidcmp", ex_order_cmp, EX_INT4, EX_OID, EX_OID),
    FN(360, "bttextcmp", ex_order_cmp, EX_INT4, EX_TEXT, EX_TEXT),
    FN(6393, "bytea_larger", larger, EX_BYTEA, EX_BYTEA, EX_BYTEA),
    FN(6394, "bytea_smaller", smaller, EX_BYTEA, EX_BYTEA, EX_BYTEA),
    FN(1954, "byteacmp", ex_order_cmp, EX_INT4, EX_BYTEA, EX_BYTEA),
    FN(2413, "byteasend", binary_form, EX_BYTEA, EX_BYTEA),
    FN(377, "cash_cmp", ex_order_cmp, EX_INT4, EX_MONEY, EX_MONEY),
    FN(2493, "cash_send", binary_form, EX_BYTEA, EX_MONEY),
    FN(898, "cashlarger", larger, EX_MONEY, EX_MONEY, EX_MONEY),
    FN(899, "cashsmaller", smaller, EX_MONEY, EX_MONEY, EX_MONEY),
    FN(2435, "charsend", binary_form, EX_BYTEA, EX_CHAR),
    FN(2499, "cidr_send", binary_form, EX_BYTEA, EX_CIDR),
    FN(1092, "date_cmp", ex_order_cmp, EX_INT4, EX_DATE, EX_DATE),
    FN(1138, "date_larger", larger, EX_DATE, EX_DATE, EX_DATE),
    FN(2469, "date_send", binary_form, EX_BYTEA, EX_DATE),
    FN(1139, "date_smaller", smaller, EX_DATE, EX_DATE, EX_DATE),
    FN(209, "float4larger", larger, EX_FLOAT4, EX_FLOAT4, EX_FLOAT4),
    FN(2425, "float4send", binary_form, EX_BYTEA, EX_FLOAT4),
    FN(211, "float4smaller", smaller, EX_FLOAT4, EX_FLOAT4, EX_FLOAT4),
    FN(223, "float8larger", larger, EX_FLOAT8, EX_FLOAT8, EX_FLOAT8),
    FN(2427, "float8send", binary_form, EX_BYTEA, EX_FLOAT8),
    FN(224, "float8smaller", smaller, EX_FLOAT8, EX_FLOAT8, EX_FLOAT8),
    FN(2497, "inet_send", binary_form, EX_BYTEA, EX_INET),
    FN(770, "int2larger", larger, EX_INT2, EX_INT2, EX_INT2),
    FN(2405, "int2send", binary_form, EX_BYTEA, EX_INT2),
    FN(771, "int2smaller", smaller, EX_INT2, EX_INT2, EX_INT2),
    FN(768, "int4larger", larger, EX_INT4, EX_INT4, EX_INT4),
    FN(2407, "int4send", binary_form, EX_BYTEA, EX_INT4),
    FN(769, "int4smaller", smaller, EX_INT4, EX_INT4, EX_INT4),
    FN(1236, "int8larger", larger, EX_INT8, EX_INT8, EX_INT8),
    FN(2409, "int8send", binary_form, EX_BYTEA, EX_INT8),
    FN(1237, "int8smaller", smaller, EX_INT8, EX_INT8, EX_INT8),
    FN(1315, "interval_cmp", ex_order_cmp, EX_INT4, EX_INTERVAL, EX_INTERVAL),
    FN(1198, "interval_larger", larger, EX_INTERVAL, EX_INTERVAL, EX_INTERVAL),
    FN(2479, "interval_send", binary_form, EX_BYTEA, EX_INTERVAL),
    FN(1197, "interval_smaller", smaller, EX_INTERVAL, EX_INTERVAL,
	EX_INTERVAL),
    FN(4119, "macaddr8_cmp", ex_order_cmp, EX_INT4, EX_MACADDR8, EX_MACADDR8),
    FN(3447, "macaddr8_send", binary_form, EX_BYTEA, EX_MACADDR8),
    FN(836, "macaddr_cmp", ex_order_cmp, EX_INT4, EX_MACADDR, EX_MACADDR),
    FN(2495, "macaddr_send", binary_form, EX_BYTEA, EX_MACADDR),
    FN(2423, "namesend", binary_form, EX_BYTEA, EX_NAME),
    FN(926, "network_cmp", ex_order_cmp, EX_INT4, EX_INET, EX_INET),
    FN(3562, "network_larger", larger, EX_INET, EX_INET, EX_INET),
    FN(3563, "network_smaller", smaller, EX_INET, EX_INET, EX_INET),
    FN(1769, "numeric_cmp", ex_order_cmp, EX_INT4, EX_NUMERIC, EX_NUMERIC),
    FN(1767, "numeric_larger", larger, EX_NUMERIC, EX_NUMERIC, EX_NUMERIC),
    FN(2461, "numeric_send", binary_form, EX_BYTEA, EX_NUMERIC),
    FN(1766, "numeric_smaller", smaller, EX_NUMERIC, EX_NUMERIC, EX_NUMERIC),
    FN(1965, "oidlarger", larger, EX_OID, EX_OID, EX_OID),
    FN(2419, "oidsend", binary_form, EX_BYTEA, EX_OID),
    FN(1966, "oidsmaller", smaller, EX_OID, EX_OID, EX_OID),
    FN(458, "text_larger", larger, EX_TEXT, EX_TEXT, EX_TEXT),
    FN(459, "text_smaller", smaller, EX_TEXT, EX_TEXT, EX_TEXT),
    FN(2415, "textsend", binary_form, EX_BYTEA, EX_TEXT),
    FN(1107, "time_cmp", ex_order_cmp, EX_INT4, EX_TIME, EX_TIME),
    FN(1377, "time_larger", larger, EX_TIME, EX_TIME, EX_TIME),
    FN(2471, "time_send", binary_form, EX_BYTEA, EX_TIME),
    FN(1378, "time_smaller", smaller, EX_TIME, EX_TIME, EX_TIME),
    FN(2045, "timestamp_cmp", ex_order_cmp, EX_INT4, EX_TIMESTAMP,
	EX_TIMESTAMP),
    FN(2036, "timestamp_larger", larger, EX_TIMESTAMP, EX_TIMESTAMP,
	EX_TIMESTAMP),
    FN(2475, "timestamp_send", binary_form, EX_BYTEA, EX_TIMESTAMP),
    FN(2035, "timestamp_smaller", smaller, EX_TIMESTAMP, EX_TIMESTAMP,
	EX_TIMESTAMP),
    FN(1314, "timestamptz_cmp", ex_order_cmp, EX_INT4, EX_TIMESTAMPTZ,
	EX_TIMESTAMPTZ),
    FN(1196, "timestamptz_larger", larger, EX_TIMESTAMPTZ, EX_TIMESTAMPTZ,
	EX_TIMESTAMPTZ),
    FN(2477, "timestamptz_send", binary_form, EX_BYTEA, EX_TIMESTAMPTZ),
    FN(1195, "timestamptz_smaller", smaller, EX_TIMESTAMPTZ, EX_TIMESTAMPTZ,
	EX_TIMESTAMPTZ),
    FN(1358, "timetz_cmp", ex_order_cmp, EX_INT4, EX_TIMETZ, EX_TIMETZ),
    FN(1379, "timetz_larger", larger, EX_TIMETZ, EX_TIMETZ, EX_TIMETZ),
    FN(2473, "timetz_send", binary_form, EX_BYTEA, EX_TIMETZ),
    FN(1380, "timetz_smaller", smaller, EX_TIMETZ, EX_TIMETZ, EX_TIMETZ),
    FN(2960, "uuid_cmp", ex_order_cmp, EX_INT4, EX_UUID, EX_UUID),
    FN(2962, "uuid_send", binary_form, EX_BYTEA, EX_UUID),
    FN(2459, "varbit_send", binary_form, EX_BYTEA, EX_VARBIT),
    FN(1672, "varbitcmp", ex_order_cmp, EX_INT4, EX_VARBIT, EX_VARBIT),
    FN(2433, "varcharsend", binary_form, EX_BYTEA, EX_VARCHAR),
};
EX_FUNCS(ex_funcs_ordering);
