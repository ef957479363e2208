/* The clock of guard_poll. Inner loops cannot afford to read the system's
 * clock, and a count of iterations says little about time. */
#include <semaphore.h>
#include <time.h>

#include "base/guard_int.h"
#include "base/world_real.h"

#define TICK_NS 3000000L

static sem_t requests;
/* Set from a request until its tick, and as long as there is no thread. */
static atomic_bool requested = true;

/* Invariant: a fiber that has read a tick and then made a request sees a later
 * tick, because `requested` is cleared before the count advances. */
static void
ticker_main(void *arg)
{
	(void)arg;
	for (;;) {
		(void)nanosleep(&(struct timespec){.tv_nsec = TICK_NS}, NULL);
		atomic_store(&requested, false);
		atomic_fetch_add(&guard_ticks, 1);
		(void)sem_wait(&requests);
	}
}

void
guard_ticker_start(void)
{
	static void *thread;

	ASSERT(!thread && sem_init(&requests, 0, 0) == 0);
	world_real_thread("ticker", ticker_main, NULL, &thread);
}

void
guard_ticker_request(void)
{
	if (!atomic_load(&requested) && !atomic_exchange(&requested, true))
		(void)sem_post(&requests);
}
