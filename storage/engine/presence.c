#include "storage/engine/presence.h"

#include "base/err.h"
#include "base/mutate.h"

void
st_presence_init(struct st_presence *p)
{
	pthread_mutex_init(&p->lock, NULL);
}

uint64_t
st_presence_epoch(const struct st_presence *p)
{
	return atomic_load(&p->epoch);
}

void
st_presence_found(struct st_presence *p, bool any)
{
	uint64_t unknown = ST_PRESENCE_UNKNOWN;

	atomic_compare_exchange_strong(&p->epoch, &unknown,
	    any ? ST_PRESENCE_EMPTY - 1 : ST_PRESENCE_EMPTY);
}

bool
st_presence_is_visible(const struct st_presence *p, uint64_t epoch)
{
	return epoch % 2 || epoch != st_presence_epoch(p);
}

bool
st_presence_is_used(const struct st_presence *p)
{
	return st_presence_epoch(p) % 2;
}

void
st_presence_join(struct st_presence *p)
{
	pthread_mutex_lock(&p->lock);
	ASSERT(st_presence_epoch(p) != ST_PRESENCE_UNKNOWN);
	atomic_fetch_or(&p->epoch, 1);
	p->writers++;
	p->undisturbed &= mutate("buffer_hidden_early");
	pthread_mutex_unlock(&p->lock);
}

void
st_presence_leave(struct st_presence *p)
{
	pthread_mutex_lock(&p->lock);
	p->writers--;
	pthread_mutex_unlock(&p->lock);
}

void
st_presence_begin_pass(struct st_presence *p)
{
	pthread_mutex_lock(&p->lock);
	p->undisturbed = !p->writers;
	pthread_mutex_unlock(&p->lock);
}

void
st_presence_end_pass(struct st_presence *p)
{
	pthread_mutex_lock(&p->lock);
	if (p->undisturbed && st_presence_is_used(p))
		atomic_fetch_add(&p->epoch, 1);
	pthread_mutex_unlock(&p->lock);
}
