#include "cluster/remnants.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/adoption.h"
#include "cluster/carriers.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/holders.h"
#include "cluster/loss.h"
#include "cluster/shape.h"
#include "cluster/zones.h"

struct cl_census {
	struct arena *arena;
	const struct cl_catalog *catalog;
	const struct cl_placement *placement;
	struct map *replies; /* struct cl_remnants, by member */
};

struct cl_census *
cl_census_new(struct arena *a, const struct cl_catalog *c, uint32_t placement)
{
	struct cl_census *s = NEW(a, struct cl_census);

	*s = (struct cl_census){
	    a, c, cl_catalog_placement(c, placement), map_new(a)};
	ASSERT(s->placement && placement != CL_PLACEMENT_CATALOG);
	return s;
}

void
cl_census_add(
    struct cl_census *s, uint32_t member, const struct cl_remnants *reply)
{
	const struct cl_object *o = cl_find(s->catalog, CL_MEMBER, member);

	if (!o || o->u.member.witness ||
	    reply->n_groups < s->placement->n_slots)
		return;
	for (uint32_t i = 0; i < s->placement->n_slots; i++)
		if (reply->groups[i].slot != i ||
		    reply->groups[i].epoch != s->placement->slots[i].epoch)
			return;
	map_put(s->replies, MAP_KEY(&member),
	    arena_dup(s->arena, reply, sizeof *reply));
}

/* ---- the fate of a group ---- */

/* NULL if the node has not answered. */
static const struct cl_remnant *
remnant_on(const struct cl_census *s, uint32_t member, uint32_t group)
{
	const struct cl_remnants *reply = map_get(s->replies, MAP_KEY(&member));

	return reply ? &reply->groups[group] : NULL;
}

static const struct cl_remnant *
next_remnant(const struct cl_census *s, uint32_t group, size_t *at)
{
	void *reply;

	return map_next(s->replies, at, NULL, &reply)
		   ? &((const struct cl_remnants *)reply)->groups[group]
		   : NULL;
}

static struct cl_slot_map
nodes_in(struct str ids)
{
	struct cl_slot_map nodes = {.n = 0};

	for (struct cur in = cur_of(ids);
	     in.left >= sizeof(uint32_t) && nodes.n < CL_COPIES_MAX;)
		nodes.members[nodes.n++] = cur_le32(&in);
	return nodes;
}

/* Only the nodes that `listed` has can still vote. */
static bool
majority_answered(const struct cl_census *s, const struct cl_slot_map *voters,
    const struct cl_slot_map *listed)
{
	unsigned n = 0;

	for (unsigned i = 0; i < voters->n; i++)
		n += cl_slot_has(listed, voters->members[i]) &&
		     remnant_on(s, voters->members[i], 0);
	return n * 2 > voters->n;
}

static bool
is_absent(const struct cl_census *s, uint32_t member, uint32_t group)
{
	const struct cl_slot_map *catalog =
	    cl_catalog_placement(s->catalog, CL_PLACEMENT_CATALOG)->slots;
	const struct cl_remnant *r;

	for (size_t at = 0; (r = next_remnant(s, group, &at));) {
		struct cl_slot_map silent = nodes_in(r->silent);

		if (!cl_slot_has(&silent, member) &&
		    !mutate("absent_though_heard"))
			return false;
	}
	return majority_answered(s, catalog, catalog);
}

static bool
is_newer(const struct cl_remnant *x, const struct cl_remnant *than)
{
	if (!than)
		return true;
	return x->round != than->round ? x->round > than->round
				       : x->last > than->last;
}

struct cl_group_fate
cl_census_fate(const struct cl_census *s, uint32_t group)
{
	const struct cl_slot_map *listed = &s->placement->slots[group];
	struct cl_group_fate f = {.state = CL_GROUP_LOST, .abandoned = true};
	const struct cl_remnant *r, *best = NULL;
	struct cl_slot_map voters = {.n = 0};
	bool all_answered = true;

	voters.n = (uint8_t)cl_slot_from(listed, voters.members);
	for (unsigned i = 0; i < listed->n; i++) {
		uint32_t id = listed->members[i];
		const struct cl_object *o = cl_find(s->catalog, CL_MEMBER, id);

		r = remnant_on(s, id, group);
		if (!r) {
			all_answered = false;
			f.abandoned &=
			    !o || o->u.member.dead || o->u.member.leaves;
			if (!is_absent(s, id, group))
				f.state = CL_GROUP_UNCLEAR;
		} else if (r->voters.len && is_newer(r, best)) {
			best = r;
			voters = nodes_in(r->voters);
			f.survivor = id;
			f.stamp = r->stamp;
		}
	}
	for (size_t at = 0; (r = next_remnant(s, group, &at));)
		f.in_doubt |= r->in_doubt != 0;
	if (all_answered || (majority_answered(s, &voters, listed) &&
				!mutate("lost_with_quorum")))
		f.state = CL_GROUP_HAS_QUORUM;
	return f;
}

