/* Stamps of a node: cl_clock with its bound flushed ahead (CONSENSUS 2), so
 * that a restart never repeats one. */
#ifndef STORAGE_RUNTIME_CLOCK_H
#define STORAGE_RUNTIME_CLOCK_H

#include "storage/runtime/node_int.h"

struct st_link;

/* A reading of another node's clock counts for so long. By then, clocks that
 * drift as much as leases allow differ by less than the skew. */
#define ST_CLOCK_HEARD_US 5000000u

/* In the start fiber: reads the bound from disk, waits until the clock may
 * issue stamps above it (up to CL_STAMP_AHEAD_MS after a crash), starts the
 * fiber that flushes new ones. */
void st_clock_start(struct st_node *n);
/* No stamp is issued any more: the last one becomes the bound, so that the next
 * start need not wait. To be flushed by the caller. */
void st_clock_stop(struct st_node *n);
struct kv;
/* In a job of a restore: gives the node the steps of the backup's cluster. The
 * time after `stamp` then counts as the node's downtime. */
void st_clock_restore_steps(
    struct kv *kv, struct arena *a, const struct cl_cluster *c, cl_stamp stamp);
/* In the sweeper: stores the time of a node that issues no timestamps. */
void st_clock_sweep(struct st_node *n);
/* The next stamp above `floor`; 0 with *why = CL_CLOCK_BOUND: wait, then try
 * again; CL_CLOCK_SKEW: refuse. */
cl_stamp st_clock_next(
    struct st_node *n, cl_stamp floor, enum cl_clock_state *why);
/* Notes a snapshot that this node serves: all later stamps are above it. False
 * if it is too far ahead of the clock. */
bool st_clock_serve(struct st_node *n, cl_stamp snapshot);
/* Whether this node's catalog has CL_FEATURE_SNAPSHOTS. */
bool st_has_snapshots(const struct st_node *n);
bool st_has_local_snapshots(const struct st_node *n);
/* Returns the highest read bound that the node may grant now, or 0. Its clock
 * would continue above that after a crash. Has a new bound flushed in time. */
cl_stamp st_clock_keep_bound(struct st_node *n);
/* False if no process of this node can have granted a read bound. */
bool st_clock_may_have_granted(const struct st_node *n);
/* In a fiber: until a new bound is on disk (or the node stops). */
void st_clock_wait(struct st_node *n);
/* Do most of the members that were heard of lately contradict this node's clock
 * (st_now)? Then it issues no stamps: entries of groups would have them for
 * good. Only a matter of service; nothing that is promised rests on it. */
bool st_clock_is_wrong(const struct st_node *n);
/* Records a reading of the clock at the other end of a link. */
void st_clock_hear(struct st_link *l, struct cl_clock_read read);
/* Returns the monotonic time of the last *tick* within pause_us of from_us.
 * Ticks are one heartbeat interval apart, and coincide on nodes whose system
 * clocks agree. Periodic work that waits for one shares a single wake-up. */
uint64_t st_tick_within(
    const struct st_node *n, uint64_t from_us, uint64_t pause_us);
/* Could one be issued above `floor`, once its bound is on disk? */
bool st_clock_may_stamp(const struct st_node *n, cl_stamp floor);
/* Is it wrong? Told in the log when it changes, and to the other members by
 * heartbeats. */
bool st_clock_watch(struct st_node *n);
/* Another's stamp from a frame. */
void st_clock_observe(struct st_node *n, cl_stamp s);
/* Raises the cluster time to that at which the stored bound was set. */
void st_clock_reach_bound(struct st_node *n);
/* How far the system clock is ahead of the time that the node uses instead;
 * negative if it is behind, and 0 if the node follows it. */
int64_t st_clock_error_ms(const struct st_node *n);
/* The timestamp for frames to gateways. */
cl_stamp st_clock_for_gateways(const struct st_node *n);

/* The time by which to judge whether data is `age_us` old. Whatever removes
 * data for its age must use this instead of st_now. 0: not known yet. */
cl_stamp st_expiry_now(const struct st_node *n, uint64_t age_us);
/* Makes a timestamp comparable with times that users supply: while the cluster
 * time is ahead, the result is at most the calendar time. */
cl_stamp st_calendar_of(const struct st_node *n, cl_stamp s);

#endif
