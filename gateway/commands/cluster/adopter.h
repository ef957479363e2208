/* The adopter continues the stored tasks that no gateway runs
 * (doc/internals/tasks.md). */
#ifndef GATEWAY_COMMANDS_CLUSTER_ADOPTER_H
#define GATEWAY_COMMANDS_CLUSTER_ADOPTER_H

struct gw_worker;

/* Starts its fiber, in one worker of each gateway. */
void gw_adopter_start(struct gw_worker *w);

#endif
