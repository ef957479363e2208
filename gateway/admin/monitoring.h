/* A gateway's login for /status and /metrics. */
#ifndef GATEWAY_ADMIN_MONITORING_H
#define GATEWAY_ADMIN_MONITORING_H

#include "base/http.h"

struct gw_worker;

/* As cl_monitor_login, which ignores the rule file. But if the admin API would
 * check this login at a directory, so does this function. */
struct err *gw_admin_monitoring_login(
    struct gw_worker *w, struct arena *a, const struct http_login *login);

#endif
