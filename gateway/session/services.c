#include "gateway/session/services.h"

#include "gateway/session/activity.h"
#include "gateway/session/statement_stats.h"

/* A CancelRequest needs no login, so few are relayed at a time, and briefly. */
#define CANCELS_MAX 16u
#define CANCEL_US   3000000u

static void
letter_ev(void *arg, uint16_t kind, const void *msg, struct buf *answer)
{
	struct gw_services *v = arg;

	if (kind == CL_MSG_NOTIFY)
		gw_inbox_receive(v->inbox, msg);
	else if (kind == CL_MSG_SESSIONS_GET)
		gw_activity_serve_list(v, msg, answer);
	else if (kind == CL_MSG_STATEMENTS_GET)
		gw_statement_stats_serve(v->statements, msg, answer);
	else if (kind == CL_MSG_STATEMENTS_RESET)
		gw_statement_stats_serve_reset(v->statements, msg);
	else if (kind == CL_MSG_SESSIONS_TLS_GET)
		gw_activity_serve_tls(v, msg, answer);
	else if (kind == CL_MSG_SIGNAL)
		gw_activity_serve_signal(v, msg);
}

static void
missed_ev(void *arg)
{
	struct gw_services *v = arg;

	gw_inbox_missed(v->inbox);
}

static void
roster_ev(void *arg)
{
	struct gw_services *v = arg;

	gw_inbox_roster(v->inbox, v->relay);
}

struct cancel {
	struct arena *arena;
	struct gw_services *services;
	struct cl_signal signal;
};

static void
cancel_fiber(void *arg)
{
	struct cancel *c = arg;
	struct gw_services *v = c->services;
	struct gw_letter letter = {.kind = CL_MSG_SIGNAL,
	    .msg = &c->signal,
	    .deadline_us = world_mono_us(v->w->world) + CANCEL_US};

	(void)gw_relay_send(v->relay, c->arena, &letter);
	v->n_cancels--;
	arena_free(c->arena);
}

/* A load balancer can send a CancelRequest to any gateway. */
static void
cancel_elsewhere(struct gw_services *v, uint32_t pid, uint32_t secret)
{
	struct arena *a;
	struct cancel *c;

	if (v->n_cancels == CANCELS_MAX || !gw_relay_possible(v->relay))
		return;
	a = arena_new(v->w->world->arena, "cancel request");
	c = NEW(a, struct cancel);
	*c = (struct cancel){a, v, {GW_SIGNAL_REQUEST, pid, secret}};
	v->n_cancels++;
	(void)fiber_spawn(
	    v->w->world, "cancel", FIBER_STACK_GATEWAY, cancel_fiber, c);
}

static void
stop(struct gw_services *v)
{
	gw_outbox_stop(v->outbox);
	gw_relay_stop(v->relay);
}

struct gw_services *
gw_services_of(struct gw_worker *w)
{
	struct gw_services *v = w->services;

	if (v)
		return v;
	v = w->services = NEW(w->world->arena, struct gw_services);
	w->stop_services = stop;
	w->cancel_elsewhere = cancel_elsewhere;
	v->w = w;
	list_init(&v->sessions);
	v->statements = gw_statement_stats_new(w->world);
	v->relay = gw_relay_start(
	    w, &(struct gw_relay_events){letter_ev, missed_ev, roster_ev, v});
	v->inbox = gw_inbox_new(w->world);
	v->outbox = gw_outbox_new(w->world, v->relay);
	return v;
}

void
gw_services_allow_cancels(struct gw_worker *w)
{
	if (!w->stopping && gw_catalog_version(w->catalog) > 0)
		(void)gw_services_of(w);
}
