#include "gateway/kv/parallel.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "gateway/kv/assumed_draw.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/trace.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/worker/latency.h"
#include "gateway/worker/worker.h"

/* A coordinator sends one frame to each node, and the gateway one to each
 * group. */
#define GROUPS_MAX 16u
/* A failed attempt costs more than driving gains. So the worker drives only
 * after this many parallel commits since its start or its last failure. */
#define SUCCESSES 4u
/* The measured latency follows a change slowly. Until then, a run of commits
 * that each take this many times fast_path.prepare_latency counts too. */
#define SLOW_FACTOR 100u
#define SLOW_RUN    2u
/* Participants remember a transaction until its deadline. */
#define DEADLINE_US 60000000u
/* A failed attempt must leave time for its abort and for another. */
#define TIME_MIN_US 900000u
/* For room on a link, if the report cannot leave at once. */
#define REPORT_US 100000u

/* ---- reporting a commit ---- */

static uint64_t
bit_of(uint16_t slot)
{
	return UINT64_C(1) << slot % 64;
}

static struct cl_commit_notice
notice_of(const struct cl_commit *m)
{
	const struct cl_part_head *h = m->parts;

	return (struct cl_commit_notice){.placement = h->placement,
	    .slot = h->slot,
	    .epoch = h->epoch,
	    .txn_placement = h->placement,
	    .txn_slot = h->slot,
	    .txn_epoch = h->epoch,
	    .txn_stamp = m->txn_stamp,
	    .txn_member = (uint32_t)m->txn_member};
}

/* Leaves the commit for the session's next reads and for its UNLOCK. */
static void
remember(struct gw_stmt *s, const struct gw_transact *c,
    const struct cl_commit *m, const struct cl_commit_notice *commit)
{
	struct cl_commit_notice all[GROUPS_MAX];
	uint32_t n = m->n_parts < GROUPS_MAX ? m->n_parts : GROUPS_MAX;

	s->ops->last_commit = *commit;
	s->ops->unreported = 0;
	for (uint32_t i = 0; i < n; i++) {
		all[i] = *commit;
		all[i].slot = m->parts[i].slot;
		all[i].epoch = m->parts[i].epoch;
		s->ops->unreported |= bit_of(all[i].slot);
	}
	if (c->last && s->locks && !mutate("unlock_without_commit"))
		gw_rowlocks_report(s->locks, all, n);
}

static void
count_success(struct gw_worker *w, uint64_t sent_us)
{
	struct gw_parallel_commits *all = &w->parallel;

	all->successes++;
	all->slow++;
	if (world_mono_us(w->world) - sent_us <
	    w->conf->prepare_latency_us * SLOW_FACTOR)
		all->slow = 0;
}

void
gw_parallel_committed(struct gw_stmt *s, const struct gw_transact *c,
    const struct cl_commit *m, const struct gw_proposal *p)
{
	struct cl_commit_notice commit = notice_of(m);

	if (!p->answer->txn_stamp)
		return;
	commit.txn_stamp = p->answer->txn_stamp;
	commit.txn_member = p->aim.asked;
	commit.committed = p->answer->stamp;
	remember(s, c, m, &commit);
	count_success(s->worker, p->sent_us);
	s->worker->parallel.suspects &= ~bit_of(commit.txn_slot);
}

void
gw_parallel_report(struct gw_ops *ops, struct arena *a, struct cl_read *m)
{
	uint32_t cap = 0;

	if (!m->snapshot || m->consistency == CL_ONE ||
	    mutate("read_without_commit"))
		return;
	for (uint32_t i = 0; ops->unreported && i < m->n_points; i++) {
		const struct cl_point *p = &m->points[i];
		struct cl_commit_notice *commit;

		if (p->placement != ops->last_commit.placement ||
		    !(ops->unreported & bit_of(p->slot)))
			continue;
		ops->unreported &= ~bit_of(p->slot);
		m->commits = arena_more(
		    a, m->commits, m->n_commits, &cap, sizeof *m->commits);
		commit = &m->commits[m->n_commits++];
		*commit = ops->last_commit;
		commit->slot = p->slot;
		commit->epoch = p->epoch;
	}
}

/* ---- driving: the requests ---- */

/* One part's request. It is sent once, so a refusal is final. */
struct request {
	uint32_t node;
	struct gw_peer *peer;
	struct cl_prepare prepare; /* not for the first part */
	struct gw_call call;
	struct cl_proposed *answer; /* or NULL */
};

