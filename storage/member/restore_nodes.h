/* The nodes of the cluster that a restore creates. */
#ifndef STORAGE_MEMBER_RESTORE_NODES_H
#define STORAGE_MEMBER_RESTORE_NODES_H

#include "cluster/catalog.h"
#include "storage/node.h"

struct st_restore_nodes {
	struct cl_member *list; /* with the ids 1 to n */
	uint32_t n;
	uint32_t own; /* the id of this one */
	/* Tells this restore from all others that have the same input. */
	struct str label;
};

/* Describes a cluster of this node alone. */
const struct st_restore_nodes *st_restore_alone(
    struct arena *a, const struct st_conf *conf);
/* Parses a list of [alias=]address[/zone], in which this node must be. Errors
 * name `option`. */
struct err *st_restore_nodes_parse(struct arena *a, const struct st_conf *conf,
    const char *option, const char *text, struct st_restore_nodes *out);

/* Translates the pins of an old placement by the nodes' aliases. Returns false
 * unless the new cluster has them all. */
bool st_restore_pins(const struct st_restore_nodes *nodes,
    const struct cl_catalog *old, const struct cl_placement *p,
    uint32_t out[CL_COPIES_MAX]);

#endif
