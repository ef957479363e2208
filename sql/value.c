#include "sql/value.h"

#include "base/guard_copy.h"
#include "expr/scalar/integer.h"
#include "sql/sql.h"

bool
sql_cast(struct arena *a, const struct ex_env *ex, struct val v, uint32_t type,
    struct val *out)
{
	struct ex_ctx ctx = {.arena = a, .env = ex};
	const struct ex_func *f;

	*out = v;
	if (!ex_find_cast(v.type, type, EX_EXPLICIT, &f))
		return false;
	if (f && !v.null) {
		*out = val_null(type);
		if (f->fn(&ctx, &v, 1, out))
			return false;
	}
	out->type = type;
	return !out->null;
}

struct val *
sql_row_copy(struct arena *a, const struct val *row, uint32_t n)
{
	struct val *copy;

	if (!n)
		return NEW(a, struct val);
	copy = arena_alloc_raw(a, n * sizeof *copy);
	/* Not val_copy: passing each value in and out costs more than all else
	 * here. */
	for (uint32_t i = 0; i < n; i++) {
		copy[i] = row[i];
		if (!row[i].null && val_has_bytes(row[i].type))
			copy[i].u.s = guard_copy(
			    arena_alloc_raw(a, row[i].u.s.len), row[i].u.s);
	}
	return copy;
}

bool
sql_types_share_keys(uint32_t x, uint32_t y)
{
	return x == y || (ex_is_integer(x) && ex_is_integer(y)) ||
	       ((x == EX_TEXT || x == EX_VARCHAR) &&
		   (y == EX_TEXT || y == EX_VARCHAR));
}

bool
sql_column_visible(const struct cl_column *c)
{
	return !(c->flags & (CL_COL_HIDDEN | CL_COL_DROPPED));
}

struct err *
sql_check_ordered(struct arena *a, uint32_t type)
{
	if (ex_type(type) && ex_type(type)->key_enc)
		return NULL;
	return err_hint(ERR(a, ERRCODE_UNDEFINED_OBJECT,
			    "data type %s has no default operator class for "
			    "access method \"btree\"",
			    ex_type_format(a, type, -1)),
	    "You must specify an operator class for the index or define a "
	    "default operator class for the data type.");
}
