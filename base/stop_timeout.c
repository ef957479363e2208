#include "base/stop_timeout.h"

#include <signal.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/log.h"
#include "base/world_real.h"

#define SECOND_US       1000000u
#define PROGRESS_BLOCKS 8192 /* of 512 bytes, in one second */

static const int stop_signals[2] = {SIGTERM, SIGINT};
static struct sigaction handlers[2];
static atomic_bool signalled;
static unsigned timeout_s;

static void
note_signal(int sig)
{
	atomic_store(&signalled, true);
	handlers[sig == stop_signals[1]].sa_handler(sig);
}

/* A signal stays pending while the main thread hangs inside the kernel. */
static bool
is_told_to_stop(void)
{
	sigset_t pending;

	return atomic_load(&signalled) ||
	       (sigpending(&pending) == 0 &&
		   (sigismember(&pending, SIGTERM) ||
		       sigismember(&pending, SIGINT)));
}

static long
blocks_written(void)
{
	struct rusage usage;

	return getrusage(RUSAGE_SELF, &usage) == 0 ? usage.ru_oublock : 0;
}

static void
watch_main(void *arg)
{
	sigset_t alarms;

	(void)arg;
	while (!is_told_to_stop())
		(void)sleep(1);
	/* The last checkpoint of a large cache may take long. */
	for (unsigned left = timeout_s; left;) {
		long before = blocks_written();

		(void)sleep(1);
		left -= blocks_written() - before < PROGRESS_BLOCKS;
	}
	/* The log may be on the disk that hangs. */
	sigemptyset(&alarms);
	sigaddset(&alarms, SIGALRM);
	(void)signal(SIGALRM, SIG_DFL);
	pthread_sigmask(SIG_UNBLOCK, &alarms, NULL);
	(void)alarm(2);
	LOG(NULL, LOG_ERROR, "main", "stop_timed_out",
	    "seconds=%u hint=\"the next start recovers as after a crash\"",
	    timeout_s);
	_exit(1);
}

void
stop_timeout_start(uint64_t us)
{
	static void *thread;

	ASSERT(!thread);
	timeout_s = (unsigned)((us + SECOND_US - 1) / SECOND_US);
	for (unsigned i = 0; i < 2; i++) {
		struct sigaction chained;

		ASSERT(sigaction(stop_signals[i], NULL, &handlers[i]) == 0);
		chained = handlers[i];
		/* An event loop that reads a signalfd has no handler. */
		if (chained.sa_handler == SIG_DFL ||
		    chained.sa_handler == SIG_IGN)
			continue;
		chained.sa_handler = note_signal;
		ASSERT(sigaction(stop_signals[i], &chained, NULL) == 0);
	}
	world_real_thread("stop-timeout", watch_main, NULL, &thread);
}
