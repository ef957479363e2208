/* The mark that closes a Raft group for a dropped table
 * (doc/internals/schema-changes.md). From CL_FEATURE_DROP_FENCES on. */
#ifndef CLUSTER_DROPPED_H
#define CLUSTER_DROPPED_H

#include "cluster/marks.h"
#include "cluster/msg.h"

/* A gateway sends such a condition only after the drop has committed, so it
 * holds whatever the node's catalog says. */
static inline bool
cl_cond_marks_drop(const struct cl_cond *c)
{
	return c->kind == CL_COND_SCHEMA && c->arg == CL_SCHEMA_DROPPED;
}

#endif
