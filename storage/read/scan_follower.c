#include "storage/read/scan_follower.h"

#include "base/mutate.h"
#include "cluster/feature.h"
#include "cluster/page_history.h"
#include "storage/raft/replicate.h"
#include "storage/raft/sickness.h"
#include "storage/read/snapshot.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/state/txns.h"

#define CALL_US     5000000u
#define CATCH_UP_US 1000000u
#define POLL_US     10000u

/* ---- at the leader ---- */

static bool
votes_in_all(const struct st_serving *on, uint32_t member)
{
	for (size_t i = 0; i < on->n; i++)
		if (st_group_rank(on->groups[i], member) ==
		    on->groups[i]->raft->n_members)
			return false;
	return true;
}

/* Lists the followers that have all the groups, those that keep up first. If
 * the groups have different replicas, the gateway divides the scan. */
static uint32_t
list_followers(const struct st_serving *on, uint32_t out[CL_COPIES_MAX])
{
	const struct st_group *g = on->groups[0];
	uint32_t n = 0;

	for (int lagging = 0; lagging < 2; lagging++)
		for (uint32_t i = 0; i < g->raft->n_members; i++)
			if (g->raft->members[i] != on->node->id.member &&
			    st_replicate_keeps_up(g, g->raft->members[i]) !=
				lagging &&
			    votes_in_all(on, g->raft->members[i]))
				out[n++] = g->raft->members[i];
	return n;
}

static struct cl_follower_scan
request_for(
    const struct st_scan_ask *ask, const struct st_serving *on, bool settled)
{
	struct cl_follower_scan m = {.resume = ask->resume,
	    .unsettled = !settled,
	    .applied = NEW_N(ask->arena, struct cl_log_index, on->n),
	    .n_applied = (uint32_t)on->n};
	struct buf scan;

	buf_init(&scan, ask->arena);
	cl_msg_encode(&scan, CL_MSG_SCAN, ask->m);
	m.scan = buf_view(&scan);
	for (size_t i = 0; i < on->n; i++) {
		m.applied[i] = (struct cl_log_index){
		    on->gids[i].slot, on->groups[i]->raft->applied};
		st_replicate_wake(on->groups[i]);
	}
	return m;
}

/* *out is NULL if the follower gave no answer. Only a row with too many
 * versions is an error, because any replica would report it. */
static struct err *
ask_follower(const struct st_scan_ask *ask, const struct cl_follower_scan *m,
    uint32_t member, const struct cl_page **out)
{
	uint64_t until_us = world_mono_us(ask->node->world) + CALL_US;
	struct st_reply_msg reply;
	struct err *e;

	*out = NULL;
	if (!st_link_alive(ask->node, member))
		return NULL;
	e = st_member_call(ask->node, ask->arena, member, CL_MSG_FOLLOWER_SCAN,
	    m, until_us < ask->deadline_us ? until_us : ask->deadline_us,
	    &reply);
	if (!e && reply.kind == CL_MSG_PAGE)
		*out = reply.msg;
	return e && err_is(e, ERRCODE_CARDINALITY_VIOLATION) ? e : NULL;
}

struct err *
st_scan_delegate(const struct st_scan_ask *ask, struct st_serving *on,
    bool settled, struct cl_page *page)
{
	uint32_t followers[CL_COPIES_MAX], n, lacking = 1;
	bool awaited = false;
	struct cl_follower_scan m;

	if (ask->delegated || !cl_page_lacks_history(page) ||
	    !cl_has_level(
		ask->node->catalog.snap, CL_FEATURE_FOLLOWER_HISTORY) ||
	    mutate("history_of_leader_only"))
		return NULL;
	if (!st_serving_end(on)) {
		*page = (struct cl_page){.reason = (uint8_t)on->why};
		return NULL;
	}
	n = list_followers(on, followers);
	m = request_for(ask, on, settled);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_page *other;

		TRY(ask_follower(ask, &m, followers[i], &other));
		if (other && cl_page_lacks_history(other)) {
			lacking++;
		} else if (other && !other->reason) {
			*page = *other;
			return NULL;
		} else {
			/* A healthy follower will soon be able to answer. */
			awaited |= st_link_alive(ask->node, followers[i]) &&
				   !(st_sickness_of(ask->node, followers[i]) &
				       CL_SICK_CAUSES);
		}
	}
	if (awaited || 2 * lacking <= n + 1)
		*page = (struct cl_page){.reason = CL_REFUSE_BUSY};
	return NULL;
}

/* ---- snapshot reads at the leader ---- */

/* A follower cannot tell whether a later version makes a strict read uncertain.
 */
static bool
needs_follower(
    const struct st_serving *on, const struct st_as_of *at, unsigned reason)
{
	return reason == CL_REFUSE_TOO_OLD && on->snapshot > CL_SNAPSHOT_NEW &&
	       at->uncertain <= at->stamp &&
	       st_catalog_has_level(on->node, CL_FEATURE_PROGRESS) &&
	       !mutate("snapshot_of_leader_only");
}

static bool
is_answer(enum cl_msg_kind asked, const struct st_reply_msg *r)
{
	const struct cl_rows *rows = r->msg;
	const struct cl_page *page = r->msg;

	return asked == CL_MSG_READ ? r->kind == CL_MSG_ROWS && !rows->reason
				    : r->kind == CL_MSG_PAGE && !page->reason;
}

