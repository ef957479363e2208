/* The registry of extensions. */
#include "expr/extension/extension.h"

#include "expr/agg/agg.h"
#include "expr/geometry/shape.h"
#include "expr/guarded.h"

#define EXTENSION(id) extern const struct ex_extension ex_extension_##id;
#include "expr/extension/extensions.def"
#undef EXTENSION

#define EXTENSION(id) &ex_extension_##id,
static const struct ex_extension *const extensions[] = {
#include "expr/extension/extensions.def"
};
#undef EXTENSION
#define N_EXTENSIONS (sizeof extensions / sizeof *extensions)

/* These indexes are written before main, and then only read. For each hash of
 * a name, by_name has the set of extensions with such a member. */
#define NAME_BUCKETS 4093u
static uint32_t by_name[NAME_BUCKETS];
_Static_assert(N_EXTENSIONS < 32, "a set of extensions is one word");
static const struct ex_extension *by_type[EX_EXTENSION_TYPES_MAX];

static uint32_t *
bucket_of(struct str name)
{
	uint32_t hash = 0;

	/* An array type shares the bucket of its element type. */
	for (size_t i = str_has_prefix(name, STR("_")); i < name.len; i++)
		hash = hash * 31 + (uint8_t)name.p[i];
	return &by_name[hash % NAME_BUCKETS];
}

static uint32_t
type_number(uint32_t oid)
{
	ASSERT(ex_is_extension_type(oid));
	return (oid - EX_EXTENSION_TYPE(0)) /
	       (EX_EXTENSION_TYPE(1) - EX_EXTENSION_TYPE(0));
}

static void
index_name(size_t extension, const char *name)
{
	*bucket_of(str_c(ex_member_name(name))) |= 1u << extension;
}

static void
index_area(size_t extension, const struct ex_funcs *area)
{
	for (size_t i = 0; i < area->n; i++)
		index_name(extension, area->p[i].name);
	for (size_t i = 0; i < area->n_types; i++) {
		index_name(extension, area->types[i]->name);
		by_type[type_number(area->types[i]->oid)] =
		    extensions[extension];
	}
}

__attribute__((constructor)) static void
index_extensions(void)
{
	for (size_t i = 0; i < N_EXTENSIONS; i++) {
		const struct ex_extension *x = extensions[i];

		for (size_t k = 0; k < x->n_areas; k++)
			index_area(i, x->areas[k]);
		for (size_t k = 0; k < x->n_aggs; k++)
			index_name(i, x->aggs[k].name);
		for (size_t k = 0; k < x->n_unsupported; k++)
			index_name(i, x->unsupported[k]);
	}
}

void
ex_extension_add_member(const char *name)
{
	for (size_t i = 0; i < N_EXTENSIONS; i++)
		if (extensions[i] == ex_extension_of_name(name))
			index_name(i, name);
}

const struct ex_extension *
ex_extension_at(size_t n)
{
	return n < N_EXTENSIONS ? extensions[n] : NULL;
}

const struct ex_extension *
ex_extension_named(struct str name)
{
	for (size_t i = 0; i < N_EXTENSIONS; i++)
		if (str_eq(name, str_c(extensions[i]->name)))
			return extensions[i];
	return NULL;
}

const struct ex_extension *
ex_extension_of_name(const char *name)
{
	const char *dot = strchr(name, '.');

	return dot ? ex_extension_named(str_of(name, (size_t)(dot - name)))
		   : NULL;
}

const struct ex_extension *
ex_extension_of_type(uint32_t oid)
{
	return ex_is_extension_type(oid) && ex_type(oid)
		   ? by_type[type_number(oid)]
		   : NULL;
}

const struct ex_extension *
ex_extension_of_op(const struct ex_op *op)
{
	return ex_extension_of_name(ex_func(op->func)->name);
}

const struct ex_extension *
ex_extension_of_cast(const struct ex_cast *cast)
{
	/* An extension's types have higher OIDs than those it builds on. */
	return ex_extension_of_type(
	    cast->to > cast->from ? cast->to : cast->from);
}

const char *
ex_member_name(const char *name)
{
	return ex_extension_of_name(name) ? strchr(name, '.') + 1 : name;
}

const struct ex_extension *
ex_extension_next_with(struct str name, size_t *at)
{
	uint32_t rest = *bucket_of(name) >> *at;

	if (!rest)
		return NULL;
	*at += (size_t)__builtin_ctz(rest);
	return extensions[(*at)++];
}

uint32_t
ex_extension_type_named(const struct ex_extension *x, struct str name)
{
	bool array = str_has_prefix(name, STR("_"));

	for (uint32_t i = 0; i < EX_EXTENSION_TYPES_MAX; i++) {
		uint32_t oid = EX_EXTENSION_TYPE(i) + array;

		if (by_type[i] == x && str_eq(name, str_c(ex_type(oid)->name)))
			return oid;
	}
	return 0;
}

const struct ex_subscript *
ex_subscript_of(uint32_t type)
{
	const struct ex_extension *x = ex_extension_of_type(type);

	for (size_t i = 0; x && i < x->n_subscripts; i++)
		if (x->subscripts[i].type == type)
			return &x->subscripts[i];
	return type == EX_POINT ? &ex_point_subscript
	       : type == EX_BOX ? &ex_box_subscript
				: NULL;
}

const struct ex_funcs *
ex_extension_area_at(size_t n)
{
	for (size_t i = 0; i < N_EXTENSIONS; n -= extensions[i++]->n_areas)
		if (n < extensions[i]->n_areas)
			return extensions[i]->areas[n];
	return NULL;
}

const struct ex_agg *
ex_extension_agg_at(size_t n)
{
	for (size_t i = 0; i < N_EXTENSIONS; n -= extensions[i++]->n_aggs)
		if (n < extensions[i]->n_aggs)
			return &extensions[i]->aggs[n];
	return NULL;
}

/* No SQL value has the type `internal`, so the argument is always a cstring. */
EX_BODY(ex_io_input)
{
	UNUSED(n);
	return ex_in(
	    ctx->arena, &ex_env_default, out->type, -1, args[0].u.s, out);
}

EX_BODY(ex_io_output)
{
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	TRY(ex_output(
	    &b, ctx->arena, ex_env_of(ctx), args[0], out->type == EX_BYTEA));
	ex_set_str(out, buf_view(&b));
	return NULL;
}
