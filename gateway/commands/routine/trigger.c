/* Catalog changes of triggers. Each one that changes what fires raises the
 * table's schema version, so that nodes refuse writes planned without it. */
#include "gateway/commands/routine/trigger.h"

#include "cluster/oid.h"
#include "gateway/commands/target.h"
#include "gateway/schema/ddl_int.h"
#include "sql/routine/trigger_bind.h"

static const struct cl_object *
copy_on(const struct cl_catalog *c, const struct cl_table *partition,
    uint32_t original)
{
	const struct cl_trigger *t;
	size_t at = 0;

	while ((t = cl_trigger_each(c, cl_table_oid(partition), &at)))
		if (t->inherited_from == original)
			return cl_find(c, CL_TRIGGER, t->id);
	return NULL;
}

static struct err *
taken_error(struct gw_change *ch, struct str name, struct str relation)
{
	return ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
	    "trigger \"%.*s\" for relation \"%.*s\" already exists",
	    STR_FMT(name), STR_FMT(relation));
}

static struct err *
missing_error(struct arena *a, struct str name, struct str relation)
{
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "trigger \"%.*s\" for table \"%.*s\" does not exist", STR_FMT(name),
	    STR_FMT(relation));
}

/* ---- new triggers and their copies ---- */

/* A partition has the columns of its parent by name, under ids of its own. */
static uint32_t
column_in(const struct cl_table *to, const struct cl_table *from, uint32_t id)
{
	return cl_table_column(to, cl_table_column_id(from, id)->name)->id;
}

static const struct cl_stored_sql *
condition_for(struct arena *a, const struct cl_stored_sql *when,
    const struct cl_table *parent, const struct cl_table *child)
{
	struct cl_stored_sql *copy = arena_dup(a, when, sizeof *when);
	struct cl_reference *r =
	    arena_dup(a, when->references, when->n_references * sizeof *r);
	struct cl_seen_column *read =
	    NEW_N(a, struct cl_seen_column, r->n_columns + 1);

	for (uint32_t i = 0; i < r->n_columns; i++)
		read[i] = (struct cl_seen_column){
		    column_in(child, parent, r->columns[i].id),
		    r->columns[i].name};
	r->columns = read;
	copy->references = r;
	return copy;
}

static struct err *
copy_to(struct gw_change *ch, const struct cl_trigger *t,
    const struct cl_table *parent, const struct cl_table *child, bool replace)
{
	uint32_t *columns = NEW_N(ch->own, uint32_t, t->n_columns + 1);
	struct cl_trigger copy = *t;

	copy.relation = cl_table_oid(child);
	copy.inherited_from = t->id;
	for (uint32_t i = 0; i < t->n_columns; i++)
		columns[i] = column_in(child, parent, t->columns[i]);
	copy.columns = columns;
	if (t->when)
		copy.when = condition_for(ch->own, t->when, parent, child);
	return gw_trigger_store(ch, &copy, replace);
}

static struct err *
may_replace(struct gw_change *ch, const struct cl_trigger *old,
    const struct cl_trigger *t, struct str relation)
{
	const char *is = old->inherited_from && !t->inherited_from
			     ? "an internal or a child trigger"
			 : old->constraint ? "a constraint trigger"
					   : NULL;

	return is ? ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
			"trigger \"%.*s\" for relation \"%.*s\" is %s",
			STR_FMT(t->name), STR_FMT(relation), is)
		  : NULL;
}

struct err *
gw_trigger_store(struct gw_change *ch, const struct cl_trigger *t, bool replace)
{
	const struct cl_object *on =
	    cl_relation_by_oid(ch->catalog, t->relation);
	const struct cl_table *table = sql_trigger_relation(ch->own, on), *part;
	const struct cl_object *old =
	    cl_find_name(ch->catalog, CL_TRIGGER, t->relation, t->name);
	struct cl_object o = {.kind = CL_TRIGGER, .u.trigger = *t};
	size_t at = 0;

	if (old && !replace)
		return taken_error(ch, t->name, table->name);
	if (old)
		TRY(may_replace(ch, &old->u.trigger, t, table->name));
	if (t->constraint)
		TRY(gw_constraint_name_free(ch, table, t->name));
	/* The next id is the OID of its row in pg_constraint. */
	o.id = old ? old->id
		   : cl_ddl_ids_in(ch->ddl, on->id, t->constraint ? 2 : 1);
	o.u.trigger.id = o.id;
	o.u.trigger.constraint_comment = STR_NONE; /* not inherited */
	o.comment = old ? old->comment : STR_NONE;
	(old ? cl_ddl_replace : cl_ddl_create)(ch->ddl, &o);
	gw_touch_relation(ch, on);
	while ((part = cl_partition_each(ch->catalog, t->relation, &at))) {
		const struct cl_object *copy = copy_on(ch->catalog, part, o.id);

		if (t->type & CL_TRIGGER_ROW)
			TRY(copy_to(ch, &o.u.trigger, table, part, replace));
		else if (copy)
			return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "cannot replace a row trigger of a partitioned "
			    "table by a statement trigger");
	}
	return NULL;
}

