/* The entries of record types: order and keys.
 *
 * The key is one byte string (cl_key_bytes) that holds the type and the key of
 * each field.  Records whose fields differ in type sort by those types, where
 * PostgreSQL raises an error. */
#include "base/guard.h"
#include "expr/expr_int.h"
#include "expr/extension/extension.h"
#include "expr/record/composite.h"
#include "expr/record/layout.h"
#include "expr/scalar/lsn.h"
#include "expr/type_impl.h"

static int
cmp_fields(struct val x, struct val y)
{
	struct ex_record p = ex_record_open(x), q = ex_record_open(y);
	struct val u, v;

	while (ex_record_next(&p, &u) && ex_record_next(&q, &v)) {
		int c = u.type == v.type  ? ex_item_cmp(u, v)
			: u.type < v.type ? -1
					  : 1;

		if (c)
			return c;
	}
	return (p.n > q.n) - (p.n < q.n);
}

int
ex_record_cmp(struct val x, struct val y)
{
	struct arena *a;
	int c;

	if (x.type == EX_RECORD || !ex_record_is_outdated(x.type))
		return cmp_fields(x, y);
	a = guard_arena("records");
	c = cmp_fields(ex_record_present(a, x), ex_record_present(a, y));
	arena_free(a);
	return c;
}

enum purpose { FOR_ORDER, FOR_EQUALITY, FOR_IMAGE };

static int
image_cmp(struct arena *a, struct val u, struct val v)
{
	struct buf x, y;

	if (u.null || v.null)
		return ex_item_cmp(u, v);
	/* The image of an integer is its bits, so negative ones come last. */
	if (u.type == EX_INT2 || u.type == EX_INT4 || u.type == EX_INT8)
		return ((uint64_t)u.u.i > (uint64_t)v.u.i) -
		       ((uint64_t)u.u.i < (uint64_t)v.u.i);
	if (val_has_bytes(u.type))
		return str_cmp(ex_plain_lsn(u).u.s, ex_plain_lsn(v).u.s);
	buf_init(&x, a);
	buf_init(&y, a);
	ex_item_put(&x, u);
	ex_item_put(&y, v);
	return str_cmp(buf_view(&x), buf_view(&y));
}

static bool
has_value_from(struct arena *a, struct val record, uint32_t first)
{
	uint32_t n;
	const struct val *fields =
	    ex_record_values(a, ex_record_present(a, record), &n);

	while (n > first && fields[n - 1].null)
		n--;
	return n > first;
}

/* The recursion is bounded by EX_NESTING_MAX. */
static struct err *
compare(struct arena *a, struct val x, struct val y, enum purpose why, int *out)
{
	struct ex_record p = ex_record_open(ex_record_present(a, x));
	struct ex_record q = ex_record_open(ex_record_present(a, y));
	struct val u, v;

	*out = 0;
	for (uint32_t i = 1; ex_record_next(&p, &u) && ex_record_next(&q, &v);
	     i++) {
		if (u.type != v.type)
			return ERR(a, ERRCODE_DATATYPE_MISMATCH,
			    "cannot compare dissimilar column types %s and %s "
			    "at record column %u",
			    ex_type_format(a, u.type, -1),
			    ex_type_format(a, v.type, -1), i);
		if (why == FOR_IMAGE)
			*out = image_cmp(a, u, v);
		else if (!ex_type(u.type)->cmp || u.type == EX_UNKNOWN)
			return ex_no_comparison(a, u.type, why == FOR_EQUALITY);
		else if (!u.null && !v.null && ex_type_is_record(u.type))
			TRY(compare(a, u, v, why, out));
		else
			*out = ex_item_cmp(u, v);
		if (*out)
			return NULL;
	}
	if (p.n == q.n)
		return NULL;
	/* A value may have fields that its type has gained since (layout.h). */
	if (x.type == y.type && x.type != EX_RECORD) {
		*out = p.n > q.n ? -has_value_from(a, x, q.n)
				 : has_value_from(a, y, p.n);
		return NULL;
	}
	return ERR(a, ERRCODE_DATATYPE_MISMATCH,
	    "cannot compare record types with different numbers of columns");
}

struct err *
ex_record_compare(
    struct arena *a, struct val x, struct val y, bool equality, int *out)
{
	return compare(a, x, y, equality ? FOR_EQUALITY : FOR_ORDER, out);
}

struct err *
ex_record_compare_images(struct arena *a, struct val x, struct val y, int *out)
{
	return compare(a, x, y, FOR_IMAGE, out);
}

void
ex_record_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	struct ex_record r = ex_record_open(v);
	struct buf body;
	struct val x;

	/* Not in b's arena: a sort may reuse b for millions of keys. */
	buf_init(&body, guard_arena("key"));
	while (ex_record_next(&r, &x)) {
		ex_item_key_number(&body, x.type);
		ex_item_key_put(&body, x);
	}
	cl_key_bytes(b, tag, o, buf_view(&body));
	arena_free(body.arena);
}

bool
ex_record_key_dec(
    struct cur *from, struct cl_key_order o, struct arena *a, struct val *v)
{
	struct val *values = NULL;
	uint32_t n = 0, cap = 0;
	struct str body;

	if (!cl_key_read_bytes(from, o, a, &body))
		return false;
	for (struct cur c = cur_of(body); c.left; n++) {
		int64_t type;

		values = arena_more(a, values, n, &cap, sizeof *values);
		if (n == EX_FIELDS_MAX || !ex_item_key_read_number(&c, &type) ||
		    !ex_item_type((uint64_t)type) ||
		    !ex_item_key_get(&c, a, (uint32_t)type, &values[n]))
			return false;
	}
	return !ex_record_make(a, v->type, NULL, values, n, v);
}

const struct ex_type ex_type_def_record = {
    .oid = EX_RECORD,
    .name = "record",
    .sql_name = "record",
    .category = 'P',
    .array = EX_RECORD_ARRAY,
    EX_RECORD_COMMON,
};

const struct ex_type ex_type_def_composite = {
    .oid = EX_USER_TYPE(EX_KIND_COMPOSITE, 0),
    .name = "record",
    .sql_name = "record",
    .category = 'C',
    EX_RECORD_COMMON,
};

const struct ex_type ex_type_def_table_row = {
    .oid = EX_USER_TYPE(EX_KIND_TABLE_ROW, 0),
    .name = "record",
    .sql_name = "record",
    .category = 'C',
    EX_RECORD_COMMON,
};

const struct ex_composite *
ex_composite(uint32_t oid)
{
	return ex_is_extension_type(oid) && ex_type_is_record(oid)
		   ? (const void *)ex_type(oid)
		   : NULL;
}
