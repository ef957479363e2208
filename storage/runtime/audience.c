#include "storage/runtime/audience.h"

#include <string.h>

/* An idle gateway keeps getting the replies that are listed here. */
bool
st_reply_reveals(enum cl_msg_kind kind)
{
	return kind != CL_MSG_PONG && kind != CL_MSG_CATALOG &&
	       kind != CL_MSG_RELAY_MAIL && kind != CL_MSG_COUNTS &&
	       kind != CL_MSG_HEALTH;
}

void
st_audience_note(struct st_audience *x, const uint8_t *gateway, uint64_t now_us)
{
	x->others_us = gateway ? st_audience_others_us(x, gateway) : now_us;
	x->last_us = now_us;
	if (gateway)
		memcpy(x->gateway, gateway, sizeof x->gateway);
}

uint64_t
st_audience_others_us(const struct st_audience *x, const uint8_t *gateway)
{
	return memcmp(x->gateway, gateway, sizeof x->gateway) ? x->last_us
							      : x->others_us;
}
