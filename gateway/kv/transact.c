#include "gateway/kv/transact.h"

#include "base/probe.h"
#include "gateway/kv/assumed_draw.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/parallel.h"
#include "gateway/kv/staged.h"
#include "gateway/kv/watch.h"
#include "gateway/lock/awaited.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/worker/worker.h"

/* A failure that the gateway has found itself, and that no other path avoids.
 */
static const struct cl_proposed violated;

cl_stamp
gw_transact_age(const struct gw_stmt *s)
{
	const struct gw_worker *w = s->worker;

	/* Of the same age as another, each would give way to the other. */
	return gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world)) +
	       world_random_below(w->world, 1u << 16);
}

void
gw_transact_end_attempt(struct gw_transact *c)
{
	CL_ATTEMPT_MOVE(
	    &c->attempt, c->outcome == GW_END_APPLIED ? CL_ATTEMPT_COMMITTED
			 : c->outcome == GW_END_LOST  ? CL_ATTEMPT_UNKNOWN
						      : CL_ATTEMPT_FAILED);
}

/* ---- one request ---- */

struct commit {
	struct gw_errand errand;
	struct cl_commit m;
};

static const void *
message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_commit *m = &CONTAINER(e, struct commit, errand)->m;
	struct gw_route to;

	m->session = p->session;
	m->sequence = p->sequence;
	m->send = p->send;
	m->deadline = p->deadline;
	m->answered = p->answered;
	m->after = p->after;
	m->draws = p->draws;
	m->n_draws = p->n_draws;
	for (uint32_t i = 0; i < m->n_parts; i++) {
		struct cl_part_head *h = &m->parts[i];

		if (!gw_route_slot(now, h->placement, h->slot, &to))
			return NULL;
		h->epoch = to.epoch;
	}
	return m;
}

static bool
commit_moved(struct gw_errand *e, const struct cl_catalog *now)
{
	const struct cl_commit *m = &CONTAINER(e, struct commit, errand)->m;
	struct gw_part p = {.conds = m->conds, .writes = m->writes};

	for (uint32_t i = 0; i < m->n_parts; i++) {
		const struct cl_part_head *h = &m->parts[i];

		p = (struct gw_part){h->placement, h->slot, p.conds + p.n_conds,
		    h->conds, p.writes + p.n_writes, h->writes};
		if (gw_part_moved(now, &p))
			return true;
	}
	return false;
}

static bool
commit_group(
    struct gw_errand *e, uint32_t i, uint32_t *placement, uint16_t *slot)
{
	const struct cl_commit *m = &CONTAINER(e, struct commit, errand)->m;

	if (i >= m->n_parts)
		return false;
	*placement = m->parts[i].placement;
	*slot = m->parts[i].slot;
	return true;
}

/* The withdrawal of a two-phase commit keeps two parts. Unlike a proposal, it
 * then waits at the coordinator for an attempt that is still running. */
static void
commit_withdraw(struct gw_errand *e, struct arena *a)
{
	struct cl_commit *m = &CONTAINER(e, struct commit, errand)->m;
	struct cl_propose part = {.conds = m->conds, .writes = m->writes};

	m->n_conds = m->n_parts = m->n_parts > 1 ? 2 : 1;
	m->conds = NEW_N(a, struct cl_cond, m->n_conds);
	m->n_writes = 0;
	for (uint32_t i = 0; i < m->n_parts; i++) {
		part.n_conds = m->parts[i].conds;
		part.n_writes = m->parts[i].writes;
		m->conds[i] = gw_propose_false_cond(&part);
		part.conds += part.n_conds;
		part.writes += part.n_writes;
		m->parts[i].conds = 1;
		m->parts[i].writes = 0;
	}
}

static void
make_message(struct arena *a, const struct gw_transact *c, struct cl_commit *m)
{
	struct gw_commit_size size = gw_commit_size(c);

	m->parts = NEW_N(a, struct cl_part_head, c->n_parts);
	m->n_parts = c->n_parts;
	m->conds = NEW_N(a, struct cl_cond, size.conds + 1);
	m->writes = NEW_N(a, struct cl_write, size.writes + 1);
	for (uint32_t i = 0; i < c->n_parts; i++) {
		const struct gw_part *p = &c->parts[i];

		m->parts[i] = (struct cl_part_head){
		    p->placement, p->slot, 0, p->n_conds, p->n_writes};
		for (uint32_t k = 0; k < p->n_conds; k++)
			m->conds[m->n_conds++] = p->conds[k];
		for (uint32_t k = 0; k < p->n_writes; k++)
			m->writes[m->n_writes++] = p->writes[k];
	}
}

/* Sends the parts of `what`, and sets c's outcome. PROPOSE names one group.
 * COMMIT can name several, and also releases the session's row locks. Either
 * carries the draw of any assumed values. */
