#include "gateway/system/pg_catalog/typmod_io.h"

#include "expr/array/array.h"
#include "expr/extension/extension.h"
#include "expr/extension/postgis/typmod.h"
#include "expr/func_define.h"
#include "expr/scalar/system_types.h"

#define TYPES(X)                                                               \
	X(EX_BPCHAR, "bpchar", 2913, 2914)                                     \
	X(EX_VARCHAR, "varchar", 2915, 2916)                                   \
	X(EX_TIME, "time", 2909, 2910)                                         \
	X(EX_TIMESTAMP, "timestamp", 2905, 2906)                               \
	X(EX_TIMESTAMPTZ, "timestamptz", 2907, 2908)                           \
	X(EX_INTERVAL, "interval", 2903, 2904)                                 \
	X(EX_TIMETZ, "timetz", 2911, 2912)                                     \
	X(EX_BIT, "bit", 2919, 2920)                                           \
	X(EX_VARBIT, "varbit", 2902, 2921)                                     \
	X(EX_NUMERIC, "numeric", 2917, 2918)
#define CSTRING_ARRAY 1263u

#define ENTRY(type, name, in, out) {type, in, out},
static const struct {
	uint32_t type, in, out;
} entries[] = {
    {EX_GEOMETRY, GEO_FN_GEOMETRY_TYPMOD_IN, GEO_FN_GEOMETRY_TYPMOD_OUT},
    {EX_GEOGRAPHY, GEO_FN_GEOGRAPHY_TYPMOD_IN, GEO_FN_GEOGRAPHY_TYPMOD_OUT},
    TYPES(ENTRY)};

void
gw_set_typmod_functions(struct gw_fill *f, uint32_t type)
{
	uint32_t element = ex_type_elem(type);

	for (size_t i = 0; i < sizeof entries / sizeof *entries; i++)
		if (entries[i].type == type || entries[i].type == element) {
			gw_set_int(f, "typmodin", entries[i].in);
			gw_set_int(f, "typmodout", entries[i].out);
		}
}

static const struct ex_type *
type_of_call(const struct ex_ctx *ctx)
{
	uint32_t id = ctx->call->u.func->id;
	size_t i = 0;

	while (entries[i].in != id && entries[i].out != id)
		i++;
	return ex_type(entries[i].type);
}

BODY(typmod_in)
{
	struct arena *a = ctx->arena;
	struct ex_array given = ex_array_open(args[0]);
	int32_t *numbers = NEW_N(a, int32_t, given.n + 1), typmod;
	struct val v;

	UNUSED(n);
	if (given.dims.n != 1)
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "typmod array must be one-dimensional");
	for (uint32_t i = 0; ex_array_next(&given, &v); i++) {
		if (v.null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "typmod array must not contain nulls");
		TRY(ex_in(a, &ex_env_default, EX_INT4, -1, v.u.s, &v));
		numbers[i] = (int32_t)v.u.i;
	}
	TRY(ex_typmod_in(a, type_of_call(ctx), numbers, given.n, &typmod));
	ex_set_int(out, typmod);
	return NULL;
}

/* Returns what format_type writes after the type's name. */
BODY(typmod_out)
{
	const struct ex_type *t = type_of_call(ctx);
	const char *text =
	    ex_type_format(ctx->arena, t->oid, (int32_t)args[0].u.i);
	bool has_words = t->category == 'D' || t->category == 'T';

	UNUSED(n);
	ex_set_str(out, str_c(text + strcspn(text, has_words ? "( " : "(")));
	return NULL;
}

#define FUNCTION(id, name, body, result, argument)                             \
	{FN_HEAD(id, name, result, argument), .fn = (body), .strict = true,    \
	    .volatility = EX_STABLE, .wants_call = true},
#define BOTH(type, name, in, out)                                              \
	FUNCTION(in, name "typmodin", typmod_in, EX_INT4, CSTRING_ARRAY)       \
	FUNCTION(out, name "typmodout", typmod_out, EX_CSTRING, EX_INT4)

static const struct ex_func funcs[] = {TYPES(BOTH)};
GW_FUNCTIONS(typmod_io);
