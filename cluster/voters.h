/* Chooses the voters of the catalog's Raft group. */
#ifndef CLUSTER_VOTERS_H
#define CLUSTER_VOTERS_H

#include "cluster/catalog.h"

/* A dead voter only makes the quorum larger. It stays to reach this many. */
#define CL_FEWEST_VOTERS 3u

/* A node as the catalog leader sees it. Between nodes that spread the voters
 * equally well, the lower value wins, so an outage alone changes no voter. */
enum cl_candidacy {
	CL_VOTER_LEADS,
	CL_VOTER_UP,
	CL_VOTER_DOWN,
	CL_NONVOTER_UP,
	CL_NONVOTER_DOWN /* never chosen */
};

typedef enum cl_candidacy cl_candidacy_fn(const void *arg, uint32_t member);

/* Writes up to `max` voters to `out` and returns their number. They are spread
 * evenly over the zones. There are as many as possible, unless only fewer keep
 * a quorum after the loss of any one zone. Once they are the voters, they are
 * chosen again, whichever of them leads. */
uint32_t cl_voters_choose(const struct cl_catalog *c,
    cl_candidacy_fn *candidacy, const void *arg, uint32_t max, uint32_t *out);

#endif
