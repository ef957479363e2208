/* Presents loops and runs of statements to the session as steps, which it may
 * run speculatively (gateway/session/speculate.h). */
#include "gateway/plpgsql/frame.h"
#include "gateway/session/assumption.h"

/* Statements of one run. */
#define RUN_MAX 256u
/* How often the rest of one run may become a batch of its own. */
#define RESTS_MAX 3u

/* ---- the state of a frame ---- */

struct pl_saved {
	struct pl_frame frame;
	struct pl_slot *slots;
	struct val *values;
	struct pl_former *former; /* or NULL */
};

struct pl_saved *
gw_pl_save(const struct pl_frame *f, struct arena *a)
{
	struct pl_saved *saved = NEW(a, struct pl_saved);
	uint32_t n = f->program->n_vars;

	saved->frame = *f;
	saved->slots = arena_dup(a, f->slots, n * sizeof *f->slots);
	saved->values = arena_dup(a, f->values, n * sizeof *f->values);
	for (uint32_t i = 0; i < n; i++)
		if (gw_pl_is_in_buffer(&f->slots[i], f->values[i]))
			saved->values[i] = val_copy(a, f->values[i]);
		else
			saved->slots[i].arena = NULL;
	cl_catalog_keep(cl_catalog_ref(f->layout), a);
	if (f->former)
		saved->former = NEW_N(a, struct pl_former, n);
	for (uint32_t i = 0; f->former && i < n; i++)
		saved->former[i] = gw_pl_former_copy(a, f->former[i]);
	return saved;
}

void
gw_pl_restore(struct pl_frame *f, const struct pl_saved *saved)
{
	const struct pl_frame *was = &saved->frame;

	for (uint32_t i = 0; i < f->program->n_vars; i++)
		gw_pl_reset_variable(f, i, &saved->slots[i], saved->values[i]);
	for (uint32_t i = 0; f->former && i < f->program->n_vars; i++)
		gw_pl_set_former(f, i,
		    saved->former
			? gw_pl_former_copy(f->refitted, saved->former[i])
			: (struct pl_former){0});
	cl_catalog_unref(f->layout);
	f->layout = cl_catalog_ref(was->layout);
	gw_pl_follow_layout(f);
	f->at = was->at;
	f->flow = was->flow;
	f->leaves = was->leaves;
	f->row_count = was->row_count;
	f->located = was->located;
	f->result = was->result;
	f->has_result = was->has_result;
	gw_pl_invalidate(f);
}

struct err *
gw_pl_run_steps(struct pl_frame *f, const struct sql_steps *steps)
{
	bool was = f->has_steps;
	struct err *e;

	/* A frame that begins during speculation is discarded with it. */
	f->has_steps |= !gw_speculating(f->session);
	e = gw_run_steps(f->session, f->scratch, steps);
	f->has_steps = was;
	return e;
}

struct err *
gw_pl_admit(struct pl_frame *f, const struct pl_stmt *s)
{
	switch (s->kind) {
	case PL_RETURN_NEXT:
	case PL_RETURN_QUERY:
		if (!f->has_steps)
			return NULL;
		break;
	case PL_RAISE:
		if (!s->raise || s->raise->level == PL_EXCEPTION)
			return NULL;
		break;
	case PL_FOR_CURSOR:
	case PL_OPEN:
	case PL_FETCH:
	case PL_CLOSE:
	case PL_COMMIT:
	case PL_ROLLBACK:
		break;
	default:
		return NULL;
	}
	TRY(gw_assumption_settle(f->session, f->scratch));
	return gw_speculation_refuse(f->session, f->scratch);
}

/* ---- runs of statements ---- */

struct pl_site *
gw_pl_site(const struct pl_frame *f, const struct pl_stmt *s)
{
	const struct pl_sql *sql = s->sql;

	if (!sql && s->args.n)
		sql = s->args.items[0];
	if (!sql && s->branches)
		sql = s->branches->test;
	return sql ? &f->in->sites[sql->index] : NULL;
}

static bool
is_query(const struct pl_stmt *s)
{
	return (s->kind == PL_SQL || s->kind == PL_PERFORM) &&
	       (s->dynamic || s->sql->stmt->kind <= SQL_STMT_MERGE);
}

