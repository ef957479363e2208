/* Asks the leader of a sequence's row for values, or for its position. */
#include "expr/table.h"
#include "gateway/kv/propose.h"
#include "gateway/sequence/sequence_int.h"
#include "gateway/worker/retry.h"
#include "gateway/worker/route.h"

struct sending {
	struct gw_errand errand;
	uint64_t want;
	struct cl_draw m;
};

bool
gw_sequence_at_leader(const struct gw_stmt *s)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);

	return gw_has_level(s, CL_FEATURE_LEADER_EVALUATION) &&
	       s->consistency != CL_ONE && !cl_catalog_is_mirror(now);
}

static const void *
message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_draw *m = &CONTAINER(e, struct sending, errand)->m;

	(void)now;
	m->placement = p->placement;
	m->slot = p->slot;
	m->epoch = p->epoch;
	return m;
}

/* Whether a later request may succeed: the row has moved, or is locked. */
static bool
is_worth_retry(const struct gw_proposal *p)
{
	if (p->outcome == GW_END_STALE)
		return err_is(p->err, ERRCODE_SERIALIZATION_FAILURE);
	return p->answer && p->answer->outcome == CL_REFUSED &&
	       (p->answer->reason == CL_REFUSE_LEFT ||
		   p->answer->reason == CL_REFUSE_LOCKED ||
		   p->answer->reason == CL_REFUSE_BUSY);
}

struct err *
gw_sequence_request(struct gw_stmt *s, struct arena *a,
    const struct cl_sequence *q, struct cl_draw *m, struct gw_route *to)
{
	struct gw_seq_row row;
	struct buf key;

	TRY(gw_sequence_row(a, q, &row));
	if (!gw_route_row(
		gw_catalog_now(s->worker->catalog), &row.table, row.key, to))
		return gw_stmt_unreached(
		    s, a, "The catalog assigns no shard to a row.");
	buf_init(&key, a);
	ex_table_row_key(&key, &row.table, to->key_slot, row.key);
	*m = (struct cl_draw){.placement = to->placement,
	    .slot = to->slot,
	    .epoch = to->epoch,
	    .key = buf_view(&key),
	    .increment = (uint64_t)q->increment,
	    .min = (uint64_t)q->min,
	    .max = (uint64_t)q->max,
	    .first = (uint64_t)q->first,
	    .cycle = q->cycle};
	return NULL;
}

/* The request is a stage: it has no operation id, and a lost one leaves a gap
 * at most. */
static struct err *
ask_once(struct gw_stmt *s, struct arena *a, const struct cl_sequence *q,
    struct sending *x, struct gw_proposal *p)
{
	struct cl_write *write = NEW(a, struct cl_write);
	struct gw_route to;

	*p = (struct gw_proposal){.errand = &x->errand};
	TRY(gw_sequence_request(s, a, q, &x->m, &to));
	x->m.want = x->want;
	write->key = x->m.key;
	p->msg = (struct cl_propose){.placement = to.placement,
	    .slot = to.slot,
	    .writes = write,
	    .n_writes = 1};
	gw_propose_run(s, a, p, 1);
	return p->err;
}

struct err *
gw_sequence_ask(struct gw_stmt *s, struct arena *a, const struct cl_sequence *q,
    uint64_t want, const struct cl_proposed **out)
{
	struct sending x = {.errand = {.kind = CL_MSG_DRAW,
				.what = "request for sequence values",
				.message = message_ev,
				.stage = true},
	    .want = want};
	struct gw_proposal p;
	bool stale = s->stale;
	unsigned tries = 0;
	struct err *e;

	*out = NULL;
	while ((e = ask_once(s, a, q, &x, &p)) && is_worth_retry(&p)) {
		s->stale = stale;
		/* A draw is shared. Each of its sessions waits by itself, so
		 * that deadlock detection and lock_timeout apply. */
		if (want && gw_proposal_held(&p))
			return ERR(a, ERRCODE_LOCK_NOT_AVAILABLE,
			    "sequence \"%.*s\" is being changed by another "
			    "transaction",
			    STR_FMT(q->name));
		TRY(gw_retry(
		    s, a, ++tries, gw_stmt_at_node(a, p.aim.asked, p.why)));
	}
	if (e)
		return e;
	if (want && p.outcome == GW_END_APPLIED &&
	    (!p.answer->index || p.answer->index > want))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "a node sent a wrong number of sequence values");
	*out = p.answer;
	return NULL;
}
