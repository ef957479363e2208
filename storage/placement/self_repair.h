/* Self-repair (doc/internals/self-repair.md). The catalog leader surveys the
 * nodes, and sets or clears their flags `dead` and `no_room` by the rules of
 * cluster/dead_nodes.h. Ordinary moves then relocate the replicas. The leader
 * keeps no state that a successor would need. */
#ifndef STORAGE_PLACEMENT_SELF_REPAIR_H
#define STORAGE_PLACEMENT_SELF_REPAIR_H

struct st_node;
void st_self_repair_start(struct st_node *n);

#endif