static bool
may_join(const struct pl_frame *f, const struct pl_stmt *s)
{
	const struct pl_site *site = gw_pl_site(f, s);

	if (site && site->alone)
		return false;
	return is_query(s) || s->kind == PL_ASSIGN || s->kind == PL_IF ||
	       s->kind == PL_CASE || s->kind == PL_DIAGNOSTICS ||
	       s->kind == PL_ASSERT || s->kind == PL_NULL;
}

/* A run begins and ends with a query. */
static void
find_run(
    const struct pl_frame *f, const struct pl_stmt *s, struct pl_site *site)
{
	site->planned = true;
	site->queries = 0;
	for (; s && may_join(f, s) && site->queries < RUN_MAX; s = s->next)
		if (is_query(s)) {
			site->queries++;
			site->last = s;
		}
}

const struct pl_stmt *
gw_pl_run_end(struct pl_frame *f, const struct pl_stmt *s)
{
	struct pl_site *site;

	if (!is_query(s) || gw_speculating(f->session))
		return NULL;
	site = gw_pl_site(f, s);
	if (!site->planned)
		find_run(f, s, site);
	return site->queries >= GW_SPECULATION_STATEMENTS_MIN ? site->last
							      : NULL;
}

struct run {
	struct pl_frame *frame;
	const struct pl_stmt *first, *last;
	uint32_t rests; /* that have led to this one */
	struct pl_saved *saved;
};

/* Later runs end before a statement that cannot run speculatively. */
static void
isolate(struct pl_frame *f, const struct pl_stmt *s)
{
	struct pl_site *site = gw_pl_site(f, s);

	if (!site)
		return;
	site->alone = true;
	for (uint32_t i = 0; i < f->program->n_sql; i++)
		f->in->sites[i].planned = false;
}

static bool
may_lock(const struct pl_frame *f, const struct pl_stmt *s)
{
	const struct gw_statement *st =
	    is_query(s) && !s->dynamic ? f->in->cached[s->sql->index].statement
				       : NULL;
	const struct sql_prepared *p =
	    st && st->plan ? st->plan->prepared : NULL;

	return p && (p->writes || p->locks || p->calls_routines);
}

/* A run whose batch has lost a lock runs singly, so that it waits in the right
 * order. Hot rows, such as counters, tend to be locked first. Once it has such
 * a lock, the other statements therefore get another chance as a batch. */
static bool
may_batch_rest(const struct run *r, const struct pl_stmt *next)
{
	return gw_pl_site(r->frame, r->first)->pace.contended &&
	       r->rests < RESTS_MAX && gw_pl_run_end(r->frame, next) == r->last;
}

static struct err *run_together(struct run r);

static struct err *
run_ev(void *arg, bool *more)
{
	const struct run *r = arg;
	struct pl_frame *f = r->frame;
	bool locked = false;

	*more = false;
	for (const struct pl_stmt *s = r->first; f->flow == PL_FLOW_NEXT;
	     s = s->next) {
		struct err *e;

		if (locked && may_batch_rest(r, s))
			return run_together(
			    (struct run){f, s, r->last, .rests = r->rests + 1});
		e = gw_pl_run_one(f, s);
		if (e && gw_speculation_refused(f->session))
			isolate(f, s);
		if (e || s == r->last)
			return e;
		locked |= may_lock(f, s);
	}
	return NULL;
}

static void
save_ev(void *arg, struct arena *a)
{
	struct run *r = arg;

	r->saved = gw_pl_save(r->frame, a);
}

static void
restore_ev(void *arg)
{
	const struct run *r = arg;

	gw_pl_restore(r->frame, r->saved);
}

static struct err *
run_together(struct run r)
{
	struct pl_site *site = gw_pl_site(r.frame, r.first);

	site->pace.statements = site->queries;
	return gw_pl_run_steps(
	    r.frame, &(struct sql_steps){run_ev, save_ev, restore_ev, &r, 1,
			 &site->pace, false});
}

struct err *
gw_pl_run_together(
    struct pl_frame *f, const struct pl_stmt *first, const struct pl_stmt *last)
{
	return run_together((struct run){f, first, .last = last});
}
