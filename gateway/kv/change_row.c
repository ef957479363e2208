#include "gateway/kv/change_row.h"

#include "base/crash.h"
#include "cluster/entry_table.h"
#include "expr/pushdown/change.h"
#include "expr/table.h"
#include "gateway/kv/propose.h"
#include "gateway/worker/route.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/worker.h"

struct sending {
	struct gw_errand errand;
	struct cl_change_row m;
};

static const void *
message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_change_row *m = &CONTAINER(e, struct sending, errand)->m;

	(void)now;
	m->placement = p->placement;
	m->slot = p->slot;
	m->epoch = p->epoch;
	m->session = p->session;
	m->sequence = p->sequence;
	m->send = p->send;
	m->deadline = p->deadline;
	m->after = p->after;
	return m;
}

/* Reading and writing the row deals with everything that has surely not been
 * applied: a locked row, a changed schema, or a row in another group. */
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

struct err *
gw_change_row(struct gw_stmt *s, struct arena *a, struct sql_row_change *c)
{
	struct sending x = {.errand = {.kind = CL_MSG_CHANGE_ROW,
				.what = "statement",
				.message = message_ev},
	    .m = {.version = c->table->version, .program = c->program}};
	/* The leader declines a change that affects any entry table. */
	struct cl_cond schema = {.kind = CL_COND_SCHEMA,
	    .arg = cl_schema_arg(x.m.version, UINT32_MAX)};
	struct cl_write write = {.kind = CL_WRITE_PUT};
	struct gw_proposal p = {.errand = &x.errand};
	struct gw_route to;
	struct buf key;

	c->declined = true;
	c->done = false;
	gw_stmt_progress(s);
	TRY(gw_stmt_check(s, a));
	if (CL_KEY_PREFIX + c->key.len > CL_KEY_MAX ||
	    c->program.len > CL_EXPR_MAX ||
	    !gw_route_row(
		gw_catalog_now(s->worker->catalog), c->table, c->key, &to))
		return NULL;
	buf_init(&key, a);
	ex_table_row_key(&key, c->table, to.key_slot, c->key);
	x.m.key = write.key = buf_view(&key);
	schema.key = str_of(key.p, sizeof c->table->id);
	/* These are not sent. They tell when the request is out of date. */
	p.msg = (struct cl_propose){.placement = to.placement,
	    .slot = to.slot,
	    .conds = &schema,
	    .n_conds = 1,
	    .writes = &write,
	    .n_writes = 1};
	gw_propose_run(s, a, &p, 1);
	if (p.outcome == GW_END_FALSE && p.answer->failed == EX_CHANGE_CRASHED)
		return crash_error(a, 0);
	return take_outcome(s, &p, c);
}
