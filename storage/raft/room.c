#include "storage/raft/room.h"

#include "cluster/key.h"

/* Rows that were in flight when the disk filled up are still accepted, up to
 * this many bytes: no deletion could commit behind them otherwise. */
#define IN_FLIGHT_BYTES (4u << 20)

bool
st_room_to_copy(const struct st_group *g)
{
	return engine_room(g->node->engine) != ENGINE_ROOM_TIGHT ||
	       g->gid.placement == CL_PLACEMENT_CATALOG;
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

	if (engine_room(g->node->engine) < ENGINE_ROOM_TIGHT)
		log->tight_bytes = 0;
	/* The caller reports a malformed entry. */
	if (st_room_to_copy(g) || st_entry_decode(a, entry, &e))
		return true;
	bytes = row_bytes(&e);
	if (bytes && log->tight_bytes >= IN_FLIGHT_BYTES)
		return false;
	log->tight_bytes += bytes;
	return true;
}
