/* How a node sends and receives frames. Checksums and decoding need none of its
 * state, so they can run outside its turns (base/net_codec.h). */
#ifndef STORAGE_RUNTIME_FRAMES_H
#define STORAGE_RUNTIME_FRAMES_H

#include "base/net_codec.h"
#include "storage/runtime/node_int.h"

/* For a net_decoder: cl_frame_read, and then cl_msg_decode. A malformed body
 * only leaves *msg NULL; the receiver decodes it again if it wants the error.
 */
struct err *st_frame_decode(
    struct arena *a, struct str bytes, struct cl_frame *f, void **msg);

/* Sends a message. `head` has its kind, flags, request and timestamp. */
void st_send_stamped(struct st_node *n, struct net_conn *to, struct arena *a,
    struct cl_frame head, const void *msg);
/* The same with the timestamp st_now. */
void st_send(struct st_node *n, struct net_conn *to, struct arena *a,
    uint64_t request, uint8_t flags, enum cl_msg_kind kind, const void *msg);

#endif
