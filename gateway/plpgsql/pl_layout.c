/* Converts the variables of a run when the fields of a row type change
 * (gateway/session/layout.h). As in PostgreSQL, a variable keeps its former
 * fields until it is assigned: `v.field` still finds one, and a rollback
 * restores it. */
#include "cluster/catalog_kind.h"
#include "gateway/plpgsql/frame.h"
#include "sql/bind/user_type.h"

/* The values of an earlier run may point to memory that its caller has freed.
 */
void
gw_pl_layout_begin(struct pl_frame *f)
{
	f->layout = cl_catalog_ref(gw_txn_catalog(f->session));
	for (uint32_t i = 0; i < f->program->n_vars; i++)
		f->values[i].null = true;
}

void
gw_pl_layout_end(struct pl_frame *f)
{
	f->in->types_version += f->former != NULL;
	arena_free(f->refitted);
	cl_catalog_unref(f->layout);
}

struct err *
gw_pl_import(const struct pl_frame *f, struct arena *a,
    const struct cl_catalog *from, struct val *v)
{
	return ex_refit(a, &(struct ex_refit){from, .to = f->layout}, v);
}

struct err *
gw_pl_import_row(const struct pl_frame *f, struct arena *a,
    const struct cl_catalog *from, uint32_t n, struct val **vals)
{
	return ex_refit_row(
	    a, &(struct ex_refit){from, .to = f->layout}, n, vals);
}

struct err *
gw_pl_export(const struct pl_frame *f, struct arena *a, struct val *v)
{
	return gw_layout_fit_result(
	    f->session, a, f->layout, f->call->layout, v);
}

/* ---- former fields ---- */

const struct val *
gw_pl_former_fields(const struct pl_frame *f, uint32_t i)
{
	return f->former && f->former[i].arena && !f->former[i].named.null
		   ? &f->former[i].named
		   : NULL;
}

struct pl_former
gw_pl_former_copy(struct arena *a, struct pl_former x)
{
	if (!x.layout)
		return x;
	x.arena = arena_new(a, "former fields");
	x.value = val_copy(x.arena, x.value);
	x.named = val_copy(x.arena, x.named);
	cl_catalog_keep(cl_catalog_ref(x.layout), x.arena);
	return x;
}

/* Plans hold former fields as constants. */
void
gw_pl_set_former(struct pl_frame *f, uint32_t i, struct pl_former x)
{
	f->in->types_version += x.arena || f->former[i].arena;
	arena_free(f->former[i].arena);
	f->former[i] = x;
}

/* Sets x->named. */
static struct err *
name_fields(struct arena *a, struct pl_former *x)
{
	const struct cl_object *o = sql_type_object(x->layout, x->value.type);
	const struct cl_column *columns;
	const struct val *values;
	struct ex_field *names;
	uint32_t n_columns, n, k = 0;

	x->named = val_null(EX_RECORD);
	if (!o || !ex_type_is_record(x->value.type))
		return NULL;
	columns = cl_object_columns(o, &n_columns);
	values = ex_record_values(a, x->value, &n);
	names = NEW_N(a, struct ex_field, n + 1);
	for (uint32_t i = 0; i < n_columns && k < n; i++)
		if (sql_column_visible(&columns[i]))
			names[k++].name = arena_cstr(a, columns[i].name);
	return ex_record_make(a, EX_RECORD, &(struct ex_shape){k, names, NULL},
	    values, k, &x->named);
}

/* ---- conversion ---- */

/* A `record` variable counts as the row type that it was assigned. */
static struct val
typed_value(const struct pl_frame *f, uint32_t i)
{
	struct val v = f->values[i];

	if (v.type == EX_RECORD &&
	    sql_type_object(f->layout, f->slots[i].origin))
		v.type = f->slots[i].origin;
	return v;
}

static struct arena *
refitted(struct pl_frame *f)
{
	if (!f->refitted) {
		f->refitted = arena_new(f->in->arena, "converted variables");
		f->former =
		    NEW_N(f->refitted, struct pl_former, f->program->n_vars);
	}
	return f->refitted;
}

/* Sets variable i from `was`. An evaluated value may point into the variable's
 * buffer, so that stays as it is. */
static struct err *
convert(struct pl_frame *f, struct arena *a, uint32_t i, struct pl_former was)
{
	struct pl_former is = {.layout = f->layout, .value = was.value};
	struct val *v = &f->values[i];
	bool same;

	TRY(gw_pl_import(f, a, was.layout, &is.value));
	TRY(name_fields(a, &was));
	TRY(name_fields(a, &is));
	if (is.value.type != v->type && is.named.null)
		return NULL; /* the type of its row was dropped */
	if (is.value.type != v->type) {
		is.value = is.named;
		gw_pl_reshape(f, a, i, is.value, NULL);
	}
	same = str_eq(is.value.u.s, v->u.s);
	if (!same)
		*v = val_copy(refitted(f), is.value);
	if (!same || was.arena || !str_eq(was.named.u.s, is.named.u.s))
		gw_pl_set_former(f, i, gw_pl_former_copy(refitted(f), was));
	return NULL;
}

void
gw_pl_follow_layout(struct pl_frame *f)
{
	struct cl_catalog *before = f->layout;

	f->layout = cl_catalog_ref(gw_txn_catalog(f->session));
	for (uint32_t i = 0; before != f->layout && i < f->program->n_vars;
	     i++) {
		struct pl_former was = {.layout = before};
		struct arena *a;
		struct err *e;

		if (f->values[i].null ||
		    !ex_may_hold_records(f->values[i].type))
			continue;
		was.value = typed_value(f, i);
		a = arena_new(f->in->arena, "conversion");
		e = convert(f, a, i,
		    f->former && f->former[i].arena ? f->former[i] : was);
		if (e) {
			f->unfit = err_copy(refitted(f), e);
			f->values[i].null = true;
		}
		arena_free(a);
	}
	cl_catalog_unref(before);
}

struct err *
gw_pl_merge_former(struct pl_frame *f, struct arena *a, uint32_t i,
    struct pl_former was, bool by_former_name)
{
	const struct ex_refit forth = {was.layout, .to = f->layout};
	const struct ex_refit back = {f->layout, was.layout, .extends = true};
	struct val v = typed_value(f, i), *fields;
	const struct val *former;
	uint32_t n, n_former;

	if (v.type != was.value.type)
		return NULL;
	TRY(ex_refit(a, &back, &v));
	fields = ex_record_values(a, v, &n);
	former = ex_record_values(a, was.named, &n_former);
	for (uint32_t k = 0; k < n && k < n_former; k++)
		if (by_former_name || ex_refit_drops(&forth, v.type, k))
			fields[k] = former[k];
	TRY(ex_record_make(a, v.type, NULL, fields, n, &was.value));
	return convert(f, a, i, was);
}
