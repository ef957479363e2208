#include "gateway/kv/staged.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/key.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/snapshot.h"
#include "gateway/worker/retry.h"

/* How long until it is given up by the nodes, when this gateway is gone: for
 * what is small, and for each megabyte. Nodes have a limit of their own. */
#define TIME_US      10000000u
#define TIME_MB_US   1000000u
#define ABORT_US     2000000u /* for telling that it is given up */
#define ABORT_ONE_US 500000u
#define PIECE_ROWS   4096u /* of one entry */
/* A node keeps all pages that an entry changes in its cache at once. */
#define SCATTERED_ROWS 1024u
/* Attempts that made progress may run past the statement's first deadline. */
#define LONG_TRIES_MAX 8u

/* ---- opening ---- */

struct opening {
	struct gw_errand errand;
	struct cl_txn_open m;
	const struct cl_txn_opened *opened;
};

static const void *
open_message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_txn_open *m = &CONTAINER(e, struct opening, errand)->m;

	(void)now;
	m->placement = p->placement;
	m->slot = p->slot;
	m->epoch = p->epoch;
	return m;
}

static const struct cl_proposed *
open_answer_ev(struct arena *a, const struct gw_call *c)
{
	const struct cl_txn_opened *m = c->reply;
	struct cl_proposed *p;

	if (c->reply_kind != CL_MSG_TXN_OPENED)
		return NULL;
	p = NEW(a, struct cl_proposed);
	p->outcome = m->reason ? CL_REFUSED : CL_APPLIED;
	p->reason = m->reason;
	p->leader = m->leader;
	return p;
}

/* By then it is decided, in cluster time. */
static cl_stamp
deadline_of(const struct gw_staged *t)
{
	const struct gw_worker *w = t->stmt->worker;

	return gw_clock_deadline(gw_peers_clock(w->peers),
	    world_mono_us(w->world), TIME_US + (t->bytes >> 20) * TIME_MB_US);
}

/* ---- how it ended ---- */

/* Refused for a reason that is over with this try. */
static bool
is_passing(const struct gw_proposal *p)
{
	const struct cl_proposed *a = p->answer;

	return p->outcome == GW_END_FAILED && a && a->outcome == CL_REFUSED &&
	       (a->reason == CL_REFUSE_BUSY || a->reason == CL_REFUSE_LEFT ||
		   a->reason == CL_REFUSE_ANSWERED ||
		   a->reason == CL_REFUSE_DEADLINE);
}

/* The ends of proposals, from bad to worse: what says most decides. */
static int
weight(const struct gw_proposal *p)
{
	if (p->outcome == GW_END_APPLIED)
		return 0;
	if (p->outcome == GW_END_FALSE)
		return 4;
	if (p->outcome == GW_END_STALE || p->sqlstate)
		return 3;
	return is_passing(p) || gw_proposal_held(p) ? 2 : 1;
}

static const struct gw_proposal *
worst_of(const struct gw_proposal *ps, size_t n)
{
	const struct gw_proposal *worst = &ps[0];

	for (size_t i = 1; i < n; i++)
		if (weight(&ps[i]) > weight(worst))
			worst = &ps[i];
	return worst;
}

/* A copy: what it is from goes. */
static const struct cl_proposed *
keep_answer(struct arena *a, const struct cl_proposed *from)
{
	struct cl_proposed *to = arena_dup(a, from, sizeof *from);

	to->rows = NEW_N(a, struct cl_row, from->n_rows + 1);
	for (uint32_t i = 0; i < from->n_rows; i++)
		to->rows[i] = (struct cl_row){arena_str(a, from->rows[i].key),
		    arena_str(a, from->rows[i].value)};
	return to;
}

