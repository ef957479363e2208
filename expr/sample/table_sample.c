#include "expr/sample/table_sample.h"

#include <xxhash.h>

#include "expr/func_int.h"
#include "expr/scalar/tid.h"

BODY(fraction)
{
	UNUSED(n);
	if (args[0].null)
		return ERR(ctx->arena, ERRCODE_INVALID_TABLESAMPLE_ARGUMENT,
		    "TABLESAMPLE parameter cannot be null");
	if (!(args[0].u.d >= 0 && args[0].u.d <= 100))
		return ERR(ctx->arena, ERRCODE_INVALID_TABLESAMPLE_ARGUMENT,
		    "sample percentage must be between 0 and 100");
	ex_set_double(out, args[0].u.d / 100);
	return NULL;
}

BODY(checked_seed)
{
	UNUSED(n);
	if (args[0].null)
		return ERR(ctx->arena, ERRCODE_INVALID_TABLESAMPLE_REPEAT,
		    "TABLESAMPLE REPEATABLE parameter cannot be null");
	*out = args[0];
	return NULL;
}

BODY(in_sample)
{
	struct ex_row_id row;
	uint64_t seed, hash;

	UNUSED(ctx);
	UNUSED(n);
	if (!ex_tid_row(args[0], &row))
		return NULL;
	memcpy(&seed, &args[2].u.d, sizeof seed);
	hash = XXH64(row.key.p, row.key.len, seed);
	ex_set_bool(out, (double)(hash >> 11) * 0x1p-53 < args[1].u.d);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_NULLS(EX_FN_SAMPLE_FRACTION, "skaidb.sample_fraction", fraction,
	EX_IMMUTABLE, EX_FLOAT8, EX_FLOAT4),
    FN_NULLS(EX_FN_SAMPLE_SEED, "skaidb.sample_seed", checked_seed,
	EX_IMMUTABLE, EX_FLOAT8, EX_FLOAT8),
    FN(EX_FN_IN_SAMPLE, "skaidb.in_sample", in_sample, EX_BOOL, EX_TID,
	EX_FLOAT8, EX_FLOAT8),
};
EX_FUNCS(ex_funcs_table_sample);
