#include "storage/runtime/node_int.h"

struct st_scratch *
st_scratch_new(struct st_node *n, const char *name)
{
	struct arena *a = arena_new(NULL, name);
	struct st_scratch *s = NEW(a, struct st_scratch);

	s->arena = a;
	arena_limit(a, n->conf.request_memory);
	list_push(&n->scratches, &s->link);
	return s;
}

void
st_scratch_free(struct st_scratch *s)
{
	list_del(&s->link);
	arena_free(s->arena);
}

cl_stamp
st_now(const struct st_node *n)
{
	cl_stamp wall = CL_STAMP_OF_MS(st_wall_ms(n));

	return wall > n->clock.c.last ? wall : n->clock.c.last;
}

uint64_t
st_mono_of(const struct st_node *n, cl_stamp deadline)
{
	uint64_t now = world_mono_us(n->world);
	uint64_t ms = CL_STAMP_MS(deadline), now_ms = CL_STAMP_MS(st_now(n));
	uint64_t most = n->conf.retry_window_us;

	if (ms <= now_ms)
		return now;
	return (ms - now_ms) >= most / 1000 ? now + most
					    : now + (ms - now_ms) * 1000;
}

void
st_background(
    struct st_node *n, const char *name, void (*fn)(void *arg), void *arg)
{
	n->n_fibers++;
	fiber_spawn(n->world, name, FIBER_STACK_NODE, fn, arg);
}

void
st_background_end(struct st_node *n)
{
	ASSERT(n->n_fibers > 0);
	if (--n->n_fibers == 0)
		cond_broadcast(&n->idle);
}

void
st_rest_until(struct st_node *n, uint64_t until_us)
{
	while (n->state <= ST_NODE_SERVING &&
	       cond_wait(&n->wakeup, until_us) == WAKE_EVENT)
		continue;
}

bool
st_rest_while(struct st_node *n, uint64_t until_us, const uint64_t *option,
    uint64_t value)
{
	while (n->state <= ST_NODE_SERVING && *option == value &&
	       cond_wait(&n->wakeup, until_us) == WAKE_EVENT)
		continue;
	return *option == value;
}

struct engine_config
st_engine_config(const struct st_conf *conf)
{
	return (struct engine_config){.dir = conf->dir,
	    .cache_bytes = conf->cache_bytes,
	    .scan_cache_bytes = conf->scan_cache_bytes,
	    .log_file_bytes = conf->log_file_bytes,
	    .checkpoint_log_bytes = conf->checkpoint_log_bytes,
	    .disk_reserve = conf->disk_reserve,
	    .threads = conf->engine_threads,
	    .reader_threads = conf->reader_threads,
	    .full_pages = conf->full_pages,
	    .inline_reads = conf->inline_reads,
	    .inline_writes = conf->inline_writes};
}

static void
no_work(struct kv *kv, void *arg)
{
	(void)kv;
	(void)arg;
}

void
st_lane_await(struct st_node *n, uint64_t lane)
{
	engine_run(n->engine, lane, ENGINE_READ, no_work, NULL);
}
