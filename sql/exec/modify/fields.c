#include "sql/exec/modify/fields.h"

#include "cluster/catalog_kind.h"
#include "expr/index.h"
#include "expr/record/layout.h"
#include "sql/bind/user_type.h"
#include "sql/exec/modify/modify.h"
#include "sql/plpgsql/program.h"

struct fitting {
	const struct sql_env *env;
	struct err **failure;
	bool *changed;
};

static struct err *
fit_field(const struct fitting *f, struct arena *a, const struct cl_column *c,
    struct val *v)
{
	const struct val given = *v;
	const bool same_type = given.type == c->type;

	if (same_type && (given.null || c->typmod < 0))
		return NULL;
	TRY(sql_pl_convert(a, f->env->ex, given,
	    (struct sql_declared){
		c->type, c->typmod, same_type ? 0 : c->domain},
	    v));
	*f->changed |= !same_type || !ex_index_same_value(&given, v);
	return NULL;
}

/* The record has the layout of the statement's catalog. */
static void
fit_record_ev(const void *arg, struct arena *a, uint32_t type,
    struct val **fields, uint32_t *n)
{
	const struct fitting *f = arg;
	const struct cl_object *o = sql_type_object(f->env->catalog, type);
	const struct cl_column *columns;
	uint32_t n_columns, at = 0;

	if (!o || (o->kind == CL_TABLE && o->u.table.open))
		return;
	columns = cl_object_columns(o, &n_columns);
	for (uint32_t i = 0; i < n_columns && at < *n && !*f->failure; i++)
		if (sql_column_visible(&columns[i]))
			*f->failure =
			    fit_field(f, a, &columns[i], &(*fields)[at++]);
}

struct err *
sql_fit_fields(struct arena *a, const struct sql_env *env, struct val *v)
{
	struct err *failure = NULL, *e;
	bool changed = false;
	const struct fitting f = {env, &failure, &changed};
	struct val fitted = *v;
	struct arena *scratch;

	if (v->null || !ex_may_hold_records(v->type))
		return NULL;
	scratch = arena_new(a, "fields");
	e = ex_records_edit(scratch, fit_record_ev, &f, &fitted);
	if (e || failure)
		e = err_copy(a, failure ? failure : e);
	else if (changed)
		*v = val_copy(a, fitted);
	arena_free(scratch);
	return e;
}

struct err *
sql_fit_row(const struct sql_exec *x, const struct cl_table *t, struct arena *a,
    const struct val *old, struct val *vals)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		struct err *e;

		if (!ex_may_hold_records(vals[i].type) ||
		    (old && ex_index_same_value(&old[i], &vals[i])))
			continue;
		e = sql_fit_fields(a, x->env, &vals[i]);
		if (e)
			return err_copy(x->arena, e);
	}
	return NULL;
}
