/* FROM and WHERE in a trial run: nested loops over fetched rows. */
#include "sql/exec/batch/batch_int.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/batch/memo.h"
#include "sql/exec/build.h"
#include "sql/exec/lateral.h"

/* Sets *out to the served request for the present values of the inputs. */
static struct err *
find_request(struct sql_exec *x, struct sql_batch_fetch *f,
    const struct val *flat, uint32_t wanted, const struct sql_request **out)
{
	struct sql_prefetch *p = x->trial;
	struct ex_ctx ctx = sql_ctx(x, x->arena, flat, f->query.width);
	struct val *inputs = NEW_N(x->arena, struct val, f->inputs.n + 1);
	struct sql_request *r;
	struct str key;

	TRY(sql_eval_all(&ctx, f->inputs.items, f->inputs.n, inputs));
	inputs[f->inputs.n] = val_int(EX_INT8, wanted);
	key = sql_memo_key(x->arena, inputs, f->inputs.n + 1);
	if (!f->requests)
		f->requests = map_new(p->arena);
	r = map_get(f->requests, key);
	if (!r) {
		r = NEW(p->arena, struct sql_request);
		r->inputs = sql_row_copy(p->arena, inputs, f->inputs.n);
		r->wanted = wanted;
		map_put(f->requests, key, r);
		sql_requests_add(p->arena, &f->open, r);
	}
	*out = r;
	if (r->state == SQL_REQUEST_SERVED)
		return NULL;
	return r->state == SQL_REQUEST_OPEN ? p->pending : p->refused;
}

/* ---- the rows of a request ---- */

struct batch_scan {
	struct sql_node node;
	const struct sql_batch_fetch *fetch;
	const struct sql_request *request;
	struct val *flat;
	uint32_t at;
};

static struct err *
batch_next(struct sql_node *n, struct val **row)
{
	struct batch_scan *s = CONTAINER(n, struct batch_scan, node);
	const struct sql_request *r = s->request;
	const struct sql_batch_fetch *f = s->fetch;

	for (bool pass = false; !pass;) {
		struct ex_ctx ctx;

		*row = NULL;
		if (s->at == r->n)
			return r->truncated ? sql_trial_refuse(n->x) : NULL;
		*row = r->rows[s->at++];
		if (r->grouped)
			break;
		sql_side_load(&f->side, *row, s->flat);
		*row = s->flat;
		if (r->exact || !f->test)
			break;
		TRY(sql_tick(n->x));
		arena_reset(n->scratch);
		ctx = sql_ctx(n->x, n->scratch, s->flat, f->query.width);
		TRY(ex_test(&ctx, f->test, &pass));
	}
	return NULL;
}

static struct sql_node *
batch_scan_node(struct sql_exec *x, const struct sql_batch_fetch *f,
    const struct sql_request *r, struct val *flat)
{
	struct batch_scan *s =
	    sql_node_new(x, sizeof *s, "Batch Scan", batch_next);

	for (uint32_t i = 0; x->plan->explain && i < f->query.n_rels; i++)
		s->node.title = arena_printf(x->arena, "%s%s %s", s->node.title,
		    i ? "," : " on", f->query.rels[i]->name);
	s->node.sorted = r->sorted;
	s->fetch = f;
	s->request = r;
	s->flat = flat;
	return &s->node;
}

/* ---- steps ---- */

struct step_run {
	const struct sql_query *q;
	const struct sql_step *step;
	struct val *flat;
	uint32_t wanted;
};

