#include "gateway/session/id_reuse.h"

#include "base/mutate.h"
#include "cluster/object_ids.h"
#include "gateway/analyze/analyze.h"
#include "gateway/session/activity.h"
#include "gateway/session/counting.h"
#include "gateway/session/identity.h"
#include "gateway/session/sequence_guess.h"
#include "gateway/session/session_int.h"

/* The ids to forget: those of a lap and all later ones, or a temporary range.
 */
struct reused {
	const struct cl_catalog *catalog; /* NULL for temporary ids */
	uint32_t lap;
	struct cl_id_range temporary;
};

static bool
is_reused(const struct reused *x, uint32_t id)
{
	return x->catalog ? cl_id_is_listed_since(x->catalog, x->lap, id)
			  : id >= x->temporary.first && id < x->temporary.end;
}

/* A restarted sequence keeps its OID, and with it its currval(). */
static void
forget_sequences(struct gw_session *s, const struct reused *x)
{
	struct str key;
	void *v;

	for (size_t at = 0; map_next(s->sequences, &at, &key, &v);) {
		struct seq_state *st = v;
		uint32_t oid;

		memcpy(&oid, key.p, sizeof oid);
		if (is_reused(x, oid))
			*st = (struct seq_state){0};
		else if (is_reused(x, st->id))
			st->id = 0;
	}
	if (is_reused(x, s->last_sequence))
		s->last_sequence = 0;
}

/* ---- shared ids ---- */

/* Returns a number for the session's transaction, or 0 if it is idle. */
static uint64_t
busy_with(const struct gw_session *s)
{
	return s->running || s->txn != GW_TXN_IDLE || gw_activity_is_active(s)
		   ? s->transactions_ended + 1
		   : 0;
}

/* A held cursor's rows name their types by id, and its snapshot would keep the
 * lap waiting. */
static bool
has_old_cursor(const struct gw_session *s, const struct cl_catalog *c)
{
	struct str name;
	void *v;

	for (size_t at = 0; map_next(s->portals, &at, &name, &v);) {
		const struct gw_portal *p = v;

		if (p->run->hold && p->plan &&
		    cl_id_reuse_of(p->plan->catalog)->lap <
			cl_ids_cleared_lap(c))
			return true;
	}
	return false;
}

/* Returns why the session has to end, or NULL. */
static const char *
forget_shared(struct gw_session *s, const struct reused *x)
{
	forget_sequences(s, x);
	if (s->busy_at_listing && s->busy_at_listing == busy_with(s) &&
	    !mutate("old_transaction_outlasts_ids"))
		return "Its transaction began before these ids were listed.";
	if (is_reused(x, s->database) || is_reused(x, s->role) ||
	    (s->identity && (is_reused(x, gw_identity_login_role(s)) ||
				is_reused(x, gw_identity_session_role(s)))))
		return "Its role or database has been dropped.";
	if (has_old_cursor(s, x->catalog))
		return "One of its cursors was declared before these ids were "
		       "listed.";
	if (!gw_temp_forget_listed(s->temp, x->catalog, x->lap))
		return "One of its temporary objects depends on an object that "
		       "has been dropped, truncated or rewritten.";
	return NULL;
}

void
gw_ids_follow(struct gw_services *v, const struct cl_catalog *c)
{
	const struct reused x = {c, .lap = v->cleared_lap + 1};
	uint32_t listed = cl_id_reuse_of(c)->lap,
		 cleared = cl_ids_cleared_lap(c);
	/* A worker that has missed the listing takes all transactions for old.
	 */
	bool missed = cleared > v->listed_lap;
	struct gw_session *s = NULL;

	if (listed <= v->listed_lap && cleared <= v->cleared_lap)
		return;
	while ((s = gw_activity_next(v, s))) {
		const char *why;

		if (missed)
			s->busy_at_listing = busy_with(s);
		why = cleared >= x.lap ? forget_shared(s, &x) : NULL;
		if (why)
			gw_activity_terminate(s, ERRCODE_ADMIN_SHUTDOWN,
			    "terminating connection because the ids of dropped "
			    "objects are about to be reused",
			    why);
		if (listed > v->listed_lap)
			s->busy_at_listing = busy_with(s);
	}
	if (cleared >= x.lap)
		gw_analyze_forget_listed(v->w, c, x.lap);
	v->listed_lap = listed;
	v->cleared_lap = cleared;
}

/* ---- temporary ids ---- */

/* The rows of a held cursor may have the types of dropped objects. */
void
gw_ids_renew_temporary(struct gw_session *s)
{
	struct reused x = {0};

	if (map_count(s->portals) || !gw_temp_renew_ids(s->temp))
		return;
	x.temporary = *gw_temp_ids(s->temp);
	forget_sequences(s, &x);
	gw_analyze_forget_own(&s->ops, x.temporary);
	gw_counting_prune(s);
}
