#include "storage/txn/known.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/txn/parallel.h"
#include "storage/txn/reach.h"

/* Each point of a read searches the writes of its part. */
#define WRITES_MAX 512u

void
st_known_note(struct st_group *g, const struct st_txn *txn, cl_stamp committed)
{
	const struct st_tx *x = g ? st_txns_find(g->txns, txn) : NULL;
	struct st_part *p;

	if (!x || list_empty(&x->parts) || x->parts.next != x->parts.prev ||
	    !st_catalog_has_level(g->node, CL_FEATURE_KNOWN_COMMITS))
		return;
	p = LIST_ENTRY(x->parts.next, struct st_part, mate);
	if (p->locks.committed || committed < p->e.stamp || p->large ||
	    st_part_is_pushable(p))
		return;
	p->locks.committed = committed;
	cond_broadcast(&g->settled);
}

void
st_known_take(
    struct st_node *n, const struct cl_commit_notice *commits, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		const struct cl_commit_notice *c = &commits[i];
		struct st_group *g = st_group_exactly(
		    n, (struct st_gid){c->placement, c->slot, c->epoch});

		if (!g || g->state != ST_GROUP_LEADING)
			continue;
		st_parallel_reported(
		    g, &ST_MSG_TXN(c), c->committed, c->patient);
		st_known_note(g, &ST_MSG_TXN(c), c->committed);
	}
}

/* ---- reads ---- */

/* The anchor's snapshot must include the commit, which may be acknowledged.
 * Returns false if the group cannot serve that timestamp without a wait. */
static bool
raise_anchor(struct st_serving *on, struct st_group *g, cl_stamp committed)
{
	if (committed > g->applied_stamp + CL_READ_BOUND ||
	    (g->raft->applied < g->raft->last &&
		st_group_pending(g, g->raft->applied + 1)->entry.stamp <=
		    committed))
		return false;
	if (committed > g->applied_stamp &&
	    (g->node->clock.wrong || !st_clock_serve(g->node, committed)))
		return false;
	if (!mutate("anchor_below_known"))
		on->anchor_floor = cl_stamp_max(on->anchor_floor, committed);
	return true;
}

/* Returns NULL if the new row depends on the stored one. */
static const struct cl_write *
last_write(const struct st_part *p, struct str key)
{
	for (uint32_t i = p->e.n_writes; i-- > 0;) {
		const struct cl_write *w = &p->e.writes[i];

		if (str_eq(w->key, key))
			return w->kind == CL_WRITE_PUT ||
				       w->kind == CL_WRITE_DELETE
				   ? w
				   : NULL;
	}
	return NULL;
}

/* Copies the row, because the part may be resolved while the read runs. */
static void
add_row(struct st_serving *on, uint32_t i, const struct cl_write *w,
    cl_stamp committed)
{
	if (!on->known)
		on->known = NEW_N(on->arena, struct st_known_row, on->n);
	if (on->known[i].committed == committed)
		return;
	on->known[i] = (struct st_known_row){.committed = committed};
	if (w->kind == CL_WRITE_DELETE)
		return;
	on->known[i].value = arena_str(on->arena, w->value);
	cl_row_set_stamp((uint8_t *)(uintptr_t)on->known[i].value.p, committed);
}

bool
st_known_passes(
    struct st_serving *on, uint32_t i, struct str key, struct st_part *p)
{
	cl_stamp committed = p->locks.committed;
	const struct cl_write *w;

	if (!committed || !on->reads_parts || on->as ||
	    (!on->snapshot && !on->locks_rows) || p->e.n_writes > WRITES_MAX)
		return false;
	/* Only the timeline tells whether a later version is uncertain. */
	if (on->snapshot > CL_SNAPSHOT_NEW && committed > on->snapshot &&
	    !mutate("known_above_snapshot"))
		return !on->strict;
	w = last_write(p, key);
	if (!w || (on->snapshot == CL_SNAPSHOT_NEW &&
		      !raise_anchor(on, on->groups[i], committed)))
		return false;
	CODE_PROBE("read_of_known_commit", true);
	p->awaited |= on->locks_rows;
	if (!mutate("known_row_unseen"))
		add_row(on, i, w, committed);
	return true;
}

bool
st_known_is_newest(struct kv *kv, struct str key, struct st_known_row *row)
{
	struct cl_row_head stored, written;
	struct str value;

	if (!row->committed)
		return false;
	if (!kv_get(kv, KV_ROWS, key, &value) || !cl_row_head(value, &stored))
		stored = (struct cl_row_head){.flags = CL_ROW_TOMBSTONE};
	row->displaces = !cl_row_head(row->value, &written) ||
			 written.flags & CL_ROW_NEWCOMER ||
			 stored.flags & CL_ROW_TOMBSTONE;
	row->displaces &= !mutate("known_row_keeps_occupant");
	return stored.stamp <= row->committed;
}
