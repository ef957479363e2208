#include "base/net_codec.h"

#include "base/strand_int.h"

void *
net_decode(
    struct world *w, struct net_conn *c, struct str frame, net_decoder *decode)
{
	struct arena *a;

	if (world_is_strand(w))
		return strand_net_decode(c, decode);
	a = arena_new(NULL, "frame");
	return decode(a, arena_str(a, frame));
}

uint8_t *
net_reserve(struct world *w, struct net_conn *c, struct arena *a, size_t len)
{
	ASSERT(len >= NET_FRAME_MIN && len <= NET_FRAME_MAX);
	return world_is_strand(w) ? strand_net_reserve(c, len)
				  : arena_alloc_raw(a, len);
}

void
net_send_reserved(struct world *w, struct net_conn *c, uint8_t *frame,
    size_t len, net_sealer *seal)
{
	if (world_is_strand(w)) {
		strand_net_seal_later(c, frame, seal);
		return;
	}
	seal(frame, len);
	net_send(w, c, str_of(frame, len));
}
