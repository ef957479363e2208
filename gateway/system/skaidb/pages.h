/* A question to all members, whose answers come in pages: the groups that each
 * of them leads, transactions, locks. */
#ifndef GATEWAY_SYSTEM_SKAIDB_PAGES_H
#define GATEWAY_SYSTEM_SKAIDB_PAGES_H

#include "gateway/worker/worker.h"

struct gw_pages {
	uint16_t ask, answer; /* kinds of messages */
	const void *first; /* the question for the first page, `size` bytes */
	size_t size;
	/* Takes a page. True: there is another one, and *next, which was the
	 * question for this one, is that for it. */
	bool (*take)(
	    void *arg, uint32_t member, const void *answer, void *next);
	void *arg;
};

/* In a fiber: all members side by side, in order of ids for each page. Who does
 * not answer in time is left out from there on. Answers live in `a`. */
void gw_pages_ask(struct gw_worker *w, struct arena *a, uint64_t deadline_us,
    const struct gw_pages *what);

#endif
