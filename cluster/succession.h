/* The catalog change by which a new member takes the place of another. */
#ifndef CLUSTER_SUCCESSION_H
#define CLUSTER_SUCCESSION_H

#include "cluster/ddl.h"

/* Creates the member `successor` with the name, the role and the pins of
 * `predecessor`, which is renamed and starts to leave. Its new name contains
 * `fate`, such as "damaged". The caller then moves the replicas with
 * cl_ddl_follow. */
void cl_ddl_succeed(struct cl_ddl *d, struct arena *a, uint32_t predecessor,
    const char *fate, struct cl_object *successor);

#endif