bool
cl_census_is_exhaustive(const struct cl_census *s)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(s->catalog, CL_PLACEMENT, &at));) {
		const struct cl_placement *p = &o->u.placement;
		const bool *held = cl_holders_in(s->arena, s->catalog, p);

		for (uint32_t i = 0; i < p->n_slots; i++) {
			struct cl_slot_map voters = {.n = 0};

			voters.n =
			    (uint8_t)cl_slot_from(&p->slots[i], voters.members);
			if (held[i] && !majority_answered(s, &voters, &voters))
				return false;
		}
	}
	return true;
}

/* ---- the new epoch ---- */

/* A pin would keep the group waiting for the lost node, and the node from being
 * removed. */
static void
unpin_absent(const struct cl_census *s, struct cl_placement *p)
{
	uint32_t *pins = NEW_N(s->arena, uint32_t, p->n_pins + 1), n = 0;

	for (uint32_t i = 0; i < p->n_pins; i++)
		if (remnant_on(s, p->pins[i], 0))
			pins[n++] = p->pins[i];
	if (n) {
		cl_placement_pin(p, pins, n);
	} else if (p->n_pins) {
		p->kind = CL_PLACE_REPLICATION;
		p->replication = p->n_pins;
		p->n_pins = 0;
	}
}

/* For a group without a survivor. Returns 0 if no node suits it. One of its own
 * nodes comes first, since an adoption needs the same founder for two groups.
 */
static uint32_t
choose_founder(const struct cl_census *s, const struct cl_placement *p,
    const struct cl_slot_map *g)
{
	const struct cl_object *o;

	for (unsigned i = 0; i < g->n; i++)
		if (remnant_on(s, g->members[i], 0) &&
		    cl_placement_may_use(s->catalog, p, g->members[i]))
			return g->members[i];
	for (size_t at = 0; (o = cl_each(s->catalog, CL_MEMBER, &at));)
		if (remnant_on(s, o->id, 0) &&
		    cl_placement_may_use(s->catalog, p, o->id))
			return o->id;
	return 0;
}

static void
begin_epoch(struct cl_slot_map *g, uint32_t founder, uint32_t continues)
{
	g->continues = continues;
	g->epoch =
	    g->epoch < CL_EPOCH_FOUNDED ? CL_EPOCH_FOUNDED : g->epoch + 1;
	g->n = 1;
	g->members[0] = g->founder = founder;
	g->from = g->to = 0;
}

static struct err *
next_epoch(const struct cl_census *s, const struct cl_placement *p,
    uint32_t group, struct cl_slot_map *g)
{
	struct cl_group_fate f = cl_census_fate(s, group);

	ASSERT(f.state == CL_GROUP_LOST);
	g->founder = f.survivor ? f.survivor : choose_founder(s, p, g);
	if (!g->founder)
		return err_hint(
		    ERR(s->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"no running node may store group (%u, %u)", p->id,
			group),
		    "Add a node to the zones of its tables.");
	begin_epoch(g, g->founder, f.survivor ? g->epoch : 0);
	return NULL;
}

/* The table of outcomes gets no mark, because every schema change needs it. It
 * has the journals of all replication slots. */
static void
mark_rows(const struct cl_census *s, struct cl_ddl *d, struct cl_placement *p,
    const bool *groups)
{
	const struct cl_catalog *c = s->catalog;
	bool *held = NEW_N(s->arena, bool, p->n_slots);
	struct map *databases = map_new(s->arena);
	uint32_t placement;
	struct buf marks;

	buf_init(&marks, s->arena);
	for (uint32_t id = 0; cl_catalog_rows_next(c, &id, &placement);) {
		const struct cl_object *o = cl_loss_relation(c, id);
		uint32_t database = o ? cl_object_database(c, o) : 0;

		if (placement != p->id || (o && o->kind == CL_TABLE &&
					      o->u.table.partitioning.strategy))
			continue;
		memset(held, 0, p->n_slots * sizeof *held);
		cl_holders_of_rows(c, p, id, held);
		for (uint32_t i = 0; i < p->n_slots; i++) {
			if (!groups[i] || !held[i])
				continue;
			if (o && !mutate("loss_unmarked"))
				cl_loss_put(
				    &marks, (struct cl_loss){id, (uint16_t)i});
			if (!map_get(databases, MAP_KEY(&database)))
				cl_loss_invalidate_slots(d, c, database);
			map_put(databases, MAP_KEY(&database), d);
		}
	}
	cl_losses_edit(s->arena, c, p, buf_view(&marks), 0);
}