struct err *
gw_triggers_inherit(struct gw_change *ch, const struct cl_table *parent,
    const struct cl_table *child)
{
	const struct cl_trigger *t;

	gw_change_see(ch);
	for (size_t at = 0;
	     (t = cl_trigger_each(ch->catalog, cl_table_oid(child), &at));)
		if (t->type & CL_TRIGGER_ROW &&
		    (t->old_table.len || t->new_table.len))
			return err_detail(
			    ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				"trigger \"%.*s\" prevents table \"%.*s\" from "
				"becoming a partition",
				STR_FMT(t->name), STR_FMT(child->name)),
			    "ROW triggers with transition tables are not "
			    "supported on partitions.");
	for (size_t at = 0;
	     (t = cl_trigger_each(ch->catalog, cl_table_oid(parent), &at));)
		if (t->type & CL_TRIGGER_ROW)
			TRY(copy_to(ch, t, parent, child, false));
	return NULL;
}

static void
drop_with_copies(struct gw_change *ch, const struct cl_trigger *t)
{
	const struct cl_table *part;
	const struct cl_object *copy;
	size_t at = 0;

	cl_ddl_drop(ch->ddl, CL_TRIGGER, t->id);
	gw_touch_relation(ch, cl_relation_by_oid(ch->catalog, t->relation));
	while ((part = cl_partition_each(ch->catalog, t->relation, &at)))
		if ((copy = copy_on(ch->catalog, part, t->id)))
			drop_with_copies(ch, &copy->u.trigger);
}

void
gw_triggers_disinherit(struct gw_change *ch, const struct cl_table *child)
{
	const struct cl_trigger *t;
	size_t at = 0;

	while ((t = cl_trigger_each(ch->catalog, cl_table_oid(child), &at)))
		if (t->inherited_from)
			drop_with_copies(ch, t);
}

/* ---- ENABLE and DISABLE ---- */

/* Returns whether the trigger itself has changed. */
static bool
switch_one(struct gw_change *ch, const struct cl_object *old,
    const struct gw_trigger_switch *how)
{
	struct cl_object o = *old;
	const struct cl_table *part;
	const struct cl_object *copy;
	size_t at = 0;

	while (!how->only && (part = cl_partition_each(
				  ch->catalog, o.u.trigger.relation, &at)))
		if ((copy = copy_on(ch->catalog, part, o.id)) &&
		    switch_one(ch, copy, how))
			gw_touch_relation(
			    ch, cl_find(ch->catalog, CL_TABLE, part->id));
	if (o.u.trigger.enabled == how->enabled)
		return false;
	o.u.trigger.enabled = how->enabled;
	cl_ddl_replace(ch->ddl, &o);
	ch->nothing = false;
	return true;
}

static struct err *
change_switch(struct gw_altering *x, void *arg)
{
	const struct gw_trigger_switch *how = arg;
	const struct cl_catalog *c = x->ch->catalog;
	bool found = !how->name.len, changed = false;
	const struct cl_trigger *t;
	size_t at = 0;

	while ((t = cl_trigger_each(c, cl_table_oid(x->table), &at))) {
		if (how->name.len && !str_eq(t->name, how->name))
			continue;
		found = true;
		changed |=
		    switch_one(x->ch, cl_find(c, CL_TRIGGER, t->id), how);
	}
	x->table->version += changed;
	x->changed |= changed;
	return found ? NULL
		     : missing_error(x->ch->arena, how->name, x->table->name);
}

const struct gw_alter_op gw_alter_trigger_switch = {.change = change_switch};

/* ---- DROP, RENAME and COMMENT ---- */

struct command {
	struct gw_portal *p;
	uint32_t relation; /* its OID */
	struct str table, name;
	bool skipped; /* by IF EXISTS */
};

static struct err *
rename_with_copies(
    struct gw_change *ch, const struct cl_object *old, struct str to)
{
	uint32_t oid = old->u.trigger.relation;
	const struct cl_table *table =
	    sql_trigger_relation(ch->own, cl_relation_by_oid(ch->catalog, oid));
	const struct cl_object *copy;
	const struct cl_table *part;
	struct cl_object o = *old;
	size_t at = 0;

