#include "storage/facts.h"

#include "base/metrics.h"
#include "base/order.h"
#include "storage/placement/move.h"
#include "storage/raft/group.h"
#include "storage/raft/link.h"
#include "storage/raft/sickness.h"
#include "storage/read/read.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"

#define PAGE_GROUPS 1024u

/* Entries that are committed and, as far as heard, not applied there. Of one
 * that was not heard of since this member leads, no more is known than what
 * every member has. */
static uint64_t
lag_of(const struct st_progress *p)
{
	const struct st_group *g = p->group;
	uint64_t has =
	    p->raft->applied ? p->raft->applied : g->raft->replicated;

	return has < g->raft->committed ? g->raft->committed - has : 0;
}

static uint64_t
lag_us_of(const struct st_progress *p)
{
	uint64_t now = world_mono_us(p->group->node->world);

	return p->behind_us && lag_of(p) ? now - p->behind_us : 0;
}

/* ---- members ---- */

static uint64_t
heard_us(const struct st_node *n, uint32_t member)
{
	LIST_FOREACH(at, &n->links)
	{
		const struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		if (l->member == member && l->heard_us)
			return world_mono_us(n->world) - l->heard_us;
	}
	return UINT64_MAX;
}

static void
add_follower(
    struct cl_member_seen *list, uint32_t count, const struct st_progress *p)
{
	for (uint32_t i = 0; i < count; i++) {
		struct cl_member_seen *m = &list[i];

		if (m->member != p->member)
			continue;
		m->follows++;
		m->incomplete += p->raft->resyncing;
		u64_raise(&m->lag, lag_of(p));
		u64_raise(&m->lag_us, lag_us_of(p));
	}
}

void
st_facts_others(const struct st_node *n, struct arena *a,
    struct cl_member_seen **out, uint32_t *count)
{
	const struct cl_object *o;
	const struct st_group *g;
	size_t at = 0;

	*count = 0;
	while (cl_each(n->catalog.snap, CL_MEMBER, &at))
		++*count;
	*out = NEW_N(a, struct cl_member_seen, *count + 1);
	at = *count = 0;
	while (*count < CL_OBJECTS_MAX &&
	       (o = cl_each(n->catalog.snap, CL_MEMBER, &at)))
		if (o->id != n->id.member)
			(*out)[(*count)++] = (struct cl_member_seen){
			    .member = o->id, .heard_us = heard_us(n, o->id)};
	at = 0;
	while ((g = st_group_next(n, &at)))
		for (uint32_t i = 0; i < g->n_peers; i++)
			add_follower(*out, *count, &g->peers[i]);
}

uint32_t
st_facts_held(const struct st_node *n)
{
	const struct cl_object *o;
	uint32_t held = 0;
	size_t at = 0;

	while ((o = cl_each(n->catalog.snap, CL_PLACEMENT, &at)))
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++)
			held +=
			    st_catalog_has_copy(n, &o->u.placement.slots[i]);
	return held;
}

static bool
next_problem(struct st_node *n, size_t *at, struct cl_problem *out)
{
	const struct cl_object *o;

	while (n->sickness && (o = cl_each(n->catalog.snap, CL_MEMBER, at))) {
		*out = (struct cl_problem){.member = o->id,
		    .flags = st_sickness_of(n, o->id) & CL_SICK_SHOWN,
		    .via = st_peer_via(n, o->u.member.addr)};
		if (out->flags || out->via)
			return true;
	}
	return false;
}

static bool
has_problems(struct st_node *n)
{
	struct cl_problem first;
	size_t at = 0;

	return next_problem(n, &at, &first);
}

struct err *
st_problems_serve(struct st_request *r, void *msg)
{
	struct cl_problems out = {.n_items = 0};
	struct cl_problem p;
	uint32_t cap = 0;
	size_t at = 0;

	(void)msg;
	while (out.n_items < CL_OBJECTS_MAX && next_problem(r->node, &at, &p)) {
		out.items = arena_more(
		    r->arena, out.items, out.n_items, &cap, sizeof p);
		out.items[out.n_items++] = p;
	}
	st_reply(r, CL_MSG_PROBLEMS, &out);
	return NULL;
}

