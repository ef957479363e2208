/* Markers: items of a NOTIFY batch that tell an inbox how to order the others.
 * A marker has database 0, so no listener wants it. Its payload is its kind,
 * which is also the version of its format, and two big-endian numbers. A worker
 * numbers the commits that it announces from 1. */
#ifndef GATEWAY_RELAY_MARKER_H
#define GATEWAY_RELAY_MARKER_H

#include "cluster/msg.h"

/* The kind of letter that asks for the commits in progress. Its body is
 * irrelevant. An answer is the payload of a GW_MARKER_PROGRESS. */
#define GW_LETTER_SURVEY CL_MSG_PONG

enum gw_marker_kind {
	/* Ends the notifications of a transaction. `number` is 0 if its commit
	 * was not announced, and `value` is its commit timestamp. */
	GW_MARKER_COMMIT = 1,
	/* Ends a batch. The commits up to `number` are announced, and those up
	 * to `value` have nothing more to send. */
	GW_MARKER_PROGRESS = 2,
	/* The item's channel, in the database `number`, may get notifications
	 * from a transaction that this batch does not end. An empty channel
	 * stands for all. A batch lists every such channel, or none. From
	 * CL_FEATURE_ANNOUNCED_CHANNELS on. */
	GW_MARKER_CHANNEL = 3
};

struct gw_marker {
	uint8_t kind;
	uint64_t number, value;
};

static inline struct cl_notification
gw_marker_item(struct arena *a, struct gw_marker m)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, m.kind);
	buf_be64(&b, m.number);
	buf_be64(&b, m.value);
	return (struct cl_notification){.payload = buf_view(&b)};
}

/* The kind is 0 if the item is no marker. */
static inline struct gw_marker
gw_marker_of(const struct cl_notification *item)
{
	struct cur c = cur_of(item->payload);
	struct gw_marker m;

	m.kind = cur_u8(&c);
	m.number = cur_be64(&c);
	m.value = cur_be64(&c);
	return !item->database && cur_done(&c) ? m : (struct gw_marker){0};
}

#endif
