/* The extension hstore, and its functions that look up and change pairs. */
#include "expr/extension/hstore/hstore.h"

#include "expr/array/array.h"

/* ---- lookups ---- */

BODY(fetch)
{
	struct hs_map m = ex_hstore_open(args[0]);

	UNUSED(ctx);
	UNUSED(n);
	(void)ex_hstore_find(&m, args[1].u.s, out);
	return NULL;
}

BODY(exists)
{
	struct hs_map m = ex_hstore_open(args[0]);
	struct val value;

	UNUSED(ctx);
	UNUSED(n);
	ex_set_bool(out, ex_hstore_find(&m, args[1].u.s, &value));
	return NULL;
}

BODY(is_defined)
{
	TRY(fetch(ctx, args, n, out));
	ex_set_bool(out, !out->null);
	return NULL;
}

/* Whether some key of the array is present, or else whether one is missing. */
static bool
any_key(const struct val *args, bool present)
{
	struct hs_map m = ex_hstore_open(args[0]);
	struct ex_array keys = ex_array_open(args[1]);
	struct val key, value;

	while (ex_array_next(&keys, &key))
		if (!key.null && ex_hstore_find(&m, key.u.s, &value) == present)
			return true;
	return false;
}

static bool
has_pair(const struct hs_map *m, struct hs_pair p)
{
	struct val v;

	return ex_hstore_find(m, p.key, &v) && v.null == p.value.null &&
	       (v.null || str_eq(v.u.s, p.value.u.s));
}

static bool
includes(struct val whole, struct val part)
{
	struct hs_map x = ex_hstore_open(whole), y = ex_hstore_open(part);

	for (uint32_t i = 0; i < y.n; i++)
		if (!has_pair(&x, ex_hstore_at(&y, i)))
			return false;
	return true;
}

#define PREDICATE(name, test)                                                  \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		ex_set_bool(out, test);                                        \
		return NULL;                                                   \
	}
PREDICATE(exists_any, any_key(args, true))
PREDICATE(exists_all, !any_key(args, false))
PREDICATE(contains, includes(args[0], args[1]))
PREDICATE(contained, includes(args[1], args[0]))

BODY(fetch_all)
{
	struct hs_map m = ex_hstore_open(args[0]);
	struct ex_array keys = ex_array_open(args[1]);
	struct ex_array_builder b;
	struct val key;

	UNUSED(n);
	ex_array_begin(&b, ctx->arena, EX_TEXT);
	while (ex_array_next(&keys, &key)) {
		struct val value = val_null(EX_TEXT);

		if (!key.null)
			(void)ex_hstore_find(&m, key.u.s, &value);
		TRY(ex_array_add(&b, value));
	}
	return ex_array_finish(&b, ctx->arena, &keys.dims, out);
}

BODY(slice)
{
	struct hs_map m = ex_hstore_open(args[0]);
	struct ex_array keys = ex_array_open(args[1]);
	struct hs_builder b = {.arena = ctx->arena};
	struct val key, value;

	UNUSED(n);
	while (ex_array_next(&keys, &key))
		if (!key.null && ex_hstore_find(&m, key.u.s, &value))
			ex_hstore_add(&b, key.u.s, value);
	return ex_hstore_finish(&b, out);
}

/* ---- changes ---- */

/* Removes one key, or the pairs of another hstore. */
BODY(without)
{
	bool by_key = args[1].type == EX_TEXT;
	struct hs_map m = ex_hstore_open(args[0]),
		      other = by_key ? m : ex_hstore_open(args[1]);
	struct hs_builder b = {.arena = ctx->arena};

	UNUSED(n);
	for (uint32_t i = 0; i < m.n; i++) {
		struct hs_pair p = ex_hstore_at(&m, i);

		if (by_key ? !str_eq(p.key, args[1].u.s) : !has_pair(&other, p))
			ex_hstore_add(&b, p.key, p.value);
	}
	return ex_hstore_finish(&b, out);
}

BODY(without_keys)
{
	struct val operands[2] = {args[0]};

	TRY(slice(ctx, args, n, &operands[1]));
	return without(ctx, operands, n, out);
}

BODY(concat)
{
	struct hs_builder b = {.arena = ctx->arena};

	UNUSED(n);
	ex_hstore_add_all(&b, args[1]);
	ex_hstore_add_all(&b, args[0]);
	return ex_hstore_finish(&b, out);
}

BODY(assign)
{
	struct hs_builder b = {.arena = ctx->arena};

	UNUSED(n);
	if (args[2].null)
		return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "hstore subscript in assignment must not be null");
	ex_hstore_add(&b, args[2].u.s, args[1]);
	if (!args[0].null)
		ex_hstore_add_all(&b, args[0]);
	return ex_hstore_finish(&b, out);
}

