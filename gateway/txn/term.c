#include "gateway/txn/term.h"

#include "base/mutate.h"
#include "cluster/publication.h"
#include "gateway/txn/overlay.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"

/* crash_shutdown, which has no other use. */
#define TERM_ENDED "57P02"

static struct str
value_of(const struct gw_term *t)
{
	return str_of(t->value, sizeof t->value);
}

static struct err *
ended(struct arena *a)
{
	return ERR(
	    a, TERM_ENDED, "this gateway no longer runs the scheduled jobs");
}

bool
gw_term_has_ended(const struct err *e)
{
	return err_is(e, TERM_ENDED);
}

/* A new extension has another row, so the old one cannot protect its tables. */
static struct err *
require(const struct gw_term *t, const struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, const uint8_t id[16])
{
	struct gw_outcome_note row;

	TRY(gw_outcome_read_note(s, a, id, &row));
	if (!str_eq(row.bytes, value_of(t)) ||
	    !cl_find(gw_view_now(s->worker->view, s->worker), CL_EXTENSION,
		t->extension))
		return ended(a);
	return gw_overlay_put(
	    o, &(struct gw_row_change){.table = gw_outcome_table(s->worker, o),
		   .key = row.key,
		   .cond = GW_IF_STAMP,
		   .stamp = row.stamp,
		   .idle = true,
		   .guarded = true});
}

struct err *
gw_term_attach(const struct gw_term *t, const struct gw_stmt *s,
    struct arena *a, struct gw_overlay *o, bool defines)
{
	uint8_t id[16];

	if (t->use == GW_TERM_NONE ||
	    (t->use == GW_TERM_REQUIRE && !defines && !gw_overlay_bytes(o)))
		return NULL;
	cl_progress_id(gw_worker_catalog(s->worker), t->extension, id);
	if (t->use == GW_TERM_BEGIN)
		return gw_outcome_put_note(
		    s->worker, a, o, id, value_of(t), GW_OUTCOME_ANY);
	if (!mutate("cron_term_unchecked"))
		TRY(require(t, s, a, o, id));
	if (t->use == GW_TERM_REQUIRE || mutate("cron_claim_unstored"))
		return NULL;
	return gw_outcome_put_note(s->worker, a, o, t->claim, value_of(t), 0);
}

struct err *
gw_term_read_claim(const struct gw_term *t, const struct gw_stmt *s,
    struct arena *a, enum gw_claim *out)
{
	struct gw_outcome_note row;

	TRY(gw_outcome_read_note(s, a, t->claim, &row));
	*out = !row.stamp                       ? GW_CLAIM_FREE
	       : str_eq(row.bytes, value_of(t)) ? GW_CLAIM_OWN
						: GW_CLAIM_TAKEN;
	return NULL;
}
