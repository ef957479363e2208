/* Where tables have their copies: placements, and what moves them. */
#include "cluster/loss.h"
#include "gateway/schema/ddl_int.h"

#include "base/mutate.h"
#include "cluster/adoption.h"
#include "cluster/carriers.h"
#include "gateway/schema/placing.h"
#include "gateway/system/skaidb/transition.h"
#include "gateway/worker/access.h"
#include "gateway/worker/worker.h"

/* For so long a table is waited for that goes to groups of its own. */
#define LEAVE_US    3000000u
#define CARRIERS_US 15000000u

/* ---- for new tables ---- */

const struct cl_object *
gw_member_find(const struct cl_catalog *c, struct str ref)
{
	uint64_t id;

	if (str_u64(ref, &id) && id <= UINT32_MAX)
		return cl_find(c, CL_MEMBER, (uint32_t)id);
	return cl_find_name(c, CL_MEMBER, 0, ref);
}

struct err *
gw_member_unknown(struct gw_change *ch, struct str ref)
{
	return err_hint(ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
			    "node \"%.*s\" does not exist", STR_FMT(ref)),
	    "SHOW CLUSTER lists the nodes' aliases and ids.");
}

struct err *
gw_member_leaves(struct gw_change *ch, const struct cl_object *member)
{
	return ERR(ch->arena, ERRCODE_OBJECT_IN_USE,
	    "node \"%.*s\" is being removed", STR_FMT(member->u.member.alias));
}

/* Names are of the moment: the placement has ids. */
static struct err *
pins_wanted(struct gw_change *ch, const struct gw_placing *how,
    struct cl_placement *out)
{
	uint32_t *pins = NEW_N(ch->own, uint32_t, how->n_nodes);

	for (uint32_t i = 0; i < how->n_nodes; i++) {
		const struct cl_object *m =
		    gw_member_find(ch->catalog, how->nodes[i]);

		if (!m)
			return gw_member_unknown(ch, how->nodes[i]);
		if (m->u.member.leaves)
			return gw_member_leaves(ch, m);
		if (m->u.member.witness)
			return ERR(ch->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "cannot place a table on node \"%.*s\" because it "
			    "is a witness (non-voting read replica)",
			    STR_FMT(m->u.member.alias));
		pins[i] = m->id;
		cl_ddl_require(ch->ddl, CL_MEMBER, m->id);
	}
	*out = (struct cl_placement){.id = 0};
	cl_placement_pin(out, pins, how->n_nodes);
	for (uint32_t i = 1; i < how->n_nodes; i++)
		if (pins[i] == pins[i - 1])
			return ERR(ch->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "node %u is listed more than once", pins[i]);
	return NULL;
}

/* What the table asks for, as a placement without id and slots. */
static struct err *
placement_wanted(struct gw_change *ch, const struct gw_placing *how,
    struct cl_placement *out)
{
	*out = (struct cl_placement){
	    .kind = how->replication ? CL_PLACE_REPLICATION : CL_PLACE_CLUSTER,
	    .replication = how->replication};
	if (how->n_nodes)
		TRY(pins_wanted(ch, how, out));
	gw_placing_store(how, out);
	if (!how->zones.len && !how->leader_zone.len)
		return NULL;
	TRY(gw_need(ch->stmt->worker, ch->arena, GW_NEED_ZONES));
	cl_ddl_require(ch->ddl, CL_CLUSTER, 0); /* the zones keep their nodes */
	return gw_placing_check_zones(ch->arena, ch->catalog, how);
}

/* May new tables that want this come there? Not where they would be called back
 * with the table that is on its way; nor while it moves to pins, of which one
 * may be lost: only a table that is alone can turn then. */
static bool
is_open_to(const struct cl_object *p, const struct cl_placement *want)
{
	return p->id != CL_PLACEMENT_CATALOG && !p->u.placement.waits &&
	       !p->u.placement.former && !p->u.placement.retired &&
	       (!p->u.placement.superseded ||
		   mutate("created_in_superseded")) &&
	       !(p->u.placement.n_pins &&
		   cl_placement_moves(&p->u.placement)) &&
	       cl_placement_same_wish(&p->u.placement, want);
}

/* From CL_FEATURE_RANGED_PLACEMENTS on, new tables avoid placements of the old
 * layout. */
static bool
has_present_layout(const struct cl_catalog *c, const struct cl_placement *p)
{
	return p->ranged || !p->n_slots ||
	       !cl_has_level(c, CL_FEATURE_RANGED_PLACEMENTS);
}

/* Tables with equal placement share groups. The first one hands out the
 * slots. */