static void
send_request(struct gw_stmt *s, struct arena *a, const struct gw_transact *what,
    struct gw_transact *c)
{
	bool unlocks = c->last && s->locks;
	struct commit x = {.errand = {.kind = CL_MSG_COMMIT,
			       .what = "transaction",
			       .message = message_ev,
			       .moved = commit_moved,
			       .group = commit_group,
			       .withdraw = commit_withdraw}};
	struct gw_proposal p = {.msg = gw_part_proposal(what->parts),
	    .unknown_sqlstate = c->unknown_sqlstate};

	if (what->n_parts > 1 || (unlocks && gw_rowlocks_any(s->locks))) {
		make_message(a, what, &x.m);
		x.m.age = c->age ? c->age : gw_transact_age(s);
		p.errand = &x.errand;
		p.msg.conds = x.m.conds;
		p.msg.n_conds = x.m.n_conds;
		p.msg.n_writes = 0;
	}
	if (s->ops->assumed) {
		p.msg.draws = s->ops->assumed->attach(s->ops->assumed);
		p.msg.n_draws = 1;
	}
	CL_ATTEMPT_MOVE(&c->attempt, CL_ATTEMPT_COMMITTING);
	gw_propose_run(s, a, &p, 1);
	c->outcome = p.outcome;
	gw_transact_end_attempt(c);
	c->answer = p.answer;
	c->err = p.err;
	c->held = gw_proposal_held(&p);
	if (what->n_parts > 1 && p.outcome == GW_END_APPLIED)
		gw_parallel_committed(s, c, &x.m, &p);
	if (s->locks && (c->last || s->alone) && p.outcome == GW_END_APPLIED &&
	    p.answer->failed == CL_COMMIT_UNLOCKED)
		gw_rowlocks_released(s->locks, p.aim.asked);
}

/* ---- assumed sequence values (assumed_draw.h) ---- */

/* Nothing has been applied. Returns true with the values confirmed and the
 * state CL_ATTEMPT_NEW, and otherwise makes the commit fail. */
static bool
confirm_values(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	if (c->attempt.state != CL_ATTEMPT_NEW)
		CL_ATTEMPT_MOVE(&c->attempt, CL_ATTEMPT_NEW);
	c->answer = c->held = NULL;
	/* An attempt that has used up the time knows the cause. */
	if (!c->err || !gw_stmt_check(s, a))
		c->err = gw_confirm_assumed(s->ops, a);
	if (!c->err)
		return true;
	CL_ATTEMPT_MOVE(&c->attempt, CL_ATTEMPT_FAILED);
	c->outcome = GW_END_FAILED;
	return false;
}

static bool
is_led_by(struct gw_worker *w, const struct gw_part *p, uint32_t node)
{
	struct gw_route to;

	return gw_route_slot(
		   gw_catalog_now(w->catalog), p->placement, p->slot, &to) &&
	       gw_leaders_find(w->leaders, &to) == node;
}

/* Makes an attempt that carries the draw, if possible. Returns whether c has
 * its outcome. Otherwise the values are confirmed, and nothing was applied. */
static bool
send_with_draw(struct gw_stmt *s, struct arena *a,
    const struct gw_transact *what, struct gw_transact *c)
{
	struct gw_assumed_draw *d = s->ops->assumed;
	struct gw_draw_site at;

	if (!gw_parallel_drive(s, a, what, c) && d->locate(d, &at) &&
	    is_led_by(s->worker, what->parts, at.node))
		send_request(s, a, what, c);
	d->answered(d, NULL);
	/* A commit proves the values, even if the draw's answer was lost. */
	if (c->attempt.state == CL_ATTEMPT_COMMITTED) {
		CODE_PROBE("draw_proved_by_commit", s->ops->assumed != NULL);
		s->ops->assumed = NULL;
	}
	if (!s->ops->assumed)
		return c->attempt.state != CL_ATTEMPT_NEW;
	return c->attempt.state == CL_ATTEMPT_UNKNOWN ||
	       !confirm_values(s, a, c);
}

/* ---- parent keys that go (watch.h) ---- */

static void
end_violated(struct gw_transact *c)
{
	CL_ATTEMPT_MOVE(&c->attempt, CL_ATTEMPT_FAILED);
	c->outcome = GW_END_FALSE;
	c->answer = &violated;
	c->err = NULL;
}

/* Gets tokens for the parent keys, adds their preconditions to *parts, and
 * searches for children. Returns whether the parts may be sent. */
static bool
watch(struct gw_stmt *s, struct arena *a, struct gw_transact *c,
    const struct gw_part **parts)
{
	struct gw_staged reader = {
	    .stmt = s, .arena = a, .age = c->age ? c->age : gw_transact_age(s)};
	enum gw_staged_end end;

	*parts = gw_watch_parts(s, a, c, &reader.leased);
	if (!*parts)
		return false;
	end = gw_staged_look(&reader, &c->look);
	if (end == GW_STAGED_FALSE)
		end_violated(c);
	if (end == GW_STAGED_DONE)
		gw_stmt_progress(s);
	return end == GW_STAGED_DONE;
}

