#include "gateway/schema/users.h"

#include "base/mutate.h"
#include "base/order.h"
#include "gateway/kv/snapshot.h"
#include "gateway/lock/objlocks.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/relay/relay.h"
#include "gateway/schema/cycles.h"
#include "gateway/worker/lock_wait.h"
#include "gateway/worker/renewal.h"
#include "gateway/worker/view.h"

#include <stdlib.h>

/* How long the first attempt keeps new users waiting. */
#define PAUSE_US 20000u
/* How long a silent worker can prolong the attempt without a pause. */
#define AT_ONCE_US  100000u
#define POLL_MIN_US 1000u
#define POLL_MAX_US 100000u
/* Between two searches of the waits-for graph. */
#define SEARCH_MIN_US 4000u
#define SEARCH_MAX_US 500000u
/* A cycle must last this long, because the graph is not of one moment. */
#define CYCLE_US 500000u
/* A change skips a witness that is silent for so long. */
#define WITNESS_US 1000000u
/* After so many renewals without a statement, a session counts as idle. */
#define IDLE_RENEWALS  2u
#define BLOCKERS_BYTES 1024u /* as in lock_info */

/* With the id of a witness, the letter goes to the gateways of that one. */
static const struct cl_relay_sent *
send_letter(struct gw_worker *w, struct arena *a, uint32_t witness,
    const struct cl_users_get *m, uint64_t deadline_us)
{
	struct gw_letter letter = {.kind = CL_MSG_USERS_GET,
	    .msg = m,
	    .deadline_us = deadline_us,
	    .unordered = !m->since};

	if (!witness)
		return gw_relay_send(w->relay, a, &letter);
	letter.deadline_us =
	    u64_min(deadline_us, world_mono_us(w->world) + WITNESS_US);
	return gw_relay_send_to_witness(w->relay, a, witness, &letter);
}

/* Encodes the keys of a map for a letter. */
static struct str
pids_of(struct arena *a, const struct map *sessions)
{
	struct buf pids;
	struct str key;
	void *value;

	buf_init(&pids, a);
	for (size_t at = 0; pids.len < CL_PIDS_BYTES &&
			    map_next(sessions, &at, &key, &value);) {
		uint32_t pid;

		memcpy(&pid, key.p, sizeof pid);
		buf_be32(&pids, pid);
	}
	return buf_view(&pids);
}

/* Sorts the list, and returns its length without repetitions. */
static uint32_t
merge_by_oid(struct cl_relation_uses *all, uint32_t count)
{
	uint32_t n = count > 0;

	qsort(all, count, sizeof *all, order_u32);
	for (uint32_t i = 1; i < count; i++)
		if (all[i].oid == all[n - 1].oid)
			all[n - 1].uses |= all[i].uses;
		else
			all[n++] = all[i];
	return n;
}

/* ---- gates ---- */

struct extension {
	struct cl_relation_uses relation;
	uint32_t savepoint;
};

struct gw_gate {
	struct gw_worker *worker;
	struct arena *arena;
	struct cl_users_get letter;
	uint32_t witness;     /* as for send_letter */
	struct gw_gate *next; /* at a witness; it opens with this one */
	/* Its owner, from the end of the last user until the gate opens. */
	const struct gw_ops *owner;
	struct gw_renewal renewal;
	/* Of a lasting gate. */
	const struct gw_uses *session;
	struct extension *extensions;
	uint32_t n, cap;
	uint64_t idle_mark;
	unsigned idle_renewals;
};

/* An idle owner's client may be waiting for a read on another connection, so
 * its gate lets readers pass unless they are strict. */
