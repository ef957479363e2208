/* A cluster's id, which --init draws at random, and the vote by which a program
 * picks one cluster when its seed addresses lead to several. */
#ifndef CLUSTER_IDENTITY_H
#define CLUSTER_IDENTITY_H

#include "base/err.h"
#include "base/str.h"

#define CL_CLUSTER_ID 16 /* bytes */

/* The id as 32 hexadecimal digits. */
const char *cl_cluster_id_text(
    struct arena *a, const uint8_t id[CL_CLUSTER_ID]);
/* Reads the setting cluster.id. */
struct err *cl_cluster_id_parse(
    struct arena *a, const char *text, uint8_t id[CL_CLUSTER_ID]);

struct cl_seed {
	struct str addr;
	bool answered;
	uint8_t cluster[CL_CLUSTER_ID];
};

struct cl_seed_vote {
	size_t answers;
	size_t votes; /* for `cluster` */
	const uint8_t
	    *cluster; /* that most seeds named; NULL without answers */
	bool tied;    /* another cluster has as many votes */
};
struct cl_seed_vote cl_seeds_count(const struct cl_seed *seeds, size_t n);
/* Each seed with its answer, for a message. */
const char *cl_seeds_text(
    struct arena *a, const struct cl_seed *seeds, size_t n);

#endif
