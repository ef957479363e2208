#include "gateway/stats/counters.h"

#include "gateway/relay/relay.h"

#define INTERVAL_US 5000000u
#define FINISH_US   1000000u
#define AWAIT_US    3000000u
#define POLL_US     500u /* at first; it doubles */
#define POLL_MAX_US 100000u
#define TALLIES_MAX 8192u /* this many trigger a flush */

struct gw_counters {
	struct gw_worker *worker;
	struct gw_tally_set pending;
	struct fiber *fiber; /* NULL: there is nothing to flush */
	struct cond wake;
	uint64_t begun, stored, wanted; /* numbers of flushes */
	bool stopped;
	void (*done)(struct gw_worker *w);
	struct timer finish;
};

struct cl_tally *
gw_tally_set_at(struct gw_tally_set *set, struct arena *parent, uint32_t id)
{
	if (!set->arena) {
		set->arena = arena_new(parent, "counters");
		set->map = map_new(set->arena);
	}
	return gw_tally_at(set->arena, set->map, id);
}

void
gw_tally_set_move(struct gw_tally_set *to, struct arena *parent,
    struct gw_tally_set from, const struct cl_catalog *c)
{
	struct str key;
	void *tally;

	for (size_t at = 0; map_next(from.map, &at, &key, &tally);) {
		uint32_t id;

		memcpy(&id, key.p, sizeof id);
		if (cl_tally_has_object(c, id))
			cl_tally_add(gw_tally_set_at(to, parent, id), tally);
	}
	arena_free(from.arena);
}

/* ---- flushing ---- */

static void
finish_ev(void *arg)
{
	struct gw_counters *c = arg;
	void (*done)(struct gw_worker *) = c->done;

	timer_clear(c->worker->world, &c->finish);
	c->done = NULL;
	if (done)
		done(c->worker);
}

/* Counts that no node took wait for the next flush. */
static void
flush(struct gw_counters *c)
{
	struct gw_tally_set taken = c->pending;
	struct gw_worker *w = c->worker;

	c->pending = (struct gw_tally_set){0};
	c->begun++;
	if (gw_level(w) < CL_FEATURE_COUNTERS ||
	    gw_tallies_run(w, GW_TALLY_ADD, taken.map) || c->stopped) {
		c->stored = c->begun;
		arena_free(taken.arena);
		return;
	}
	gw_tally_set_move(
	    &c->pending, w->world->arena, taken, gw_catalog_now(w->catalog));
}

static void
flush_fiber(void *arg)
{
	struct gw_counters *c = arg;

	while (c->pending.arena && !c->stopped) {
		uint64_t due = world_mono_us(c->worker->world) + INTERVAL_US;

		while (c->wanted <= c->begun &&
		       cond_wait(&c->wake, due) == WAKE_EVENT)
			continue;
		if (c->stopped)
			break;
		flush(c);
		if (c->wanted <= c->begun)
			finish_ev(c);
	}
	c->stored = c->begun;
	c->fiber = NULL;
}

/* Returns the number of the flush that covers all counts so far. */
static uint64_t
hurry(struct gw_counters *c)
{
	c->wanted = c->begun + (c->pending.arena != NULL);
	cond_signal(&c->wake);
	return c->wanted;
}

struct gw_counters *
gw_counters_start(struct gw_worker *w)
{
	struct gw_counters *c = NEW(w->world->arena, struct gw_counters);

	c->worker = w;
	cond_init(&c->wake, w->world);
	return c;
}

void
gw_counters_stop(struct gw_counters *c)
{
	c->stopped = true;
	c->done = NULL;
	timer_clear(c->worker->world, &c->finish);
	if (c->fiber)
		fiber_cancel(c->fiber);
}

struct cl_tally *
gw_counters_at(struct gw_counters *c, uint32_t id)
{
	struct world *world = c->worker->world;
	struct cl_tally *t = gw_tally_set_at(&c->pending, world->arena, id);

	if (!c->fiber && !c->stopped)
		c->fiber = fiber_spawn(
		    world, "counters", FIBER_STACK_GATEWAY, flush_fiber, c);
	if (map_count(c->pending.map) >= TALLIES_MAX && c->stored == c->begun)
		(void)hurry(c);
	return t;
}

void
gw_counters_finish(struct gw_counters *c, void (*done)(struct gw_worker *w))
{
	struct world *world = c->worker->world;

	if (c->done)
		return;
	c->done = done;
	if (hurry(c) <= c->stored)
		finish_ev(c);
	else
		timer_set(world, &c->finish, world_mono_us(world) + FINISH_US,
		    finish_ev, c);
}

/* ---- on behalf of a reader ---- */

void
gw_counters_serve(struct gw_counters *c, const struct cl_counters_flush *m,
    struct buf *answer)
{
	struct cl_counters_flush awaited = {m->number ? m->number : hurry(c)};

	if (c->stored < awaited.number)
		cl_msg_encode(answer, CL_MSG_COUNTERS_FLUSH, &awaited);
}

static bool
await_worker(struct gw_worker *w, struct arena *a, struct gw_letter letter,
    const struct cl_relay_answer *answer)
{
	void *awaited;

	if (cl_msg_decode(a, CL_MSG_COUNTERS_FLUSH, answer->body, &awaited))
		return false;
	letter.to = answer->id;
	letter.msg = awaited;
	for (uint64_t pause = POLL_US;;
	     pause += pause < POLL_MAX_US ? pause : 0) {
		const struct cl_relay_sent *sent =
		    gw_relay_send(w->relay, a, &letter);
		uint64_t until = world_mono_us(w->world) + pause;

		if (!sent || !sent->n_answers)
			return sent != NULL;
		if (until >= letter.deadline_us ||
		    fiber_sleep(w->world, until) == WAKE_CANCEL)
			return false;
	}
}

bool
gw_counters_flush_all(struct gw_worker *w, struct arena *a, uint64_t end_us)
{
	uint64_t until = world_mono_us(w->world) + AWAIT_US;
	struct gw_letter letter = {.kind = CL_MSG_COUNTERS_FLUSH,
	    .msg = &(struct cl_counters_flush){0},
	    .deadline_us = until < end_us ? until : end_us};
	const struct cl_relay_sent *sent = gw_relay_send(w->relay, a, &letter);

	for (uint32_t i = 0; sent && i < sent->n_answers; i++)
		if (!await_worker(w, a, letter, &sent->answers[i]))
			return false;
	return sent != NULL;
}
