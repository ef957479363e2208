/* Changes the roles of two sites as an operator does, and records each change
 * for the checks. */
#ifndef REGRESS_SIM_SITE_OPERATOR_H
#define REGRESS_SIM_SITE_OPERATOR_H

#include "regress/sim/sites.h"

#define OPERATOR_TERMS_MAX 64u

/* The time from one promotion to the next. */
struct term {
	struct site *primary;
	uint64_t begun_us; /* wall time at which its promotion was complete */
	/* Of a failover: the new primary has the commits up to this wall time.
	 * 0: it has all. */
	uint64_t kept_until_us;
};

struct site_operator {
	struct sites *sites;
	bool fails_over;
	bool stalls; /* some connections just before a demotion */
	struct term terms[OPERATOR_TERMS_MAX];
	uint32_t n_terms;
	bool is_changing;
	uint32_t rejoins;
};

void operator_init(struct site_operator *o, struct sites *s, bool fails_over);
/* Makes one change of roles, and returns when there are a primary and a standby
 * again, or when the run's work has ended. */
void operator_change(struct client *c, struct site_operator *o);

static inline struct site *
operator_primary(const struct site_operator *o)
{
	return o->terms[o->n_terms - 1].primary;
}

#endif