static struct cl_users_get
lasting_letter(struct gw_gate *g, struct arena *a)
{
	struct cl_relation_uses *all =
	    NEW_N(a, struct cl_relation_uses, g->n + 1);
	uint64_t mark = gw_uses_idle_mark(g->session);
	struct cl_users_get m = g->letter;

	g->idle_renewals =
	    mark && mark == g->idle_mark ? g->idle_renewals + 1 : 0;
	g->idle_mark = mark;
	for (uint32_t i = 0; i < g->n; i++) {
		all[i] = g->extensions[i].relation;
		if (g->idle_renewals < IDLE_RENEWALS ||
		    mutate("idle_gate_closed"))
			continue;
		if (all[i].uses & GW_TO_READ_THEN_WRITE)
			all[i].uses |= GW_OWNER_IS_IDLE;
		all[i].uses &=
		    (uint16_t) ~(GW_TO_READ_THEN_WRITE | GW_TO_READ_LAZILY);
	}
	m.relations = all;
	m.n_relations = merge_by_oid(all, g->n);
	return m;
}

/* The owner of a drained gate may need a lock of a session that waits there.
 * That session has to end before the change, so it is admitted. */
static uint64_t
renew_gate(void *arg, struct arena *a)
{
	struct gw_gate *g = arg;
	struct gw_worker *w = g->worker;
	uint64_t next_us = world_mono_us(w->world) + CL_GATE_RENEW_US;
	struct gw_cycles cycles = {.pid = g->letter.pid};
	struct cl_users_get m;

	if (g->owner && g->owner->wait_type && !w->stopping)
		gw_cycles_resolve(w, a, &cycles);
	m = g->letter.step == GW_GATE_KEEP ? lasting_letter(g, a) : g->letter;
	m.admitted = cycles.stopped ? pids_of(a, cycles.stopped) : STR_NONE;
	(void)send_letter(
	    w, a, g->witness, &m, world_mono_us(w->world) + CL_GATE_RENEW_US);
	if (m.step == GW_GATE_OPEN)
		return GW_RENEW_END;
	return g->letter.step == GW_GATE_OPEN ? GW_RENEW_NOW : next_us;
}

static void
free_gate(void *arg)
{
	arena_free(((struct gw_gate *)arg)->arena);
}

/* The gate closes at the workers with the first letter that names it. */
static struct gw_gate *
new_gate(struct gw_worker *w, const struct cl_users_get *m, uint8_t step)
{
	static const struct gw_renewal_ops ops = {
	    "gate", FIBER_STACK_GATEWAY, renew_gate, free_gate};
	struct arena *a = arena_new(w->world->arena, "gate");
	struct gw_gate *g = NEW(a, struct gw_gate);

	*g = (struct gw_gate){.worker = w, .arena = a, .letter = *m};
	g->letter.gate = world_random_u64(w->world) | 1;
	g->letter.step = step;
	if (m->n_relations)
		g->letter.relations = arena_dup(
		    a, m->relations, m->n_relations * sizeof *m->relations);
	gw_renewal_init(&g->renewal, w->world, a, &ops, g);
	gw_renewal_start(&g->renewal, CL_GATE_RENEW_US);
	return g;
}

void
gw_gate_open(struct gw_gate **gate)
{
	for (struct gw_gate *g; (g = *gate);) {
		*gate = g->next;
		g->owner = NULL;
		g->letter.step = GW_GATE_OPEN;
		g->letter.n_relations = 0;
		g->letter.version = gw_catalog_version(g->worker->catalog);
		gw_renewal_wake(&g->renewal);
	}
}

/* For a letter that only spares users an error. */
static const struct cl_relay_sent *
send_briefly(const struct gw_user_wait *w, const struct cl_users_get *m)
{
	struct gw_stmt *s = w->stmt;
	const struct cl_relay_sent *sent =
	    send_letter(s->worker, w->arena, 0, m,
		u64_min(s->end_us,
		    world_mono_us(s->worker->world) +
			(w->answer_us ? w->answer_us : CL_CATALOG_LEASE_US)));

	gw_stmt_progress(s);
	return sent;
}

