#include "storage/runtime/yield.h"

/* The pause is up to so many times as long as the step. It grows between these
 * two rates of requests per second. */
#define FACTOR_MAX 9u
#define IDLE_RATE  25u
#define FULL_RATE  100u
/* Shorter pauses are saved up, so that short work has none. */
#define PAUSE_MIN_US 50000u
/* A longer step has mostly waited, as for a leader or a file store. */
#define STEP_MAX_US 250000u
/* The rate is measured over this time, or over the step if that is longer. */
#define WINDOW_US 200000u
/* A follower cannot tell whose entries it gets. Those of long work are larger.
 */
#define APPEND_MAX 8192u

struct st_yield {
	uint64_t requests;
	uint64_t window_us; /* when `requests` was 0 */
	uint64_t rate; /* in the previous window, or in this one if higher */
	uint64_t active_us; /* when a step last began or ended */
	uint64_t owed_us, free_us;
};

void
st_yield_count(const struct st_request *r, const void *msg)
{
	struct st_yield *y = r->node->yield;

	if (!y)
		return;
	switch (r->frame.kind) {
	case CL_MSG_APPEND:
		y->requests += ((const struct cl_append *)msg)->n_entries &&
			       r->frame.body.len <= APPEND_MAX;
		break;
	case CL_MSG_PROPOSE:
	case CL_MSG_COMMIT:
	case CL_MSG_CHANGE_ROW:
	case CL_MSG_LOCK:
	case CL_MSG_LOCK_ALL:
	case CL_MSG_READ:
	case CL_MSG_SCAN:
	case CL_MSG_SCAN_MORE:
	case CL_MSG_SCAN_INDEX:
	case CL_MSG_SCAN_AMONG:
	case CL_MSG_SCAN_PLAN:
	case CL_MSG_SCAN_TERMS:
		y->requests += !st_request_member(r);
		break;
	default:
		break;
	}
}

uint64_t
st_yield_begin(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);
	struct st_yield *y = n->yield;

	if (!y)
		y = n->yield = NEW(n->arena, struct st_yield);
	/* Requests from before the work began, such as the load of the table
	 * that it is for, say nothing. */
	if (now > y->active_us + STEP_MAX_US && now > y->free_us + STEP_MAX_US)
		*y = (struct st_yield){.window_us = now};
	y->active_us = now;
	if (now < y->free_us)
		st_rest_until(n, y->free_us);
	return y->active_us = world_mono_us(n->world);
}

void
st_yield_end(struct st_node *n, uint64_t begun_us)
{
	uint64_t now = world_mono_us(n->world), step_us = now - begun_us;
	struct st_yield *y = n->yield;
	uint64_t window_us = now - y->window_us;
	uint64_t rate = y->requests * 1000000 /
			(window_us > WINDOW_US ? window_us : WINDOW_US);

	if (window_us >= WINDOW_US) {
		y->rate = rate;
		y->requests = 0;
		y->window_us = now;
	}
	if (rate > y->rate)
		y->rate = rate;
	rate = y->rate < FULL_RATE ? y->rate : FULL_RATE;
	y->active_us = now;
	y->owed_us += (step_us < STEP_MAX_US ? step_us : STEP_MAX_US) *
		      FACTOR_MAX * (rate > IDLE_RATE ? rate - IDLE_RATE : 0) /
		      (FULL_RATE - IDLE_RATE);
	if (y->owed_us < PAUSE_MIN_US)
		return;
	y->free_us = (y->free_us > now ? y->free_us : now) + y->owed_us;
	y->owed_us = 0;
}

bool
st_yield_is_wanted(const struct st_node *n)
{
	return n->yield && n->yield->rate > IDLE_RATE;
}
