/* Waiting for the transactions that skaidb.transactions shows. */
#ifndef GATEWAY_SYSTEM_SKAIDB_OPEN_COMMITS_H
#define GATEWAY_SYSTEM_SKAIDB_OPEN_COMMITS_H

#include "gateway/worker/stmt.h"

/* Waits, for `limit_us` at most, until the two-phase commits that have begun
 * are resolved. Fails only if the statement is cancelled or times out. */
struct err *gw_await_open_commits(
    struct gw_stmt *s, struct arena *a, uint64_t limit_us);

#endif
