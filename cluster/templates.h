/* The databases template0 and template1. */
#ifndef CLUSTER_TEMPLATES_H
#define CLUSTER_TEMPLATES_H

#include "cluster/ddl.h"

/* For a change that sets the feature level: creates those whose names are free,
 * if `level` has templates. `c` is the snapshot of the change. */
void cl_ddl_create_templates(
    struct cl_ddl *d, const struct cl_catalog *c, uint32_t level);

#endif