static enum gw_staged_end
end_of(struct gw_staged *t, const struct gw_proposal *p)
{
	t->err = p->err ? err_copy(t->arena, p->err) : NULL;
	switch (weight(p)) {
	case 0:
		return GW_STAGED_DONE;
	case 4:
		t->answer = keep_answer(t->arena, p->answer);
		return GW_STAGED_FALSE;
	case 2:
		if (!gw_proposal_held(p))
			return GW_STAGED_AGAIN;
		t->held = keep_answer(t->arena, p->answer);
		return GW_STAGED_FAILED;
	default:
		return GW_STAGED_FAILED;
	}
}

enum gw_staged_end
gw_staged_open(struct gw_staged *t, uint32_t placement, uint16_t slot)
{
	struct opening x = {.errand = {.kind = CL_MSG_TXN_OPEN,
				.what = "transaction",
				.message = open_message_ev,
				.answer = open_answer_ev,
				.stage = true},
	    .m = {.deadline = deadline_of(t)}};
	struct gw_proposal p = {
	    .msg = {.placement = placement, .slot = slot}, .errand = &x.errand};
	enum gw_staged_end end;

	if (!t->until_us)
		t->until_us = t->stmt->deadline_us;
	if (!t->age)
		t->age = gw_transact_age(t->stmt);
	t->n_groups = t->n_parts = 0;
	t->newest = t->validated = 0;
	t->answer = NULL;
	/* Other groups refuse every part for such a coordinator as "busy". */
	if (cl_placement_retired(
		gw_catalog_now(t->stmt->worker->catalog), placement)) {
		t->err = gw_propose_stale(t->stmt, t->arena);
		return GW_STAGED_FAILED;
	}
	gw_propose_run(t->stmt, t->arena, &p, 1);
	end = end_of(t, &p);
	if (end != GW_STAGED_DONE)
		return end;
	CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_OPEN);
	t->id.decides.placement = placement;
	t->id.decides.slot = slot;
	t->id.decides.epoch = x.m.epoch;
	t->id.opened = *(const struct cl_txn_opened *)p.call->reply;
	t->span = t->id.opened.deadline - t->id.opened.stamp;
	return GW_STAGED_DONE;
}

/* ---- taking parts apart ---- */

/* What is to be sent yet. */
struct rest {
	const struct gw_part *parts;
	uint32_t n, at;
	uint32_t cond, write; /* of the present part */
};

struct piece {
	struct gw_errand errand;
	struct cl_prepare m;
};

static void
skip_schemas(struct rest *r)
{
	const struct gw_part *p = &r->parts[r->at];

	while (r->cond < p->n_conds && p->conds[r->cond].kind == CL_COND_SCHEMA)
		r->cond++;
}

/* Each piece says which versions its tables are to have. */
static void
add_schemas(const struct gw_part *p, struct cl_prepare *m)
{
	for (uint32_t i = 0; i < p->n_conds; i++)
		if (p->conds[i].kind == CL_COND_SCHEMA)
			m->conds[m->n_conds++] = p->conds[i];
}

static uint32_t
count_schemas(const struct gw_part *p)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->n_conds; i++)
		n += p->conds[i].kind == CL_COND_SCHEMA;
	return n;
}

/* The next row: its condition, its write, or both, when they are in the order
 * of keys. A row whose condition and write part is locked twice, no more. */
static size_t
next_row(
    const struct rest *r, const struct cl_cond **c, const struct cl_write **w)
{
	const struct gw_part *p = &r->parts[r->at];
	int order;

	*c = r->cond < p->n_conds ? &p->conds[r->cond] : NULL;
	*w = r->write < p->n_writes ? &p->writes[r->write] : NULL;
	order = !*w ? -1 : !*c ? 1 : cl_key_cmp((*c)->key, (*w)->key);
	if (order > 0)
		*c = NULL;
	if (order < 0)
		*w = NULL;
	return (*c ? (*c)->key.len + 16 : 0) +
	       (*w ? (*w)->key.len + (*w)->value.len + 16 +
			   cl_chunk_deletions(*w, 1)
		   : 0);
}