struct drive {
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct gw_part *parts;
	struct request *requests;
	uint32_t n;
	struct cl_commit record; /* has the rows of the first part only */
	uint64_t sent_us;
	struct cond answered;
	struct gw_errand errand;
	struct cl_txn_commit abort;
	/* With assumed sequence values: their draw, and the part that has it.
	 */
	struct cl_attached_draw *draw;
	uint32_t carrier;
};

/* Returns the leader of the part's group. With a replica unreachable it returns
 * NULL: a coordinator without a quorum would leave the other parts locked. */
static struct gw_peer *
find_leader(struct gw_worker *w, const struct gw_part *p, struct gw_route *to)
{
	const struct cl_catalog *now = gw_catalog_now(w->catalog);

	if (!gw_route_slot(now, p->placement, p->slot, to))
		return NULL;
	for (uint32_t i = 0; i < to->n; i++)
		if (gw_peers_distance(w->peers, to->members[i]) ==
		    GW_UNREACHABLE_US)
			return NULL;
	return gw_peers_member(w->peers, now, gw_leaders_find(w->leaders, to));
}

/* Driving takes one more request, to tell the coordinator the outcome. */
static bool
pays(const struct gw_stmt *s, const struct gw_transact *what)
{
	struct gw_worker *w = s->worker;
	const struct gw_peer *coordinator;
	struct gw_route to;
	/* One part is driven only for its draw. That takes further entries, so
	 * commits that are slow from overload must not bring it about. */
	bool several = what->n_parts > 1;

	if ((!several && !s->ops->assumed) || what->n_parts > GROUPS_MAX ||
	    (several && w->conf->prepare_latency_us &&
		w->parallel.successes < SUCCESSES) ||
	    w->parallel.suspects & bit_of(what->parts->slot) ||
	    !gw_has_level(s, CL_FEATURE_KNOWN_COMMITS))
		return false;
	coordinator = find_leader(w, what->parts, &to);
	return coordinator &&
	       ((several && w->parallel.slow >= SLOW_RUN) ||
		   gw_latency_us(gw_peer_latency(coordinator)) >=
		       w->conf->prepare_latency_us) &&
	       gw_commit_size(what).largest <= CL_PARALLEL_BYTES;
}

/* Chooses a part whose leader also leads the sequence. Without one, it adds an
 * empty part in the sequence's group, because a recovery must learn whether the
 * draw has succeeded. Concurrent draws share a request more cheaply. */
static bool
choose_carrier(struct drive *d, struct gw_assumed_draw *assumed)
{
	struct gw_worker *w = d->stmt->worker;
	struct gw_draw_site at;
	struct gw_part *parts;
	struct gw_route to;

	if (!assumed->locate(assumed, &at))
		return false;
	for (; d->carrier < d->n; d->carrier++) {
		if (!find_leader(w, &d->parts[d->carrier], &to))
			return false;
		if (gw_leaders_find(w->leaders, &to) == at.node)
			return true;
	}
	if (!at.alone || d->n == GROUPS_MAX)
		return false;
	parts = NEW_N(d->arena, struct gw_part, d->n + 1);
	memcpy(parts, d->parts, d->n * sizeof *parts);
	parts[d->n++] =
	    (struct gw_part){.placement = at.placement, .slot = at.slot};
	d->parts = parts;
	return true;
}

static bool
carries_draw(const struct drive *d, uint32_t i)
{
	return d->draw && i == d->carrier;
}

static bool
has_predicted_keys(const struct drive *d, uint32_t i)
{
	return d->draw && i != d->carrier && d->parts[i].n_writes;
}

/* Returns false unless the groups share a placement, and the coordinator would
 * have to send a Prepare to another node. */
static bool
route(struct drive *d)
{
	struct gw_worker *w = d->stmt->worker;
	bool remote = false;

	d->requests = NEW_N(d->arena, struct request, d->n);
	d->record.parts = NEW_N(d->arena, struct cl_part_head, d->n);
	d->record.n_parts = d->n;
	for (uint32_t i = 0; i < d->n; i++) {
		const struct gw_part *p = &d->parts[i];
		struct request *r = &d->requests[i];
		struct gw_route to;

		r->peer = find_leader(w, p, &to);
		if (!r->peer || p->placement != d->parts->placement)
			return false;
		r->node = gw_leaders_find(w->leaders, &to);
		d->record.parts[i] = (struct cl_part_head){
		    p->placement, p->slot, to.epoch, 0, 0};
		remote |= r->node != d->requests->node;
	}
	return remote;
}

