/* The rule for a statement that takes ACCESS EXCLUSIVE in PostgreSQL: no block
 * uses a relation both before and after that statement redefines it. It applies
 * to sessions above compatibility level 11 (doc/internals/table-users.md). */
#ifndef GATEWAY_SCHEMA_EXCLUSIVE_H
#define GATEWAY_SCHEMA_EXCLUSIVE_H

#include "gateway/schema/users.h"

struct gw_change;
struct gw_claims;

/* Sets whether the next statement is of that kind, and whether its session is
 * above that level. The readers' own level decides whether they wait. */
void gw_exclusive_enter(struct gw_pending *p, bool exclusive, bool strict);
/* Adds the blocks that the change waits for to `present`, and the relations of
 * its lasting gate to `later`. That is NULL if the change gets no such gate. */
void gw_exclusive_add(const struct gw_change *ch,
    const struct gw_claims *claims, struct gw_user_wait *present,
    struct gw_user_wait *later);
/* For COMMIT: adds the blocks that have passed the lasting gate. */
void gw_exclusive_add_late(
    struct gw_user_wait *w, const struct cl_catalog *committed);

#endif