static struct err *
place(struct gw_change *ch, struct cl_placement want, bool plain, uint32_t *id)
{
	struct cl_object o = {.kind = CL_PLACEMENT};
	const struct cl_object *p;
	size_t at = 0;

	while ((p = cl_each(ch->catalog, CL_PLACEMENT, &at)) &&
	       !(is_open_to(p, &want) &&
		   has_present_layout(ch->catalog, &p->u.placement) != plain))
		continue;
	if (p && p->u.placement.n_slots) {
		/* A table that is alone there may take it elsewhere. */
		cl_ddl_require(ch->ddl, CL_PLACEMENT, p->id);
		*id = p->id;
		return NULL;
	}
	cl_ddl_require(ch->ddl, CL_CLUSTER, 0); /* members stay those */
	o.u.placement = p ? p->u.placement : want;
	o.id = p ? p->id : cl_ddl_placement_ids(ch->ddl, 1);
	o.u.placement.id = *id = o.id;
	if (plain)
		cl_placement_assign(ch->own, ch->catalog, &o.u.placement);
	else
		cl_placement_create(ch->own, ch->catalog, &o.u.placement);
	if (p)
		cl_ddl_replace(ch->ddl, &o);
	else
		cl_ddl_create(ch->ddl, &o);
	return NULL;
}

struct err *
gw_place(struct gw_change *ch, const struct gw_placing *how, uint32_t *id)
{
	struct cl_placement want;

	TRY(placement_wanted(ch, how, &want));
	return place(ch, want, false, id);
}

struct err *
gw_place_plain(struct gw_change *ch, const struct gw_placing *how, uint32_t *id)
{
	struct cl_placement want;

	TRY(placement_wanted(ch, how, &want));
	return place(ch, want, true, id);
}

struct err *
gw_place_copy(struct gw_change *ch, uint32_t *id)
{
	const struct cl_placement *p = cl_catalog_placement(ch->catalog, *id);

	if (!p || has_present_layout(ch->catalog, p) || cl_placement_moves(p))
		return NULL;
	return place(ch, cl_placement_options(p), false, id);
}

static bool
default_has_slots(const struct cl_catalog *c)
{
	const struct cl_placement *p =
	    cl_catalog_placement(c, CL_PLACEMENT_DEFAULT);

	return p && p->n_slots;
}

struct err *
gw_place_default(struct gw_change *ch)
{
	const struct gw_placing how = {.n_nodes = 0};
	uint32_t id;

	if (default_has_slots(ch->catalog))
		return NULL;
	TRY(gw_place(ch, &how, &id));
	ASSERT(id == CL_PLACEMENT_DEFAULT);
	return NULL;
}

static struct err *
decide_default(struct gw_change *ch, void *arg)
{
	(void)arg;
	ch->nothing = default_has_slots(ch->catalog);
	return ch->nothing ? NULL : gw_place_default(ch);
}

struct err *
gw_ddl_default_slots(const struct gw_stmt *s, struct arena *a)
{
	struct gw_stmt own = *s;

	if (default_has_slots(gw_catalog_now(s->worker->catalog)))
		return NULL;
	own.settle = NULL;
	own.pending = NULL;
	own.event = NULL;
	return gw_change_run(&own, a, decide_default, NULL);
}

/* ---- moves ---- */

/* The table's own one that is to come, or the one that it is in. */
static const struct cl_object *
placement_of(const struct gw_change *ch, const struct cl_table *t)
{
	return cl_find(
	    ch->catalog, CL_PLACEMENT, t->goes_to ? t->goes_to : t->placement);
}

/* Asks the nodes. */
static struct gw_transition
transition_of(struct gw_change *ch, const struct cl_table *t)
{
	struct gw_group_facts groups;

	gw_facts_groups(
	    ch->stmt->worker, ch->own, gw_facts_deadline(ch->stmt), &groups);
	return gw_transition_of(
	    ch->own, ch->catalog, &placement_of(ch, t)->u.placement, &groups);
}

static struct err *
with_progress(struct err *e, const struct gw_transition *how)
{
	return err_detail(e, "%u of %u slots have moved%s%.*s.", how->done,
	    how->slots,
	    how->incomplete.len ? "; replicas are incomplete on " : "",
	    STR_FMT(how->incomplete));
}

static struct err *
is_moving(struct gw_change *ch, const struct cl_table *t)
{
	struct gw_transition how = transition_of(ch, t);
	struct err *e = ERR(ch->arena, ERRCODE_OBJECT_IN_USE,
	    "a previous move of table \"%.*s\" is still in progress",
	    STR_FMT(t->name));

	return err_hint(with_progress(e, &how),
	    "The view skaidb.transitions shows its progress%s.",
	    placement_of(ch, t)->u.placement.former
		? "; ALTER TABLE ... CANCEL MOVE cancels it"
		: "");
}

