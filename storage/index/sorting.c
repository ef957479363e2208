#include "storage/index/sorting.h"

#include <errno.h>

#include "base/log.h"
#include "base/order.h"
#include "storage/engine/sorter.h"

/* The first sort at a node takes a share of the cache's size, the second half
 * of that, the third a third, and so on. */
#define MEMORY_SHARE 8u
#define MEMORY_MIN   (2u << 20)
#define MEMORY_MAX   (32u << 20)
/* The merge needs a buffer for each run, and a run is at least half as large as
 * the memory. */
#define MEMORY_PER_RUN (8u << 10)
/* A restart repeats the round. This is 2 GB with pages of the usual size. */
#define ROUND_PAGES    2048u
#define HEADROOM_SHARE 4u

#define FILTER_SHARE 32u /* of the cache's size */
#define FILTER_MAX   (4u << 20)

static void
end_ev(void *arg)
{
	struct st_sorting *s = arg;

	st_sorter_free(s->sorter);
	st_written_unwatch(s->written, s->table);
}

struct st_sorting *
st_sorting_new(struct st_node *n, struct arena *a, uint32_t table)
{
	struct st_sorting *s = NEW(a, struct st_sorting);
	uint64_t memory =
	    u64_min(n->conf.cache_bytes / MEMORY_SHARE, MEMORY_MAX);

	if (!n->fill.written)
		n->fill.written = st_written_new(n->arena,
		    u64_min(n->conf.cache_bytes / FILTER_SHARE, FILTER_MAX));
	s->written = n->fill.written;
	s->table = table;
	memory /= st_written_watch(s->written, table);
	if (memory < MEMORY_MIN)
		memory = MEMORY_MIN;
	s->sorter = st_sorter_new(n->conf.dir, memory);
	s->room = u64_min(u64_min((uint64_t)n->conf.resync_page * ROUND_PAGES,
			      memory / MEMORY_PER_RUN * memory),
	    engine_headroom(n->engine) / HEADROOM_SHARE);
	arena_cleanup(a, end_ev, s);
	return s;
}

bool
st_sorting_failed(const struct st_sorting *s, struct st_node *n, uint32_t index)
{
	if (s->error)
		LOG(n->world, LOG_WARN, "index", "unsorted",
		    "index=%u why=\"%s\"", index, strerror(s->error));
	return s->error != 0;
}

void
st_sorting_add(struct st_sorting *s, struct str key, struct str value)
{
	if (!s->error && !st_sorter_add(s->sorter, key, value))
		s->error = errno ? errno : EIO;
	s->room -= u64_min(s->room, key.len + value.len + 2 * sizeof(uint32_t));
}

bool
st_sorting_next(struct st_sorting *s, struct str *key, struct str *value)
{
	if (!s->error && !st_sorter_next(s->sorter, key, value))
		s->error = errno ? errno : EIO;
	return !s->error && key->len;
}
