/* Whether a statement may run again, by the cause and by how far its attempt
 * has got (doc/internals/retries.md). */
#ifndef GATEWAY_SESSION_RESTART_RULE_H
#define GATEWAY_SESSION_RESTART_RULE_H

#include <stdbool.h>

/* It only rises during an attempt. */
enum gw_restart_state {
	GW_CLEAN,       /* a restart leaves no trace */
	GW_RETRACTABLE, /* it has produced rows that can be taken back */
	GW_SPENT,       /* it has had an effect that a restart would repeat */
	GW_IRREVOCABLE  /* it has applied a write, or delivered a row */
};

struct gw_restart_facts {
	enum gw_restart_state state;
	bool is_utility, calls_volatile;
	bool is_fresh; /* it has opened its portal, for reading forward */
};

enum gw_restart_cause {
	GW_CAUSE_NONE,
	GW_CAUSE_CHOICE, /* going on would work too */
	GW_CAUSE_ASSUMPTION,
	GW_CAUSE_MISPREDICTION,
	GW_CAUSE_GATE, /* of a partition */
	GW_CAUSE_HOLD, /* of a schema change */
	GW_CAUSE_SNAPSHOT,
	GW_CAUSE_OPEN_SNAPSHOT, /* which keeps its rows in the buffer */
	GW_CAUSE_LATE_CONFLICT, /* an error or a commit has revealed it */
	GW_CAUSE_CONFLICT,
	GW_CAUSE_STALE_PLAN,
	GW_CAUSES
};

bool gw_restart_allowed(enum gw_restart_cause cause, struct gw_restart_facts x);

#endif
