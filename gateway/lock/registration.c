#include "gateway/lock/registration.h"

#include "base/mutate.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/relay/relay.h"
#include "gateway/worker/retry.h"

/* A worker cannot wait while it handles a letter, so the sender asks again. */
struct err *
gw_registration_await(struct gw_stmt *s, struct arena *a)
{
	const struct cl_catalog_get m = {
	    .since = gw_catalog_version(s->worker->catalog)};
	const struct gw_letter letter = {.kind = GW_LETTER_REGISTER,
	    .msg = &m,
	    .deadline_us = s->deadline_us};

	ASSERT(s->worker->relay);
	for (unsigned tries = 1; !mutate("registration_unasked"); tries++) {
		struct arena *own = arena_new(a, "registration");
		const struct cl_relay_sent *sent =
		    gw_relay_send(s->worker->relay, own, &letter);
		bool relayed = sent != NULL, done = sent && !sent->n_answers;

		arena_free(own);
		if (!relayed)
			return gw_relay_unreached(s, a);
		if (done)
			break;
		TRY(gw_retry(s, a, tries,
		    "A gateway did not register its open writers."));
	}
	gw_stmt_progress(s);
	return NULL;
}

/* A writer that starts later finds the pending record and registers itself. */
void
gw_registration_serve(
    struct gw_worker *w, const struct cl_catalog_get *m, struct buf *answer)
{
	bool registered =
	    gw_rowlocks_note_all(w) || mutate("registration_unanswered");
	bool current = gw_catalog_version(w->catalog) >= m->since;

	if (!registered || !current)
		buf_u8(answer, 1);
}
