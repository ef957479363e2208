/* Keys WITHOUT OVERLAPS, which are exclusion constraints in the catalog. */
#ifndef CLUSTER_TEMPORAL_H
#define CLUSTER_TEMPORAL_H

#include "cluster/catalog.h"

/* The index of the table's temporal primary key, or NULL. cl_table_primary
 * leaves it out, because it does not place rows or find them by equality. */
const struct cl_index *cl_temporal_primary(
    const struct cl_catalog *c, const struct cl_table *t);
/* As cl_table_primary, but a temporal primary key counts too. */
bool cl_declared_primary(const struct cl_catalog *c, const struct cl_table *t,
    struct cl_primary *out);

#endif
