#include "storage/txn/announce.h"

#include "base/mutate.h"
#include "cluster/holders.h"
#include "cluster/key.h"
#include "cluster/site.h"
#include "storage/state/txns.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/settle.h"
#include "storage/txn/tablelocks.h"
#include "storage/txn/watch.h"

/* No other proposal asks that the row with the empty key be absent. */
static bool
is_announcement(const struct cl_propose *m)
{
	return !m->n_writes && m->n_conds > 1 &&
	       m->conds[0].kind == CL_COND_ABSENT &&
	       m->conds[0].key.len == CL_KEY_PREFIX;
}

/* It waits for the parts of all tables. */
static bool
announces_era(const struct cl_propose *m)
{
	return !m->n_writes && m->n_conds == 1 && cl_propose_site_cond(m);
}

static bool
locks_key_of(const struct st_lock_req *r, uint32_t table)
{
	for (uint32_t i = 0; i < r->n_runs; i++)
		if (cl_key_table(r->runs[i].first) <= table &&
		    cl_key_table(r->runs[i].last) >= table)
			return true;
	for (uint32_t i = 0; i < r->n; i++)
		if (cl_key_table(r->wants[i].key) == table)
			return true;
	return false;
}

/* The key may be that of an index entry, so its table does not matter. */
static bool
locks_removed_key(const struct st_lock_req *r)
{
	for (uint32_t i = 0; i < r->n_runs; i++)
		if (r->runs[i].fences)
			return true;
	for (uint32_t i = 0; i < r->n; i++)
		if (!r->wants[i].writes && r->wants[i].lock == CL_ROW_UPDATE)
			return true;
	return false;
}

static const struct st_part *
oldest_awaited(const struct st_prop *p, struct str table, struct str end)
{
	const struct st_txns *txns = p->group->txns;
	uint64_t after = p->m->conds[0].arg;

	if (announces_era(p->m))
		return list_empty(st_txns_parts(txns))
			   ? NULL
			   : LIST_ENTRY(st_txns_parts(txns)->next,
				 struct st_part, link);
	if (after == CL_AFTER_WRITES || mutate("announce_past_locks"))
		return st_txns_in_range(txns, table, end, NULL, 0);
	LIST_FOREACH(at, st_txns_parts(txns))
	{
		const struct st_part *x = LIST_ENTRY(at, struct st_part, link);

		if (after == CL_AFTER_LOCKS
			? locks_key_of(&x->locks, cl_key_table(table))
			: locks_removed_key(&x->locks))
			return x;
	}
	return NULL;
}

/* Parts are listed oldest first, so later writers cannot prolong the wait. */
static bool
await_parts(struct st_prop *p, struct str table, cl_stamp upto)
{
	struct str end = cl_key_after_prefix(p->arena, table);
	struct st_group *g = p->group;

	while (st_group_leads(g, &p->ballot)) {
		uint64_t now = world_mono_us(p->node->world);
		const struct st_part *oldest =
		    g->txns ? oldest_awaited(p, table, end) : NULL;
		enum wake why;

		if (!oldest || oldest->e.stamp > upto)
			return true;
		if (now >= p->deadline_us)
			break;
		st_settle_hurry(g);
		why = cond_wait(&g->settled, now + ST_SETTLE_PAUSE_US);
		if (why == WAKE_CANCEL)
			break;
		if (why == WAKE_DEADLINE)
			st_settle_old(g);
	}
	return false;
}

static void
report_leases(struct st_prop *p, uint32_t table)
{
	cl_stamp end = st_key_leases_report(
	    p->node, st_key_leases_table_end(p->group, table));

	if (end > p->out->leased && !mutate("announce_without_leases"))
		p->out->leased = end;
}

/* A write that has passed its token is in the log before the announcement. */
void
st_announce_begin(struct st_prop *p)
{
	if (is_announcement(p->m) && p->m->conds[0].arg == CL_AFTER_REMOVALS &&
	    !mutate("announce_keeps_tokens"))
		st_watch_revoke_all(p->node);
}

void
st_announce_finish(struct st_prop *p)
{
	cl_stamp upto = p->group->last_stamp;
	bool of_era = announces_era(p->m);

	if (p->out->outcome != CL_APPLIED ||
	    !(of_era || is_announcement(p->m)) ||
	    mutate("announce_past_prepared"))
		return;
	for (uint32_t i = !of_era; i < p->m->n_conds; i++) {
		const struct cl_cond *c = &p->m->conds[i];

		if (c->kind != CL_COND_SCHEMA)
			continue;
		if (!of_era && p->m->conds[0].arg == CL_AFTER_LOCKS)
			report_leases(p, cl_key_table(c->key));
		if (!await_parts(p, c->key, upto)) {
			p->out->outcome = CL_UNKNOWN;
			p->out->leader = p->group->raft->leader;
			return;
		}
	}
}
