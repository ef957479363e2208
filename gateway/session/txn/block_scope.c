#include "gateway/session/txn/block_scope.h"

#include <xxhash.h>

#include "cluster/hierarchy.h"
#include "gateway/session/session_int.h"
#include "gateway/stats/statement_stats.h"
#include "sql/access/need.h"

#define KINDS 1024u
/* So many blocks in a row must stay within a scope before it is used. */
#define BLOCKS_TO_LEARN 16u
/* With so few nodes, a round costs too little to risk an error. */
#define FEW_NODES 3u

/* A scope only grows, so a prediction is not wrong twice for one placement. */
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

	if (pr->utility || pr->calls_volatile || pr->calls_routines ||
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

static bool
has_few_nodes(const struct cl_catalog *c)
{
	const struct cl_object *o;
	uint32_t n = 0;

	for (size_t at = 0; n <= FEW_NODES && (o = cl_each(c, CL_MEMBER, &at));)
		n += !o->u.member.witness;
	return n <= FEW_NODES;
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

cl_scope
gw_block_scope(struct gw_portal *p, struct gw_snapshot *snap)
{
	struct gw_session *s = p->session;
	struct gw_worker *w = s->w;
	const struct gw_block_kind *k;
	uint64_t key[4];

	if (!w->conf->fast.block_scope || !gw_snapshots_are_local(w) ||
	    has_few_nodes(gw_worker_catalog(w)) || !is_distinctive(p))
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
	return k->key == snap->kind && k->blocks == BLOCKS_TO_LEARN
		   ? k->scope
		   : CL_SCOPE_ALL;
}

void
gw_block_scope_learn(struct gw_session *s)
{
	const struct gw_snapshot *snap = s->snapshot;
	struct gw_block_kind *k;
	cl_scope needed;

	if (!snap || !snap->kind)
		return;
	k = &s->w->block_kinds[snap->kind % KINDS];
	if (k->key != snap->kind)
		*k = (struct gw_block_kind){.key = snap->kind};
	/* A serializable writer fails anyway if it has read a row that has a
	 * newer version. After an error it is unknown whether it would write.
	 */
	needed = s->reads && (snap->failed || gw_overlay_bytes(s->overlay))
		     ? 0
		     : snap->exposed;
	if (snap->outdated || (k->blocks && needed & ~k->scope))
		k->blocks = 0;
	else if (k->blocks < BLOCKS_TO_LEARN && !snap->failed)
		k->blocks++;
	k->scope |= needed;
}
