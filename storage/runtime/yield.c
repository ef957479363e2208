#include "storage/runtime/yield.h"

#include "base/order.h"
#include "storage/state/entry.h"

/* The load of clients, from 0 to FULL. At FULL, a step and its pause take
 * conf.yield_divisor times as long as the step. */
#define FULL 1000u
/* The load rises between these rates of requests per second, and between these
 * shares of the time that requests take. Clients that long work has slowed down
 * send few requests, but wait for them. */
#define IDLE_RATE 25u
#define FULL_RATE 100u
#define IDLE_WAIT 100u /* of 1,000 */
#define FULL_WAIT 400u
/* It is measured over at least this time, and takes FADE_US to fall to 0. */
#define WINDOW_US 200000u
#define FADE_US   3000000u
/* Shorter pauses are saved up, so that short work has none. */
#define PAUSE_MIN_US 50000u
/* A longer step has mostly waited, as for a leader or a file store. */
#define STEP_MAX_US 250000u
/* A follower cannot tell whose entries it gets. Those of long work are larger.
 */
#define APPEND_MAX 8192u

struct st_yield {
	uint64_t requests, waited_us; /* since window_us */
	uint64_t window_us;
	uint64_t arrivals; /* of requests, for st_yield_listen */
	uint64_t load;     /* at window_us */
	uint32_t steps;    /* that are running */
	uint64_t ended_us; /* when the last step or pause ends */
	uint64_t owed_us, free_us;
};

/* Whether it has entries, and no bulk work among them. */
static bool
is_small_append(const struct st_request *r, const struct cl_append *m)
{
	size_t bytes = r->frame.body.len;

	for (uint32_t i = 0; i < m->n_entries && bytes <= APPEND_MAX; i++)
		bytes += st_entry_size(m->entries[i].bytes) -
			 m->entries[i].bytes.len;
	return m->n_entries && bytes <= APPEND_MAX;
}

static bool
is_from_client(const struct st_request *r, const void *msg)
{
	switch (r->frame.kind) {
	case CL_MSG_APPEND:
		return is_small_append(r, msg);
	case CL_MSG_PROPOSE:
	case CL_MSG_COMMIT:
	case CL_MSG_CHANGE_ROW:
	case CL_MSG_LOCK_ALL:
	case CL_MSG_READ:
	case CL_MSG_SCAN:
	case CL_MSG_SCAN_MORE:
	case CL_MSG_SCAN_INDEX:
	case CL_MSG_SCAN_AMONG:
	case CL_MSG_SCAN_PLAN:
	case CL_MSG_SCAN_TERMS:
		return !st_request_member(r);
	default:
		return false;
	}
}

/* Requests from before the work began, such as the load of the table that it is
 * for, say nothing. */
static bool
is_active(const struct st_yield *y, uint64_t now)
{
	return y->steps || now <= y->ended_us + STEP_MAX_US;
}

struct err *
st_yield_serve(struct st_request *r, void *msg,
    struct err *(*serve)(struct st_request *r, void *msg))
{
	struct st_yield *y = r->node->yield;
	uint64_t begun_us;
	struct err *e;

	if (!y || !is_from_client(r, msg) ||
	    !is_active(y, begun_us = world_mono_us(r->node->world)))
		return serve(r, msg);
	y->requests++;
	y->arrivals++;
	e = serve(r, msg);
	y->waited_us += world_mono_us(r->node->world) - begun_us;
	return e;
}

static uint64_t
scaled(uint64_t value, uint64_t idle, uint64_t full)
{
	return value <= idle   ? 0
	       : value >= full ? FULL
			       : (value - idle) * FULL / (full - idle);
}

static uint64_t
load_at(const struct st_yield *y, uint64_t now)
{
	uint64_t span_us = u64_max(now - y->window_us, WINDOW_US);
	uint64_t faded = (now - y->window_us) * FULL / FADE_US;

	return u64_max(y->load > faded ? y->load - faded : 0,
	    u64_max(
		scaled(y->requests * 1000000 / span_us, IDLE_RATE, FULL_RATE),
		scaled(y->waited_us * 1000 / span_us, IDLE_WAIT, FULL_WAIT)));
}

static struct st_yield *
activate(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);
	struct st_yield *y = n->yield;

	if (!y)
		y = n->yield = NEW(n->arena, struct st_yield);
	if (!is_active(y, now))
		*y = (struct st_yield){.window_us = now};
	return y;
}

uint64_t
st_yield_listen(struct st_node *n, uint64_t us)
{
	struct st_yield *y = activate(n);
	uint64_t before = y->arrivals;

	y->steps++;
	st_rest_until(n, world_mono_us(n->world) + us);
	y->steps--;
	return y->arrivals - before;
}

uint64_t
st_yield_begin(struct st_node *n)
{
	struct st_yield *y = activate(n);

	if (world_mono_us(n->world) < y->free_us)
		st_rest_until(n, y->free_us);
	y->steps++;
	return world_mono_us(n->world);
}

void
st_yield_end(struct st_node *n, uint64_t begun_us)
{
	uint64_t now = world_mono_us(n->world), step_us = now - begun_us;
	struct st_yield *y = n->yield;
	uint64_t load = load_at(y, now);

	y->steps--;
	if (now - y->window_us >= WINDOW_US) {
		y->load = load;
		y->requests = y->waited_us = 0;
		y->window_us = now;
	}
	y->owed_us += (step_us < STEP_MAX_US ? step_us : STEP_MAX_US) *
		      (n->conf.yield_divisor - 1) * load / FULL;
	if (y->owed_us >= PAUSE_MIN_US) {
		y->free_us = u64_max(y->free_us, now) + y->owed_us;
		y->owed_us = 0;
	}
	y->ended_us = u64_max(y->free_us, now);
}

bool
st_yield_is_wanted(const struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);

	return n->yield && is_active(n->yield, now) &&
	       load_at(n->yield, now) > 0;
}
