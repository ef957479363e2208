#include "regress/sim/rest.h"

#include <inttypes.h>

#include "regress/sim/replicas.h"
#include "storage/raft/elect.h"
#include "storage/raft/group.h"
#include "storage/runtime/catalog.h"
#include "storage/txn/rowlocks.h"

struct rest {
	const struct fleet *fleet;
	struct st_node *node; /* NULL: it is down */
	uint64_t parts, open;
	struct st_gid gid;    /* of the last part */
	uint32_t at, part_at; /* the index of `node`, and of that part's node */
};

/* What a node keeps of groups that it is no member of any more nobody asks for;
 * and one that was asked for nothing since its process began, as when all
 * tables have left it, settles its decisions once it is. */
static bool
is_served(const struct rest *r, struct str key)
{
	struct cur c = cur_of(str_skip(key, 1));
	const struct st_group *g;
	struct st_gid gid;

	if (!r->node || !st_gid_get(&c, &gid))
		return true;
	g = st_group_find(r->node, gid.placement, gid.slot);
	return st_catalog_is_member(r->node, gid) &&
	       !replicas_was_removed(r->fleet, r->node, gid) &&
	       (key.p[0] == 'Y' || (g && g->state != ST_GROUP_CLOSED));
}

static bool
rest_ev(void *arg, struct str key, struct str val)
{
	struct rest *r = arg;

	if (!is_served(r, key))
		return key.p[0] <= 'Y';
	/* A decision: format, index, stamp, outcome, deadline, settled. */
	if (key.p[0] == 'D' && val.len > 26)
		r->open += val.p[17] == CL_COMMIT && val.p[26] == 0;
	if (key.p[0] == 'Y') {
		struct cur c = cur_of(str_skip(key, 1));

		r->parts++;
		r->part_at = r->at;
		(void)st_gid_get(&c, &r->gid);
	}
	return key.p[0] <= 'Y';
}

struct waking {
	struct st_node *node;
	struct st_gid gid;
};

static void
wake_group(void *arg)
{
	const struct waking *w = arg;
	struct st_refusal refusal;

	(void)st_group_lead(w->node, w->gid, 0, WORLD_FOREVER, &refusal);
}

struct waker {
	const struct fleet_node *node;
	struct arena *arena;
	bool any;
};

static bool
wake_ev(void *arg, struct str key, struct str val)
{
	struct waker *k = arg;
	struct waking w = {.node = k->node->node};
	struct cur c = cur_of(str_skip(key, 1));
	const struct st_group *g;

	(void)val;
	if (key.p[0] != 'Y' || !st_gid_get(&c, &w.gid))
		return false;
	g = st_group_find(w.node, w.gid.placement, w.gid.slot);
	if (g && g->state != ST_GROUP_CLOSED)
		return true;
	k->any = true;
	sim_spawn(k->node->host, "wake", wake_group,
	    arena_dup(k->arena, &w, sizeof w));
	return true;
}

bool
rest_wake(const struct fleet *f, struct arena *a)
{
	struct waker k = {.arena = a};

	for (k.node = f->nodes; k.node < f->nodes + f->conf.nodes; k.node++)
		if (k.node->node)
			engine_mem_each(
			    k.node->disk.disk, KV_META, STR("Y"), wake_ev, &k);
	return k.any;
}

static uint64_t
locks_of(const struct st_node *n)
{
	uint64_t locks = st_rowlocks_count(n);
	const struct st_group *g;
	size_t at = 0;

	while ((g = st_group_next(n, &at)))
		if (g->arena)
			locks += g->locks.n_reqs;
	return locks;
}

const char *
rest_left(const struct fleet *f, struct arena *a)
{
	struct rest r = {.fleet = f};
	uint64_t locks = 0;

	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		r.at = i;
		r.node = f->nodes[i].node;
		engine_mem_each(
		    f->nodes[i].disk.disk, KV_META, STR("D"), rest_ev, &r);
		locks += r.node ? locks_of(r.node) : 0;
	}
	if (!r.parts && !r.open && !locks)
		return NULL;
	return arena_printf(a,
	    "%" PRIu64 " prepared parts, %" PRIu64 " open decisions, %" PRIu64
	    " locks%s",
	    r.parts, r.open, locks,
	    r.parts ? arena_printf(a,
			  "; a part is in placement=%u slot=%u on node-%u",
			  (unsigned)r.gid.placement, (unsigned)r.gid.slot,
			  r.part_at + 1)
		    : "");
}
