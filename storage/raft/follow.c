#include "storage/raft/follow.h"

#include "base/mutate.h"
#include "storage/raft/driver.h"
#include "storage/raft/elect.h"
#include "storage/raft/pace.h"
#include "storage/raft/room.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/generation.h"

#define WAIT_US 1000000u
/* The reply also acknowledges entries, so it waits only briefly for an apply
 * that the leader has asked for. The leader then asks again. */
#define APPLY_WAIT_US 20000u

/* One group's part of a frame on its way. */
struct part {
	struct raft_append m;
	struct st_gid gid;
	const struct cl_append_entry *entries;
	struct st_group *group;
	struct cl_append_ack *ack;
	struct st_adopted_frame frame;
	bool accepted; /* the reply waits for the flush ... */
	uint64_t upto; /* ... of the log up to here */
};

static void
answer(struct part *p, enum raft_result result)
{
	struct raft_ack ack = {.result = result, .confirm = p->m.confirm};

	if (p->group)
		ack = raft_reply(p->group->core, &p->m, result, p->upto);
	*p->ack = st_ack_encode(&ack);
}

/* The former leader's entries may still be on their way to the disk. */
static bool
truncate_log(struct part *p, const struct raft_position *rival)
{
	struct st_group *g = p->group;
	enum raft_result result;

	while (
	    (result = raft_truncate(g->core, &p->m, rival)) == RAFT_PENDING) {
		cond_wait_hard(&g->changed);
		if (g->resync.deaf)
			return false;
	}
	st_group_drive(g);
	return result == RAFT_OK;
}

static void
accept_upto(struct part *p, uint64_t index)
{
	p->upto = index;
	raft_accept(p->group->core, &p->m, index);
	st_group_drive(p->group);
}

/* An Adopt entry may have to wait until the entries before it are applied, so
 * their commit index is taken even if it is refused. */
static bool
admits(struct part *p, struct str bytes, uint64_t index)
{
	enum st_adopted_verdict verdict =
	    p->group->node->hooks->may_append(p->group, &p->frame, bytes);

	if (verdict == ST_ADOPTED_TAKE)
		return true;
	accept_upto(p, index - 1);
	if (verdict == ST_ADOPTED_SNAPSHOT)
		p->group->node->hooks->want_snapshot(p->group, index - 1);
	return false;
}

static struct err *
take_entry(
    struct part *p, struct arena *a, struct str bytes, uint64_t index, bool *ok)
{
	struct st_group *g = p->group;
	struct raft_position at = {.index = index}, rival;
	enum raft_offer offer;

	/* The term matters only if the log has an uncommitted entry there. */
	if (index > g->raft->committed && index <= g->raft->last) {
		struct st_entry e;

		TRY(st_entry_decode(a, bytes, &e));
		at.term = e.ballot;
	}
	offer = raft_offer(g->core, at, &rival);
	*ok = true;
	if (offer == RAFT_IS_STORED)
		return NULL;
	*ok = (offer == RAFT_IS_NEW || truncate_log(p, &rival)) &&
	      admits(p, bytes, index) && st_room_to_follow(g, a, bytes);
	return *ok ? st_group_take(g, a, bytes) : NULL;
}

/* The leader sends refused entries again after its next heartbeat. */
static struct err *
take_entries(struct part *p, struct arena *a)
{
	const struct raft_append *m = &p->m;
	const uint32_t count = m->behind ? 0 : m->count;
	bool ok = !count || !st_pace_is_swamped(p->group);

	for (uint32_t i = 0; ok && i < count; i++)
		TRY(take_entry(
		    p, a, p->entries[i].bytes, m->prev.index + 1 + i, &ok));
	p->accepted = ok;
	if (ok)
		accept_upto(p, m->behind ? p->group->raft->committed
					 : m->prev.index + count);
	else
		answer(p, RAFT_REFUSED);
	return NULL;
}

static enum raft_result
check_head(struct part *p)
{
	struct st_group *g = p->group;
	enum raft_result result;

	if (!st_group_loaded(g) || g->ended)
		return RAFT_REFUSED;
	result = raft_follow(g->core, &p->m);
	st_group_drive(g);
	if (result != RAFT_PENDING)
		return result;
	if (g->resync.deaf)
		return RAFT_RESYNC;
	result = raft_match(g->core, &p->m);
	if (result == RAFT_RESYNC)
		g->node->hooks->want_snapshot(g, p->m.prev.index);
	return result;
}

static struct err *
begin_part(struct st_node *n, struct arena *a, uint32_t from, struct part *p,
    uint64_t catalog, uint64_t open_by_us)
{
	enum raft_result result = RAFT_REFUSED;
	enum cl_refusal why;

	if (from != p->m.term.member)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "entries of another member's term");
	/* A learner of the catalog does not know that it is one. */
	if (p->gid.placement == CL_PLACEMENT_CATALOG)
		st_catalog_learn(n);
	if (n->state <= ST_NODE_SERVING)
		p->group = st_group_open(n, p->gid, catalog, open_by_us, &why);
	if (p->group) {
		p->frame = n->hooks->prepare_frame(
		    p->group, p->entries, p->m.count, catalog);
		result = check_head(p);
	}
	if (result == RAFT_PENDING)
		return take_entries(p, a);
	answer(p, result);
	return NULL;
}

static enum raft_result
outcome(const struct part *p)
{
	return raft_acknowledge(
	    p->group->core, &p->m, p->upto, p->group->incomplete);
}

/* Waits until the vote and the entries are on disk, and then replies. */
static void
end_part(struct part *p, uint64_t deadline_us)
{
	struct st_group *g = p->group;
	enum raft_result result;

	if (!p->accepted)
		return;
	st_log_promised(g);
	while (outcome(p) == RAFT_PENDING)
		cond_wait_hard(&g->changed);
	while (g->raft->applied < p->m.applied)
		if (cond_wait(&g->changed, deadline_us) != WAKE_EVENT)
			break;
	result = outcome(p);
	/* A snapshot has replaced the log during the last wait. */
	if (result == RAFT_PENDING)
		result = g->incomplete ? RAFT_RESYNC : RAFT_REFUSED;
	answer(p, result);
	g->node->hooks->answered(g);
}

struct err *
st_append_serve(struct st_node *n, struct arena *a, uint32_t from,
    const struct cl_append *m, uint64_t catalog, struct cl_appended *out)
{
	struct part *parts = NEW_N(a, struct part, m->n_groups + 1);
	uint64_t deadline = world_mono_us(n->world) + APPLY_WAIT_US;
	/* One limit for all groups keeps the reply within the leader's timeout.
	 * The catalog that they wait for may need this very reply. */
	uint64_t open_by_us = world_mono_us(n->world) + WAIT_US;
	uint32_t at = 0;

	out->acks = NEW_N(a, struct cl_append_ack, m->n_groups + 1);
	out->n_acks = m->n_groups;
	for (uint32_t i = 0; i < m->n_groups; i++) {
		struct part *p = &parts[i];

		p->m = st_append_decode(&m->groups[i], &p->gid);
		p->entries = m->entries + at;
		p->ack = &out->acks[i];
		if (p->m.count > m->n_entries - at)
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "malformed append: entries are missing");
		at += p->m.count;
		if (mutate("wait_for_each_group"))
			open_by_us = world_mono_us(n->world) + WAIT_US;
		TRY(begin_part(n, a, from, p, catalog, open_by_us));
	}
	for (uint32_t i = 0; i < m->n_groups; i++)
		end_part(&parts[i], deadline);
	out->generation = st_generation(n);
	return NULL;
}