/* Lets the followers' logs pass the snapshot. */
static void
await_followers(const struct st_serving *on)
{
	uint64_t until_us = world_mono_us(on->node->world) + CATCH_UP_US;

	(void)st_snapshot_reached(on, on->snapshot);
	for (size_t i = 0; i < on->n; i++)
		(void)st_replicate_most(
		    on->groups[i], on->groups[i]->raft->last, until_us);
}

/* *out is NULL if no follower has answered. A lost call ends the search,
 * because the request may have crashed that node. */
static struct err *
ask_in_turn(const struct st_serving *on, enum cl_msg_kind kind, const void *m,
    const void **out)
{
	uint32_t followers[CL_COPIES_MAX], n = list_followers(on, followers);
	struct st_reply_msg reply;

	*out = NULL;
	for (uint32_t i = 0; i < 2 * n && !*out; i++) {
		struct err *e;

		if (i == n)
			await_followers(on);
		if (!st_link_alive(on->node, followers[i % n]))
			continue;
		e = st_member_call(on->node, on->arena, followers[i % n], kind,
		    m, on->deadline_us, &reply);
		if (e && !err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
			return reply.kind == CL_MSG_FAIL ? e : NULL;
		if (!e && is_answer(kind, &reply))
			*out = reply.msg;
	}
	return NULL;
}

struct err *
st_read_at_follower(const struct st_read_ask *ask, const struct st_serving *on,
    const struct st_as_of *at, struct cl_rows *rows)
{
	const void *other;
	struct cl_read m;

	if (!needs_follower(on, at, rows->reason))
		return NULL;
	m = *ask->m;
	m.consistency = CL_ONE;
	m.strict = 0;
	TRY(ask_in_turn(on, CL_MSG_READ, &m, &other));
	if (other)
		*rows = *(const struct cl_rows *)other;
	return NULL;
}

static struct err *
ask_for_page(const struct st_scan_ask *ask, uint32_t index,
    const struct st_serving *on, const void **out)
{
	struct cl_scan_plan plan = {.index = index,
	    .resume = ask->resume,
	    .ranges = (struct cl_key_range *)(uintptr_t)ask->among,
	    .n_ranges = ask->n_among,
	    .candidates = (struct cl_index_range *)(uintptr_t)ask->candidates,
	    .n_candidates = ask->n_candidates,
	    .program = ask->program};
	struct cl_scan m = *ask->m;
	struct buf scan;

	m.consistency = CL_ONE;
	m.strict = 0;
	buf_init(&scan, ask->arena);
	cl_msg_encode(&scan, CL_MSG_SCAN, &m);
	plan.scan = buf_view(&scan);
	if (!ask->inverted)
		return ask_in_turn(on, CL_MSG_SCAN_PLAN, &plan, out);
	return ask_in_turn(on, CL_MSG_SCAN_TERMS,
	    &(struct cl_scan_terms){.index = ask->inverted,
		.resume = plan.resume,
		.scan = plan.scan,
		.ranges = plan.ranges,
		.n_ranges = plan.n_ranges,
		.request = ask->term_request,
		.program = plan.program},
	    out);
}

struct err *
st_scan_at_follower(const struct st_scan_ask *ask, uint32_t index,
    const struct st_serving *on, const struct st_as_of *at,
    struct cl_page *page)
{
	const void *other = NULL;

	if (needs_follower(on, at, page->reason) &&
	    cl_msg_size(CL_MSG_SCAN, ask->m) <= CL_EXPR_MAX)
		TRY(ask_for_page(ask, index, on, &other));
	if (other)
		*page = *(const struct cl_page *)other;
	return NULL;
}

/* ---- at the follower ---- */

static bool
has_part_up_to(const struct st_group *g, cl_stamp stamp)
{
	const struct list *parts = g->txns ? st_txns_parts(g->txns) : NULL;

	return parts && !list_empty(parts) &&
	       LIST_ENTRY(parts->next, struct st_part, link)->e.stamp <= stamp;
}

static bool
has_caught_up(const struct st_scan_ask *ask, const struct st_serving *on)
{
	const struct cl_follower_scan *m = ask->delegated;

	for (size_t i = 0; i < on->n; i++) {
		const struct st_group *g = on->groups[i];

		/* After a split or a merge, the index may be of another log. */
		if (!st_group_loaded(g) || g->gid.slot != m->applied[i].group ||
		    g->raft->applied < m->applied[i].index ||
		    (m->unsettled && has_part_up_to(g, ask->m->snapshot)))
			return mutate("history_of_lagging_follower");
	}
	return true;
}

bool
st_scan_catch_up(const struct st_scan_ask *ask, struct st_serving *on)
{
	struct world *w = ask->node->world;
	uint64_t until_us = world_mono_us(w) + CATCH_UP_US;

	ASSERT(ask->delegated->n_applied == on->n);
	while (!has_caught_up(ask, on))
		if (world_mono_us(w) >= until_us ||
		    fiber_sleep(w, world_mono_us(w) + POLL_US) == WAKE_CANCEL) {
			on->why = CL_REFUSE_BUSY;
			return false;
		}
	/* A resynchronization may have begun during the wait. */
	return st_serving_end(on);
}