static size_t
take_piece(const struct gw_staged *t, struct rest *r, struct arena *a,
    struct cl_prepare *m)
{
	size_t most = t->stmt->worker->conf->proposal_bytes;
	uint32_t rows_max = t->scattered ? SCATTERED_ROWS : PIECE_ROWS;
	const struct gw_part *p = &r->parts[r->at];
	uint32_t left = p->n_conds - r->cond + p->n_writes - r->write;
	uint32_t room = left < rows_max ? left : rows_max;
	const struct cl_cond *c;
	const struct cl_write *w;
	size_t bytes = 0;

	m->conds = NEW_N(a, struct cl_cond, (size_t)room + count_schemas(p));
	m->writes = NEW_N(a, struct cl_write, room);
	add_schemas(p, m);
	skip_schemas(r);
	for (uint32_t rows = 0; rows < room; rows++) {
		size_t size = next_row(r, &c, &w);

		if ((!c && !w) || (rows && bytes + size > most))
			break;
		bytes += size;
		if (c) {
			m->conds[m->n_conds++] = *c;
			r->cond++;
			skip_schemas(r);
		}
		if (w) {
			m->writes[m->n_writes++] = *w;
			r->write++;
		}
	}
	if (r->cond == p->n_conds && r->write == p->n_writes) {
		r->at++;
		r->cond = r->write = 0;
	}
	return bytes;
}

/* ---- preparing ---- */

static const void *
prepare_message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_prepare *m = &CONTAINER(e, struct piece, errand)->m;

	(void)now;
	m->epoch = p->epoch;
	return m;
}

/* From now on the group may have one more part. */
static struct err *
note_part(struct gw_staged *t, const struct gw_part *p)
{
	const struct cl_catalog *now = gw_catalog_now(t->stmt->worker->catalog);
	struct gw_route to;

	for (uint32_t i = 0; i < t->n_groups; i++)
		if (t->groups[i].placement == p->placement &&
		    t->groups[i].slot == p->slot) {
			t->groups[i].parts++;
			return NULL;
		}
	if (cl_placement_gone(now, p->placement))
		return gw_propose_stale(t->stmt, t->arena);
	if (!gw_route_slot(now, p->placement, p->slot, &to))
		return gw_stmt_unreached(t->stmt, t->arena,
		    "The catalog assigns no shard to a row.");
	if (t->n_groups == CL_PARTS_MAX)
		return ERR(t->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a transaction cannot change rows in more than %u shards",
		    CL_PARTS_MAX);
	t->groups = arena_more(t->arena, t->groups, t->n_groups, &t->cap_groups,
	    sizeof *t->groups);
	t->groups[t->n_groups++] =
	    (struct cl_participant){p->placement, p->slot, to.epoch, 1};
	return NULL;
}

static void
name_piece(struct gw_staged *t, const struct gw_part *p, struct cl_prepare *m)
{
	const struct cl_txn_opened *o = &t->id.opened;

	m->placement = p->placement;
	m->slot = p->slot;
	m->txn_placement = t->id.decides.placement;
	m->txn_slot = t->id.decides.slot;
	m->txn_epoch = t->id.decides.epoch;
	m->txn_stamp = o->stamp;
	m->txn_member = o->member;
	m->part = ++t->n_parts | (t->pushable ? CL_PART_PUSHABLE : 0);
	m->age = t->age;
	m->round = o->round;
	m->member = o->member;
	m->incarnation = o->incarnation;
	m->deadline = o->deadline;
}

struct wave {
	struct arena *arena;
	struct gw_proposal *ps;
	uint32_t n, cap;
	size_t bytes;
};

