#include "gateway/session/txn/block_scope.h"

#include <xxhash.h>

#include "cluster/hierarchy.h"
#include "gateway/session/session_int.h"
#include "gateway/stats/statement_stats.h"
#include "sql/access/need.h"

#define KINDS 1024u
/* So many blocks in a row must stay within a scope before it is used. */
#define BLOCKS_TO_LEARN 16u

/* How many of a worker's blocks in a row have ended with this scope. */
struct gw_block_kind {
	uint64_t key;
	cl_scope scope;
	uint32_t blocks;
};

static cl_scope
scope_of_table(const struct gw_portal *p, const struct cl_table *t)
{
	cl_scope scope = cl_scope_of(CL_PLACEMENT_CATALOG);
	const struct cl_table **all;
	uint32_t n;

	if (!t->partitioning.strategy && !t->was_inherited)
		return cl_scope_of(t->placement);
	all = cl_descendants(p->arena, p->env.catalog, t, &n);
	for (uint32_t i = 0; i < n; i++)
		scope |= cl_scope_of(all[i]->placement);
	return scope;
}

cl_scope
gw_statement_scope(const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	cl_scope scope = 0;

	if (pr->utility || pr->has_side_effects || pr->calls_routines ||
	    pr->fires_triggers)
		return CL_SCOPE_ALL;
	for (const struct sql_need *n = pr->needs; n; n = n->next) {
		const struct cl_table *t =
		    n->system ? NULL : cl_catalog_table(p->env.catalog, n->id);

		if (t)
			scope |= scope_of_table(p, t);
	}
	return scope ? scope : CL_SCOPE_ALL;
}

/* Blocks of all sorts begin with SELECT 1 or with a query of the catalog. */
static bool
is_distinctive(const struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;

	for (const struct sql_need *n = pr->needs; n; n = n->next)
		if (!n->system)
			return true;
	return pr->calls_routines;
}

/* A scope only grows, and kinds that collide share one. So a process never
 * forgets a wrong prediction. */
static _Atomic cl_scope *
scope_of_kind(const struct gw_snapshot *snap)
{
	return &gw_peers_process(snap->worker->peers)
		    ->block_scopes[snap->kind % GW_BLOCK_SCOPES];
}

/* Programs have no reason to be prepared to retry these blocks. */
static bool
must_not_fail(const struct gw_session *s)
{
	return gw_settings_derived(s->settings)->read_only ||
	       strcmp(gw_setting_get(s->settings, "transaction_deferrable"),
		   "on") == 0;
}

cl_scope
gw_block_scope(struct gw_portal *p, struct gw_snapshot *snap)
{
	struct gw_session *s = p->session;
	struct gw_worker *w = s->w;
	const struct gw_block_kind *k;
	uint64_t key[4];

	if (!w->conf->fast.block_scope || !gw_rounds_are_costly(w) ||
	    !is_distinctive(p) || must_not_fail(s))
		return CL_SCOPE_ALL;
	if (!w->block_kinds)
		w->block_kinds =
		    NEW_N(w->world->arena, struct gw_block_kind, KINDS);
	key[0] = gw_statement_query_id(p->st);
	key[1] = gw_session_info(s).database;
	key[2] = gw_session_info(s).role;
	key[3] = gw_txn_reads(s) != NULL;
	snap->kind = XXH3_64bits(key, sizeof key);
	k = &w->block_kinds[snap->kind % KINDS];
	return k->key == snap->kind && k->blocks == BLOCKS_TO_LEARN &&
		       k->scope == atomic_load(scope_of_kind(snap))
		   ? k->scope
		   : CL_SCOPE_ALL;
}

void
gw_block_scope_widen(const struct gw_snapshot *snap)
{
	if (snap->kind && snap->exposed & ~atomic_load(scope_of_kind(snap)))
		atomic_fetch_or(scope_of_kind(snap),
		    snap->predicted ? CL_SCOPE_ALL : snap->exposed);
}

void
gw_block_scope_learn(struct gw_session *s)
{
	const struct gw_snapshot *snap = s->snapshot;
	struct gw_block_kind *k;
	cl_scope scope;

	if (!snap || !snap->kind)
		return;
	k = &s->w->block_kinds[snap->kind % KINDS];
	if (k->key != snap->kind)
		*k = (struct gw_block_kind){.key = snap->kind};
	/* A serializable writer fails anyway if it has read a row that has a
	 * newer version. After an error it is unknown whether it would write.
	 */
	if (!s->reads || (!snap->failed && !gw_overlay_bytes(s->overlay)))
		gw_block_scope_widen(snap);
	scope = atomic_load(scope_of_kind(snap));
	if (snap->outdated || (k->blocks && scope != k->scope))
		k->blocks = 0;
	else if (k->blocks < BLOCKS_TO_LEARN && !snap->failed)
		k->blocks++;
	k->scope = scope;
}
