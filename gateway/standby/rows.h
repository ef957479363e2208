/* Applies row versions of the archive as one transaction. */
#ifndef GATEWAY_STANDBY_ROWS_H
#define GATEWAY_STANDBY_ROWS_H

#include "gateway/standby/spool.h"
#include "gateway/txn/site_position.h"

/* Commits the newest version of each key, and replaces the position `*at` by
 * `next`. It reorders the versions, and skips those of dropped tables. 40001:
 * the stored position is no longer `*at`. After any error the outcome may be
 * unknown. */
struct err *gw_replay_commit(struct gw_stmt *s, struct arena *a,
    struct gw_version *versions, size_t n, struct gw_site_position *at,
    struct gw_site_position next);

#endif
