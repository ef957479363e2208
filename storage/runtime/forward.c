#include "storage/runtime/forward.h"

#include "storage/runtime/callback.h"

#define CONNECT_US 600000u

static void
pass(struct st_forward *f, struct net_conn *from, struct net_conn *to,
    struct str frame)
{
	net_send(f->world, to, frame);
	if (net_backlog(f->world, to) > NET_BACKLOG_HIGH)
		net_pause(f->world, from, true);
}

/* The connection's own limit ends the handshake. */
static void
securing_ev(void *owner)
{
	struct st_forward *f = owner;

	f->until_us = WORLD_FOREVER;
	cond_broadcast(&f->changed);
}

static void
opened_ev(void *owner)
{
	struct st_forward *f = owner;

	f->open = true;
	cond_broadcast(&f->changed);
}

static void
frame_ev(void *owner, struct str frame)
{
	struct st_forward *f = owner;

	pass(f, f->target, f->caller, frame);
}

static void
closed_ev(void *owner, const char *why)
{
	struct st_forward *f = owner;

	(void)why;
	f->target = NULL;
	cond_broadcast(&f->changed);
	if (f->open)
		f->ended(f->arg);
}

static void
drained_ev(void *owner)
{
	struct st_forward *f = owner;

	net_pause(f->world, f->caller, false);
}

static const struct net_events events = {
    opened_ev, frame_ev, closed_ev, drained_ev, securing_ev};

struct err *
st_forward_take(
    struct st_forward *f, struct arena *a, struct st_node *n, struct str addr)
{
	cond_init(&f->changed, f->world);
	if (!st_callback_await(n, addr, world_mono_us(f->world) + CONNECT_US) ||
	    !f->caller)
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "node %.*s does not call back", STR_FMT(addr));
	f->target = st_callback_take(n, addr, &events, f);
	f->open = true;
	return NULL;
}

struct err *
st_forward_open(
    struct st_forward *f, struct arena *a, struct str addr, bool *unreachable)
{
	f->until_us = world_mono_us(f->world) + CONNECT_US;
	cond_init(&f->changed, f->world);
	TRY(net_connect(
	    f->world, a, arena_cstr(a, addr), &events, f, &f->target));
	while (f->target && !f->open &&
	       cond_wait(&f->changed, f->until_us) == WAKE_EVENT)
		continue;
	if (f->target && f->open)
		return NULL;
	*unreachable = f->caller != NULL;
	st_forward_close(f);
	return ERR(a, ERRCODE_CONNECTION_FAILURE,
	    "could not connect to node %.*s", STR_FMT(addr));
}

void
st_forward_frame(struct st_forward *f, struct str frame)
{
	if (f->target && f->open)
		pass(f, f->caller, f->target, frame);
	else
		f->ended(f->arg);
}

void
st_forward_drained(struct st_forward *f)
{
	if (f->target)
		net_pause(f->world, f->target, false);
}

void
st_forward_close(struct st_forward *f)
{
	if (f->target)
		net_close(f->world, f->target);
	f->target = f->caller = NULL;
	cond_broadcast(&f->changed);
}
