#ifndef GATEWAY_KV_SOURCE_NETWORK_H
#define GATEWAY_KV_SOURCE_NETWORK_H

#include "sql/source.h"

/* sql_source_ops.network, for any source that begins with a struct gw_source.
 */
void gw_source_network(
    struct sql_source *s, const struct cl_table *t, struct sql_network *out);

#endif
