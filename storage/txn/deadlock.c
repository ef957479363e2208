#include "storage/txn/deadlock.h"

#include "base/metrics.h"
#include "storage/raft/link.h"
#include "storage/runtime/peer.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/rowlocks_int.h"

/* A longer trail is given up, and looked at again later. */
#define HOPS_MAX 64
#define ASK_US   500000u

void
st_blockers_add(struct st_blockers *b, const struct st_lock_owner *by)
{
	for (uint32_t i = 0; i < b->n; i++)
		if (st_lock_same_owner(&b->owners[i], by))
			return;
	if (b->n < ST_BLOCKERS_MAX)
		b->owners[b->n++] = *by;
}

static void
local_blockers(
    struct st_node *n, const uint8_t *session, struct st_blockers *out)
{
	const struct st_holder *h = st_holder_find(n, session);

	if (h)
		st_holder_blockers(n, h, out);
	st_lockmgr_blockers(n, session, out);
}

static bool
pick(struct st_node *n, const struct st_blockers *b, struct st_lock_owner *out)
{
	if (b->n)
		*out = b->owners[b->n > 1 ? world_random_below(n->world, b->n)
					  : 0];
	return b->n > 0;
}

void
st_waits_serve(struct st_node *n, struct arena *a, const struct cl_waits_get *m,
    struct cl_waits *out)
{
	struct st_blockers blockers = {.n = 0};
	struct st_lock_owner by;

	*out = (struct cl_waits){.age = 0};
	if (m->session.len == 16)
		local_blockers(n, (const uint8_t *)m->session.p, &blockers);
	if (!pick(n, &blockers, &by))
		return;
	out->session = arena_str(a, str_of(by.session, sizeof by.session));
	out->age = by.age;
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
	struct st_blockers blockers = {.n = 0};

	local_blockers(n, who->session, &blockers);
	LIST_FOREACH(at, &n->links)
	{
		const struct st_link *l = LIST_ENTRY(at, struct st_link, link);
		struct st_reply_msg in;

		if (st_link_alive(n, l->member) &&
		    !st_member_call(n, a, l->member, CL_MSG_WAITS_GET, &m,
			world_mono_us(n->world) + ASK_US, &in) &&
		    in.kind == CL_MSG_WAITS && take_answer(in.msg, next))
			st_blockers_add(&blockers, next);
	}
	return pick(n, &blockers, next);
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
st_deadlock(struct st_node *n, const struct st_lock_owner *who)
{
	const struct st_lock_owner me = *who;
	struct arena *a = arena_new(n->arena, "deadlock");
	struct st_blockers blockers = {.n = 0};
	struct st_lock_owner at = me, next;
	bool circle = false, youngest = true, first;

	local_blockers(n, me.session, &blockers);
	first = pick(n, &blockers, &at);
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
