#include "gateway/commands/table/ddl_enforce.h"

#include "cluster/needs.h"
#include "cluster/oid.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/schema/ddl_int.h"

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
	o = *old;
	o.u.foreign.deferrable = d->deferrable;
	o.u.foreign.initially_deferred = d->initially_deferred;
	cl_ddl_replace(x->ch->ddl, &o);
	x->ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_deferral = {.change = change_deferral};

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

		if (!old)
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

		if (o.kind != CL_FOREIGN ||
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
