/* A foreign key's *partner* is the table at its other end from a changed one.
 * It gets a passive hold, so only the writes that check the key wait. See
 * doc/internals/foreign-keys.md. */
#ifndef GATEWAY_SCHEMA_PARTNERS_H
#define GATEWAY_SCHEMA_PARTNERS_H

#include "gateway/schema/pending_change.h"
#include "gateway/schema/users.h"

enum gw_key_side { GW_NO_SIDE, GW_PARENT_SIDE, GW_CHILD_SIDE };

/* Returns the side of a changed foreign key that is only a partner. Any other
 * object has none. *replaces: the other side gets a new table or index. */
enum gw_key_side gw_partner_side(
    const struct gw_change *ch, const struct cl_object *after, bool *replaces);
/* Returns whether the writers of the child may go on while a parent is
 * replaced. */
bool gw_child_can_pass(const struct cl_catalog *c, uint32_t table);
/* Decides which partners get passive holds. The others become ordinary claims.
 * `hides`: the change may let writers pass, and is invisible until COMMIT. */
void gw_partners_mark(
    const struct gw_change *ch, struct gw_claims *claims, bool hides);
/* Adds the users of those partners that could not go on after the change. */
void gw_partners_add_users(const struct gw_change *ch,
    const struct gw_claims *claims, struct gw_user_wait *w);

#endif
