#include "storage/runtime/merger.h"

#include "storage/engine/change_buffer.h"
#include "storage/engine/packs.h"
#include "storage/runtime/catalog.h"

/* Every bulk job changes all pages of the buffer, so it must fit the cache. */
#define CACHE_SHARE 8u
#define BYTES_MAX   (UINT64_C(256) << 20)
/* A load is taken to have ended after this long without new entries. */
#define IDLE_US 1000000u
#define POLL_US 10000u
/* A run takes a batch that is so many times the least buffered one. */
#define RUN_FACTOR 4u

void
st_merger_configure(struct st_node *n)
{
	struct st_change_buffer *b =
	    n->engine ? n->engine->change_buffer : NULL;
	uint64_t bytes = n->conf.cache_bytes / CACHE_SHARE;

	if (b && st_catalog_has_level(n, CL_FEATURE_CHANGE_BUFFER))
		st_change_buffer_configure(b, n->conf.buffered_batch,
		    bytes < BYTES_MAX ? bytes : BYTES_MAX);
	if (b && st_catalog_has_level(n, CL_FEATURE_BUFFERED_REMOVALS)) {
		st_change_buffer_allow_removals(b);
		st_change_buffer_allow_runs(
		    b, RUN_FACTOR * n->conf.buffered_batch);
	}
	if (b && st_catalog_has_level(n, CL_FEATURE_PACKS))
		st_packs_configure(n->engine->packs, n->conf.packed_run);
}

/* During a load the buffer stays nearly full, so that as many entries as
 * possible share a page. */
static void
merger(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct st_change_buffer *b = n->engine->change_buffer;
	uint64_t added = 0, idle_us = 0, age_us = 0;

	while (n->state == ST_NODE_SERVING && st_change_buffer_is_used(b)) {
		uint64_t now = world_mono_us(n->world);
		bool goes_on;

		if (added != st_change_buffer_added(b)) {
			added = st_change_buffer_added(b);
			idle_us = now + IDLE_US;
		}
		if (now >= age_us) {
			st_change_buffer_age_runs(b);
			age_us = now + IDLE_US;
		}
		goes_on = engine_room(n->engine) < ENGINE_ROOM_TIGHT &&
			  (now >= idle_us || st_change_buffer_is_full(b)) &&
			  st_change_buffer_merge(n->engine);
		/* The removals in runs may be what can free the disk. */
		goes_on |= st_change_buffer_merge_runs(n->engine);
		if (!goes_on)
			st_rest_until(n, world_mono_us(n->world) + POLL_US);
	}
	st_change_buffer_release(b);
	st_background_end(n);
}

void
st_merger_wake(struct st_node *n)
{
	struct st_change_buffer *b = n->engine->change_buffer;

	if (b && st_change_buffer_is_used(b) && n->state == ST_NODE_SERVING &&
	    st_change_buffer_claim(b))
		st_background(n, "merger", merger, n);
}
