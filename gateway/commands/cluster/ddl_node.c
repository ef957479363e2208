/* The cluster's settings, and its members: removed, kept, renamed. They come by
 * joining (storage/join.c). */
#include "gateway/schema/ddl_int.h"

#include "cluster/postgres_version.h"
#include "cluster/publication.h"
#include "cluster/zones.h"
#include "gateway/schema/version.h"

static struct err *
decide_cluster(struct gw_change *ch, void *arg)
{
	const struct gw_cluster_change *change = arg;
	struct cl_object o = *cl_find(ch->catalog, CL_CLUSTER, 0);

	if (change->replication)
		TRY(cl_ddl_need(ch->ddl, CL_FEATURE_MOVES));
	if (change->replication)
		o.u.cluster.replication = change->replication;
	if (change->joins != GW_KEEP)
		o.u.cluster.closed = change->joins == GW_CLEAR;
	if (change->maintenance != GW_KEEP)
		o.u.cluster.maintenance = change->maintenance == GW_SET;
	if (change->postgres) {
		cl_cluster_set_postgres(&o.u.cluster, change->postgres);
		TRY(gw_check_cluster_version(
		    ch->arena, ch->catalog, change->postgres));
	}
	if (change->sets_repair_after)
		o.u.cluster.repair_after_s = change->repair_after_s;
	if (change->local_index_nodes)
		o.u.cluster.local_index_nodes = change->local_index_nodes;
	if (change->sharding)
		o.u.cluster.ordered = change->sharding == GW_SHARDING_RANGE;
	cl_ddl_replace(ch->ddl, &o);
	(void)cl_ddl_follow(ch->ddl);
	return NULL;
}

struct err *
gw_ddl_cluster(
    struct gw_stmt *s, struct arena *a, const struct gw_cluster_change *change)
{
	struct gw_cluster_change c = *change;

	return gw_change_run(s, a, decide_cluster, &c);
}

/* ---- members ---- */

static struct err *
find(struct gw_change *ch, struct str ref, const struct cl_object **out)
{
	*out = gw_member_find(ch->catalog, ref);
	return *out ? NULL : gw_member_unknown(ch, ref);
}

static bool
is_pinned_to(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t member)
{
	(void)c;
	return cl_ids_have(p->pins, p->n_pins, member);
}

/* ---- removing ---- */

static bool
is_last_in_zones(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t member)
{
	return p->zones.len && cl_placement_nodes(c, p) == 1 &&
	       cl_placement_may_use(c, p, member);
}

/* Their names, by comma. */
static struct str
tables_needing(struct gw_change *ch, uint32_t member,
    bool (*needs)(const struct cl_catalog *c, const struct cl_placement *p,
	uint32_t member))
{
	const struct cl_catalog *c = ch->catalog;
	const struct cl_object *o;
	struct buf b;
	size_t at = 0;

	buf_init(&b, ch->arena);
	while ((o = cl_each(c, CL_TABLE, &at))) {
		const struct cl_table *t = &o->u.table;

		if (!needs(c, cl_table_destination(c, t), member))
			continue;
		buf_printf(&b, "%s%.*s.%.*s.%.*s", b.len ? ", " : "",
		    STR_FMT(
			cl_find(c, CL_DATABASE, t->database)->u.database.name),
		    STR_FMT(cl_find(c, CL_SCHEMA, t->schema)->u.schema.name),
		    STR_FMT(t->name));
	}
	return buf_view(&b);
}

static struct err *
check_zones_remain(struct gw_change *ch, const struct cl_object *m)
{
	struct str tables = tables_needing(ch, m->id, is_last_in_zones);

	if (!tables.len)
		return NULL;
	return err_hint(
	    err_detail(ERR(ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
			   "cannot remove node \"%.*s\" because it is the last "
			   "node in the zones of some tables",
			   STR_FMT(m->u.member.alias)),
		"They are: %.*s.", STR_FMT(tables)),
	    "Add a node to those zones, or use ALTER TABLE ... SET (zones = "
	    "...) or RESET (zones) first.");
}

