/* RENAME COLUMN. Rows, keys, foreign keys and views refer to a column by its
 * id. Only the texts of the table's own expressions have its name in them. */
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/alter.h"
#include "gateway/schema/ddl_object.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/not_null.h"
#include "gateway/worker/access.h"
#include "sql/bind/stored_fields.h"
#include "sql/define/definition.h"

static struct err *
no_such_column(struct arena *a, const char *name)
{
	return ERR(
	    a, ERRCODE_UNDEFINED_COLUMN, "column \"%s\" does not exist", name);
}

/* ---- definitions of earlier releases ---- */

/* Those releases let a field be renamed under a policy, and a note keeps the
 * policy's meaning. */
static bool
needs_name(struct arena *a, const struct sql_env *env,
    const struct cl_object *user, const struct cl_object *o, uint32_t position)
{
	struct str name = cl_object_columns(o, &(uint32_t){0})[position].name;

	for (const struct cl_definition *d = cl_definitions(a, user); d;
	     d = d->next)
		if (sql_text_names(a, *d->text, name) &&
		    (d->kind != CL_DEF_POLICY ||
			!sql_noted_fields(
			    *d->references, *d->n_references, o)) &&
		    sql_definition_uses(a, env, d, o)[position] & SQL_USE_FIELD)
			return true;
	return false;
}

/* Until its conversion, a definition may find a field of a value by name. */
static struct err *
check_unconverted(struct gw_change *ch, struct sql_env env,
    const struct cl_object *o, uint32_t position)
{
	const struct gw_dependency *d;
	struct gw_depend_walk *w;

	if (cl_definitions_are_bound(ch->catalog, o))
		return NULL;
	env.catalog = ch->catalog;
	w = gw_depend_walk(ch->own, ch->catalog, o);
	while ((d = gw_depend_next(w)))
		if ((d->type || d->on->id != o->id) &&
		    gw_depend_follow(w, d->object) &&
		    needs_name(ch->own, &env, d->object, o, position))
			return err_hint(gw_fields_in_use(ch, o, d->object),
			    "This is possible at feature level %u.",
			    CL_FEATURE_BOUND_DEFINITIONS);
	return NULL;
}

/* ---- of a table ---- */

static struct err *
rename_table_column(struct gw_edit *e)
{
	const struct sql_rename *r = &e->run->p->st->stmt->u.rename;
	const struct cl_column *c = cl_table_column(e->table, str_c(r->part));

	if (!c)
		return gw_is_system_column(r->part)
			   ? gw_column_missing(
				 e->a, e->table->name, r->part, "rename")
			   : no_such_column(e->a, r->part);
	TRY(gw_edit_claim_name(e, r->to));
	/* A partition is renamed after its parent, whose name it goes on using.
	 */
	if (!gw_not_null_is_passed_on(
		e->a, e->env.catalog, e->table, str_c(r->to)))
		gw_not_null_keep_names(e->a, &e->env, e->table, e->columns);
	e->columns[c - e->table->columns].name = str_c(r->to);
	TRY(check_unconverted(e->ch, e->env,
	    cl_find(e->ch->catalog, CL_TABLE, e->table->id),
	    (uint32_t)(c - e->table->columns)));
	return gw_change_names(e->ch, &e->env, e->table);
}

static struct err *
rename_in_one(struct gw_alter_run *x)
{
	return gw_alter_edit(x, NULL, rename_table_column, NULL);
}

/* ---- of a view or a composite type ---- */

struct renaming {
	const struct cl_object *o;
	const struct sql_rename *r;
	const struct sql_env *env;
};

static struct err *
decide_rename(struct gw_change *ch, void *arg)
{
	const struct renaming *x = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, x->o->kind, x->o->id);
	bool view = x->o->kind == CL_VIEW;
	const struct cl_column *c;
	struct cl_column *columns;
	struct cl_table shape;
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the %s was dropped while the statement ran",
		    cl_kind_name(x->o->kind));
	o = *old;
	shape = (struct cl_table){.name = view ? o.u.view.name : o.u.type.name,
	    .columns = view ? o.u.view.columns : o.u.type.fields,
	    .n_columns = view ? o.u.view.n_columns : o.u.type.n_fields};
	c = cl_table_column(&shape, str_c(x->r->part));
	if (!c)
		return no_such_column(ch->arena, x->r->part);
	if (cl_table_column(&shape, str_c(x->r->to)))
		return gw_column_error(ch->arena, ERRCODE_DUPLICATE_COLUMN,
		    shape.name, x->r->to, "already exists");
	TRY(check_unconverted(ch, *x->env, old, (uint32_t)(c - shape.columns)));
	columns =
	    arena_dup(ch->own, shape.columns, shape.n_columns * sizeof *c);
	columns[c - shape.columns].name = str_c(x->r->to);
	*(view ? &o.u.view.columns : &o.u.type.fields) = columns;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_rename_column(struct gw_portal *p)
{
	struct renaming x = {.r = &p->st->stmt->u.rename, .env = &p->env};
	struct gw_alter_run run = {.p = p, .a = p->arena};

	if (x.r->holder == SQL_OBJ_TYPE)
		TRY(gw_find_composite(p, &x.r->name, &x.o));
	else
		TRY(gw_util_find(p, &x.r->name, x.r->if_exists, &x.o));
	if (!x.o)
		return NULL;
	if (x.o->kind == CL_TABLE) {
		run.t = &x.o->u.table;
		TRY(gw_must_own(
		    &p->stmt, run.a, run.t->owner, "table", run.t->name));
		return gw_partition_rename(&run, rename_in_one);
	}
	if (x.o->kind == CL_VIEW)
		TRY(gw_must_own(&p->stmt, run.a, x.o->u.view.owner, "view",
		    x.o->u.view.name));
	else if (x.o->kind != CL_TYPE)
		return err_detail(
		    ERR(run.a, ERRCODE_WRONG_OBJECT_TYPE,
			"cannot rename columns of relation \"%s\"",
			x.r->name.name),
		    "This operation is not supported for %s.",
		    gw_kind_plural(x.o->kind));
	return gw_change_run(&p->stmt, run.a, decide_rename, &x);
}
