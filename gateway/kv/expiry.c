#include "gateway/kv/expiry.h"

#include "cluster/feature.h"
#include "gateway/kv/everyone.h"

#define ANSWER_US 1000000u

/* The earliest answer counts, because a node forgets steps when it restarts. */
static uint64_t
ask_nodes(
    struct gw_worker *w, struct arena *a, uint64_t now_us, uint64_t age_us)
{
	const struct cl_expiry_get get = {age_us};
	struct gw_everyone all;
	uint32_t answers;

	gw_everyone_ask(&all, w, a, CL_MSG_EXPIRY_GET, &get);
	do {
		answers = 0;
		for (uint32_t i = 0; i < all.n; i++) {
			const struct cl_expiry *in =
			    gw_everyone_reply(&all, i, CL_MSG_EXPIRY);

			answers += in != NULL;
			if (in && in->now_us < now_us)
				now_us = in->now_us;
		}
	} while (answers * 2 <= all.n &&
		 gw_everyone_wait(&all, all.begun_us + ANSWER_US));
	gw_everyone_end(&all);
	return answers ? now_us : 0;
}

uint64_t
gw_expired_before(
    struct gw_worker *w, struct arena *a, uint64_t now_us, uint64_t age_us)
{
	if (!age_us)
		return 0;
	if (cl_has_level(gw_catalog_now(w->catalog), CL_FEATURE_TIME_SYNC))
		now_us = ask_nodes(w, a, now_us, age_us);
	return now_us > age_us ? now_us - age_us : 0;
}
