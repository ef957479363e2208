/* The work on a frame that depends on nothing but its bytes: checksums and
 * decoding. A strand does it outside its turns, on the connection's thread.
 * Other worlds do it within these calls, with the same results. */
#ifndef BASE_NET_CODEC_H
#define BASE_NET_CODEC_H

#include "base/net.h"

/* `a` is a root arena that holds the frame. The result must lead to it. A
 * decoder may run on any thread, and its result may be dropped. */
typedef void *net_decoder(struct arena *a, struct str frame);
/* Completes a frame in place, on any thread. */
typedef void net_sealer(uint8_t *frame, size_t len);

/* At most once in a `frame` event: returns what `decode` makes of the event's
 * frame. The caller then owns the arena, and must not use `frame` after freeing
 * that. The connection expects the same decoder for its next frames. */
void *net_decode(
    struct world *w, struct net_conn *c, struct str frame, net_decoder *decode);

/* Returns room for a frame, possibly in `a`. The caller fills it and passes it
 * to net_send_reserved, before any wait or other use of the connection. */
uint8_t *net_reserve(
    struct world *w, struct net_conn *c, struct arena *a, size_t len);
void net_send_reserved(struct world *w, struct net_conn *c, uint8_t *frame,
    size_t len, net_sealer *seal);

#endif
