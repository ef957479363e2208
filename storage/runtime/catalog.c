#include "storage/runtime/catalog.h"

#include "base/mutate.h"
#include "storage/runtime/liveness.h"

#define CUT_OFF_CHECK_US 500000u

bool
st_catalog_has_level(const struct st_node *n, uint32_t level)
{
	const struct cl_cluster *c =
	    n->catalog.snap ? cl_catalog_cluster(n->catalog.snap) : NULL;

	return c && c->level >= level;
}

struct cl_catalog *
st_catalog_pin(struct st_node *n, struct arena *a)
{
	struct cl_catalog *c = cl_catalog_ref(n->catalog.snap);

	cl_catalog_keep(c, a);
	return c;
}

bool
st_catalog_is_member(const struct st_node *n, struct st_gid gid)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, gid.placement);

	if (!n->id.known)
		return false;
	/* The catalog group's own log names its voters, and the local replica
	 * may be ahead of this node's cached catalog. */
	if (gid.placement == CL_PLACEMENT_CATALOG)
		return n->catalog.holds && gid.epoch == 1 && gid.slot == 0;
	if (!p || p->waits || gid.slot >= p->n_slots ||
	    p->slots[gid.slot].epoch != gid.epoch)
		return false;
	return st_catalog_has_copy(n, &p->slots[gid.slot]);
}

bool
st_catalog_has_copy(const struct st_node *n, const struct cl_slot_map *s)
{
	return n->witness || cl_slot_has(s, n->id.member);
}

void
st_catalog_learn(struct st_node *n)
{
	n->catalog.holds = true;
}

static bool
is_cut_off_from_catalog(struct st_node *n)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_CATALOG);
	unsigned silent = 0;

	for (unsigned i = 0; p && i < p->slots[0].n; i++)
		silent += st_link_silenced(n, p->slots[0].members[i]);
	return silent && silent * 2 >= p->slots[0].n &&
	       !mutate("scan_waits_while_cut_off");
}

bool
st_catalog_await(struct st_node *n, uint64_t catalog, uint64_t deadline_us)
{
	while (cl_catalog_version(n->catalog.snap) < catalog) {
		uint64_t next = world_mono_us(n->world) + CUT_OFF_CHECK_US;

		if (!st_catalog_wait(
			n, catalog, next < deadline_us ? next : deadline_us) &&
		    (world_mono_us(n->world) < next ||
			is_cut_off_from_catalog(n)))
			return false;
	}
	return true;
}

bool
st_catalog_wait(struct st_node *n, uint64_t version, uint64_t deadline_us)
{
	while (cl_catalog_version(n->catalog.snap) < version) {
		enum wake why;

		if (n->state > ST_NODE_SERVING)
			return false;
		n->catalog.n_waiting++;
		cond_signal(&n->catalog.wanted);
		why = cond_wait(&n->catalog.changed, deadline_us);
		n->catalog.n_waiting--;
		if (why != WAKE_EVENT)
			return cl_catalog_version(n->catalog.snap) >= version;
	}
	return true;
}

bool
st_catalog_in_burst(const struct st_node *n)
{
	return world_mono_us(n->world) < n->catalog.burst_until_us;
}
