#include "storage/member/roll_call.h"

#include "base/log.h"
#include "base/mutate.h"
#include "storage/member/join.h"
#include "storage/runtime/introduction.h"
#include "storage/runtime/peer.h"

/* A silent machine delays a start by this much. A node at a new address is more
 * likely to be a copy, and waits longer for an objection. */
#define ANSWER_US       1000000u
#define ANSWER_MOVED_US 5000000u
#define DISCOVER_US     500000u
#define REMIND_US       10000000u

struct round {
	struct st_node *node;
	struct arena *arena;
	struct map *called; /* by address */
	uint64_t deadline_us;
	bool in_doubt;
	uint32_t open;
	struct cond done;
};

struct call {
	struct round *round;
	struct str addr;
};

static void call_each(struct round *r, struct str list);

/* The members that can end the doubt may have new addresses too. */
static void
call_acquaintances(struct round *r, struct str addr)
{
	struct st_visit seen;

	if (mutate("doubt_asks_no_addresses") ||
	    st_peer_visit(r->node, r->arena, addr, r->deadline_us, &seen))
		return;
	for (uint32_t i = 0; i < seen.addresses->n_members; i++)
		call_each(r, seen.addresses->members[i].addr);
}

static void
call_fiber(void *arg)
{
	const struct call *c = arg;
	struct round *r = c->round;
	struct st_node *n = r->node;
	struct st_reply_msg reply;

	/* During the roll call the handshake does all the work, and fails. */
	if (n->state == ST_NODE_STARTING &&
	    st_peer_greet(n, r->arena, c->addr, r->deadline_us) &&
	    !st_peer_call(n, r->arena, c->addr, CL_MSG_ADDRESSES_GET,
		&(struct cl_addresses_get){0}, r->deadline_us, &reply) &&
	    reply.kind == CL_MSG_ADDRESSES) {
		const struct cl_addresses *m = reply.msg;

		for (uint32_t i = 0; i < m->n_members; i++)
			st_announced_note(n, &m->members[i]);
	}
	if (r->in_doubt && n->state == ST_NODE_STARTING)
		call_acquaintances(r, c->addr);
	r->open--;
	cond_signal(&r->done);
}

static void
call_each(struct round *r, struct str list)
{
	for (struct str addr; (addr = str_next_item(&list)).len;) {
		struct call *c;

		if (map_get(r->called, addr))
			continue;
		c = NEW(r->arena, struct call);
		*c = (struct call){r, addr};
		map_put(r->called, addr, c);
		r->open++;
		fiber_spawn(r->node->world, "roll call", FIBER_STACK_NODE,
		    call_fiber, c);
	}
}

static void
call_all(struct st_node *n, uint64_t patience_us, bool in_doubt)
{
	struct arena *a = arena_new(n->arena, "roll call");
	struct round r = {.node = n,
	    .arena = a,
	    .in_doubt = in_doubt,
	    .called = map_new(a),
	    .deadline_us = world_mono_us(n->world) + patience_us};
	struct str own = st_former_addr(n);

	cond_init(&r.done, n->world);
	call_each(&r, st_former_peers(n, a));
	call_each(&r, str_c(n->conf.join));
	/* A copy of an embedded server without peers is a database by itself.
	 */
	if (r.open || !str_has_prefix(own, STR("unix:")))
		call_each(&r, own);
	while (r.open)
		cond_wait_hard(&r.done);
	arena_free(a);
}

/* A witness has no vote, and must be able to start alone. */
static bool
must_wait(const struct st_node *n)
{
	return !n->outdated && !n->conf.witness && st_is_in_doubt(n);
}

struct err *
st_roll_call(struct st_node *n, struct arena *a, bool is_latest)
{
	bool moved =
	    st_former_addr(n).len && !str_eq(st_former_addr(n), st_own_addr(n));
	uint64_t patience_us = moved ? ANSWER_MOVED_US : ANSWER_US;
	uint64_t remind_us = 0;

	if (n->id.rebuilds || mutate("roll_call_skipped"))
		return NULL;
	call_all(n, patience_us, false);
	while (!is_latest && must_wait(n)) {
		uint64_t now = world_mono_us(n->world);

		if (n->state != ST_NODE_STARTING)
			return ERR(a, ERRCODE_ADMIN_SHUTDOWN,
			    "the node was stopped while it waited for other "
			    "members");
		if (now >= remind_us) {
			LOG(n->world, LOG_WARN, "node", "may_be_a_copy",
			    "why=\"the data directory was moved or copied, and "
			    "the members that can tell whether it is the "
			    "latest have not answered\" hint=\"start the other "
			    "nodes; if they are lost, start this one with "
			    "--latest-directory\"");
			remind_us = now + REMIND_US;
		}
		st_rest_until(n, now + DISCOVER_US);
		if (must_wait(n))
			call_all(n, patience_us, true);
	}
	return NULL;
}

static void
discovery_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);

	for (;;) {
		st_rest_until(n, world_mono_us(n->world) + DISCOVER_US);
		if (n->state != ST_NODE_STARTING)
			break;
		call_all(n, ANSWER_US, false);
	}
	st_background_end(n);
}

void
st_discovery_start(struct st_node *n)
{
	st_background(n, "discovery", discovery_fiber, n);
}

struct err *
st_addresses_serve(struct st_request *r, void *msg)
{
	const struct cl_addresses out =
	    st_announced(r->node, r->arena, !st_request_member(r));

	(void)msg;
	st_reply(r, CL_MSG_ADDRESSES, &out);
	return NULL;
}