static struct err *
check_removal(struct gw_change *ch, const struct cl_object *m)
{
	struct str tables = tables_needing(ch, m->id, is_pinned_to);
	const struct cl_object *o;
	uint32_t others = 0;
	size_t at = 0;

	if (m->u.member.leaves)
		return gw_member_leaves(ch, m);
	while ((o = cl_each(ch->catalog, CL_MEMBER, &at)))
		others += o->id != m->id && cl_member_stays(&o->u.member);
	if (!others && !m->u.member.witness)
		return ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "cannot remove node \"%.*s\" because it is the last node "
		    "of the cluster",
		    STR_FMT(m->u.member.alias));
	if (!tables.len)
		return check_zones_remain(ch, m);
	return err_hint(
	    err_detail(ERR(ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
			   "cannot remove node \"%.*s\" because tables are "
			   "pinned to it",
			   STR_FMT(m->u.member.alias)),
		"They are: %.*s.", STR_FMT(tables)),
	    "Use ALTER TABLE ... SET (nodes = ...) or RESET (nodes) first.");
}

static void
set_leaves(struct gw_change *ch, const struct cl_object *m, bool leaves)
{
	struct cl_object o = *m;

	o.u.member.leaves = leaves;
	cl_ddl_replace(ch->ddl, &o);
	cl_ddl_members(ch->ddl);
	(void)cl_ddl_follow(ch->ddl);
}

static struct err *
decide_removal(struct gw_change *ch, void *arg)
{
	const struct str *ref = arg;
	const struct cl_object *m;

	TRY(find(ch, *ref, &m));
	TRY(check_removal(ch, m));
	set_leaves(ch, m, true);
	return NULL;
}

struct err *
gw_ddl_remove_node(struct gw_stmt *s, struct arena *a, struct str ref)
{
	return gw_change_run(s, a, decide_removal, &ref);
}

/* ---- keeping ---- */

struct keep {
	struct str ref;
	bool was;
};

static struct err *
decide_keeping(struct gw_change *ch, void *arg)
{
	struct keep *k = arg;
	const struct cl_object *m = gw_member_find(ch->catalog, k->ref);
	size_t at = 0;

	/* By its address, too. */
	while (!m && (m = cl_each(ch->catalog, CL_MEMBER, &at)))
		if (!str_eq(m->u.member.addr, k->ref))
			m = NULL;
	k->was = m && m->u.member.leaves;
	ch->nothing = !k->was;
	if (k->was)
		set_leaves(ch, m, false);
	return NULL;
}

struct err *
gw_ddl_keep_node(struct gw_stmt *s, struct arena *a, struct str ref, bool *was)
{
	struct keep k = {.ref = ref};

	TRY(gw_change_run(s, a, decide_keeping, &k));
	*was = k.was;
	return NULL;
}

/* ---- renaming ---- */

struct renaming {
	struct str ref, alias;
};

static struct err *
decide_renaming(struct gw_change *ch, void *arg)
{
	const struct renaming *r = arg;
	const struct cl_object *m, *other;
	struct cl_object o;

	TRY(find(ch, r->ref, &m));
	if (!cl_member_named(r->alias))
		return ERR(ch->arena, ERRCODE_INVALID_NAME,
		    "invalid node name \"%.*s\"", STR_FMT(r->alias));
	other = cl_find_name(ch->catalog, CL_MEMBER, 0, r->alias);
	if (other && other != m)
		return ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
		    "node \"%.*s\" already exists", STR_FMT(r->alias));
	o = *m;
	o.u.member.alias = r->alias;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_ddl_rename_node(
    struct gw_stmt *s, struct arena *a, struct str ref, struct str alias)
{
	struct renaming r = {ref, alias};

	return gw_change_run(s, a, decide_renaming, &r);
}
