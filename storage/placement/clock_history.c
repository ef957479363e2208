#include "storage/placement/clock_history.h"

#include "base/log.h"
#include "cluster/ddl.h"
#include "storage/placement/rounds.h"
#include "storage/runtime/catalog.h"
#include "storage/txn/propose.h"

/* A node's downtime is a step too, and a restart is not worth a record. */
#define STEP_MIN_US INT64_C(600000000)
#define LEAD_MIN_US INT64_C(5000000)

void
st_clock_history_sweep(struct st_node *n, struct arena *a)
{
	const struct cl_timekeeper *k = &n->clock.time;
	const struct cl_instant at = st_instant(n);
	int64_t calendar = cl_time_calendar(k, at);
	int64_t lead = cl_time_cluster(k, at) - calendar;
	const struct cl_cluster *was = cl_catalog_cluster(n->catalog.snap);
	bool stepped, leads;
	struct cl_object o;
	struct cl_ddl *d;
	struct buf steps;

	if (!was || was->level < CL_FEATURE_CLOCK_HISTORY || !k->settled ||
	    cl_time_lacks_steps(k) || !st_leads_catalog(n))
		return;
	stepped = cl_time_stepped_since(k, at, was->clock_steps) >= STEP_MIN_US;
	leads =
	    lead >= LEAD_MIN_US &&
	    calendar + (lead - LEAD_MIN_US) * CL_TIME_SLEW > was->lead_until_us;
	if (!stepped && !leads)
		return;
	d = cl_ddl_new(a, st_catalog_pin(n, a));
	o = *cl_ddl_find(d, CL_CLUSTER, 0);
	buf_init(&steps, a);
	cl_time_put(&steps, k, at);
	o.u.cluster.clock_steps = buf_view(&steps);
	if (leads)
		o.u.cluster.lead_until_us = calendar + lead * CL_TIME_SLEW;
	cl_ddl_replace(d, &o);
	if (st_propose_ddl(n, a, d))
		LOG(n->world, LOG_INFO, "clock", "recorded", "step=%d lead=%d",
		    stepped, leads);
}
