#include "storage/raft/sickness.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/feature.h"
#include "storage/raft/delay.h"
#include "storage/raft/elect.h"
#include "storage/raft/replicate.h"
#include "storage/runtime/callback.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/disk_probe.h"

/* A disk is slow if its flushes take this part of storage.disk_stall. */
#define SLOW_PART 10u
/* Links must work in one direction only for so long. Until then a detour may
 * repair them. */
#define ONE_WAY_US 2000000u
/* A node must stand out by its delay for so long. When all nodes slow down or
 * recover together, their measurements follow up to a period apart. */
#define OUTLIER_US 1500000u
/* A failure to connect to a live node is reported to it for so long. */
#define CONNECT_FAILED_US 12000000u
/* A node counts as recovering for so long. The time doubles with each relapse
 * that comes within RELAPSE_US. */
#define PROBATION_MIN_US 10000000u
#define PROBATION_MAX_US 320000000u
#define RELAPSE_US       120000000u
/* If the fitter nodes elect no leader for so long after their leases ended, a
 * sick node leads for as long again, so that they can catch up. */
#define LAST_RESORT_US 4000000u
/* A leader that still works has so long to finish its entries or hand over. */
#define FINISH_US 1000000u

struct st_sickness {
	struct cl_condition own;
	uint64_t one_way_since_us; /* by world_watch_us; 0: links are fine */
	uint64_t yields_since_us;
	uint64_t ordinary_us; /* when its delay last did not stand out */
	uint64_t probation_us, recovered_at_us;
};

/* ---- reports ---- */

/* A full disk is noticed at once, before the first write is refused for it. */
struct cl_condition
st_sickness_report(const struct st_node *n)
{
	struct cl_condition c = {0};

	if (!n->sickness || n->state != ST_NODE_SERVING)
		return c;
	c = n->sickness->own;
	c.headroom = engine_headroom(n->engine);
	if (!engine_writable(n->engine))
		c.flags |= CL_SICK_DISK_FULL;
	return c;
}

/* A node that is only slow first tries planned transfers of leadership, which
 * disturb no transaction. It keeps its lease for that time. */
static bool
is_transferring(const struct st_node *n)
{
	const struct st_sickness *s = n->sickness;

	return s && (s->own.flags & CL_SICK_CAUSES) == CL_SICK_SLOW &&
	       world_mono_us(n->world) < s->yields_since_us + FINISH_US;
}

uint64_t
st_sickness_beat_flags(const struct st_link *l)
{
	uint64_t flags = st_sickness_report(l->node).flags;

	if (is_transferring(l->node))
		flags &= ~(uint64_t)CL_SICK_YIELDS;
	if (flags && l->connect_failed_us &&
	    world_mono_us(l->node->world) <
		l->connect_failed_us + CONNECT_FAILED_US)
		flags |= CL_SICK_CANNOT_CONNECT;
	return flags;
}

bool
st_sickness_heard(struct st_link *l, struct cl_condition c, bool inbound)
{
	l->condition = c;
	l->reported_us = world_watch_us(l->node->world);
	if (!inbound)
		l->outbound_us = l->reported_us;
	else
		l->inbound_us =
		    c.flags & CL_SICK_CANNOT_CONNECT ? 0 : l->reported_us;
	return !(c.flags & CL_SICK_WITHDRAWN);
}

static struct cl_condition
condition_of(struct st_node *n, uint32_t member)
{
	const struct st_link *l;

	if (member == n->id.member)
		return st_sickness_report(n);
	l = st_link_get(n, member);
	return st_link_is_recent(n, l->reported_us) ? l->condition
						    : (struct cl_condition){0};
}

uint64_t
st_sickness_of(struct st_node *n, uint32_t member)
{
	return condition_of(n, member).flags;
}

/* ---- the choice of a leader ---- */

static bool
has_fitter_quorum(
    struct st_node *n, const uint32_t *voters, uint32_t count, uint32_t member)
{
	struct cl_condition sick = condition_of(n, member);
	uint32_t fitter = 0;

	if (!(sick.flags & CL_SICK_CAUSES) || mutate("sick_node_leads"))
		return false;
	for (uint32_t i = 0; i < count; i++) {
		struct cl_condition other = condition_of(n, voters[i]);

		fitter += cl_is_fitter(&other, &sick);
	}
	return fitter * 2 > count || mutate("yields_without_quorum");
}

bool
st_sickness_shuns(const struct st_group *g, uint32_t member)
{
	return has_fitter_quorum(
	    g->node, g->raft->members, g->raft->n_members, member);
}

