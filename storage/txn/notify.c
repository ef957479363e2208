#include "storage/txn/notify.h"

#include "base/mutate.h"
#include "storage/raft/link.h"
#include "storage/raft/riders.h"
#include "storage/runtime/peer.h"
#include "storage/txn/known.h"
#include "storage/txn/precompute.h"
#include "storage/txn/reach.h"
#include "storage/txn/settle.h"

/* How long a message gathers commits for which no request waits. */
#define GATHER_US 10000u
#define APPLY_US  500000u
#define CALL_US   3000000u

/* ---- at a participant ---- */

static struct st_group *
led_group(struct st_node *n, const struct cl_commit_notice *c)
{
	struct st_group *g = st_group_exactly(
	    n, (struct st_gid){c->placement, c->slot, c->epoch});

	return g && g->state == ST_GROUP_LEADING && n->state == ST_NODE_SERVING
		   ? g
		   : NULL;
}

static bool
can_ride(const struct st_group *g, const struct st_tx *x, cl_stamp committed)
{
	return st_riders_allowed(g->node) && !g->closed_until_us &&
	       st_txns_is_open(x) && committed >= st_txns_prepared_at(x) &&
	       !st_txns_commit_record(g->txns, &x->id) &&
	       st_rider_weight(x) <= ST_RIDER_BYTES &&
	       !st_txns_step(x, g->node->conf.resolve_bytes) &&
	       !st_precompute_is_needed(g, x) && !mutate("own_part_unresolved");
}

/* Returns whether the parts will be resolved without another request. */
static bool
take_notice(struct st_node *n, const struct cl_commit_notice *c)
{
	struct st_group *g = led_group(n, c);
	const struct st_tx *x =
	    g ? st_txns_find(g->txns, &ST_MSG_TXN(c)) : NULL;

	if (x && x->resolved)
		return !st_txns_is_open(x);
	if (!x || !can_ride(g, x, c->committed))
		return false;
	st_riders_add(g, LIST_ENTRY(x->parts.next, struct st_part, mate),
	    c->committed, st_txns_deadline(x, c->deadline),
	    (c->patient || st_riders_busy(g)) && !st_riders_contended(g));
	st_known_note(g, &x->id, c->committed);
	return true;
}

/* The coordinator may forget a confirmed commit, so only the log counts. */
static bool
await_resolved(
    struct st_node *n, const struct cl_commit_notice *c, uint64_t until_us)
{
	struct st_group *g;

	while ((g = led_group(n, c))) {
		const struct st_tx *x = st_txns_find(g->txns, &ST_MSG_TXN(c));

		if (!x)
			return false;
		if ((x->resolved && x->newest <= g->raft->applied &&
			list_empty(&x->parts)) ||
		    mutate("rider_confirmed_unlogged"))
			return true;
		if (world_mono_us(n->world) >= until_us ||
		    cond_wait(&g->changed, until_us) == WAKE_CANCEL)
			return false;
	}
	return false;
}

void
st_resolve_all_serve(struct st_node *n, struct arena *a,
    const struct cl_resolve_all *m, struct cl_resolved_all *out)
{
	uint64_t until_us = world_mono_us(n->world) + APPLY_US;
	uint8_t *applied = NEW_N(a, uint8_t, m->n_commits);

	for (uint32_t i = 0; i < m->n_commits; i++)
		if (!take_notice(n, &m->commits[i]))
			until_us = 0;
	for (uint32_t i = 0; i < m->n_commits; i++)
		applied[i] = await_resolved(n, &m->commits[i], until_us);
	out->applied = str_of(applied, m->n_commits);
}

/* ---- at the coordinator ---- */

struct outbox {
	struct list link; /* node.outboxes, while it takes more commits */
	struct st_node *node;
	struct arena *arena;
	uint32_t member;
	struct cl_resolve_all m;
	uint32_t *numbers; /* of the participant, for each commit */
	uint32_t cap_commits, cap_numbers;
	bool due;
	struct cond wake;
};

/* Returns a byte for each commit, or nothing after a failure. */
static struct str
deliver(struct outbox *o)
{
	struct st_node *n = o->node;
	struct cl_resolved_all out = {STR_NONE};
	struct st_reply_msg reply;

	if (o->member == n->id.member) {
		st_resolve_all_serve(n, o->arena, &o->m, &out);
		return out.applied;
	}
	st_link_use(n, o->member);
	if (!st_member_call(n, o->arena, o->member, CL_MSG_RESOLVE_ALL, &o->m,
		world_mono_us(n->world) + CALL_US, &reply) &&
	    reply.kind == CL_MSG_RESOLVED_ALL)
		out = *(const struct cl_resolved_all *)reply.msg;
	return out.applied.len == o->m.n_commits ? out.applied : STR_NONE;
}

static void
send_fiber(void *arg)
{
	struct outbox *o = arg;
	struct st_node *n = o->node;
	struct str applied = STR_NONE;

	if (!o->due)
		cond_wait(&o->wake, world_mono_us(n->world) + GATHER_US);
	list_del(&o->link);
	if (n->state < ST_NODE_STOPPED)
		applied = deliver(o);
	for (uint32_t i = 0; i < o->m.n_commits; i++)
		st_settle_notified(n, &ST_MSG_TXN(&o->m.commits[i]),
		    o->numbers[i], applied.len && applied.p[i]);
	arena_free(o->arena);
	st_background_end(n);
}

static struct outbox *
outbox_for(struct st_node *n, uint32_t member)
{
	struct outbox *o;
	struct arena *a;

	LIST_FOREACH(at, &n->outboxes)
	{
		o = LIST_ENTRY(at, struct outbox, link);
		if (o->member == member && o->m.n_commits < CL_BATCH_MAX)
			return o;
	}
	a = arena_new(n->arena, "outbox");
	o = NEW(a, struct outbox);
	*o = (struct outbox){.node = n, .arena = a, .member = member};
	cond_init(&o->wake, n->world);
	list_push(&n->outboxes, &o->link);
	st_background(n, "notify", send_fiber, o);
	return o;
}

bool
st_notify(struct st_node *n, const struct st_decision *d, uint32_t number)
{
	struct st_gid to = d->participants[number];
	uint32_t member = st_reach_first(n, to), at;
	struct outbox *o;

	if (!member || !d->committed || !st_riders_allowed(n))
		return false;
	ASSERT(d->outcome == CL_COMMIT);
	o = outbox_for(n, member);
	at = o->m.n_commits++;
	o->numbers = arena_more(
	    o->arena, o->numbers, at, &o->cap_numbers, sizeof *o->numbers);
	o->numbers[at] = number;
	o->m.commits = arena_more(
	    o->arena, o->m.commits, at, &o->cap_commits, sizeof *o->m.commits);
	o->m.commits[at] = (struct cl_commit_notice){to.placement, to.slot,
	    to.epoch, d->id.gid.placement, d->id.gid.slot, d->id.gid.epoch,
	    d->id.stamp, d->id.member, d->deadline, d->committed, d->patient};
	if (!d->patient) {
		o->due = true;
		cond_signal(&o->wake);
	}
	return true;
}
