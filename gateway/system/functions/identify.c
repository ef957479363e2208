/* pg_identify_object() and pg_identify_object_as_address(). */
#include "cluster/catalog_kind.h"
#include "expr/record/record.h"
#include "gateway/system/address.h"

/* Returns the object type to report for a missing object, or NULL. */
static const char *
general_type(uint32_t catalog)
{
	static const struct {
		uint32_t catalog;
		const char *type;
	} types[] = {{GW_PG_CLASS, "relation"}, {GW_PG_PROC, "routine"},
	    {GW_PG_CONSTRAINT, "constraint"}, {GW_PG_ATTRDEF, "default value"},
	    {GW_PG_REWRITE, "rule"}};

	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (types[i].catalog == catalog)
			return types[i].type;
	CL_EACH_KIND (k)
		if (catalog && cl_kinds[k].catalog == catalog)
			return cl_kinds[k].name;
	return NULL;
}

static struct err *
find(const struct ex_ctx *ctx, const struct val *args, struct gw_address *out)
{
	const uint32_t catalog = (uint32_t)args[0].u.i,
		       oid = (uint32_t)args[1].u.i;
	const struct gw_address *x;
	struct gw_caller call;

	*out = (struct gw_address){.type = general_type(catalog),
	    .names = val_null(EX_TEXT_ARRAY),
	    .args = val_null(EX_TEXT_ARRAY)};
	TRY(gw_caller_of(ctx, &call));
	x = gw_address_find(
	    ctx->arena, &call.env, catalog, oid, (uint32_t)args[2].u.i);
	if (!x && (!out->type || (oid && oid < CL_ID_FIRST)))
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot identify built-in object %u of catalog %u", oid,
		    catalog);
	if (!x)
		return NULL;
	*out = *x;
	/* A column is shown with the name of its relation. */
	if (x->attnum)
		x = gw_address_find(ctx->arena, &call.env, catalog, oid, 0);
	out->label = x->unique ? x->label : STR_NONE;
	return NULL;
}

static struct val
quoted(struct arena *a, struct str name)
{
	return gw_text_or_null(
	    name.len ? str_c(sql_print_ident(a, name)) : name);
}

BODY(identify)
{
	struct arena *a = ctx->arena;
	struct gw_address x;

	UNUSED(n);
	TRY(find(ctx, args, &x));
	return ex_record_make(a, EX_RECORD, &ctx->call->u.func->columns,
	    (struct val[]){gw_text_or_null(str_c(x.type)),
		quoted(a, gw_address_schema(&x)), quoted(a, x.label),
		gw_text_or_null(str_c(x.identity))},
	    4, out);
}

BODY(identify_as_address)
{
	struct gw_address x;

	UNUSED(n);
	TRY(find(ctx, args, &x));
	return ex_record_make(ctx->arena, EX_RECORD,
	    &ctx->call->u.func->columns,
	    (struct val[]){gw_text_or_null(str_c(x.type)), x.names, x.args}, 3,
	    out);
}

#define IDENTIFY(id, name, body)                                               \
	FN_HEAD(id, name, EX_RECORD, EX_OID, EX_OID, EX_INT4),                 \
	    .fn = body, .strict = true, .volatility = EX_STABLE,               \
	    .wants_call = true, FN_NAMES("classid", "objid", "objsubid")

static const struct ex_func funcs[] = {
    {IDENTIFY(3839, "pg_identify_object", identify),
	FN_COLUMNS({"type", EX_TEXT, -1}, {"schema", EX_TEXT, -1},
	    {"name", EX_TEXT, -1}, {"identity", EX_TEXT, -1})},
    {IDENTIFY(3382, "pg_identify_object_as_address", identify_as_address),
	FN_COLUMNS({"type", EX_TEXT, -1}, {"object_names", EX_TEXT_ARRAY, -1},
	    {"object_args", EX_TEXT_ARRAY, -1})},
};
GW_FUNCTIONS(identify);
