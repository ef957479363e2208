/* Replaces the connection of a link whose secrets have changed. The link stays
 * up: a successor opens the new connection, and the former one is closed when
 * its requests have ended (doc/internals/transport.md). */
#include "gateway/worker/peer_renewal.h"

#include "base/mutate.h"
#include "gateway/worker/peer_int.h"

#define KEY_REMOVED "its cluster key was removed"

struct cl_keyring *
gw_peers_keyring(const struct gw_peers *ps)
{
	return ps->router.keyring;
}

/* ---- the former connection ---- */

static void
forget_former(struct gw_link *l)
{
	if (l->former.conn)
		net_close(l->peer->all->world, l->former.conn);
	l->former = (struct gw_former){0};
}

/* Its unanswered requests get an unknown outcome. */
static void
close_former(struct gw_link *l, const char *why)
{
	uint64_t last = l->former.last_request;
	struct gw_call *c;

	forget_former(l);
	while ((c = gw_call_sent_up_to(l, last)))
		gw_call_abandon(c, why);
	if (l->ping_request && l->ping_request <= last)
		gw_link_ask(l);
	gw_link_pump(l);
}

static void
former_frame_ev(void *owner, struct str bytes)
{
	struct gw_link *l = TAKE(struct gw_link, owner, GW_LINK_MAGIC);
	struct gw_peers *all = l->peer->all;
	struct cl_frame f;

	l->former.heard_us = world_watch_us(all->world);
	arena_reset(all->in);
	if (l->former.awaits_pong && !cl_frame_read(all->in, bytes, &f) &&
	    f.request == l->former.last_request) {
		l->former.awaits_pong = false;
		gw_link_pump(l);
	} else {
		gw_link_frame_ev(l, bytes);
	}
}

static void
former_closed_ev(void *owner, const char *why)
{
	struct gw_link *l = TAKE(struct gw_link, owner, GW_LINK_MAGIC);

	l->former.conn = NULL;
	close_former(l, why);
}

static void
review_former(struct gw_link *l)
{
	const struct gw_peers *all = l->peer->all;
	const struct gw_former *f = &l->former;

	if (cl_credentials_revoked(&f->credentials, all->router.keyring))
		close_former(l, KEY_REMOVED);
	else if (!f->awaits_pong && !gw_call_sent_up_to(l, f->last_request))
		close_former(l, "the connection was replaced");
	else if (f->awaits_pong && world_watch_us(all->world) - f->heard_us >=
				       all->conf.silence_us)
		close_former(l, "accepts requests but does not answer");
}

/* ---- the next connection ---- */

void
gw_link_renewed(struct gw_link *l)
{
	static const struct net_events events = {
	    .frame = former_frame_ev, .closed = former_closed_ev};
	struct world *w = l->peer->all->world;

	ASSERT(!l->former.conn);
	l->former = (struct gw_former){.credentials = l->credentials,
	    .last_request = ++l->next_request,
	    .awaits_pong = true,
	    .heard_us = world_watch_us(w)};
	gw_link_send(l, CL_MSG_PING, l->former.last_request,
	    &(struct cl_ping){world_mono_us(w)});
	l->former.conn = gw_link_take_connection(l);
	net_adopt(w, l->former.conn, &events, l);
	if (mutate("former_connection_cut"))
		close_former(l, "the connection was replaced");
}

static void
renew_if_due(struct gw_link *l)
{
	struct gw_peers *all = l->peer->all;

	if ((l->successor && l->successor->state != GW_LINK_IDLE) ||
	    !cl_renewal_begin(&l->renewal, &l->credentials, all->router.keyring,
		world_mono_us(all->world)))
		return;
	if (!l->successor) {
		l->successor = NEW(all->arena, struct gw_link);
		gw_link_init(l->successor, l->peer);
		l->successor->renews = l;
	}
	gw_link_want(l->successor);
}

void
gw_link_review(struct gw_link *l)
{
	if (l->state != GW_LINK_UP)
		return;
	if (l->former.conn)
		review_former(l);
	if (cl_credentials_revoked(
		&l->credentials, l->peer->all->router.keyring))
		gw_link_break(l, KEY_REMOVED);
	else if (!l->former.conn)
		renew_if_due(l);
}

void
gw_link_end_renewal(struct gw_link *l)
{
	forget_former(l);
	if (l->successor)
		gw_link_close(l->successor, "its link is down");
}
