#include "gateway/lock/uses.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/leases.h"
#include "cluster/oid.h"
#include "gateway/lock/objlocks.h"
#include "gateway/lock/overtaken.h"
#include "gateway/lock/partner_uses.h"
#include "gateway/lock/tablelock.h"
#include "gateway/lock/uses_int.h"
#include "gateway/worker/lock_wait.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"
#include "sql/bind/compatibility.h"

#define FEW_USES 16u
/* How often a waiting session looks for the end of a gate's lease. */
#define RECHECK_US 100000u
/* By then the nodes have decided a commit whose outcome was unknown. */
#define DOUBT_US 60000000u

struct gate {
	struct list link;
	struct arena *arena;
	/* With GW_GATE_OPEN, the gate only waits for the catalog version. */
	struct cl_users_get letter;
	uint64_t expires_us;
	bool lasting;
};

static struct gw_worker_uses *
uses_of_worker(struct gw_worker *w)
{
	if (!w->uses) {
		w->uses = NEW(w->world->arena, struct gw_worker_uses);
		list_init(&w->uses->sessions);
		list_init(&w->uses->gates);
		cond_init(&w->uses->changed, w->world);
	}
	return w->uses;
}

struct gw_uses *
gw_uses_open(struct gw_worker *w, struct arena *a, struct gw_ops *ops,
    const struct gw_uses_ops *session, void *arg)
{
	struct gw_uses *u = NEW(a, struct gw_uses);

	*u = (struct gw_uses){.worker = w,
	    .arena = a,
	    .ops = ops,
	    .session = session,
	    .arg = arg,
	    .statement = 1,
	    .transaction = 1};
	list_push(&uses_of_worker(w)->sessions, &u->link);
	return u;
}

void
gw_uses_close(struct gw_uses *u)
{
	gw_overtaken_forget(u);
	list_del(&u->link);
}

/* ---- noting uses ---- */

static void
index_uses(struct gw_uses *u)
{
	if (!u->index) {
		u->index_arena = arena_new(u->arena, "uses");
		u->index = map_new(u->index_arena);
	}
	for (uintptr_t i = map_count(u->index); i < u->n; i++)
		map_put(u->index, MAP_KEY(&u->items[i].oid), (void *)(i + 1));
}

struct use *
gw_use_of(struct gw_uses *u, uint32_t oid)
{
	uintptr_t at =
	    u->index ? (uintptr_t)map_get(u->index, MAP_KEY(&oid)) : u->n;

	while (at && u->items[at - 1].oid != oid)
		at--;
	if (at)
		return &u->items[at - 1];
	u->items =
	    arena_more(u->arena, u->items, u->n, &u->cap, sizeof *u->items);
	u->items[u->n++] = (struct use){.oid = oid};
	if (u->n > FEW_USES)
		index_uses(u);
	return &u->items[u->n - 1];
}

struct access *
gw_use_note(const struct gw_uses *u, struct access *x)
{
	if (!x->first_portal) {
		x->first_portal = u->portal ? u->portal : UINT64_MAX;
		x->first_statement = u->statement;
		x->savepoint = u->savepoint;
	}
	return x;
}

static bool
is_unused(const struct use *x)
{
	return !x->read.first_portal && !x->write.first_portal &&
	       !x->lock.first_portal;
}

/* Returns the other session that has a lasting gate against the intent, or 0.
 */
static uint32_t
owner_of_gate(const struct gw_uses *u, uint32_t oid, unsigned to)
{
	LIST_FOREACH(at, &u->worker->uses->gates)
	{
		const struct gate *g = LIST_ENTRY(at, struct gate, link);

		if (g->lasting && g->letter.pid != pid_of(u) &&
		    gw_uses_wanted(&g->letter, oid) & to)
			return g->letter.pid;
	}
	return 0;
}

/* Precedes the note of a read. */
static void
note_passed_gate(struct gw_uses *u, const struct use *x)
{
	uint32_t owner = owner_of_gate(u, x->oid,
	    GW_TO_READ_DEFINITION | GW_TO_READ_LAZILY_STRICTLY |
		GW_TO_OPEN_CURSOR);

	if (owner && is_unused(x))
		u->passed_owner = owner;
}

void
gw_uses_enter(struct gw_uses *u, uint64_t portal, bool in_snapshot, unsigned to)
{
	u->intent = to;
	u->portal = portal;
	u->in_snapshot = in_snapshot;
}

bool
gw_uses_add(struct gw_uses *u, uint32_t oid, unsigned to)
{
	struct use *use = gw_use_of(u, oid);
	struct access *x = to & GW_TO_WRITE ? &use->write : &use->read;
	bool added = x->last_statement != u->statement;

	if (!(to & GW_TO_WRITE))
		note_passed_gate(u, use);
	gw_use_note(u, x)->last_statement = u->statement;
	use->read_in_block |= (to & GW_TO_READ_IN_BLOCK) != 0;
	if (to & GW_TO_WRITE && !(to & GW_TO_LOCK_ROWS))
		gw_use_note(u, &use->change)->last_statement = u->statement;
	if (!(to & GW_TO_ONLY_INSERT))
		use->needed_statement = u->statement;
	if (to & GW_TO_LOAD)
		use->load_statement = u->statement;
	use->may_write_later |= (to & GW_TO_READ_THEN_WRITE) != 0;
	return added;
}

