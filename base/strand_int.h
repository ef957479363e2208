/* What strand.c, strand_net.c and world_real.c share. Each field belongs to the
 * turn in progress, to one thread, or to the strand's lock. The lock is never
 * held during a callback or a system call. */
#ifndef BASE_STRAND_INT_H
#define BASE_STRAND_INT_H

#include <pthread.h>

#include "base/net_codec.h"
#include "base/real_int.h"
#include "base/strand.h"

#define STRAND_MAGIC 0x5354524eu

struct strand;

struct strand_thread {
	struct strand *strand;
	struct world *loop;
	void *handle;
	/* The thread's. */
	struct list received; /* connections with events to publish */
	struct list tasks;
	struct timer alarm;
	bool visit_posted, tasks_posted;
	/* The lock's. */
	struct list orders; /* connections with something to carry out */
	bool woken;         /* a visit is certain to follow */
};

struct strand {
	struct world world;
	uint32_t magic;
	struct world_ops ops;
	struct strand_thread threads[STRAND_THREADS_MAX];
	unsigned n_threads;
	void (*signal_fn)(void *arg, int sig);
	void *signal_arg;

	pthread_mutex_t lock;
	/* The lock's. */
	enum { STRAND_NEW, STRAND_IDLE, STRAND_IN_TURN, STRAND_ENDED } state;
	struct strand_thread *runner; /* of the current or the last turn */
	bool due;                     /* the scheduler has work */
	uint64_t alarm_us;            /* when some thread's alarm rings */
	struct arena *call_arena;
	struct real_calls inbox;
	struct list arrivals; /* connections with published events */
	struct list conns;
	unsigned n_made[2]; /* connections ever opened, and accepted */

	/* The turn's. */
	struct real_calls calls;
	struct list deliveries; /* connections with events for their owners */
	struct list staged;     /* connections with orders to publish */
	uint64_t wanted_us;     /* by the scheduler */
	bool stopping;
	struct computer *computer, *blocking;
};

static inline struct strand *
strand_of(struct world *w)
{
	return TAKE(struct strand, (void *)w, STRAND_MAGIC);
}

/* ---- strand.c ---- */

/* On t's thread: it will publish its events, carry out its orders, and run a
 * turn if one is due. */
void strand_post_visit(struct strand_thread *t);
/* Whether the calling thread runs a turn of s, or s has not started. */
bool strand_is_entered(const struct strand *s);

/* The functions of world_real.h, for a strand. */
void strand_run(struct world *w);
void strand_stop(struct world *w);
void strand_call(struct world *w, void (*fn)(void *arg), void *arg);
void strand_free(struct world *w);
void strand_on_signal(
    struct world *w, void (*fn)(void *arg, int sig), void *arg);

/* ---- strand_net.c ---- */

void strand_net_ops(struct world_ops *ops);
/* On t's thread, without the lock. */
void strand_net_publish_events(struct strand_thread *t);
void strand_net_carry_out(struct strand_thread *t);
/* At the start of a turn, with the lock and then without it. */
void strand_net_collect(struct strand *s);
void strand_net_deliver(struct strand *s);
/* At the end of a turn, with the lock. */
void strand_net_publish_orders(struct strand *s);
/* In a turn, for net_codec.h. */
void *strand_net_decode(struct net_conn *c, net_decoder *decode);
uint8_t *strand_net_reserve(struct net_conn *c, size_t len);
void strand_net_seal_later(
    struct net_conn *c, const uint8_t *frame, net_sealer *seal);
/* When all threads have ended. */
void strand_net_free(struct strand *s);

#endif
