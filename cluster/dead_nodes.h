/* The rules of self-repair: which nodes are dead, which have room for their
 * replicas, and how far the repair is (doc/internals/self-repair.md). All are
 * functions of a survey and its catalog. */
#ifndef CLUSTER_DEAD_NODES_H
#define CLUSTER_DEAD_NODES_H

#include "cluster/ddl.h"
#include "cluster/survey.h"

#define CL_REPAIR_AFTER_S     600u /* of a new cluster */
#define CL_REPAIR_AFTER_MAX_S (365u * 24 * 3600)

/* Returns the value that the node's flag `dead` should have. */
bool cl_should_be_dead(const struct cl_survey *s, const struct cl_member *m);
/* Adds the nodes' new flags and the resulting moves to `d`, an empty change of
 * the survey's catalog. The survey needs sizes. Returns false if no flag
 * changes; the caller then discards `d`. */
bool cl_repair_plan(
    struct arena *a, const struct cl_survey *s, struct cl_ddl *d);

struct cl_repair_status {
	const char *state;            /* static; as in skaidb.repairs */
	struct str reason;            /* why it waits; empty if it does not */
	uint32_t rebuilding, blocked; /* replicas of a dead node */
};
struct cl_repair_status cl_repair_status(
    struct arena *a, const struct cl_survey *s, const struct cl_member *m);

#endif
