#include "gateway/commands/table/ddl_enforce.h"

#include "cluster/needs.h"
#include "cluster/oid.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "sql/bind/system.h"

static struct err *
change_deferral(struct gw_altering *x, void *arg)
{
	const struct gw_deferral *d = arg;
	const struct cl_object *old =
	    cl_find_name(x->ch->catalog, CL_FOREIGN, x->table->id, d->name);
	struct cl_object o;

	if (!old && !gw_is_constraint(x->ch, x->table, d->name))
		return gw_no_constraint(x->ch->arena, x->table, d->name);
	if (!old)
		return ERR(x->ch->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "constraint \"%.*s\" of relation \"%.*s\" is not a foreign "
		    "key constraint",
		    STR_FMT(d->name), STR_FMT(x->table->name));
	/* A replaced key would hold its parent too. */
	if (old->u.foreign.deferrable == d->deferrable &&
	    old->u.foreign.initially_deferred == d->initially_deferred)
		return NULL;
	o = *old;
	o.u.foreign.deferrable = d->deferrable;
	o.u.foreign.initially_deferred = d->initially_deferred;
	cl_ddl_replace(x->ch->ddl, &o);
	x->ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_deferral = {.change = change_deferral};

/* ---- ENFORCED and NOT ENFORCED ---- */

static const char **
names_of(
    struct arena *a, const struct cl_table *t, const uint32_t *ids, uint32_t n)
{
	const char **names = NEW_N(a, const char *, n + 1);

	for (uint32_t i = 0; i < n; i++)
		names[i] = arena_cstr(a, cl_table_column_id(t, ids[i])->name);
	return names;
}

/* The key as it would be written, with the attributes of `change`. */
static struct sql_constraint
written_key(const struct gw_alter_run *x, const struct cl_object *o,
    struct sql_constraint change)
{
	const struct cl_catalog *c = x->p->env.catalog;
	const struct cl_foreign *f = &o->u.foreign;
	const struct cl_table *parent = cl_catalog_table(c, f->parent);

	if (change.keeps_deferral) {
		change.deferrable = f->deferrable;
		change.deferred = f->initially_deferred;
	}
	change.n_columns = change.n_ref_columns = f->n_columns;
	change.columns = names_of(x->a, x->t, f->columns, f->n_columns);
	change.ref_columns = names_of(x->a, parent, f->refs, f->n_columns);
	change.ref_table =
	    (struct sql_name){.name = arena_cstr(x->a, parent->name),
		.schema = arena_cstr(x->a, sql_schema_name(c, parent->schema))};
	change.match = f->full ? SQL_FK_FULL : SQL_FK_SIMPLE;
	change.on_delete = (enum sql_fk_action)f->on_delete;
	change.on_update = (enum sql_fk_action)f->on_update;
	change.n_delete_columns = f->n_set;
	change.delete_columns = names_of(x->a, x->t, f->set, f->n_set);
	change.period = change.ref_period = f->period;
	change.comment = arena_cstr(x->a, o->comment);
	return change;
}

struct err *
gw_enforcement_translate(
    struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct sql_constraint *c = cmd->constraint;
	const struct cl_object *o = cl_find_name(
	    x->p->env.catalog, CL_FOREIGN, x->t->id, str_c(c->name));
	struct sql_alter_cmd *both = NEW_N(x->a, struct sql_alter_cmd, 2);
	struct sql_constraint key;

	if (!o && gw_checks_find(x->t->checks, x->t->n_checks, str_c(c->name)))
		return ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot alter enforceability of constraint \"%s\" of "
		    "relation \"%.*s\"",
		    c->name, STR_FMT(x->t->name));
	key = o ? written_key(x, o, *c) : *c;
	both[0] =
	    (struct sql_alter_cmd){SQL_ALTER_DROP_CONSTRAINT, .name = c->name};
	both[1] = *cmd;
	both[1].constraint = arena_dup(x->a, &key, sizeof key);
	if (o &&
	    o->u.foreign.unenforced != (c->enforcement == SQL_NOT_ENFORCED)) {
		both[1].kind = SQL_ALTER_ADD_CONSTRAINT;
		gw_alter_append(x, &both[0]);
	}
	gw_alter_append(x, &both[1]);
	return NULL;
}

/* ---- ENABLE and DISABLE TRIGGER ALL ---- */

/* Switches the checks of the keys that partitions have inherited from `key`. */
static void
switch_partitions(
    struct gw_change *ch, const struct cl_object *key, bool disable)
{
	uint32_t oid =
	    cl_table_oid(cl_catalog_table(ch->catalog, key->u.foreign.table));
	const struct cl_table *part;

	for (size_t at = 0;
	     (part = cl_partition_each(ch->catalog, oid, &at));) {
		const struct cl_foreign *f =
		    gw_partition_foreign(ch->catalog, part, cl_object_oid(key));
		const struct cl_object *old =
		    f ? cl_ddl_find(ch->ddl, CL_FOREIGN, f->id) : NULL;
		struct cl_object o;

		if (!old || old->u.foreign.unenforced)
			continue;
		o = *old;
		switch_partitions(ch, &o, disable);
		if (o.u.foreign.child_disabled == disable)
			continue;
		o.u.foreign.child_disabled = disable;
		cl_ddl_replace(ch->ddl, &o);
		o = *cl_ddl_find(ch->ddl, CL_TABLE, part->id);
		o.u.table.version++;
		cl_ddl_replace(ch->ddl, &o);
		ch->nothing = false;
	}
}

static struct err *
change_triggers(struct gw_altering *x, void *arg)
{
	const struct gw_triggers *t = arg;
	const struct cl_object *old,
	    *table = cl_find(x->ch->catalog, CL_TABLE, x->table->id);
	const struct cl_foreign *own;
	bool changed = false;
	size_t at = 0;

	while ((old = cl_next_dependent(x->ch->catalog, table, &at))) {
		struct cl_object o = *old;
		struct cl_foreign *f = &o.u.foreign;

		if (o.kind != CL_FOREIGN || f->unenforced ||
		    (f->table != table->id && f->parent != table->id))
			continue;
		if (x->ch->stmt->as_role)
			return ERR(x->ch->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
			    "permission denied: \"%.*s\" is a system trigger",
			    STR_FMT(f->name));
		if (f->table == x->table->id)
			f->child_disabled = t->disable;
		if (f->parent == x->table->id)
			f->parent_disabled = t->disable;
		if (f->child_disabled == old->u.foreign.child_disabled &&
		    f->parent_disabled == old->u.foreign.parent_disabled)
			continue;
		cl_ddl_replace(x->ch->ddl, &o);
		changed = true;
	}
	for (at = 0;
	     !t->only && (own = cl_foreign_of(x->ch->catalog, table->id, &at));)
		switch_partitions(x->ch,
		    cl_find(x->ch->catalog, CL_FOREIGN, own->id), t->disable);
	/* A write that skipped its checks must not be applied after ENABLE. */
	x->table->version += changed;
	x->changed |= changed;
	return NULL;
}

const struct gw_alter_op gw_alter_triggers = {.change = change_triggers};
