#include "gateway/schema/await_change.h"

#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/pending_change.h"

struct search {
	uint32_t table;
	struct cl_blocker blocker;
};

static struct err *
find_blocker(struct gw_change *ch, void *arg)
{
	struct search *x = arg;
	struct gw_claim claim = {
	    cl_find(ch->catalog, CL_TABLE, x->table), .changed = true};
	struct gw_claims claims = {
	    &claim, claim.after != NULL, .dropped = map_new(ch->own)};

	x->blocker = gw_claims_blocker(ch, &claims);
	ch->nothing = true;
	return NULL;
}

static struct err *
await_locks(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	uint32_t savepoint;
	struct err *e;

	if (!gw_rowlocks_of(s))
		return NULL;
	savepoint = gw_rowlocks_savepoint(s->locks);
	e = gw_table_lock(s, a, t, CL_MAINTENANCE, false);
	gw_rowlocks_back(s->locks, savepoint);
	return e;
}

struct err *
gw_await_table(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct search x = {.table = t->id};

	TRY(gw_change_run(s, a, find_blocker, &x));
	if (x.blocker.txn)
		TRY(gw_pending_await(s, a, x.blocker));
	return await_locks(s, a, t);
}
