#include "storage/raft/room.h"

#include "cluster/key.h"

/* Rows that were in flight when the disk filled up are still accepted, up to
 * this many bytes: no deletion could commit behind them otherwise. */
#define IN_FLIGHT_BYTES (4u << 20)

/* A row is written to the Raft log and to its table, each through the engine's
 * own log, and the free space shows that only later. */
#define AMPLIFICATION 4u
#define WAIT_US       100000u
#define TURN_US       3000000u
#define WINDOW_US     1000000u

/* The bytes of rows that may still be taken in the present window. */
static uint64_t
allowance(struct st_node *n)
{
	uint64_t all = engine_headroom(n->engine) / AMPLIFICATION;
	uint64_t now = world_mono_us(n->world);
	struct st_log *log = &n->log;

	if (now - log->window_us >= WINDOW_US) {
		log->window_us = now;
		log->window_bytes = 0;
		if (all >= IN_FLIGHT_BYTES)
			log->excess_bytes = 0;
	}
	return all > log->window_bytes ? all - log->window_bytes : 0;
}

static bool
take(const struct st_group *g, size_t bytes)
{
	if (g->gid.placement == CL_PLACEMENT_CATALOG)
		return true;
	if (allowance(g->node) < bytes)
		return false;
	g->node->log.window_bytes += bytes;
	return true;
}

bool
st_room_is_exhausted(const struct st_node *n)
{
	return !engine_writable(n->engine) &&
	       engine_headroom(n->engine) / AMPLIFICATION < IN_FLIGHT_BYTES;
}

bool
st_room_wait(const struct st_group *g, const struct cl_resync_page *page)
{
	struct st_node *n = g->node;
	uint64_t until = world_mono_us(n->world) + TURN_US;
	size_t bytes = 0;

	for (uint32_t i = 0; i < page->n_rows; i++)
		bytes += page->rows[i].key.len + page->rows[i].value.len;
	while (!take(g, bytes)) {
		if (n->state > ST_NODE_SERVING ||
		    world_mono_us(n->world) >= until)
			return false;
		fiber_sleep(n->world, world_mono_us(n->world) + WAIT_US);
	}
	return true;
}

static size_t
row_bytes(const struct st_entry *e)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < e->n_writes; i++) {
		const struct cl_write *w = &e->writes[i];
		struct cur key = cur_of(w->key);

		if (w->kind == CL_WRITE_PUT && cur_be32(&key) >= CL_ID_FIRST)
			bytes += w->key.len + w->value.len;
	}
	return bytes;
}

bool
st_room_to_follow(struct st_group *g, struct arena *a, struct str entry)
{
	struct st_log *log = &g->node->log;
	struct st_entry e;
	size_t bytes;

	/* The caller reports a malformed entry. */
	if (take(g, st_entry_size(entry)) || st_entry_decode(a, entry, &e))
		return true;
	bytes = row_bytes(&e);
	if (bytes && log->excess_bytes >= IN_FLIGHT_BYTES)
		return false;
	log->excess_bytes += bytes;
	return true;
}
