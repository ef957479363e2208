/* The turns of a strand. strand_net_test has the contract of its connections.
 */
#include "base/strand.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fiber.h"
#include "base/strand_int.h"
#include "regress/lib/cu.h"

#define THREADS 4u
#define PAIRS   6u
#define ROUNDS  2000u
#define CALLS   20000u
#define SECOND  1000000u

/* Sends a number, waits for its echo, and sends the next one. */
struct player {
	struct net_conn *conn;
	struct cond echoed;
	uint32_t echo;
	uint32_t threads; /* a bit for each one that has run its fiber */
};

struct deferred {
	struct strand_task task;
	pthread_t thread;
	bool waits;
};

static struct game {
	struct deferred deferred[THREADS];
	struct world *world;
	struct arena *arena;
	const char *addr;
	struct player players[PAIRS];
	unsigned n_playing;
	atomic_uint in_turn;
	uint32_t n_calls, n_decoded_in_turns;
	struct timer limit;
	uint32_t steps; /* when `limit` was set */
} game;

static void
check_alone(void)
{
	ASSERT(atomic_fetch_add(&game.in_turn, 1) == 0);
	sched_yield();
	game.in_turn--;
}

/* strand_is_entered reads the state, which is the lock's outside a turn. */
static bool
is_in_turn(void)
{
	struct strand *s = strand_of(game.world);
	bool entered;

	pthread_mutex_lock(&s->lock);
	entered = strand_is_entered(s);
	pthread_mutex_unlock(&s->lock);
	return entered;
}

static void
seal(uint8_t *frame, size_t len)
{
	ASSERT(!is_in_turn());
	frame[0] = (uint8_t)len;
}

static void
send_number(struct net_conn *c, uint32_t number)
{
	uint8_t *frame = net_reserve(game.world, c, game.arena, NET_FRAME_MIN);

	memset(frame, 0, NET_FRAME_MIN);
	memcpy(frame + 4, &number, sizeof number);
	net_send_reserved(game.world, c, frame, NET_FRAME_MIN, seal);
}

struct decoded {
	struct arena *arena;
	uint32_t number;
	bool in_turn;
};

static void *
decode(struct arena *a, struct str frame)
{
	struct decoded *d = NEW(a, struct decoded);

	*d = (struct decoded){.arena = a, .in_turn = is_in_turn()};
	memcpy(&d->number, frame.p + 4, sizeof d->number);
	return d;
}

static void *
decode_inverted(struct arena *a, struct str frame)
{
	struct decoded *d = decode(a, frame);

	d->number = ~d->number;
	return d;
}

static void
ignore_ev(void *arg)
{
	(void)arg;
}

static void
closed_ev(void *arg, const char *why)
{
	(void)arg, (void)why;
	CU_FAIL("a connection was closed");
}

static void
run_deferred(void *arg)
{
	struct deferred *d = arg;

	ASSERT(pthread_equal(d->thread, pthread_self()));
	d->waits = false;
}

static void
defer(void)
{
	struct deferred *d = &game.deferred[strand_thread(game.world)];

	d->task.fn = run_deferred;
	d->task.arg = d;
	d->thread = pthread_self();
	d->waits = true;
	strand_defer(game.world, &d->task);
}

static void
echo_ev(void *conn, struct str frame)
{
	check_alone();
	defer();
	net_send(game.world, conn, frame);
}

static void
accept_ev(void *owner, struct net_conn *c)
{
	static const struct net_events echo = {
	    .frame = echo_ev, .closed = closed_ev};

	(void)owner;
	net_adopt(game.world, c, &echo, c);
}

static void
echoed_ev(void *arg, struct str frame)
{
	struct player *p = arg;
	bool inverts = p->echo >= ROUNDS / 2;
	struct decoded *d = net_decode(
	    game.world, p->conn, frame, inverts ? decode_inverted : decode);

	ASSERT((inverts ? ~d->number : d->number) == ++p->echo);
	game.n_decoded_in_turns += d->in_turn;
	arena_free(d->arena);
	cond_signal(&p->echoed);
}

