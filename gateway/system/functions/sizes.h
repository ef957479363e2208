/* Sizes of relations, from the nodes' row counts. The nodes are asked once per
 * statement. */
#ifndef GATEWAY_SYSTEM_FUNCTIONS_SIZES_H
#define GATEWAY_SYSTEM_FUNCTIONS_SIZES_H

#include "cluster/catalog.h"

struct gw_session;

/* Rows and bytes of one replica of a table or index; 0 for other objects, and
 * outside a running statement. `o` is of the statement's catalog. Can wait. */
void gw_relation_estimate(struct gw_session *s, const struct cl_object *o,
    uint64_t *rows, uint64_t *bytes);

#endif
