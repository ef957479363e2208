#include "gateway/worker/renewal.h"

static void
clear_timer(void *arg)
{
	struct gw_renewal *r = arg;

	timer_clear(r->wake.world, &r->timer);
}

void
gw_renewal_init(struct gw_renewal *r, struct world *w, struct arena *a,
    const struct gw_renewal_ops *ops, void *arg)
{
	*r = (struct gw_renewal){.ops = ops, .arg = arg, .arena = a};
	cond_init(&r->wake, w);
	arena_cleanup(a, clear_timer, r);
}

static void
due_ev(void *arg)
{
	gw_renewal_wake(arg);
}

static void
step_fiber(void *arg)
{
	struct gw_renewal *r = arg;
	struct arena *a = arena_new(r->arena, r->ops->name);
	uint64_t next_us;

	while ((next_us = r->ops->step(r->arg, a)) == GW_RENEW_NOW)
		arena_reset(a);
	arena_free(a);
	r->stepping = false;
	r->running = next_us != GW_RENEW_END;
	if (r->running)
		timer_set(r->wake.world, &r->timer, next_us, due_ev, r);
	else if (r->ops->ended)
		r->ops->ended(r->arg);
}

void
gw_renewal_start(struct gw_renewal *r, uint64_t in_us)
{
	struct world *w = r->wake.world;

	if (!r->stepping && !r->timer.heap_at)
		timer_set(w, &r->timer, world_mono_us(w) + in_us, due_ev, r);
}

void
gw_renewal_wake(struct gw_renewal *r)
{
	if (r->stepping) {
		cond_broadcast(&r->wake);
		return;
	}
	clear_timer(r);
	r->running = r->stepping = true;
	(void)fiber_spawn(
	    r->wake.world, r->ops->name, r->ops->stack, step_fiber, r);
}