static unsigned
kept_intents(const struct gw_gate *g, uint32_t oid)
{
	unsigned intents = 0;

	for (uint32_t i = 0; g && i < g->n; i++)
		if (g->extensions[i].relation.oid == oid)
			intents |= g->extensions[i].relation.uses;
	return intents;
}

/* The statements of a migration often change one table, and need one letter. */
static bool
is_kept(const struct gw_gate *g, const struct gw_user_wait *w)
{
	for (uint32_t i = 0; i < w->n; i++)
		if (w->relations[i].uses &
		    ~kept_intents(g, w->relations[i].oid))
			return false;
	return !w->n || g->idle_renewals < IDLE_RENEWALS;
}

bool
gw_gate_keep(struct gw_gate **gate, struct gw_user_wait *w)
{
	struct gw_stmt *s = w->stmt;
	struct cl_users_get m = {.pid = cl_session_pid(s->ops->session)};
	const struct cl_relay_sent *sent;
	struct gw_gate *g = *gate;

	if (is_kept(g, w) || mutate("no_lasting_gate"))
		return false;
	w->n = merge_by_oid(w->relations, w->n);
	if (!g) {
		g = *gate = new_gate(s->worker, &m, GW_GATE_KEEP);
		g->owner = s->ops;
		g->session = s->view->uses;
	}
	for (uint32_t i = 0; i < w->n && g->n < CL_RELATIONS_MAX; i++) {
		g->extensions = arena_more(g->arena, g->extensions, g->n,
		    &g->cap, sizeof *g->extensions);
		g->extensions[g->n++] = (struct extension){
		    w->relations[i], gw_rowlocks_savepoint_now(s->locks)};
	}
	m = lasting_letter(g, w->arena);
	sent = send_briefly(w, &m);
	return sent && !sent->n_answers;
}

void
gw_gate_back(struct gw_gate *g, uint32_t savepoint)
{
	while (g && g->n && g->extensions[g->n - 1].savepoint >= savepoint) {
		g->n--;
		gw_renewal_wake(&g->renewal);
	}
}

struct map *
gw_gate_guarded(const struct gw_gate *g, struct arena *a)
{
	struct map *oids = map_new(a);

	for (uint32_t i = 0; g && i < g->n; i++)
		if (g->extensions[i].relation.uses & GW_TO_READ_THEN_WRITE)
			map_put(oids, MAP_KEY(&g->extensions[i].relation.oid),
			    oids);
	return oids;
}

bool
gw_gate_stops_blocks(const struct gw_gate *g, uint32_t oid)
{
	return (kept_intents(g, oid) & GW_TO_READ_DEFINITION) != 0;
}

uint32_t
gw_gate_each_redefined(const struct gw_gate *g, size_t *at)
{
	while (g && *at < g->n) {
		const struct cl_relation_uses *r =
		    &g->extensions[(*at)++].relation;

		if (r->uses & GW_TO_READ_DEFINITION)
			return r->oid;
	}
	return 0;
}

bool
gw_gate_covers(const struct gw_gate *g, const struct gw_user_wait *w)
{
	for (uint32_t i = 0; i < w->n; i++)
		if (w->relations[i].uses &
		    ~gw_uses_wanted(&g->letter, w->relations[i].oid))
			return false;
	return true;
}

/* ---- one wait, with or without a gate ---- */

struct waiting {
	struct gw_user_wait *what;
	struct gw_stmt *stmt;
	struct cl_users_get letter;
	uint64_t timeout_at_us, until_us;
	uint32_t witness;     /* as for send_letter */
	bool silent;          /* that witness has missed a letter */
	struct waiting *next; /* the same wait at a witness */
};

