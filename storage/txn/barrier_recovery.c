#include "storage/txn/barrier_recovery.h"

#include "base/mutate.h"
#include "cluster/oid.h"
#include "storage/raft/group.h"
#include "storage/runtime/peer.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/tablelocks.h"

#define POLL_US 50000u
#define CALL_US 1000000u

/* Each lock has a holder of its own, which no request of a gateway finds. An
 * UNLOCK may have arrived before the list did, so only the manager can tell
 * when the lock has ended. */
struct recovered {
	struct str name;
	struct st_holder holder;
};

struct recovery {
	struct st_node *node;
	struct arena *arena;
	struct recovered *locks;
	uint32_t n, left;
	uint32_t leader; /* 0: unknown */
	uint32_t turn;   /* among the catalog's voters */
};

static uint32_t
next_voter(struct recovery *r)
{
	const struct cl_placement *p =
	    cl_catalog_placement(r->node->catalog.snap, CL_PLACEMENT_CATALOG);

	return p->slots[0].members[r->turn++ % p->slots[0].n];
}

/* Returns the node's answer, or NULL. */
static const struct cl_barriers *
ask(struct st_node *n, struct arena *a, uint32_t member)
{
	struct cl_barriers_get m = {
	    n->state == ST_NODE_STARTING ? n->id.member : 0};
	uint64_t until = world_mono_us(n->world) + CALL_US;
	struct st_reply_msg reply;

	if (member == n->id.member) {
		struct cl_barriers *out = NEW(a, struct cl_barriers);

		st_lockmgr_barriers(n, a, &m, until, out);
		return out;
	}
	if (st_member_call(
		n, a, member, CL_MSG_BARRIERS_GET, &m, until, &reply) ||
	    reply.kind != CL_MSG_BARRIERS)
		return NULL;
	return reply.msg;
}

/* Returns NULL if the node stops, or if no manager answers for a lease. */
static const struct cl_barriers *
fetch(struct recovery *r, struct arena *a)
{
	struct st_node *n = r->node;
	uint64_t until = world_mono_us(n->world) + CL_LOCK_LEASE_US;

	for (unsigned tries = 1; n->state <= ST_NODE_SERVING && !n->outdated &&
				 world_mono_us(n->world) < until;
	     tries++) {
		uint32_t member = r->leader ? r->leader : next_voter(r);
		const struct cl_barriers *in = ask(n, a, member);

		r->leader = !in ? 0 : in->reason ? in->leader : member;
		if (in && !in->reason)
			return in;
		if (tries % 3 == 0) {
			r->leader = 0;
			st_rest_until(n, world_mono_us(n->world) + POLL_US);
		}
	}
	return NULL;
}

static struct str
name_of(struct arena *a, const struct cl_barrier *lock)
{
	struct buf b;

	buf_init(&b, a);
	buf_be32(&b, lock->oid);
	buf_u8(&b, lock->mode);
	buf_str(&b, lock->session);
	return buf_view(&b);
}

static void
install(struct recovery *r, const struct cl_barrier *lock)
{
	const struct cl_object *o =
	    cl_relation_by_oid(r->node->catalog.snap, lock->oid);
	struct st_holder *h = &r->locks[r->n].holder;

	if (!o || o->kind != CL_TABLE ||
	    lock->session.len != sizeof h->by.session ||
	    lock->mode < CL_SHARE || lock->mode > CL_ACCESS_EXCLUSIVE)
		return;
	r->locks[r->n++].name = name_of(r->arena, lock);
	h->arena = r->arena;
	h->by.age = lock->age;
	memcpy(h->by.session, lock->session.p, sizeof h->by.session);
	list_init(&h->barriers);
	st_barrier_restore(r->node, h, o->id, (enum cl_table_mode)lock->mode);
}

static void
remove_ended(struct recovery *r, struct arena *a)
{
	const struct cl_barriers *in = fetch(r, a);
	struct map *listed = map_new(a);

	for (uint32_t i = 0; in && i < in->n_locks; i++)
		map_put(listed, name_of(a, &in->locks[i]), r);
	for (uint32_t i = 0; i < r->n; i++) {
		struct recovered *x = &r->locks[i];

		if (x->holder.n_barriers && !map_get(listed, x->name)) {
			st_barriers_remove(r->node, &x->holder, 0);
			r->left--;
		}
	}
}

static void
poll_fiber(void *arg)
{
	struct recovery *r = arg;
	struct st_node *n = r->node;

	while (r->left) {
		struct arena *a = arena_new(r->arena, "table locks");

		st_rest_until(n, world_mono_us(n->world) + POLL_US);
		remove_ended(r, a);
		arena_free(a);
	}
	arena_free(r->arena);
	st_background_end(n);
}

void
st_barriers_recover(struct st_node *n)
{
	const struct st_group *g = st_group_find(n, CL_PLACEMENT_CATALOG, 0);
	const struct cl_barriers *in;
	struct recovery *r;
	struct arena *a;

	if (!cl_has_level(n->catalog.snap, CL_FEATURE_LOCK_RECOVERY) ||
	    n->witness || mutate("barriers_not_recovered"))
		return;
	a = arena_new(n->arena, "barrier recovery");
	r = NEW(a, struct recovery);
	*r = (struct recovery){
	    .node = n, .arena = a, .leader = g ? g->raft->leader : 0};
	in = fetch(r, a);
	if (!in || !in->n_locks) {
		arena_free(a);
		return;
	}
	r->locks = NEW_N(a, struct recovered, in->n_locks);
	for (uint32_t i = 0; i < in->n_locks; i++)
		install(r, &in->locks[i]);
	r->left = r->n;
	st_background(n, "barrier recovery", poll_fiber, r);
}
