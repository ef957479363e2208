#include "storage/txn/deadlock.h"

#include "base/metrics.h"
#include "storage/raft/link.h"
#include "storage/runtime/peer.h"
#include "storage/txn/rowlocks_int.h"

/* A longer trail is given up, and looked at again later. */
#define HOPS_MAX 64
#define ASK_US   500000u

void
st_waits_serve(
    struct st_node *n, const struct cl_waits_get *m, struct cl_waits *out)
{
	const struct st_holder *h =
	    m->session.len == 16
		? st_holder_find(n, (const uint8_t *)m->session.p)
		: NULL;
	const struct st_lock_req *waits = h ? st_holder_waits(h) : NULL;
	const struct st_lock_owner *by;

	*out = (struct cl_waits){.age = 0};
	by = waits ? st_locks_blocker(&n->rowlocks->locks, waits) : NULL;
	if (!by)
		return;
	out->session = str_of(by->session, sizeof by->session);
	out->age = by->age;
}

static bool
take_answer(const struct cl_waits *in, struct st_lock_owner *next)
{
	if (in->session.len != sizeof next->session)
		return false;
	memcpy(next->session, in->session.p, sizeof next->session);
	next->age = in->age;
	return true;
}

/* Whom `who` waits for, wherever that is. */
static bool
waits_for(struct st_node *n, struct arena *a, const struct st_lock_owner *who,
    struct st_lock_owner *next)
{
	struct cl_waits_get m = {str_of(who->session, sizeof who->session)};
	struct cl_waits here;

	st_waits_serve(n, &m, &here);
	if (take_answer(&here, next))
		return true;
	LIST_FOREACH(at, &n->links)
	{
		const struct st_link *l = LIST_ENTRY(at, struct st_link, link);
		struct st_reply_msg in;

		if (st_link_alive(n, l->member) &&
		    !st_member_call(n, a, l->member, CL_MSG_WAITS_GET, &m,
			world_mono_us(n->world) + ASK_US, &in) &&
		    in.kind == CL_MSG_WAITS && take_answer(in.msg, next))
			return true;
	}
	return false;
}

/* The later it began, the younger; sessions part those of one stamp. */
static bool
is_younger(const struct st_lock_owner *a, const struct st_lock_owner *b)
{
	if (a->age != b->age)
		return a->age > b->age;
	return memcmp(a->session, b->session, sizeof a->session) > 0;
}

bool
st_deadlock(struct st_node *n, const struct st_lock_req *req)
{
	const struct st_lock_owner me = *req->by;
	const struct st_lock_owner *first =
	    st_locks_blocker(&n->rowlocks->locks, req);
	struct arena *a = arena_new(n->arena, "deadlock");
	struct st_lock_owner at, next;
	bool circle = false, youngest = true;

	if (first)
		at = *first;
	for (int hops = 0; first && hops < HOPS_MAX && !circle; hops++) {
		circle = st_lock_same_owner(&at, &me);
		youngest = youngest && !(!circle && is_younger(&at, &me));
		if (circle || !waits_for(n, a, &at, &next))
			break;
		at = next;
	}
	arena_free(a);
	if (circle && youngest)
		metric_inc(M_NODE_DEADLOCKS);
	return circle && youngest;
}
