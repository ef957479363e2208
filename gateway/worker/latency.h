/* The round-trip time to a node, for the planner.
 *
 * Load only ever adds to the time of a request. So the estimate is the least
 * time of the current and the previous period, and plans do not change with the
 * load. */
#ifndef GATEWAY_WORKER_LATENCY_H
#define GATEWAY_WORKER_LATENCY_H

#include <stdbool.h>
#include <stdint.h>

/* A period lasts until it has both this length and so many samples. A quarter
 * of these give the first estimate. */
#define GW_LATENCY_PERIOD_US 10000000u
#define GW_LATENCY_SAMPLES   64u

struct gw_latency {
	uint64_t least_us, previous_us; /* 0: none */
	uint64_t begun_us, samples;     /* of the current period */
	bool overdue;
	uint64_t last_us[2], noted_us; /* the latest samples, and when */
};

void gw_latency_note(struct gw_latency *l, uint64_t sent_us, uint64_t now_us);
/* Returns 0 until there are enough samples. */
uint32_t gw_latency_us(const struct gw_latency *l);

struct gw_peer;
const struct gw_latency *gw_peer_latency(const struct gw_peer *p);

/* The choice of a replica uses the latest round-trip times instead, so that it
 * follows a change within two requests. A node that was not measured yet has
 * the distance 0. */
#define GW_UNREACHABLE_US UINT32_MAX
struct gw_peers;
uint64_t gw_peers_distance(struct gw_peers *ps, uint32_t member);
/* Whether some nodes are clearly nearer than others. */
bool gw_peers_span_regions(const struct gw_peers *ps);

/* Replicas that are about as near as the nearest one share the load. */
static inline bool
gw_is_as_near(uint64_t us, uint64_t nearest_us)
{
	return us <= nearest_us + nearest_us / 2 + 1000;
}

/* The planner's requests time out before a silent link breaks. So a node that
 * misses one is overdue until its next frame, and the planner does not wait for
 * it again if other nodes answer. */
struct gw_call;
/* Abandons a call that has not ended, and makes its node overdue. */
void gw_call_time_out(struct gw_call *c);
/* Whether the call has not ended, and its node is overdue. */
bool gw_call_is_overdue(const struct gw_call *c);

/* Whether the link for short requests is down, but may be up in a moment. It
 * connects without a backoff, a few times; *dials counts them, from 0. */
bool gw_peer_redial(struct gw_peer *p, uint8_t *dials);
/* As gw_peer_redial, for callers that may be frequent. It connects only if the
 * last failure was some time before since_us, and gives up on slow attempts. */
bool gw_peer_may_return(struct gw_peer *p, uint64_t since_us);

#endif
