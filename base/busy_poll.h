/* Decides whether an idle event loop polls for its next event instead of
 * sleeping. Waking an idle processor can take longer than a short request, and
 * costs about as much processor time as the poll. So a loop polls while nearly
 * all of its recent waits were short, as with a lone client on the same
 * machine. A slow network, a flush or a pause turns that off. */
#ifndef BASE_BUSY_POLL_H
#define BASE_BUSY_POLL_H

#include <stdbool.h>
#include <stdint.h>

struct busy_poll {
	uint64_t window_us; /* the longest poll; 0: the loop never polls */
	uint64_t idle_us;   /* since when it waits; 0: it has work */
	int32_t credit;
};

/* The loop has run out of work. Returns whether it is to poll. */
bool busy_poll_begin(struct busy_poll *p, uint64_t now_us);
/* Whether a poll is to go on. */
bool busy_poll_lasts(const struct busy_poll *p, uint64_t now_us);
/* An event has arrived, whether or not the loop polled for it. */
void busy_poll_end(struct busy_poll *p, uint64_t now_us);

#endif
