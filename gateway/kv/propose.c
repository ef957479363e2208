#include "gateway/kv/propose.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/dropped.h"
#include "cluster/entry_table.h"
#include "cluster/loss.h"
#include "cluster/object_ids.h"
#include "cluster/parent_name.h"
#include "cluster/site.h"
#include "gateway/kv/assumed_draw.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/trace.h"
#include "gateway/worker/worker.h"

/* After a cancel, how long sends that left are followed up. */
#define CANCEL_GRACE_US 2000000u

/* One gw_propose_run. */
struct run {
	struct gw_stmt *stmt;
	struct arena *arena;
	struct world *world;
	struct cond wake;
	uint64_t limit_us; /* the statement's deadline, or sooner */
	uint64_t begun_us;
	bool cancelled;
	bool hopeless; /* one stage has failed: the others need not go on */
};

static bool
ended(const struct gw_proposal *p)
{
	return p->doing >= GW_END_APPLIED;
}

/* ---- whom to ask ---- */

static bool
proposal_route(
    const struct run *r, const struct gw_proposal *p, struct gw_route *out)
{
	return gw_route_slot(gw_catalog_now(r->stmt->worker->catalog),
	    p->msg.placement, p->msg.slot, out);
}

static uint16_t
kind_of(const struct gw_proposal *p)
{
	return p->errand && !p->withdrawal ? p->errand->kind : CL_MSG_PROPOSE;
}

/* An answer of a member that does not lead. */
static bool
is_elsewhere(const struct cl_proposed *m)
{
	return m->outcome == CL_UNKNOWN ||
	       (m->outcome == CL_REFUSED &&
		   (m->reason == CL_REFUSE_LEADER ||
		       m->reason == CL_REFUSE_CLOCK ||
		       m->reason == CL_REFUSE_EPOCH ||
		       m->reason == CL_REFUSE_STOPPING));
}

/* What the end of a send says about where to go; true: at once. */
static bool
proposal_turn(const struct run *r, struct gw_proposal *p)
{
	struct gw_leaders *l = r->stmt->worker->leaders;
	const struct gw_call *c = p->call;
	struct gw_route to;

	if (!p->peer || c->result == GW_FAILED || !proposal_route(r, p, &to)) {
		gw_aim_wait(&p->aim);
		return false;
	}
	if (c->result != GW_OK)
		return gw_aim_missed(
		    &p->aim, l, &to, gw_peer_lost(p->peer, kind_of(p)));
	if (p->answer && is_elsewhere(p->answer))
		return gw_aim_refused(&p->aim, l, &to, p->answer->leader);
	gw_aim_wait(&p->aim);
	return false;
}

static void
proposal_served(const struct run *r, struct gw_proposal *p)
{
	struct gw_route to;

	if (proposal_route(r, p, &to))
		gw_aim_served(&p->aim, r->stmt->worker->leaders, &to);
}

/* ---- what happened ---- */

/* A table that the proposal names by version has another one by now, or one
 * that it writes is elsewhere. */
static bool
proposal_stale(const struct run *r, const struct gw_proposal *p)
{
	const struct cl_catalog *now = gw_catalog_now(r->stmt->worker->catalog);
	bool here = !p->errand || !p->errand->moved;

	if (!here && p->errand->moved(p->errand, now))
		return true;
	for (uint32_t i = 0; i < p->msg.n_conds + p->msg.n_writes; i++) {
		const struct cl_cond *c =
		    i < p->msg.n_conds ? &p->msg.conds[i] : NULL;
		struct str key =
		    c ? c->key : p->msg.writes[i - p->msg.n_conds].key;
		struct cur id = cur_of(key);
		const struct cl_table *t = cl_catalog_table(now, cur_be32(&id));

		if (c && cl_cond_is_name(c) && !cl_name_cond_table(now, c))
			return true;
		if (c && (cl_cond_is_site(c) || cl_cond_is_name(c)))
			continue;
		if (c && cl_cond_marks_drop(c))
			return cl_placement_gone(now, p->msg.placement);
		if (here &&
		    gw_route_elsewhere(now, key, p->msg.placement, p->msg.slot))
			return true;
		if (!t && c && c->kind == CL_COND_SCHEMA)
			return true;
		if (c && c->kind == CL_COND_SCHEMA &&
		    (t->version != cl_schema_version(c) ||
			cl_schema_lacks_entry_table(now, c)))
			return true;
	}
	return false;
}

