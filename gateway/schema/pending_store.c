/* How holds change the stored catalog, which is the one that nodes use.  An
 * object that a transaction creates is stored at once without a name, if nodes
 * need it.  A table that it changes is stored with the columns of both the old
 * and the new definition.  Everything else is stored when it is published. */
#include "cluster/key_name.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/pending_change.h"
#include "gateway/worker/worker.h"

static void
put(struct cl_ddl *d, const struct cl_object *o)
{
	if (cl_ddl_find(d, o->kind, o->id))
		cl_ddl_replace(d, o);
	else
		cl_ddl_create(d, o);
}

static void
drop(struct cl_ddl *d, enum cl_kind kind, uint32_t id)
{
	if (cl_ddl_find(d, kind, id))
		cl_ddl_drop(d, kind, id);
}

static struct cl_object
decoded(struct arena *a, const struct cl_hold *h, struct str image)
{
	struct cl_object o = {0};
	struct err *e = cl_object_decode(a, h->kind, h->id, image, &o);

	ASSERT(!e);
	return o;
}

/* ---- while the transaction runs ---- */

/* A dropped column stays as it is stored: other sessions still read it, and its
 * indexes still exist. Both lists are ordered by id. */
static void
keep_dropped_columns(
    struct arena *a, struct cl_table *t, const struct cl_table *stored)
{
	struct cl_column *all =
	    NEW_N(a, struct cl_column, t->n_columns + stored->n_columns + 1);
	uint32_t n = 0, k = 0;

	for (uint32_t i = 0; i <= t->n_columns; i++) {
		uint32_t id =
		    i < t->n_columns ? t->columns[i].id : t->next_column;

		while (k < stored->n_columns && stored->columns[k].id < id)
			all[n++] = stored->columns[k++];
		if (i == t->n_columns)
			break;
		all[n++] = t->columns[i];
		if (k == stored->n_columns || stored->columns[k].id != id)
			continue;
		if (t->columns[i].flags & CL_COL_DROPPED)
			all[n - 1] = stored->columns[k];
		k++;
	}
	t->columns = all;
	t->n_columns = n;
}

/* Gives an earlier definition what has changed for good since. */
static void
go_back(struct cl_table *t, const struct cl_table *stored)
{
	t->placement = stored->placement;
	t->goes_to = stored->goes_to;
	t->next_column = stored->next_column;
	t->load_key = stored->load_key;
	t->version = stored->version + 1;
}

static void
store_table(struct cl_ddl *d, struct arena *a, const struct cl_hold *h,
    const struct cl_object *stored, bool is_undo, bool was_exposed)
{
	struct cl_object o = h->dropped ? *stored : decoded(a, h, h->after);
	struct cl_table *t = &o.u.table;

	keep_dropped_columns(a, t, &stored->u.table);
	if (is_undo)
		go_back(t, &stored->u.table);
	/* Nodes stop the writers of other sessions by the version. Those know
	 * the committed one, or that of an exposed hold. The announcement of
	 * a rename needs a version that no earlier change has had. */
	if (!h->created && !h->exposed &&
	    (t->version == decoded(a, h, h->before).u.table.version ||
		(was_exposed && h->dropped) || h->renames_parent))
		t->version++;
	o.unnamed = stored->unnamed;
	t->load_key = stored->u.table.load_key;
	t->name = stored->u.table.name;
	t->schema = stored->u.table.schema;
	if (!h->created)
		cl_key_name_copy(t, &stored->u.table);
	cl_ddl_replace(d, &o);
}

/* Stores the committed definition again, if the hold has replaced it. */
static void
restore_table(
    const struct gw_change *ch, struct cl_ddl *d, const struct cl_hold *h)
{
	const struct cl_object *stored = cl_ddl_find(d, h->kind, h->id);
	struct cl_object o;

	if (!stored || !h->before.len || h->passive)
		return;
	o = decoded(ch->own, h, h->before);
	cl_key_name_follow(ch->own, ch->stored, h, &o.u.table);
	go_back(&o.u.table, &stored->u.table);
	/* Writers went on under an exposed hold, and their rows suit the old
	 * definition. A new version would make them fail. */
	if (h->exposed)
		o.u.table.version = stored->u.table.version;
	cl_ddl_replace(d, &o);
}

