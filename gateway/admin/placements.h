/* What the views of tables in all databases share. */
#ifndef GATEWAY_ADMIN_PLACEMENTS_H
#define GATEWAY_ADMIN_PLACEMENTS_H

#include "gateway/system/relation.h"

/* Sets the columns database, schema and name. Returns false, and sets nothing,
 * for a table that is not listed to the current role. */
bool gw_set_table_name(struct gw_fill *f, const struct cl_table *t);
/* Empty if the node has been removed. */
struct str gw_node_alias(const struct cl_catalog *c, uint32_t member);

#endif