/* Whether an attempt may have been applied in an epoch that was replaced. The
 * new one may lack its deduplication record, so no retry is safe. */
static bool
outlived_epoch(const struct run *r, const struct gw_proposal *p, uint32_t sends)
{
	struct gw_route to;

	return sends > p->op.refused && !p->op.stage &&
	       proposal_route(r, p, &to) && to.epoch >= CL_EPOCH_FOUNDED &&
	       to.epoch != p->msg.epoch;
}

/* Whether a group that it needs no longer exists. No node is left to refuse it
 * then. */
static bool
proposal_orphaned(const struct run *r, const struct gw_proposal *p)
{
	const struct cl_catalog *now = gw_catalog_now(r->stmt->worker->catalog);
	uint32_t placement = p->msg.placement, i = 0;
	uint16_t slot;

	do
		if (cl_placement_gone(now, placement))
			return true;
	while (p->errand && p->errand->group &&
	       p->errand->group(p->errand, i++, &placement, &slot));
	return false;
}

static void
explain_unindexable(struct run *r, struct gw_proposal *p)
{
	const struct cl_index *x = cl_catalog_index(
	    gw_catalog_now(r->stmt->worker->catalog), p->answer->failed);
	struct str name = x ? x->name : STR("?");

	p->why = arena_printf(r->arena,
	    "needs too much memory or time to add a row to index \"%.*s\"",
	    STR_FMT(name));
	p->fail_hint =
	    "Shorten the value, or raise storage.request_memory_max.";
}

static void
event_refused(struct run *r, struct gw_proposal *p, struct gw_event *ev)
{
	metric_inc(M_GW_REFUSED);
	ev->kind = GW_EVENT_REFUSED;
	ev->reason = p->answer->reason;
	ev->stale = proposal_stale(r, p);
	p->why = gw_refusal_text(ev->reason);
	p->sqlstate = NULL;
	p->fail_hint = NULL;
	if (ev->reason == CL_REFUSE_FULL) {
		p->sqlstate = ERRCODE_DISK_FULL;
		p->fail_hint = "Free space with DROP, TRUNCATE or DELETE, or "
			       "enlarge the disk. Writes resume automatically.";
	}
	if (ev->reason == CL_REFUSE_CORRUPT)
		p->sqlstate = ERRCODE_DATA_CORRUPTED;
	if (ev->reason == CL_REFUSE_LOST) {
		p->sqlstate = ERRCODE_DATA_CORRUPTED;
		p->fail_hint = CL_LOSS_HINT;
	}
	if (ev->reason == CL_REFUSE_UNARCHIVED)
		p->fail_hint =
		    "The view skaidb.backups shows the state of the archive.";
	if (ev->reason == CL_REFUSE_READ_ONLY)
		p->sqlstate = ERRCODE_READ_ONLY_SQL_TRANSACTION;
	if (ev->reason == CL_REFUSE_MEMORY)
		p->sqlstate = ERRCODE_OUT_OF_MEMORY;
	if (ev->reason == CL_REFUSE_MEMORY && p->answer->failed)
		explain_unindexable(r, p);
	if (ev->reason == CL_REFUSE_DROPPED)
		p->sqlstate = ERRCODE_UNDEFINED_TABLE;
}

static void
event_failed(struct run *r, struct gw_proposal *p, struct gw_event *ev)
{
	const struct cl_fail *f = p->call->failure;

	ev->kind = GW_EVENT_FAIL;
	ev->proposed = f->proposed;
	p->why = p->call->why;
	p->sqlstate = f->sqlstate.len == 5 ? arena_cstr(r->arena, f->sqlstate)
					   : ERRCODE_INTERNAL_ERROR;
	p->fail_hint = f->hint.len ? arena_cstr(r->arena, f->hint) : NULL;
}

static void
event_proposed(struct run *r, struct gw_proposal *p, struct gw_event *ev)
{
	switch ((enum cl_outcome)p->answer->outcome) {
	case CL_APPLIED:
		ev->kind = GW_EVENT_APPLIED;
		proposal_served(r, p);
		break;
	case CL_FALSE:
		ev->kind = GW_EVENT_FALSE;
		proposal_served(r, p);
		break;
	case CL_REFUSED:
		event_refused(r, p, ev);
		break;
	case CL_UNKNOWN:
		ev->kind = GW_EVENT_UNKNOWN;
		p->why = arena_printf(r->arena,
		    "lost the shard's leadership while the %s was in progress",
		    p->errand ? p->errand->what : "write");
		break;
	default:
		p->why = "answered with an unknown outcome";
	}
}

