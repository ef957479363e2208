/* Reports the uses of relations, and the waits for them, as rows of pg_locks.
 */
#include "gateway/lock/uses_int.h"

void
gw_uses_show_waits(
    struct gw_uses *u, const struct cl_lock_info *waits, uint32_t n)
{
	u->waits = waits;
	u->n_waits = n;
	u->waits_since_us = world_mono_us(u->worker->world);
	u->ops->wait_type = n ? "Lock" : NULL;
	u->ops->wait_event = n ? "relation" : NULL;
}

struct page {
	struct arena *arena;
	struct cl_lock_list list;
	uint32_t skip, cap;
	size_t blocker_bytes;
};

static void
add_lock(struct page *p, const struct gw_uses *u, struct cl_lock_info l)
{
	if (p->skip) {
		p->skip--;
		return;
	}
	p->list.more = p->list.n_locks == CL_OBJECTS_MAX ||
		       p->blocker_bytes > CL_RELAY_BODY_MAX / 2;
	if (p->list.more)
		return;
	l.pid = pid_of(u);
	l.kind = CL_LOCK_ON_TABLE;
	if (!l.granted)
		l.waited_us =
		    world_mono_us(u->worker->world) - u->waits_since_us;
	p->blocker_bytes += l.blockers.len;
	p->list.locks = arena_more(
	    p->arena, p->list.locks, p->list.n_locks, &p->cap, sizeof l);
	p->list.locks[p->list.n_locks++] = l;
}

static void
add_uses(struct page *p, const struct gw_uses *u)
{
	for (uint32_t i = 0; i < u->n; i++) {
		struct cl_lock_info l = {.id = u->items[i].oid, .granted = 1};

		l.mode = CL_ACCESS_SHARE;
		if (u->items[i].read.first_portal)
			add_lock(p, u, l);
		l.mode = u->items[i].change.first_portal ? CL_ROW_EXCLUSIVE
							 : CL_ROW_SHARE_MODE;
		if (u->items[i].write.first_portal)
			add_lock(p, u, l);
	}
}

void
gw_uses_serve_list(
    struct gw_worker *w, const struct cl_uses_get *m, struct buf *answer)
{
	struct page p = {.arena = answer->arena, .skip = m->skip};

	if (!w->uses)
		return;
	LIST_FOREACH(at, &w->uses->sessions)
	{
		const struct gw_uses *u = LIST_ENTRY(at, struct gw_uses, link);

		for (uint32_t i = 0; i < u->n_waits; i++)
			if (u->waits[i].blockers.len)
				add_lock(&p, u, u->waits[i]);
		if (!m->only_waits)
			add_uses(&p, u);
	}
	if (p.list.n_locks)
		cl_msg_encode(answer, CL_MSG_LOCK_LIST, &p.list);
}
