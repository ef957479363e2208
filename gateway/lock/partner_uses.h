/* What a letter about users (uses.h) means for a table that a foreign key links
 * to the changed ones. Nothing here yields. */
#ifndef GATEWAY_LOCK_PARTNER_USES_H
#define GATEWAY_LOCK_PARTNER_USES_H

#include "gateway/lock/uses.h"

/* Returns whether a table that refers to this one has GW_NEEDS_PARTNER. */
bool gw_letter_replaces_child(
    const struct gw_worker *w, const struct cl_users_get *m, uint32_t oid);
/* Returns whether the letter's change gives this referenced table a new id. */
bool gw_letter_replaces_parent(
    const struct gw_worker *w, const struct cl_users_get *m, uint32_t oid);
/* Returns whether a writer of this table can reach the changed ones only
 * through a foreign key, and could go on after a restart. With `needs_rows` it
 * could not if they are replaced. With `routes` it could also go on if they are
 * partitions of this table. */
bool gw_letter_spares_partner(const struct gw_worker *w,
    const struct cl_users_get *m, uint32_t oid, bool needs_rows, bool routes);
/* A foreign key of `top` writes its partition `t`, or else locks rows there. In
 * a strict session that is a use of the tables from `top` down, as if the
 * statement had named it. It passes a table that has a hold. */
void gw_partner_use_ancestors(const struct gw_stmt *s,
    const struct cl_table *top, const struct cl_table *t, bool writes);

#endif
