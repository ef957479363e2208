/* Moving slots to other members (doc/internals/rebalancing.md, "Moves").
 *
 * The leader of the catalog's group asks the leaders of a placement's slots
 * until each group has the members that the slot map wants, and settles the map
 * then. A leader changes its group by one member at a time: who comes gets the
 * log, or a copy, first, and has no vote before it keeps up; whoever leads and
 * is to go hands over.  Nothing else stops for it: the group, and all that
 * refers to it, stays what it is. */
#ifndef STORAGE_PLACEMENT_MOVE_H
#define STORAGE_PLACEMENT_MOVE_H

#include "storage/raft/group.h"

void st_move_start(struct st_node *n);
/* In a fiber, now and then: one step towards the voters that the catalog's
 * group is to have (config.h), if this member leads it. */
void st_move_voters(struct st_node *n);

/* Now and then: groups that another member is to lead, by the catalog, are
 * handed to it once it has been there for a while; one after the other. */
void st_move_leads(struct st_node *n);
/* How far a group that is led here is on its way: fills `moves`, `complete` (in
 * `a`) and `waits_for`. */
void st_move_progress(
    const struct st_group *g, struct arena *a, struct cl_group_info *out);

/* MOVE: sets groups led here going, and waits a little until they are there. */
void st_move_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out);

#endif
