#include "storage/read/occupant.h"

#include "base/mutate.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/rows/history.h"

/* Versions that one job reads. The first job may run on the event loop. */
#define FIRST_STEPS 32u
#define JOB_STEPS   2048u

struct walk {
	const struct st_read_ask *ask;
	struct arena *arena; /* of one version */
	cl_stamp since;
	struct cl_occupancy *out;
	uint32_t at, n, steps;
	cl_stamp reached; /* the oldest version of that point so far; or 0 */
};

/* Reads the next older version. Returns whether the point has its answer. */
static bool
step(struct kv *kv, const struct walk *w, struct cl_row_head *h,
    enum cl_occupant *answer)
{
	const struct cl_read *m = w->ask->m;
	const cl_stamp since = w->since ? w->since : m->since[w->at].stamp;
	struct str key = m->points[w->at].key, row = STR_NONE;
	struct cur id = cur_of(key);

	*answer = CL_OCCUPANT_UNKNOWN;
	if (w->reached &&
	    w->reached <=
		st_history_horizon(w->ask->node->history, kv, cur_be32(&id)))
		return true;
	if (w->reached
		? !st_history_head_before(kv, w->arena, key, w->reached, h)
		: !kv_get(kv, KV_ROWS, key, &row)) {
		*answer = w->reached ? CL_OCCUPANT_OTHER : CL_OCCUPANT_SAME;
		return true;
	}
	if (w->reached ? h->stamp >= w->reached : !cl_row_head(row, h))
		return true;
	if (h->stamp > since ? h->flags & (CL_ROW_TOMBSTONE | CL_ROW_NEWCOMER)
			     : w->reached && h->flags & CL_ROW_TOMBSTONE)
		*answer = CL_OCCUPANT_OTHER;
	else if (h->stamp <= since || mutate("occupant_by_newest"))
		*answer = CL_OCCUPANT_SAME;
	return *answer != CL_OCCUPANT_UNKNOWN;
}

static void
walk_job(struct kv *kv, void *arg)
{
	struct walk *w = arg;

	for (uint32_t i = 0; i < w->steps && w->at < w->n; i++) {
		struct cl_row_head h = {0};
		enum cl_occupant answer;
		bool done;

		arena_reset(w->arena);
		done = step(kv, w, &h, &answer);
		if (kv_failed(kv))
			return;
		w->reached = done ? 0 : h.stamp;
		if (done)
			w->out[w->at++].occupant = (uint8_t)answer;
	}
}

struct cl_occupancy *
st_occupants(const struct st_read_ask *ask, uint32_t n, cl_stamp since)
{
	struct st_node *node = ask->node;
	struct st_scratch *s = st_scratch_new(node, "occupants");
	struct walk w = {.ask = ask,
	    .arena = arena_new(s->arena, "version"),
	    .since = since,
	    .out = NEW_N(s->arena, struct cl_occupancy, n + 1),
	    .n = n,
	    .steps = FIRST_STEPS};

	ASSERT(n <= (since ? ask->m->n_points : ask->m->n_since));
	while (engine_run(node->engine,
		   w.steps == FIRST_STEPS ? ENGINE_LANE_ANY : ENGINE_LANE_POOL,
		   ENGINE_READ, walk_job, &w) == ENGINE_OK &&
	       w.at < n && world_mono_us(node->world) < ask->deadline_us)
		w.steps = JOB_STEPS;
	w.out = arena_dup(ask->arena, w.out, (n + 1) * sizeof *w.out);
	st_scratch_free(s);
	return w.out;
}