static const struct cl_proposed *
answer_of(const struct run *r, const struct gw_proposal *p)
{
	const struct gw_call *c = p->call;

	if (c->result != GW_OK)
		return NULL;
	if (p->errand && p->errand->answer)
		return p->errand->answer(r->arena, c);
	return c->reply_kind == CL_MSG_PROPOSED ? c->reply : NULL;
}

static void
proposal_trace(const struct run *r, const struct gw_proposal *p)
{
	struct gw_span span = {.call = p->call,
	    .answer = p->answer,
	    .begun_us = p->sent_us,
	    .node = p->aim.asked,
	    .placement = p->msg.placement,
	    .slot = p->msg.slot,
	    .n_slots = 1};

	gw_trace_add(r->stmt->trace, &span);
}

static struct gw_event
event_of_call(struct run *r, struct gw_proposal *p)
{
	struct gw_event ev = {.kind = GW_EVENT_LOST};

	p->sqlstate = p->fail_hint = NULL;
	if (p->call->why)
		p->why = p->call->why;
	p->answer = answer_of(r, p);
	/* A statement that has only lost a race can still resolve its names
	 * again (gateway/schema/rebind.h). */
	if (kind_of(p) == CL_MSG_PROPOSE &&
	    p->msg.placement == CL_PLACEMENT_CATALOG &&
	    !(p->answer && p->answer->outcome == CL_FALSE))
		r->stmt->ops->changed_catalog = true;
	/* In their answers, `stamp` is something else. */
	if (p->answer && p->answer->outcome == CL_APPLIED && !p->op.stage &&
	    kind_of(p) != CL_MSG_DRAW)
		gw_stmt_saw(r->stmt, p->answer->stamp);
	proposal_trace(r, p);
	if (p->call->result == GW_NOT_SENT)
		ev = (struct gw_event){.kind = GW_EVENT_NOT_SENT,
		    .stale = proposal_orphaned(r, p) ||
			     outlived_epoch(r, p, p->op.sends - 1)};
	else if (p->call->result == GW_FAILED)
		event_failed(r, p, &ev);
	else if (p->answer)
		event_proposed(r, p, &ev);
	else if (p->call->result == GW_OK)
		p->why = "sent a reply of an unexpected type";
	return ev;
}

/* ---- withdrawing (doc/internals/locking.md) ---- */

struct cl_cond
gw_propose_false_cond(const struct cl_propose *m)
{
	struct cl_cond never = {
	    CL_COND_STAMP, m->n_writes ? m->writes[0].key : STR_NONE, 0};

	for (uint32_t i = 0; i < m->n_conds && !never.key.len; i++)
		if (m->conds[i].kind != CL_COND_SCHEMA)
			never.key = m->conds[i].key;
	return never;
}

/* The caller can wait for a locked row, or plan a stale write again, only when
 * no attempt can be applied any more. So further attempts get a false
 * precondition and no writes. The leader then returns an earlier attempt's
 * result, or records the failure for all. */
static void
withdraw(struct run *r, struct gw_proposal *p)
{
	p->held = p->answer;
	if (p->errand && p->errand->withdraw) {
		p->errand->withdraw(p->errand, r->arena);
		return;
	}
	p->withdrawal = arena_dup(r->arena, &p->msg, sizeof p->msg);
	p->withdrawal->conds = NEW(r->arena, struct cl_cond);
	p->withdrawal->conds[0] = gw_propose_false_cond(&p->msg);
	p->withdrawal->n_conds = 1;
	p->withdrawal->n_writes = 0;
}

/* Whether every retry would get this refusal, which says nothing about the
 * earlier attempts. */
static bool
is_lasting(const struct gw_proposal *p, const struct gw_event *ev)
{
	if (ev->kind != GW_EVENT_REFUSED)
		return false;
	if (ev->reason == CL_REFUSE_LOCKED)
		return p->answer->n_rows && !mutate("resend_never_withdrawn");
	if (p->op.stage || !gw_propose_false_cond(&p->msg).key.len)
		return false;
	if (ev->reason == CL_REFUSE_MEMORY)
		return p->answer->failed && !mutate("costly_resend_lost");
	if (ev->reason == CL_REFUSE_READ_ONLY)
		return true;
	if (ev->reason == CL_REFUSE_DROPPED)
		return !mutate("dropped_resend_lost");
	return ev->reason == CL_REFUSE_CATALOG && ev->stale &&
	       !mutate("stale_resend_kept");
}

