/* The handlers of the requests that read rows. Each unwraps its message, checks
 * the table's locks, and replies. */
#ifndef STORAGE_SERVE_READ_H
#define STORAGE_SERVE_READ_H

#include "storage/runtime/conn.h"

struct err *st_serve_read(struct st_request *r, void *msg);
struct err *st_serve_scan(struct st_request *r, void *msg);
struct err *st_serve_scan_more(struct st_request *r, void *msg);
struct err *st_serve_follower_scan(struct st_request *r, void *msg);
struct err *st_serve_scan_index(struct st_request *r, void *msg);
struct err *st_serve_scan_plan(struct st_request *r, void *msg);
struct err *st_serve_scan_terms(struct st_request *r, void *msg);
struct err *st_serve_scan_among(struct st_request *r, void *msg);
struct err *st_serve_within(struct st_request *r, void *msg);
struct err *st_serve_read_as(struct st_request *r, void *msg);

#endif
