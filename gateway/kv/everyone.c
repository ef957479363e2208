#include "gateway/kv/everyone.h"

#include "cluster/publication.h"
#include "gateway/worker/latency.h"

#define RETURN_POLL_US 1000u

bool
gw_scope_has_node(const struct cl_catalog *c, cl_scope scope, uint32_t member)
{
	const struct cl_object *o;

	if (scope == CL_SCOPE_ALL)
		return true;
	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t i = 0;
		     cl_scope_of(o->id) & scope && i < p->n_slots; i++)
			if (cl_slot_has(&p->slots[i], member))
				return true;
	}
	return false;
}

/* Returns NULL for a member that has no part in such a request. */
static struct gw_peer *
peer_in(struct gw_worker *w, const struct cl_catalog *c, cl_scope scope,
    const struct cl_object *member)
{
	return member->u.member.witness ||
		       !gw_scope_has_node(c, scope, member->id)
		   ? NULL
		   : gw_peers_member(w->peers, c, member->id);
}

void
gw_everyone_ask(struct gw_everyone *all, struct gw_worker *w, struct arena *a,
    uint16_t kind, const void *msg)
{
	gw_everyone_ask_in(all, w, a, CL_SCOPE_ALL, kind, msg);
}

void
gw_everyone_ask_in(struct gw_everyone *all, struct gw_worker *w,
    struct arena *a, cl_scope scope, uint16_t kind, const void *msg)
{
	struct cl_catalog *c = gw_catalog_retain_now(w->catalog, a);
	const struct cl_object *o;
	uint32_t count = 0;
	size_t at = 0;

	while (cl_each(c, CL_MEMBER, &at))
		count++;
	*all = (struct gw_everyone){.catalog = c,
	    .calls = NEW_N(a, struct gw_call, count + 1),
	    .members = NEW_N(a, uint32_t, count + 1),
	    .begun_us = world_mono_us(w->world)};
	cond_init(&all->wake, w->world);
	for (at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		struct gw_peer *p = peer_in(w, c, scope, o);
		struct gw_call *call = &all->calls[all->n];

		if (!p || (count > 1 && gw_peer_lost(p, kind)))
			continue;
		all->members[all->n++] = o->id;
		*call = (struct gw_call){.arena = a, .wake = &all->wake};
		gw_call_begin(p, call, kind, msg);
	}
}

bool
gw_everyone_await_omitted(const struct gw_everyone *all, struct gw_worker *w,
    cl_scope scope, uint64_t deadline_us)
{
	for (;;) {
		uint64_t now = world_mono_us(w->world);
		const struct cl_object *o;
		bool awaited = false;

		for (size_t at = 0;
		     (o = cl_each(all->catalog, CL_MEMBER, &at));) {
			struct gw_peer *p =
			    cl_ids_have(all->members, all->n, o->id)
				? NULL
				: peer_in(w, all->catalog, scope, o);

			if (p && !gw_peer_lost(p, CL_MSG_PING))
				return true;
			awaited |= p && gw_peer_may_return(p, all->begun_us);
		}
		if (!awaited || now >= deadline_us ||
		    fiber_sleep(w->world, now + RETURN_POLL_US) !=
			WAKE_DEADLINE)
			return false;
	}
}

bool
gw_everyone_wait(struct gw_everyone *all, uint64_t deadline_us)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (all->calls[i].state != GW_CALL_DONE)
			return cond_wait(&all->wake, deadline_us) == WAKE_EVENT;
	return false;
}

void
gw_everyone_end(struct gw_everyone *all)
{
	for (uint32_t i = 0; i < all->n; i++)
		gw_call_abandon(&all->calls[i], NULL);
}

const void *
gw_everyone_reply(const struct gw_everyone *all, uint32_t i, uint16_t kind)
{
	const struct gw_call *c = &all->calls[i];

	return c->state == GW_CALL_DONE && c->result == GW_OK &&
		       c->reply_kind == kind
		   ? c->reply
		   : NULL;
}
