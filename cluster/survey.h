/* A survey combines the nodes' HEALTH replies into one picture of the cluster.
 * The catalog leader decides on self-repair by it, and gateways report from it.
 * The nodes answer at different moments, so it is not a snapshot. */
#ifndef CLUSTER_SURVEY_H
#define CLUSTER_SURVEY_H

#include "cluster/catalog.h"
#include "cluster/msg.h"

enum cl_health_detail { /* numbers are on the wire */
	CL_HEALTH_GROUPS =
	    0, /* groups that the node leads, and unusable replicas */
	CL_HEALTH_SIZES = 1 /* all its replicas, with their sizes */
};

enum cl_replica_defect { /* numbers are on the wire; 0: none */
	CL_REPLICA_UNUSABLE = 1,
	/* From CL_FEATURE_TORN_LOGS on: it is healthy, but gives no vote. */
	CL_REPLICA_ABSTAINS = 2
};

struct cl_survey;

/* The catalog and all replies must outlive the survey. */
struct cl_survey *cl_survey_new(struct arena *a, const struct cl_catalog *c);
/* Adds a node's reply to *request. Returns true if another page follows, and
 * then advances *request to it. */
bool cl_survey_add(struct cl_survey *s, uint32_t member,
    const struct cl_health *reply, struct cl_health_get *request);

const struct cl_catalog *cl_survey_catalog(const struct cl_survey *s);
/* NULL if the node did not answer. */
const struct cl_health *cl_survey_reply(
    const struct cl_survey *s, uint32_t member);
/* The time for which no node has reached `member`, and most have tried. 0 if no
 * majority of the catalog's voters answered. */
uint64_t cl_survey_down_us(const struct cl_survey *s, uint32_t member);
/* The time for which every node has reached `member` without a break. */
uint64_t cl_survey_steady_us(const struct cl_survey *s, uint32_t member);

struct cl_voters {
	uint32_t n, n_healthy;
	uint32_t ids[CL_COPIES_MAX];
	bool healthy[CL_COPIES_MAX]; /* reachable, with a complete replica */
};
/* A group's voters according to its leader, or else to the catalog. */
struct cl_voters cl_survey_voters(
    const struct cl_survey *s, const struct cl_placement *p, uint32_t slot);
bool cl_survey_abstains(const struct cl_survey *s, uint32_t placement,
    uint32_t slot, uint32_t member);
/* The size of the group's largest replica, after CL_HEALTH_SIZES. */
uint64_t cl_survey_bytes(
    const struct cl_survey *s, uint32_t placement, uint32_t slot);

#endif