#define HS   EX_HSTORE
#define TXT  EX_TEXT
#define TXTS EX_TEXT_ARRAY

static const struct ex_func funcs[] = {
    EX_TYPE_IO("hstore.hstore_", HS),
    ORDER_FUNCS("hstore.hstore_", HS, 2021000, 2021001, 2021002, 2021003,
	2021004, 2021005),
    FN(2021006, "hstore.hstore_cmp", ex_order_cmp, EX_INT4, HS, HS),
    FN_SAFE(HS_FN_EXISTS, "hstore.exist", exists, EX_BOOL, HS, TXT),
    FN_SAFE(
	HS_FN_EXISTS_ANY, "hstore.exists_any", exists_any, EX_BOOL, HS, TXTS),
    FN_SAFE(
	HS_FN_EXISTS_ALL, "hstore.exists_all", exists_all, EX_BOOL, HS, TXTS),
    FN_SAFE(HS_FN_CONTAINS, "hstore.hs_contains", contains, EX_BOOL, HS, HS),
    FN_SAFE(HS_FN_CONTAINED, "hstore.hs_contained", contained, EX_BOOL, HS, HS),
    FN(2021015, "hstore.isexists", exists, EX_BOOL, HS, TXT),
    FN(2021016, "hstore.defined", is_defined, EX_BOOL, HS, TXT),
    FN(2021017, "hstore.isdefined", is_defined, EX_BOOL, HS, TXT),
    FN_IS(EX_INFALLIBLE, 2021020, "hstore.fetchval", fetch, TXT, HS, TXT),
    FN_IS(EX_INFALLIBLE, 2021021, "hstore.slice_array", fetch_all, TXTS, HS,
	TXTS),
    FN(2021022, "hstore.slice", slice, HS, HS, TXTS),
    FN_ROBUST(2021023, "hstore.delete", without, HS, HS, TXT),
    FN_ROBUST(2021024, "hstore.delete", without_keys, HS, HS, TXTS),
    FN_ROBUST(2021025, "hstore.delete", without, HS, HS, HS),
    FN_ROBUST(2021026, "hstore.hs_concat", concat, HS, HS, HS),
    FN_NULLS(2021027, "skaidb.hstore_assign", assign, EX_IMMUTABLE, HS, HS, TXT,
	TXT),
};

static const struct ex_op ops[] = {
    {"=", HS, HS, 2021000},
    {"<>", HS, HS, 2021001},
    {"#<#", HS, HS, 2021002},
    {"#<=#", HS, HS, 2021003},
    {"#>#", HS, HS, 2021004},
    {"#>=#", HS, HS, 2021005},
    {"?", HS, TXT, HS_FN_EXISTS},
    {"?|", HS, TXTS, HS_FN_EXISTS_ANY},
    {"?&", HS, TXTS, HS_FN_EXISTS_ALL},
    {"@>", HS, HS, HS_FN_CONTAINS},
    {"<@", HS, HS, HS_FN_CONTAINED},
    {"->", HS, TXT, 2021020},
    {"->", HS, TXTS, 2021021},
    {"-", HS, TXT, 2021023},
    {"-", HS, TXTS, 2021024},
    {"-", HS, HS, 2021025},
    {"||", HS, HS, 2021026},
};

static const struct ex_type *const types[] = {&ex_type_def_hstore};
static EX_AREA(area, EX_WITH(ops), EX_WITH(types));

static const struct ex_opclass opclasses[] = {
    {2021030, "btree_hstore_ops", EX_BTREE, HS, .is_default = true},
    {2021031, "hash_hstore_ops", EX_HASH, HS, .is_default = true},
    {2021032, "gin_hstore_ops", EX_GIN, HS, .is_default = true,
	.terms = ex_hstore_terms, .query = ex_hstore_query},
    {2021033, "gist_hstore_ops", EX_GIST, HS, .is_default = true, .siglen = 1,
	.terms = ex_hstore_terms, .query = ex_hstore_query},
};

static const struct ex_funcs *const areas[] = {&area, &ex_funcs_hstore_convert};
static const struct ex_subscript subscripts[] = {{HS, 2021020, 2021027}};
/* Their results depend on PostgreSQL's storage format. */
static const char *const unsupported[] = {
    "hstore_hash", "hstore_hash_extended", "hstore_version_diag"};

EX_EXTENSION(hstore, .name = "hstore", .version = "1.8",
    .comment = "maps from text to text", EX_WITH(areas), EX_WITH(opclasses),
    EX_WITH(subscripts), EX_WITH(unsupported));
