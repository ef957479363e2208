/* Links a table to a parent, and removes that link. */
#include "cluster/oid.h"
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/target.h"
#include "gateway/schema/await_change.h"
#include "gateway/schema/not_null.h"
#include "gateway/worker/access.h"

#define WRONG_TYPE ERRCODE_WRONG_OBJECT_TYPE

/* ---- parents ---- */

/* The version stays, so the parent's writers do not wait. */
static struct err *
mark_parent(struct gw_change *ch, void *oid)
{
	const struct cl_object *old =
	    cl_relation_by_oid(ch->catalog, *(uint32_t *)oid);
	struct cl_object o;

	ch->nothing = !old;
	if (!old)
		return NULL;
	o = *old;
	o.u.table.was_inherited = true;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* Other sessions cannot see a temporary child, so it needs no hold. */
static struct err *
hold(struct gw_portal *p, const struct cl_table **parent, bool temporary_child)
{
	uint32_t oid = cl_table_oid(*parent);

	if (temporary_child)
		return NULL;
	TRY(gw_alter_atomic(&(struct gw_alter_run){p, p->arena, .t = *parent}));
	TRY(gw_change_run(&p->stmt, p->arena, mark_parent, &oid));
	return gw_partition_refresh(p, oid, parent);
}

static struct err *
check_ordinary(struct arena *a, const struct cl_table *t)
{
	return t->open || t->series.window_us
		   ? sql_unsupported_at(a, 0,
			 "open tables and time-series tables in inheritance")
		   : NULL;
}

struct err *
gw_inherit_hold(
    struct gw_portal *p, const struct cl_table **parent, bool temporary_child)
{
	const struct cl_table *t = *parent;
	struct arena *a = p->arena;

	TRY(gw_need(p->stmt.worker, a, GW_NEED_INHERITANCE));
	TRY(gw_must_own(&p->stmt, a, t->owner, "table", t->name));
	TRY(check_ordinary(a, t));
	if (cl_id_is_temp(t->id) && !temporary_child)
		return ERR(a, WRONG_TYPE,
		    "cannot inherit from temporary relation \"%.*s\"",
		    STR_FMT(t->name));
	TRY(hold(p, parent, temporary_child));
	t = *parent;
	if (t->partitioning.strategy || t->partitioning.parent)
		return ERR(a, WRONG_TYPE, "cannot inherit from %s \"%.*s\"",
		    t->partitioning.strategy ? "partitioned table"
					     : "partition",
		    STR_FMT(t->name));
	return NULL;
}

struct err *
gw_inherit_append(struct arena *a, const struct cl_table *parent,
    const uint32_t **oids, uint32_t *n)
{
	uint32_t *all = NEW_N(a, uint32_t, *n + 1);

	if (*n == CL_COLUMNS_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "tables can have at most %d parents", CL_COLUMNS_MAX);
	for (uint32_t i = 0; i < *n; i++) {
		all[i] = (*oids)[i];
		if (all[i] == cl_table_oid(parent))
			return ERR(a, ERRCODE_DUPLICATE_TABLE,
			    "relation \"%.*s\" would be inherited from more "
			    "than once",
			    STR_FMT(parent->name));
	}
	all[(*n)++] = cl_table_oid(parent);
	*oids = all;
	return NULL;
}

struct err *
gw_inherit_check_known(struct gw_change *ch, const struct cl_table *t)
{
	const struct cl_catalog *known = ch->stmt->catalog;
	const struct cl_table *was =
	    known && t->n_parents ? cl_table_by_oid(known, cl_table_oid(t))
				  : NULL;
	bool first_parent = was && !was->n_parents && !cl_id_is_temp(t->id) &&
			    !cl_find(ch->stored, CL_HOLD, t->id);

	if (!first_parent &&
	    (!cl_has_inheritors(ch->catalog, t) || cl_has_inheritors(known, t)))
		return NULL;
	ch->stmt->stale = true;
	return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
	    "the inheritance of table \"%.*s\" changed while the statement ran",
	    STR_FMT(t->name));
}

/* ---- ALTER TABLE ... INHERIT ---- */

static struct err *
check_unpartitioned(struct arena *a, const struct cl_table *t)
{
	if (!t->partitioning.parent && !t->partitioning.strategy)
		return NULL;
	return ERR(a, WRONG_TYPE, "cannot change inheritance of %s",
	    t->partitioning.parent ? "a partition" : "partitioned table");
}

static struct err *
find_parent(struct gw_alter_run *x, const struct sql_alter_cmd *cmd,
    const struct cl_table **out)
{
	const struct cl_object *o;

	TRY(gw_alter_flush(x));
	TRY(check_unpartitioned(x->a, x->t));
	TRY(gw_util_find(x->p, &cmd->parent, false, &o));
	*out = &o->u.table;
	if (o->kind == CL_TABLE && !o->u.table.query)
		return NULL;
	return err_detail(
	    ERR(x->a, WRONG_TYPE,
		"ALTER action INHERIT cannot be performed on relation \"%s\"",
		cmd->parent.name),
	    "This operation is not supported for %s.",
	    o->kind == CL_TABLE ? "materialized views"
				: gw_kind_plural(o->kind));
}

