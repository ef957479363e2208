#include "storage/txn/push.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/key.h"
#include "storage/rows/unapplied.h"
#include "storage/runtime/clock.h"
#include "storage/txn/reach.h"

/* Between two calls the reader checks whether the parts are still there. */
#define CALL_US 1000000u

static const struct st_part *
first_part(const struct st_tx *x)
{
	return LIST_ENTRY(x->parts.next, struct st_part, mate);
}

static void
widen(struct st_unapplied_part *u, struct str first, struct str last)
{
	if (!u->first.len || cl_key_cmp(first, u->first) < 0)
		u->first = first;
	if (!u->last.len || cl_key_cmp(last, u->last) > 0)
		u->last = last;
}

/* Copies what the read needs, because the part may go while the read runs. */
static void
add_unapplied(struct st_serving *on, const struct st_group *g,
    const struct st_tx *x, const struct st_part *p)
{
	struct st_unapplied_part u = {
	    .committed = x->learned.committed, .n_keys = p->n_keys};
	const struct st_lock_req *r = &p->locks;
	struct st_unapplied *all = on->unapplied;
	uint64_t id[] = {st_group_lane(g->gid), p->e.index};
	struct buf key;

	if (!all) {
		all = on->unapplied = NEW(on->arena, struct st_unapplied);
		on->listed = map_new(on->arena);
	}
	if (map_get(on->listed, MAP_KEY(&id)))
		return;
	map_put(on->listed, MAP_KEY(&id), all);
	for (uint32_t i = 0; i < r->n_runs; i++)
		widen(&u, r->runs[i].first, r->runs[i].last);
	if (r->n)
		widen(&u, r->wants[0].key, r->wants[r->n - 1].key);
	u.first = arena_str(on->arena, u.first);
	u.last = arena_str(on->arena, u.last);
	buf_init(&key, on->arena);
	st_key_part(&key, g->gid, &x->id, p->e.part);
	u.record = buf_view(&key);
	all->parts = arena_more(on->arena, all->parts, all->n_parts,
	    &all->cap_parts, sizeof *all->parts);
	all->parts[all->n_parts++] = u;
}

enum st_obstacle
st_push_judge(struct st_serving *on, const struct st_group *g,
    const struct st_tx *x, const struct st_part *p)
{
	const struct st_tx_learned *l = &x->learned;
	/* A strict read also needs to know that the commit was not acknowledged
	 * before its snapshot began. */
	bool certain =
	    !on->strict || (l->above && (l->pushed_us >= on->begun_us ||
					    mutate("old_push_trusted")));

	if (!st_part_is_pushable(p) ||
	    (!on->estimates && (!on->snapshot || on->as)))
		return ST_OBSTACLE_WAIT;
	if (on->estimates || l->outcome == CL_ABORT)
		return ST_OBSTACLE_NONE;
	if (on->snapshot == CL_SNAPSHOT_NEW)
		return ST_OBSTACLE_STAMP;
	if (certain && l->above >= on->snapshot)
		return ST_OBSTACLE_NONE;
	if (l->outcome != CL_COMMIT)
		return ST_OBSTACLE_PUSH;
	if (l->committed > on->snapshot &&
	    (certain || (on->ceiling && l->committed > on->ceiling)))
		return ST_OBSTACLE_NONE;
	if (!on->reads_parts)
		return ST_OBSTACLE_WAIT;
	CODE_PROBE("read_of_unapplied_part", true);
	if (!mutate("unapplied_rows_unseen"))
		add_unapplied(on, g, x, p);
	return ST_OBSTACLE_NONE;
}

/* A decision is kept while the transaction has parts anywhere, unless it is an
 * abort. So the answer holds for the groups that still have some. */
static void
learn(struct st_serving *on, const struct st_txn *id,
    const struct cl_told *told, uint64_t sent_us)
{
	for (size_t i = 0; i < on->n; i++) {
		struct st_tx *x = st_txns_find(on->groups[i]->txns, id);

		if (!x || list_empty(&x->parts))
			continue;
		st_txns_learn(x, told->outcome, told->committed);
		if (!told->above)
			continue;
		x->learned.above = cl_stamp_max(x->learned.above, told->above);
		if (x->learned.pushed_us < sent_us)
			x->learned.pushed_us = sent_us;
	}
}

bool
st_push(struct st_serving *on, const struct st_tx *x)
{
	struct st_txn id = x->id;
	struct cl_outcome_get m = st_outcome_message(&first_part(x)->e);
	uint64_t now = world_mono_us(on->node->world);
	struct arena *a = arena_new(on->arena, "push");
	const struct cl_told *told;
	struct st_reached r;
	bool passed = false;

	m.deadline = st_txns_deadline(x, m.deadline);
	m.above = on->snapshot;
	if (st_reach(on->node, a, id.gid, CL_MSG_OUTCOME_GET, &m,
		now + CALL_US < on->deadline_us ? now + CALL_US
						: on->deadline_us,
		&r) &&
	    r.kind == CL_MSG_OUTCOME && !r.why) {
		told = r.msg;
		learn(on, &id, told, now);
		passed = told->above >= m.above || told->outcome == CL_ABORT ||
			 (told->outcome == CL_COMMIT && told->committed);
		CODE_PROBE("transaction_pushed", told->above != 0);
	}
	arena_free(a);
	return passed;
}

static bool
is_sealed(const struct st_tx *x)
{
	LIST_FOREACH(at, &x->parts)
	{
		if (!st_part_is_pushable(LIST_ENTRY(at, struct st_part, mate)))
			return true;
	}
	return false;
}

/* The gateway seals the transaction by a part in this group that is not
 * pushable, and commits at or above that part's stamp. No other term can
 * commit, so the promise need not outlast this one, and leadership need not be
 * verified. */
bool
st_push_grant(struct st_group *g, const struct st_tx *x, cl_stamp stamp)
{
	if (x && is_sealed(x) && !mutate("pushed_past_seal"))
		return false;
	return mutate("push_unnoted") || st_clock_serve(g->node, stamp);
}