void
gw_uses_lock(struct gw_uses *u, uint32_t oid)
{
	(void)gw_use_note(u, &gw_use_of(u, oid)->lock);
}

static void
note_search(const struct gw_stmt *s, const struct cl_table *t, struct use *x)
{
	enum cl_table_mode mode = gw_statement_mode(s, t);

	if (mode >= CL_ROW_SHARE_MODE)
		(void)gw_use_note(s->view->uses, &x->search);
	if (mode == CL_ROW_EXCLUSIVE)
		(void)gw_use_note(s->view->uses, &x->search_to_change);
}

void
gw_uses_search(const struct gw_stmt *s, const struct cl_table *t, bool changes)
{
	struct gw_uses *u = s->view ? s->view->uses : NULL;
	struct use *x;

	if (!u || cl_id_is_temp(t->id))
		return;
	x = gw_use_of(u, cl_table_oid(t));
	(void)gw_use_note(u, &x->search);
	if (changes)
		(void)gw_use_note(u, &x->search_to_change);
}

static void
reach_table(const struct gw_stmt *s, const struct cl_table *t, unsigned to)
{
	bool writes = to & GW_TO_WRITE;

	if (t->index)
		t = cl_catalog_table(s->catalog, t->index->table);
	if (t && s->view && s->view->uses && !cl_id_is_temp(t->id) &&
	    (writes || t->partitioning.parent || t->n_parents)) {
		struct use *x = gw_use_of(s->view->uses, cl_table_oid(t));

		if (!writes)
			note_passed_gate(s->view->uses, x);
		(void)gw_use_note(s->view->uses, writes ? &x->write : &x->read);
		x->has_rows |= writes;
		x->may_write_later |=
		    (s->view->uses->intent & GW_TO_READ_THEN_WRITE) != 0;
		if (!writes)
			note_search(s, t, x);
		if (to != GW_TO_WRITE)
			return;
		(void)gw_use_note(s->view->uses, &x->change);
		x->without_key |= !s->alone && !cl_table_has_key(t) &&
				  !t->partitioning.strategy;
	}
}

void
gw_uses_lock_rows(const struct gw_stmt *s, const struct cl_table *t)
{
	reach_table(s, t, GW_TO_WRITE | GW_TO_LOCK_ROWS);
}

void
gw_uses_write_below(const struct gw_stmt *s, const struct cl_table *t)
{
	reach_table(s, t, GW_TO_WRITE);
}

bool
gw_uses_is_strict(const struct gw_stmt *s)
{
	const struct gw_uses *u = s->view ? s->view->uses : NULL;

	return u && u->session->is_strict(u->arg);
}

void
gw_uses_withdraw(struct gw_uses *u)
{
	for (uint32_t i = 0; i < u->n; i++) {
		struct use *x = &u->items[i];

		if (x->read.first_statement == u->statement)
			x->read.first_portal = 0;
		if (x->write.first_statement == u->statement)
			x->write.first_portal = 0;
		if (x->change.first_statement == u->statement)
			x->change.first_portal = 0;
		if (x->removal.first_statement == u->statement)
			x->removal.first_portal = 0;
		if (x->through.first_statement == u->statement)
			x->through.first_portal = 0;
		if (x->kept.first_statement == u->statement)
			x->kept.first_portal = 0;
		x->read.last_statement = x->write.last_statement = 0;
		x->change.last_statement = x->load_statement = 0;
		x->overtaken |= !x->read.first_portal && !x->write.first_portal;
	}
}

void
gw_uses_end_statement(struct gw_uses *u)
{
	u->statement++;
	u->portal = u->admitted_at = 0;
	u->intent = u->gated = 0;
	u->passes_lasting = false;
}

void
gw_uses_end_transaction(struct gw_uses *u)
{
	for (uint32_t i = 0; u->in_snapshot && i < u->n; i++) {
		cl_stamp *ended =
		    &u->worker->uses->ended[u->items[i].oid % ENDED_SLOTS];

		if (*ended < u->ops->seen)
			*ended = u->ops->seen;
	}
	gw_uses_discard(u);
}

void
gw_uses_discard(struct gw_uses *u)
{
	if (u->index)
		arena_free(u->index_arena);
	gw_overtaken_forget(u);
	u->index = NULL;
	u->n = u->savepoint = 0;
	u->timed_out = false;
	u->passed_owner = 0;
	gw_uses_end_statement(u);
	u->transaction = u->statement;
}