static struct err *
check_triggers(struct gw_edit *e)
{
	const struct cl_trigger *t;

	for (size_t at = 0; (t = cl_trigger_each(
				 e->env.catalog, cl_table_oid(e->table), &at));)
		if (t->type & CL_TRIGGER_ROW &&
		    (t->old_table.len || t->new_table.len))
			return err_detail(
			    ERR(e->a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"trigger \"%.*s\" prevents table \"%.*s\" from "
				"becoming an inheritance child",
				STR_FMT(t->name), STR_FMT(e->table->name)),
			    "ROW triggers with transition tables are not "
			    "supported in inheritance hierarchies.");
	return NULL;
}

/* Two links that are added at the same time could close a cycle. So the tables
 * below the child are held too. */
static struct err *
hold_below(struct gw_edit *e, const struct cl_table *parent)
{
	uint32_t n;
	const struct cl_table **all =
	    cl_descendants(e->a, e->env.catalog, e->table, &n);

	for (uint32_t i = 0; i < n; i++) {
		if (all[i]->id == parent->id)
			return err_detail(
			    ERR(e->a, ERRCODE_DUPLICATE_TABLE,
				"circular inheritance not allowed"),
			    "\"%.*s\" is already a child of \"%.*s\".",
			    STR_FMT(parent->name), STR_FMT(e->table->name));
		if (i)
			cl_ddl_replace(e->ch->ddl,
			    cl_find(e->env.catalog, CL_TABLE, all[i]->id));
	}
	return NULL;
}

static struct err *
add_parent(struct gw_edit *e)
{
	const struct cl_table *parent = *(const struct cl_table **)e->arg;

	TRY(check_unpartitioned(e->a, e->table));
	TRY(hold_below(e, parent));
	TRY(check_triggers(e));
	gw_not_null_keep_names(e->a, &e->env, e->table, e->columns);
	TRY(gw_inherit_append(
	    e->a, parent, &e->table->parents, &e->table->n_parents));
	return gw_check_child(e, parent, e->table);
}

struct err *
gw_alter_inherit(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_table *parent;

	TRY(find_parent(x, cmd, &parent));
	TRY(check_ordinary(x->a, x->t));
	if (parent->partitioning.parent && !parent->partitioning.strategy)
		return ERR(x->a, WRONG_TYPE, "cannot inherit from a partition");
	TRY(gw_inherit_hold(x->p, &parent, cl_id_is_temp(x->t->id)));
	return gw_alter_edit(x, cmd, add_parent, &parent);
}

/* ---- ALTER TABLE ... NO INHERIT ---- */

void
gw_inherit_release(
    struct arena *a, const struct cl_catalog *c, struct cl_table *t)
{
	struct cl_column *columns =
	    arena_dup(a, t->columns, t->n_columns * sizeof *columns);
	struct cl_check *checks = NEW_N(a, struct cl_check, t->n_checks + 1);

	for (uint32_t i = 0; i < t->n_columns; i++)
		columns[i].inherited &=
		    cl_column_parents(c, t, columns[i].name) > 0;
	for (uint32_t i = 0; i < t->n_checks; i++) {
		checks[i] = t->checks[i];
		checks[i].inherited &=
		    cl_check_parents(c, t, checks[i].name) > 0;
	}
	t->columns = columns;
	t->checks = checks;
}

static struct err *
remove_parent(struct gw_edit *e)
{
	const struct cl_table *parent = *(const struct cl_table **)e->arg;
	struct cl_table *t = e->table;
	uint32_t *left = NEW_N(e->a, uint32_t, t->n_parents + 1), n = 0;

	for (uint32_t i = 0; i < t->n_parents; i++)
		if (t->parents[i] != cl_table_oid(parent))
			left[n++] = t->parents[i];
	if (n == t->n_parents)
		return ERR(e->a, ERRCODE_UNDEFINED_TABLE,
		    "relation \"%.*s\" is not a parent of relation \"%.*s\"",
		    STR_FMT(parent->name), STR_FMT(t->name));
	gw_not_null_keep_names(e->a, &e->env, t, e->columns);
	t->parents = left;
	t->n_parents = n;
	gw_inherit_release(e->a, e->env.catalog, t);
	return NULL;
}

struct err *
gw_alter_no_inherit(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_table *parent;

	TRY(find_parent(x, cmd, &parent));
	/* A transaction that is changing the parent may need the child next,
	 * also where it would not in PostgreSQL: to rename the parent. */
	if (!cl_id_is_temp(x->t->id))
		TRY(gw_await_table(&x->p->stmt, x->a, parent));
	/* PostgreSQL's order of locks, so that only its deadlocks occur. */
	TRY(gw_alter_atomic(x));
	TRY(gw_alter_edit(x, cmd, remove_parent, &parent));
	return hold(x->p, &parent, cl_id_is_temp(x->t->id));
}