struct round {
	struct waiting *w;
	struct arena *arena;
	struct cl_users_get letter;
	uint64_t until_us;
	/* By pid, a struct cl_user. Without a gate, only the users of the first
	 * answer count; `present` is NULL until then. */
	struct map *present, *overtaken;
	struct cl_user *users; /* that remain */
	uint32_t n, cap;
	struct buf admitted;
	/* Its waits of CL_WAIT_USER, and those of CL_WAIT_CHANGE. */
	struct buf blockers[2];
	struct cl_lock_info shown[2];
	uint64_t begun_us, search_us;
	uint64_t cycle_us; /* since when the searches find one; or 0 */
};

static uint64_t
now_us(const struct waiting *w)
{
	return world_mono_us(w->stmt->worker->world);
}

static bool
is_among(const struct map *users, const struct cl_user *u)
{
	const struct cl_user *known = map_get(users, MAP_KEY(&u->pid));

	return known && known->since == u->since;
}

static void
put_user(struct round *r, struct map *users, const struct cl_user *u)
{
	map_put(users, MAP_KEY(&u->pid), arena_dup(r->arena, u, sizeof *u));
}

static bool
may_overtake(const struct round *r, const struct cl_user *u)
{
	const struct gw_user_wait *x = r->w->what;
	unsigned kept = (x->keeps_order ? GW_MAY_READ_AGAIN : 0) |
			(x->keeps_writers ? GW_HAS_CHANGED : 0);

	if (u->stake == GW_STAKE_TRANSACTION &&
	    gw_uses_wanted(&r->letter, u->oid) & kept)
		return false;
	return u->stake <= x->overtakes && !mutate("waiting_user_awaited");
}

/* Behind a gate, a cycle may run through this attempt's own locks, and so it
 * only ends the attempt. */
static enum cl_wait_kind
kind_of_wait(const struct round *r, const struct cl_user *u)
{
	return r->letter.gate || may_overtake(r, u) ? CL_WAIT_CHANGE
						    : CL_WAIT_USER;
}

static void
take_user(struct round *r, const struct cl_user *u)
{
	struct buf *shown =
	    &r->blockers[kind_of_wait(r, u) == CL_WAIT_CHANGE &&
			 gw_has_level(r->w->stmt, CL_FEATURE_WAIT_GRAPH)];

	if (is_among(r->overtaken, u) ||
	    (r->present && !is_among(r->present, u)))
		return;
	r->users = arena_more(r->arena, r->users, r->n, &r->cap, sizeof *u);
	r->users[r->n++] = *u;
	if (shown->len < BLOCKERS_BYTES)
		buf_be32(shown, r->w->witness ? 0 : u->pid);
	r->shown[0].id = r->shown[1].id = u->oid;
}

/* An answer that did not fit the relay's reply counts as one unknown user. */
static void
take_answers(struct round *r, struct arena *a, const struct cl_relay_sent *sent)
{
	r->n = 0;
	r->blockers[0].len = r->blockers[1].len = 0;
	for (uint32_t i = 0; i < sent->n_answers; i++) {
		const struct cl_users *in;
		void *msg;

		if (cl_msg_decode(
			a, CL_MSG_USERS, sent->answers[i].body, &msg)) {
			take_user(r, &(struct cl_user){0});
			continue;
		}
		in = msg;
		for (uint32_t k = 0; k < in->n_users; k++)
			take_user(r, &in->users[k]);
	}
	for (int i = 0; i < 2; i++)
		r->shown[i].blockers = buf_view(&r->blockers[i]);
	if (r->present || r->letter.gate)
		return;
	r->present = map_new(r->arena);
	for (uint32_t i = 0; i < r->n; i++)
		put_user(r, r->present, &r->users[i]);
}

