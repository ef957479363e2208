#include "storage/txn/announce.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/state/txns.h"
#include "storage/txn/settle.h"

/* No other proposal asks that the row with the empty key be absent. */
static bool
is_announcement(const struct cl_propose *m)
{
	return !m->n_writes && m->n_conds > 1 &&
	       m->conds[0].kind == CL_COND_ABSENT &&
	       m->conds[0].key.len == CL_KEY_PREFIX;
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
		    g->txns ? st_txns_in_range(g->txns, table, end, NULL, 0)
			    : NULL;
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

void
st_announce_finish(struct st_prop *p)
{
	cl_stamp upto = p->group->last_stamp;

	if (p->out->outcome != CL_APPLIED || !is_announcement(p->m) ||
	    mutate("announce_past_prepared"))
		return;
	for (uint32_t i = 1; i < p->m->n_conds; i++) {
		const struct cl_cond *c = &p->m->conds[i];

		if (c->kind == CL_COND_SCHEMA &&
		    !await_parts(p, c->key, upto)) {
			p->out->outcome = CL_UNKNOWN;
			p->out->leader = p->group->leader;
			return;
		}
	}
}
