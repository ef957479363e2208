/* Keeps the forwarding records (gateway/kv/forward.h) of a transaction in its
 * write buffer, so that they commit and roll back with its rows. */
#ifndef GATEWAY_TXN_REKEY_H
#define GATEWAY_TXN_REKEY_H

#include "gateway/txn/overlay_int.h"

/* Call this once the writes of one call are in the write buffer. */
struct err *gw_rekey_note(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n);

/* For COMMIT: whether the gateway has lost its connections to the quorum of a
 * record's group, and the transaction may do without records. */
bool gw_rekey_is_cut_off(
    struct gw_stmt *s, struct arena *a, struct gw_overlay *o);
/* Replaces the records by marks, unless a key is too long for one. May yield.
 */
struct err *gw_rekey_drop_records(
    struct gw_stmt *s, struct arena *a, struct gw_overlay *o);

#endif
