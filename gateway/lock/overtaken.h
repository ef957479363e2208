/* Keeps a transaction with a snapshot from reading one relation and writing
 * another under the same name. A swap of names normally waits for the users of
 * its relations, but can overtake or miss one. See
 * doc/internals/table-users.md. Nothing here yields. */
#ifndef GATEWAY_LOCK_OVERTAKEN_H
#define GATEWAY_LOCK_OVERTAKEN_H

#include "gateway/lock/uses.h"

struct sql_need;

/* Call it between gw_uses_enter and the statement's gw_uses_add. The needs are
 * bound against `c`. Returns 40001 if one writes a relation that has taken the
 * name of one that the transaction has used. */
struct err *gw_overtaken_check(struct gw_uses *u, struct arena *a,
    const struct cl_catalog *c, const struct sql_need *needs);
/* The transaction has ended. */
void gw_overtaken_forget(struct gw_uses *u);

#endif