/* A worker's stamps rise, and its number is unique in the cluster. The random
 * bits cover the time before the cluster has confirmed that number. */
static void
choose_id(struct drive *d)
{
	struct gw_worker *w = d->stmt->worker;

	w->parallel.last_id =
	    cl_stamp_max(w->parallel.last_id + 1, gw_transact_age(d->stmt));
	d->record.txn_stamp = w->parallel.last_id;
	d->record.txn_member = CL_TXN_OF_GATEWAY | w->number |
			       world_random_below(w->world, 1u << 15) << 16;
}

static void
make_record(struct drive *d, cl_stamp age, uint64_t left_us)
{
	struct gw_ops *ops = d->stmt->ops;
	struct cl_commit *m = &d->record;

	m->session = str_of(ops->session, sizeof ops->session);
	m->sequence = m->answered = ++ops->sequence;
	m->send = 1;
	m->deadline = gw_clock_deadline(gw_peers_clock(d->stmt->worker->peers),
	    d->sent_us, left_us < DEADLINE_US ? left_us : DEADLINE_US);
	m->age = age;
	m->after = ops->seen;
	m->conds = d->parts->conds;
	m->n_conds = m->parts->conds = d->parts->n_conds;
	m->writes = d->parts->writes;
	m->n_writes = m->parts->writes = d->parts->n_writes;
	m->draws = d->draw;
	m->n_draws = carries_draw(d, 0);
	m->predicted = has_predicted_keys(d, 0);
	choose_id(d);
}

/* It names no term, so a coordinator without the record aborts when asked. */
static struct cl_prepare
prepare_of(const struct drive *d, uint32_t i)
{
	const struct cl_commit *m = &d->record;
	const struct gw_part *p = &d->parts[i];

	return (struct cl_prepare){.placement = p->placement,
	    .slot = p->slot,
	    .epoch = m->parts[i].epoch,
	    .txn_placement = m->parts->placement,
	    .txn_slot = m->parts->slot,
	    .txn_epoch = m->parts->epoch,
	    .txn_stamp = m->txn_stamp,
	    .txn_member = (uint32_t)m->txn_member,
	    .part = i,
	    .age = m->age,
	    .deadline = m->deadline,
	    .conds = p->conds,
	    .n_conds = p->n_conds,
	    .writes = p->writes,
	    .n_writes = p->n_writes,
	    .parallel = 1,
	    .draws = d->draw,
	    .n_draws = carries_draw(d, i),
	    .predicted = has_predicted_keys(d, i),
	    .routed = gw_catalog_version(d->stmt->worker->catalog)};
}

static void
send_parts(struct drive *d)
{
	cond_init(&d->answered, d->stmt->worker->world);
	for (uint32_t i = 0; i < d->n; i++) {
		struct request *r = &d->requests[i];

		r->call.arena = d->arena;
		r->call.wake = &d->answered;
		if (!i) {
			gw_call_begin(
			    r->peer, &r->call, CL_MSG_COMMIT, &d->record);
			continue;
		}
		r->prepare = prepare_of(d, i);
		gw_call_begin(r->peer, &r->call, CL_MSG_PREPARE, &r->prepare);
	}
}

/* No other request may come to correct the cached leader of a participant. */
static void
note_leader(const struct drive *d, uint32_t i)
{
	struct gw_worker *w = d->stmt->worker;
	const struct cl_proposed *answer = d->requests[i].answer;
	struct gw_route to;

	if (answer && answer->leader &&
	    gw_route_slot(gw_catalog_now(w->catalog), d->parts[i].placement,
		d->parts[i].slot, &to))
		(void)gw_leaders_learn(w->leaders, &to, answer->leader);
}

/* Returns the number of prepared parts. */
static uint32_t
await_parts(struct drive *d, uint64_t until_us)
{
	uint32_t prepared = 0;

	for (uint32_t i = 0; i < d->n; i++) {
		struct request *r = &d->requests[i];

		if (gw_call_wait(&r->call, until_us) == GW_OK &&
		    r->call.reply_kind == CL_MSG_PROPOSED)
			r->answer = r->call.reply;
		prepared += r->answer && r->answer->outcome == CL_APPLIED;
		note_leader(d, i);
		gw_trace_add(
		    d->stmt->trace, &(struct gw_span){.call = &r->call,
					.answer = r->answer,
					.begun_us = d->sent_us,
					.node = r->node,
					.placement = d->parts[i].placement,
					.slot = d->parts[i].slot,
					.n_slots = 1});
	}
	return prepared;
}

