/* Whether a node may stop now: every Raft group in which it votes must keep a
 * quorum of usable replicas without it. The answer reserves nothing, so it
 * holds for one node at a time. */
#ifndef CLUSTER_MAY_STOP_H
#define CLUSTER_MAY_STOP_H

#include "cluster/survey.h"

/* The groups that need the node. */
struct cl_stop_verdict {
	uint32_t waiting;     /* until another replica is usable */
	uint32_t unprotected; /* for good: they have under three replicas */
	const char *reason;   /* NULL: the node may stop */
};

struct cl_stop_verdict cl_may_stop(
    struct arena *a, const struct cl_survey *s, uint32_t member);

#endif
