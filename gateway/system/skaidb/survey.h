/* A gateway's survey of the nodes (cluster/survey.h). */
#ifndef GATEWAY_SYSTEM_SKAIDB_SURVEY_H
#define GATEWAY_SYSTEM_SKAIDB_SURVEY_H

#include "cluster/shard_survey.h"
#include "cluster/survey.h"
#include "gateway/worker/worker.h"

/* For a caller whose request to a node has just timed out. */
#define GW_SURVEY_SHORT_US 300000u

/* Asks all nodes, and yields until they have answered or the deadline has come.
 * Below CL_FEATURE_SELF_REPAIR the survey shows only which nodes answer. */
struct cl_survey *gw_survey(struct gw_worker *w, struct arena *a,
    const struct cl_catalog *c, uint64_t deadline_us);

/* The same for the sizes and loads of shards. It needs
 * CL_FEATURE_ORDERED_SHARDS. */
void gw_survey_shards(struct gw_worker *w, struct arena *a,
    uint64_t deadline_us, struct cl_shard_survey *survey);

#endif