static struct err *
add_piece(struct gw_staged *t, struct rest *r, struct wave *w)
{
	const struct gw_part *part = &r->parts[r->at];
	struct piece *x = NEW(w->arena, struct piece);
	struct gw_proposal *p;

	TRY(note_part(t, part));
	x->errand = (struct gw_errand){.kind = CL_MSG_PREPARE,
	    .what = "transaction",
	    .message = prepare_message_ev,
	    .stage = true};
	name_piece(t, part, &x->m);
	w->bytes += take_piece(t, r, w->arena, &x->m);
	w->ps = arena_more(w->arena, w->ps, w->n, &w->cap, sizeof *w->ps);
	p = &w->ps[w->n++];
	*p = (struct gw_proposal){.errand = &x->errand};
	p->msg.placement = part->placement;
	p->msg.slot = part->slot;
	p->msg.conds = x->m.conds;
	p->msg.n_conds = x->m.n_conds;
	p->msg.writes = x->m.writes;
	p->msg.n_writes = x->m.n_writes;
	return NULL;
}

/* As many pieces as may be under way, to their ends. */
static enum gw_staged_end
run_wave(struct gw_staged *t, struct rest *r)
{
	const struct gw_conf *conf = t->stmt->worker->conf;
	struct wave w = {.arena = arena_new(t->arena, "prepare")};
	const struct gw_proposal *worst;
	enum gw_staged_end end;

	while (r->at < r->n && w.bytes < conf->staged_bytes) {
		t->err = add_piece(t, r, &w);
		if (t->err) {
			arena_free(w.arena);
			return GW_STAGED_FAILED;
		}
	}
	gw_propose_run(t->stmt, w.arena, w.ps, w.n);
	worst = worst_of(w.ps, w.n);
	end = end_of(t, worst);
	t->stamp = end == GW_STAGED_DONE ? worst->answer->stamp : 0;
	for (uint32_t i = 0; end == GW_STAGED_DONE && i < w.n; i++) {
		if (w.ps[i].answer->stamp > t->newest)
			t->newest = w.ps[i].answer->stamp;
		if (w.ps[i].answer->leased > t->leased)
			t->leased = w.ps[i].answer->leased;
	}
	if (end == GW_STAGED_AGAIN && mutate("staged_part_missing"))
		end = GW_STAGED_DONE;
	arena_free(w.arena);
	return end;
}

/* Once a quarter of its time has passed, a transaction moves its deadline by an
 * empty part in the coordinator group. That counts only if the part's entry
 * precedes the old deadline: after it, an abort may have been decided and
 * forgotten. */
static enum gw_staged_end
extend(struct gw_staged *t)
{
	const struct gw_worker *w = t->stmt->worker;
	struct gw_part empty = {
	    .placement = t->id.decides.placement, .slot = t->id.decides.slot};
	struct rest r = {.parts = &empty, .n = 1};
	cl_stamp old = t->id.opened.deadline;
	cl_stamp now =
	    gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world));
	enum gw_staged_end end;

	if (!t->span || now + t->span < old + t->span / 4 ||
	    gw_level(w) < CL_FEATURE_LARGE_TRANSACTIONS)
		return GW_STAGED_DONE;
	t->id.opened.deadline = now + t->span;
	end = run_wave(t, &r);
	if (end == GW_STAGED_DONE && (!t->stamp || t->stamp > old) &&
	    !mutate("extended_too_late"))
		return GW_STAGED_AGAIN;
	return end;
}

enum gw_staged_end
gw_staged_prepare(struct gw_staged *t, const struct gw_part *parts, uint32_t n)
{
	struct rest r = {.parts = parts, .n = n};
	enum gw_staged_end end = GW_STAGED_DONE;

	CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_PREPARING);
	while (r.at < n && end == GW_STAGED_DONE) {
		end = extend(t);
		if (end == GW_STAGED_DONE)
			end = run_wave(t, &r);
		if (end == GW_STAGED_DONE)
			gw_stmt_progress(t->stmt);
	}
	if (end != GW_STAGED_DONE)
		gw_staged_abort(t);
	else
		CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_PREPARED);
	return end;
}

/* Ends the time in which readers can push the transaction. The part's stamp is
 * above their snapshots, and the commit's is not below it. */
static enum gw_staged_end
seal(struct gw_staged *t)
{
	struct gw_part empty = {
	    .placement = t->id.decides.placement, .slot = t->id.decides.slot};
	enum gw_staged_end end = extend(t);

	t->pushable = false;
	return end != GW_STAGED_DONE || mutate("commit_unsealed")
		   ? end
		   : run_wave(t, &(struct rest){.parts = &empty, .n = 1});
}