void
gw_uses_doubt_commit(struct gw_uses *u)
{
	if (u->in_snapshot)
		u->worker->uses->doubt_until_us =
		    world_mono_us(u->worker->world) + DOUBT_US;
}

void
gw_uses_savepoint(struct gw_uses *u, uint32_t savepoint)
{
	u->savepoint = savepoint;
}

void
gw_uses_back(struct gw_uses *u, uint32_t savepoint)
{
	for (uint32_t i = 0; i < u->n; i++) {
		struct use *x = &u->items[i];

		if (x->read.savepoint >= savepoint)
			x->read = (struct access){0};
		if (x->write.savepoint >= savepoint)
			x->write = (struct access){0};
		if (x->change.savepoint >= savepoint)
			x->change = (struct access){0};
		if (x->removal.savepoint >= savepoint)
			x->removal = (struct access){0};
		if (x->through.savepoint >= savepoint)
			x->through = (struct access){0};
		if (x->kept.savepoint >= savepoint)
			x->kept = (struct access){0};
		if (x->lock.savepoint >= savepoint)
			x->lock = (struct access){0};
		if (x->search.savepoint >= savepoint)
			x->search = (struct access){0};
		if (x->search_to_change.savepoint >= savepoint)
			x->search_to_change = (struct access){0};
	}
}

bool
gw_uses_overtaken(const struct gw_stmt *s, uint32_t oid)
{
	return s->view && s->view->uses &&
	       gw_use_of(s->view->uses, oid)->overtaken;
}

bool
gw_uses_earlier(const struct gw_stmt *s, uint32_t oid)
{
	struct gw_uses *u = s->view ? s->view->uses : NULL;
	const struct use *x = u ? gw_use_of(u, oid) : NULL;

	return x && (gw_use_is_earlier(u, &x->read) ||
			gw_use_is_earlier(u, &x->write));
}

static bool
needs_unread(const struct gw_uses *u)
{
	return u->in_snapshot && u->session->needs_unread(u->arg);
}

bool
gw_uses_needs_unread(const struct gw_stmt *s)
{
	const struct gw_uses *u = s->view ? s->view->uses : NULL;

	return !u || u->session->needs_unread(u->arg);
}

uint64_t
gw_uses_idle_mark(const struct gw_uses *u)
{
	return u->portal ? 0 : u->statement;
}

/* ---- finding users ---- */

/* Returns the uses that outlast the running statement. */
static unsigned
lasting_uses(const struct gw_uses *u, const struct use *x)
{
	unsigned uses = x->read.first_portal ? GW_HAS_READ : 0;

	/* A rename also waits for the writers that have not named the table. */
	if (x->through.first_portal && !x->write.first_portal)
		uses |= GW_HAS_READ;
	if (x->read_in_block && !x->lock.first_portal && !is_unused(x))
		uses |= GW_MAY_READ_AGAIN;
	if (x->change.first_portal && !mutate("write_counts_as_lock"))
		uses |= GW_HAS_CHANGED;
	if (x->write.first_portal)
		uses |=
		    GW_HAS_WRITTEN | (x->without_key ? GW_WRITES_UNLOCKED : 0);
	else if (gw_use_is_earlier(u, &x->read) && !x->lock.first_portal)
		uses |= GW_HAS_ONLY_READ;
	/* A locking clause has found no row, or its cursor has fetched none. */
	if (uses & GW_MAY_READ_AGAIN && gw_use_is_earlier(u, &x->write) &&
	    !x->has_rows)
		uses |= GW_HAS_ONLY_READ;
	if (!uses || !u->in_snapshot)
		return uses;
	return uses | GW_IN_SNAPSHOT |
	       (needs_unread(u) ? GW_TAKES_ROWS_BELOW : 0);
}

/* Whether the letter passes the transactions that only lock rows. */
static bool
spares_locks(unsigned wanted)
{
	return wanted & GW_HAS_CHANGED && !(wanted & GW_HAS_WRITTEN);
}

static bool
needs_partner(const struct gw_uses *u, const struct use *x,
    const struct cl_users_get *m, unsigned wanted)
{
	if (x->kept.first_portal &&
	    gw_letter_replaces_parent(u->worker, m, x->oid))
		return true;
	return wanted & GW_NEEDS_PARTNER &&
	       gw_level(u->worker) >= CL_FEATURE_KEY_HOLDS &&
	       ((x->write.first_portal && needs_unread(u)) ||
		   (x->removal.first_portal &&
		       gw_letter_replaces_child(u->worker, m, x->oid) &&
		       !mutate("key_removal_unawaited")));
}

/* Whether the table is the running statement's target, and no other input. */
static bool
routes_into(const struct gw_uses *u, const struct use *x)
{
	return x->change.last_statement == u->statement &&
	       x->read.last_statement != u->statement &&
	       u->session->routes_rows(u->arg);
}

/* A statement that could reach the changed table only through a foreign key, or
 * as a partition of its target, is passed if it can restart there. */
