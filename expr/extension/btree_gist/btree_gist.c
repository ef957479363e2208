/* btree_gist: scalar operator classes for gist, and the distance operator. */
#include <math.h>

#include "expr/extension/extension.h"
#include "expr/inverted/opclass.h"

/* The id, the name, the types of the operands and of the result, and the id of
 * the subtraction. */
#define DISTANCES(X)                                                           \
	X(2030350, "cash", EX_MONEY, EX_MONEY, 895)                            \
	X(2030351, "date", EX_DATE, EX_INT4, 1140)                             \
	X(2030352, "float4", EX_FLOAT4, EX_FLOAT4, 205)                        \
	X(2030353, "float8", EX_FLOAT8, EX_FLOAT8, 219)                        \
	X(2030354, "int2", EX_INT2, EX_INT2, 180)                              \
	X(2030355, "int4", EX_INT4, EX_INT4, 181)                              \
	X(2030356, "int8", EX_INT8, EX_INT8, 464)                              \
	X(2030357, "interval", EX_INTERVAL, EX_INTERVAL, 1170)                 \
	X(2030358, "oid", EX_OID, EX_OID, 464)                                 \
	X(2030359, "time", EX_TIME, EX_INTERVAL, 1690)                         \
	X(2030360, "ts", EX_TIMESTAMP, EX_INTERVAL, 2031)                      \
	X(2030361, "tstz", EX_TIMESTAMPTZ, EX_INTERVAL, 1188)
#define FIRST_ID 2030350u

#define SUBTRACTION(id, name, type, result, minus) [(id)-FIRST_ID] = (minus),
static const uint32_t subtractions[] = {DISTANCES(SUBTRACTION)};

/* Takes the greater value first. Returns false if subtraction gives the result.
 */
static bool
special_distance(const struct val *pair, bool equal, struct val *out)
{
	uint32_t type = pair->type;

	if (type == EX_OID)
		ex_set_int(out, pair[0].u.i - pair[1].u.i);
	else if ((type == EX_FLOAT4 || type == EX_FLOAT8) &&
		 (equal || isnan(pair[0].u.d)))
		ex_set_double(out, equal ? 0 : HUGE_VAL);
	else if ((type == EX_TIMESTAMP || type == EX_TIMESTAMPTZ) &&
		 (pair[0].u.i == INT64_MAX || pair[1].u.i == INT64_MIN))
		ex_set_interval(
		    out, (struct ex_interval){INT64_MAX, INT32_MAX, INT32_MAX});
	return !out->null;
}

BODY(distance)
{
	int order = ex_type(args[0].type)->cmp(args[0], args[1]);
	const struct val pair[2] = {args[order < 0], args[order >= 0]};
	uint32_t minus = subtractions[ctx->call->u.func->id - FIRST_ID];

	if (special_distance(pair, order == 0, out))
		return NULL;
	return ex_func(minus)->fn(ctx, pair, n, out);
}

#define FUNCTION(id, name, type, result, minus)                                \
	{FN_HEAD(id, "btree_gist." name "_dist", result, type, type),          \
	    .fn = distance, .strict = true, .wants_call = true},
#define OPERATOR(id, name, type, result, minus) {"<->", type, type, id},

static const struct ex_func funcs[] = {DISTANCES(FUNCTION)};
static const struct ex_op ops[] = {DISTANCES(OPERATOR)};

static const struct ex_opclass opclasses[] = {
    {2030300, "gist_bit_ops", EX_GIST, EX_BIT, .is_default = true},
    {2030301, "gist_bool_ops", EX_GIST, EX_BOOL, .is_default = true},
    {2030302, "gist_bpchar_ops", EX_GIST, EX_BPCHAR, .is_default = true},
    {2030303, "gist_bytea_ops", EX_GIST, EX_BYTEA, .is_default = true},
    {2030304, "gist_cash_ops", EX_GIST, EX_MONEY, .is_default = true},
    {2030305, "gist_cidr_ops", EX_GIST, EX_CIDR, .is_default = true},
    {2030306, "gist_date_ops", EX_GIST, EX_DATE, .is_default = true},
    {2030307, "gist_enum_ops", EX_GIST, EX_ANYENUM, .is_default = true},
    {2030308, "gist_float4_ops", EX_GIST, EX_FLOAT4, .is_default = true},
    {2030309, "gist_float8_ops", EX_GIST, EX_FLOAT8, .is_default = true},
    {2030310, "gist_inet_ops", EX_GIST, EX_INET, .is_default = true},
    {2030311, "gist_int2_ops", EX_GIST, EX_INT2, .is_default = true},
    {2030312, "gist_int4_ops", EX_GIST, EX_INT4, .is_default = true},
    {2030313, "gist_int8_ops", EX_GIST, EX_INT8, .is_default = true},
    {2030314, "gist_interval_ops", EX_GIST, EX_INTERVAL, .is_default = true},
    {2030315, "gist_macaddr_ops", EX_GIST, EX_MACADDR, .is_default = true},
    {2030316, "gist_macaddr8_ops", EX_GIST, EX_MACADDR8, .is_default = true},
    {2030317, "gist_numeric_ops", EX_GIST, EX_NUMERIC, .is_default = true},
    {2030318, "gist_oid_ops", EX_GIST, EX_OID, .is_default = true},
    {2030319, "gist_text_ops", EX_GIST, EX_TEXT, .is_default = true},
    {2030320, "gist_time_ops", EX_GIST, EX_TIME, .is_default = true},
    {2030321, "gist_timestamp_ops", EX_GIST, EX_TIMESTAMP, .is_default = true},
    {2030322, "gist_timestamptz_ops", EX_GIST, EX_TIMESTAMPTZ,
	.is_default = true},
    {2030323, "gist_timetz_ops", EX_GIST, EX_TIMETZ, .is_default = true},
    {2030324, "gist_uuid_ops", EX_GIST, EX_UUID, .is_default = true},
    {2030325, "gist_vbit_ops", EX_GIST, EX_VARBIT, .is_default = true},
};

static EX_AREA(area, EX_WITH(ops));
static const struct ex_funcs *const areas[] = {&area};
EX_EXTENSION(btree_gist, .name = "btree_gist", .version = "1.7",
    .comment = "scalar columns in gist indexes", EX_WITH(areas),
    EX_WITH(opclasses));
