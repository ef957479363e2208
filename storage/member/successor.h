/* A node whose files were damaged has forgotten its log and its votes, so it
 * returns as a new member: the successor of the one that it was. It keeps the
 * predecessor's files while the cluster may need them
 * (doc/internals/damage.md). */
#ifndef STORAGE_MEMBER_SUCCESSOR_H
#define STORAGE_MEMBER_SUCCESSOR_H

#include "storage/runtime/conn.h"

/* In the start fiber, once the identity is loaded. If the node has yet to join
 * as a successor, this overrides the settings that form or join a cluster. */
void st_successor_open(struct st_node *n);
/* The request to send instead of `join`, or NULL if there is no predecessor. */
const struct cl_rejoin *st_successor_request(
    const struct st_node *n, struct arena *a, const struct cl_join *join);
/* Starts the fibers that keep the membership record current, that discard
 * the predecessor's files, and that undo a replacement of this very member. */
void st_successor_start(struct st_node *n);
/* Notes for the metric whether the files in use have a damaged page. */
void st_successor_note_damage(struct st_node *n, bool damaged);

/* Whether a group of the placement may have no quorum without the member. */
bool st_placement_needs(const struct cl_placement *p, uint32_t member);

struct err *st_redundancy_serve(struct st_request *r, void *msg);

#endif
