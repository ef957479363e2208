/* Keeps the forwarding records (gateway/kv/forward.h) of a transaction in its
 * write buffer, so that they commit and roll back with its rows. */
#ifndef GATEWAY_TXN_REKEY_H
#define GATEWAY_TXN_REKEY_H

#include "gateway/txn/overlay_int.h"

/* Call this once the writes of one call are in the write buffer. */
struct err *gw_rekey_note(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n);

/* For COMMIT: whether a group of the records has had no quorum for some
 * seconds, and the transaction may do without them. May yield. */
bool gw_rekey_is_cut_off(
    struct gw_stmt *s, struct arena *a, struct gw_overlay *o);
struct err *gw_rekey_drop_records(struct arena *a, struct gw_overlay *o);

#endif
