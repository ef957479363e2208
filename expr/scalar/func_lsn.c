/* The arithmetic of pg_lsn. */
#include "expr/func_define.h"
#include "expr/numeric/numeric.h"
#include "expr/record/record.h"
#include "expr/scalar/lsn.h"
#include "expr/scalar/reg.h"
#include "expr/scalar/system_types.h"

#define SEGMENT_BITS 24

struct val
ex_live_lsn(struct arena *a, uint64_t position, uint32_t database)
{
	struct buf b;

	buf_init(&b, a);
	buf_be64(&b, position);
	buf_be32(&b, database);
	return val_str(EX_PG_LSN, buf_view(&b));
}

struct val
ex_lsn(struct arena *a, uint64_t position)
{
	return ex_plain_lsn(ex_live_lsn(a, position, 0));
}

/* Names the segment with the byte before `position`. */
static struct val
segment_name(struct arena *a, uint64_t position)
{
	uint64_t last = position - 1;

	return val_str(EX_TEXT,
	    str_c(arena_printf(a, "00000001%08X%08X", (uint32_t)(last >> 32),
		(uint32_t)last >> SEGMENT_BITS)));
}

uint64_t
ex_lsn_position(struct val lsn)
{
	struct cur c = cur_of(lsn.u.s);

	return cur_be64(&c);
}

static struct err *
from_numeric(struct arena *a, struct str x, struct val *out)
{
	uint64_t position;
	struct buf digits;

	if (num_is_nan(x) || num_is_inf(x))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot convert %s to pg_lsn",
		    num_is_nan(x) ? "NaN" : "infinity");
	TRY(num_round(a, x, 0, &x));
	buf_init(&digits, a);
	num_text(&digits, x);
	if (!str_u64(buf_view(&digits), &position))
		return ERR(
		    a, ERRCODE_INVALID_PARAMETER_VALUE, "pg_lsn out of range");
	*out = ex_lsn(a, position);
	return NULL;
}

static struct err *
advance(struct arena *a, struct val lsn, struct str bytes, const char *with_nan,
    struct val *out)
{
	if (num_is_nan(bytes))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED, "cannot %s pg_lsn",
		    with_nan);
	TRY(num_add(a, num_of_i128(a, ex_lsn_position(lsn)), bytes, &bytes));
	return from_numeric(a, bytes, out);
}

BODY(convert)
{
	UNUSED(n);
	return from_numeric(ctx->arena, args[0].u.s, out);
}

BODY(add)
{
	bool swapped = args[1].type == EX_PG_LSN;

	UNUSED(n);
	return advance(
	    ctx->arena, args[swapped], args[!swapped].u.s, "add NaN to", out);
}

BODY(subtract)
{
	UNUSED(n);
	return advance(ctx->arena, args[0], num_neg(ctx->arena, args[1].u.s),
	    "subtract NaN from", out);
}

static uint32_t
database_of(struct val live)
{
	struct cur c = cur_of(str_skip(live.u.s, EX_LSN_BYTES));

	return cur_be32(&c);
}

/* The database whose changes count between two LSNs, or 0. */
static uint32_t
measured_database(struct val lower, struct val upper)
{
	if (!ex_is_live_lsn(lower) || !ex_is_live_lsn(upper))
		return 0;
	return database_of(database_of(lower) ? lower : upper);
}

BODY(distance)
{
	const struct ex_names *session = ctx->env ? ctx->env->names : NULL;
	bool negative = ex_lsn_position(args[0]) < ex_lsn_position(args[1]);
	struct val lower = args[!negative], upper = args[negative];
	uint64_t from = ex_lsn_position(lower), to = ex_lsn_position(upper);
	uint32_t database = measured_database(lower, upper);
	uint64_t bytes = to - from;

	UNUSED(n);
	if (bytes && database && session && session->lsn_bytes) {
		bytes = session->lsn_bytes(
		    ctx->env, ctx->arena, database, from, to);
		/* The sign agrees with a comparison, so that waits end at the
		 * right time. But a slot beyond the current LSN lags by 0. */
		if (!bytes && (!negative || database_of(lower)))
			bytes = 1;
	} else if (bytes && session && session->copied_lsn_bytes &&
		   !session->copied_lsn_bytes(
		       ctx->env, ctx->arena, from, to, &bytes)) {
		bytes = to - from;
	}
	ex_set_str(
	    out, num_of_i128(ctx->arena, negative ? -(__int128)bytes : bytes));
	return NULL;
}

BODY(file_name)
{
	UNUSED(n);
	*out = segment_name(ctx->arena, ex_lsn_position(args[0]));
	return NULL;
}

BODY(file_name_offset)
{
	uint64_t position = ex_lsn_position(args[0]);
	struct val fields[] = {segment_name(ctx->arena, position),
	    val_int(EX_INT4, (int64_t)(position % (1u << SEGMENT_BITS)))};

	UNUSED(n);
	return ex_record_make(
	    ctx->arena, EX_RECORD, &ex_func(2850)->columns, fields, 2, out);
}

static const struct ex_func funcs[] = {
    FN(6103, "pg_lsn", convert, EX_PG_LSN, EX_NUMERIC),
    FN_ROBUST(5022, "pg_lsn_pli", add, EX_PG_LSN, EX_PG_LSN, EX_NUMERIC),
    FN_ROBUST(5023, "numeric_pl_pg_lsn", add, EX_PG_LSN, EX_NUMERIC, EX_PG_LSN),
    FN_ROBUST(5024, "pg_lsn_mii", subtract, EX_PG_LSN, EX_PG_LSN, EX_NUMERIC),
    FN_ROBUST(3237, "pg_lsn_mi", distance, EX_NUMERIC, EX_PG_LSN, EX_PG_LSN),
    FN(3165, "pg_wal_lsn_diff", distance, EX_NUMERIC, EX_PG_LSN, EX_PG_LSN),
    FN(2851, "pg_walfile_name", file_name, EX_TEXT, EX_PG_LSN),
    {FN_HEAD(2850, "pg_walfile_name_offset", EX_RECORD, EX_PG_LSN),
	.fn = file_name_offset, .strict = true, FN_NAMES("lsn"),
	FN_COLUMNS({"file_name", EX_TEXT, -1}, {"file_offset", EX_INT4, -1})},
};
static const struct ex_op ops[] = {
    {"+", EX_PG_LSN, EX_NUMERIC, 5022},
    {"+", EX_NUMERIC, EX_PG_LSN, 5023},
    {"-", EX_PG_LSN, EX_NUMERIC, 5024},
    {"-", EX_PG_LSN, EX_PG_LSN, 3237},
};
EX_AREA(ex_funcs_lsn, EX_WITH(ops));
