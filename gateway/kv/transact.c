#include "gateway/kv/transact.h"

#include "base/mutate.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/staged.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/worker/worker.h"

/* A precondition failure that names no row. */
static const struct cl_proposed no_rows;

static void attempt(struct gw_stmt *s, struct arena *a, struct gw_transact *c);

cl_stamp
gw_transact_age(const struct gw_stmt *s)
{
	const struct gw_worker *w = s->worker;

	/* Of the same age as another, each would give way to the other. */
	return gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world)) +
	       world_random_below(w->world, 1u << 16);
}

/* ---- one group ---- */

static void
end_as(struct gw_transact *c, const struct gw_proposal *p)
{
	c->outcome = p->outcome;
	c->answer = p->answer;
	c->err = p->err;
	c->held = gw_proposal_held(p);
}

static void
run_one(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	const struct gw_transact_part *part = &c->parts[0];
	struct gw_proposal p = {.msg = {.placement = part->placement,
				    .slot = part->slot,
				    .conds = part->conds,
				    .n_conds = part->n_conds,
				    .writes = part->writes,
				    .n_writes = part->n_writes},
	    .unknown_sqlstate = c->unknown_sqlstate};

	gw_propose_run(s, a, &p, 1);
	end_as(c, &p);
}

/* ---- one message ---- */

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
	for (uint32_t i = 0; i < m->n_parts; i++) {
		struct cl_part_head *h = &m->parts[i];

		if (!gw_route_slot(now, h->placement, h->slot, &to))
			return NULL;
		h->epoch = to.epoch;
	}
	return m;
}

static bool
is_elsewhere(
    const struct cl_catalog *now, struct str key, const struct cl_part_head *h)
{
	return gw_route_elsewhere(now, key, h->placement, h->slot);
}

static bool
commit_moved(struct gw_errand *e, const struct cl_catalog *now)
{
	const struct cl_commit *m = &CONTAINER(e, struct commit, errand)->m;
	const struct cl_cond *c = m->conds;
	const struct cl_write *w = m->writes;

	for (uint32_t i = 0; i < m->n_parts; i++) {
		const struct cl_part_head *h = &m->parts[i];

		for (uint32_t k = 0; k < h->conds; k++)
			if (is_elsewhere(now, (c++)->key, h))
				return true;
		for (uint32_t k = 0; k < h->writes; k++)
			if (is_elsewhere(now, (w++)->key, h))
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
		const struct gw_transact_part *p = &c->parts[i];

		m->parts[i] = (struct cl_part_head){
		    p->placement, p->slot, 0, p->n_conds, p->n_writes};
		for (uint32_t k = 0; k < p->n_conds; k++)
			m->conds[m->n_conds++] = p->conds[k];
		for (uint32_t k = 0; k < p->n_writes; k++)
			m->writes[m->n_writes++] = p->writes[k];
	}
}

static void
run_several(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	struct commit x = {.errand = {.kind = CL_MSG_COMMIT,
			       .what = "transaction",
			       .message = message_ev,
			       .moved = commit_moved,
			       .group = commit_group,
			       .withdraw = commit_withdraw},
	    .m = {.age = c->age ? c->age : gw_transact_age(s)}};
	struct gw_proposal p = {
	    .errand = &x.errand, .unknown_sqlstate = c->unknown_sqlstate};

	make_message(a, c, &x.m);
	p.msg.placement = c->parts[0].placement;
	p.msg.slot = c->parts[0].slot;
	p.msg.conds = x.m.conds;
	p.msg.n_conds = x.m.n_conds;
	gw_propose_run(s, a, &p, 1);
	end_as(c, &p);
	if (c->last && s->locks && p.outcome == GW_END_APPLIED &&
	    p.answer->failed == CL_COMMIT_UNLOCKED)
		gw_rowlocks_released(s->locks, p.aim.asked);
}

/* ---- one group, with parent keys that go (storage/txn/watch.h) ---- */

struct watching {
	struct gw_errand errand;
	struct cl_watch m;
};

static const void *
watch_message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_watch *m = &CONTAINER(e, struct watching, errand)->m;

	(void)now;
	m->epoch = p->epoch;
	return m;
}

/* Adds a precondition for each key of `keys` to `part`. Returns false if the
 * leader gave no token. */
static bool
watch(struct gw_staged *reader, const struct gw_transact_part *keys,
    struct gw_transact_part *part)
{
	struct arena *a = reader->arena;
	struct watching x = {.errand = {.kind = CL_MSG_WATCH,
				 .what = "transaction",
				 .message = watch_message_ev,
				 .stage = true},
	    .m = {.placement = part->placement,
		.slot = part->slot,
		.keys = keys->writes,
		.n_keys = keys->n_writes}};
	struct gw_proposal p = {
	    .msg = {.placement = part->placement, .slot = part->slot},
	    .errand = &x.errand};
	struct cl_cond *conds;

	gw_propose_run(reader->stmt, a, &p, 1);
	if (p.outcome != GW_END_APPLIED)
		return false;
	reader->leased = p.answer->leased;
	conds =
	    NEW_N(a, struct cl_cond, (size_t)part->n_conds + keys->n_writes);
	for (uint32_t i = 0; i < part->n_conds; i++)
		conds[i] = part->conds[i];
	for (uint32_t i = 0; i < keys->n_writes; i++)
		conds[part->n_conds++] = (struct cl_cond){
		    CL_COND_WATCHED, keys->writes[i].key, p.answer->stamp};
	part->conds = conds;
	return true;
}