/* ---- driving: the outcome ---- */

/* An UNLOCK without an age releases nothing. If it is lost, the coordinator
 * recovers the commit. */
static void
tell_coordinator(struct drive *d, struct cl_commit_notice *commit)
{
	struct cl_unlock m = {
	    .session = d->record.session, .commits = commit, .n_commits = 1};
	struct gw_call call = {.arena = d->arena, .wake = &d->answered};
	uint64_t now = world_mono_us(d->stmt->worker->world);

	gw_call_begin(d->requests->peer, &call, CL_MSG_UNLOCK, &m);
	if (call.state == GW_CALL_WAITING)
		(void)gw_call_wait(&call, now + REPORT_US);
	gw_call_abandon(&call, "none is needed");
	gw_trace_add(d->stmt->trace, &(struct gw_span){.call = &call,
					 .begun_us = now,
					 .node = d->requests->node,
					 .placement = commit->placement,
					 .slot = commit->slot,
					 .n_slots = 1});
}

/* A recovery computes the same timestamp. */
static void
acknowledge(struct drive *d, struct gw_transact *c)
{
	struct cl_commit_notice commit = notice_of(&d->record);
	struct cl_proposed *answer = d->requests->answer;
	struct gw_stmt *s = d->stmt;

	CODE_PROBE("driven_commit", true);
	commit.patient = true;
	for (uint32_t i = 1; i < d->n; i++) {
		const struct cl_proposed *part = d->requests[i].answer;

		if (!mutate("driven_below_prepare"))
			answer->stamp =
			    cl_stamp_max(answer->stamp, part->stamp);
		commit.patient &= part->failed == CL_PREPARED_PATIENT;
	}
	commit.committed = answer->stamp;
	gw_stmt_saw(s, commit.committed);
	remember(s, c, &d->record, &commit);
	count_success(s->worker, d->sent_us);
	if (!c->last || !s->locks ||
	    !gw_rowlocks_unlocks_at(s->locks, d->requests->node))
		tell_coordinator(d, &commit);
	c->outcome = GW_END_APPLIED;
	c->answer = answer;
}

/* Whether a recovery may find every part prepared. */
static bool
is_in_doubt(const struct drive *d)
{
	for (const struct request *r = d->requests; r != d->requests + d->n;
	     r++)
		if (r->call.result == GW_NOT_SENT ||
		    (r->answer && (r->answer->outcome == CL_REFUSED ||
				      r->answer->outcome == CL_FALSE)))
			return false;
	return !mutate("driven_never_in_doubt");
}

static const void *
abort_message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_txn_commit *m = &CONTAINER(e, struct drive, errand)->abort;

	(void)now;
	m->session = p->session;
	m->sequence = p->sequence;
	m->send = p->send;
	m->deadline =
	    mutate("late_abort_trusted") ? p->deadline : m->txn_deadline;
	m->answered = p->answered;
	return m;
}

/* A TXN_COMMIT that names no term cannot commit. The coordinator logs an abort
 * unless it has a decision, and answers with the one in its log. */
static void
request_abort(struct drive *d, struct gw_proposal *p)
{
	const struct cl_commit *m = &d->record;

	d->abort = (struct cl_txn_commit){.txn_placement = m->parts->placement,
	    .txn_slot = m->parts->slot,
	    .txn_epoch = m->parts->epoch,
	    .txn_stamp = m->txn_stamp,
	    .txn_member = (uint32_t)m->txn_member,
	    .txn_deadline = m->deadline,
	    .groups = NEW_N(d->arena, struct cl_participant, d->n),
	    .n_groups = d->n - 1};
	for (uint32_t i = 1; i < d->n; i++)
		d->abort.groups[i - 1] =
		    (struct cl_participant){m->parts[i].placement,
			m->parts[i].slot, m->parts[i].epoch, 1};
	d->errand = (struct gw_errand){.kind = CL_MSG_TXN_COMMIT,
	    .what = "transaction",
	    .message = abort_message_ev};
	p->errand = &d->errand;
	p->msg = (struct cl_propose){.placement = m->parts->placement,
	    .slot = m->parts->slot,
	    .epoch = m->parts->epoch};
	gw_propose_run(d->stmt, d->arena, p, 1);
}

