/* Keeps the forwarding records (gateway/kv/forward.h) of a transaction in its
 * write buffer, so that they commit and roll back with its rows. */
#ifndef GATEWAY_TXN_REKEY_H
#define GATEWAY_TXN_REKEY_H

#include "gateway/txn/overlay_int.h"

/* Call this once the writes of one call are in the write buffer. */
struct err *gw_rekey_note(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n);

#endif
