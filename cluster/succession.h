/* The catalog change by which a new member takes the place of another. */
#ifndef CLUSTER_SUCCESSION_H
#define CLUSTER_SUCCESSION_H

#include "cluster/ddl.h"

#define CL_FATE_LOST    "lost"
#define CL_FATE_DAMAGED "damaged"

/* Gives `successor`, a new or a leaving member, the name, the role and the pins
 * of `predecessor`, which is renamed and starts to leave. Its new name contains
 * `fate`. The caller then moves the replicas with cl_ddl_follow. */
void cl_ddl_succeed(struct cl_ddl *d, struct arena *a, uint32_t predecessor,
    const char *fate, struct cl_object *successor);
/* Returns the member that has taken the name and the address of `member`, or
 * NULL. The names tell a succession from a removal by an operator. */
const struct cl_object *cl_successor_of(
    struct arena *a, const struct cl_catalog *c, uint32_t member);

#endif
