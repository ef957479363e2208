#include "gateway/backup/reach.h"

#include "base/map.h"
#include "base/mutate.h"
#include "gateway/kv/snapshot.h"

#define PROBE_US 2000000u
/* Probes run side by side, but the job takes their replies in turn. */
#define TURN_US 50000u
/* A transaction that is in doubt blocks only the tables that it has written.
 * After so many of those, the whole placement counts as unreachable. */
#define FAILURES_MAX 8u

struct gw_reach {
	struct gw_job *job;
	struct arena *arena;
	cl_stamp stamp;
	struct map *failures; /* uint32_t, by placement */
	bool catches_up;
};

struct gw_reach *
gw_reach_new(struct gw_job *j, struct arena *a, cl_stamp stamp, bool catches_up)
{
	struct gw_reach *r = NEW(a, struct gw_reach);

	*r = (struct gw_reach){j, a, stamp, map_new(a), catches_up};
	return r;
}

static uint32_t *
failures_of(struct gw_reach *r, uint32_t placement)
{
	uint32_t *n = map_get(r->failures, MAP_KEY(&placement));

	if (n)
		return n;
	n = NEW(r->arena, uint32_t);
	map_put(r->failures, MAP_KEY(&placement), n);
	return n;
}

struct probe {
	struct gw_stmt stmt;
	struct cl_group_set skipped;
	struct gw_raw_scan *scan; /* NULL: it has failed */
};

/* The interval is nearly empty, but each leader has to fence it, and to wait
 * for the table's prepared transactions. */
static struct probe *
begin_probe(struct gw_reach *r, struct arena *a, struct gw_raw_table t,
    const struct cl_group_set *groups, uint64_t us)
{
	struct probe *p = NEW(a, struct probe);
	const struct gw_raw_request req = {.table = t,
	    .since = r->stamp - 1,
	    .until = r->stamp,
	    .skipped = &p->skipped};

	p->stmt = *r->job->stmt;
	p->skipped = cl_group_set_complement(groups);
	us += world_mono_us(p->stmt.worker->world);
	if (us < p->stmt.end_us)
		p->stmt.end_us = us;
	(void)gw_raw_open(&p->stmt, a, &req, &p->scan);
	return p;
}

static bool
is_answered(const struct probe *p, struct arena *a)
{
	struct gw_raw_page page = {.status = GW_RAW_ROWS};

	while (page.status == GW_RAW_ROWS)
		if (!p->scan || gw_raw_next(p->scan, a, &page))
			return false;
	return true;
}

/* Returns whether it has added any of the groups to `missing`. */
static bool
probe_each(struct gw_reach *r, struct arena *a, struct gw_raw_table t,
    const struct cl_group_set *groups, struct cl_group_set *missing)
{
	struct probe **probes = NEW_N(a, struct probe *, CL_SLOTS_MAX);
	uint64_t us = PROBE_US;
	bool any = false;

	for (uint32_t i = 0; i < CL_SLOTS_MAX; i++)
		if (cl_group_set_has(groups, i)) {
			struct cl_group_set one = {0};

			cl_group_set_add(&one, i);
			probes[i] = begin_probe(r, a, t, &one, us += TURN_US);
		}
	for (uint32_t i = 0; i < CL_SLOTS_MAX; i++)
		if (probes[i] && !is_answered(probes[i], a)) {
			cl_group_set_add(missing, i);
			any = true;
		}
	return any;
}

static void
probe(struct gw_reach *r, struct gw_raw_table t,
    const struct cl_group_set *groups, enum gw_probing when,
    struct cl_group_set *missing)
{
	uint32_t *failures = failures_of(r, t.placement);
	struct arena *a = arena_new(r->arena, "probe");

	if (*failures >= FAILURES_MAX)
		cl_group_set_unite(missing, groups);
	else if (when == GW_PROBE_ALWAYS ||
		 !is_answered(begin_probe(r, a, t, groups, PROBE_US), a))
		*failures += probe_each(r, a, t, groups, missing);
	arena_free(a);
	gw_stmt_progress(r->job->stmt);
}

/* A slow node fails a probe too. That costs a segment only a catch-up. */
static bool
is_in_doubt(struct gw_reach *r, uint32_t placement)
{
	return *failures_of(r, placement) ||
	       (r->catches_up && r->job->gaps && r->job->gaps->catalog &&
		   !mutate("archive_awaits_doubt"));
}

bool
gw_reach_misses(struct gw_reach *r, struct gw_raw_table t,
    const struct cl_group_set *skipped, enum gw_probing when,
    struct cl_group_set *missing)
{
	struct cl_group_set others = {0};

	*missing = others;
	gw_job_sort_groups(r->job, t, missing, &others);
	cl_group_set_subtract(missing, skipped);
	cl_group_set_subtract(&others, skipped);
	if (when != GW_PROBE_NEVER && cl_group_set_any(&others) &&
	    (when == GW_PROBE_ALWAYS || is_in_doubt(r, t.placement)))
		probe(r, t, &others, when, missing);
	return cl_group_set_any(missing);
}

/* An omission of the whole table leaves out the groups of the older ones. */
bool
gw_reach_has_returned(struct gw_reach *r, const struct cl_omissions *all,
    const struct cl_omission *o, struct cl_group_set *skipped)
{
	const struct gw_raw_table t = {o->id, o->placement};
	struct cl_group_set missing, back = o->groups;

	if (!cl_group_set_any(&back)) {
		*skipped = back;
		for (const struct cl_omission *x = all->items;
		     x < all->items + all->n; x++)
			if (x->id == o->id && x->after <= o->after &&
			    x->until == CL_OMISSION_OPEN)
				cl_group_set_unite(skipped, &x->groups);
		return !gw_reach_misses(
		    r, t, skipped, GW_PROBE_ALWAYS, &missing);
	}
	*skipped = cl_group_set_complement(&back);
	(void)gw_reach_misses(r, t, skipped, GW_PROBE_ALWAYS, &missing);
	cl_group_set_unite(skipped, &missing);
	cl_group_set_subtract(&back, &missing);
	return cl_group_set_any(&back);
}

bool
gw_reach_explains(struct gw_reach *r, const struct err *e)
{
	return (err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ||
		   err_is(e, ERRCODE_QUERY_CANCELED)) &&
	       !gw_stmt_breathe(r->job->stmt, r->arena);
}
