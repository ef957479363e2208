/* The input and output functions of types, by whose names drivers recognise
 * arrays and choose their decoders, and how PostgreSQL stores each type. */
#include "expr/extension/extension.h"
#include "expr/geometry/shape.h"
#include "expr/json/jsonpath.h"
#include "expr/scalar/reg.h"
#include "expr/scalar/system_types.h"
#include "expr/scalar/xid_snapshot.h"
#include "expr/text/collation.h"
#include "expr/xml/xml.h"
#include "gateway/system/pg_catalog/class.h"
#include "sql/bind/locale.h"

/* The forms of array, enum, range and other types are listed under the
 * pseudo-type that stands for them all. */
static const struct {
	uint32_t type;
	struct gw_type_form form;
} forms[] = {
#define IO(type_, stem, n, in, out, recv, send_, align_, storage_)             \
	{type_, {.input = in,                                                  \
		    .output = out,                                             \
		    .receive = recv,                                           \
		    .send = send_,                                             \
		    .align = align_,                                           \
		    .storage = storage_}},
#define IO_SEND IO
#include "gateway/system/pg_catalog/type_io.def"
#undef IO
#undef IO_SEND
};

static uint32_t
family_of(uint32_t type)
{
	if (ex_type_is_vector(type))
		return type;
	if (type == EX_REFCURSOR)
		return EX_TEXT;
	if (ex_type_elem(type))
		return EX_ANYARRAY;
	if (ex_type_kind(type) == EX_KIND_ENUM)
		return EX_ANYENUM;
	if (ex_type_is_record(type))
		return EX_RECORD;
	if (ex_range_multirange(type))
		return EX_ANYRANGE;
	return ex_multirange_range(type) ? EX_ANYMULTIRANGE : type;
}

/* pgvector declares that its types are not compressed. */
static char
extension_storage(uint32_t type)
{
	return ex_extension_of_type(type) == ex_extension_of_type(EX_VECTOR)
		   ? 'e'
		   : 'x';
}

/* The type of the values inside an array, range or multirange; or 0. */
static uint32_t
inner_type(uint32_t type, uint32_t family)
{
	struct arena *a;

	if (type == family)
		return 0;
	if (family == EX_ANYMULTIRANGE)
		return ex_multirange_range(type);
	if (family != EX_ANYRANGE)
		return ex_type_elem(type);
	a = arena_new(NULL, "range type");
	type = ex_range_subtype(a, type);
	arena_free(a);
	return type;
}

struct gw_type_form
gw_type_form(uint32_t type)
{
	const struct ex_type *t = ex_type(type);
	struct gw_type_form form = {.align = 'i', .storage = 'p'};
	uint32_t family = family_of(type), inner = inner_type(type, family);

	for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
		if (forms[i].type != family)
			continue;
		form = forms[i].form;
		break;
	}
	if (ex_is_extension_type(family))
		form = (struct gw_type_form){.input = type + EX_IO_IN,
		    .output = type + EX_IO_OUT,
		    .receive = type + EX_IO_RECV,
		    .send = type + EX_IO_SEND,
		    .align = 'i',
		    .storage = extension_storage(family)};
	form.length = family == EX_ANYENUM ? 4 : t ? t->len : -1;
	form.by_value = form.length > 0 && form.length <= 8 && type != EX_TID &&
			type != EX_MACADDR && type != EX_MACADDR8;
	if ((form.by_value && form.length == 8) ||
	    (inner && gw_type_form(inner).align == 'd'))
		form.align = 'd';
	return form;
}

uint32_t
gw_collation_oid(uint32_t type, uint32_t collation)
{
	if (!ex_type_is_collatable(type))
		return 0;
	if (!collation && (type == EX_NAME || type == EX_NAME_ARRAY))
		(void)ex_collation_find(STR("C"), &collation);
	return ex_collation_oid(sql_collation_unpack(collation).id);
}

/* ---- functions ---- */

/* The types rely on modifiers that a declaration can produce. */
static struct err *
check_typmod(struct arena *a, const struct ex_type *t, int32_t typmod)
{
	int32_t args[2] = {typmod}, declared;
	size_t n = 1;

	if (t->category == 'S') {
		args[0] = typmod - 4;
	} else if (t->oid == EX_NUMERIC) {
		args[0] = (typmod - 4) >> 16;
		args[n++] = (((typmod - 4) & 0x7ff) ^ 1024) - 1024;
	} else if (t->oid == EX_INTERVAL) {
		args[0] = typmod >> 16;
		if ((typmod & 0xffff) != 0xffff)
			args[n++] = typmod & 0xffff;
	}
	TRY(ex_typmod_in(a, t, args, n, &declared));
	return declared == typmod ? NULL
				  : ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
					"invalid type modifier");
}

/* No SQL value has the type `internal`, so nothing calls a receive function.
 */
BODY(io_input)
{
	const struct ex_type *t = ex_type(out->type);
	int32_t typmod = n == 3 ? (int32_t)args[2].u.i : -1;
	struct arena *a = ctx->arena;
	int32_t least;

	if (!t || (n == 3 && !t->apply_typmod))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "this input function cannot be called directly");
	/* Smaller modifiers stand for none. */
	least =
	    t->category == 'S' || t->category == 'N' ? 4 : t->category == 'V';
	if (typmod < least)
		return ex_in(a, ctx->env, t->oid, -1, args[0].u.s, out);
	TRY(check_typmod(a, t, typmod));
	/* An interval's modifier decides what its numbers mean. A string that
	 * is too long is refused, as in an assignment. */
	TRY(ex_in(a, ctx->env, t->oid, t->oid == EX_INTERVAL ? typmod : -1,
	    args[0].u.s, out));
	return t->apply_typmod(a, *out, typmod, false, out);
}

#define READER(id_, name_, type, n, first)                                     \
	{                                                                      \
		.id = id_, .name = name_, .ret = type, .n_args = n,            \
		.args = {first, EX_OID, EX_INT4}, .fn = io_input,              \
		.strict = true, .volatility = EX_STABLE                        \
	}
#define IO(type, stem, n, in, out, recv, send, align, storage)                 \
	READER(in, stem "in", type, n, EX_CSTRING),                            \
	    FN_STABLE(out, stem "out", ex_io_output, EX_CSTRING, type),        \
	    READER(recv, stem "recv", type, n, EX_INTERNAL),
#define IO_SEND(type, stem, n, in, out, recv, send, align, storage)            \
	IO(type, stem, n, in, out, recv, send, align, storage)                 \
	FN_STABLE(send, stem "send", ex_io_output, EX_BYTEA, type),

/* pg_type names these, but no SQL value has the type of their argument. */
BODY(handler)
{
	UNUSED(args), UNUSED(n), UNUSED(out);
	return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "this support function cannot be called directly");
}

#define SUBSCRIPTS(id, stem)                                                   \
	FN_STABLE(                                                             \
	    id, stem "_subscript_handler", handler, EX_INTERNAL, EX_INTERNAL)

static const struct ex_func funcs[] = {
#include "gateway/system/pg_catalog/type_io.def"
    READER(GW_FN_DOMAIN_IN, "domain_in", EX_ANY, 3, EX_CSTRING),
    READER(GW_FN_DOMAIN_RECV, "domain_recv", EX_ANY, 3, EX_INTERNAL),
    SUBSCRIPTS(GW_FN_ARRAY_SUBSCRIPTS, "array"),
    SUBSCRIPTS(GW_FN_RAW_SUBSCRIPTS, "raw_array"),
    SUBSCRIPTS(GW_FN_JSONB_SUBSCRIPTS, "jsonb"),
};
GW_FUNCTIONS(type_io);
