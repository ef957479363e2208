#include "gateway/session/restart_rule.h"

#include "regress/lib/cu.h"

/* The three properties of a statement are the bits of `traits`. */
static bool
allowed(int cause, int state, unsigned traits)
{
	return gw_restart_allowed((enum gw_restart_cause)cause,
	    (struct gw_restart_facts){(enum gw_restart_state)state,
		.is_utility = traits & 1, .calls_volatile = traits & 2,
		.is_fresh = !(traits & 4)});
}

static void
progress_never_allows_more(void)
{
	for (int cause = 0; cause < GW_CAUSES; cause++)
		for (unsigned traits = 0; traits < 8; traits++) {
			CHECK(!allowed(cause, GW_IRREVOCABLE, traits));
			for (int at = GW_RETRACTABLE; at <= GW_IRREVOCABLE;
			     at++)
				CHECK(!allowed(cause, at, traits) ||
				      allowed(cause, at - 1, traits));
		}
}

static void
a_clean_statement_restarts_for_any_cause(void)
{
	CHECK(!allowed(GW_CAUSE_NONE, GW_CLEAN, 0));
	for (int cause = GW_CAUSE_NONE + 1; cause < GW_CAUSES; cause++)
		CHECK(allowed(cause, GW_CLEAN, 0));
}

static void
a_utility_restarts_only_after_a_hold(void)
{
	for (int cause = 0; cause < GW_CAUSES; cause++) {
		CHECK(allowed(cause, GW_CLEAN, 1) == (cause == GW_CAUSE_HOLD));
		CHECK(!allowed(cause, GW_RETRACTABLE, 1));
	}
}

static void
an_effect_is_repeated_only_to_avoid_an_error(void)
{
	CHECK(!allowed(GW_CAUSE_CHOICE, GW_CLEAN, 2));
	for (int cause = 0; cause < GW_CAUSES; cause++)
		CHECK(allowed(cause, GW_SPENT, 0) ==
		      (cause == GW_CAUSE_CONFLICT ||
			  cause == GW_CAUSE_STALE_PLAN));
}

CU_MAIN("restart_rule",
    {"progress_never_allows_more", progress_never_allows_more},
    {"a_clean_statement_restarts_for_any_cause",
	a_clean_statement_restarts_for_any_cause},
    {"a_utility_restarts_only_after_a_hold",
	a_utility_restarts_only_after_a_hold},
    {"an_effect_is_repeated_only_to_avoid_an_error",
	an_effect_is_repeated_only_to_avoid_an_error})
