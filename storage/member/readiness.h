/* Readiness of a node, on which rolling updates and disruption budgets rely:
 * while all nodes are ready, any one of them can stop.
 *
 * A node waits only for what the other nodes provide by themselves, ready or
 * not. So a new or wholly restarted cluster becomes ready without a gateway. A
 * move between live nodes affects readiness only if it raises a group to
 * three replicas or more. */
#ifndef STORAGE_MEMBER_READINESS_H
#define STORAGE_MEMBER_READINESS_H

#include <stdbool.h>
#include <stdint.h>

struct st_node;

/* Whether no group's fault tolerance waits for this node, which must be
 * serving. Does not yield. */
bool st_has_its_replicas(struct st_node *n);

/* For a moment after its start a node cannot vote, and gateways may not have
 * reconnected to it. It can then neither stand in for another node nor take a
 * group over. `member` may be this node. */
bool st_has_just_started(struct st_node *n, uint32_t member);

#endif
