/* Limits how long logins and privileges are decided by a cached catalog that
 * the catalog leader has not verified (gateway/relay/outage.h). */
#ifndef GATEWAY_SESSION_CACHED_ROLES_H
#define GATEWAY_SESSION_CACHED_ROLES_H

#include "base/err.h"

struct gw_session;

/* All of these may yield. */

/* Returns whether the leader has verified the cache by the deadline. */
bool gw_cached_roles_verify(struct gw_session *s, uint64_t deadline_us);
/* Before a statement or a replication command: 57P03 beyond the limits. */
struct err *gw_cached_roles_check(struct gw_session *s, struct arena *a);
/* The same before a client authenticates as s->user. `by_password`: the cache
 * has the secret that the client must prove. */
struct err *gw_cached_roles_check_login(
    struct gw_session *s, struct arena *a, bool by_password);

#endif