/* Returns false if nothing was applied and the write set has to be committed in
 * stages, which lock the keys instead. */
static bool
run_watched(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	struct gw_staged reader = {
	    .stmt = s, .arena = a, .age = c->age ? c->age : gw_transact_age(s)};
	struct gw_transact_part part = c->parts[0];
	struct gw_transact one = *c;
	enum gw_staged_end end;

	one.parts = &part;
	one.n_first = 0;
	if (!watch(&reader, c->first, &part) ||
	    gw_commit_path(s, &one) == GW_PATH_STAGED)
		return false;
	end = gw_staged_look(&reader, &c->look);
	if (end == GW_STAGED_FALSE) {
		c->outcome = GW_END_FALSE;
		c->answer = &no_rows;
		return true;
	}
	if (end != GW_STAGED_DONE)
		return false;
	gw_stmt_progress(s);
	attempt(s, a, &one);
	if (one.outcome == GW_END_FALSE && !one.answer->n_rows)
		return false;
	one.parts = c->parts;
	one.n_first = c->n_first;
	*c = one;
	return true;
}

/* ---- in stages ---- */

/* Those of the group that decides come first, if it has any. */
static enum gw_staged_end
lock_first(struct gw_staged *t, const struct gw_transact *c)
{
	const struct gw_transact_part *own = &c->parts[0], *p = c->first;
	uint32_t skip = mutate("own_group_unlocked") &&
			p->placement == own->placement && p->slot == own->slot;

	return gw_staged_prepare(t, p + skip, c->n_first - skip);
}

/* With the first keys locked, is the rest still what it should be? */
static enum gw_staged_end
run_first(struct gw_staged *t, const struct gw_transact *c)
{
	enum gw_staged_end end;

	if (!c->n_first)
		return GW_STAGED_DONE;
	if (mutate("children_read_first")) {
		end = gw_staged_look(t, &c->look);
		return end == GW_STAGED_DONE
			   ? gw_staged_prepare(t, c->first, c->n_first)
			   : end;
	}
	end = lock_first(t, c);
	if (end != GW_STAGED_DONE)
		return end;
	end = gw_staged_look(t, &c->look);
	if (end != GW_STAGED_DONE)
		gw_staged_abort(t);
	return end;
}

static enum gw_staged_end
look_again(struct gw_staged *t, const struct gw_transact *c, bool prepared)
{
	enum gw_staged_end end = GW_STAGED_DONE;

	if (c->look_again.look)
		end = prepared ? gw_staged_validate(t, &c->look_again)
			       : gw_staged_look(t, &c->look_again);
	if (end != GW_STAGED_DONE)
		gw_staged_abort(t);
	return end;
}

/* What it has read is looked at when nobody else can change what it writes:
 * whoever reads that, and writes what it has read, finds it there. Once others
 * were in the way they have often changed it: then it is looked at before, too,
 * so as not to lock rows for nothing. */
static enum gw_staged_end
prepare_all(struct gw_staged *t, const struct gw_transact *c)
{
	bool only_early = mutate("looked_before_prepared");
	enum gw_staged_end end =
	    gw_staged_open(t, c->parts[0].placement, c->parts[0].slot);

	if (end == GW_STAGED_DONE)
		end = run_first(t, c);
	if (end == GW_STAGED_DONE && (only_early || t->tries))
		end = look_again(t, c, false);
	if (end == GW_STAGED_DONE)
		end = gw_staged_prepare(t, c->parts, c->n_parts);
	if (end == GW_STAGED_DONE && !only_early)
		end = look_again(t, c, true);
	return end;
}

static void
run_staged(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	struct gw_staged t = {.stmt = s,
	    .arena = a,
	    .age = c->age,
	    .bytes = (c->slices ? 0 : gw_commit_size(c).bytes) + c->looks_at,
	    .unknown_sqlstate = c->unknown_sqlstate};
	enum gw_staged_end end;

	do {
		end = c->slices ? c->slices(c->slices_arg, &t)
				: prepare_all(&t, c);
		if (end == GW_STAGED_DONE)
			end = gw_staged_commit(&t);
	} while (end == GW_STAGED_AGAIN && gw_staged_again(&t));
	c->outcome = gw_staged_action(&t, end);
	c->answer = t.answer;
	c->err = t.err;
	c->held = t.held;
}

/* Nothing was done, since a session has one of the rows. Nodes know whose locks
 * the statement has by the age of its transaction. */
static bool
await_row(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	if (!c->slices && gw_rowlocks_parent_missing(s, a, c->held)) {
		c->outcome = GW_END_FALSE;
		c->answer = &no_rows;
		c->err = NULL;
		return false;
	}
	c->err = gw_rowlocks_await(s, a, c->held);
	if (s->locks)
		c->age = gw_rowlocks_age(s->locks);
	return !c->err;
}

static void
attempt(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	enum gw_commit_path path = gw_commit_path(s, c);

	c->answer = c->held = NULL;
	c->err = NULL;
	if (path == GW_PATH_PROPOSAL)
		run_one(s, a, c);
	else if (path == GW_PATH_MESSAGE)
		run_several(s, a, c);
	else if (path == GW_PATH_STAGED || !run_watched(s, a, c))
		run_staged(s, a, c);
}

void
gw_transact_run(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	ASSERT(c->n_parts);
	do
		attempt(s, a, c);
	while (c->held && await_row(s, a, c));
}