/* Resolves the cycles through this wait. Returns whether it is a victim. */
static bool
resolve_cycles(struct round *r, struct arena *a)
{
	struct cl_wait *own = NEW_N(a, struct cl_wait, r->n + 1);
	struct gw_cycles c = {.pid = r->letter.pid, .own = own, .n_own = r->n};
	bool fails = false;

	for (uint32_t i = 0; i < r->n; i++)
		own[i] = (struct cl_wait){.waiter = c.pid,
		    .age = r->w->stmt->ops->age,
		    .kind = (uint8_t)kind_of_wait(r, &r->users[i]),
		    .blocker = r->users[i].pid};
	gw_cycles_resolve(r->w->stmt->worker, a, &c);
	for (uint32_t i = 0; i < r->n; i++) {
		const struct cl_user *u = &r->users[i];

		/* Its next transaction has to stop at the gate. */
		(void)map_del(c.stopped, MAP_KEY(&u->pid));
		if (c.resolutions[i] == CL_FAIL)
			fails = true;
		else if (c.resolutions[i] == CL_PASS && may_overtake(r, u))
			put_user(r, r->overtaken, u);
		else if (c.resolutions[i] == CL_PASS)
			r->until_us = 0;
	}
	if (r->letter.gate)
		buf_str(&r->admitted, pids_of(a, c.stopped));
	return fails;
}

static struct err *
search_graph(struct round *r, struct arena *a)
{
	bool fails = resolve_cycles(r, a);
	uint64_t now = now_us(r->w);

	r->search_us = now + u64_min(now - r->begun_us, SEARCH_MAX_US);
	if (!fails)
		r->cycle_us = 0;
	else if (!r->cycle_us)
		r->cycle_us = now;
	else if (now >= r->cycle_us + CYCLE_US)
		return err_hint(gw_deadlock_error(r->w->what->arena),
		    "A user of the changed table waits for this transaction. "
		    "Begin the transaction with LOCK TABLE, without NOWAIT.");
	return NULL;
}

/* Asks the workers, and sets *drained if no user remains. */
static struct err *
ask_workers(struct round *r, struct arena *a, bool *drained)
{
	struct waiting *w = r->w;
	struct gw_stmt *s = w->stmt;
	const struct cl_relay_sent *sent;

	gw_stmt_progress(s);
	TRY(gw_stmt_check(s, w->what->arena));
	r->letter.admitted = buf_view(&r->admitted);
	r->letter.overtaken = pids_of(a, r->overtaken);
	/* A silent worker delays the answer. That counts as a lock wait only
	 * after a time in which every other worker answers. */
	sent = send_letter(s->worker, a, w->witness, &r->letter,
	    u64_min(u64_min(s->end_us, s->deadline_us + CL_RELAY_SILENT_US),
		u64_min(
		    w->until_us, u64_min(w->timeout_at_us, WORLD_FOREVER / 2) +
				     CL_CATALOG_LEASE_US)));
	r->admitted.len = 0;
	if (sent)
		take_answers(r, a, sent);
	w->silent = w->witness && !sent;
	*drained = sent ? !r->n : w->silent;
	if (!*drained && now_us(w) >= w->timeout_at_us)
		return gw_lock_timeout_error(w->what->arena);
	if (!sent && !w->silent && now_us(w) < w->until_us)
		return gw_relay_unreached(s, w->what->arena);
	gw_stmt_progress(s);
	return NULL;
}

/* A worker cannot wait while it handles a letter, so the sender polls. */
static struct err *
poll_users(struct round *r, bool *drained)
{
	const struct waiting *w = r->w;
	struct arena *a = arena_new(r->arena, "letter");

	for (;; arena_reset(a)) {
		uint64_t now, pause;

		TRY(ask_workers(r, a, drained));
		now = now_us(w);
		if (*drained || now >= r->until_us)
			return NULL;
		if (now >= r->search_us && !w->witness) {
			TRY(search_graph(r, a));
			continue;
		}
		pause =
		    u64_min(POLL_MIN_US + (now - r->begun_us) / 8, POLL_MAX_US);
		(void)fiber_sleep(w->stmt->worker->world,
		    u64_min(
			u64_min(now + pause, r->until_us), w->timeout_at_us));
	}
}