static bool
passes_writer(const struct gw_uses *u, const struct use *x,
    const struct cl_users_get *m, unsigned wanted)
{
	return !(wanted & (GW_HAS_WRITTEN | GW_HAS_CHANGED)) &&
	       !(x->removal.first_portal &&
		   x->removal.first_statement == u->statement) &&
	       (x->change.last_statement != u->statement ||
		   u->session->stays_restartable(u->arg)) &&
	       gw_letter_spares_partner(
		   u->worker, m, x->oid, needs_unread(u), routes_into(u, x));
}

static bool
has_searched(const struct gw_uses *u, const struct use *x, unsigned wanted)
{
	const struct access *search =
	    spares_locks(wanted) ? &x->search_to_change : &x->search;

	return wanted & (GW_HAS_WRITTEN | GW_HAS_CHANGED) &&
	       search->first_portal && search->first_statement != u->statement;
}

/* Returns whether the letter waits for the running statement. */
static bool
is_running_user(const struct gw_uses *u, const struct use *x,
    const struct cl_users_get *m, unsigned wanted)
{
	const struct access *write =
	    spares_locks(wanted) ? &x->change : &x->write;

	if (x->read.last_statement != u->statement &&
	    x->write.last_statement != u->statement)
		return false;
	return wanted & GW_IS_READING ||
	       (wanted & GW_IS_WRITING &&
		   write->last_statement == u->statement &&
		   !passes_writer(u, x, m, wanted) &&
		   !u->session->has_pruned(u->arg, x->oid, m)) ||
	       (wanted & GW_WRITES_UNLOCKED &&
		   x->load_statement == u->statement) ||
	       (wanted & GW_MAY_REACH &&
		   !(routes_into(u, x) && passes_writer(u, x, m, wanted)) &&
		   !u->session->has_pruned(u->arg, x->oid, m));
}

static bool
loses_rows(const struct gw_uses *u, const struct use *x, unsigned wanted)
{
	return wanted & GW_TAKES_ROWS && gw_use_is_earlier(u, &x->read);
}

/* Whether a statement runs that needs none of the rows that the change takes.
 */
static bool
runs_without_lost_rows(const struct gw_uses *u, const struct cl_users_get *m)
{
	for (uint32_t i = 0; i < u->n; i++)
		if (u->items[i].needed_statement == u->statement &&
		    gw_uses_wanted(m, u->items[i].oid) &
			(GW_TAKES_ROWS | GW_TAKES_ROWS_BELOW))
			return false;
	return u->portal && !mutate("idle_passer_awaited");
}

/* A reader that lasting gates do not stop has no stake in its rows. A stream of
 * such readers would otherwise fail every attempt of the change. One that has
 * passed an idle owner has none while its statement can do without them. One
 * that has passed the sender is in no cycle that PostgreSQL would have. */
static enum gw_stake
stake_of(const struct gw_uses *u, const struct use *x,
    const struct cl_users_get *m, bool cursor)
{
	unsigned wanted = gw_uses_wanted(m, x->oid);
	bool misses_rows = loses_rows(u, x, wanted) &&
			   !(x->passed_idle && runs_without_lost_rows(u, m));
	const unsigned writers = GW_HAS_WRITTEN | GW_IS_WRITING;
	bool has_written =
	    gw_use_is_earlier(u, spares_locks(wanted) ? &x->change : &x->write);

	if (wanted & writers && (x->load_statement == u->statement ||
				    (x->without_key && has_written)))
		return GW_STAKE_FAILURE;
	if (wanted & GW_TAKES_ROWS && has_written &&
	    x->write.first_statement != u->statement)
		return GW_STAKE_FAILURE;
	if (x->read.first_portal && x->may_write_later && !u->timed_out &&
	    !u->in_snapshot &&
	    (misses_rows || (cursor && wanted & GW_BREAKS_CURSORS)) &&
	    !mutate("losing_reader_overtaken"))
		return GW_STAKE_FAILURE;
	if (u->passed_owner == m->pid && m->pid)
		return GW_STAKE_STATEMENT;
	return cursor || has_written || gw_use_is_earlier(u, &x->through) ||
		       gw_use_is_earlier(u, &x->kept) ||
		       (wanted & ~(writers | GW_HAS_CHANGED) &&
			   gw_use_is_earlier(u, &x->read))
		   ? GW_STAKE_TRANSACTION
		   : GW_STAKE_STATEMENT;
}

/* Outside a block, a statement buffers all its rows before it waits for one.
 * The nodes refuse them if a change passes, and the statement restarts. */
static bool
has_only_buffered(const struct gw_uses *u, const struct use *x)
{
	return u->ops->waits_alone && x->change.first_portal &&
	       !x->write.last_statement && !x->read.last_statement &&
	       u->session->routes_rows(u->arg);
}