/* ---- handovers in progress ---- */

/* Marked rows must stay in their group, so only a split of a sound group ends.
 * Absent nodes may have started the new group of any other. Its number becomes
 * that of an empty group, whose epoch makes those nodes purge it. */
static struct err *
limit_splits(struct arena *a, struct cl_placement *p, const bool *groups)
{
	uint16_t parent = cl_next_split_parent(p);
	struct cl_slot_map *slots;

	p->splits_to = groups[parent] ? 0 : cl_hash_groups(p) + 1;
	if (p->splits_to)
		return NULL;
	if (!cl_slotless_room(p))
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "placement %u is splitting, and has no room for another "
		    "group",
		    p->id);
	slots = cl_slotless_add(a, p, 1);
	begin_epoch(&slots[p->n_slots - 1], slots[parent].founder, 0);
	return NULL;
}

/* A table that is leaving `from` still does, since sound groups may have frozen
 * it. A founder starts the new group alone. At the arrival it founds an epoch
 * there too, which excludes the absent nodes that had started that group. */
static void
replace_waiting(const struct cl_census *s, struct cl_ddl *d,
    const struct cl_placement *from, uint32_t id, const bool *groups)
{
	struct cl_object o = *cl_ddl_find(d, CL_PLACEMENT, id);
	struct cl_placement *p = &o.u.placement;
	struct cl_slot_map *slots =
	    arena_dup(s->arena, p->slots, p->n_slots * sizeof *slots);

	unpin_absent(s, p);
	for (uint32_t i = 0; i < p->n_slots && i < s->placement->n_slots; i++)
		if (groups[i])
			begin_epoch(&slots[i], from->slots[i].founder,
			    CL_EPOCH_CONTINUED);
	p->slots = slots;
	p->former = NULL;
	p->splits_to = 0;
	cl_ddl_replace(d, &o);
}

struct err *
cl_census_finish(struct arena *a, struct cl_ddl *d)
{
	const struct cl_catalog *c = cl_ddl_outcome(d);
	const struct cl_object *o;

	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_MOVING_TABLES, 0, &at));) {
		const struct cl_table *t = &o->u.table;

		if (cl_table_is_adopted(c, t) &&
		    !cl_adoption_is_aligned(cl_catalog_placement(c, t->goes_to),
			cl_catalog_placement(c, t->placement)))
			return err_hint(
			    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				"placements %u and %u are exchanging a table, "
				"and must keep the same nodes",
				t->placement, t->goes_to),
			    "Declare all groups at once. If several nodes of a "
			    "lost group survive, stop all but one.");
	}
	(void)cl_ddl_follow(d);
	return NULL;
}

struct err *
cl_census_replace(
    const struct cl_census *s, struct cl_ddl *d, const bool *groups)
{
	struct cl_object o =
	    *cl_find(s->catalog, CL_PLACEMENT, s->placement->id);
	struct cl_placement *p = &o.u.placement;
	struct cl_slot_map *slots =
	    arena_dup(s->arena, p->slots, p->n_slots * sizeof *slots);
	const struct cl_object *t;

	if (p->waits)
		return ERR(s->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the groups of placement %u have not started yet", p->id);
	unpin_absent(s, p);
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (groups[i])
			TRY(next_epoch(s, p, i, &slots[i]));
	p->slots = slots;
	p->former = NULL;
	mark_rows(s, d, p, groups);
	if (p->splits_to)
		TRY(limit_splits(s->arena, p, groups));
	for (size_t at = 0;
	     (t = cl_linked(s->catalog, CL_LINK_MOVING_TABLES, 0, &at));)
		if (t->u.table.placement == p->id && t->u.table.goes_to &&
		    !cl_table_is_adopted(s->catalog, &t->u.table))
			replace_waiting(s, d, p, t->u.table.goes_to, groups);
	/* No table may have been created, and no node removed. */
	cl_ddl_in_turn(d);
	cl_ddl_require(d, CL_CLUSTER, 0);
	cl_ddl_replace(d, &o);
	return NULL;
}