/* ---- the loop ---- */

/* Leaves the state at CL_ATTEMPT_NEW if the path turns out not to apply. */
static void
attempt(struct gw_stmt *s, struct arena *a, struct gw_transact *c,
    enum gw_commit_path path)
{
	struct gw_transact what = *c;
	struct gw_part only = c->parts[0];
	bool ready = true;

	if (c->attempt.state != CL_ATTEMPT_NEW)
		CL_ATTEMPT_MOVE(&c->attempt, CL_ATTEMPT_NEW);
	c->answer = c->held = NULL;
	c->err = NULL;
	switch (path) {
	case GW_PATH_VALIDATION:
		ASSERT(c->n_parts == 1 && !c->n_first);
		*gw_part_add_conds(a, &only, 1) = c->unchanged;
		what.parts = &only;
		break;
	case GW_PATH_KEY_LEASES:
		ready = c->without_leased(c->arg, a, &what);
		break;
	case GW_PATH_WATCH:
		ready = watch(s, a, c, &what.parts);
		break;
	case GW_PATH_DIRECT:
		break;
	default:
		if (confirm_values(s, a, c))
			gw_staged_run(s, a, c);
		return;
	}
	if (!ready || !gw_commit_in_one_request(s, &what) ||
	    (s->ops->assumed && send_with_draw(s, a, &what, c)))
		return;
	if (!gw_parallel_drive(s, a, &what, c))
		send_request(s, a, &what, c);
}

/* Whether the write requires a version of that row, or without a key of any. */
static bool
has_read(const struct gw_transact *c, struct str key)
{
	for (const struct gw_part *p = c->parts;
	     !c->slice && p < c->parts + c->n_parts; p++)
		for (uint32_t i = 0; i < p->n_conds; i++)
			if (p->conds[i].kind == CL_COND_STAMP &&
			    (!key.len || str_eq(p->conds[i].key, key)))
				return true;
	return false;
}

/* Nothing was done, since a session has one of the rows. Nodes know whose locks
 * the statement has by the age of its transaction. */
static bool
await_row(struct gw_awaited *w, struct gw_transact *c)
{
	struct gw_stmt *s = w->stmt;
	bool violates;

	c->gave_up =
	    c->patience == GW_WAITS_NEVER ||
	    (c->patience == GW_WAITS_NOT_FOR_PARENT &&
		c->held->failed == CL_ROW_KEY_SHARE && has_read(c, STR_NONE));
	if (c->patience == GW_WAITS_ONCE)
		c->patience = GW_WAITS_NEVER;
	violates = c->gave_up || (!c->slice && gw_rowlocks_parent_missing(
						   s, w->arena, c->held));
	if (!violates && c->is_doomed && !c->slice)
		violates = c->is_doomed(c->arg, w->arena, c->held);
	c->err = violates || c->slice ? NULL
				      : gw_awaited_find_duplicate(w, c->held,
					    c->parts, c->n_parts, &violates);
	if (!violates && !c->err)
		c->err = gw_awaited_add(w, c->held,
		    has_read(c, c->held->rows->key) ? &violates : NULL);
	if (violates && !c->err) {
		end_violated(c);
		return false;
	}
	if (s->locks)
		c->age = gw_rowlocks_age(s->locks);
	return !c->err;
}

/* A failure that names no row may be that of the precondition which the path
 * has added. The next path does without it. */
static bool
falls_back(struct gw_stmt *s, struct arena *a, struct gw_transact *c,
    enum gw_commit_path path)
{
	if (c->attempt.state == CL_ATTEMPT_NEW)
		return true;
	if (c->outcome != GW_END_FALSE || path >= GW_PATH_DIRECT)
		return false;
	if (path == GW_PATH_VALIDATION)
		c->err = c->precheck(c->arg, a);
	if (c->err || c->answer->n_rows || c->answer == &violated)
		return false;
	gw_stmt_progress(s);
	return true;
}

void
gw_transact_run(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	enum gw_commit_path paths[GW_PATHS], *path = paths;
	struct gw_awaited awaited = {.stmt = s, .arena = a};

	ASSERT(c->n_parts);
	c->attempt = (struct cl_attempt){CL_ACTOR_GATEWAY, CL_ATTEMPT_NEW};
	gw_commit_paths(s, c, paths);
	do
		attempt(s, a, c, *path);
	while ((c->held && await_row(&awaited, c)) ||
	       falls_back(s, a, c, *path++));
	/* The writer of a single row keeps its turn for the next attempt. */
	if ((c->outcome == GW_END_FALSE || c->outcome == GW_END_STALE) &&
	    (c->slice || c->n_parts > 1 || c->parts->n_writes > 1))
		gw_awaited_release(&awaited);
}