static struct err *
run_round(struct waiting *w, const struct cl_users_get *letter,
    uint64_t until_us, bool *drained)
{
	struct arena *a = arena_new(w->what->arena, "users");
	struct gw_lock_wait logged = {.kind = "relation",
	    .table = letter->relations->oid,
	    .since_level_11 = true};
	struct round r = {.w = w,
	    .arena = a,
	    .letter = *letter,
	    .until_us = u64_min(until_us, w->until_us),
	    .overtaken = map_new(a),
	    .shown = {{.mode = GW_USER_WAIT_MODE},
		{.mode = GW_CHANGE_WAIT_MODE}},
	    .begun_us = now_us(w),
	    .search_us = now_us(w) + SEARCH_MIN_US};
	struct err *e;

	*drained = false;
	buf_init(&r.admitted, a);
	buf_init(&r.blockers[0], a);
	buf_init(&r.blockers[1], a);
	gw_lock_wait_begin(&logged, w->stmt);
	if (w->stmt->view)
		gw_uses_show_waits(w->stmt->view->uses, r.shown, 2);
	e = poll_users(&r, drained);
	if (w->stmt->view)
		gw_uses_show_waits(w->stmt->view->uses, NULL, 0);
	gw_lock_wait_end(&logged, *drained);
	arena_free(a);
	return gw_lock_wait_explain(&logged, e);
}

/* ---- all attempts ---- */

static void
add_uses(struct gw_user_wait *w, uint32_t oid, unsigned uses)
{
	if (!uses || cl_id_is_temp(oid))
		return;
	w->relations = arena_more(
	    w->arena, w->relations, w->n, &w->cap, sizeof *w->relations);
	w->relations[w->n++] = (struct cl_relation_uses){oid, (uint16_t)uses};
}

void
gw_users_add(struct gw_user_wait *w, uint32_t oid, enum gw_rule rule,
    enum gw_party party)
{
	add_uses(w, oid, gw_rule_bits(rule, party, gw_level(w->stmt->worker)));
}

void
gw_users_add_type(struct gw_user_wait *w, uint32_t id)
{
	add_uses(w, id, GW_STORES_TYPE);
}

void
gw_users_pass_snapshots(struct gw_user_wait *w)
{
	for (uint32_t i = 0; i < w->n; i++)
		w->relations[i].uses &= (uint16_t)~GW_IN_SNAPSHOT;
}

static struct err *
begin_waiting(struct waiting *w, struct gw_user_wait *what)
{
	struct cl_relation_uses *all = what->relations;
	uint32_t n = merge_by_oid(all, what->n);

	ASSERT(what->n && gw_has_level(what->stmt, CL_FEATURE_TABLE_USERS));
	what->n = n;
	*w = (struct waiting){.what = what,
	    .stmt = what->stmt,
	    .letter = {.pid = cl_session_pid(what->stmt->ops->session),
		.relations = all,
		.n_relations = n,
		.searches = what->counts_searches},
	    .timeout_at_us = gw_lock_timeout_at(what->stmt),
	    .until_us = what->until_us ? what->until_us : WORLD_FOREVER};
	if (n <= CL_RELATIONS_MAX)
		return NULL;
	return err_hint(ERR(what->arena, ERRCODE_OUT_OF_MEMORY,
			    "the transaction changes too many relations"),
	    "Split it into several transactions.");
}

bool
gw_users_any(struct gw_user_wait *what)
{
	const struct cl_relay_sent *sent;
	struct waiting w;

	if (!what->n || begin_waiting(&w, what))
		return false;
	sent = send_briefly(what, &w.letter);
	return sent && sent->n_answers;
}

static bool
has_witness(const struct gw_worker *w)
{
	const struct cl_catalog *c = gw_catalog_now(w->catalog);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		if (o->u.member.witness)
			return true;
	return false;
}

/* A worker that has left the roster has taken its records with it. The poll
 * that brings the letter shows any earlier change of the roster, and a later
 * departure leaves an answer missing. A witness has a roster of its own. */
