/* What a worker and its sessions forget before ids are reused
 * (doc/internals/ids.md). Neither function yields. */
#ifndef GATEWAY_SESSION_ID_REUSE_H
#define GATEWAY_SESSION_ID_REUSE_H

#include "gateway/session/services.h"

/* For gw_worker.follow_ids. Ends the sessions that cannot forget an id. */
void gw_ids_follow(struct gw_services *v, const struct cl_catalog *c);
/* Between transactions: lets the session reuse its temporary ids. */
void gw_ids_renew_temporary(struct gw_session *s);

#endif
