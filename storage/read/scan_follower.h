/* Raw scans that a leader delegates to a follower, because it has discarded
 * history that the follower may still have (doc/internals/backup.md).
 *
 * The leader has fenced the scan's timestamp and verified its leadership. So a
 * follower that has applied as much as the leader has all versions up to that
 * timestamp, whichever replica leads by then. */
#ifndef STORAGE_READ_SCAN_FOLLOWER_H
#define STORAGE_READ_SCAN_FOLLOWER_H

#include "storage/read/read.h"

/* At the leader, after its own attempt. If the page lacks history, replaces it
 * by a follower's, or by CL_REFUSE_BUSY until a majority, with all healthy
 * replicas, is known to lack that history. `settled`: the attempt has waited
 * for prepared parts. Yields. */
struct err *st_scan_delegate(const struct st_scan_ask *ask,
    struct st_serving *on, bool settled, struct cl_page *page);
/* At the follower, after st_serving_begin: waits until it has caught up with
 * the leader. Returns false, with on->why, if it has not by the deadline. */
bool st_scan_catch_up(const struct st_scan_ask *ask, struct st_serving *on);

#endif
