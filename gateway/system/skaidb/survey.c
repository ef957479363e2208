#include "gateway/system/skaidb/survey.h"

#include "gateway/system/skaidb/pages.h"

static bool
take_health(void *survey, uint32_t member, const void *answer, void *next)
{
	return cl_survey_add(survey, member, answer, next);
}

static bool
take_pong(void *survey, uint32_t member, const void *answer, void *next)
{
	static const struct cl_health unknown = {.more = 0};
	struct cl_health_get unused;

	(void)answer;
	(void)next;
	return cl_survey_add(survey, member, &unknown, &unused);
}

struct cl_survey *
gw_survey(struct gw_worker *w, struct arena *a, const struct cl_catalog *c,
    uint64_t deadline_us)
{
	const struct cl_health_get get = {.detail = CL_HEALTH_GROUPS};
	const struct cl_ping ping = {0};
	struct cl_survey *s = cl_survey_new(a, c);
	struct gw_pages what = {
	    CL_MSG_HEALTH_GET, CL_MSG_HEALTH, &get, sizeof get, take_health, s};

	if (!cl_has_level(c, CL_FEATURE_SELF_REPAIR))
		what = (struct gw_pages){
		    CL_MSG_PING, CL_MSG_PONG, &ping, sizeof ping, take_pong, s};
	gw_pages_ask(w, a, deadline_us, &what);
	return s;
}

static bool
take_shards(void *survey, uint32_t member, const void *answer, void *next)
{
	return cl_shard_survey_add(survey, member, answer, next);
}

void
gw_survey_shards(struct gw_worker *w, struct arena *a, uint64_t deadline_us,
    struct cl_shard_survey *survey)
{
	const struct cl_shard_stats_get get = {.from = 0};
	const struct gw_pages what = {CL_MSG_SHARD_STATS_GET,
	    CL_MSG_SHARD_STATS, &get, sizeof get, take_shards, survey};

	gw_pages_ask(w, a, deadline_us, &what);
}
