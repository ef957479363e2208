#include "gateway/schema/await_change.h"

#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/affected.h"
#include "gateway/schema/partners.h"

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

struct err *
gw_await_table(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct search x = {.table = t->id};

	TRY(gw_change_run(s, a, find_blocker, &x));
	if (x.blocker.txn)
		TRY(gw_pending_await(s, a, x.blocker));
	return gw_table_await_maintenance(s, a, t, false);
}

/* Only the lock manager is asked, because barriers would delay writers. */
static struct err *
try_lock(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	uint32_t savepoint;
	struct err *e;

	if (!gw_rowlocks_of(s))
		return NULL;
	savepoint = gw_rowlocks_savepoint(s->locks);
	e = gw_relation_lock(
	    s, a, cl_table_oid(t), t->name, CL_SCHEMA_CHANGE, true);
	gw_rowlocks_back(s->locks, savepoint);
	return e;
}

static void
add_partners(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t)
{
	const struct cl_foreign *f;

	for (size_t at = 0; (f = cl_foreign_of(c, t->id, &at));)
		gw_affected_partner(w, c, cl_catalog_table(c, f->parent), t);
	for (size_t at = 0; (f = cl_foreign_to_rows(c, t->id, &at));)
		if (gw_child_can_pass(c, f->table))
			gw_affected_partner(
			    w, c, cl_catalog_table(c, f->table), NULL);
		else
			gw_affected_writers(
			    w, c, cl_catalog_table(c, f->table));
}

struct err *
gw_table_is_busy(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t, bool *busy)
{
	struct gw_user_wait w = {.stmt = s, .arena = a};
	struct search x = {.table = t->id};
	struct err *e;

	*busy = false;
	if (cl_id_is_temp(t->id))
		return NULL;
	TRY(gw_change_run(s, a, find_blocker, &x));
	e = try_lock(s, a, t);
	if (!err_is(e, ERRCODE_LOCK_NOT_AVAILABLE))
		TRY(e);
	if (gw_pending_awaits_users(s)) {
		gw_affected_writers(&w, s->catalog, t);
		gw_affected_by_rule(&w, s->catalog, t, GW_RULE_MOVES_ROWS);
		add_partners(&w, s->catalog, t);
	}
	*busy = x.blocker.txn || e || gw_users_any(&w);
	return NULL;
}
