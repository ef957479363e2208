/* The parts of CREATE TABLE that are added once the table exists, in the same
 * transaction: exclusion constraints, and the defaults and checks that name the
 * table or one of its sequences. */
#ifndef GATEWAY_COMMANDS_TABLE_POSTPONED_H
#define GATEWAY_COMMANDS_TABLE_POSTPONED_H

#include "gateway/commands/create.h"

/* Replaces *ct by a copy without such defaults and checks, which become the
 * sub-commands of *later. `schema` is that of the new table. */
struct err *gw_create_postpone(struct gw_portal *p, uint32_t schema,
    const struct sql_create_table **ct, struct sql_alter_table *later);
/* Adds them, and the exclusion constraints of `ct`, to the new table. */
struct err *gw_create_complete(struct gw_portal *p, uint32_t oid,
    const struct sql_create_table *ct, const struct sql_alter_table *later);

#endif
