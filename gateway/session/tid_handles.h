/* The handles that a session's client sees in place of row ids
 * (expr/scalar/tid.h). A handle lasts at least as long as its transaction. */
#ifndef GATEWAY_SESSION_TID_HANDLES_H
#define GATEWAY_SESSION_TID_HANDLES_H

#include "expr/scalar/tid.h"

struct gw_session;
struct gw_tid_handles;

/* Sets s->tids, and returns the hook for expressions. */
const struct ex_row_ids *gw_tid_handles_start(struct gw_session *s);
/* Output functions cannot fail. This returns 54000 if one has run out of
 * handles since the last call. */
struct err *gw_tid_handles_check(struct gw_tid_handles *h, struct arena *a);
void gw_tid_handles_end_txn(struct gw_tid_handles *h);

#endif
