/* Decides whether a Raft group has lost its quorum, and gives such a group a
 * new epoch (doc/internals/lost-groups.md). Pure functions, shared by the
 * catalog leader and by ALTER CLUSTER DECLARE LOST. */
#ifndef CLUSTER_REMNANTS_H
#define CLUSTER_REMNANTS_H

#include "cluster/ddl.h"

/* A node is *absent* if it has answered no other node for so long. */
#define CL_ABSENT_US 5000000u

/* The nodes' replies to REMNANTS_GET for one placement. They and the catalog
 * must outlive it. */
struct cl_census;

struct cl_census *cl_census_new(
    struct arena *a, const struct cl_catalog *c, uint32_t placement);
void cl_census_add(
    struct cl_census *s, uint32_t member, const struct cl_remnants *reply);

struct cl_group_fate {
	enum {
		CL_GROUP_HAS_QUORUM,
		CL_GROUP_UNCLEAR, /* a node has neither answered nor is absent
				   */
		CL_GROUP_LOST
	} state;
	/* Of a lost group: */
	uint32_t survivor; /* has the newest complete replica; 0: none has */
	cl_stamp stamp;    /* of its last entry */
	bool in_doubt;     /* parts in other groups need it for their outcome */
	bool abandoned;    /* all its absent nodes are dead or being removed */
};

struct cl_group_fate cl_census_fate(const struct cl_census *s, uint32_t group);
/* Whether a majority of every group that holds rows has answered. Otherwise the
 * census may have missed parts that are in doubt. */
bool cl_census_is_exhaustive(const struct cl_census *s);

/* Gives a new epoch to each flagged group, which must be lost, and marks its
 * rows. `d` is a change of the census' catalog. 55000 if that is not possible
 * now. */
struct err *cl_census_replace(
    const struct cl_census *s, struct cl_ddl *d, const bool *groups);
/* Completes such a change of any number of placements, and lets the groups grow
 * again. 55000 if an adoption in progress could not end afterwards. */
struct err *cl_census_finish(struct arena *a, struct cl_ddl *d);

#endif
