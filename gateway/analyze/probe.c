/* Statistics need all shards of a table, and a statement may need only one. So
 * before a plan waits, the gateway pings the table's nodes. A node answers on
 * its loop, which tells a busy node from an unavailable one. */
#include "gateway/analyze/analyze_int.h"

#include "gateway/worker/latency.h"

#define ANSWER_US 400000u
/* So long after a missed ping, no probe waits for an overdue node. */
#define DOUBT_US 10000000u

struct ping {
	uint32_t member;
	struct gw_call call;
};

struct probe {
	const struct gw_stmt *stmt;
	enum gw_shard_need need;
	struct arena *arena;
	struct cl_catalog *catalog; /* the stored one */
	struct ping *pings;
	uint32_t n;
	struct cond wake;
	uint64_t until_us;
	bool doubts;
};

/* The first question about a member sends its ping. */
static const struct gw_call *
ping_of(struct probe *x, uint32_t member)
{
	static const struct cl_ping msg;
	struct gw_peer *peer;
	struct ping *p;

	for (p = x->pings; p < x->pings + x->n; p++)
		if (p->member == member)
			return &p->call;
	peer = gw_peers_member(x->stmt->worker->peers, x->catalog, member);
	if (!peer || x->n == cl_kind_count(x->catalog, CL_MEMBER) ||
	    gw_peer_lost(peer, CL_MSG_PING))
		return NULL;
	x->n++;
	*p = (struct ping){member, {.arena = x->arena, .wake = &x->wake}};
	gw_call_begin(peer, &p->call, CL_MSG_PING, &msg);
	return &p->call;
}

/* Sets *pending if an answer is still expected. */
static bool
shard_responds(struct probe *x, const struct gw_route *to, bool *pending)
{
	uint32_t leader = gw_leaders_find(x->stmt->worker->leaders, to);
	uint32_t answers = 0;
	bool silent_leader = false;

	for (uint32_t i = 0; i < to->n; i++) {
		const struct gw_call *c = ping_of(x, to->members[i]);

		if (c && c->state == GW_CALL_DONE) {
			answers += c->result == GW_OK;
		} else if (c) {
			*pending |= !x->doubts || !gw_call_is_overdue(c);
			silent_leader |= to->members[i] == leader;
		}
	}
	return x->need == GW_NEED_REPLICA
		   ? answers > 0
		   : answers > to->n / 2 && !silent_leader;
}

static uint64_t
leaf_is_unavailable(const void *arg, const struct cl_table *t)
{
	struct probe *x = *(struct probe *const *)arg;
	uint32_t placement = gw_route_placement(x->catalog, t);
	const struct cl_placement *p =
	    cl_catalog_placement(x->catalog, placement);
	const uint32_t *shares =
	    cl_owners_by_group(x->arena, cl_owners_of(x->catalog, p, t));

	for (;;) {
		bool all = true, pending = false;
		struct gw_route to;

		for (uint32_t slot = 0; p && slot < p->n_slots; slot++)
			if (shares[slot] && gw_route_slot(x->catalog, placement,
						(uint16_t)slot, &to))
				all &= shard_responds(x, &to, &pending);
		if (all || !pending ||
		    cond_wait(&x->wake, x->until_us) != WAKE_EVENT)
			return !all;
	}
}

uint64_t
gw_plan_deadline(const struct gw_stmt *s, uint64_t wait_us)
{
	uint64_t now = world_mono_us(s->worker->world);
	uint64_t share = s->end_us > now ? (s->end_us - now) / 4 : 0;

	return now + (share < wait_us ? share : wait_us);
}

bool
gw_shards_respond(
    const struct gw_stmt *s, const struct cl_table *t, enum gw_shard_need need)
{
	struct gw_analyzer *z = gw_analyzer_of(s->worker);
	struct world *w = s->worker->world;
	uint64_t begun_us = world_mono_us(w);
	struct probe x = {s, need, .until_us = gw_plan_deadline(s, ANSWER_US),
	    .doubts = begun_us < z->doubt_until_us};
	bool responds, missed;

	if (cl_id_is_temp(t->id))
		return true;
	x.arena = arena_new(z->arena, "probe");
	x.catalog = gw_catalog_retain_now(s->worker->catalog, x.arena);
	x.pings = NEW_N(
	    x.arena, struct ping, cl_kind_count(x.catalog, CL_MEMBER) + 1);
	cond_init(&x.wake, w);
	responds = !gw_sum_leaves(
	    s->catalog, t, leaf_is_unavailable, &(struct probe *){&x});
	missed = !responds && world_mono_us(w) >= x.until_us;
	for (uint32_t i = 0; i < x.n; i++)
		if (missed)
			gw_call_time_out(&x.pings[i].call);
		else
			gw_call_abandon(&x.pings[i].call, "no longer needed");
	if (missed)
		z->doubt_until_us = x.until_us + DOUBT_US;
	arena_free(x.arena);
	return responds;
}