bool
st_sickness_yields(const struct st_group *g)
{
	struct st_node *n = g->node;

	if (g->raft->n_members <= 1)
		return false;
	/* Timestamps far ahead would block every later leader. */
	if (n->clock.wrong || n->withdrawn)
		return true;
	return world_mono_us(n->world) >= g->last_resort_until_us &&
	       st_sickness_shuns(g, n->id.member);
}

bool
st_sickness_may_stand(struct st_group *g)
{
	struct st_node *n = g->node;
	uint64_t now = world_mono_us(n->world);

	if (!st_sickness_yields(g))
		return true;
	if (n->withdrawn || engine_room(n->engine) == ENGINE_ROOM_NONE)
		return false;
	if (!g->leaderless_us)
		g->leaderless_us = now;
	if (now < g->leaderless_us + n->conf.leader_lease_us + LAST_RESORT_US)
		return false;
	g->last_resort_until_us = now + LAST_RESORT_US;
	return true;
}

/* ---- diagnosis ---- */

static uint64_t
disk_causes(struct st_node *n)
{
	struct st_sickness *s = n->sickness;
	uint64_t causes = engine_writable(n->engine) ? 0 : CL_SICK_DISK_FULL;
	uint64_t slow_us = n->conf.disk_stall_us / SLOW_PART, latest, usual;

	if (!n->conf.disk_stall_us || list_empty(&n->links))
		return causes;
	latest = st_disk_probe_latest_us(n);
	usual = st_disk_probe_usual_us(n);
	s->own.flush_us = latest > usual ? latest : usual;
	/* A diagnosis ends only well below the limit at which it began. */
	if (latest >= n->conf.disk_stall_us /
			  (s->own.flags & CL_SICK_DISK_STALLED ? 2 : 1))
		return causes | CL_SICK_DISK_STALLED;
	if (usual < (s->own.flags & CL_SICK_DISK_SLOW ? slow_us / 2 : slow_us))
		return causes;
	/* A disk that has just become fast again, with all others, is no reason
	 * to yield. */
	s->own.flush_us = latest < usual ? latest : usual;
	return causes | CL_SICK_DISK_SLOW;
}

/* A node blames itself if most of its links to live nodes work in one direction
 * only. A single such link is left to a detour. */
static uint64_t
network_causes(struct st_node *n)
{
	struct st_sickness *s = n->sickness;
	uint64_t now = world_watch_us(n->world);
	uint32_t both = 0, no_inbound = 0, no_outbound = 0;

	LIST_FOREACH(at, &n->links)
	{
		const struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		if (!st_link_is_recent(n, l->reported_us) ||
		    !l->condition.flags)
			continue;
		if (!st_link_is_recent(n, l->outbound_us))
			no_outbound++;
		else if (!st_link_is_recent(n, l->inbound_us))
			no_inbound++;
		else
			both++;
	}
	if (no_inbound + no_outbound <= both || mutate("one_way_unnoticed")) {
		s->one_way_since_us = 0;
		return 0;
	}
	if (!s->one_way_since_us)
		s->one_way_since_us = now;
	if (now < s->one_way_since_us + ONE_WAY_US)
		return 0;
	return no_inbound >= no_outbound ? CL_SICK_NO_INBOUND
					 : CL_SICK_NO_OUTBOUND;
}

/* Two nodes cannot tell which of them delays their link, and a cluster that is
 * slow as a whole has no sick node. So most peers must be clearly quicker. */
static bool
is_outlier(const struct st_node *n, uint64_t delay_us)
{
	uint32_t peers = 0, quicker = 0;

	LIST_FOREACH(at, &n->links)
	{
		const struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		if (!st_delay_is_measured(l))
			continue;
		peers++;
		quicker += cl_is_quicker(&l->condition, delay_us);
	}
	return quicker >= 2 && quicker * 2 > peers;
}

/* The verdict on the node's progress. A cause among `named` explains a delay
 * better. */
static uint64_t
progress_causes(struct st_node *n, uint64_t named)
{
	struct cl_condition *own = &n->sickness->own;
	uint64_t now = world_mono_us(n->world);
	/* A diagnosis ends only well below the limits at which it began. */
	unsigned weight =
	    own->flags & (CL_SICK_SLOW | CL_SICK_NO_PROGRESS) ? 2 : 1;

	if (named & CL_SICK_GRAVE)
		st_delay_forget(n);
	own->delay_us = st_delay_us(n);
	if (own->delay_us * weight <= n->conf.delay_limit_us ||
	    !is_outlier(n, own->delay_us * weight))
		n->sickness->ordinary_us = now;
	if (now < n->sickness->ordinary_us +
		      (mutate("first_to_slow_yields") ? 1 : OUTLIER_US))
		return 0;
	if (own->delay_us == ST_DELAY_ENDLESS_US)
		return CL_SICK_NO_PROGRESS;
	return named ? 0 : CL_SICK_SLOW;
}

