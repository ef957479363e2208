#include "gateway/stats/history.h"

#include <jansson.h>

#include "base/map.h"
#include "base/metrics.h"
#include "base/order.h"
#include "gateway/stats/counter_store.h"

#define SECOND_US UINT64_C(1000000)
#define MINUTE_US (60 * SECOND_US)
#define ANSWER_US (2 * SECOND_US)

/* The counters in a node's status. */
struct usage {
	uint64_t cpu_us, sampled_us, flushes, flush_us;
};

struct recorder {
	struct gw_worker *worker;
	const struct gw_probe *probe;
	uint64_t id;
	struct cl_minute minute; /* the present one, with its peaks so far */
	/* The counters at its start. */
	struct cl_minute totals;
	struct arena *arena; /* of `usage` */
	struct map *usage;   /* by member */
};

/* Cluster time, so that all gateways agree on the minute. */
static uint32_t
minute_now(struct gw_worker *w)
{
	return (uint32_t)(gw_tally_time(w) / MINUTE_US);
}

static void
note_peaks(struct cl_minute *m)
{
	uint64_t sessions = metric_total(M_GW_SESSIONS);
	uint64_t down =
	    metric_total(M_CLUSTER_NODES) - metric_total(M_CLUSTER_NODES_UP);

	if (sessions > m->sessions)
		m->sessions = (uint32_t)sessions;
	if (down > m->nodes_down)
		m->nodes_down = (uint32_t)down;
}

static void
measure_statements(struct recorder *r)
{
	static const enum metric kinds[] = {M_GW_SELECT_TIME, M_GW_INSERT_TIME,
	    M_GW_UPDATE_TIME, M_GW_DELETE_TIME, M_GW_COPY_TIME,
	    M_GW_COMMIT_TIME, M_GW_DDL_TIME, M_GW_OTHER_TIME};
	struct cl_minute now = {.errors = metric_total(M_GW_ERRORS)};

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		now.statements += metric_total(kinds[i]);
		now.statement_us += metric_time_total(kinds[i]);
	}
	r->minute.statements = now.statements - r->totals.statements;
	r->minute.statement_us = now.statement_us - r->totals.statement_us;
	r->minute.errors = now.errors - r->totals.errors;
	r->totals = now;
}

static uint64_t
figure(const json_t *status, const char *group, const char *name)
{
	return (uint64_t)json_integer_value(
	    json_object_get(json_object_get(status, group), name));
}

/* `before` is NULL for a node that did not answer a minute ago. */
static struct usage
measure_node(struct cl_minute *m, struct str json, const struct usage *before)
{
	json_t *status = json_loadb(json.p, json.len, 0, NULL);
	const struct usage now = {figure(status, "resources", "cpu_us"),
	    figure(status, "resources", "sampled_us"),
	    figure(status, "resources", "flushes"),
	    figure(status, "resources", "flush_us")};
	uint64_t size = figure(status, "disk", "total_bytes");
	uint64_t unused = figure(status, "disk", "free_bytes");

	json_decref(status);
	u64_raise(&m->disk_bytes, size > unused ? size - unused : 0);
	/* The counters fall when the node restarts. */
	if (!before || now.cpu_us < before->cpu_us ||
	    now.flush_us < before->flush_us)
		return now;
	if (before->sampled_us && now.sampled_us > before->sampled_us)
		m->cpu_us += (now.cpu_us - before->cpu_us) * SECOND_US /
			     (now.sampled_us - before->sampled_us);
	if (now.flushes > before->flushes)
		u64_raise(&m->flush_us, (now.flush_us - before->flush_us) /
					    (now.flushes - before->flushes));
	return now;
}

