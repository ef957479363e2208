#include "gateway/auth/provider.h"

#include "regress/lib/cu.h"

#define SECOND UINT64_C(1000000)
#define HOUR   (3600 * SECOND)
#define START  (100 * HOUR)

static void
keys_are_refreshed_hourly_and_kept_for_a_day(void)
{
	static const struct {
		uint64_t age_us;
		bool found, paused, busy;
		enum gw_provider_step step;
	} cases[] = {
	    {HOUR - 1, true, false, false, GW_PROVIDER_USE},
	    {HOUR, true, false, false, GW_PROVIDER_REFRESH},
	    {HOUR, true, true, false, GW_PROVIDER_USE},
	    {24 * HOUR - 1, true, false, true, GW_PROVIDER_USE},
	    {24 * HOUR, true, false, false, GW_PROVIDER_FETCH},
	    {24 * HOUR, true, true, true, GW_PROVIDER_WAIT},
	    {24 * HOUR, true, true, false, GW_PROVIDER_GIVE_UP},
	    {SECOND, false, false, false, GW_PROVIDER_FETCH},
	    {SECOND, false, false, true, GW_PROVIDER_WAIT},
	    {SECOND, false, true, false, GW_PROVIDER_GIVE_UP},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const uint64_t now_us = START + cases[i].age_us;
		const struct gw_provider_times t = {.fetched_us = START,
		    .next_us = now_us + cases[i].paused,
		    .busy_until_us = now_us + cases[i].busy};

		CHECK(gw_provider_step(&t, now_us, cases[i].found) ==
		      cases[i].step);
	}
}

CU_MAIN("provider", {"keys_are_refreshed_hourly_and_kept_for_a_day",
			keys_are_refreshed_hourly_and_kept_for_a_day})