/* Nothing else is in the groups of its placement: sequences are in those of the
 * default one. */
static bool
is_alone(const struct gw_change *ch, const struct cl_table *t)
{
	return t->placement != CL_PLACEMENT_DEFAULT &&
	       cl_placement_tables(ch->stored, t->placement) == 1;
}

/* No user has asked for an adoption, so it must not fail a statement unless it
 * is stuck. */
struct err *
gw_place_await(struct gw_change *ch, const struct cl_table *t)
{
	const struct cl_table *now;

	if (!cl_table_is_adopted(ch->catalog, t))
		return NULL;
	gw_place_wait(ch->stmt, t->id);
	now =
	    cl_catalog_table(gw_catalog_now(ch->stmt->worker->catalog), t->id);
	ch->waited = !now || now->goes_to != t->goes_to;
	return ch->waited
		   ? ERR(ch->arena, ERRCODE_OBJECT_IN_USE,
			 "table \"%.*s\" has just moved", STR_FMT(t->name))
		   : is_moving(ch, t);
}

struct err *
gw_place_check(struct gw_change *ch, const struct cl_table *t)
{
	TRY(gw_place_await(ch, t));
	return t->goes_to ? is_moving(ch, t) : NULL;
}

static struct err *
check_indexes(struct gw_change *ch, const struct cl_table *t)
{
	const struct cl_index *i;
	size_t at = 0;

	while ((i = cl_index_each(ch->catalog, t->id, &at)))
		if (i->state == CL_INDEX_BUILDING)
			return ERR(ch->arena, ERRCODE_OBJECT_IN_USE,
			    "index \"%.*s\" is still being built",
			    STR_FMT(i->name));
	return NULL;
}

/* One wish at a time. What moves only to follow the members, or to go back, may
 * turn to anywhere; but groups are not left while they move. */
static bool
may_be_sent(const struct gw_change *ch, const struct cl_table *t,
    const struct cl_placement *p)
{
	return !p->former && (!cl_placement_moves(p) || is_alone(ch, t));
}

/* No user has asked for the trips of carriers, or for the changes of leaders
 * that a new home group causes. So they must not fail a statement unless they
 * are stuck. Pausing the placement turns carriers back. Sets ch->waited once
 * the groups rest. */
static struct err *
await_balancing(struct gw_change *ch, struct cl_object o)
{
	struct gw_catalog *c = ch->stmt->worker->catalog;
	struct cl_ddl *d = cl_ddl_new(ch->own, ch->stored);
	uint64_t until = world_mono_us(ch->stmt->worker->world) + CARRIERS_US;
	const struct cl_placement *p;
	bool lost = false;

	if (!o.u.placement.paused) {
		o.u.placement.paused = true;
		cl_ddl_replace(d, &o);
		TRY(gw_change_propose(ch, d, &lost));
	}
	if (until > ch->stmt->deadline_us)
		until = ch->stmt->deadline_us;
	if (lost)
		(void)gw_catalog_wait(
		    c, cl_catalog_version(ch->stored) + 1, until);
	while (!lost && (p = cl_catalog_placement(gw_catalog_now(c), o.id)) &&
	       cl_only_balancing_moves(p))
		if (!gw_catalog_wait(c, gw_catalog_version(c) + 1, until))
			return gw_stmt_check(ch->stmt, ch->arena);
	ch->waited = true;
	return ERR(ch->arena, ERRCODE_OBJECT_IN_USE, "shards have just moved");
}

/* By itself it just moves. From among others it goes to groups of its own
 * first, which begin with the same members (storage/leave.h). */
