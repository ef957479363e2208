#include "storage/placement/balance.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/ddl.h"
#include "storage/placement/rounds.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/txn/propose.h"

/* Between two looks. */
#define LOOK_US 1000000u

static bool
has_copies(const struct cl_catalog *c, uint32_t member)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		if (cl_placement_has(&o->u.placement, member))
			return true;
	return false;
}

/* Members that are removed, and are needed no more. */
static bool
take_off(const struct cl_catalog *c, struct cl_ddl *d)
{
	const struct cl_object *o;
	bool some = false;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at))) {
		if (!o->u.member.leaves ||
		    (has_copies(c, o->id) && !mutate("removed_with_copies")))
			continue;
		cl_ddl_drop(d, CL_MEMBER, o->id);
		some = true;
	}
	if (some)
		cl_ddl_members(d);
	return some;
}

/* False: there may be more to do. */
static bool
look(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "balance");
	struct cl_catalog *c = st_catalog_pin(n, a);
	struct cl_ddl *d = cl_ddl_new(a, c);
	bool gone = take_off(c, d),
	     moves = st_links_all_alive(n) && cl_ddl_spread(d);

	moves |= cl_ddl_follow(d);
	if ((gone || moves) && st_propose_ddl(n, a, d))
		LOG(n->world, LOG_INFO, "balance", "changed",
		    "members=%d copies=%d", gone, moves);
	arena_free(a);
	return !gone && !moves;
}

/* Such a placement waits for a node to come up, which changes no catalog. */
static bool
lacks_groups(const struct cl_catalog *c)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		if (p->ranged && p->n_slots < cl_placement_groups_needed(c, p))
			return true;
	}
	return false;
}

static void
balance_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	uint64_t seen = 0; /* a version of the catalog that wants nothing */

	while (n->state <= ST_NODE_SERVING) {
		uint64_t next = world_mono_us(n->world) + LOOK_US;
		uint64_t version = cl_catalog_version(n->catalog.snap);

		if (version != seen && st_leads_catalog(n) && look(n) &&
		    !lacks_groups(n->catalog.snap))
			seen = version;
		st_rest_until(n, next);
	}
	st_background_end(n);
}

void
st_balance_start(struct st_node *n)
{
	st_background(n, "balance", balance_fiber, n);
}