/* Only the first attempt carries a draw. A later one could commit values that
 * belong to another session, unless the first answer has confirmed them. */
static enum gw_action
detach_draw(struct run *r, struct gw_proposal *p, enum gw_action act)
{
	static const struct cl_proposed unconfirmed = {
	    .outcome = CL_REFUSED, .reason = CL_REFUSE_MISPREDICTED};
	struct gw_ops *ops = r->stmt->ops;

	p->msg.n_draws = 0;
	ops->assumed->answered(ops->assumed, p->answer);
	if (!ops->assumed || act != GW_DO_PAUSE || mutate("assumed_resent"))
		return act;
	if (p->op.refused == p->op.sends)
		return GW_END_FAILED;
	withdraw(r, p);
	p->held = &unconfirmed;
	return act;
}

/* A withdrawn operation ends as if its first attempt had been refused. */
static enum gw_action
step_or_withdraw(
    struct run *r, struct gw_proposal *p, const struct gw_event *ev)
{
	enum gw_action act = gw_propose_step(&p->op, ev);

	if (p->msg.n_draws && p->doing == GW_DO_SEND)
		act = detach_draw(r, p, act);
	if (act == GW_END_FALSE && p->held) {
		bool dropped = p->held->reason == CL_REFUSE_DROPPED;

		CODE_PROBE("withdrawn_after_drop", dropped);
		p->answer = p->held;
		if (p->held->reason == CL_REFUSE_MEMORY) {
			p->sqlstate = ERRCODE_OUT_OF_MEMORY;
			explain_unindexable(r, p);
			return GW_END_FAILED;
		}
		if (p->held->reason == CL_REFUSE_READ_ONLY) {
			p->sqlstate = ERRCODE_READ_ONLY_SQL_TRANSACTION;
			p->why = gw_refusal_text(CL_REFUSE_READ_ONLY);
			return GW_END_FAILED;
		}
		if (p->held->reason == CL_REFUSE_LOCKED ||
		    p->held->reason == CL_REFUSE_MISPREDICTED)
			return GW_END_FAILED;
		p->sqlstate = dropped ? ERRCODE_UNDEFINED_TABLE : NULL;
		return GW_END_STALE;
	}
	if ((act != GW_DO_PAUSE && act != GW_END_LOST) || p->held ||
	    !is_lasting(p, ev))
		return act;
	withdraw(r, p);
	return GW_DO_SEND;
}

/* ---- acting ---- */

static void
proposal_ids(struct run *r, struct gw_proposal *p)
{
	struct gw_ops *ops = r->stmt->ops;
	struct gw_worker *w = r->stmt->worker;
	uint64_t now = world_mono_us(r->world);
	uint64_t left = r->limit_us > now ? r->limit_us - now : 0;

	p->msg.session = str_of(ops->session, sizeof ops->session);
	p->msg.sequence = ++ops->sequence;
	/* Fixed at the first send: every send states the same. */
	p->msg.deadline =
	    gw_clock_deadline(gw_peers_clock(w->peers), now, left);
}

/* Not sent after all: why says what is missing. */
static void
call_none(struct gw_call *c, uint16_t kind, const char *why)
{
	c->kind = kind;
	c->state = GW_CALL_DONE;
	c->result = GW_NOT_SENT;
	c->why = why;
}

static const char *
peer_why(const struct run *r, const struct gw_peer *peer)
{
	const char *why = gw_peer_why(peer);

	return why ? arena_strdup(r->arena, why) : "cannot be reached";
}

/* The peer of the member whose turn it is. */
static void
proposal_aim(struct run *r, struct gw_proposal *p, bool *others)
{
	struct gw_worker *w = r->stmt->worker;
	const struct cl_catalog *now = gw_catalog_now(w->catalog);
	struct gw_route to;

	*others = false;
	p->peer = NULL;
	if (!proposal_route(r, p, &to) || outlived_epoch(r, p, p->op.sends))
		return;
	p->msg.epoch = to.epoch;
	p->peer =
	    gw_peers_member(w->peers, now, gw_aim_at(&p->aim, w->leaders, &to));
	*others = to.n > 1;
}

