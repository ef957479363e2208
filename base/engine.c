#include "base/engine.h"

#include <stdatomic.h>

#include "base/fiber.h"

/* A wait for the disk makes the engine disk-bound for so many times as long. So
 * it stays disk-bound while such waits take more than 1 % of the time. */
#define DISK_WAIT_FACTOR  100u
#define DISK_BOUND_MAX_US 5000000u

/* A fiber that waits for the engine; lives on its stack, which stays because
 * the wait is deaf to cancel. */
struct waiter {
	struct cond done;
	bool is_done;
	enum engine_result result;
	void (*run)(struct kv *kv, void *arg);
	void *arg;
};

struct err *
engine_open(struct world *w, struct arena *a, const struct engine_config *conf,
    struct engine **out)
{
	*out = NULL;
	if (!w->ops->engine_open)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "this program has no storage engine");
	return w->ops->engine_open(w, a, conf, out);
}

void
engine_submit(struct engine *e, struct engine_job *job)
{
	ASSERT(job->run && job->done);
	job->checksums = e->checksums;
	e->ops->submit(e, job);
}

void
engine_flush(struct engine *e, void (*done)(void *arg), void *arg)
{
	e->ops->flush(e, done, arg);
}

void
engine_close(struct engine *e)
{
	e->ops->close(e);
}

enum engine_room
engine_room(const struct engine *e)
{
	return e->ops->room(e);
}

uint64_t
engine_headroom(const struct engine *e)
{
	return e->ops->headroom ? e->ops->headroom(e) : UINT64_MAX;
}

uint64_t
engine_surplus(const struct engine *e)
{
	return e->ops->surplus ? e->ops->surplus(e) : UINT64_MAX;
}

bool
engine_writable(const struct engine *e)
{
	return engine_room(e) == ENGINE_ROOM_OK;
}

bool
engine_is_disk_bound(struct engine *e)
{
	uint64_t until = atomic_load(&e->disk_bound_until_us);

	/* Jobs test for 0, and so need no clock. */
	return until && (world_mono_us(e->world) < until ||
			    !atomic_compare_exchange_strong(
				&e->disk_bound_until_us, &until, 0));
}

/* Of two concurrent calls one may be lost, which does no harm. */
void
engine_note_disk_wait(struct engine *e, uint64_t us)
{
	uint64_t now = world_mono_us(e->world);
	uint64_t until = atomic_load(&e->disk_bound_until_us);
	uint64_t left = (until > now ? until - now : 0) + us * DISK_WAIT_FACTOR;

	atomic_store(&e->disk_bound_until_us,
	    now + (left < DISK_BOUND_MAX_US ? left : DISK_BOUND_MAX_US));
}

static void
wake(struct waiter *w)
{
	w->is_done = true;
	cond_signal(&w->done);
}

static void
wait(struct waiter *w)
{
	while (!w->is_done)
		cond_wait_hard(&w->done);
}

static void
run_ev(struct kv *kv, void *arg)
{
	struct waiter *w = arg;

	w->run(kv, w->arg);
}

static void
done_ev(void *arg, enum engine_result r)
{
	struct waiter *w = arg;

	w->result = r;
	wake(w);
}

static void
flushed_ev(void *arg)
{
	wake(arg);
}

static enum engine_result
run_and_wait(struct engine *e, struct engine_job *job,
    void (*run)(struct kv *kv, void *arg), void *arg)
{
	struct waiter w = {.run = run, .arg = arg};

	job->run = run_ev;
	job->done = done_ev;
	job->arg = &w;
	cond_init(&w.done, e->world);
	engine_submit(e, job);
	wait(&w);
	if (e->after_job)
		e->after_job(e->after_job_arg);
	return w.result;
}

enum engine_result
engine_run(struct engine *e, uint64_t lane, enum engine_kind kind,
    void (*run)(struct kv *kv, void *arg), void *arg)
{
	struct engine_job job = {.lane = lane, .kind = kind};

	return run_and_wait(e, &job, run, arg);
}

enum engine_result
engine_run_light(struct engine *e, uint64_t lane,
    void (*run)(struct kv *kv, void *arg), void *arg)
{
	struct engine_job job = {
	    .lane = lane, .kind = ENGINE_WRITE, .light = true};

	return run_and_wait(e, &job, run, arg);
}

enum engine_result
engine_run_slow(struct engine *e, uint64_t lane, enum engine_kind kind,
    void (*run)(struct kv *kv, void *arg), void *arg)
{
	struct engine_job job = {.lane = lane, .kind = kind, .slow = true};

	return run_and_wait(e, &job, run, arg);
}

enum engine_result
engine_run_durable(struct engine *e, uint64_t lane,
    void (*run)(struct kv *kv, void *arg), void *arg)
{
	struct engine_job job = {
	    .lane = lane, .kind = ENGINE_WRITE, .durable = true};

	return run_and_wait(e, &job, run, arg);
}

enum engine_result
engine_run_sporadic(struct engine *e, uint64_t lane,
    void (*run)(struct kv *kv, void *arg), void *arg)
{
	struct engine_job job = {.lane = lane,
	    .kind = ENGINE_WRITE,
	    .durable = true,
	    .sporadic = true};

	return run_and_wait(e, &job, run, arg);
}

void
engine_run_prefetch(
    struct engine *e, void (*run)(struct kv *kv, void *arg), void *arg)
{
	struct engine_job job = {.lane = ENGINE_LANE_ANY,
	    .kind = ENGINE_READ,
	    .awaits_prefetches = true};

	(void)run_and_wait(e, &job, run, arg);
}

void
engine_sync(struct engine *e)
{
	struct waiter w = {.is_done = false};

	cond_init(&w.done, e->world);
	engine_flush(e, flushed_ev, &w);
	wait(&w);
}

void
engine_checkpoint(struct engine *e)
{
	if (e->ops->checkpoint)
		e->ops->checkpoint(e);
}
