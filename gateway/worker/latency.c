#include "gateway/worker/latency.h"

#include "gateway/worker/peer_int.h"

void
gw_latency_note(struct gw_latency *l, uint64_t sent_us, uint64_t now_us)
{
	uint64_t us = now_us > sent_us ? now_us - sent_us : 1;

	if (!l->samples || (l->samples >= GW_LATENCY_SAMPLES &&
			       now_us - l->begun_us >= GW_LATENCY_PERIOD_US)) {
		l->previous_us = l->least_us;
		l->least_us = us;
		l->begun_us = now_us;
		l->samples = 0;
	}
	l->last_us[1] = l->last_us[0];
	l->last_us[0] = us;
	l->noted_us = now_us;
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

/* One slow reply does not make a node distant. */
static uint64_t
distance_of(const struct gw_latency *l)
{
	return l->last_us[l->last_us[1] < l->last_us[0]];
}

uint64_t
gw_peers_distance(struct gw_peers *ps, uint32_t member)
{
	const struct gw_peer *p =
	    ps->newest ? gw_peers_member(ps, ps->newest, member) : NULL;

	return p && !p->links[GW_LANE_SHORT].failures ? distance_of(&p->latency)
						      : GW_UNREACHABLE_US;
}

bool
gw_peers_span_regions(const struct gw_peers *ps)
{
	uint64_t least = GW_UNREACHABLE_US, most = 0;
	void *first;

	for (size_t at = 0; map_next(ps->by_addr, &at, NULL, &first);)
		for (const struct gw_peer *p = first; p; p = p->next) {
			uint64_t us = distance_of(&p->latency);

			if (!p->expect)
				continue;
			least = us < least ? us : least;
			most = us > most ? us : most;
		}
	return !gw_is_as_near(most, least);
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