struct err *
st_facts_member(struct st_node *n, struct arena *a, struct cl_member_info *out)
{
	const struct cl_cluster *c;
	struct cl_counts counts = {.n_tables = 0};
	uint32_t after = 0;

	*out = (struct cl_member_info){.serving = 0};
	do {
		TRY(st_counts(n, a, 0, after, &counts));
		for (uint32_t i = 0; i < counts.n_tables; i++) {
			out->rows += counts.tables[i].rows;
			out->bytes += counts.tables[i].bytes;
			after = counts.tables[i].table;
		}
	} while (counts.n_tables == CL_OBJECTS_MAX);
	c = cl_catalog_cluster(n->catalog.snap);
	out->serving = n->state == ST_NODE_SERVING;
	out->level = c ? c->level : 0;
	out->held = st_facts_held(n);
	out->leading = n->n_leading;
	out->incomplete = n->n_incomplete;
	out->has_problems = has_problems(n);
	st_facts_others(n, a, &out->others, &out->n_others);
	return NULL;
}

/* ---- groups ---- */

/* Has its log ever changed its members, or let a table go? */
static bool
has_moved(const struct st_group *g)
{
	for (uint32_t i = 0; i < g->n_schemas; i++)
		if (st_table_state_of(g->schemas[i].version) == ST_TABLE_LEFT)
			return true;
	return g->changed_to.n > 0;
}

static struct cl_group_info
info_of(const struct st_group *g, struct arena *a)
{
	struct cl_group_info i = {.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch,
	    .round = g->raft->term.round,
	    .last = g->raft->last,
	    .commit = g->raft->committed,
	    .applied = g->raft->applied,
	    .least = g->raft->committed};

	st_move_progress(g, a, &i);
	for (uint32_t k = 0; k < g->n_peers; k++) {
		const struct st_progress *p = &g->peers[k];

		if (p->witness)
			continue;
		i.incomplete += p->raft->resyncing;
		if (p->raft->applied < g->moved_at && has_moved(g))
			i.unmoved = p->member;
		if (g->raft->committed - lag_of(p) < i.least)
			i.least = g->raft->committed - lag_of(p);
		u64_raise(&i.lag_us, lag_us_of(p));
	}
	return i;
}

const struct st_group *
st_facts_led(struct st_node *n, uint32_t placement, uint32_t slot)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(n->catalog.snap, CL_PLACEMENT, &at))) {
		uint32_t s = o->id == placement ? slot : 0;

		if (o->id < placement)
			continue;
		for (; s < o->u.placement.n_slots; s++) {
			const struct st_group *g =
			    st_group_find(n, o->id, (uint16_t)s);

			if (g && st_group_is_leader(g))
				return g;
		}
	}
	return NULL;
}

void
st_facts_groups(struct st_node *n, struct arena *a,
    const struct cl_groups_get *from, struct cl_groups *out)
{
	const struct st_group *g = st_facts_led(n, from->placement, from->slot);

	*out = (struct cl_groups){
	    .groups = NEW_N(a, struct cl_group_info, PAGE_GROUPS)};
	for (; g && out->n_groups < PAGE_GROUPS;
	     g = st_facts_led(n, g->gid.placement, g->gid.slot + 1u))
		out->groups[out->n_groups++] = info_of(g, a);
	if (!g)
		return;
	out->more = 1;
	out->next_placement = g->gid.placement;
	out->next_slot = g->gid.slot;
}

/* ---- metrics ---- */

void
st_facts_measure(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "measure");
	struct cl_member_seen *others;
	uint32_t count, alive = 1;
	uint64_t age_us = 0;

	st_facts_others(n, a, &others, &count);
	for (uint32_t i = 0; i < count; i++) {
		const struct cl_member_seen *m = &others[i];

		alive += st_link_alive(n, m->member);
		u64_raise(&age_us, m->lag_us);
		metric_set_member(M_NODE_LAG, m->member, (int64_t)m->lag);
		metric_set_member(
		    M_NODE_LAG_TIME, m->member, (int64_t)(m->lag_us / 1000));
	}
	metric_set(M_NODE_MEMBERS, count + 1);
	metric_set(M_NODE_MEMBERS_ALIVE, alive);
	metric_set(M_NODE_GROUP_AGE, (int64_t)(age_us / 1000));
	metric_set(M_NODE_GROUPS_HELD, st_facts_held(n));
	arena_free(a);
	st_facts_measure_txns(n);
}
