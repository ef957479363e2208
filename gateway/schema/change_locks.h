/* What a catalog change waits for and locks before it is proposed. */
#ifndef GATEWAY_SCHEMA_CHANGE_LOCKS_H
#define GATEWAY_SCHEMA_CHANGE_LOCKS_H

#include "gateway/schema/pending_change.h"
#include "gateway/schema/users.h"

/* The gate and the table locks of a change. They outlast a lost race, or a
 * change that has waited for users might lose every race. They end before it
 * waits for the winner's holds, since the winner may need them next. Outside a
 * block they end with the change, so that writers do not wait for what follows,
 * such as a backfill. */
struct gw_change_locks {
	struct gw_gate *gate;
	struct gw_rowlocks *of; /* NULL: no table lock was taken */
	uint32_t savepoint;
};

/* Marks the claims that writers will not notice, and lets the transactions that
 * the other claims would harm end first. Yields. */
struct err *gw_change_lock(struct gw_change *ch, struct gw_claims *claims,
    bool staged, struct gw_change_locks *own);
void gw_change_unlock(struct gw_change_locks *own);
/* For a change that another transaction's hold still blocks. Returns users that
 * gw_change_lock will wait for in any case; perhaps none. Does not yield. */
struct gw_user_wait gw_change_next_users(
    struct gw_change *ch, struct gw_claims *claims);

#endif
