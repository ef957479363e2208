#include "gateway/commands/cluster/declare_lost.h"

#include "cluster/backup/reader.h"
#include "cluster/holders.h"
#include "cluster/remnants.h"
#include "gateway/schema/change.h"
#include "gateway/system/skaidb/pages.h"
#include "gateway/worker/clock.h"

#define CENSUS_US 3000000u

struct declaration {
	const struct sql_alter_cluster *tree;
	struct err **reports; /* of the last try */
	uint32_t n, cap;
};

static bool
take_reply(void *census, uint32_t member, const void *answer, void *next)
{
	(void)next;
	cl_census_add(census, member, answer);
	return false;
}

static struct cl_census *
take_census(struct gw_change *ch, uint32_t placement)
{
	struct cl_census *s = cl_census_new(ch->own, ch->stored, placement);
	const struct cl_remnants_get get = {placement};
	const struct gw_pages what = {CL_MSG_REMNANTS_GET, CL_MSG_REMNANTS,
	    &get, sizeof get, take_reply, s};
	struct gw_worker *w = ch->stmt->worker;

	gw_pages_ask(w, ch->own, world_mono_us(w->world) + CENSUS_US, &what);
	gw_stmt_progress(ch->stmt);
	return s;
}

static void
add_report(struct gw_change *ch, struct declaration *x, struct err *e)
{
	e->severity = ERR_WARNING;
	x->reports = arena_more(
	    ch->arena, x->reports, x->n, &x->cap, sizeof(struct err *));
	x->reports[x->n++] = e;
}

static const char *
what_remains(struct gw_change *ch, const struct cl_group_fate *f, bool held)
{
	if (!held)
		return "It held no rows.";
	if (!f->survivor || !f->stamp)
		return "None of its rows survive.";
	return arena_printf(ch->arena,
	    "The replica on node \"%.*s\" survives. Writes after %s may be "
	    "missing.",
	    STR_FMT(
		cl_find(ch->stored, CL_MEMBER, f->survivor)->u.member.alias),
	    cl_backup_time(ch->arena, f->stamp));
}

static struct err *
still_unclear(struct arena *a, uint32_t placement, uint32_t group)
{
	return err_hint(
	    err_detail(
		ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "group (%u, %u) may still have a quorum", placement, group),
		"One of its nodes did not answer, but was in contact with "
		"other nodes in the last %u seconds, or the catalog has no "
		"quorum.",
		CL_ABSENT_US / 1000000),
	    "Retry the statement.");
}

static struct err *
declare_in(
    struct gw_change *ch, struct declaration *x, const struct cl_placement *p)
{
	const struct cl_census *s = take_census(ch, p->id);
	const bool *held = cl_holders_in(ch->own, ch->stored, p);
	bool *lost = NEW_N(ch->own, bool, p->n_slots + 1);
	uint32_t before = x->n;
	struct err *e;

	TRY(gw_stmt_check(ch->stmt, ch->arena));
	for (uint32_t i = 0; i < p->n_slots; i++) {
		struct cl_group_fate f = cl_census_fate(s, i);

		if ((!x->tree->all_groups && i != x->tree->group) ||
		    f.state == CL_GROUP_HAS_QUORUM)
			continue;
		if (f.state == CL_GROUP_UNCLEAR)
			return still_unclear(ch->arena, p->id, i);
		lost[i] = true;
		add_report(ch, x,
		    err_detail(ERR(ch->arena, ERRCODE_WARNING,
				   "group (%u, %u) is declared lost", p->id, i),
			"%s%s", what_remains(ch, &f, held[i]),
			f.in_doubt ? " Transactions in other groups were "
				     "waiting for it. Those whose commit it no "
				     "longer knows are rolled back there."
				   : ""));
	}
	if (x->n == before)
		return NULL;
	e = cl_census_replace(s, ch->ddl, lost);
	if (!e && p->n_pins)
		add_report(ch, x,
		    ERR(ch->arena, ERRCODE_WARNING,
			"the tables of placement %u are no longer pinned to "
			"the lost nodes",
			p->id));
	return e ? err_copy(ch->arena, e) : NULL;
}

static struct err *
check_group(struct gw_change *ch, const struct sql_alter_cluster *tree)
{
	const struct cl_placement *p =
	    cl_catalog_placement(ch->stored, tree->placement);

	if (!p || tree->group >= p->n_slots)
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "group (%u, %u) does not exist", tree->placement,
		    tree->group);
	if (p->id == CL_PLACEMENT_CATALOG)
		return ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the group of the catalog cannot be declared lost");
	return NULL;
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct cl_object cluster = *cl_find(ch->stored, CL_CLUSTER, 0);
	struct declaration *x = arg;
	const struct sql_alter_cluster *tree = x->tree;
	struct gw_worker *w = ch->stmt->worker;
	const struct cl_object *o;
	cl_stamp now;

	x->n = 0;
	if (!tree->all_groups)
		TRY(check_group(ch, tree));
	for (size_t at = 0; (o = cl_each(ch->stored, CL_PLACEMENT, &at));)
		if (tree->all_groups
			? o->id != CL_PLACEMENT_CATALOG && !o->u.placement.waits
			: o->id == tree->placement)
			TRY(declare_in(ch, x, &o->u.placement));
	if (!x->n && tree->all_groups)
		return ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "every group has a quorum");
	if (!x->n)
		return ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "group (%u, %u) has a quorum", tree->placement,
		    tree->group);
	now = gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world));
	cluster.u.cluster.last_loss = (int64_t)cl_stamp_max(
	    now, (cl_stamp)cluster.u.cluster.last_loss + 1);
	cl_ddl_replace(ch->ddl, &cluster);
	TRY(cl_census_finish(ch->arena, ch->ddl));
	/* A schema change that holds objects may be waiting for these groups.
	 */
	ch->unchecked = true;
	return NULL;
}

struct err *
gw_declare_lost(struct gw_portal *p, const struct sql_alter_cluster *tree)
{
	struct declaration x = {.tree = tree};

	TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_DECLARE_LOST));
	TRY(gw_change_run(&p->stmt, p->arena, decide, &x));
	for (uint32_t i = 0; i < x.n; i++)
		gw_session_notice(p->session, x.reports[i]);
	return NULL;
}
