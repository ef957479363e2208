#include "expr/record/layout.h"

#include "cluster/catalog_kind.h"
#include "expr/record/record_int.h"

/* The columns of a type in one catalog, in the order of their ids. A rewrite
 * can add or remove hidden ones, so the place of a column is its id less one.
 */
struct columns {
	const struct cl_column *items;
	uint32_t count;
	uint32_t n; /* places, up to the last field */
};

static struct columns
columns_of(const struct cl_object *o)
{
	struct columns c;

	c.items = cl_object_columns(o, &c.count);
	while (c.count && !cl_column_is_visible(&c.items[c.count - 1]))
		c.count--;
	c.n = c.count ? c.items[c.count - 1].id : 0;
	return c;
}

/* Returns 0 if no field has that place. */
static uint32_t
type_at(struct columns c, uint32_t place)
{
	uint32_t i = place < c.count ? place + 1 : c.count;

	while (i && c.items[i - 1].id > place + 1)
		i--;
	return i && c.items[i - 1].id == place + 1 &&
		       cl_column_is_visible(&c.items[i - 1])
		   ? c.items[i - 1].type
		   : 0;
}

static bool
is_field(struct columns c, uint32_t place)
{
	return type_at(c, place) != 0;
}

static const struct cl_object *
owner_of(const struct cl_catalog *c, uint32_t type)
{
	return ex_type_kind(type) == EX_KIND_TABLE_ROW
		   ? cl_row_type_owner(c, ex_user_type_id(type))
		   : cl_find(c, CL_TYPE, ex_user_type_id(type));
}

static bool
is_idle(const struct ex_refit *r)
{
	return r->from == r->to || !r->from || !r->to;
}

/* Returns false if the type's values stay as they are. */
static bool
find_columns(const struct ex_refit *r, uint32_t type, struct columns *from,
    struct columns *to)
{
	const struct cl_object *was, *is;

	if (is_idle(r) || type == EX_RECORD || !ex_type_is_record(type))
		return false;
	was = owner_of(r->from, type);
	is = owner_of(r->to, type);
	if (!was || !is || (was->kind == CL_TABLE && was->u.table.open) ||
	    (r->exempt && r->exempt(r->arg, was->id)))
		return false;
	*from = columns_of(was);
	*to = columns_of(is);
	return true;
}

bool
ex_refit_changes(const struct ex_refit *r, uint32_t type)
{
	struct columns from, to;

	if (!find_columns(r, type, &from, &to))
		return false;
	for (uint32_t i = 0; i < from.n; i++)
		if (is_field(from, i) != is_field(to, i))
			return true;
	return from.n != to.n;
}

bool
ex_refit_drops(const struct ex_refit *r, uint32_t type, uint32_t field)
{
	struct columns from, to;

	if (!find_columns(r, type, &from, &to))
		return false;
	for (uint32_t i = 0; i < from.n; i++)
		if (is_field(from, i) && !field--)
			return !is_field(to, i);
	return false;
}

/* No NULL is appended last, so that equal values have equal bytes. After a
 * rollback, another new field may have the place of an appended one. */
static void
refit_ev(const void *arg, struct arena *a, uint32_t type, struct val **fields,
    uint32_t *n)
{
	const struct ex_refit *r = arg;
	const struct val *old = *fields, *end = old + *n;
	struct columns from, to;
	uint32_t columns, at = 0;

	if (!find_columns(r, type, &from, &to))
		return;
	columns = r->extends ? from.n + to.n + *n : to.n;
	*fields = NEW_N(a, struct val, columns + 1);
	*n = 0;
	for (uint32_t i = 0; i < columns && at < EX_FIELDS_MAX; i++) {
		struct val v = val_null(EX_TEXT);

		if (old < end && (i >= from.n || is_field(from, i)))
			v = *old++;
		if (i < to.n && !is_field(to, i))
			continue;
		if (i < to.n &&
		    (v.null || (i >= from.n && v.type != type_at(to, i))))
			v = val_null(type_at(to, i));
		(*fields)[at++] = v;
		if (i < to.n || !v.null)
			*n = at;
	}
}

struct err *
ex_refit(struct arena *a, const struct ex_refit *r, struct val *v)
{
	return is_idle(r) || !ex_may_hold_records(v->type)
		   ? NULL
		   : ex_records_edit(a, refit_ev, r, v);
}

struct err *
ex_refit_row(
    struct arena *a, const struct ex_refit *r, uint32_t n, struct val **vals)
{
	const struct val *given = *vals;

	for (uint32_t i = 0; !is_idle(r) && i < n; i++) {
		if (!ex_may_hold_records(given[i].type))
			continue;
		if (*vals == given)
			*vals = arena_dup(a, given, n * sizeof *given);
		TRY(ex_refit(a, r, &(*vals)[i]));
	}
	return NULL;
}

/* ---- the running expression ---- */

static struct ex_refit
to_present(bool for_keys)
{
	const struct ex_user_types *hook = ex_user_types();
	struct ex_refit r = {0};

	if (hook && hook->to_present)
		hook->to_present(hook->arg, for_keys, &r);
	return r;
}

static struct ex_refit
reversed(struct ex_refit r)
{
	return (struct ex_refit){.from = r.to, .to = r.from, .extends = true};
}

bool
ex_record_is_outdated(uint32_t type)
{
	const struct ex_refit r = to_present(false);

	return ex_refit_changes(&r, type);
}

bool
ex_field_is_dropped(uint32_t type, uint32_t field)
{
	const struct ex_refit r = to_present(false);

	return ex_refit_drops(&r, type, field);
}

struct val
ex_record_present(struct arena *a, struct val v)
{
	const struct ex_refit r = to_present(false);
	struct val *fields;
	uint32_t n;

	if (v.null || !ex_refit_changes(&r, v.type))
		return v;
	fields = ex_record_values(a, v, &n);
	refit_ev(&r, a, v.type, &fields, &n);
	return ex_record_rebuild(a, v.type, fields, n);
}

struct err *
ex_record_make_planned(struct arena *a, uint32_t type,
    const struct ex_shape *names, const struct val *values, uint32_t n,
    struct val *out)
{
	const struct ex_refit r = to_present(false), back = reversed(r);

	if (ex_refit_changes(&r, type)) {
		struct val *fields = arena_dup(a, values, n * sizeof *values);

		refit_ev(&back, a, type, &fields, &n);
		values = fields;
	}
	return ex_record_make(a, type, names, values, n, out);
}

static void
blank_ev(const void *arg, struct arena *a, uint32_t type, struct val **fields,
    uint32_t *n)
{
	const struct ex_refit *r = arg, back = reversed(*r);

	if (!ex_refit_changes(r, type))
		return;
	refit_ev(r, a, type, fields, n);
	refit_ev(&back, a, type, fields, n);
}

bool
ex_keys_are_outdated(void)
{
	return to_present(true).to != NULL;
}

struct err *
ex_blank_dropped(struct arena *a, struct val *v)
{
	const struct ex_refit r = to_present(true);

	return ex_records_edit(a, blank_ev, &r, v);
}