void
gw_hold_store(const struct gw_change *ch, struct cl_ddl *d,
    const struct cl_hold *h, bool is_undo)
{
	struct arena *a = ch->own;
	const struct cl_object *stored = cl_ddl_find(d, h->kind, h->id);
	struct cl_object o = cl_hold_object(a, h);
	struct cl_hold old;
	bool was_held = cl_hold_read(a, cl_ddl_find(d, CL_HOLD, h->id), &old);

	if (h->passive && was_held)
		restore_table(ch, d, &old);
	put(d, &o);
	if (h->passive)
		return;
	if (stored && h->kind == CL_TABLE) {
		store_table(d, a, h, stored, is_undo, was_held && old.exposed);
		return;
	}
	if (!h->created || h->dropped || !cl_kind_reaches_nodes(h->kind))
		return;
	/* The catalog leader owns the state of a stored index. */
	if (h->kind == CL_INDEX && (stored || is_undo))
		return;
	o = decoded(a, h, h->after);
	o.unnamed = true;
	put(d, &o);
}

/* ---- when it ends ---- */

void
gw_hold_undo(struct gw_change *ch, const struct cl_hold *h)
{
	cl_ddl_drop(ch->ddl, CL_HOLD, h->id);
	if (h->created)
		drop(ch->ddl, h->kind, h->id);
	else
		restore_table(ch, ch->ddl, h);
}

const struct cl_object *
gw_namesake(const struct cl_catalog *c, const struct cl_object *o)
{
	const struct cl_object *other;
	uint32_t parent;
	struct str name;

	if (!cl_object_name(o, &parent, &name))
		return NULL;
	other = cl_name_kind(o->kind) == CL_TABLE
		    ? cl_find_relation(c, parent, name)
		    : cl_find_name(c, o->kind, parent, name);
	return other && other->id != o->id ? other : NULL;
}

/* Objects may exchange names. One that is still held loses its name here, and
 * gets its new one when it is published. */
static void
vacate_name(struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_object *other = gw_namesake(ch->stored, o);
	struct cl_object unnamed;

	if (!other || !cl_ddl_find(ch->ddl, CL_HOLD, other->id))
		return;
	unnamed = *other;
	unnamed.unnamed = true;
	cl_ddl_replace(ch->ddl, &unnamed);
}

/* Another transaction may hold the table, or this one may have dropped it. */
static void
publish_key_name(struct cl_ddl *d, const struct cl_key_name *k)
{
	const struct cl_object *table = cl_ddl_find(d, CL_TABLE, k->table);
	struct cl_object o;

	if (!table)
		return;
	o = *table;
	cl_key_name_set(&o.u.table, k->name);
	cl_ddl_replace(d, &o);
}

void
gw_hold_publish(struct gw_change *ch, const struct cl_hold *h)
{
	struct cl_object *o = cl_hold_image(ch->own, ch->stored, h, h->after);
	struct cl_key_name key;

	cl_ddl_drop(ch->ddl, CL_HOLD, h->id);
	if (cl_key_name_read(h, &key))
		publish_key_name(ch->ddl, &key);
	if (h->dropped)
		drop(ch->ddl, h->kind, h->id);
	if (!o)
		return;
	if (o->kind == CL_INDEX)
		o->u.index.entries_supplied = false;
	vacate_name(ch, o);
	put(ch->ddl, o);
}

/* ---- batches ---- */

size_t
gw_batch_bytes(const struct gw_stmt *s)
{
	size_t bytes = s->worker->conf->proposal_bytes / 2;

	if (!gw_has_level(s, CL_FEATURE_LARGE_DDL))
		return SIZE_MAX;
	return bytes > GW_BATCH_BYTES_MIN ? bytes : GW_BATCH_BYTES_MIN;
}

bool
gw_batch_is_full(
    const struct cl_ddl *d, size_t limit, const struct cl_hold *next)
{
	size_t bytes = cl_ddl_bytes(d);

	return bytes && bytes + next->before.len + next->after.len > limit;
}
