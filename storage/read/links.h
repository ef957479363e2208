/* LINKS_GET: follows a column from row to row, and returns the keys on the way.
 *
 * The reply is only a prediction, and the gateway reads these rows by READ. So
 * the node uses the newest rows of all its replicas, however stale they are. */
#ifndef STORAGE_READ_LINKS_H
#define STORAGE_READ_LINKS_H

#include "base/err.h"

struct st_request;

struct err *st_links_serve(struct st_request *r, void *msg);

#endif