/* Returns whether the letter's sender has to wait for the session. */
static bool
is_user(
    const struct gw_uses *u, const struct cl_users_get *m, struct cl_user *out)
{
	*out = (struct cl_user){.pid = pid_of(u), .since = u->statement};
	if (m->gate && u->admitted_at == m->gate && m->n_relations)
		out->oid = m->relations->oid;
	for (uint32_t i = 0; i < m->n_relations; i++)
		if (m->relations[i].uses & GW_STORES_TYPE &&
		    u->session->stores_type(u->arg, m->relations[i].oid))
			out->oid = m->relations[i].oid;
	for (uint32_t i = 0; i < u->n; i++) {
		const struct use *x = &u->items[i];
		unsigned wanted = gw_uses_wanted(m, x->oid);
		bool cursor = wanted & (GW_IS_READING | GW_MAY_REACH) &&
			      u->session->has_cursor(u->arg, x->oid,
				  wanted & GW_IS_READING ? NULL : m);
		enum gw_stake stake;

		if (!out->oid &&
		    (is_running_user(u, x, m, wanted) ||
			(m->searches && has_searched(u, x, wanted))))
			out->oid = x->oid;
		if ((!cursor && !(wanted & lasting_uses(u, x)) &&
			!needs_partner(u, x, m, wanted)) ||
		    has_only_buffered(u, x))
			continue;
		out->since = u->transaction;
		stake = stake_of(u, x, m, cursor);
		if (stake >= out->stake) {
			out->oid = x->oid;
			out->stake = (uint8_t)stake;
		}
	}
	return out->oid != 0;
}

/* ---- gates ---- */

static void
remove_open_gates(struct gw_worker *w)
{
	LIST_FOREACH_SAFE(at, &w->uses->gates)
	{
		struct gate *g = LIST_ENTRY(at, struct gate, link);

		if (world_mono_us(w->world) < g->expires_us &&
		    (g->letter.step != GW_GATE_OPEN ||
			gw_catalog_version(w->catalog) < g->letter.version))
			continue;
		list_del(&g->link);
		arena_free(g->arena);
	}
}

static struct gate *
find_gate(struct gw_worker *w, uint64_t id)
{
	LIST_FOREACH(at, &w->uses->gates)
	{
		struct gate *g = LIST_ENTRY(at, struct gate, link);

		if (g->letter.gate == id)
			return g;
	}
	return NULL;
}

/* The relay limits the number of letters, and the lease a gate's life. */
static void
move_gate(struct gw_worker *w, const struct cl_users_get *m)
{
	struct gate *g = find_gate(w, m->gate);

	if (g && g->letter.step == GW_GATE_KEEP && m->step == GW_GATE_KEEP) {
		list_del(&g->link);
		arena_free(g->arena);
		g = NULL;
	}
	if (!g && m->gate && m->n_relations) {
		struct arena *a = arena_new(w->world->arena, "gate");

		g = NEW(a, struct gate);
		g->arena = a;
		g->lasting = m->step == GW_GATE_KEEP;
		g->letter = (struct cl_users_get){.gate = m->gate,
		    .pid = m->pid,
		    .relations = arena_dup(
			a, m->relations, m->n_relations * sizeof *m->relations),
		    .n_relations = m->n_relations};
		list_push(&w->uses->gates, &g->link);
	}
	if (!g || g->letter.step == GW_GATE_OPEN)
		return;
	g->letter.step = m->step;
	g->letter.version = m->version;
	g->expires_us = mutate("gate_lease_endless")
			    ? WORLD_FOREVER
			    : world_mono_us(w->world) + CL_GATE_LEASE_US;
}

static bool
is_newcomer(struct gw_uses *u, uint32_t oid)
{
	return is_unused(gw_use_of(u, oid));
}

/* A reader that has a snapshot waits only while the table keeps its name and
 * its rows. Otherwise it would lose them by waiting. */
static bool
costs_snapshot(unsigned wanted, unsigned to)
{
	return to & GW_TO_READ_DEFINITION && !(to & GW_TO_READ_STRICTLY) &&
	       wanted & (GW_TO_READ_THEN_WRITE | GW_OWNER_IS_IDLE |
			    GW_TO_READ_LAZILY_STRICTLY | GW_TO_READ_STRICTLY);
}

/* A session passes a gate whose owner is waiting for it. */
static bool
stops(const struct gate *g, struct gw_uses *u, uint32_t oid, unsigned to)
{
	unsigned wanted = gw_uses_wanted(&g->letter, oid);
	unsigned uses = GW_IS_READING | GW_MAY_REACH;
	struct cl_user user;

	if (!wanted || g->letter.pid == pid_of(u))
		return false;
	if (g->lasting && wanted & to & GW_TO_WRITE_VIEW)
		return true;
	if (g->lasting && wanted & GW_OWNER_IS_IDLE && !(wanted & to) &&
	    is_newcomer(u, oid))
		gw_use_of(u, oid)->passed_idle = true;
	if (g->lasting)
		return wanted & to && !u->passes_lasting &&
		       !costs_snapshot(wanted, to) &&
		       (to == GW_TO_INSERT_UNLOCKED || is_newcomer(u, oid));
	if (to & GW_TO_WRITE && !(to & GW_TO_LOCK_ROWS && spares_locks(wanted)))
		uses |= GW_IS_WRITING;
	if (to & GW_TO_LOAD && is_newcomer(u, oid))
		uses |= GW_WRITES_UNLOCKED;
	if (to & GW_TO_READ_IN_BLOCK && is_newcomer(u, oid))
		uses |= GW_MAY_READ_AGAIN;
	return wanted & uses && (g->letter.step == GW_GATE_OPEN ||
				    !is_user(u, &g->letter, &user));
}

