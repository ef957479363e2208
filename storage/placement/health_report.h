/* A node's part of a survey (cluster/survey.h). */
#ifndef STORAGE_PLACEMENT_HEALTH_REPORT_H
#define STORAGE_PLACEMENT_HEALTH_REPORT_H

#include "storage/runtime/node_int.h"

/* Returns the reply to HEALTH_GET, in `a`. Yields only to read sizes. */
struct cl_health *st_health_report(
    struct st_node *n, struct arena *a, const struct cl_health_get *m);

#endif
