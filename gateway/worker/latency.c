#include "gateway/worker/latency.h"

#include "gateway/worker/peer_int.h"

void
gw_latency_note(struct gw_latency *l, uint64_t sent_us, uint64_t now_us)
{
	uint64_t us = now_us > sent_us ? now_us - sent_us : 1;

	if (!l->samples || (l->samples >= GW_LATENCY_SAMPLES &&
			       now_us - l->begun_us >= GW_LATENCY_PERIOD_US))
		*l =
		    (struct gw_latency){us, l->least_us, now_us, 0, l->overdue};
	if (us < l->least_us)
		l->least_us = us;
	l->samples++;
}

uint32_t
gw_latency_us(const struct gw_latency *l)
{
	uint64_t us = l->least_us;

	if (!l->previous_us && l->samples < GW_LATENCY_SAMPLES / 4)
		return 0;
	if (l->previous_us && l->previous_us < us)
		us = l->previous_us;
	return us < UINT32_MAX ? (uint32_t)us : UINT32_MAX;
}

const struct gw_latency *
gw_peer_latency(const struct gw_peer *p)
{
	return &p->latency;
}

static bool
is_pending(const struct gw_call *c)
{
	return c->state == GW_CALL_WAITING || c->state == GW_CALL_SENT;
}

void
gw_call_time_out(struct gw_call *c)
{
	if (is_pending(c))
		c->on->peer->latency.overdue = true;
	gw_call_abandon(c, "did not answer in time");
}

bool
gw_call_is_overdue(const struct gw_call *c)
{
	return is_pending(c) && c->on->peer->latency.overdue;
}