/* ---- reading ---- */

/* Not below any part, and above all that the session has read; 0 below
 * CL_FEATURE_SNAPSHOTS. */
static cl_stamp
commit_stamp(const struct gw_staged *t)
{
	cl_stamp seen = t->stmt->ops->seen;

	if (t->validated || !gw_snapshots_possible(t->stmt->worker))
		return t->validated;
	return t->newest > seen ? t->newest : cl_stamp_ceil(seen + 1);
}

/* With at_commit, reads as of the timestamp that the commit then gets. */
static enum gw_staged_end
look(struct gw_staged *t, const struct gw_staged_look *l, bool at_commit)
{
	static const struct cl_proposed nobody_says;
	struct gw_stmt *s = t->stmt, saved = *s;
	enum gw_staged_end end = extend(t);
	bool fine = false;
	struct arena *a;
	struct err *e;

	if (end != GW_STAGED_DONE)
		return end;
	a = arena_new(t->arena, "look");
	s->as_role = 0;
	s->consistency = CL_QUORUM;
	s->locks = NULL;
	s->within = t;
	s->snapshot = NULL;
	if (at_commit && commit_stamp(t) &&
	    !mutate("validated_before_commit")) {
		t->validated = commit_stamp(t);
		s->snapshot = gw_snapshot_new(a, s->worker);
		gw_snapshot_fix(s->snapshot, t->validated);
	}
	e = l->look(l->arg, a, &fine);
	s->as_role = saved.as_role;
	s->consistency = saved.consistency;
	s->locks = saved.locks;
	s->within = NULL;
	s->snapshot = saved.snapshot;
	if (e && (err_is(e, ERRCODE_LOCK_NOT_AVAILABLE) ||
		     err_is(e, ERRCODE_SNAPSHOT_TOO_OLD))) {
		end = GW_STAGED_AGAIN;
	} else if (e) {
		t->err = err_copy(t->arena, e);
		end = GW_STAGED_FAILED;
	} else if (!fine) {
		t->answer = &nobody_says;
		end = GW_STAGED_FALSE;
	}
	if (at_commit && end == GW_STAGED_DONE)
		CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_VALIDATED);
	arena_free(a);
	return end;
}

enum gw_staged_end
gw_staged_look(struct gw_staged *t, const struct gw_staged_look *l)
{
	return look(t, l, false);
}

/* ---- the end ---- */

struct ending {
	struct gw_errand errand;
	struct cl_txn_commit m;
};

static const void *
commit_message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_txn_commit *m = &CONTAINER(e, struct ending, errand)->m;

	(void)now;
	m->session = p->session;
	m->sequence = p->sequence;
	m->send = p->send;
	m->deadline = p->deadline;
	m->answered = p->answered;
	return m;
}

static enum gw_staged_end
commit(struct gw_staged *t)
{
	const struct gw_staged_id *id = &t->id;
	struct ending x = {.errand = {.kind = CL_MSG_TXN_COMMIT,
			       .what = "transaction",
			       .message = commit_message_ev},
	    .m = {.txn_placement = id->decides.placement,
		.txn_slot = id->decides.slot,
		.txn_epoch = id->decides.epoch,
		.txn_stamp = id->opened.stamp,
		.txn_member = id->opened.member,
		.round = id->opened.round,
		.member = id->opened.member,
		.incarnation = id->opened.incarnation,
		.txn_deadline = id->opened.deadline,
		.groups = t->groups,
		.n_groups = t->n_groups,
		.committed = commit_stamp(t)}};
	struct gw_proposal p = {.msg = {.placement = id->decides.placement,
				    .slot = id->decides.slot},
	    .errand = &x.errand,
	    .unknown_sqlstate = t->unknown_sqlstate};

	ASSERT(t->n_groups);
	CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_COMMITTING);
	gw_propose_run(t->stmt, t->arena, &p, 1);
	t->err = p.err;
	switch (p.outcome) {
	case GW_END_APPLIED:
		CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_COMMITTED);
		return GW_STAGED_DONE;
	case GW_END_LOST:
		CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_UNKNOWN);
		return GW_STAGED_LOST;
	case GW_END_FALSE:
		/* Somebody else gave it up. */
		CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_FAILED);
		return GW_STAGED_AGAIN;
	default:
		gw_staged_abort(t);
		return GW_STAGED_FAILED;
	}
}

