/* A session on a witness or a standby: what it says about its server. */
#include "cluster/site.h"
#include "gateway/session/session_int.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/txn/site_position.h"

void
gw_session_follow_role(struct gw_session *s)
{
	bool standby;

	if (s->txn != GW_TXN_IDLE || s->sets_config || !s->settings)
		return;
	standby = cl_catalog_is_read_only(gw_catalog_now(s->w->catalog));
	if (standby != gw_settings_derived(s->settings)->standby)
		gw_settings_set_standby(s->settings, standby);
}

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
	if (!cl_catalog_is_mirror(gw_catalog_now(s->w->catalog))) {
		cl_stamp stamp;

		TRY(gw_site_replayed(s->stmt, a, &stamp));
		*upto_us = (int64_t)cl_stamp_us(stamp);
		return NULL;
	}
	q.deadline_us = gw_facts_deadline(s->stmt);
	asked = gw_facts_ask(s->w, a, &q, &n);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_mirrored *m = asked[i].call.reply;

		if (gw_facts_answered(&asked[i], &q) && m->upto)
			*upto_us = (int64_t)(CL_STAMP_MS(m->upto) * 1000);
	}
	return NULL;
}
