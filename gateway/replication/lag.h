/* The lag of a slot in bytes (doc/internals/logical-replication.md). */
#ifndef GATEWAY_REPLICATION_LAG_H
#define GATEWAY_REPLICATION_LAG_H

#include "gateway/session/context.h"

/* The bytes of a database's changes between two LSNs. If counting them would
 * take long, it returns the size of all journals instead. */
uint64_t gw_lag_bytes(struct gw_worker *w, struct arena *a, uint32_t database,
    uint64_t lower, uint64_t upper);

/* For ex_names.lsn_bytes. */
uint64_t gw_lag_between(const struct ex_env *env, struct arena *a,
    uint32_t database, uint64_t lower, uint64_t upper);

/* Returns a live LSN. The transaction also remembers its value, by which
 * gw_lag_between_copies recognizes it. */
struct val gw_lag_lsn(
    const struct ex_env *env, struct arena *a, uint32_t database, uint64_t lsn);
/* For ex_names.copied_lsn_bytes. */
bool gw_lag_between_copies(const struct ex_env *env, struct arena *a,
    uint64_t lower, uint64_t upper, uint64_t *bytes);

#endif
