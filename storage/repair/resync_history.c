/* The last part of a Raft snapshot: the old versions of its rows. The replica
 * applies entries concurrently, and these add their own history. */
#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/index/old_entries.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/raft/room.h"
#include "storage/repair/resync_int.h"
#include "storage/repair/throttle.h"
#include "storage/rows/history_copy.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/holds.h"

/* After this many consecutive failures, the replica restarts the table. */
#define FAILURES_MAX 3u
#define RETRY_US     50000u

struct import {
	struct st_history_range range;
	struct st_history *history;
	const struct cl_history_page *page;
};

static void
import_job(struct kv *kv, void *arg)
{
	struct import *x = arg;

	st_history_import(x->history, kv, &x->range, x->page);
}

static bool
import(struct pull *p, const struct cl_history_page *page, cl_stamp upto)
{
	struct st_scratch *s = st_scratch_new(p->node, "history");
	struct import x = {
	    {.arena = s->arena, .gid = p->group->gid, .upto = upto},
	    p->node->history, page};
	bool ok;

	st_dropped_give_up(p->node, page->drop_horizon);
	ok = st_pull_write(p, import_job, &x, &x.range.catalog);
	st_scratch_free(s);
	return ok;
}

/* The choice of a sender. A gap in the leader's history, as after a full disk,
 * would spread to every new replica, and to all its node's shards of that
 * table. So the followers are tried too, once in a turn. */
struct senders {
	uint32_t leader;
	uint32_t tried; /* by rank in the group */
	bool chosen;    /* gaps are accepted from now on */
	uint32_t best;  /* of the senders with a gap; it has this horizon: */
	cl_stamp horizon;
};

/* Notes the sender, and returns true, if it has discarded held versions. */
static bool
note_gap(
    const struct pull *p, struct senders *s, const struct cl_history_page *page)
{
	cl_stamp highest = 0, held = st_holds_lowest(p->node);

	if (p->group->gid.placement == CL_PLACEMENT_CATALOG)
		held = cl_stamp_min(held, st_holds_of_catalog(p->node));
	for (uint32_t i = 0; i < page->n_horizons; i++)
		highest = cl_stamp_max(highest, page->horizons[i].stamp);
	if (s->chosen || highest <= held || mutate("history_gap_copied"))
		return false;
	if (!s->best || highest < s->horizon) {
		s->best = p->source;
		s->horizon = highest;
	}
	return true;
}

/* Returns the next live follower, then the best sender, and then the leader. */
static uint32_t
next_sender(const struct pull *p, struct senders *s)
{
	const struct st_group *g = p->group;

	ASSERT(s->best);
	if (s->chosen)
		return s->leader;
	while (s->tried < g->raft->n_members) {
		uint32_t member = g->raft->members[s->tried++];

		if (member != s->leader && member != p->node->id.member &&
		    st_link_alive(p->node, member))
			return member;
	}
	s->chosen = true;
	return s->best;
}

enum outcome { COPIED, FAILED, HAS_GAP };

/* Replaces `position` by the next one if it succeeds. */
static enum outcome
copy_page(struct pull *p, struct senders *s, struct cl_history_get *m,
    struct buf *position)
{
	struct cl_horizon all = {0, m->upto};
	const struct cl_history_page none = {.horizons = &all, .n_horizons = 1};
	const struct cl_history_page *page = &none;
	size_t bytes = 0;

	m->from = buf_view(position);
	m->bytes = st_throttle_page(p->group);
	/* Without room for it, the replica is worth more than its history. */
	if (st_keeps_history(p->node) && !st_room_is_exhausted(p->node) &&
	    !mutate("history_left_behind"))
		page = st_pull_ask(p, p->arena, CL_MSG_HISTORY_GET, m);
	if (page && !st_history_page_is_valid(page, m->upto)) {
		LOG(p->node->world, LOG_ERROR, "resync", "malformed_page",
		    "placement=%u slot=%u from=%u", m->placement, m->slot,
		    p->source);
		return FAILED;
	}
	if (page && page != &none && note_gap(p, s, page))
		return HAS_GAP;
	if (!page || !import(p, page, m->upto))
		return FAILED;
	buf_set(position, page->next);
	for (uint32_t i = 0; i < page->n_versions; i++)
		bytes += page->versions[i].key.len + page->versions[i].row.len;
	p->group->resync.bytes += bytes;
	metric_add(M_NODE_RESYNC_BYTES, bytes);
	st_throttle(p->group, bytes);
	return COPIED;
}

/* Each node groups the versions into records in its own way. So a position
 * within a table is valid at one source only, and a later turn starts that
 * table again. */
static bool
copy_pages(struct pull *p, struct cl_history_get *m)
{
	struct st_node *n = p->node;
	struct st_resync *r = &p->group->resync;
	struct pull one = *p;
	struct buf position;
	unsigned failures = 0;
	struct senders senders = {.leader = p->source};

	one.arena = arena_new(p->arena, "history page");
	buf_init(&position, p->arena);
	buf_be32(&position, r->history_from);
	while (position.len && failures < FAILURES_MAX && !r->again &&
	       n->state <= ST_NODE_SERVING &&
	       st_catalog_is_member(n, p->group->gid)) {
		struct cur at = cur_of(buf_view(&position));
		enum outcome outcome;

		r->history_from = cur_be32(&at);
		arena_reset(one.arena);
		outcome = copy_page(&one, &senders, m, &position);
		if (outcome == HAS_GAP ||
		    (outcome == FAILED && one.source != p->source)) {
			one.source = next_sender(p, &senders);
			position.len = sizeof r->history_from;
			continue;
		}
		failures = outcome == COPIED ? 0 : failures + 1;
		if (!failures)
			continue;
		if (position.len == sizeof r->history_from ||
		    st_group_follows(p->group) != p->source)
			break;
		st_rest_until(n, world_mono_us(n->world) + RETRY_US);
	}
	return !position.len;
}

bool
st_pull_history(struct pull *p, const struct st_pass *pass)
{
	struct st_group *g = p->group;
	struct cl_history_get m = {.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch,
	    .applied = pass->given.index,
	    .since = pass->since,
	    .upto = g->applied_stamp};
	const struct cl_catalog *c;
	const struct cl_object *o;
	size_t at = 0;

	ASSERT(g->incomplete && g->raft->applied >= m.applied);
	if (!copy_pages(p, &m))
		return false;
	c = st_catalog_pin(p->node, p->arena);
	while ((o = cl_each(c, CL_INDEX, &at)))
		if (st_slice_has(c, g->gid, o->u.index.table) &&
		    !st_old_entries_derive(g, o->id, m.upto))
			return false;
	return true;
}
