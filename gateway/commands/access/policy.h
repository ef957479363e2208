/* The commands of row-level security. */
#ifndef GATEWAY_COMMANDS_ACCESS_POLICY_H
#define GATEWAY_COMMANDS_ACCESS_POLICY_H

#include "gateway/commands/table/alter.h"

/* CREATE, ALTER, DROP and COMMENT ON POLICY. */
gw_command gw_util_policy;
/* ENABLE, DISABLE, FORCE and NO FORCE ROW LEVEL SECURITY. */
gw_alter_binder gw_alter_row_security;
/* For DROP OWNED: takes the roles out of the policies of one database, and
 * drops a policy that is left without any. */
void gw_policies_forget(
    struct gw_change *ch, uint32_t database, const uint32_t *roles, uint32_t n);

#endif