/* Returns the causes, or CL_SICK_RECOVERING for a while after they ended. */
static uint64_t
with_probation(struct st_node *n, uint64_t causes)
{
	struct st_sickness *s = n->sickness;
	uint64_t now = world_mono_us(n->world);

	if (!causes)
		return now < s->recovered_at_us && !mutate("no_probation")
			   ? CL_SICK_RECOVERING
			   : 0;
	if (!s->probation_us || now >= s->recovered_at_us + RELAPSE_US)
		s->probation_us = PROBATION_MIN_US;
	else if (now >= s->recovered_at_us &&
		 s->probation_us < PROBATION_MAX_US)
		s->probation_us *= 2;
	s->recovered_at_us = now + s->probation_us;
	return causes;
}

/* The catalog's voters stand in for the groups of a node that has loaded none.
 */
static bool
is_shunned_anywhere(struct st_node *n)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_CATALOG);
	const struct st_group *g;
	size_t at = 0;

	while ((g = st_group_next(n, &at)))
		if (st_group_loaded(g) && st_sickness_shuns(g, n->id.member))
			return true;
	return p && has_fitter_quorum(
			n, p->slots[0].members, p->slots[0].n, n->id.member);
}

/* Whether each group of this node has a quorum of fitter ones. */
static bool
is_dispensable(struct st_node *n)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(n->catalog.snap, CL_PLACEMENT, &at));)
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++) {
			const struct cl_slot_map *s = &o->u.placement.slots[i];

			if (cl_slot_has(s, n->id.member) &&
			    !has_fitter_quorum(
				n, s->members, s->n, n->id.member))
				return false;
		}
	return true;
}

/* Whether all groups of this node accept writes while its disk is full. That
 * is presumed until the disk fills up. */
static bool
is_spared(struct st_node *n)
{
	return !list_empty(&n->links) && !n->witness &&
	       (engine_writable(n->engine) || is_dispensable(n));
}

static bool
has_callbacks(const struct st_node *n)
{
	return cl_catalog_cluster(n->catalog.snap)->level >=
		   CL_FEATURE_PROGRESS &&
	       !mutate("no_callbacks");
}

/* A blocked node that some group needs stays, and callbacks repair its links.
 */
static bool
must_withdraw(struct st_node *n, uint64_t causes)
{
	if (causes & (CL_SICK_DISK_STALLED | CL_SICK_NO_PROGRESS))
		return true;
	return causes & CL_SICK_GRAVE &&
	       (!has_callbacks(n) || is_dispensable(n));
}

static bool
stays_despite(uint64_t flags, uint64_t cause)
{
	return flags & cause && !(flags & CL_SICK_WITHDRAWN);
}

static void
offer_callbacks(struct st_node *n)
{
	LIST_FOREACH(at, &n->links)
	{
		const struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		if (!l->beat_failed && st_link_is_recent(n, l->outbound_us))
			st_callback_offer(n, l->member,
			    stays_despite(
				n->sickness->own.flags, CL_SICK_NO_INBOUND) ||
				stays_despite(
				    l->condition.flags, CL_SICK_NO_OUTBOUND));
	}
}

static void
announce(struct st_node *n, uint64_t flags)
{
	struct arena *a = arena_new(n->arena, "sickness");
	struct buf text;

	metric_set(M_NODE_DISK_STALLED, !!(flags & CL_SICK_DISK_STALLED));
	metric_set(M_NODE_DISK_SLOW, !!(flags & CL_SICK_DISK_SLOW));
	metric_set(
	    M_NODE_SLOW, !!(flags & (CL_SICK_SLOW | CL_SICK_NO_PROGRESS)));
	metric_set(M_NODE_NO_INBOUND, !!(flags & CL_SICK_NO_INBOUND));
	metric_set(M_NODE_NO_OUTBOUND, !!(flags & CL_SICK_NO_OUTBOUND));
	buf_init(&text, a);
	cl_sickness_describe(&text, flags);
	if (flags & CL_SICK_CAUSES)
		LOG(n->world, LOG_WARN, "node", "sick",
		    "why=\"%s\" yields=%d withdrawn=%d %s", buf_cstr(&text),
		    !!(flags & CL_SICK_YIELDS), n->withdrawn,
		    st_delay_describe(n, a));
	else
		LOG(n->world, LOG_INFO, "node",
		    flags & CL_SICK_RECOVERING ? "recovering" : "well",
		    "member=%u", n->id.member);
	arena_free(a);
}

