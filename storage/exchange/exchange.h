/* A node's part in exchanges (doc/internals/exchange.md): the requests. */
#ifndef STORAGE_EXCHANGE_EXCHANGE_H
#define STORAGE_EXCHANGE_EXCHANGE_H

#include "storage/runtime/conn.h"

struct err *st_exchange_serve_hold(struct st_request *r, void *msg);
struct err *st_exchange_serve_put(struct st_request *r, void *msg);
struct err *st_exchange_serve_get(struct st_request *r, void *msg);
struct err *st_exchange_serve_run(struct st_request *r, void *msg);

/* Moves the computed rows of a page into the exchange that the request names.
 * If the node cannot store them, they stay in the page. It yields. */
void st_exchange_take_page(
    struct st_request *r, const struct cl_scan_plan *m, struct cl_page *page);

#endif
