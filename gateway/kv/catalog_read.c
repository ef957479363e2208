#include "gateway/kv/catalog_read.h"

#include "gateway/kv/propose.h"

struct err *
gw_read_catalog(struct gw_stmt *s, struct arena *a, struct gw_catalog_read *r)
{
	r->patience_us = s->worker->conf->answer_us;
	r->why = "no node answered";
	for (unsigned pauses = 0; !r->reply;)
		if (!gw_attempt_read(s->worker, a, r, s->deadline_us))
			TRY(gw_retry(s, a, ++pauses,
			    arena_printf(a,
				"The catalog could not be read: %s.",
				r->why ? r->why
				       : gw_refusal_text(r->refusal))));
	return NULL;
}
