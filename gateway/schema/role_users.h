/* Orders DROP ROLE with the transactions that store a role's id in rows, where
 * no hold of the catalog shows it. Such a transaction is a user of the role, as
 * a writer is of a table (users.h). */
#ifndef GATEWAY_SCHEMA_ROLE_USERS_H
#define GATEWAY_SCHEMA_ROLE_USERS_H

#include "gateway/schema/users.h"

/* Makes DROP ROLE wait for the statement's transaction. Waits for a drop that
 * has begun, and fails with 42704 if the role is gone. */
struct err *gw_role_use(struct gw_stmt *s, struct arena *a, uint32_t role);
/* Waits until the roles that `w` names have no user, and leaves in *gate what
 * keeps new ones out. Sets *reopened unless *gate has done so all along. */
struct err *gw_role_exclude_users(
    struct gw_user_wait *w, struct gw_gate **gate, bool *reopened);

#endif
