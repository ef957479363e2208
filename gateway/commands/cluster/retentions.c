#include "gateway/commands/cluster/retentions.h"

#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/retention.h"
#include "gateway/replication/owner.h"
#include "gateway/schema/change.h"
#include "gateway/worker/options.h"

#define PAUSE_US 100000u
#define IDLE_US  1000000u

struct recorder {
	struct gw_worker *worker;
	/* A bit for each retention: it was recorded since the options last
	 * changed, and it is in the list that was computed last. */
	uint32_t recorded, listed;
};

static bool
deletes_by(
    const struct gw_worker *w, const struct cl_catalog *c, struct str name)
{
	if (str_has_prefix(name, STR("archive")))
		return *conf_text(w->settings, "archive");
	if (str_has_prefix(name, STR("backup")))
		return *conf_text(w->settings, "backup.schedule");
	return str_has_prefix(name, STR("slot")) &&
	       cl_kind_count(c, CL_REPLICATION_SLOT);
}

/* Returns whether the former values of `c` have to become *out. */
static bool
revise(struct recorder *r, struct arena *a, const struct cl_catalog *c,
    struct str *out)
{
	struct gw_worker *w = r->worker;
	struct str stored = cl_stored_settings(c), old = cl_former_settings(c);
	const char *name;

	*out = old;
	r->listed = 0;
	for (size_t i = 0; (name = cl_retention_name(i)); i++) {
		if (!deletes_by(w, c, str_c(name)))
			continue;
		r->listed |= 1u << i;
		*out = cl_retention_use(a, *out, name,
		    cl_option_under(w->settings, stored, name),
		    !(r->recorded & 1u << i));
	}
	if (r->listed == r->recorded && str_eq(*out, old))
		return false;
	*out = cl_retention_trim(a, *out, gw_peers_time_us(w->peers),
	    (uint64_t)cl_option_under(w->settings, stored, "retention_grace"));
	return !str_eq(*out, old);
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct cl_object o = *cl_find(ch->catalog, CL_CLUSTER, 0);
	struct str former;
	struct buf all;

	ch->apart = ch->unlogged = true;
	ch->nothing = !revise(arg, ch->own, ch->catalog, &former);
	if (ch->nothing)
		return NULL;
	buf_init(&all, ch->own);
	buf_str(&all, cl_stored_settings(ch->catalog));
	buf_str(&all, former);
	o.u.cluster.settings = buf_view(&all);
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* After an error the longer value stays in force, and the next pass retries. */
static void
run_pass(struct recorder *r, struct arena *a)
{
	const struct cl_catalog *c = gw_catalog_now(r->worker->catalog);
	const char *name;
	struct str former;

	if (!c || !cl_catalog_cluster(c) || cl_catalog_is_mirror(c))
		return;
	/* A value may be lowered before any deletion has asked for it. */
	for (size_t i = 0; (name = cl_retention_name(i)); i++)
		if (deletes_by(r->worker, c, str_c(name)))
			(void)gw_retention_or(r->worker, name, 0);
	if (gw_level(r->worker) < CL_FEATURE_RETENTION_GRACE)
		return;
	if (revise(r, a, c, &former)) {
		struct gw_owner *owner = NEW(a, struct gw_owner);

		gw_owner_init(owner, r->worker, a, 0);
		if (gw_change_run(gw_owner_stmt(owner), a, decide, r))
			return;
	}
	r->recorded = r->listed;
}

static void
recorder_fiber(void *arg)
{
	struct gw_worker *w = arg;
	struct arena *a = arena_new(w->world->arena, "retentions");
	struct recorder r = {.worker = w};
	uint64_t seen = 0;

	for (; !gw_worker_stopping(w); arena_reset(a)) {
		uint64_t version = gw_catalog_version(w->catalog);
		uint64_t generation = gw_options_refresh(w);

		if (generation != seen)
			r.recorded = 0;
		seen = generation;
		run_pass(&r, a);
		(void)fiber_sleep(w->world, world_mono_us(w->world) + PAUSE_US);
		if (!gw_worker_stopping(w))
			(void)gw_catalog_wait(w->catalog, version + 1,
			    world_mono_us(w->world) + IDLE_US);
	}
	arena_free(a);
}

void
gw_retentions_start(struct gw_worker *w)
{
	(void)fiber_spawn(
	    w->world, "retentions", FIBER_STACK_GATEWAY, recorder_fiber, w);
}
