/* Several nodes in the real world, who talk over sockets. The first is that of
 * the rig `nr`; the others join it. */
#ifndef STORAGE_T_CLUSTER_RIG_H
#define STORAGE_T_CLUSTER_RIG_H

#include "storage/raft/group.h"
#include "storage/t/node_rig.h"

#define SLOTS 8

extern struct node_rig nr;

/* A second node in the same world, with a directory of its own. */
struct second {
	struct st_conf conf;
	struct st_node *node;
	struct nr_news told;
	uint8_t key[32];
};

/* Runs fn in the fiber of a new rig; all that follows is called there. */
void on_cluster(void (*fn)(struct rig *r));
/* A deadline that nothing which works will meet. */
uint64_t soon(void);

/* Starts the node of that name, anew or again. */
void spawn_second(struct second *s, const char *name, bool right_key);
/* The same, and waits until it serves or has failed. */
void start_second(struct second *s, const char *name, bool right_key);
/* Drains it and waits. */
void stop_second(struct second *s);
/* What the first node tells that one of itself. */
const struct cl_member_info *member_info(struct second *s);
/* Until both hold the catalog, and nothing is under way: each can stop for
 * itself. */
void settle(struct second *s);
/* It is to be removed: it loses its vote in the catalog, and stays a member
 * while it has slots, which are not moved. */
void send_away(uint32_t member);
/* Starts the first node. Returns a group that it leads, with an entry that
 * nobody is left to take. */
struct st_group *lead_alone(struct rig *r);

/* Opens a group at a node, with a catalog as new as the first node's. */
struct st_group *group_at(struct st_node *n, struct st_gid gid);
/* Whether the first node leads the group, after an election if need be. */
bool first_leads(struct st_gid gid);
/* Prepares the proposal's writes at the first node, as part of a transaction
 * that `coordinator` has not decided. Returns the message that aborts the part.
 */
struct cl_resolve prepare_part(const struct cl_propose *p,
    const struct st_group *coordinator, uint64_t routed,
    enum cl_outcome expected);
/* The same with one row of the group, which is also the coordinator. */
struct cl_resolve prepare_row(
    const struct st_group *g, const struct cl_table *t, int64_t id);

#endif
