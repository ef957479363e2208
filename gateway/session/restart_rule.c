#include "gateway/session/restart_rule.h"

/* The first state that forbids the restart of a plain statement, of one that
 * calls a volatile function, and of a utility. */
static const struct rule {
	enum gw_restart_state plain, with_volatile, utility;
	bool needs_fresh;
} rules[GW_CAUSES] = {
    [GW_CAUSE_NONE] = {GW_CLEAN, GW_CLEAN, GW_CLEAN, false},
    [GW_CAUSE_CHOICE] = {GW_SPENT, GW_CLEAN, GW_CLEAN, true},
    [GW_CAUSE_ASSUMPTION] = {GW_RETRACTABLE, GW_RETRACTABLE, GW_CLEAN, true},
    [GW_CAUSE_MISPREDICTION] = {GW_SPENT, GW_SPENT, GW_CLEAN, true},
    [GW_CAUSE_GATE] = {GW_SPENT, GW_SPENT, GW_CLEAN, true},
    [GW_CAUSE_HOLD] = {GW_SPENT, GW_RETRACTABLE, GW_RETRACTABLE, false},
    [GW_CAUSE_SNAPSHOT] = {GW_RETRACTABLE, GW_RETRACTABLE, GW_CLEAN, false},
    [GW_CAUSE_OPEN_SNAPSHOT] = {GW_SPENT, GW_SPENT, GW_CLEAN, false},
    [GW_CAUSE_LATE_CONFLICT] = {GW_SPENT, GW_SPENT, GW_CLEAN, false},
    /* Programs do not expect 40001 at READ COMMITTED. */
    [GW_CAUSE_CONFLICT] = {GW_IRREVOCABLE, GW_IRREVOCABLE, GW_CLEAN, false},
    [GW_CAUSE_STALE_PLAN] = {GW_IRREVOCABLE, GW_IRREVOCABLE, GW_CLEAN, false},
};

bool
gw_restart_allowed(enum gw_restart_cause cause, struct gw_restart_facts x)
{
	const struct rule *r = &rules[cause];

	return (x.is_fresh || !r->needs_fresh) &&
	       x.state < (x.is_utility          ? r->utility
			     : x.calls_volatile ? r->with_volatile
						: r->plain);
}
