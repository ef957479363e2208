#include "gateway/sequence/forecast.h"

#include "gateway/worker/worker.h"

#include <pthread.h>

#define SLOTS 251u
/* A wrong prediction costs two round trips, and a right one saves one. So each
 * miss suspends predictions until so many more draws would have been hits. */
#define MISS_PENALTY 8u
#define PENALTY_MAX  32u
/* A forecast is unreliable after a miss, or a draw with BUSY_DRAWS others in
 * flight, until so many draws in a row have been hits. */
#define RELIABLE_RUN 32u
#define BUSY_DRAWS   3u

/* The arithmetic is unsigned, because it may wrap around. */
struct forecast {
	uint32_t sequence;
	uint32_t penalty;
	uint64_t increment; /* 0 until a draw has succeeded */
	uint64_t next;      /* after the draws in flight */
	uint32_t in_flight;
	uint32_t suspended; /* hits that are missing for RELIABLE_RUN */
};

struct gw_forecasts {
	pthread_mutex_t lock;
	struct forecast slots[SLOTS];
};

static void
destroy_lock(void *lock)
{
	pthread_mutex_destroy(lock);
}

struct gw_forecasts *
gw_forecasts_new(struct arena *a)
{
	struct gw_forecasts *all = NEW(a, struct gw_forecasts);

	pthread_mutex_init(&all->lock, NULL);
	arena_cleanup(a, destroy_lock, &all->lock);
	return all;
}

/* A sequence evicts the one that shares its slot. */
static struct forecast *
lock_forecast(struct gw_worker *w, uint32_t sequence)
{
	struct forecast *f;

	if (!w->forecasts)
		w->forecasts = gw_forecasts_new(w->world->arena);
	pthread_mutex_lock(&w->forecasts->lock);
	f = &w->forecasts->slots[sequence % SLOTS];
	if (f->sequence != sequence)
		*f = (struct forecast){.sequence = sequence};
	return f;
}

bool
gw_forecast_next(struct gw_worker *w, uint32_t sequence, int64_t *out)
{
	struct forecast f = *lock_forecast(w, sequence);

	pthread_mutex_unlock(&w->forecasts->lock);
	*out = (int64_t)f.next;
	return f.increment && !f.penalty;
}

bool
gw_forecast_reliable(struct gw_worker *w, uint32_t sequence, int64_t *out)
{
	struct forecast f = *lock_forecast(w, sequence);

	pthread_mutex_unlock(&w->forecasts->lock);
	*out = (int64_t)f.next;
	return f.increment && !f.suspended;
}

void
gw_forecast_suspend(struct gw_worker *w, uint32_t sequence)
{
	lock_forecast(w, sequence)->suspended = RELIABLE_RUN;
	pthread_mutex_unlock(&w->forecasts->lock);
}

bool
gw_forecast_is_idle(struct gw_worker *w, uint32_t sequence)
{
	bool idle = !lock_forecast(w, sequence)->in_flight;

	pthread_mutex_unlock(&w->forecasts->lock);
	return idle;
}

int64_t
gw_forecast_begin(struct gw_worker *w, uint32_t sequence, uint64_t want)
{
	struct forecast *f = lock_forecast(w, sequence);
	int64_t expected = (int64_t)f->next;

	f->next += want * f->increment;
	if (f->in_flight++ >= BUSY_DRAWS)
		f->suspended = RELIABLE_RUN;
	pthread_mutex_unlock(&w->forecasts->lock);
	return expected;
}

void
gw_forecast_end(struct gw_worker *w, uint32_t sequence, int64_t expected,
    const struct gw_draw *got)
{
	struct forecast *f = lock_forecast(w, sequence);
	bool hit = got && f->increment == (uint64_t)got->increment &&
		   got->first == expected;

	f->in_flight -= f->in_flight > 0;
	if (hit)
		f->penalty -= f->penalty > 0;
	else if (f->increment && f->penalty < PENALTY_MAX)
		f->penalty += MISS_PENALTY;
	if (hit && f->in_flight < BUSY_DRAWS)
		f->suspended -= f->suspended > 0;
	else if (f->increment)
		f->suspended = RELIABLE_RUN;
	/* With draws in flight, two workers may only have overtaken each other.
	 */
	if (got && !hit && !f->in_flight) {
		f->increment = (uint64_t)got->increment;
		f->next = (uint64_t)got->last + f->increment;
	}
	pthread_mutex_unlock(&w->forecasts->lock);
}
