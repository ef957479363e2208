/* The channels of a transaction's notifications. A sender lists those of its
 * unfinished commits in each batch, so that its failure disconnects only their
 * listeners. */
#ifndef GATEWAY_RELAY_CHANNELS_H
#define GATEWAY_RELAY_CHANNELS_H

#include "base/map.h"
#include "cluster/msg.h"

/* A set of channels, which starts as zeros. Each item has only a database and a
 * channel. An empty channel stands for all channels of its database. */
struct gw_channels {
	struct cl_notification *items;
	uint32_t n, cap;
	struct map *known;
};

/* Adds a copy, in `a`, of the notification's channel, and returns whether the
 * set has grown. A set of `max` items gains all channels of the database. */
bool gw_channels_add(struct gw_channels *set, struct arena *a,
    const struct cl_notification *of, uint32_t max);

#endif
