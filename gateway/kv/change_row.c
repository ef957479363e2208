#include "gateway/kv/change_row.h"

#include "base/crash.h"
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "expr/pushdown/change.h"
#include "expr/table.h"
#include "gateway/kv/propose.h"
#include "gateway/worker/route.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/worker.h"

#define MOVES_MAX 3u

struct sending {
	struct gw_errand errand;
	struct cl_change_row m;
	/* 1 if an attempt at the row's previous group may have crashed a node.
	 */
	uint32_t suspect;
};

static const void *
message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct sending *x = CONTAINER(e, struct sending, errand);
	struct cl_change_row *m = &x->m;

	(void)now;
	m->placement = p->placement;
	m->slot = p->slot;
	m->epoch = p->epoch;
	m->session = p->session;
	m->sequence = p->sequence;
	m->send = p->send + x->suspect; /* a retry gets a trial run */
	m->deadline = p->deadline;
	m->after = p->after;
	return m;
}

/* Reading and writing the row deals with everything else that has surely not
 * been applied, such as a locked row or a changed schema. */
static struct err *
take_outcome(
    struct gw_stmt *s, const struct gw_proposal *p, struct sql_row_change *c)
{
	if (p->outcome == GW_END_APPLIED) {
		c->declined = false;
		c->done = true;
		c->returned =
		    p->answer->n_rows ? p->answer->rows[0].value : STR_NONE;
		s->applied++;
		gw_stats_wrote(s->worker->stats, c->table->id, 1);
	} else if (p->outcome == GW_END_FALSE) {
		c->declined = p->answer->failed != EX_CHANGE_NO_ROW;
	} else if (p->outcome == GW_END_STALE) {
		s->stale = false;
	} else if (!gw_proposal_held(p)) {
		return p->err;
	}
	return NULL;
}

static bool
route(const struct gw_stmt *s, const struct sql_row_change *c,
    struct gw_route *to)
{
	return gw_route_row(
	    gw_catalog_now(s->worker->catalog), c->table, c->key, to);
}

static void
send_change(struct gw_stmt *s, struct arena *a, const struct sql_row_change *c,
    const struct gw_route *to, struct sending *x, struct gw_proposal *p)
{
	struct cl_cond *schema = NEW(a, struct cl_cond);
	struct cl_write *write = NEW(a, struct cl_write);
	struct buf key;

	buf_init(&key, a);
	ex_table_row_key(&key, c->table, to->key_slot, c->key);
	x->m.key = buf_view(&key);
	*write = (struct cl_write){.kind = CL_WRITE_PUT, .key = x->m.key};
	/* The leader declines a change that affects any entry table. */
	*schema = (struct cl_cond){.kind = CL_COND_SCHEMA,
	    .key = str_of(key.p, sizeof c->table->id),
	    .arg = cl_schema_arg(x->m.version, UINT32_MAX)};
	/* These are not sent. They tell when the request is out of date. */
	*p = (struct gw_proposal){.errand = &x->errand,
	    .msg = {.placement = to->placement,
		.slot = to->slot,
		.conds = schema,
		.n_conds = 1,
		.writes = write,
		.n_writes = 1}};
	gw_propose_run(s, a, p, 1);
}

struct err *
gw_change_row(struct gw_stmt *s, struct arena *a, struct sql_row_change *c)
{
	struct sending x = {.errand = {.kind = CL_MSG_CHANGE_ROW,
				.what = "statement",
				.message = message_ev},
	    .m = {.version = c->table->version, .program = c->program}};
	struct gw_proposal p;
	struct gw_route to;

	c->declined = true;
	c->done = false;
	gw_stmt_progress(s);
	TRY(gw_stmt_check(s, a));
	if (CL_KEY_PREFIX + c->key.len > CL_KEY_MAX ||
	    c->program.len > CL_EXPR_MAX || !route(s, c, &to))
		return NULL;
	/* The change follows a row that has moved to another group. */
	for (unsigned moves = 0; moves <= MOVES_MAX; moves++) {
		send_change(s, a, c, &to, &x, &p);
		if (p.outcome != GW_END_STALE || !route(s, c, &to) ||
		    (to.placement == p.msg.placement &&
			to.slot == p.msg.slot) ||
		    mutate("moved_change_declined"))
			break;
		s->stale = false;
		x.suspect |= p.op.sends > p.op.refused;
	}
	if (p.outcome == GW_END_FALSE && p.answer->failed == EX_CHANGE_CRASHED)
		return crash_error(a, 0);
	return take_outcome(s, &p, c);
}
