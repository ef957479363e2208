#include "cluster/voters.h"

#include "base/mutate.h"
#include "cluster/zones.h"

struct choice {
	const struct cl_catalog *catalog;
	cl_candidacy_fn *candidacy;
	const void *arg;
	uint32_t *ids;
	uint32_t n;
};

#define INELIGIBLE UINT32_MAX

/* The cost of the node as the next voter. */
static uint32_t
cost(const struct choice *x, const struct cl_object *node)
{
	enum cl_candidacy candidacy;
	uint32_t peers = 0;

	if (!cl_member_stays(&node->u.member) ||
	    (node->u.member.dead && x->n >= CL_FEWEST_VOTERS))
		return INELIGIBLE;
	for (uint32_t i = 0; i < x->n; i++)
		if (x->ids[i] == node->id)
			return INELIGIBLE;
	candidacy = x->candidacy(x->arg, node->id);
	if (candidacy == CL_NONVOTER_DOWN)
		return INELIGIBLE;
	if (node->u.member.dead)
		peers = CL_COPIES_MAX;
	else if (!mutate("voters_ignore_zones"))
		peers = cl_zone_peers(x->catalog, x->ids, x->n, node->id);
	return peers * CL_NONVOTER_DOWN + candidacy;
}

static bool
add_cheapest(struct choice *x)
{
	uint32_t least = INELIGIBLE;
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(x->catalog, CL_MEMBER, &at))) {
		uint32_t own = cost(x, o);

		if (own < least) {
			least = own;
			x->ids[x->n] = o->id;
		}
	}
	x->n += least != INELIGIBLE;
	return least != INELIGIBLE;
}

/* Cuts the choice to its first n nodes. While one of those is down the other
 * present voters stay, because a smaller group would be closer to losing its
 * quorum. */
static uint32_t
cut(struct choice *x, uint32_t n)
{
	bool degraded = false;

	for (uint32_t i = 0; i < n; i++)
		degraded |= x->candidacy(x->arg, x->ids[i]) == CL_VOTER_DOWN;
	if (!degraded || mutate("voters_cut_while_down"))
		return n;
	for (uint32_t i = n; i < x->n; i++)
		if (x->candidacy(x->arg, x->ids[i]) <= CL_VOTER_DOWN)
			x->ids[n++] = x->ids[i];
	return n;
}

uint32_t
cl_voters_choose(const struct cl_catalog *c, cl_candidacy_fn *candidacy,
    const void *arg, uint32_t max, uint32_t *out)
{
	struct choice x = {c, candidacy, arg, NULL, 0};

	ASSERT(max <= CL_COPIES_MAX);
	x.ids = out;
	while (x.n < max && add_cheapest(&x))
		continue;
	/* Each prefix is the most even choice of its size. */
	for (uint32_t n = x.n; n && !mutate("voters_never_fewer"); n--)
		if (cl_quorum_outlasts_zone(c, out, n))
			return cut(&x, n);
	return x.n;
}