static void
play(void *arg)
{
	static const struct net_events events = {
	    .opened = ignore_ev, .frame = echoed_ev, .closed = closed_ev};
	struct player *p = arg;
	struct world *w = game.world;

	cond_init(&p->echoed, w);
	ASSERT(!net_connect(w, game.arena, game.addr, &events, p, &p->conn));
	for (uint32_t i = 1; i <= ROUNDS; i++) {
		send_number(p->conn, i);
		while (p->echo != i)
			cond_wait_hard(&p->echoed);
		check_alone();
		if (i % 100 == 0)
			fiber_sleep(w, world_mono_us(w) + 500);
		p->threads |= 1u << strand_thread(w);
	}
	if (--game.n_playing == 0)
		world_real_stop(w);
}

/* On a busy machine each sched_yield() takes long, so only a stall fails. */
static void
too_long_ev(void *arg)
{
	uint32_t steps = game.n_calls;

	for (unsigned i = 0; i < PAIRS; i++)
		steps += game.players[i].echo;
	if (steps != game.steps) {
		game.steps = steps;
		timer_set(game.world, &game.limit,
		    world_mono_us(game.world) + 60 * SECOND, too_long_ev, arg);
		return;
	}
	CU_FAIL("the test makes no progress");
	world_real_stop(game.world);
}

static void
begin(unsigned n_players)
{
	struct net_listener *listener;

	memset(&game, 0, sizeof game);
	game.world = strand_new("test", THREADS, NULL);
	game.arena = game.world->arena;
	game.addr = arena_printf(
	    game.arena, "unix:/tmp/skaidb-strand-test-%d", (int)getpid());
	MUST(!net_listen(
	    game.world, game.arena, game.addr, accept_ev, NULL, &listener));
	timer_set(game.world, &game.limit,
	    world_mono_us(game.world) + 60 * SECOND, too_long_ev, NULL);
	game.n_playing = n_players;
	for (unsigned i = 0; i < n_players; i++)
		fiber_spawn(game.world, "player", FIBER_STACK_NODE, play,
		    &game.players[i]);
}

static void
turns_use_all_threads_and_never_overlap(void)
{
	uint32_t threads = 0;

	begin(PAIRS);
	world_real_run(game.world);
	for (unsigned i = 0; i < PAIRS; i++) {
		CHECK(game.players[i].echo == ROUNDS);
		threads |= game.players[i].threads;
	}
	for (unsigned i = 0; i < THREADS; i++)
		CHECK(!game.deferred[i].waits);
	/* Only the first frame for each of the two decoders. */
	CHECK(game.n_decoded_in_turns == 2 * PAIRS);
	CHECK(threads == (1u << THREADS) - 1);
	world_real_free(game.world);
}

static void
called_ev(void *arg)
{
	CHECK((uintptr_t)arg == game.n_calls);
	if (++game.n_calls == CALLS && --game.n_playing == 0)
		world_real_stop(game.world);
}

static void
caller_main(void *arg)
{
	(void)arg;
	for (uintptr_t i = 0; i < CALLS; i++) {
		world_real_call(game.world, called_ev, (void *)i);
		if (i % 7 == 0)
			sched_yield();
	}
}

static void
calls_of_another_thread_arrive_in_order(void)
{
	void *caller;

	begin(2);
	game.n_playing++;
	world_real_thread("caller", caller_main, NULL, &caller);
	world_real_run(game.world);
	world_real_join(caller);
	CHECK(game.n_calls == CALLS);
	world_real_free(game.world);
}

CU_MAIN("strand",
    {"turns_use_all_threads_and_never_overlap",
	turns_use_all_threads_and_never_overlap},
    {"calls_of_another_thread_arrive_in_order",
	calls_of_another_thread_arrive_in_order})
