/* A slot without the journal sees only a transaction's net changes, with the
 * definitions that hold at its commit. These checks refuse, with 0A000, the
 * schema changes after which it would send the transaction's earlier writes
 * wrongly or not at all.
 */
#ifndef GATEWAY_SCHEMA_PUBLISHED_H
#define GATEWAY_SCHEMA_PUBLISHED_H

#include "gateway/schema/ddl_int.h"

/* For a change that has been decided against `before`. */
struct err *gw_published_check(
    struct gw_change *ch, const struct cl_catalog *before);
/* For the rewrite of a table that the transaction has written. */
struct err *gw_published_check_rewrite(
    struct gw_change *ch, const struct cl_table *t);

#endif
