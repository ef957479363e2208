/* The helper functions of information_schema, which some drivers call. */
#include "gateway/system/information_schema/standard_types.h"

#include <ctype.h>

#include "expr/array/array.h"
#include "expr/record/record.h"

#define HEADER             4 /* that the typmod of a varying type counts in */
#define UTF8_BYTES_MAX     4
#define UNLIMITED_OCTETS   (1 << 30)
#define DEFAULT_PRECISION  6
#define INTERVAL_PRECISION 0xffff

static int32_t
length_facet(enum gw_facet facet, uint32_t type, int32_t typmod)
{
	bool string = type == EX_BPCHAR || type == EX_VARCHAR;

	if (facet == GW_OCTET_LENGTH && (string || type == EX_TEXT))
		return typmod < HEADER || typmod > UNLIMITED_OCTETS / 4
			   ? UNLIMITED_OCTETS
			   : (typmod - HEADER) * UTF8_BYTES_MAX;
	if (facet == GW_OCTET_LENGTH || typmod < 0)
		return -1;
	if (string)
		return typmod - HEADER;
	return type == EX_BIT || type == EX_VARBIT ? typmod : -1;
}

static int32_t
numeric_facet(enum gw_facet facet, uint32_t type, int32_t typmod)
{
	bool integer = type == EX_INT2 || type == EX_INT4 || type == EX_INT8;

	if (type == EX_NUMERIC && facet == GW_NUMERIC_RADIX)
		return 10;
	if (type == EX_NUMERIC && typmod >= HEADER)
		return facet == GW_NUMERIC_SCALE ? (typmod - HEADER) & 0xffff
						 : (typmod - HEADER) >> 16;
	if (!integer && type != EX_FLOAT4 && type != EX_FLOAT8)
		return -1;
	if (facet == GW_NUMERIC_RADIX)
		return 2;
	if (facet == GW_NUMERIC_SCALE)
		return integer ? 0 : -1;
	return integer ? ex_type(type)->len * 8 : type == EX_FLOAT4 ? 24 : 53;
}

int32_t
gw_type_facet(enum gw_facet facet, uint32_t type, int32_t typmod)
{
	if (facet <= GW_OCTET_LENGTH)
		return length_facet(facet, type, typmod);
	if (facet <= GW_NUMERIC_SCALE)
		return numeric_facet(facet, type, typmod);
	switch (type) {
	case EX_DATE:
		return 0;
	case EX_INTERVAL:
		typmod &= INTERVAL_PRECISION;
		return typmod == INTERVAL_PRECISION ? DEFAULT_PRECISION
						    : typmod;
	case EX_TIME:
	case EX_TIMETZ:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
		return typmod < 0 ? DEFAULT_PRECISION : typmod;
	default:
		return -1;
	}
}

const char *
gw_interval_fields(struct arena *a, uint32_t type, int32_t typmod)
{
	char *fields = type == EX_INTERVAL
			   ? strchr(ex_type_format(a, type, typmod), ' ')
			   : NULL;

	for (char *p = fields; p && *p; p++)
		*p = (char)toupper((unsigned char)*p);
	return fields ? fields + 1 : NULL;
}

#define FACET(body, facet)                                                     \
	BODY(body)                                                             \
	{                                                                      \
		int32_t value = gw_type_facet(                                 \
		    facet, (uint32_t)args[0].u.i, (int32_t)args[1].u.i);       \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		if (value >= 0)                                                \
			ex_set_int(out, value);                                \
		return NULL;                                                   \
	}
FACET(maximum_length, GW_MAXIMUM_LENGTH)
FACET(octet_length, GW_OCTET_LENGTH)
FACET(numeric_precision, GW_NUMERIC_PRECISION)
FACET(numeric_radix, GW_NUMERIC_RADIX)
FACET(numeric_scale, GW_NUMERIC_SCALE)
FACET(datetime_precision, GW_DATETIME_PRECISION)

BODY(interval_type)
{
	const char *fields = gw_interval_fields(
	    ctx->arena, (uint32_t)args[0].u.i, (int32_t)args[1].u.i);

	UNUSED(n);
	if (fields)
		ex_set_str(out, str_c(fields));
	return NULL;
}

