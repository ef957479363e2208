/* Nodes that all have the same command line create one cluster among them, or
 * join the one that exists (doc/internals/node-identity.md). Each data
 * directory consents to at most one cluster, and the first node creates the
 * cluster only with the consent of all. */
#ifndef STORAGE_MEMBER_BOOTSTRAP_H
#define STORAGE_MEMBER_BOOTSTRAP_H

#include "cluster/identity.h"
#include "storage/runtime/conn.h"

/* Refuses settings that contradict `bootstrap`. */
struct err *st_bootstrap_check(struct arena *a, const struct st_conf *c);
/* In the start fiber, for a directory without identity. Returns when the node
 * has created or joined a cluster, or is stopping. */
struct err *st_bootstrap(struct st_node *n, struct arena *a);
struct err *st_consent_serve(struct st_request *r, void *msg);

/* At the catalog leader: the request by which the joining node succeeds the
 * member that has its address, or NULL if it joins as an additional node. */
const struct cl_rejoin *st_bootstrap_replaces(
    const struct st_node *n, struct arena *a, const struct cl_join *m);

struct st_consent {
	uint8_t cluster[CL_CLUSTER_ID];
	bool proposed; /* this directory drew the id */
};
/* Format 1, golden vector in t/disk_test.c. */
void st_consent_put(struct buf *b, const struct st_consent *c);
bool st_consent_get(struct str bytes, struct st_consent *c);

#endif
