/* Reading, building and validating the flat form of records. */
#include "expr/array/array.h"
#include "expr/record/record_int.h"
#include "expr/scalar/lsn.h"

#define FORMAT 1

static bool
read_head(struct str bytes, struct ex_record *r)
{
	struct cur c = cur_of(bytes);
	bool ok = cur_u8(&c) == FORMAT;
	uint8_t named;
	uint64_t n;

	(void)cur_u8(&c); /* depth */
	named = cur_u8(&c);
	n = cur_varint(&c);
	*r = (struct ex_record){
	    .n = (uint32_t)n, .named = named == 1, .fields = c};
	return ok && cur_ok(&c) && named <= 1 && n <= EX_FIELDS_MAX;
}

struct ex_record
ex_record_open(struct val v)
{
	struct ex_record r;

	if (v.null || !read_head(v.u.s, &r))
		UNREACHABLE();
	return r;
}

bool
ex_record_next(struct ex_record *r, struct val *out)
{
	uint32_t type;

	if (!r->fields.left)
		return false;
	type = (uint32_t)cur_varint(&r->fields);
	if (r->named)
		r->name = cur_lenstr(&r->fields);
	ex_item_get(&r->fields, type, out);
	return true;
}

struct val *
ex_record_values(struct arena *a, struct val v, uint32_t *n)
{
	struct ex_record r = ex_record_open(v);
	struct val *values = NEW_N(a, struct val, r.n + 1);

	for (*n = 0; ex_record_next(&r, &values[*n]); ++*n)
		continue;
	return values;
}

struct ex_shape
ex_record_shape(struct arena *a, struct val v)
{
	struct ex_record r = ex_record_open(v);
	struct ex_field *fields = NEW_N(a, struct ex_field, r.n + 1);
	struct ex_user_type declared;
	struct val x;

	(void)ex_user_type(a, v.type, &declared);
	for (uint32_t i = 0; ex_record_next(&r, &x); i++) {
		fields[i] = (struct ex_field){NULL, x.type, -1};
		if (i < declared.shape.n)
			fields[i].name = declared.shape.fields[i].name;
		else if (r.named)
			fields[i].name = arena_cstr(a, r.name);
		else
			fields[i].name = arena_printf(a, "f%u", i + 1);
	}
	return (struct ex_shape){r.n, fields, NULL};
}

static struct err *
mismatch(struct arena *a)
{
	return ERR(a, ERRCODE_DATATYPE_MISMATCH,
	    "function return row and query-specified return row do not match");
}

struct err *
ex_record_spread(struct arena *a, struct val v, const struct ex_shape *shape,
    struct val *columns)
{
	struct ex_record r;

	for (uint32_t i = 0; i < shape->n; i++)
		columns[i] = val_null(shape->fields[i].type);
	if (v.null)
		return NULL;
	r = ex_record_open(v);
	/* A stored value lacks the fields that its type gained later. */
	if (r.n > shape->n || (r.n < shape->n && v.type == EX_RECORD))
		return err_detail(mismatch(a),
		    "Returned row contains %u attribute%s, but query expects "
		    "%u.",
		    r.n, r.n == 1 ? "" : "s", shape->n);
	for (uint32_t i = 0; ex_record_next(&r, &columns[i]);) {
		uint32_t want = shape->fields[i].type;

		if (columns[i].type != want)
			return err_detail(mismatch(a),
			    "Returned type %s at ordinal position %u, but "
			    "query expects %s.",
			    ex_type_format(a, columns[i].type, -1), i + 1,
			    ex_type_format(a, want, -1));
		if (++i == r.n)
			break;
	}
	return NULL;
}

static struct err *
build(struct arena *a, uint32_t type, const struct ex_shape *names,
    const struct val *values, uint32_t n, bool limited, struct val *out)
{
	bool named = names && type == EX_RECORD;
	unsigned depth = 0;
	struct buf b;

	ASSERT(n <= EX_FIELDS_MAX && (!named || names->n == n));
	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_u8(&b, 0);
	buf_u8(&b, named);
	buf_varint(&b, n);
	for (uint32_t i = 0; i < n && (!limited || ex_item_fits(b.len, 1));
	     i++) {
		buf_varint(&b, values[i].type);
		if (named)
			buf_lenstr(&b, str_c(names->fields[i].name));
		/* No table stores a named record, so an LSN stays live. */
		ex_item_put(&b, named && ex_is_live_lsn(values[i])
				    ? val_str(EX_BYTEA, values[i].u.s)
				    : values[i]);
		if (ex_item_depth(values[i]) > depth)
			depth = ex_item_depth(values[i]);
	}
	if (limited)
		TRY(ex_item_room(a, b.len, depth + 1));
	b.p[1] = (uint8_t)(depth + 1);
	*out = val_str(type, buf_view(&b));
	return NULL;
}

struct err *
ex_record_make(struct arena *a, uint32_t type, const struct ex_shape *names,
    const struct val *values, uint32_t n, struct val *out)
{
	return build(a, type, names, values, n, true, out);
}

struct val
ex_record_rebuild(
    struct arena *a, uint32_t type, const struct val *values, uint32_t n)
{
	struct val v;

	(void)build(a, type, NULL, values, n, false, &v);
	return v;
}

bool
ex_record_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct ex_record r;
	unsigned depth = 0;

	if (!read_head(bytes, &r))
		return false;
	for (uint32_t i = 0; i < r.n; i++) {
		uint64_t type = cur_varint(&r.fields);
		struct val x;

		if (r.named && !str_utf8(cur_lenstr(&r.fields), NULL))
			return false;
		if (!ex_item_type(type) ||
		    !ex_item_check(&r.fields, a, (uint32_t)type, &x))
			return false;
		if (ex_item_depth(x) > depth)
			depth = ex_item_depth(x);
	}
	v->u.s = arena_str(a, bytes);
	return cur_done(&r.fields) && (uint8_t)bytes.p[1] == depth + 1 &&
	       ex_item_fits(bytes.len, depth + 1);
}

static struct err *
edit_elements(
    struct arena *a, ex_record_edit *edit, const void *arg, struct val *v)
{
	struct ex_array old = ex_array_open(*v);
	struct ex_array_builder b;
	struct val item;

	ex_array_begin(&b, a, old.elem);
	while (ex_array_next(&old, &item)) {
		TRY(ex_records_edit(a, edit, arg, &item));
		TRY(ex_array_add(&b, item));
	}
	return ex_array_finish(&b, a, &old.dims, v);
}

/* The recursion is bounded by the nesting limit of values. */
struct err *
ex_records_edit(
    struct arena *a, ex_record_edit *edit, const void *arg, struct val *v)
{
	struct ex_shape names = {0};
	struct val *fields;
	uint32_t n;

	if (v->null)
		return NULL;
	if (ex_type_elem(v->type))
		return ex_type_kind(v->type) != EX_KIND_BUILTIN ||
			       ex_type_elem(v->type) == EX_RECORD
			   ? edit_elements(a, edit, arg, v)
			   : NULL;
	if (!ex_type_is_record(v->type))
		return NULL;
	fields = ex_record_values(a, *v, &n);
	for (uint32_t i = 0; i < n; i++)
		TRY(ex_records_edit(a, edit, arg, &fields[i]));
	if (v->type != EX_RECORD)
		edit(arg, a, v->type, &fields, &n);
	else if (ex_record_open(*v).named)
		names = ex_record_shape(a, *v);
	return ex_record_make(
	    a, v->type, names.n ? &names : NULL, fields, n, v);
}