static const struct gate *
gate_before(struct gw_uses *u, uint32_t oid, unsigned to)
{
	remove_open_gates(u->worker);
	LIST_FOREACH(at, &u->worker->uses->gates)
	{
		const struct gate *g = LIST_ENTRY(at, struct gate, link);

		if (stops(g, u, oid, to))
			return g;
	}
	return NULL;
}

bool
gw_gates_any(const struct gw_uses *u)
{
	return !list_empty(&u->worker->uses->gates) && !mutate("gate_ignored");
}

bool
gw_gates_stop(struct gw_uses *u, uint32_t oid, unsigned to)
{
	return gw_gates_any(u) && gate_before(u, oid, to);
}

bool
gw_gates_keep(const struct gw_uses *u, uint32_t oid, unsigned to)
{
	remove_open_gates(u->worker);
	return owner_of_gate(u, oid, to) != 0;
}

bool
gw_gates_show_lock(const struct gw_stmt *s, const struct cl_table *t)
{
	return s->view && s->view->uses &&
	       gw_gates_stop(
		   s->view->uses, cl_table_oid(t), GW_TO_INSERT_UNLOCKED);
}

bool
gw_uses_opens_cursor(const struct gw_uses *u)
{
	return (u->intent & GW_TO_OPEN_CURSOR) != 0;
}

bool
gw_uses_can_restart(const struct gw_uses *u)
{
	return u->session->can_restart(u->arg);
}

void
gw_uses_follow_fields(const struct gw_uses *u)
{
	u->session->follow_fields(u->arg);
}

bool
gw_uses_waits_early(const struct gw_uses *u)
{
	return u->session->waits_early(u->arg);
}

static unsigned
intent_at_partition(const struct gw_uses *u)
{
	return u->intent & (GW_TO_READ_THEN_WRITE | GW_TO_READ_DEFINITION |
			       GW_TO_READ_STRICTLY);
}

/* Counts the closed gates whose owners do not wait for the session. */
static uint32_t
gates_passed(const struct gw_uses *u)
{
	struct cl_user user;
	uint32_t n = 0;

	remove_open_gates(u->worker);
	LIST_FOREACH(at, &u->worker->uses->gates)
	{
		const struct gate *g = LIST_ENTRY(at, struct gate, link);

		n += !g->lasting && g->letter.pid != pid_of(u) &&
		     !is_user(u, &g->letter, &user);
	}
	return n;
}

static struct err *
restart_at_gate(struct gw_uses *u, struct arena *a, const struct cl_table *t)
{
	u->gated = cl_table_oid(t);
	return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
	    "table \"%.*s\" is being changed by another transaction",
	    STR_FMT(t->name));
}

/* Notes the use, unless a change has passed the statement and would now have to
 * wait for it. The other uses of a calling routine outlast the restart. */
static struct err *
reach_passed(const struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    unsigned to, bool removes_key, uint32_t passed)
{
	struct gw_uses *u = s->view->uses;
	struct use *x = gw_use_of(u, cl_table_oid(t)), before = *x;

	reach_table(s, t, to);
	if (removes_key)
		(void)gw_use_note(u, &x->removal);
	if (!passed || gates_passed(u) >= passed)
		return NULL;
	*x = before;
	return restart_at_gate(u, a, t);
}

struct err *
gw_uses_reach_read(
    const struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct gw_uses *u = s->view ? s->view->uses : NULL;
	const struct cl_table *of;
	const struct gate *g;

	if (u && gw_gates_any(u) &&
	    (of = t->index ? cl_catalog_table(s->catalog, t->index->table)
			   : t) &&
	    (of->partitioning.parent || of->n_parents)) {
		if (intent_at_partition(u) &&
		    (g = gate_before(
			 u, cl_table_oid(of), intent_at_partition(u))) &&
		    g->lasting && gw_uses_can_restart(u))
			return restart_at_gate(u, a, of);
		if (is_newcomer(u, cl_table_oid(of)) &&
		    u->session->restarts_at_gate(u->arg) &&
		    u->session->routes_rows(u->arg))
			return reach_passed(
			    s, a, of, 0, false, gates_passed(u));
	}
	reach_table(s, t, 0);
	return NULL;
}

