/* The option presplit_tables: a new ordered table starts with shards on all its
 * nodes. The small tables of a test then have the layout of large ones from
 * their first row on, and no shard has to move while the test runs. */
#ifndef GATEWAY_SCHEMA_PRESPLIT_H
#define GATEWAY_SCHEMA_PRESPLIT_H

#include "gateway/schema/ddl.h"

struct gw_change;

/* Adds a shard list to the change that creates `t`, if the option is on. */
void gw_presplit_table(struct gw_change *ch, const struct cl_table *t);
/* The same for the entry rows of a new index. */
void gw_presplit_index(
    struct gw_change *ch, const struct cl_table *t, const struct cl_index *x);

#endif
