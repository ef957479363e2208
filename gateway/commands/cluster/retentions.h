/* Records in the catalog the retentions that a gateway uses. A lower value in a
 * file or a flag then gets its grace period, even after a restart. */
#ifndef GATEWAY_COMMANDS_CLUSTER_RETENTIONS_H
#define GATEWAY_COMMANDS_CLUSTER_RETENTIONS_H

struct gw_worker;

/* For one worker of a gateway; it must have options. */
void gw_retentions_start(struct gw_worker *w);

#endif