/* Returns the false precondition that a coordinator would report, or NULL. */
static const struct cl_proposed *
false_answer(struct drive *d, uint32_t prepared)
{
	const struct cl_proposed *own = d->requests->answer;
	uint32_t first_cond = d->parts->n_conds;

	for (uint32_t i = 1; i < d->n; first_cond += d->parts[i++].n_conds) {
		struct cl_proposed *answer = d->requests[i].answer;

		if (answer && answer->outcome == CL_FALSE) {
			answer->failed += first_cond;
			return answer;
		}
	}
	return own && own->outcome == CL_FALSE && prepared == d->n - 1 ? own
								       : NULL;
}

/* A commit may be forgotten after the deadline, so a later abort does not rule
 * it out. A request that was in time may still get such a timestamp. */
static bool
is_aborted(const struct drive *d, const struct gw_proposal *p)
{
	return p->outcome == GW_END_FALSE &&
	       (p->answer->stamp <= d->record.deadline ||
		   mutate("late_abort_trusted"));
}

/* Ends an attempt that lacks a part. Returns whether c has its outcome. */
static bool
give_up(struct drive *d, struct gw_transact *c, uint32_t prepared)
{
	struct gw_proposal p = {.unknown_sqlstate = c->unknown_sqlstate,
	    .in_doubt = is_in_doubt(d)};

	d->stmt->worker->parallel.successes = 0;
	/* If the group has no quorum, each attempt leaves more parts locked. */
	d->stmt->worker->parallel.suspects |= bit_of(d->parts->slot);
	request_abort(d, &p);
	if (p.outcome == GW_END_FALSE)
		d->stmt->worker->parallel.suspects &= ~bit_of(d->parts->slot);
	CODE_PROBE("driven_commit_recovered", p.outcome == GW_END_APPLIED);
	if (p.outcome == GW_END_APPLIED && !mutate("driven_abort_assumed")) {
		c->outcome = GW_END_APPLIED;
		c->answer = p.answer;
	} else if (p.in_doubt && p.outcome != GW_END_APPLIED &&
		   !is_aborted(d, &p)) {
		c->outcome = GW_END_LOST;
		c->err = p.outcome == GW_END_LOST
			     ? p.err
			     : gw_propose_lost(d->arena, &p);
	} else if ((c->answer = false_answer(d, prepared))) {
		c->outcome = GW_END_FALSE;
	} else {
		c->outcome = GW_END_FAILED;
		c->err = p.outcome == GW_END_FAILED ? p.err : NULL;
	}
	return c->answer || c->err;
}

bool
gw_parallel_drive(struct gw_stmt *s, struct arena *a,
    const struct gw_transact *what, struct gw_transact *c)
{
	uint64_t wait_us = s->worker->conf->answer_us, left_us;
	struct gw_assumed_draw *assumed = s->ops->assumed;
	uint32_t prepared;
	struct drive *d;
	bool ended = true;

	if (!pays(s, what) || gw_stmt_cancelled(s))
		return false;
	d = NEW(a, struct drive);
	*d = (struct drive){.stmt = s,
	    .arena = a,
	    .parts = what->parts,
	    .n = what->n_parts,
	    .sent_us = world_mono_us(s->worker->world)};
	if (s->deadline_us < d->sent_us + TIME_MIN_US ||
	    (assumed && !choose_carrier(d, assumed)) || !route(d))
		return false;
	if (assumed)
		d->draw = assumed->attach(assumed);
	left_us = s->deadline_us - d->sent_us;
	if (wait_us > left_us / 2)
		wait_us = left_us / 2;
	make_record(d, c->age ? c->age : gw_transact_age(s), left_us);
	CL_ATTEMPT_MOVE(&c->attempt, CL_ATTEMPT_COMMITTING);
	send_parts(d);
	prepared = await_parts(d, d->sent_us + wait_us);
	if (assumed)
		assumed->answered(assumed, d->requests[d->carrier].answer);
	if (assumed && prepared < d->n)
		assumed->suspend(assumed);
	if (prepared == d->n)
		acknowledge(d, c);
	else
		ended = give_up(d, c, prepared);
	gw_transact_end_attempt(c);
	if (!ended)
		CL_ATTEMPT_MOVE(&c->attempt, CL_ATTEMPT_NEW);
	return ended;
}
