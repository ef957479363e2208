/* The login for /status and /metrics, on nodes and gateways alike. */
#ifndef CLUSTER_MONITOR_LOGIN_H
#define CLUSTER_MONITOR_LOGIN_H

#include "base/world.h"
#include "cluster/catalog.h"

/* Checks the password, LOGIN, VALID UNTIL and the privileges of pg_monitor
 * against this catalog alone, so it needs neither a quorum nor a session. Runs
 * in a fiber, and does not use the catalog after it has begun to wait. */
struct err *cl_monitor_login(struct world *w, struct arena *a,
    const struct cl_catalog *c, struct str user, struct str password);
/* Checks only LOGIN and the privileges, for a client that has authenticated. */
struct err *cl_monitor_admit(
    struct arena *a, const struct cl_catalog *c, struct str user);

#endif