/* To the leader that opened it: nobody else could commit it. Has it heard? */
static bool
tell_abort(struct gw_staged *t, struct arena *a, uint64_t until_us)
{
	struct gw_worker *w = t->stmt->worker;
	const struct gw_staged_id *id = &t->id;
	struct cl_txn_abort m = {.txn_placement = id->decides.placement,
	    .txn_slot = id->decides.slot,
	    .txn_epoch = id->decides.epoch,
	    .txn_stamp = id->opened.stamp,
	    .txn_member = id->opened.member,
	    .txn_deadline = id->opened.deadline,
	    .groups = t->groups,
	    .n_groups = t->n_groups};
	struct gw_call_opts o = {.kind = CL_MSG_TXN_ABORT,
	    .msg = &m,
	    .expect = CL_MSG_OUTCOME,
	    .deadline_us = world_mono_us(w->world) + ABORT_ONE_US,
	    .arena = a};
	struct gw_peer *peer = gw_peers_member(
	    w->peers, gw_catalog_now(w->catalog), id->opened.member);
	const char *why;
	void *reply;

	if (o.deadline_us > until_us)
		o.deadline_us = until_us;
	return !peer || gw_call(peer, &o, &reply, &why) == GW_OK;
}

void
gw_staged_abort(struct gw_staged *t)
{
	struct world *w = t->stmt->worker->world;
	uint64_t until = world_mono_us(w) + ABORT_US;
	bool cancelled = fiber_cancelled(fiber_self());
	struct arena *a;

	CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_FAILED);
	if (!t->n_groups)
		return;
	/* Deaf meanwhile, or nothing would be sent. */
	if (cancelled)
		fiber_uncancel(fiber_self());
	a = arena_new(t->arena, "abort");
	for (unsigned n = 1; !tell_abort(t, a, until); n++)
		if (gw_stmt_retry_at(t->stmt, n) >= until ||
		    fiber_sleep(w, gw_stmt_retry_at(t->stmt, n)) == WAKE_CANCEL)
			break;
	arena_free(a);
	t->n_groups = 0;
	if (cancelled)
		fiber_cancel(fiber_self());
}

/* ---- all steps ---- */

static enum gw_action
outcome_of(const struct gw_staged *t, enum gw_staged_end end)
{
	switch (end) {
	case GW_STAGED_DONE:
		return GW_END_APPLIED;
	case GW_STAGED_FALSE:
		return GW_END_FALSE;
	case GW_STAGED_LOST:
		return GW_END_LOST;
	case GW_STAGED_AGAIN:
	case GW_STAGED_FAILED:
		break;
	}
	return t->stmt->stale ? GW_END_STALE : GW_END_FAILED;
}

/* Pauses before the next attempt, which keeps the age. False: it is too late.
 */
static bool
restart(struct gw_staged *t)
{
	struct gw_stmt *s = t->stmt;
	const char *why = "The commit timed out after repeated conflicts with "
			  "other transactions or changes of the coordinator's "
			  "leader.";

	t->err = world_mono_us(s->worker->world) < t->until_us
		     ? gw_retry(s, t->arena, ++t->tries, why)
		     : gw_stmt_unreached(s, t->arena, why);
	if (!t->err)
		CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_NEW);
	return !t->err;
}

