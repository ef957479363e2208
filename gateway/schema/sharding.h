/* The table option `sharding`: whether a table is hashed or ordered. */
#ifndef GATEWAY_SCHEMA_SHARDING_H
#define GATEWAY_SCHEMA_SHARDING_H

#include "gateway/schema/ddl.h"

struct gw_change;
struct sql_option;

struct err *gw_sharding_read(
    struct arena *a, const struct sql_option *o, enum gw_sharding *out);
/* Sets t->ordered, once the table has its key and its placement. */
struct err *gw_sharding_set(
    struct gw_change *ch, enum gw_sharding wanted, struct cl_table *t);
/* Returns GW_SHARDING_DEFAULT if the table is what it would be without the
 * option. */
enum gw_sharding gw_sharding_of(
    const struct cl_catalog *c, const struct cl_table *t);
struct str gw_sharding_name(const struct cl_table *t);

#endif
