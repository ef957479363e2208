/* Compares the direct link to a node with a detour, by counting the round trips
 * that each completes in the same time. A pause of either end delays both
 * routes alike, so only a fault of the link makes a difference. */
#ifndef CLUSTER_ROUTE_RACE_H
#define CLUSTER_ROUTE_RACE_H

#include "cluster/detour.h"

enum cl_race_result {
	CL_RACE_UNDECIDED,
	CL_RACE_DIRECT, /* the direct link is about as good, or better */
	CL_RACE_DETOUR  /* the detour is steady, and twice as fast */
};

struct cl_race {
	/* The caller sets these. */
	const struct cl_router *router;
	const char *target;
	uint32_t via;
	bool thorough; /* a good start of the direct link does not end it */
	void (*ended)(void *arg, enum cl_race_result result);
	void *arg;

	bool running;
	uint32_t ticks;
	struct timer timer;
	struct cl_race_leg {
		struct net_conn *conn; /* NULL: it has failed */
		struct cl_dial dial;
		bool arrived; /* the dial is the one with the target */
		uint32_t sent, replies;
		/* In ticks: since the first probe, since the last one, and the
		 * shortest round trip. */
		uint32_t ticks, waited, shortest;
	} direct, detour;
};

/* Calls r->ended within about two seconds, but not from this call. */
void cl_race_begin(struct cl_race *r);
/* Ends a race, if it is running, without a result. */
void cl_race_cancel(struct cl_race *r);

#endif
