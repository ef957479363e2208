#include "base/busy_poll.h"

/* Each short wait earns one credit, and a loop polls from CREDIT_NEEDED on. */
#define CREDIT_NEEDED 16
/* With full credit a long wait is an exception, and the polls go on. */
#define CREDIT_MAX (2 * CREDIT_NEEDED)
/* Otherwise a poll that fails may have kept the sender of the event from the
 * processor, and the next one would fail too. */
#define CREDIT_AFTER_FAILURE (-512)

bool
busy_poll_begin(struct busy_poll *p, uint64_t now_us)
{
	p->idle_us = now_us;
	return p->credit >= CREDIT_NEEDED;
}

bool
busy_poll_lasts(const struct busy_poll *p, uint64_t now_us)
{
	return p->idle_us && now_us - p->idle_us < p->window_us;
}

void
busy_poll_end(struct busy_poll *p, uint64_t now_us)
{
	if (!p->idle_us)
		return;
	if (busy_poll_lasts(p, now_us))
		p->credit += p->credit < CREDIT_MAX;
	else if (p->credit == CREDIT_MAX)
		p->credit = CREDIT_NEEDED;
	else if (p->credit >= CREDIT_NEEDED)
		p->credit = CREDIT_AFTER_FAILURE;
	else if (p->credit > 0)
		p->credit = 0;
	p->idle_us = 0;
}
