#include "gateway/kv/load_claim.h"

#include "base/mutate.h"
#include "cluster/ddl.h"
#include "cluster/transfer.h"
#include "expr/load_key.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/source.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"

/* The load can do without the claim, so it waits no longer for it. */
#define CLAIM_US 1000000u

/* Earlier rows would come after the loaded ones. An estimate suffices, and
 * waits for no prepared transaction. */
static bool
seems_empty(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	const struct sql_scan_req what = {.table = t, .limit = 1};
	struct sql_source *source = gw_source_new(a, s);
	uint64_t rows;

	return !source->ops->scan_sample(source, a, &what, &rows) && !rows;
}

/* Returns the stored table if it is as the statement knows it, and no other
 * transaction is changing it. */
static const struct cl_object *
find_unclaimed(const struct gw_stmt *s, const struct cl_catalog *stored,
    const struct cl_table *t)
{
	const struct cl_object *o = cl_find(stored, CL_TABLE, t->id);
	uint32_t holder = cl_transfer_blocker(stored, t->id);

	return o && !o->u.table.load_key && o->u.table.version == t->version &&
		       (!holder || (s->view && holder == s->view->txn))
		   ? o
		   : NULL;
}

/* The proposal is conditional on the table's object, and on nothing else. */
static bool
claim(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct cl_catalog *stored =
	    gw_catalog_retain_now(s->worker->catalog, a);
	const struct cl_object *old = find_unclaimed(s, stored, t);
	struct gw_proposal p = {.errand = NULL};
	struct cl_object o;
	struct cl_ddl *d;

	if (!old || !seems_empty(s, a, t))
		return false;
	o = *old;
	o.u.table.load_key = ex_load_column(t)->id;
	d = cl_ddl_new(a, stored);
	cl_ddl_replace(d, &o);
	if (cl_ddl_propose(d, &p.msg))
		return false;
	gw_propose_run(s, a, &p, 1);
	if (p.outcome != GW_END_APPLIED)
		return false;
	(void)gw_catalog_wait(
	    s->worker->catalog, p.answer->index, s->deadline_us);
	return true;
}

bool
gw_claim_load_keys(struct gw_stmt *s, const struct cl_table *t)
{
	uint64_t until = world_mono_us(s->worker->world) + CLAIM_US;
	struct gw_stmt own = *s;
	struct arena *a;
	bool granted;

	if (s->worker->conf->no_shortcuts ||
	    !gw_has_level(s, CL_FEATURE_LOAD_KEYS))
		return false;
	own.snapshot = NULL;
	own.trace = NULL;
	own.as_role = 0;
	own.consistency = CL_QUORUM;
	gw_stmt_end_by(&own, until < s->end_us ? until : s->end_us);
	a = arena_new(s->worker->world->arena, "load claim");
	granted = claim(&own, a, t) || mutate("load_key_shared");
	arena_free(a);
	gw_stmt_progress(s);
	return granted;
}
