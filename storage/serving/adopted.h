/* The rules by which a replica treats an Adopt entry (doc/internals/groups.md,
 * "Adoption"; regress/model/adopt.pml).
 *
 * The entry stands for the frozen rows of a table or of shards, which it does
 * not carry. A replica therefore appends it only if its node *holds* those rows
 * in complete replicas of the source groups. Raft's commit of the entry then
 * proves that a majority has them. */
#ifndef STORAGE_SERVING_ADOPTED_H
#define STORAGE_SERVING_ADOPTED_H

#include "storage/raft/group.h"

/* The ids under which a table has rows: its own and those of its unique
 * indexes, each with its schema version. Returns their number. */
uint32_t st_table_row_ids(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct st_schema **out);

/* ---- a replica of the target ---- */

/* In a fiber: loads this node's source groups, checks their indexes and flushes
 * their rows. False if the node does not hold the rows of the adoption that its
 * catalog has in progress. */
bool st_adopted_check(struct st_group *g);
/* In a fiber: whether it would hold them if they were frozen now. */
bool st_adopted_could_hold(struct st_group *g);
/* Whether it still holds them. Does not yield. */
bool st_adopted_holds(struct st_group *g);
/* Lists the source groups of that adoption, and returns their number. */
uint32_t st_adopted_sources(
    const struct st_group *g, struct arena *a, struct st_gid **out);
/* Raises *stamp and *floor to those of the source groups, which it holds. */
void st_adopted_stamps(struct st_group *g, cl_stamp *stamp, cl_stamp *floor);

/* In a fiber, before a frame's entries are taken. Yields only if the group is
 * adopting a table. */
struct st_adopted_frame st_adopted_prepare(struct st_group *g,
    const struct cl_append_entry *entries, uint32_t n, uint64_t catalog);

/* Whether a follower may append this entry next. Does not yield. */
enum st_adopted_verdict st_adopted_follow(
    struct st_group *g, const struct st_adopted_frame *f, struct str entry);

/* The number of the last adoption in the log up to that index. */
uint32_t st_adopted_number(const struct st_group *g, uint64_t index);
/* Whether the node's catalog gives the group rows whose Adopt entry this
 * replica has not applied. It then serves no request. */
bool st_adopted_is_behind(const struct st_group *g);
/* Whether its record that a table has left may be from before the table's
 * return. The rows on this node are then not the frozen ones. */
bool st_adopted_has_old_fence(const struct st_group *g);
/* Whether the log up to that index adopts a table that catalog `c` does not
 * give the group yet. A snapshot by that catalog would lack the table. */
bool st_adopted_is_ahead(
    const struct st_group *g, const struct cl_catalog *c, uint64_t index);
/* The unapplied Adopt entry of a replica that is behind, or NULL. */
const struct st_entry *st_adopted_pending(const struct st_group *g);
/* A catalog version that has the group's last known arrival, or 0. */
uint64_t st_adopted_arrival(struct st_group *g);
/* Whether a write that was routed by that catalog version must be refused
 * for now. 0 stands for the node's own version. */
bool st_adopted_refuses(struct st_group *g, uint64_t catalog);

/* In a fiber: if the log knows more of an adoption than the node's catalog,
 * waits briefly for that catalog version. */
void st_adopted_await_catalog(struct st_group *g, uint64_t catalog);

/* ---- a replica of the source ---- */

/* In a fiber: whether this node's replica of the target has appended an Adopt
 * entry that relies on this replica's rows. A snapshot must then wait. */
bool st_adopted_relies_on(struct st_group *source);

#endif
