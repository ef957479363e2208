/* The lag of a slot in bytes (doc/internals/logical-replication.md).
 *
 * LSNs are timestamps, but lag queries subtract them to get bytes. So a session
 * remembers the LSNs that its transaction has read from the views of slots and
 * from pg_current_wal_lsn(). The difference of two of these is the size of the
 * journal between them. */
#ifndef GATEWAY_REPLICATION_LAG_H
#define GATEWAY_REPLICATION_LAG_H

#include "gateway/session/context.h"

/* The bytes of a database's changes between two LSNs. If counting them would
 * take long, it returns the size of all journals instead. */
uint64_t gw_lag_bytes(struct gw_worker *w, struct arena *a, uint32_t database,
    uint64_t lower, uint64_t upper);

/* Notes an LSN that the transaction has read. `database` is that of its slot,
 * or 0 for the cluster's current LSN. */
void gw_lag_note(struct gw_session *s, const struct ex_env *env,
    uint32_t database, uint64_t lsn);
/* For ex_names.lsn_bytes. */
bool gw_lag_between(const struct ex_env *env, struct arena *a, uint64_t lower,
    uint64_t upper, uint64_t *bytes);

#endif
