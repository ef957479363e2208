/* Access to a node's /status and /metrics. */
#ifndef STORAGE_STATUS_H
#define STORAGE_STATUS_H

#include "base/http.h"

/* For http_pages.authorize, whose argument is the struct st_node. */
struct err *st_status_authorize(
    void *node, struct arena *a, const struct http_login *login);

#endif
