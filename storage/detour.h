/* Decides whether this node serves as the middle of a detour
 * (cluster/detour.h). runtime/forward.h then passes the frames. */
#ifndef STORAGE_DETOUR_H
#define STORAGE_DETOUR_H

#include "storage/runtime/conn.h"

/* The handler of FORWARD. */
struct err *st_forward_serve(struct st_request *r, void *msg);

#endif
