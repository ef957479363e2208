/* Access to a node's /status and /metrics. */
#ifndef STORAGE_STATUS_H
#define STORAGE_STATUS_H

#include "base/http.h"

/* st_node_status for HTTP, whose clients need no privilege on any table. It
 * leaves out why an index has failed, because that may quote a row. */
void st_status_page(void *node, struct buf *out);
/* st_node_status with empty lists of tables, for the gateways' probes. */
struct st_node;
void st_status_brief(struct st_node *n, struct buf *out);
/* For http_pages.authorize, whose argument is the struct st_node. */
struct err *st_status_authorize(
    void *node, struct arena *a, const struct http_login *login);

#endif