static struct err *
place_table(struct gw_altering *x, void *arg)
{
	struct gw_change *ch = x->ch;
	struct cl_table *t = x->table;
	struct cl_object o = *cl_find(ch->catalog, CL_PLACEMENT, t->placement);
	struct gw_placing how = gw_placing_over(*(struct gw_placing *)arg,
	    gw_placing_of_table(ch->own, ch->catalog, t));
	struct cl_placement want;

	TRY(placement_wanted(ch, &how, &want));
	TRY(gw_place_check(ch, t));
	if (!is_alone(ch, t) && cl_only_balancing_moves(&o.u.placement))
		TRY(await_balancing(ch, o));
	if (!may_be_sent(ch, t, &o.u.placement))
		return is_moving(ch, t);
	if (cl_placement_same_wish(&o.u.placement, &want))
		return NULL;
	TRY(check_indexes(ch, t));
	ch->nothing = false;
	cl_ddl_require(ch->ddl, CL_CLUSTER, 0); /* members stay those */
	if (is_alone(ch, t)) {
		cl_placement_send(ch->own, ch->catalog, &o.u.placement, &want);
		cl_ddl_replace(ch->ddl, &o);
		return NULL;
	}
	if (cl_relation_has_loss(ch->catalog, t->id))
		return cl_loss_error(ch->arena, ch->catalog, t->id);
	/* The members of now are those that the new groups begin with. */
	cl_ddl_require(ch->ddl, CL_PLACEMENT, o.id);
	o.id = o.u.placement.id = t->goes_to = cl_ddl_placement_ids(ch->ddl, 1);
	cl_placement_continue(ch->own, &o.u.placement);
	cl_placement_send(ch->own, ch->catalog, &o.u.placement, &want);
	cl_ddl_create(ch->ddl, &o);
	x->changed = true;
	return NULL;
}

const struct gw_alter_op gw_alter_place = {.change = place_table};

/* Of the nodes that it was pinned to, all have to stay. */
static struct err *
check_former(struct gw_change *ch, const struct cl_placement *former)
{
	for (uint32_t i = 0; i < former->n_pins; i++) {
		uint32_t id = former->pins[i];
		const struct cl_object *m = cl_find(ch->catalog, CL_MEMBER, id);

		if (!m)
			return ERR(ch->arena,
			    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "cannot move the table back because node %u has "
			    "been removed",
			    id);
		if (m->u.member.leaves)
			return err_hint(gw_member_leaves(ch, m),
			    "The table would move back to that node. Use ALTER "
			    "CLUSTER ADD NODE to keep the node.");
		cl_ddl_require(ch->ddl, CL_MEMBER, id);
	}
	return NULL;
}

/* Also while it leaves its groups: it goes on to its own, which stay where they
 * begin then. */
static struct err *
call_back(struct gw_altering *x, void *arg)
{
	struct gw_change *ch = x->ch;
	struct cl_object o = *placement_of(ch, x->table);
	struct cl_placement *p = &o.u.placement;

	(void)arg;
	if (!p->former)
		return err_hint(
		    ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"there is no move of table \"%.*s\" to cancel",
			STR_FMT(x->table->name)),
		    "Only an unfinished move that ALTER TABLE started can be "
		    "canceled.");
	TRY(check_former(ch, p->former));
	cl_ddl_require(ch->ddl, CL_CLUSTER, 0); /* members stay those */
	cl_placement_call_back(ch->own, ch->catalog, p);
	cl_ddl_replace(ch->ddl, &o);
	ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_cancel_move = {.change = call_back};

/* Tables that share groups move together. */
static struct err *
must_own_all(struct gw_change *ch, uint32_t placement)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(ch->catalog, CL_TABLE, &at)))
		if (o->u.table.placement == placement)
			TRY(gw_must_own(ch->stmt, ch->arena, o->u.table.owner,
			    "table", o->u.table.name));
	return NULL;
}

/* Nothing rests on what the nodes say here: no leader takes a step after which
 * its group would lack a majority of complete copies (storage/move.c). */
static struct err *
finalize(struct gw_altering *x, void *arg)
{
	struct gw_change *ch = x->ch;
	struct cl_object o = *placement_of(ch, x->table);
	struct cl_placement *p = &o.u.placement;
	struct gw_transition how;

	(void)arg;
	if (p->finalized || !cl_placement_moves(p))
		return NULL;
	TRY(must_own_all(ch, p->id));
	how = transition_of(ch, x->table);
	if (how.minorities || p->waits)
		return err_hint(
		    with_progress(
			ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "too few of the new replicas of table \"%.*s\" are "
			    "complete",
			    STR_FMT(x->table->name)),
			&how),
		    "Each shard needs a majority of complete replicas. Wait, "
		    "start nodes that are down, or use ALTER TABLE ... CANCEL "
		    "MOVE.");
	cl_placement_finalize(p);
	cl_ddl_replace(ch->ddl, &o);
	ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_finalize = {.change = finalize};

void
gw_place_wait(struct gw_stmt *s, uint32_t table)
{
	struct gw_catalog *c = s->worker->catalog;
	uint64_t until = world_mono_us(s->worker->world) + LEAVE_US;
	const struct cl_table *t;

	if (until > s->deadline_us)
		until = s->deadline_us;
	while ((t = cl_catalog_table(gw_catalog_now(c), table)) && t->goes_to)
		if (!gw_catalog_wait(c, gw_catalog_version(c) + 1, until))
			return;
}