static struct err *
plan_step(const void *arg, struct sql_exec *x, struct sql_node **out)
{
	const struct step_run *s = arg;
	const struct sql_rel *r = s->step->rel;
	const struct sql_request *request = NULL;
	struct sql_plan_node *plan;

	if (!r) {
		TRY(find_request(
		    x, s->step->fetch, s->flat, s->wanted, &request));
		*out = batch_scan_node(x, s->step->fetch, request, s->flat);
		return NULL;
	}
	if (r->kind == SQL_REL_QUERY)
		TRY(sql_subquery_plan(x, s->q, r, r->query, s->flat, &plan));
	else
		plan = SQL_PLAN(x, RELATION, .query = s->q, .flat = s->flat,
		    .u.rel.rel = r);
	if (r->mark.pos)
		plan = SQL_PLAN(
		    x, MARK, .left = plan, .flat = s->flat, .u.rel.rel = r);
	return sql_build(x, plan, out);
}

static struct err *
join_step(struct sql_exec *x, struct step_run s, struct sql_node **node)
{
	const struct sql_step *step = s.step;
	struct sql_join_spec spec = {.query = s.q,
	    .flat = s.flat,
	    .kind = step->kind,
	    .outer = step->outer,
	    .inner = step->inner,
	    .cond = step->cond};
	struct sql_lateral_inner inner = {.open = plan_step};

	s.wanted = step->kind == SQL_FROM_SEMI || step->kind == SQL_FROM_ANTI;
	inner.arg = arena_dup(x->arena, &s, sizeof s);
	return sql_lateral_node(*node, &spec, inner, step->rel, NULL, node);
}

static struct sql_node *
filter_step(struct sql_exec *x, const struct step_run *s, struct sql_node *node)
{
	struct sql_lookahead spec = {.query = s->q,
	    .row = s->flat,
	    .side = &s->step->joined,
	    .width = s->q->width,
	    .sites = sql_sites_add(x, NULL, s->step->filter)};

	return sql_build_filter(
	    sql_filter_plan(x, s->q, NULL, s->step->filter, s->q->width),
	    sql_lookahead_node(node, &spec));
}

struct err *
sql_trial_from(struct sql_exec *x, const struct sql_query *q, uint64_t wanted,
    struct sql_node **out)
{
	struct step_run s = {.q = q};
	const struct sql_chain *c;
	bool sorted;

	if (!q->from) {
		*out = sql_once_node(x);
		if (q->where)
			*out = sql_build_filter(
			    sql_filter_plan(x, q, NULL, q->where, q->width),
			    *out);
		return NULL;
	}
	TRY(sql_check_stack(x->arena, 0));
	c = sql_chain_of(x->trial, q);
	if (c->n == 0)
		return sql_trial_refuse(x);
	s.step = c->steps;
	s.flat = NEW_N(x->arena, struct val, q->width + 1);
	if (c->limits && wanted <= SQL_PREFETCH_ROWS)
		s.wanted = (uint32_t)wanted;
	TRY(plan_step(&s, x, out));
	sorted = c->limits && (*out)->sorted;
	for (; s.step < c->steps + c->n; s.step++) {
		if (s.step > c->steps)
			TRY(join_step(x, s, out));
		if (s.step->filter)
			*out = filter_step(x, &s, *out);
	}
	(*out)->sorted = sorted;
	return NULL;
}

struct err *
sql_trial_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out)
{
	const struct sql_chain *c = q->from ? sql_chain_of(x->trial, q) : NULL;
	struct sql_batch_fetch *f = c && c->n ? c->steps[0].fetch : NULL;
	const struct sql_request *r = NULL;

	if (f && f->grouping) {
		struct val *flat = NEW_N(x->arena, struct val, q->width + 1);

		TRY(find_request(x, f, flat, c->extreme, &r));
		*out = batch_scan_node(x, f, r, flat);
		if (r->grouped && r->n)
			return NULL;
		if (c->extreme && r->sorted)
			*out = sql_build_limit(
			    SQL_PLAN(x, LIMIT, .u.limit.count = 1), *out);
	} else {
		TRY(sql_trial_from(x, q, 0, out));
	}
	(*out)->sorted = false;
	*out = sql_build_agg(sql_agg_plan(x, q, NULL), *out);
	return NULL;
}