static void
measure_nodes(struct recorder *r)
{
	struct arena *a = arena_new(r->worker->world->arena, "node usage");
	const struct cl_catalog *c = gw_catalog_now(r->worker->catalog);
	struct map *usage = map_new(a);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		const struct gw_member_fact *f =
		    gw_probe_member(r->probe, o->id);
		struct usage *now;

		if (!f || !f->up)
			continue;
		now = NEW(a, struct usage);
		*now = measure_node(&r->minute, f->json,
		    r->usage ? map_get(r->usage, MAP_KEY(&o->id)) : NULL);
		map_put(usage, MAP_KEY(&o->id), now);
	}
	if (r->arena)
		arena_free(r->arena);
	r->arena = a;
	r->usage = usage;
}

/* A node that does not answer lacks the minute, and readers use another. */
static void
send_minute(struct recorder *r)
{
	struct gw_worker *w = r->worker;
	const struct cl_minutes_add add = {r->id, &r->minute, 1};
	const struct gw_question q = {CL_MSG_MINUTES_ADD, CL_MSG_MINUTES, &add,
	    world_mono_us(w->world) + ANSWER_US};
	uint32_t n;

	measure_statements(r);
	measure_nodes(r);
	if (gw_level(w) >= CL_FEATURE_METRICS_HISTORY)
		(void)gw_facts_ask(w, r->arena, &q, &n);
}

static void
recorder_fiber(void *arg)
{
	struct recorder *r = arg;
	struct gw_worker *w = r->worker;

	while (!w->stopping) {
		uint32_t now;

		(void)fiber_sleep(
		    w->world, world_mono_us(w->world) + SECOND_US);
		if (w->stopping || !metric_total(M_CLUSTER_NODES_UP) ||
		    !gw_catalog_version(w->catalog))
			continue;
		now = minute_now(w);
		if (!r->minute.number)
			measure_nodes(r);
		else if (r->minute.number != now)
			send_minute(r);
		if (r->minute.number != now)
			r->minute =
			    (struct cl_minute){.number = now, .gateways = 1};
		note_peaks(&r->minute);
	}
}

void
gw_history_start(struct gw_worker *w, const struct gw_probe *probe)
{
	struct recorder *r = NEW(w->world->arena, struct recorder);

	*r = (struct recorder){w, probe, .id = world_random_u64(w->world)};
	(void)fiber_spawn(
	    w->world, "history", FIBER_STACK_GATEWAY, recorder_fiber, r);
}

/* ---- reading ---- */

/* Of each minute it keeps the record that includes the most gateways. */
static void
merge(struct cl_minute *day, uint32_t first, const struct cl_minutes *in)
{
	for (uint32_t i = 0; i < in->n_items; i++) {
		const struct cl_minute *x = &in->items[i];

		if (x->number >= first && x->number - first < CL_MINUTES_KEPT &&
		    x->gateways > day[x->number - first].gateways)
			day[x->number - first] = *x;
	}
}

struct err *
gw_history_read(struct gw_stmt *s, struct arena *a, struct cl_minutes *out)
{
	const struct cl_minutes_get get = {
	    minute_now(s->worker) - CL_MINUTES_KEPT};
	const struct gw_question q = {
	    CL_MSG_MINUTES_GET, CL_MSG_MINUTES, &get, gw_facts_deadline(s)};
	struct cl_minute *day = NEW_N(a, struct cl_minute, CL_MINUTES_KEPT);
	const struct gw_asked *asked;
	bool answered = false;
	uint32_t n;

	TRY(gw_need(s->worker, a, GW_NEED_METRICS_HISTORY));
	asked = gw_facts_ask(s->worker, a, &q, &n);
	for (uint32_t i = 0; i < n; i++)
		if (gw_facts_answered(&asked[i], &q)) {
			merge(day, get.since, asked[i].call.reply);
			answered = true;
		}
	if (!answered)
		return gw_stmt_unreached(s, a, "No node answered.");
	*out = (struct cl_minutes){.items = day};
	for (uint32_t i = 0; i < CL_MINUTES_KEPT; i++)
		if (day[i].gateways)
			day[out->n_items++] = day[i];
	return NULL;
}