static void
proposal_number(struct run *r, struct gw_proposal *p)
{
	gw_op_sent(&p->op);
	p->msg.send = p->op.sends;
	if (p->op.sends > 1)
		metric_inc(M_GW_RESENDS);
	if (p->op.stage)
		return;
	if (!p->msg.sequence)
		proposal_ids(r, p);
	if (p->op.sends > 1 && mutate("resend_as_new_op")) {
		p->msg.sequence = ++r->stmt->ops->sequence;
		p->msg.send = 1;
	}
}

/* The worker has cancelled such a statement (session/id_reuse.h). A further
 * attempt would carry the worker's catalog version, which nodes accept. */
static bool
may_name_reused_id(const struct run *r)
{
	const struct cl_catalog *now = gw_catalog_now(r->stmt->worker->catalog);

	return (r->cancelled || gw_stmt_cancelled(r->stmt)) &&
	       r->stmt->catalog &&
	       cl_catalog_version(r->stmt->catalog) <
		   (uint64_t)cl_id_reuse_of(now)->horizon;
}

static void
proposal_send(struct run *r, struct gw_proposal *p)
{
	uint64_t wait = r->stmt->worker->conf->answer_us
			<< (p->op.sends < 3 ? p->op.sends : 3);
	const void *msg = &p->msg;
	bool others;

	proposal_aim(r, p, &others);
	proposal_number(r, p);
	if (gw_snapshots_possible(r->stmt->worker))
		p->msg.after = r->stmt->ops->seen;
	if (p->withdrawal) {
		p->withdrawal->epoch = p->msg.epoch;
		p->withdrawal->send = p->msg.send;
		msg = p->withdrawal;
	} else if (p->errand) {
		msg = p->errand->message(p->errand, &p->msg,
		    gw_catalog_now(r->stmt->worker->catalog));
	}
	p->call = NEW(r->arena, struct gw_call);
	*p->call = (struct gw_call){.arena = r->arena, .wake = &r->wake};
	p->sent_us = world_mono_us(r->world);
	p->until_us = p->sent_us + wait;
	if (!p->peer || !msg)
		call_none(p->call, kind_of(p),
		    "the catalog assigns no node to the shard");
	else if (may_name_reused_id(r))
		call_none(p->call, kind_of(p), "object ids have been reused");
	else if (others && gw_peer_lost(p->peer, kind_of(p)))
		call_none(p->call, kind_of(p), peer_why(r, p->peer));
	else
		gw_call_begin(p->peer, p->call, kind_of(p), msg);
}

/* One of those that it names in the placement; 0: none. */
static uint32_t
table_in(
    const struct cl_catalog *c, const struct cl_propose *m, uint32_t placement)
{
	for (uint32_t i = 0; i < m->n_writes + m->n_conds; i++) {
		struct cur key =
		    cur_of(i < m->n_writes ? m->writes[i].key
					   : m->conds[i - m->n_writes].key);
		const struct cl_object *o =
		    cl_find(c, CL_TABLE, cur_be32(&key));

		if (o && o->u.table.placement == placement)
			return o->id;
	}
	return 0;
}

/* Has one of its groups no majority? */
static bool
is_away(const struct run *r, const struct gw_proposal *p)
{
	const struct cl_catalog *now = gw_catalog_now(r->stmt->worker->catalog);
	uint32_t placement = p->msg.placement;
	uint16_t slot = p->msg.slot;
	struct gw_route to;
	uint32_t i = 0;

	do
		if (gw_route_slot(now, placement, slot, &to) &&
		    gw_stmt_away(r->stmt, &to, 0, p->aim.rounds)) {
			r->stmt->away.table = table_in(now, &p->msg, placement);
			return true;
		}
	while (p->errand && p->errand->group &&
	       p->errand->group(p->errand, i++, &placement, &slot));
	return false;
}

static void
proposal_do(struct run *r, struct gw_proposal *p, enum gw_action act)
{
	p->doing = act;
	if (act == GW_DO_SEND) {
		proposal_send(r, p);
	} else if (act == GW_DO_PAUSE) {
		gw_catalog_refresh(r->stmt->worker->catalog);
		p->until_us = world_mono_us(r->world);
		if (proposal_turn(r, p))
			return;
		p->until_us = gw_stmt_retry_at(r->stmt, gw_aim_pace(&p->aim));
		p->away = p->op.refused == p->op.sends && is_away(r, p);
	}
}

