/* Reads that a leader delegates to a follower, because it has discarded
 * history that the follower may still have (doc/internals/backup.md).
 *
 * The leader has fenced the scan's timestamp and verified its leadership. So a
 * follower that has applied as much as the leader has all versions up to that
 * timestamp, whichever replica leads by then. */
#ifndef STORAGE_READ_SCAN_FOLLOWER_H
#define STORAGE_READ_SCAN_FOLLOWER_H

#include "storage/read/read.h"
#include "storage/rows/view.h"

/* At the leader, after its own attempt at a raw scan. If the page lacks
 * history, replaces it by a follower's, or by CL_REFUSE_BUSY until a majority,
 * with all healthy replicas, is known to lack that history. `settled`: the
 * attempt has waited for prepared parts. Yields. */
struct err *st_scan_delegate(const struct st_scan_ask *ask,
    struct st_serving *on, bool settled, struct cl_page *page);
/* At the follower, after st_serving_begin: waits until it has caught up with
 * the leader. Returns false, with on->why, if it has not by the deadline. */
bool st_scan_catch_up(const struct st_scan_ask *ask, struct st_serving *on);

/* At the leader, after its own attempt at a snapshot read. If that was refused
 * as TOO_OLD, replaces the reply by that of a follower that has the versions.
 * The follower gets an ordinary read for any replica, and so verifies by itself
 * that its log has passed the snapshot. Both yield. */
struct err *st_read_at_follower(const struct st_read_ask *ask,
    const struct st_serving *on, const struct st_as_of *at,
    struct cl_rows *rows);
struct err *st_scan_at_follower(const struct st_scan_ask *ask, uint32_t index,
    const struct st_serving *on, const struct st_as_of *at,
    struct cl_page *page);

#endif
