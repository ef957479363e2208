/* Writers may use any gateway, so the nodes are asked. A probe is always in
 * flight, and the backup never waits for it. If it finds a newer write than the
 * previous one, the work between the two has competed with a writer. A page
 * takes milliseconds, so a few writes a second hardly slow the backup. */
#include "gateway/backup/pace.h"

#include "base/fiber.h"

/* The pause for each unit of time in which the backup competed with writers. */
#define PAUSE_FACTOR 4u
/* Shorter pauses are saved up. */
#define PAUSE_MIN_US 50000u
/* A long period was mostly spent waiting, as for a leader or a slow disk. */
#define PAUSE_MAX_US 250000u
/* After this, a probe does without the nodes that have not answered. */
#define PROBE_US 20000u

static void
send_probe(struct gw_pace *p)
{
	static const struct cl_newest_get get;

	gw_everyone_ask(
	    &p->probe, p->stmt->worker, p->arena, CL_MSG_NEWEST_GET, &get);
	p->since_us = p->probe.begun_us;
}

static bool
is_answered(const struct gw_everyone *probe)
{
	for (uint32_t i = 0; i < probe->n; i++)
		if (probe->calls[i].state != GW_CALL_DONE)
			return false;
	return true;
}

/* Ends the probe, and returns whether it has found a new write. */
static bool
read_probe(struct gw_pace *p)
{
	cl_stamp before = p->newest;

	gw_everyone_end(&p->probe);
	for (uint32_t i = 0; i < p->probe.n; i++) {
		const struct cl_newest *in =
		    gw_everyone_reply(&p->probe, i, CL_MSG_NEWEST);

		if (in && in->stamp > p->newest)
			p->newest = in->stamp;
	}
	arena_reset(p->arena);
	return before && p->newest > before;
}

void
gw_pace_begin(struct gw_pace *p, struct gw_stmt *s, struct arena *a)
{
	*p = (struct gw_pace){.stmt = s, .arena = arena_new(a, "probe")};
	send_probe(p);
}

struct err *
gw_pace_step(struct gw_pace *p, struct arena *a)
{
	struct world *w = p->stmt->worker->world;
	uint64_t now = world_mono_us(w), worked = now - p->since_us;

	if (worked < PROBE_US && !is_answered(&p->probe))
		return NULL;
	if (read_probe(p))
		p->owed_us += PAUSE_FACTOR * worked;
	if (p->owed_us >= PAUSE_MIN_US) {
		(void)fiber_sleep(
		    w, now + (p->owed_us < PAUSE_MAX_US ? p->owed_us
							: PAUSE_MAX_US));
		p->owed_us = 0;
	}
	send_probe(p);
	return gw_stmt_breathe(p->stmt, a);
}

void
gw_pace_end(struct gw_pace *p)
{
	gw_everyone_end(&p->probe);
}