/* What to do about a proposal that pauses: false when that is to wait on. */
static bool
pause_event(struct run *r, struct gw_proposal *p, struct gw_event *ev)
{
	uint64_t now = world_mono_us(r->world);

	if (now >= r->limit_us || p->away)
		ev->kind = GW_EVENT_DEADLINE;
	else if (r->cancelled && p->op.refused == p->op.sends)
		ev->kind = GW_EVENT_CANCEL;
	else if (now >= p->until_us)
		ev->kind = GW_EVENT_START;
	else
		return false;
	return true;
}

/* The send stays without an answer. Nobody listens to it any more: once there
 * is another, only that one's answer counts. */
static void
proposal_give_up(struct gw_proposal *p)
{
	if (mutate("any_send_answers") && !p->earlier &&
	    p->call->state == GW_CALL_SENT) {
		p->earlier = p->call;
		p->call = NULL;
		return;
	}
	gw_call_abandon(p->call, "did not answer in time");
}

/* In a build with mutations: the answer to an earlier send is taken for that
 * to the last one. */
static void
proposal_listen_back(struct run *r, struct gw_proposal *p)
{
	struct gw_call *c = mutate("any_send_answers") ? p->earlier : NULL;

	if (!c)
		return;
	if (!p->call) {
		p->call = NEW(r->arena, struct gw_call);
		*p->call =
		    (struct gw_call){.arena = r->arena, .wake = &r->wake};
		call_none(p->call, kind_of(p), "did not answer in time");
		p->call->result = GW_UNKNOWN;
	} else if (c->state == GW_CALL_DONE && c->result == GW_OK) {
		gw_call_abandon(p->call, NULL);
		p->call = c;
		p->earlier = NULL;
	}
}

/* The send is over, or what has been waited for it is enough. */
static bool
send_over(struct run *r, struct gw_proposal *p)
{
	uint64_t now = world_mono_us(r->world);

	if (now >= p->until_us || now >= r->limit_us)
		proposal_give_up(p);
	proposal_listen_back(r, p);
	/* What has not left need not be followed up. */
	if (r->cancelled && p->call->state == GW_CALL_WAITING)
		gw_call_abandon(p->call, "cancelled");
	return p->call->state == GW_CALL_DONE;
}

/* A stage that nobody has any use for, and whose answer is not here yet. */
static bool
is_pointless(const struct run *r, const struct gw_proposal *p)
{
	return p->op.stage && (r->cancelled || r->hopeless) &&
	       !(p->doing == GW_DO_SEND && p->call->state == GW_CALL_DONE);
}

/* Takes a proposal as far as it goes without waiting. */
static void
proposal_advance(struct run *r, struct gw_proposal *p)
{
	while (!ended(p)) {
		struct gw_event ev = {.kind = GW_EVENT_START};

		if (is_pointless(r, p)) {
			if (p->call)
				gw_call_abandon(p->call, NULL);
			p->doing = GW_END_FAILED;
			return;
		}
		if (p->doing == GW_DO_SEND) {
			if (!send_over(r, p))
				return;
			ev = event_of_call(r, p);
		} else if (!pause_event(r, p, &ev)) {
			return;
		}
		proposal_do(r, p, step_or_withdraw(r, p, &ev));
	}
}

/* ---- ends ---- */

static struct err *
proposal_failed(struct run *r, struct gw_proposal *p)
{
	struct err *e;

	if (r->cancelled || !p->sqlstate)
		return gw_stmt_unreached(r->stmt, r->arena,
		    gw_stmt_at_node(r->arena, p->aim.asked, p->why));
	e = ERR(r->arena, p->sqlstate, "node %u: %s", p->aim.asked, p->why);
	return p->fail_hint ? err_hint(e, "%s", p->fail_hint) : e;
}

struct err *
gw_propose_stale(struct gw_stmt *s, struct arena *a)
{
	s->stale = true;
	return err_hint(ERR(a, ERRCODE_SERIALIZATION_FAILURE,
			    "the table was changed while the statement ran"),
	    "Retry the statement.");
}

static struct err *
proposal_stale_error(struct run *r, struct gw_proposal *p)
{
	if (!p->sqlstate)
		return gw_propose_stale(r->stmt, r->arena);
	r->stmt->stale = true;
	return ERR(r->arena, p->sqlstate,
	    "the table was dropped while the statement ran");
}

