#include "storage/index/old_entries.h"

#include "storage/rows/history_copy.h"
#include "storage/runtime/catalog.h"

struct step {
	struct st_history_range range;
	const struct st_history *history;
	uint32_t index;
};

static void
step_job(struct kv *kv, void *arg)
{
	struct step *s = arg;

	st_history_derive(s->history, kv, &s->range, s->index);
}

bool
st_old_entries_derive(struct st_group *g, uint32_t index, cl_stamp upto)
{
	struct st_node *n = g->node;
	struct arena *a = arena_new(n->arena, "old entries");
	struct step s = {{.gid = g->gid, .upto = upto}, n->history, index};
	bool ok;

	do {
		struct st_scratch *scratch = st_scratch_new(n, "old entries");

		arena_limit(scratch->arena, 0); /* it may hold a large value */
		s.range.arena = scratch->arena;
		s.range.catalog = st_catalog_pin(n, a);
		ok = engine_run_slow(n->engine, st_group_lane(s.range.gid),
			 ENGINE_WRITE, step_job, &s) == ENGINE_OK &&
		     n->state <= ST_NODE_SERVING;
		arena_reset(a);
		s.range.from = ok ? arena_str(a, s.range.next) : STR_NONE;
		st_scratch_free(scratch);
	} while (s.range.from.len);
	arena_free(a);
	return ok;
}
