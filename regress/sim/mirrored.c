#include "regress/sim/mirrored.h"

#include <inttypes.h>

#include "storage/raft/group.h"
#include "storage/state/txns.h"

/* Between two looks, and how many are remembered: some seconds. */
#define LOOK_US    10000u
#define LOOKS      512u
#define GROUPS_MAX 512u
/* Decisions of a group to look at, the newest. */
#define DECISIONS 16u

/* What was committed somewhere, at one moment. */
struct look {
	uint64_t at_ms; /* by a right clock */
	uint32_t n;
	struct known {
		struct st_gid gid;
		uint64_t committed;
	} groups[GROUPS_MAX];
};

struct watch {
	struct run *run;
	struct look *looks; /* a ring */
	uint64_t n;
	uint64_t next_us;
	cl_stamp upto; /* as the witness said last */
};

/* Nodes know groups in about the same order: the next one is mostly at *at. */
static void
note(struct look *l, const struct st_group *g, uint32_t *at)
{
	uint32_t i = 0;

	while (i < l->n && !st_gid_eq(l->groups[*at % l->n].gid, g->gid)) {
		i++;
		++*at;
	}
	if (i == l->n) {
		ASSERT(l->n < GROUPS_MAX);
		*at = l->n;
		l->groups[l->n++] = (struct known){g->gid, 0};
	}
	*at %= l->n;
	if (g->raft->committed > l->groups[*at].committed)
		l->groups[*at].committed = g->raft->committed;
	++*at;
}

static void
look_around(struct watch *w)
{
	const struct fleet *f = w->run->fleet;
	struct look *l = &w->looks[w->n++ % LOOKS];

	l->at_ms = sim_wall_us(w->run->sim) / 1000;
	l->n = 0;
	for (uint32_t i = 1; i < f->conf.nodes; i++) {
		const struct fleet_node *n = &f->nodes[i];
		const struct st_group *g;
		uint32_t hint = 0;
		size_t at = 0;

		while (n->ready && (g = st_group_next(n->node, &at)))
			if (st_group_loaded(g))
				note(l, g, &hint);
	}
}

/* The newest look that is not after what the witness says; NULL: too old. */
static const struct look *
look_before(const struct watch *w, uint64_t ms)
{
	for (uint64_t i = w->n; i > 0 && i + LOOKS > w->n; i--)
		if (w->looks[(i - 1) % LOOKS].at_ms <= ms)
			return &w->looks[(i - 1) % LOOKS];
	return NULL;
}

static void
check(struct watch *w, struct st_node *witness)
{
	const struct look *l = look_before(w, CL_STAMP_MS(w->upto));

	for (uint32_t i = 0; l && i < l->n; i++) {
		const struct known *k = &l->groups[i];
		const struct st_group *g =
		    st_group_find(witness, k->gid.placement, k->gid.slot);
		uint64_t applied = g ? g->raft->applied : 0;

		if (applied < k->committed &&
		    !cl_placement_retired(
			witness->catalog.snap, k->gid.placement))
			run_fail(w->run,
			    "the witness says that it has everything, and of "
			    "slot %u of placement %u it has entries up to "
			    "%" PRIu64 " of %" PRIu64,
			    k->gid.slot, k->gid.placement, applied,
			    k->committed);
	}
}

/* ---- nothing by halves ---- */

/* Has another node a part that the witness lacks? One that a decision is for is
 * committed. */
static bool
lacks_part(
    const struct watch *w, const struct st_group *g, const struct st_tx *x)
{
	const struct fleet *f = w->run->fleet;

	for (uint32_t i = 1; i < f->conf.nodes; i++) {
		const struct st_group *other =
		    f->nodes[i].ready ? st_group_find(f->nodes[i].node,
					    g->gid.placement, g->gid.slot)
				      : NULL;
		const struct st_tx *y = other && other->txns
					    ? st_txns_find(other->txns, &x->id)
					    : NULL;

		if (!y || !st_group_loaded(other))
			continue;
		LIST_FOREACH(at, &y->parts)
		if (!st_txns_part(g->txns, &x->id,
			LIST_ENTRY(at, struct st_part, mate)->e.part))
			return true;
	}
	return false;
}

static void
check_participant(struct watch *w, struct st_node *witness,
    const struct st_decision *d, struct st_gid gid)
{
	const struct st_group *g =
	    st_group_find(witness, gid.placement, gid.slot);
	const struct st_tx *x;

	/* In between two states. */
	if (!g || g->applying || !st_group_loaded(g))
		return;
	/* Its tables were dropped, or adopted with all their parts resolved. */
	if (cl_placement_retired(witness->catalog.snap, gid.placement))
		return;
	x = g->txns ? st_txns_find(g->txns, &d->id) : NULL;
	if (d->settled && x && !list_empty(&x->parts))
		run_fail(w->run,
		    "the witness forgets a decision of slot %u before slot %u "
		    "has carried it out",
		    d->id.gid.slot, gid.slot);
	/* What was resolved is forgotten then. */
	if (g->applied_stamp > d->deadline)
		return;
	if (x && !x->resolved && lacks_part(w, g, x))
		run_fail(w->run,
		    "the witness has a decision of slot %u and not all parts "
		    "in slot %u",
		    d->id.gid.slot, gid.slot);
	if (!x)
		run_fail(w->run,
		    "the witness has the decision of transaction %" PRIu64
		    " in group %u/%u and no part in group %u/%u",
		    d->id.stamp, d->id.gid.placement, d->id.gid.slot,
		    gid.placement, gid.slot);
}

static void
check_decision(
    struct watch *w, struct st_node *witness, const struct st_decision *d)
{
	for (uint32_t i = 0; i < d->n_participants; i++)
		check_participant(w, witness, d, d->participants[i]);
}

static void
check_whole(struct watch *w, struct st_node *witness)
{
	const struct st_group *g;
	size_t at = 0;

	while ((g = st_group_next(witness, &at))) {
		const struct list *all =
		    g->txns && !g->applying ? st_txns_decisions(g->txns) : NULL;
		struct list *l = all ? all->prev : NULL;

		for (uint32_t i = 0; l != all && i < DECISIONS; i++) {
			check_decision(w, witness,
			    LIST_ENTRY(l, struct st_decision, link));
			l = l->prev;
		}
	}
}

static void
tap_ev(void *arg, struct sim_host *from, struct sim_host *to, struct str bytes)
{
	struct watch *w = arg;
	const struct fleet_node *n = &w->run->fleet->nodes[0];

	(void)from, (void)to, (void)bytes;
	if (!n->ready || !n->node->witness)
		return;
	if (n->node->mirrored.upto != w->upto) {
		w->upto = n->node->mirrored.upto;
		if (w->upto)
			check(w, n->node);
	}
	if (sim_now(w->run->sim) < w->next_us)
		return;
	w->next_us = sim_now(w->run->sim) + LOOK_US;
	look_around(w);
	if (n->node->mirrored.whole && n->node->mirrored.holds)
		check_whole(w, n->node);
}

void
mirrored_watch(struct run *r)
{
	struct watch *w = NEW(sim_arena(r->sim), struct watch);

	w->run = r;
	w->looks = NEW_N(sim_arena(r->sim), struct look, LOOKS);
	sim_net_tap(r->sim, tap_ev, w);
}

const struct st_node *
mirrored_whole(const struct run *r)
{
	const struct fleet_node *f = &r->fleet->nodes[0];

	return f->ready && f->node->mirrored.whole && f->node->mirrored.upto
		   ? f->node
		   : NULL;
}
