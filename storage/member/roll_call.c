#include "storage/member/roll_call.h"

#include "base/mutate.h"
#include "storage/member/join.h"
#include "storage/runtime/introduction.h"
#include "storage/runtime/peer.h"

/* A silent machine delays a start by this much. A node at a new address is more
 * likely to be a copy, and waits longer for an objection. */
#define ANSWER_US       1000000u
#define ANSWER_MOVED_US 5000000u
#define DISCOVER_US     500000u

struct round {
	struct st_node *node;
	struct arena *arena;
	struct map *called; /* by address */
	uint64_t deadline_us;
	uint32_t open;
	struct cond done;
};

struct call {
	struct round *round;
	struct str addr;
};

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
call_all(struct st_node *n, uint64_t patience_us)
{
	struct arena *a = arena_new(n->arena, "roll call");
	struct round r = {.node = n,
	    .arena = a,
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

void
st_roll_call(struct st_node *n)
{
	bool moved = !str_eq(st_former_addr(n), st_own_addr(n));

	if (!n->id.rebuilds && !mutate("roll_call_skipped"))
		call_all(n, moved && st_former_addr(n).len ? ANSWER_MOVED_US
							   : ANSWER_US);
}

static void
discovery_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);

	for (;;) {
		st_rest_until(n, world_mono_us(n->world) + DISCOVER_US);
		if (n->state != ST_NODE_STARTING)
			break;
		call_all(n, ANSWER_US);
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
	const struct cl_addresses out = st_announced(r->node, r->arena);

	(void)msg;
	st_reply(r, CL_MSG_ADDRESSES, &out);
	return NULL;
}
