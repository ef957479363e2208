#include "regress/sim/rest.h"

#include <inttypes.h>

#include "regress/sim/replicas.h"
#include "storage/raft/catalog.h"
#include "storage/raft/group.h"
#include "storage/txn/rowlocks.h"

struct rest {
	const struct fleet *fleet;
	struct st_node *node; /* NULL: it is down */
	uint64_t parts, open;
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
	r->parts += key.p[0] == 'Y';
	return key.p[0] <= 'Y';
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
		r.node = f->nodes[i].node;
		engine_mem_each(
		    f->nodes[i].disk.disk, KV_META, STR("D"), rest_ev, &r);
		locks += r.node ? locks_of(r.node) : 0;
	}
	if (!r.parts && !r.open && !locks)
		return NULL;
	return arena_printf(a,
	    "%" PRIu64 " prepared parts, %" PRIu64 " open decisions, %" PRIu64
	    " locks",
	    r.parts, r.open, locks);
}
