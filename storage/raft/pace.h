/* When entries are sent and applied. A frame, a flush and an engine transaction
 * each cost far more than an entry, so a busy group works in batches. No rule
 * here affects safety, and none delays anything but the load of a new index by
 * more than 100 ms (doc/internals/write-path.md). */
#ifndef STORAGE_RAFT_PACE_H
#define STORAGE_RAFT_PACE_H

#include "storage/raft/link.h"

/* ---- the leader's frames ---- */

/* How soon a follower needs the entry that was just appended. */
enum st_urgency st_pace_urgency(const struct st_progress *p);
/* The link has `bytes` more to send. Wakes its sender if that may bring the
 * next frame forward. */
void st_pace_want(struct st_link *l, enum st_urgency u, size_t bytes);
/* The time from which the link's next frame may leave. */
uint64_t st_pace_frame_due(const struct st_link *l);
/* If the link's answer is late, the followers that were spare are needed after
 * all. Returns the time at which to call again, or WORLD_FOREVER. */
uint64_t st_pace_hedge(struct st_link *l);
/* The sender begins a frame with all that is waiting. */
void st_pace_frame_begun(struct st_link *l);
/* A frame that left at `sent_us` was answered or lost. */
void st_pace_frame_ended(struct st_link *l, uint64_t sent_us);

/* ---- applied entries that a follower has yet to be sent ---- */

/* The entry is about to count as applied. Keeps it in memory if a follower that
 * is streaming still lacks it. */
void st_pace_keep(struct st_pending *p);
/* The kept entry with that index, and the ballot of the one before; or NULL. */
struct st_pending *st_pace_kept(
    const struct st_group *g, uint64_t index, struct raft_term *before);
/* The kept entry that follows; or NULL. */
struct st_pending *st_pace_kept_next(const struct st_pending *p);
/* Frees the kept entries that no follower waits for. */
void st_pace_release(struct st_group *g);

/* ---- a follower's applies ---- */

/* Whether an entry that is not applied yet is a batch by itself. */
bool st_pace_is_bulk(const struct st_group *g, uint64_t index);
/* Followers postpone the backfill and the loads of a new index for so long.
 * They must not fall far behind, because they may have to take over. */
#define ST_LEADERS_FIRST_US 1000000u

/* True if the group is to apply its committed entries later; a timer then calls
 * st_group_committed. */
bool st_pace_apply_later(struct st_group *g);
/* The replica serves a read of consistency ONE, so it is to apply more often.
 */
void st_pace_note_read(struct st_group *g);
/* True if so many committed entries wait in memory to be applied that the
 * follower is to accept no more for now. */
bool st_pace_is_swamped(const struct st_group *g);
/* The node stops: clears the timer of st_pace_apply_later. */
void st_pace_stop(struct st_group *g);

#endif
