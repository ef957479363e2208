/* The statements that change a cluster's role. Each records its request in the
 * catalog, and waits until the driver has carried it out. A cancel ends only
 * the wait. The caller has checked the privileges. */
#ifndef GATEWAY_STANDBY_REQUESTS_H
#define GATEWAY_STANDBY_REQUESTS_H

#include "gateway/worker/stmt.h"

struct err *gw_request_demotion(struct gw_stmt *s, struct arena *a);
/* Sets *done if the cluster is the primary within `wait_us`. Without a wait it
 * is always set. */
struct err *gw_request_promotion(struct gw_stmt *s, struct arena *a,
    bool accepts_loss, uint64_t wait_us, bool *done);
struct err *gw_promote_without_archive(struct gw_stmt *s, struct arena *a);
struct err *gw_request_rejoin(struct gw_stmt *s, struct arena *a);
struct err *gw_request_pause(struct gw_stmt *s, struct arena *a, bool paused);
/* Sets archive_max_lag; 0 turns it off. */
struct err *gw_request_max_lag(struct gw_stmt *s, struct arena *a, uint32_t ms);
/* 55000 if a standby that reports to the archive lacks that feature level. */
struct err *gw_standbys_check_level(
    struct gw_stmt *s, struct arena *a, uint32_t level);

#endif
