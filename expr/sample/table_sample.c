#include "expr/sample/table_sample.h"

#include "base/float_bits.h"

#include <endian.h>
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

BODY(checked_size)
{
	UNUSED(n);
	if (args[0].null)
		return ERR(ctx->arena, ERRCODE_INVALID_TABLESAMPLE_ARGUMENT,
		    "TABLESAMPLE parameter cannot be null");
	if (args[0].u.i < 0)
		return ERR(ctx->arena, ERRCODE_INVALID_TABLESAMPLE_ARGUMENT,
		    "sample size must not be negative");
	*out = args[0];
	return NULL;
}

/* About what a scan reads from the cache. */
#define ROWS_PER_MS 1000

BODY(share_of_time)
{
	const double rows = args[1].null ? 0 : (double)args[1].u.i;
	double wanted;

	UNUSED(n);
	if (args[0].null)
		return ERR(ctx->arena, ERRCODE_INVALID_TABLESAMPLE_ARGUMENT,
		    "TABLESAMPLE parameter cannot be null");
	if (!(args[0].u.d >= 0))
		return ERR(ctx->arena, ERRCODE_INVALID_TABLESAMPLE_ARGUMENT,
		    "sample collection time must not be negative");
	wanted = args[0].u.d * ROWS_PER_MS;
	ex_set_double(out, wanted > rows ? 100
			   : wanted > 0  ? 100 * wanted / rows
					 : 0);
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

static bool
is_chosen(struct str bytes, double share, double seed)
{
	uint64_t hash = XXH64(bytes.p, bytes.len, double_bits(seed));

	return (double)(hash >> 11) * 0x1p-53 < share;
}

BODY(in_sample)
{
	struct ex_row_id row;

	UNUSED(ctx);
	UNUSED(n);
	if (ex_tid_row(args[0], &row))
		ex_set_bool(out, is_chosen(row.key, args[1].u.d, args[2].u.d));
	return NULL;
}

bool
ex_in_block_sample(int64_t key, double share, double seed)
{
	uint64_t block = htole64((uint64_t)ex_sample_block(key));

	return is_chosen(str_of(&block, sizeof block), share, seed);
}

BODY(in_block_sample)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_bool(
	    out, ex_in_block_sample(args[0].u.i, args[1].u.d, args[2].u.d));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_NULLS(EX_FN_SAMPLE_FRACTION, "skaidb.sample_fraction", fraction,
	EX_IMMUTABLE, EX_FLOAT8, EX_FLOAT4),
    FN_NULLS(EX_FN_SAMPLE_SEED, "skaidb.sample_seed", checked_seed,
	EX_IMMUTABLE, EX_FLOAT8, EX_FLOAT8),
    FN(EX_FN_IN_SAMPLE, "skaidb.in_sample", in_sample, EX_BOOL, EX_TID,
	EX_FLOAT8, EX_FLOAT8),
    FN(EX_FN_IN_BLOCK_SAMPLE, "skaidb.in_block_sample", in_block_sample,
	EX_BOOL, EX_INT8, EX_FLOAT8, EX_FLOAT8),
    FN_NULLS(EX_FN_SAMPLE_SIZE, "skaidb.sample_size", checked_size,
	EX_IMMUTABLE, EX_INT8, EX_INT8),
    FN_NULLS(EX_FN_SAMPLE_TIME, "skaidb.sample_time", share_of_time,
	EX_IMMUTABLE, EX_FLOAT8, EX_FLOAT8, EX_INT8),
};
EX_FUNCS(ex_funcs_table_sample);
