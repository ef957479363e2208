#include "gateway/backup/reach.h"

#include "base/map.h"
#include "gateway/worker/worker.h"

#define PROBE_US 2000000u
/* A transaction that is in doubt blocks only the tables that it has written.
 * After so many failures, the whole placement counts as unreachable. */
#define FAILURES_MAX 8u

struct gw_reach {
	struct gw_job *job;
	struct arena *arena;
	cl_stamp stamp;
	struct map *failures; /* uint32_t, by placement */
};

struct gw_reach *
gw_reach_new(struct gw_job *j, struct arena *a, cl_stamp stamp)
{
	struct gw_reach *r = NEW(a, struct gw_reach);

	*r = (struct gw_reach){j, a, stamp, map_new(a)};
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

/* The interval is nearly empty, but each leader has to fence it, and to wait
 * for the table's prepared transactions. */
bool
gw_reach_probe(struct gw_reach *r, struct gw_raw_table t)
{
	const struct gw_raw_request req = {
	    .table = t, .since = r->stamp - 1, .until = r->stamp};
	struct gw_stmt s = *r->job->stmt;
	uint64_t end_us = world_mono_us(s.worker->world) + PROBE_US;
	uint32_t *failures = failures_of(r, t.placement);
	struct gw_raw_scan *scan;
	struct gw_raw_page page;
	struct arena *a;
	bool answered;

	if (*failures >= FAILURES_MAX || gw_job_misses(r->job, t))
		return false;
	if (end_us < s.end_us)
		s.end_us = end_us;
	a = arena_new(r->arena, "probe");
	answered =
	    !gw_raw_open(&s, a, &req, &scan) && !gw_raw_next(scan, a, &page);
	arena_free(a);
	gw_stmt_progress(r->job->stmt);
	*failures += !answered;
	return answered;
}

bool
gw_reach_expects(struct gw_reach *r, struct gw_raw_table t)
{
	return *failures_of(r, t.placement) ? gw_reach_probe(r, t)
					    : !gw_job_misses(r->job, t);
}

bool
gw_reach_explains(
    struct gw_reach *r, struct gw_raw_table t, const struct err *e)
{
	uint32_t *failures = failures_of(r, t.placement);

	if ((!err_is(e, ERRCODE_CANNOT_CONNECT_NOW) &&
		!err_is(e, ERRCODE_QUERY_CANCELED)) ||
	    gw_stmt_breathe(r->job->stmt, r->arena))
		return false;
	*failures += !gw_job_misses(r->job, t);
	return true;
}