bool
gw_users_none_since(struct gw_user_wait *what, const struct gw_snapshot *block)
{
	const struct gw_relay *relay = what->stmt->worker->relay;
	const struct cl_relay_sent *sent;
	struct waiting w;

	if (!what->n || !relay || !block || !block->roster ||
	    !block->kept.stamp || has_witness(what->stmt->worker) ||
	    !gw_has_level(what->stmt, CL_FEATURE_LOCK_RULES) ||
	    begin_waiting(&w, what))
		return false;
	w.letter.since = block->kept.stamp;
	sent = send_briefly(what, &w.letter);
	if (!sent || ((gw_relay_roster_number(relay) != block->roster ||
			  sent->n_answers != gw_relay_roster_size(relay)) &&
			 !mutate("departed_readers_forgotten")))
		return false;
	for (uint32_t i = 0; i < sent->n_answers; i++) {
		void *in;

		if (cl_msg_decode(what->arena, CL_MSG_USERS,
			sent->answers[i].body, &in) ||
		    ((const struct cl_users *)in)->n_users)
			return false;
	}
	return true;
}

struct err *
gw_users_ask_all(struct gw_user_wait *what, bool *any)
{
	struct gw_stmt *s = what->stmt;
	const struct cl_relay_sent *sent;
	struct waiting w;

	TRY(begin_waiting(&w, what));
	gw_stmt_progress(s);
	sent = send_letter(s->worker, what->arena, 0, &w.letter,
	    u64_min(s->end_us, s->deadline_us + CL_RELAY_SILENT_US));
	if (!sent)
		return gw_relay_unreached(s, what->arena);
	gw_stmt_progress(s);
	*any = sent->n_answers > 0;
	return NULL;
}

struct err *
gw_users_await(struct gw_user_wait *what)
{
	struct waiting w;
	bool drained;

	if (!what->n)
		return NULL;
	TRY(begin_waiting(&w, what));
	return run_round(&w, &w.letter, WORLD_FOREVER, &drained);
}

/* A witness has only readers, which wait for no lock. Its pids are its own. */
static void
add_witnesses(struct waiting *w)
{
	const struct cl_catalog *c = gw_catalog_now(w->stmt->worker->catalog);
	const struct cl_object *o;
	bool harms = false;

	for (uint32_t i = 0; i < w->letter.n_relations; i++)
		harms |=
		    (w->letter.relations[i].uses &
			(GW_HAS_READ | GW_IS_READING | GW_IN_SNAPSHOT)) != 0;
	for (size_t at = 0; harms && (o = cl_each(c, CL_MEMBER, &at));)
		if (o->u.member.witness) {
			w->next = arena_dup(w->what->arena, w, sizeof *w);
			w->next->witness = o->id;
			w->next->letter.pid = 0;
		}
}

static struct err *
await_present(struct waiting *w, bool *drained)
{
	for (*drained = true; w && *drained; w = w->next)
		if (!w->silent)
			TRY(run_round(w, &w->letter, WORLD_FOREVER, drained));
	return NULL;
}

/* Adds a gate to the list *gates. */
static struct err *
close_gate(
    struct waiting *w, uint64_t pause_us, struct gw_gate **gates, bool *drained)
{
	struct gw_gate *g =
	    new_gate(w->stmt->worker, &w->letter, GW_GATE_CLOSE);

	g->witness = w->witness;
	g->next = *gates;
	*gates = g;
	return run_round(w, &g->letter, now_us(w) + pause_us, drained);
}

static bool
is_spared(const struct gw_user_wait *x, uint32_t i)
{
	return x->spared && x->spared[i];
}

static enum cl_table_mode
mode_of(const struct gw_user_wait *x, uint32_t i)
{
	return is_spared(x, i) ? x->spared_mode : x->mode;
}