struct err *
gw_propose_lost(struct arena *a, const struct gw_proposal *p)
{
	const char *state = p->unknown_sqlstate
				? p->unknown_sqlstate
				: ERRCODE_STATEMENT_COMPLETION_UNKNOWN;

	metric_inc(M_GW_OUTCOMES_UNKNOWN);
	return err_hint(
	    err_detail(ERR(a, state, "the outcome of the %s is unknown",
			   p->errand ? p->errand->what : "statement"),
		"%s was sent but not confirmed. On the last attempt, node %u "
		"%s.",
		p->errand ? "It" : "A write", p->aim.asked,
		p->why ? p->why : "did not answer in time"),
	    "It may have been applied. Check the data before you retry.");
}

static void
proposal_end(struct run *r, struct gw_proposal *p)
{
	p->outcome = p->doing;
	switch (p->outcome) {
	case GW_END_FAILED:
		p->err = proposal_failed(r, p);
		break;
	case GW_END_STALE:
		p->err = proposal_stale_error(r, p);
		break;
	case GW_END_LOST:
		p->err = gw_propose_lost(r->arena, p);
		break;
	case GW_END_APPLIED:
	case GW_END_FALSE:
	case GW_DO_SEND:
	case GW_DO_PAUSE:
		break;
	}
	if (p->earlier)
		gw_call_abandon(p->earlier, NULL);
	metric_time(M_GW_PROPOSE_TIME, world_mono_us(r->world) - r->begun_us);
}

/* Advances all; false when all have ended, else *next is when to look again
 * unless woken before. */
static bool
run_turn(struct run *r, struct gw_proposal *ps, size_t n, uint64_t *next)
{
	bool more = false;

	*next = r->limit_us;
	for (size_t i = 0; i < n; i++) {
		struct gw_proposal *p = &ps[i];

		if (p->outcome >= GW_END_APPLIED)
			continue;
		proposal_advance(r, p);
		if (ended(p)) {
			proposal_end(r, p);
			r->hopeless |=
			    p->op.stage && p->outcome != GW_END_APPLIED;
			continue;
		}
		more = true;
		if (p->until_us < *next)
			*next = p->until_us;
	}
	if (r->hopeless)
		*next = 0;
	return more;
}

void
gw_propose_run(
    struct gw_stmt *s, struct arena *a, struct gw_proposal *ps, size_t n)
{
	struct world *w = s->worker->world;
	struct run r = {.stmt = s,
	    .arena = a,
	    .world = w,
	    .limit_us = s->deadline_us,
	    .begun_us = world_mono_us(w)};
	uint64_t answered = s->ops->sequence + 1;
	uint64_t next;

	ASSERT(s->deadline_us != WORLD_FOREVER);
	cond_init(&r.wake, w);
	r.cancelled = gw_stmt_cancelled(s);
	for (size_t i = 0; i < n; i++) {
		ps[i].msg.sequence = 0;
		ps[i].msg.answered = answered;
		ps[i].op = (struct gw_op){.sends = ps[i].in_doubt,
		    .stage = ps[i].errand && ps[i].errand->stage};
		ps[i].aim = (struct gw_aim){0};
		ps[i].answer = ps[i].held = NULL;
		ps[i].withdrawal = NULL;
		ps[i].call = ps[i].earlier = NULL;
		ps[i].doing = ps[i].outcome = GW_DO_PAUSE;
		ps[i].until_us = 0;
		ps[i].why = "was not reached";
	}
	while (run_turn(&r, ps, n, &next)) {
		if (cond_wait(&r.wake, next) != WAKE_CANCEL)
			continue;
		/* Deaf from here on, or the wait would never wait. */
		fiber_uncancel(fiber_self());
		r.cancelled = true;
		if (w->ops->mono_us(w) + CANCEL_GRACE_US < r.limit_us)
			r.limit_us = w->ops->mono_us(w) + CANCEL_GRACE_US;
	}
	if (!r.cancelled)
		return;
	fiber_cancel(fiber_self());
	/* The errors that were made meanwhile could not see the cancel. */
	for (size_t i = 0; i < n; i++)
		if (ps[i].outcome == GW_END_FAILED)
			ps[i].err = proposal_failed(&r, &ps[i]);
}

const struct cl_proposed *
gw_proposal_held(const struct gw_proposal *p)
{
	const struct cl_proposed *a = p->answer;

	return p->outcome == GW_END_FAILED && a && a->outcome == CL_REFUSED &&
		       a->reason == CL_REFUSE_LOCKED && a->n_rows
		   ? a
		   : NULL;
}