/* Locks the parent keys that go, and then searches for their children. */
static enum gw_staged_end
fence(struct gw_staged *t, const struct gw_transact *c)
{
	const struct gw_part *own = c->parts, *p = c->first;
	uint32_t skip = mutate("own_group_unlocked") &&
			p->placement == own->placement && p->slot == own->slot;
	bool early = mutate("children_read_first");
	enum gw_staged_end end =
	    early ? look(t, &c->look, false) : GW_STAGED_DONE;

	if (end == GW_STAGED_DONE)
		end = gw_staged_prepare(t, p + skip, c->n_first - skip);
	return end == GW_STAGED_DONE && !early ? look(t, &c->look, false) : end;
}

/* Reads are validated with all writes prepared, so that of two transactions
 * that read each other's keys at least one notices. A retry also validates
 * first, because the transaction in its way has often changed them. */
static enum gw_staged_end
prepare_all(struct gw_staged *t, const struct gw_transact *c)
{
	const struct gw_staged_look *reads = &c->look_again;
	bool only_early = !c->slice && mutate("looked_before_prepared");
	bool early = reads->look && !c->slice && (t->tries || only_early);
	enum gw_staged_end end = GW_STAGED_DONE;
	struct gw_transact slice = *c;
	bool more = false;

	do {
		bool first = t->attempt->state == CL_ATTEMPT_NEW;

		if (!first && t->tries < LONG_TRIES_MAX)
			t->until_us = t->stmt->deadline_us;
		t->err =
		    c->slice ? c->slice(c->arg, first, &slice, &more) : NULL;
		if (t->err)
			return GW_STAGED_FAILED;
		t->scattered = slice.scattered;
		if (first) {
			t->pushable = c->slice &&
				      gw_has_level(t->stmt, CL_FEATURE_PUSHING);
			end = gw_staged_open(
			    t, slice.parts->placement, slice.parts->slot);
		}
		if (end == GW_STAGED_DONE && slice.n_first)
			end = fence(t, &slice);
		if (end == GW_STAGED_DONE && early)
			end = look(t, reads, false);
		if (end == GW_STAGED_DONE)
			end = gw_staged_prepare(t, slice.parts, slice.n_parts);
	} while (end == GW_STAGED_DONE && more);
	if (end == GW_STAGED_DONE && t->pushable)
		end = seal(t);
	return end == GW_STAGED_DONE && reads->look && !only_early
		   ? look(t, reads, true)
		   : end;
}

/* Continues an attempt whose parts so far are all prepared. */
static void
take_over(struct gw_staged *t, const struct gw_staged *begun)
{
	t->age = begun->age;
	t->id = begun->id;
	t->n_groups = t->cap_groups = begun->n_groups;
	t->groups = arena_dup(
	    t->arena, begun->groups, begun->n_groups * sizeof *t->groups);
	t->n_parts = begun->n_parts;
	t->pushable = begun->pushable;
	t->span = begun->span;
	t->newest = begun->newest;
	t->leased = begun->leased;
	t->until_us = t->stmt->deadline_us;
	CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_OPEN);
	CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_PREPARING);
	CL_ATTEMPT_MOVE(t->attempt, CL_ATTEMPT_PREPARED);
}

void
gw_staged_run(struct gw_stmt *s, struct arena *a, struct gw_transact *c)
{
	struct gw_staged t = {.stmt = s,
	    .attempt = &c->attempt,
	    .arena = a,
	    .age = c->age,
	    .bytes = (c->slice ? 0 : gw_commit_size(c).bytes) + c->looks_at,
	    .unknown_sqlstate = c->unknown_sqlstate};
	enum gw_staged_end end;

	if (c->begun)
		take_over(&t, c->begun);
	c->begun = NULL;
	do {
		end = prepare_all(&t, c);
		if (end == GW_STAGED_DONE)
			end = commit(&t);
		else
			gw_staged_abort(&t);
	} while (end == GW_STAGED_AGAIN && restart(&t));
	c->outcome = outcome_of(&t, end);
	c->answer = t.answer;
	c->err = t.err;
	c->held = t.held;
}
