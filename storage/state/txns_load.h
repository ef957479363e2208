/* Reads the records 'D' and 'E' (ids.h) as the entries that wrote them. Both
 * functions return false for malformed bytes. */
#ifndef STORAGE_STATE_TXNS_LOAD_H
#define STORAGE_STATE_TXNS_LOAD_H

#include "storage/state/entry.h"

/* The entry has no term, writes or numbers of parts. */
bool st_decision_get(struct arena *a, const struct st_txn *id, struct str value,
    struct st_entry *e, bool *settled);
/* The entry has no term, stamp or outcome. */
bool st_resolved_get(
    const struct st_txn *id, struct str value, struct st_entry *e);

#endif
