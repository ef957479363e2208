/* Keeps a transaction from using two definitions of a relation. A change
 * normally waits for the relation's users, but can overtake or miss one. That
 * transaction fails when it uses the relation again, if the change concerns
 * what it has read. See doc/internals/table-users.md. Nothing here yields. */
#ifndef GATEWAY_LOCK_OVERTAKEN_H
#define GATEWAY_LOCK_OVERTAKEN_H

#include "gateway/lock/uses.h"

struct sql_need;

/* Call it between gw_uses_enter and the statement's gw_uses_add. The needs are
 * bound against `c`. Returns 40001 if one names such a relation, or another one
 * that has taken its name. */
struct err *gw_overtaken_check(struct gw_uses *u, struct arena *a,
    const struct cl_catalog *c, const struct sql_need *needs);
/* Notes what the statement reads of the relation with this OID. */
void gw_overtaken_note(
    struct gw_uses *u, uint32_t oid, const struct sql_need *n);
/* The transaction has ended. */
void gw_overtaken_forget(struct gw_uses *u);

#endif
