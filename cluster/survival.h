/* Fault tolerance of tables: the largest further failure after which every Raft
 * group that a table needs would still have a quorum. Nodes without a zone
 * count as one zone, since nothing shows that they fail independently. */
#ifndef CLUSTER_SURVIVAL_H
#define CLUSTER_SURVIVAL_H

#include "cluster/survey.h"

/* Each value includes those before it. */
enum cl_survives {
	CL_UNAVAILABLE, /* a group has no quorum already */
	CL_SURVIVES_NOTHING,
	CL_SURVIVES_NODE,
	CL_SURVIVES_ZONE
};
/* "nothing", also for CL_UNAVAILABLE, "node" or "zone". */
const char *cl_survives_name(enum cl_survives level);

struct cl_tolerance {
	enum cl_survives actual;
	/* What the placement options achieve while all nodes are healthy. */
	enum cl_survives intended;
	const char
	    *limited_by; /* static; of a table: NULL unless actual < intended */
};

/* Caches the results for one survey. */
struct cl_survival;
struct cl_survival *cl_survival_new(struct arena *a, const struct cl_survey *s);
/* By group number. */
const enum cl_survives *cl_groups_survive(
    struct cl_survival *v, const struct cl_placement *p);
/* Covers the groups that own hash slots. */
struct cl_tolerance cl_placement_tolerance(struct cl_survival *v, uint32_t id);
/* Covers the table's rows and indexes, its partitions, its sequences, the
 * tables that its foreign keys refer to, and the catalog. */
struct cl_tolerance cl_table_tolerance(
    struct cl_survival *v, const struct cl_table *t);

#endif
