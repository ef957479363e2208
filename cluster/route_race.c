#include "cluster/route_race.h"

/* A leg sends at most one probe in each tick. TCP repeats a lost packet only
 * after eight ticks or more. */
#define TICK_US     25000u
#define TICKS       80u
#define START_TICKS 24u
#define REPLIES_MIN 4u
/* The first of so many probes is large, which reveals a wrong MTU. */
#define LARGE_EVERY 16u

static void
close_leg(struct cl_race_leg *l)
{
	if (l->conn)
		net_close(l->dial.router->world, l->conn);
	l->conn = NULL;
}

static void
leg_opened_ev(void *owner)
{
	static const struct cl_probe empty;
	struct cl_race_leg *l = owner;

	l->arrived = l->dial.state == CL_DIAL_THROUGH;
	if (l->arrived)
		cl_dial_ask(&l->dial, l->dial.router, CL_MSG_PROBE, &empty);
	cl_dial_opened(&l->dial, l->conn);
}

static void
leg_frame_ev(void *owner, struct str bytes)
{
	struct cl_race_leg *l = owner;
	struct arena *a = arena_new(l->dial.router->arena, "race");

	if (l->dial.state == CL_DIAL_THROUGH)
		l->replies = l->sent;
	else if (cl_dial_frame(&l->dial, a, l->conn, bytes))
		close_leg(l);
	else if (l->dial.state == CL_DIAL_THROUGH && !l->arrived)
		leg_opened_ev(l);
	arena_free(a);
}

static void
leg_closed_ev(void *owner, const char *why)
{
	struct cl_race_leg *l = owner;

	(void)why;
	l->conn = NULL;
}

static void
open_leg(const struct cl_race *r, struct cl_race_leg *l, uint32_t via)
{
	static const struct net_events events = {.opened = leg_opened_ev,
	    .frame = leg_frame_ev,
	    .closed = leg_closed_ev};
	struct arena *a = arena_new(r->router->arena, "race");

	*l = (struct cl_race_leg){.shortest = TICKS};
	if (net_connect(r->router->world, a,
		cl_dial_via(&l->dial, r->router, a, r->target, via), &events, l,
		&l->conn))
		l->conn = NULL;
	arena_free(a);
}

static void
advance_leg(struct cl_race_leg *l)
{
	static const char zeros[CL_PROBE_BYTES];
	struct cl_probe m = {
	    str_of(zeros, l->sent % LARGE_EVERY ? 0 : sizeof zeros)};

	if (!l->conn || !l->arrived || l->dial.state != CL_DIAL_THROUGH)
		return;
	l->ticks++;
	l->waited++;
	if (l->replies < l->sent)
		return;
	if (l->sent && l->waited < l->shortest)
		l->shortest = l->waited;
	l->waited = 0;
	l->sent++;
	cl_dial_send(&l->dial, l->conn, CL_MSG_PROBE, &m);
}

/* Whether the leg has lost at most a quarter of its time to late replies. A
 * round trip of several ticks may vary by one. */
static bool
is_steady(const struct cl_race_leg *l)
{
	uint32_t usual = l->shortest + (l->shortest > 1);

	return l->conn && l->replies >= REPLIES_MIN &&
	       4 * l->sent * usual >= 3 * l->ticks;
}

static enum cl_race_result
result_of(const struct cl_race *r)
{
	uint32_t direct = r->direct.replies, detour = r->detour.replies;

	if (!r->direct.conn)
		return CL_RACE_UNDECIDED;
	if (direct && 8 * direct >= 7 * detour)
		return CL_RACE_DIRECT;
	return is_steady(&r->detour) && detour >= 2 * direct
		   ? CL_RACE_DETOUR
		   : CL_RACE_UNDECIDED;
}

static bool
is_over(const struct cl_race *r)
{
	if (r->ticks == TICKS || !r->direct.conn)
		return true;
	return !r->thorough &&
	       (!r->detour.conn ||
		   (r->ticks >= START_TICKS && is_steady(&r->direct) &&
		       result_of(r) == CL_RACE_DIRECT));
}

static void
tick_ev(void *arg)
{
	struct cl_race *r = arg;
	struct world *w = r->router->world;

	ASSERT(r->running);
	if (is_over(r)) {
		enum cl_race_result result = result_of(r);

		cl_race_cancel(r);
		r->ended(r->arg, result);
		return;
	}
	r->ticks++;
	advance_leg(&r->direct);
	advance_leg(&r->detour);
	timer_set(w, &r->timer, world_mono_us(w) + TICK_US, tick_ev, r);
}

void
cl_race_begin(struct cl_race *r)
{
	struct world *w = r->router->world;

	ASSERT(!r->running && r->via);
	r->running = true;
	r->ticks = 0;
	open_leg(r, &r->direct, 0);
	open_leg(r, &r->detour, r->via);
	timer_set(w, &r->timer, world_mono_us(w) + TICK_US, tick_ev, r);
}

void
cl_race_cancel(struct cl_race *r)
{
	if (!r->running)
		return;
	r->running = false;
	timer_clear(r->router->world, &r->timer);
	close_leg(&r->direct);
	close_leg(&r->detour);
}
