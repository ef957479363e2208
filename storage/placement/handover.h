/* Rows pass from one Raft group to a new one on the same nodes: a table that
 * leaves (leave.h), or slots that split off (split.h). See
 * doc/internals/groups.md, and regress/model/split.pml.
 *
 * A *fence* entry in the old group's log freezes the rows. They remain the old
 * group's until the catalog says that the new one has *arrived*. Meanwhile any
 * complete replica that has applied the fence can *start* the new group, by
 * writing its first state record. No row is copied. */
#ifndef STORAGE_PLACEMENT_HANDOVER_H
#define STORAGE_PLACEMENT_HANDOVER_H

#include "storage/raft/apply.h"

struct st_handover {
	struct st_gid from, to;
	/* The tables that leave. With none, `to` splits off. */
	const struct st_schema *tables;
	uint32_t n_tables;
	uint32_t groups; /* with slots, after the split */
};

/* The handover of a fence entry in the log of `from`. It starts no group if
 * the catalog is too old to tell the number of one that splits off. */
struct st_handover st_handover_of(
    const struct cl_catalog *c, struct st_gid from, const struct st_entry *e);

/* ---- at each replica ---- */

/* The handover of a fence, in `a`; NULL if this replica may not start it. */
struct st_handover *st_handover_plan(
    const struct st_group *g, struct arena *a, const struct st_entry *e);
/* In a job of the old group's lane, at or after the fence: starts the new group
 * unless it has state here or has arrived. `at` is the old group's record.
 * Returns whether it did. */
bool st_handover_start(struct kv *kv, struct arena *a,
    const struct cl_catalog *c, const struct st_handover *h,
    const struct st_group_record *at);
/* On the loop, after such a job has returned true. */
void st_handover_started(struct st_node *n, const struct st_handover *h);
/* In a job: whether a fence that the group has applied froze this row. */
bool st_handover_froze(struct kv *kv, struct arena *a,
    const struct cl_catalog *c, struct st_gid gid, struct str key);

/* In a fiber: starts the new groups where that is possible, and flushes. The
 * states are DONE (started), UNDER_WAY, or FAILED (it never will). */
void st_handover_start_late(struct st_node *n, const struct st_handover *list,
    uint32_t count, struct cl_slot_progress *out);

/* In a fiber: the newest catalog, pinned in `a`, as if the groups that were
 * started here from `g` had arrived. A resynchronization of `g` must leave
 * their rows alone. */
const struct cl_catalog *st_handover_view(struct st_group *g, struct arena *a);

/* ---- at the leader of the old groups ---- */

struct st_handover_poll {
	struct st_node *node;
	struct arena *arena;
	/* Groups that this node leads and whose fence it has applied; entries
	 * may be NULL. */
	struct st_group *const *groups;
	const struct st_handover *handovers;
	uint32_t n;
	/* Asks another node for st_handover_start_late of these old groups. */
	const struct cl_progress *(*ask)(const struct st_handover_poll *p,
	    uint32_t member, struct cl_slot_ref *slots, uint32_t n);
	const void *arg;
};

/* In a fiber: sets the state of each such group to DONE if enough replicas have
 * started its successor, and to UNDER_WAY otherwise. */
void st_handover_poll(
    const struct st_handover_poll *p, struct cl_slot_progress *out);
/* For `ask`: returns NULL if the node does not answer soon. */
const struct cl_progress *st_handover_ask(const struct st_handover_poll *p,
    uint32_t member, enum cl_msg_kind kind, const void *msg);

#endif
