/* The catalog change that raises or lowers the feature level. */
#include "upgrade/gateway/upgrade.h"

#include "gateway/schema/ddl_int.h"
#include "gateway/system/skaidb/facts.h"
#include "upgrade/catalog/convert.h"

static struct err *
check_members(struct gw_change *ch, uint32_t level)
{
	struct str old = cl_ddl_lagging(ch->ddl, level);

	if (!old.len)
		return NULL;
	return err_hint(
	    err_detail(ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			   "not all nodes support feature level %u", level),
		"These nodes run an older version: %.*s.", STR_FMT(old)),
	    "Upgrade or remove those nodes, and wait until SHOW CLUSTER shows "
	    "the change.");
}

/* A placement has no name: one of its tables stands for it. */
static const char *
name_placement(struct gw_change *ch, uint32_t id)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(ch->catalog, CL_TABLE, &at)))
		if (o->u.table.placement == id || o->u.table.goes_to == id)
			return arena_printf(ch->own,
			    "the move of table \"%.*s\"",
			    STR_FMT(o->u.table.name));
	return id == CL_PLACEMENT_DEFAULT
		   ? "a relocation of replicas"
		   : "the removal of a dropped table's groups";
}

static struct err *
needs_level(struct gw_change *ch, const struct cl_object *o)
{
	const char *what, *hint = "Drop it.";
	uint32_t parent;
	struct str name;

	(void)cl_object_name(o, &parent, &name);
	what = arena_printf(
	    ch->own, "%s \"%.*s\"", cl_kind_name(o->kind), STR_FMT(name));
	if (o->kind == CL_CLUSTER) {
		what = "auto_join = off";
		hint = "Use ALTER CLUSTER SET (auto_join = on).";
	} else if (o->kind == CL_MEMBER) {
		hint = o->u.member.leaves
			   ? "Wait until the node has been removed."
			   : "Remove this witness node first.";
	} else if (o->kind == CL_PLACEMENT) {
		what = name_placement(ch, o->id);
		hint = "Start any nodes that are down, and wait until the "
		       "operation has finished.";
	}
	return err_hint(ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "%s needs feature level %u", what,
			    CL_RELEASED_LEVEL(cl_object_level(o))),
	    "%s", hint);
}

static struct err *
check_objects(struct gw_change *ch, uint32_t level)
{
	for (enum cl_kind k = CL_COUNTER; k <= CL_KIND_MAX; k++) {
		const struct cl_object *o;
		size_t at = 0;

		while ((o = cl_each(ch->catalog, k, &at)))
			if (cl_object_level(o) > level && !cl_id_is_temp(o->id))
				return needs_level(ch, o);
	}
	return NULL;
}

/* Moves are over when a majority has their entries. The others have to read
 * these, too. */
static struct err *
check_logs(struct gw_change *ch)
{
	struct gw_group_facts groups;

	gw_facts_groups(
	    ch->stmt->worker, ch->own, gw_facts_deadline(ch->stmt), &groups);
	for (uint32_t i = 0; i < groups.n; i++) {
		const struct cl_object *m = cl_find(
		    ch->catalog, CL_MEMBER, groups.items[i].info.unmoved);

		if (m)
			return err_hint(
			    ERR(ch->arena,
				ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				"node \"%.*s\" has not yet applied log entries "
				"that need feature level %u",
				STR_FMT(m->u.member.alias), CL_FEATURE_MOVES),
			    "Run that node with the newer version until it has "
			    "caught up.");
	}
	return NULL;
}

/* From CL_FEATURE_COMPACT_LOG on, any write may leave log records and
 * deduplication records that older builds cannot read, and the catalog does not
 * show them. */
static struct err *
check_way_back(struct gw_change *ch, uint32_t from, uint32_t to)
{
	if (from < CL_FEATURE_COMPACT_LOG || to >= from)
		return NULL;
	return err_hint(
	    err_detail(ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			   "cannot lower the feature level below %u", from),
		"At this level the nodes store data in formats that older "
		"versions cannot read."),
	    "Restore a dump into a cluster of the lower level.");
}

static struct err *
decide_level(struct gw_change *ch, void *arg)
{
	const uint32_t *level = arg;
	struct cl_object o = *cl_find(ch->catalog, CL_CLUSTER, 0);

	if (*level < 1 || *level > CL_FEATURE_LEVEL)
		return ERR(ch->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "this version supports feature levels 1 to %d",
		    CL_FEATURE_LEVEL);
	TRY(check_way_back(ch, o.u.cluster.level, *level));
	TRY(check_members(ch, *level));
	TRY(check_objects(ch, *level));
	if (*level < CL_FEATURE_MOVES && *level < o.u.cluster.level)
		TRY(check_logs(ch));
	(void)ex_raise_level(
	    ch->own, ch->ddl, *level, gw_worker_mock_secret(ch->stmt->worker));
	/* ROLLBACK does not undo the level, so it must not undo the conversion.
	 * Beside uncommitted definitions, the upgrader repeats that anyway. */
	ch->unchecked = !cl_kind_count(ch->stored, CL_PENDING);
	return NULL;
}

struct err *
gw_ddl_level(struct gw_stmt *s, struct arena *a, uint32_t level)
{
	return gw_change_run(s, a, decide_level, &level);
}