/* The elements of an array of one dimension, numbered from 1. */
SET_OPEN(expandarray)
{
	struct ex_array array = ex_array_open(args[0]);
	struct val row[2];

	UNUSED(n);
	*state = gw_row_list_new(ctx->arena, 2);
	for (int32_t i = 1; array.dims.n && i <= array.dims.length[0]; i++) {
		if (array.dims.n > 1 || !ex_array_next(&array, &row[0]))
			row[0] = val_null(array.elem);
		row[1] = val_int(EX_INT4, i);
		gw_row_list_add(ctx->arena, *state, row);
	}
	return arena_check(ctx->arena);
}

BODY(index_position)
{
	const struct cl_column *column;
	struct gw_caller call;
	struct gw_class c;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	c = gw_class_of(ctx->arena, &call.env, (uint32_t)args[0].u.i);
	column = c.kind == 'i' && args[1].u.i > 0
		     ? cl_column_by_attnum(c.table, (uint32_t)args[1].u.i)
		     : NULL;
	for (uint32_t i = 0; column && out->null && i < c.index->n_columns; i++)
		if (c.index->columns[i].column == column->id)
			ex_set_int(out, i + 1);
	return NULL;
}

static struct val
field_named(struct val record, const char *name)
{
	struct ex_record r = ex_record_open(record);
	struct val v;

	while (r.named && ex_record_next(&r, &v))
		if (str_eq(r.name, str_c(name)))
			return v;
	return val_null(EX_UNKNOWN);
}

/* Takes a field from a row of pg_attribute, or from the row of pg_type that
 * follows it if that describes a domain. */
static struct err *
through_domain(const struct ex_ctx *ctx, const struct val *rows,
    const char *of_column, const char *of_domain, struct val *out)
{
	struct val kind = field_named(rows[1], "typtype");
	bool domain =
	    kind.type == EX_CHAR && !kind.null && str_eq(kind.u.s, STR("d"));
	struct val v =
	    field_named(rows[domain], domain ? of_domain : of_column);

	if (kind.type != EX_CHAR || v.type != out->type)
		return ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
		    "arguments must be rows of pg_attribute and pg_type");
	*out = v;
	return NULL;
}

BODY(true_type)
{
	UNUSED(n);
	return through_domain(ctx, args, "atttypid", "typbasetype", out);
}

BODY(true_typmod)
{
	UNUSED(n);
	return through_domain(ctx, args, "atttypmod", "typtypmod", out);
}

#define NAME(x) "information_schema._pg_" x
#define OF_TYPE(id, name, body, ret)                                           \
	FN_STABLE(id, NAME(name), body, ret, EX_OID, EX_INT4)
static const struct ex_func funcs[] = {
    {GW_SET_FUNCTION(
	 13208, NAME("expandarray"), expandarray, EX_RECORD, EX_ANYARRAY),
	FN_COLUMNS({"x", EX_ANYELEMENT, -1}, {"n", EX_INT4, -1})},
    FN_STABLE(13209, NAME("index_position"), index_position, EX_INT4, EX_OID,
	EX_INT2),
    FN_STABLE(
	13210, NAME("truetypid"), true_type, EX_OID, EX_RECORD, EX_RECORD),
    FN_STABLE(
	13211, NAME("truetypmod"), true_typmod, EX_INT4, EX_RECORD, EX_RECORD),
    OF_TYPE(13212, "char_max_length", maximum_length, EX_INT4),
    OF_TYPE(13213, "char_octet_length", octet_length, EX_INT4),
    OF_TYPE(13215, "numeric_precision", numeric_precision, EX_INT4),
    OF_TYPE(13216, "numeric_precision_radix", numeric_radix, EX_INT4),
    OF_TYPE(13217, "numeric_scale", numeric_scale, EX_INT4),
    OF_TYPE(13218, "datetime_precision", datetime_precision, EX_INT4),
    OF_TYPE(13219, "interval_type", interval_type, EX_TEXT),
};
GW_FUNCTIONS(standard_types);
