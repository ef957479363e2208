#include "storage/runtime/rebucket.h"

#include "storage/rows/counts.h"
#include "storage/rows/index_terms.h"

/* Of a job that conflicts with the writers of a bucket. */
#define ATTEMPTS_MAX 4u

struct step {
	struct arena *arena; /* under a root */
	const struct cl_catalog *catalog;
	uint32_t table;
	const struct cl_index *index; /* NULL: the rows */
	struct str from, next;
	uint32_t attempts;
};

static void
step_job(struct kv *kv, void *arg)
{
	struct step *s = arg;
	const struct cl_shards *m = cl_shards_of(s->catalog, s->table);
	struct st_buckets b = s->index
				  ? st_terms_buckets(kv, s->arena, s->index, m)
				  : st_count_buckets(kv, s->arena, s->table, m);

	s->next = s->from;
	if (++s->attempts > ATTEMPTS_MAX || !st_buckets_tidy(&b, &s->next))
		kv_abort(kv);
}

/* Returns false if work is left. `n` is NULL in a restore. */
static bool
run_steps(struct engine *e, const struct st_node *n, struct step s)
{
	struct arena *a = arena_new(s.arena, "buckets");
	struct buf position;
	bool ok = true;

	buf_init(&position, a);
	s.arena = arena_new(a, "step");
	while (ok && !str_eq(s.from, ST_CHUNKS_END)) {
		s.attempts = 0;
		s.next = STR_NONE;
		ok = engine_run(e, ST_LANE_META, ENGINE_WRITE, step_job, &s) !=
			 ENGINE_FULL &&
		     (!n || (s.attempts <= ATTEMPTS_MAX &&
				n->state == ST_NODE_SERVING));
		buf_set(&position, s.next);
		arena_reset(s.arena);
		s.from = arena_str(s.arena, buf_view(&position));
	}
	arena_free(a);
	return ok;
}

bool
st_rebucket_loaded(struct engine *e, struct arena *scratch,
    const struct cl_catalog *c, uint32_t table)
{
	return run_steps(e, NULL, (struct step){scratch, c, .table = table});
}

static bool
rebucket_table(struct st_node *n, const struct cl_catalog *c, uint32_t table)
{
	struct st_scratch *scratch = st_scratch_new(n, "buckets");
	struct step s = {scratch->arena, c, .table = table};
	bool done = run_steps(n->engine, n, s);
	size_t at = 0;

	while (done && (s.index = cl_index_each(c, table, &at)))
		if (ex_index_is_search(s.index))
			done = run_steps(n->engine, n, s);
	st_scratch_free(scratch);
	return done;
}

static void
rebucket_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct arena *a = arena_new(n->arena, "rebucket");
	struct cl_catalog *c = cl_catalog_ref(n->catalog.snap);
	const struct cl_object *o;
	bool done = true;
	size_t at = 0;

	cl_catalog_keep(c, a);
	while ((o = cl_catalog_next_change(
		    c, CL_SHARDS, n->rebucketed_version, &at)) &&
	       n->state == ST_NODE_SERVING)
		if (cl_catalog_table(c, o->id))
			done &= rebucket_table(n, c, o->id);
	if (done)
		n->rebucketed_version = cl_catalog_version(c);
	n->rebucketing = false;
	arena_free(a);
	st_background_end(n);
}

void
st_rebucket(struct st_node *n)
{
	size_t at = 0;

	if (n->rebucketing || n->state != ST_NODE_SERVING ||
	    !cl_catalog_next_change(
		n->catalog.snap, CL_SHARDS, n->rebucketed_version, &at))
		return;
	n->rebucketing = true;
	st_background(n, "rebucket", rebucket_fiber, n);
}