	if (!str_eq(o.u.trigger.name, to) &&
	    cl_find_name(ch->catalog, CL_TRIGGER, oid, to))
		return taken_error(ch, to, table->name);
	o.u.trigger.name = to;
	cl_ddl_replace(ch->ddl, &o);
	/* The name decides when it fires. */
	gw_touch_relation(ch, cl_relation_by_oid(ch->catalog, oid));
	while ((part = cl_partition_each(ch->catalog, oid, &at)))
		if ((copy = copy_on(ch->catalog, part, o.id)))
			TRY(rename_with_copies(ch, copy, to));
	return NULL;
}

static struct err *
copy_error(struct gw_change *ch, const struct command *c,
    const struct cl_trigger *t, bool drops)
{
	const struct cl_trigger *original =
	    &cl_find(ch->catalog, CL_TRIGGER, t->inherited_from)->u.trigger;
	struct str parent =
	    cl_relation_by_oid(ch->catalog, original->relation)->u.table.name;

	if (!drops)
		return err_hint(
		    ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"cannot rename trigger \"%.*s\" on table \"%.*s\"",
			STR_FMT(t->name), STR_FMT(c->table)),
		    "Rename the trigger on the partitioned table \"%.*s\" "
		    "instead.",
		    STR_FMT(parent));
	return err_hint(ERR(ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
			    "cannot drop trigger %.*s on table %.*s because "
			    "trigger %.*s on table %.*s requires it",
			    STR_FMT(t->name), STR_FMT(c->table),
			    STR_FMT(t->name), STR_FMT(parent)),
	    "You can drop trigger %.*s on table %.*s instead.",
	    STR_FMT(t->name), STR_FMT(parent));
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct command *c = arg;
	const struct sql_stmt *stmt = c->p->st->stmt;
	const struct cl_object *old =
	    cl_find_name(ch->catalog, CL_TRIGGER, c->relation, c->name);
	bool drops = stmt->kind == SQL_STMT_DROP;
	struct cl_object o;

	c->skipped = ch->nothing = !old && drops && stmt->u.drop.if_exists;
	if (!old)
		return c->skipped ? NULL
				  : missing_error(ch->arena, c->name, c->table);
	if (stmt->kind == SQL_STMT_COMMENT) {
		o = *old;
		o.comment = str_c(stmt->u.comment.text);
		cl_ddl_replace(ch->ddl, &o);
		return NULL;
	}
	if (old->u.trigger.inherited_from)
		return copy_error(ch, c, &old->u.trigger, drops);
	if (!drops)
		return rename_with_copies(ch, old, str_c(stmt->u.rename.to));
	drop_with_copies(ch, &old->u.trigger);
	return NULL;
}

bool
gw_is_trigger_command(const struct sql_stmt *stmt)
{
	switch (stmt->kind) {
	case SQL_STMT_DROP:
		return stmt->u.drop.object == SQL_OBJ_TRIGGER;
	case SQL_STMT_RENAME:
		return stmt->u.rename.object == SQL_OBJ_TRIGGER;
	case SQL_STMT_COMMENT:
		return stmt->u.comment.object == SQL_OBJ_TRIGGER;
	default:
		return false;
	}
}

struct err *
gw_util_trigger(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;
	bool drops = stmt->kind == SQL_STMT_DROP;
	bool renames = stmt->kind == SQL_STMT_RENAME;
	const struct sql_name *table = drops     ? stmt->u.drop.names.items
				       : renames ? &stmt->u.rename.name
						 : &stmt->u.comment.name;
	struct command c = {.p = p,
	    .table = str_c(table->name),
	    .name = str_c(drops     ? stmt->u.drop.trigger
			  : renames ? stmt->u.rename.part
				    : stmt->u.comment.part)};
	struct gw_target t;

	(void)s;
	TRY(gw_target_relation(p, table, drops && stmt->u.drop.if_exists, &t));
	if (!t.object)
		return NULL;
	c.relation = cl_object_oid(t.object);
	if (!gw_target_owns(p, t.object))
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be owner of %s %s",
		    renames ? cl_kind_name(t.object->kind) : "relation",
		    table->name);
	TRY(gw_change_run(&p->stmt, p->arena, decide, &c));
	if (c.skipped)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "trigger \"%.*s\" for relation \"%s\" does not exist, "
		    "skipping",
		    STR_FMT(c.name), table->name);
	return NULL;
}