/* Sets the barriers behind a drained gate, or else opens it. */
static struct err *
end_attempt(struct waiting *w, struct err *e, bool drained, uint64_t pause_us,
    struct gw_gate **out, uint32_t *busy)
{
	const struct gw_user_wait *x = w->what;

	for (uint32_t i = 0; !e && drained && i < x->n_tables; i++) {
		if (is_spared(x, i))
			continue;
		e = gw_table_try_barriers(
		    w->stmt, x->arena, x->tables[i], pause_us, &drained);
		*busy = drained ? 0 : x->tables[i]->id;
	}
	if (e || !drained)
		gw_gate_open(out);
	else
		(*out)->owner = w->stmt->ops;
	return e;
}

/* Closes a gate for about `pause_us`, and leaves it closed if all users end in
 * that time. *busy is a table in which the nodes still have row locks, such as
 * those of a gateway that has left the roster; or 0. */
static struct err *
try_pause(
    struct waiting *w, uint64_t pause_us, struct gw_gate **out, uint32_t *busy)
{
	const struct gw_user_wait *x = w->what;
	bool drained = true;
	struct err *e = NULL;

	for (uint32_t i = 0; i < x->n_tables; i++)
		TRY(gw_table_lock_at_manager(
		    w->stmt, x->arena, x->tables[i], mode_of(x, i)));
	/* A witness may be far away, so writers pause only after it. */
	for (struct waiting *at = w->next; at && !e && drained; at = at->next)
		if (!at->silent)
			e = close_gate(at, pause_us, out, &drained);
	if (!e && drained)
		e = close_gate(w, pause_us, out, &drained);
	return end_attempt(w, e, drained, pause_us, out, busy);
}

/* Most changes meet no user. So the first attempt does not look for any before
 * it closes the gate, and gives up where the others would wait. */
static struct err *
try_at_once(struct waiting w, struct gw_gate **out, uint32_t *busy)
{
	const struct gw_user_wait *x = w.what;
	bool drained = true;
	struct err *e;

	for (uint32_t i = 0; i < x->n_tables; i++) {
		TRY(gw_table_try_at_manager(
		    w.stmt, x->arena, x->tables[i], mode_of(x, i), &drained));
		if (!drained)
			return NULL;
	}
	w.until_us = u64_min(w.until_us, now_us(&w) + AT_ONCE_US);
	e = close_gate(&w, 0, out, &drained);
	return end_attempt(&w, e, drained, PAUSE_US, out, busy);
}

/* Between two attempts the change has no lock and no gate, so a long
 * transaction delays only the change. The pause grows, or transactions that
 * always overlap would starve it. */
struct err *
gw_users_exclude(struct gw_user_wait *what, struct gw_gate **out)
{
	struct gw_rowlocks *locks = what->n_tables ? what->stmt->locks : NULL;
	struct waiting w;
	uint64_t pause_us;

	*out = NULL;
	if (!what->n)
		return NULL;
	TRY(begin_waiting(&w, what));
	add_witnesses(&w);
	pause_us = w.next || w.stmt->worker->conf->no_shortcuts ? PAUSE_US : 0;
	while (now_us(&w) < w.until_us) {
		uint32_t before = locks ? gw_rowlocks_savepoint(locks) : 0;
		uint32_t busy = 0;
		bool drained = false;

		TRY(pause_us ? await_present(&w, &drained)
			     : try_at_once(w, out, &busy));
		if (drained)
			TRY(try_pause(&w, pause_us, out, &busy));
		if (*out)
			break;
		if (locks)
			gw_rowlocks_back(locks, before);
		if (busy)
			TRY(gw_table_await_writers(
			    w.stmt, what->arena, busy, WORLD_FOREVER / 2));
		if (!pause_us)
			pause_us = PAUSE_US;
		else if (!mutate("pause_never_grows"))
			pause_us = u64_min(2 * pause_us, WORLD_FOREVER / 4);
	}
	return NULL;
}