struct err *
gw_uses_reach_write(const struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, bool removes_key)
{
	struct gw_uses *u = s->view ? s->view->uses : NULL;
	uint32_t passed = 0;
	const struct use *x;

	if (t->index)
		t = cl_catalog_table(s->catalog, t->index->table);
	if (!u || !t || cl_id_is_temp(t->id))
		return NULL;
	x = gw_use_of(u, cl_table_oid(t));
	if (!(removes_key ? x->removal : x->change).first_portal &&
	    gw_gates_any(u) && u->session->restarts_at_gate(u->arg) &&
	    !mutate("passed_writer_ungated"))
		passed = gates_passed(u);
	return reach_passed(s, a, t, GW_TO_WRITE, removes_key, passed);
}

struct err *
gw_uses_keep_key(
    const struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct gw_uses *u = s->view ? s->view->uses : NULL;
	uint32_t passed = 0;
	struct use *x;

	if (t->index)
		t = cl_catalog_table(s->catalog, t->index->table);
	if (!u || !t || cl_id_is_temp(t->id))
		return NULL;
	x = gw_use_of(u, cl_table_oid(t));
	if (!x->kept.first_portal && gw_gates_any(u) &&
	    u->session->restarts_at_gate(u->arg))
		passed = gates_passed(u);
	(void)gw_use_note(u, &x->kept);
	if (!passed || gates_passed(u) >= passed)
		return NULL;
	x->kept = (struct access){0};
	return restart_at_gate(u, a, t);
}

uint32_t
gw_uses_take_gated(struct gw_uses *u)
{
	uint32_t oid = u->gated;

	u->gated = 0;
	return oid;
}

/* A statement keeps half of its time for its work. */
static uint64_t
passes_at(const struct gw_stmt *s)
{
	uint64_t half = world_mono_us(s->worker->world) / 2 + s->end_us / 2;
	uint64_t timeout_at_us = gw_lock_timeout_at(s);

	return half < timeout_at_us ? half : timeout_at_us;
}

static struct err *
wait_at_gate(struct gw_stmt *s, struct arena *a, const struct gate *g,
    bool passes, uint64_t timeout_at_us)
{
	struct gw_worker *w = s->worker;
	uint64_t now = world_mono_us(w->world), until = now + RECHECK_US;

	gw_stmt_progress(s);
	TRY(gw_stmt_check(s, a));
	if (now >= timeout_at_us && !passes)
		return gw_lock_timeout_error(a);
	until = until < timeout_at_us ? until : timeout_at_us;
	until = until < s->end_us ? until : s->end_us;
	if (g->letter.step == GW_GATE_OPEN)
		(void)gw_catalog_wait(w->catalog, g->letter.version, until);
	else
		(void)cond_wait(&w->uses->changed, until);
	return NULL;
}

struct err *
gw_gates_await(struct gw_uses *u, struct gw_stmt *s, struct arena *a,
    uint32_t oid, unsigned to)
{
	struct gw_lock_wait logged = {.kind = "relation",
	    .table = oid,
	    .since_level_11 = (to & GW_TO_WRITE_VIEW) != 0};
	uint64_t timeout_at_us = gw_lock_timeout_at(s), pass_us = passes_at(s);
	uint8_t owner[4];
	uint8_t mode = to & GW_TO_WRITE ? CL_ROW_EXCLUSIVE : CL_ACCESS_SHARE;
	struct cl_lock_info wait = {
	    .id = oid, .blockers = str_of(owner, sizeof owner)};
	const struct gate *g;
	struct err *e = NULL;

	gw_lock_wait_begin(&logged, s);
	gw_uses_show_waits(u, &wait, 1);
	while (!e && (g = gate_before(u, oid, to))) {
		bool view = g->lasting && to & GW_TO_WRITE_VIEW;
		bool passes =
		    g->lasting && !view && !(to & GW_TO_READ_STRICTLY);

		for (unsigned i = 0; i < sizeof owner; i++)
			owner[i] = (uint8_t)(g->letter.pid >> (24 - 8 * i));
		wait.mode = view ? GW_VIEW_WAIT_MODE : mode;
		u->stopped_at = g->letter.gate;
		u->kept_out_by = g->lasting ? g->letter.pid : 0;
		e = wait_at_gate(
		    s, a, g, passes, passes ? pass_us : timeout_at_us);
		if (!e && view && u->cycles_seen > 1)
			e = gw_deadlock_error(a);
		if (world_mono_us(u->worker->world) >= pass_us &&
		    !(to & GW_TO_READ_STRICTLY))
			u->passes_lasting = u->timed_out = true;
	}
	if (e && u->kept_out_by && to & GW_TO_READ_STRICTLY)
		e = sql_hint_release_11(e);
	u->stopped_at = u->kept_out_by = u->cycles_seen = 0;
	gw_uses_show_waits(u, NULL, 0);
	gw_lock_wait_end(&logged, !e);
	return gw_lock_wait_explain(&logged, e);
}

