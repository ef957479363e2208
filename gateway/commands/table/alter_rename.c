/* RENAME COLUMN. Rows, keys, foreign keys and views refer to a column by its
 * id. Only the texts of the table's own expressions have its name in them. */
#include "cluster/oid.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/alter.h"
#include "gateway/schema/depend.h"
#include "gateway/worker/access.h"
#include "sql/define/column_expr.h"

static struct err *
no_such_column(struct arena *a, const char *name)
{
	return ERR(
	    a, ERRCODE_UNDEFINED_COLUMN, "column \"%s\" does not exist", name);
}

/* ---- of a table ---- */

static struct err *
rename_in(struct gw_edit *e, struct str *text)
{
	const struct sql_rename *r = &e->run->p->st->stmt->u.rename;

	return sql_text_rename_column(e->ch->own, text, r->part, r->to);
}

static struct err *
rename_in_table(struct gw_edit *e)
{
	struct cl_table *t = e->table;
	struct cl_check *checks =
	    NEW_N(e->ch->own, struct cl_check, t->n_checks + 1);

	for (uint32_t i = 0; i < t->n_checks; i++) {
		checks[i] = t->checks[i];
		TRY(rename_in(e, &checks[i].condition.text));
	}
	t->checks = checks;
	if (t->partitioning.key) {
		struct cl_stored_sql *key =
		    arena_dup(e->ch->own, t->partitioning.key, sizeof *key);

		TRY(rename_in(e, &key->text));
		t->partitioning.key = key;
	}
	for (uint32_t i = 0; i < t->n_columns; i++) {
		struct cl_stored_sql *s;

		if (!e->columns[i].generated)
			continue;
		s = arena_dup(e->ch->own, e->columns[i].generated, sizeof *s);
		TRY(rename_in(e, &s->text));
		e->columns[i].generated = s;
	}
	return NULL;
}

/* In an index or a statistics object. */
static struct err *
rename_in_keys(
    struct gw_edit *e, enum cl_kind kind, uint32_t id, uint32_t column)
{
	struct cl_object o = *cl_find(e->ch->catalog, kind, id);
	struct cl_index *keys =
	    kind == CL_INDEX ? &o.u.index : &o.u.statistics.keys;
	struct cl_index_column *columns = arena_dup(
	    e->ch->own, keys->columns, keys->n_columns * sizeof *columns);
	bool reads = false;

	for (uint32_t i = 0; i < keys->n_inputs; i++)
		reads |= keys->inputs[i] == column;
	if (!reads)
		return NULL;
	for (uint32_t i = 0; i < keys->n_columns; i++)
		TRY(rename_in(e, &columns[i].expr_sql));
	TRY(rename_in(e, &keys->where_sql));
	keys->columns = columns;
	cl_ddl_replace(e->ch->ddl, &o);
	return NULL;
}

static struct err *
rename_table_column(struct gw_edit *e)
{
	const struct sql_rename *r = &e->run->p->st->stmt->u.rename;
	const struct cl_column *c = cl_table_column(e->table, str_c(r->part));
	const struct cl_statistics *def;
	const struct cl_index *index;
	size_t at = 0;

	if (!c)
		return gw_is_system_column(r->part)
			   ? gw_column_missing(
				 e->a, e->table->name, r->part, "rename")
			   : no_such_column(e->a, r->part);
	TRY(gw_edit_claim_name(e, r->to));
	e->columns[c - e->table->columns].name = str_c(r->to);
	while ((index = cl_index_each(e->ch->catalog, e->table->id, &at)))
		TRY(rename_in_keys(e, CL_INDEX, index->id, c->id));
	for (at = 0; (def = cl_statistics_each(
			  e->ch->catalog, cl_table_oid(e->table), &at));)
		TRY(rename_in_keys(e, CL_STATISTICS, def->id, c->id));
	TRY(rename_in_table(e));
	return gw_field_unused(
	    e->ch, cl_find(e->ch->catalog, CL_TABLE, e->table->id), r->part);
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
	TRY(gw_field_unused(ch, old, x->r->part));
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
	struct renaming x = {.r = &p->st->stmt->u.rename};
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