static void
diagnose(struct st_node *n)
{
	struct st_sickness *s = n->sickness;
	uint64_t was = s->own.flags;
	uint64_t causes = disk_causes(n) | network_causes(n) |
			  (n->clock.wrong ? CL_SICK_CLOCK : 0);

	causes |= progress_causes(n, causes);
	s->own.flags = CL_SICK_REPORTED | with_probation(n, causes);
	if (st_clock_error_ms(n))
		s->own.flags |= CL_SICK_CLOCK_IGNORED;
	if (causes && is_shunned_anywhere(n))
		s->own.flags |= must_withdraw(n, causes)
				    ? CL_SICK_YIELDS | CL_SICK_WITHDRAWN
				    : CL_SICK_YIELDS;
	if (!(was & CL_SICK_YIELDS))
		s->yields_since_us = world_mono_us(n->world);
	n->withdrawn = s->own.flags & CL_SICK_WITHDRAWN;
	n->spared = is_spared(n);
	if (has_callbacks(n))
		offer_callbacks(n);
	/* The callers then retry their requests at other nodes. Behind a
	 * firewall, the nodes' remaining connections carry the reports. */
	if (n->withdrawn && !(was & CL_SICK_WITHDRAWN)) {
		if (causes & CL_SICK_DISK_STALLED)
			st_conns_close(n);
		else
			st_conns_close_gateways(n);
	}
	if ((s->own.flags ^ was) & ~(uint64_t)CL_SICK_CLOCK_IGNORED)
		announce(n, s->own.flags);
}

/* The outcome of an abandoned entry is unknown until its retry succeeds, which
 * it would not if the other disks were full by then. */
static bool
is_finishing(const struct st_group *g)
{
	const struct st_sickness *s = g->node->sickness;

	return s && (s->own.flags & CL_SICK_CAUSES) == CL_SICK_DISK_FULL &&
	       g->raft->applied < g->raft->last &&
	       world_mono_us(g->node->world) < s->yields_since_us + FINISH_US;
}

/* The first voter that could take the group over at once, or 0. */
static uint32_t
successor_of(const struct st_group *g)
{
	struct st_node *n = g->node;

	for (uint32_t i = 0; i < g->raft->n_members; i++) {
		uint32_t m = g->raft->members[i];

		if (m != n->id.member && st_replicate_keeps_up(g, m) &&
		    st_link_leads(g, m) && st_link_get(n, m)->incarnation &&
		    !(st_sickness_of(n, m) & CL_SICK_CAUSES))
			return m;
	}
	return 0;
}

static void
transfer_fiber(void *arg)
{
	struct st_group *g = TAKE(struct st_group, arg, ST_GROUP_MAGIC);

	if (g->state == ST_GROUP_LEADING && successor_of(g))
		st_group_hand_over(g, successor_of(g));
	g->moving = false;
	cond_broadcast(&g->node->moved);
	st_background_end(g->node);
}

static void
give_up_group(struct st_group *g)
{
	if (!is_transferring(g->node)) {
		st_group_step_down(g);
	} else if (!g->moving) {
		g->moving = true;
		st_background(g->node, "yield", transfer_fiber, g);
	}
}

void
st_sickness_review(struct st_node *n)
{
	const struct cl_cluster *c = cl_catalog_cluster(n->catalog.snap);
	uint64_t was = st_sickness_report(n).flags;
	struct st_group *g;
	size_t at = 0;

	if (!n->sickness && n->state == ST_NODE_SERVING && c &&
	    c->level >= CL_FEATURE_SICKNESS) {
		n->sickness = NEW(n->arena, struct st_sickness);
		n->sickness->own.flags = CL_SICK_REPORTED;
	}
	if (n->sickness)
		diagnose(n);
	if (!n->clock.wrong &&
	    !((was | st_sickness_report(n).flags) & CL_SICK_CAUSES))
		return;
	while ((g = st_group_next(n, &at))) {
		bool yields = st_group_loaded(g) && st_sickness_yields(g);

		if (!yields || st_group_follows(g))
			g->leaderless_us = 0;
		if (yields && st_group_is_leader(g) && !is_finishing(g))
			give_up_group(g);
	}
}

/* ---- requests ---- */

struct err *
st_sickness_admit(const struct st_request *r)
{
	const struct st_node *n = r->node;
	uint16_t kind = r->frame.kind;

	if (!n->sickness || !(n->sickness->own.flags & CL_SICK_YIELDS) ||
	    n->state != ST_NODE_SERVING || kind == CL_MSG_BEAT ||
	    kind == CL_MSG_PROBE || kind == CL_MSG_BATCH)
		return NULL;
	if (n->sickness->own.flags & CL_SICK_DISK_STALLED)
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "the disk of this node has stalled");
	if ((kind == CL_MSG_APPEND || kind == CL_MSG_VOTE) &&
	    engine_room(n->engine) == ENGINE_ROOM_NONE)
		return ERR(r->arena, ERRCODE_DISK_FULL,
		    "this node has no disk space for its log");
	return NULL;
}