/* A statement also restarts for a change that would have to wait for it, but
 * whose gate stops nobody. It must then pause, or it would spin until that gate
 * opens, and keep the worker from opening it. */
struct err *
gw_gates_await_partition(
    struct gw_uses *u, struct gw_stmt *s, struct arena *a, uint32_t oid)
{
	if (gate_before(u, oid, intent_at_partition(u)))
		return gw_gates_await(u, s, a, oid, intent_at_partition(u));
	LIST_FOREACH(at, &u->worker->uses->gates)
	{
		const struct gate *g = LIST_ENTRY(at, struct gate, link);

		if (!g->lasting && g->letter.pid != pid_of(u) &&
		    gw_uses_wanted(&g->letter, oid))
			return wait_at_gate(
			    s, a, g, false, gw_lock_timeout_at(s));
	}
	return NULL;
}

/* ---- letters ---- */

static bool
lists_pid(struct str pids, uint32_t pid)
{
	struct cur c = cur_of(pids);

	for (size_t left = pids.len / 4; left > 0; left--)
		if (cur_be32(&c) == pid)
			return true;
	return false;
}

/* Lets a session pass the sender's gate if the sender is waiting for it. */
static void
admit(struct gw_uses *u, const struct cl_users_get *m, bool awaited)
{
	bool listed = u->stopped_at && lists_pid(m->admitted, pid_of(u));

	/* An owner that polls for users resolves its cycles itself. */
	if (u->kept_out_by && u->kept_out_by == m->pid)
		u->cycles_seen =
		    listed && u->stopped_at == m->gate ? u->cycles_seen + 1 : 0;
	if (u->kept_out_by && u->kept_out_by == m->pid && (listed || awaited))
		u->passes_lasting = true;
	else if (listed && u->stopped_at == m->gate)
		u->admitted_at = m->gate;
	else
		return;
	cond_broadcast(&u->worker->uses->changed);
}

/* A session that has read rows that the change takes must not read their table
 * again (txn/truncated.h). */
static void
overtake(struct gw_uses *u, const struct cl_users_get *m)
{
	for (uint32_t i = 0; i < u->n; i++) {
		unsigned wanted = gw_uses_wanted(m, u->items[i].oid);

		if (wanted)
			u->items[i].overtaken =
			    !loses_rows(u, &u->items[i], wanted);
	}
}

static void
note_kept_rows(struct gw_uses *u, const struct cl_users_get *m)
{
	for (uint32_t i = 0; m->step == GW_GATE_CLOSE && i < u->n; i++)
		if (gw_uses_wanted(m, u->items[i].oid) & GW_KEEPS_ROWS)
			u->items[i].overtaken = true;
}

/* ROLLBACK TO keeps a read in the read set, so any entry counts. */
static bool
was_observed(struct gw_worker *w, const struct cl_users_get *m)
{
	if (world_mono_us(w->world) < w->uses->doubt_until_us)
		return true;
	for (uint32_t i = 0; i < m->n_relations; i++)
		if (w->uses->ended[m->relations[i].oid % ENDED_SLOTS] >
			m->since &&
		    !mutate("ended_readers_forgotten"))
			return true;
	LIST_FOREACH(at, &w->uses->sessions)
	{
		const struct gw_uses *u = LIST_ENTRY(at, struct gw_uses, link);

		for (uint32_t i = 0;
		     u->in_snapshot && pid_of(u) != m->pid && i < u->n; i++)
			if (gw_uses_wanted(m, u->items[i].oid))
				return true;
	}
	return false;
}

void
gw_uses_serve(
    struct gw_worker *w, const struct cl_users_get *m, struct buf *answer)
{
	struct gw_worker_uses *all = uses_of_worker(w);
	struct cl_users found = {0};
	uint32_t cap = 0;

	if (m->since) {
		cl_msg_encode(answer, CL_MSG_USERS,
		    &(struct cl_users){.users = &(struct cl_user){0},
			.n_users = was_observed(w, m)});
		return;
	}
	move_gate(w, m);
	remove_open_gates(w);
	if (m->step == GW_GATE_OPEN || m->step == GW_GATE_KEEP)
		cond_broadcast(&all->changed);
	LIST_FOREACH(at, &all->sessions)
	{
		struct gw_uses *u = LIST_ENTRY(at, struct gw_uses, link);
		struct cl_user user;

		admit(u, m, false);
		note_kept_rows(u, m);
		if (m->step == GW_GATE_KEEP || !is_user(u, m, &user) ||
		    user.pid == m->pid || found.n_users == CL_USERS_MAX)
			continue;
		admit(u, m, true);
		if (lists_pid(m->overtaken, user.pid))
			overtake(u, m);
		found.users = arena_more(answer->arena, found.users,
		    found.n_users, &cap, sizeof user);
		found.users[found.n_users++] = user;
	}
	if (found.n_users)
		cl_msg_encode(answer, CL_MSG_USERS, &found);
}
