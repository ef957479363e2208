/* A gateway at a witness: what it says about itself. */
#include "gateway/session/session_int.h"
#include "gateway/system/skaidb/facts.h"

struct err *
gw_session_mirrored(void *arg, struct arena *a, int64_t *upto_us)
{
	struct gw_session *s = gw_session_of(arg);
	const struct cl_mirrored_get get = {.unused = 0};
	struct gw_question q = {.kind = CL_MSG_MIRRORED_GET,
	    .expect = CL_MSG_MIRRORED,
	    .msg = &get};
	struct gw_asked *asked;
	uint32_t n;

	*upto_us = 0;
	if (!gw_settings_derived(s->settings)->standby || !s->stmt)
		return NULL;
	q.deadline_us = gw_facts_deadline(s->stmt);
	asked = gw_facts_ask(s->w, a, &q, &n);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_mirrored *m = asked[i].call.reply;

		if (gw_facts_answered(&asked[i], &q) && m->upto)
			*upto_us = (int64_t)(CL_STAMP_MS(m->upto) * 1000);
	}
	return NULL;
}
