#include "storage/txn/tablelocks.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/feature.h"
#include "cluster/oid.h"
#include "storage/raft/group.h"
#include "storage/runtime/catalog.h"
#include "storage/txn/deadlock.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/releases.h"

/* A new barrier polls for the end of the writers that were there first. */
#define POLL_MIN_US 500u
#define POLL_MAX_US 20000u
/* A session's wait stays visible between two of its requests. */
#define WAIT_GAP_US 200000u
#define FEW_TABLES  8u
/* How long even the shortest wait lets writes in flight complete. With the wait
 * for key leases, it stays within the time that a gateway allows an answer. */
#define IN_FLIGHT_US 750000u

struct barrier {
	struct list link; /* st_rowlocks.barriers */
	struct list of_holder;
	struct st_holder *holder;
	uint32_t table;
	enum cl_table_mode mode;
	uint32_t savepoint;
	bool blocks_reads;
	bool granted; /* false for one that a renewal has set again */
	/* If not 0, the barrier is open: it blocks nothing, and only waits for
	 * the holders up to this number. */
	uint64_t last_holder;
	bool yields; /* to earlier waiters, until it is granted */
	bool steps_back;
	uint64_t set_us;
};

static struct list *
barriers_of(struct st_node *n, uint32_t table)
{
	return &n->rowlocks->barriers[table % ST_BARRIER_LISTS];
}

static struct st_table_wait
wait_of(const struct barrier *b)
{
	return (struct st_table_wait){
	    .table = b->table, .mode = b->mode, .last_holder = b->last_holder};
}

static uint64_t
request_of(const struct st_node *n, const struct barrier *b)
{
	const struct cl_table *t = cl_catalog_table(n->catalog.snap, b->table);

	return t && !b->last_holder
		   ? st_table_request(n, cl_table_oid(t), b->mode)
		   : 0;
}

/* ---- the tables in which a session has row locks ---- */

static struct st_table_use *
find_use(const struct st_holder *h, uint32_t table, enum cl_table_mode mode)
{
	const uint32_t key[] = {table, mode};

	if (h->table_index)
		return map_get(h->table_index, MAP_KEY(&key));
	LIST_FOREACH(at, &h->tables)
	{
		struct st_table_use *u =
		    LIST_ENTRY(at, struct st_table_use, link);

		if (u->table == table && u->mode == mode)
			return u;
	}
	return NULL;
}

static void
index_use(struct st_holder *h, struct st_table_use *u)
{
	const uint32_t key[] = {u->table, u->mode};

	map_put(h->table_index, MAP_KEY(&key), u);
}

struct st_table_use *
st_table_use(struct st_holder *h, uint32_t table, enum cl_table_mode mode)
{
	struct st_table_use *u = find_use(h, table, mode);

	if (u)
		return u;
	if (h->n_tables++ == FEW_TABLES) {
		h->table_index = map_new(h->arena);
		LIST_FOREACH(at, &h->tables)
		{
			index_use(h, LIST_ENTRY(at, struct st_table_use, link));
		}
	}
	u = NEW(h->arena, struct st_table_use);
	u->table = table;
	u->mode = mode;
	list_push(&h->tables, &u->link);
	if (h->table_index)
		index_use(h, u);
	return u;
}

bool
st_holder_implies(
    const struct st_holder *h, uint32_t table, enum cl_table_mode mode)
{
	const struct st_table_use *u = find_use(h, table, mode);

	return u && u->requests;
}

static bool
uses_against(const struct st_holder *h, uint32_t table, enum cl_table_mode mode)
{
	for (enum cl_table_mode m = CL_ROW_SHARE_MODE; m <= CL_ROW_EXCLUSIVE;
	     m++)
		if (cl_mode_conflicts(mode) & CL_MODE_BIT(m) &&
		    st_holder_implies(h, table, m))
			return true;
	return false;
}

/* Finds the sessions whose row locks conflict with the table lock: that of `by`
 * if `own`, else all others.  `out` may be NULL. */
static bool
find_users(struct st_node *n, struct st_table_wait what,
    const struct st_lock_owner *by, bool own, struct st_blockers *out)
{
	bool found = false;

	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH(at, &n->rowlocks->holders[i])
		{
			const struct st_holder *h =
			    LIST_ENTRY(at, struct st_holder, link);

			if (st_lock_same_owner(&h->by, by) != own ||
			    (what.last_holder &&
				h->number > what.last_holder) ||
			    !uses_against(h, what.table, what.mode))
				continue;
			if (!out)
				return true;
			found = true;
			st_blockers_add(out, &h->by);
		}
	return found;
}

/* ---- passing barriers ---- */

/* Table locks and the statements that wait at barriers go in order of arrival.
 */
static bool
gives_way(
    struct st_node *n, const struct barrier *b, const struct st_holder *to)
{
	uint64_t now = world_mono_us(n->world);

	return to && !to->over && to != b->holder &&
	       to->turn.table == b->table && now < to->turn.until_us &&
	       (cl_mode_conflicts(b->mode) & CL_MODE_BIT(to->turn.mode)) &&
	       to->turn_since_us < b->set_us && !mutate("table_lock_overtakes");
}

/* `out` gets the sessions that go first, and may be NULL. */
static bool
is_giving_way(
    struct st_node *n, const struct barrier *b, struct st_blockers *out)
{
	bool found = false;

	for (size_t i = 0; b->yields && i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH(at, &n->rowlocks->holders[i])
		{
			const struct st_holder *h =
			    LIST_ENTRY(at, struct st_holder, link);

			if (!gives_way(n, b, h))
				continue;
			if (!out)
				return true;
			found = true;
			st_blockers_add_as(out, &h->by, CL_WAIT_QUEUE, 0);
		}
	return found;
}

/* A transaction passes a barrier that is waiting for it. */
static bool
blocks(struct st_node *n, const struct barrier *b,
    const struct st_lock_owner *by, const struct st_table_wait *what)
{
	if (b->table != what->table || b->last_holder ||
	    st_lock_same_owner(&b->holder->by, by))
		return false;
	if (what->reads && (b->blocks_reads || what->mode == CL_ACCESS_SHARE ||
			       b->mode == CL_SCHEMA_CHANGE))
		return b->blocks_reads;
	return (cl_mode_conflicts(b->mode) & CL_MODE_BIT(what->mode)) &&
	       !(what->passes & cl_lock_passes(b->mode)) &&
	       !(b->yields &&
		   gives_way(n, b, st_holder_find(n, by->session))) &&
	       !find_users(n, wait_of(b), by, true, NULL);
}

static bool
find_barriers(struct st_node *n, const struct st_lock_owner *by,
    const struct st_table_wait *what, struct st_blockers *out)
{
	bool found = false;

	LIST_FOREACH(at, barriers_of(n, what->table))
	{
		const struct barrier *b = LIST_ENTRY(at, struct barrier, link);

		if (!blocks(n, b, by, what))
			continue;
		if (!out)
			return true;
		found = true;
		st_blockers_add_as(
		    out, &b->holder->by, CL_WAIT_LOCK, request_of(n, b));
	}
	return found;
}

bool
st_barriers_block(struct st_node *n, const struct st_lock_owner *by,
    struct str key, unsigned strength)
{
	struct st_table_wait what = {
	    .table = cl_key_table(key), .mode = cl_mode_of_row_lock(strength)};

	return find_barriers(n, by, &what, NULL);
}

/* Returns what a read of the table waits for. The intent's table differs from
 * that for the entries of a unique index. */
static struct st_table_wait
wait_of_read(uint32_t table, uint64_t intent)
{
	struct cl_intent i = cl_intent_unpack(intent);

	return (struct st_table_wait){.table = i.table ? i.table : table,
	    .mode = i.table ? i.mode : CL_ACCESS_SHARE,
	    .passes = i.passes,
	    .reads = true};
}

bool
st_table_unreadable(
    struct st_node *n, const uint8_t *session, uint32_t table, uint64_t intent)
{
	struct st_table_wait what = wait_of_read(table, intent);
	struct st_lock_owner by = {.age = 0};

	if (session)
		memcpy(by.session, session, sizeof by.session);
	return find_barriers(n, &by, &what, NULL);
}

static void
begin_wait(struct st_node *n, struct st_holder *h,
    const struct st_table_wait *what, uint64_t until_us)
{
	uint64_t now = world_mono_us(n->world);

	if (h->wait.until_us < now)
		h->waits_since_us = now;
	h->wait = *what;
	h->wait.until_us = until_us > now ? until_us + WAIT_GAP_US : 0;
}

/* A turn lasts until the statement's next request. After a short wait, it must
 * not delay the next table lock for long. */
static uint64_t
turn_end(struct st_node *n, const struct st_holder *h)
{
	uint64_t now = world_mono_us(n->world), waited = now - h->turn_since_us;

	return now + (waited < WAIT_GAP_US ? waited : WAIT_GAP_US);
}

enum cl_refusal
st_barriers_await(struct st_node *n, struct st_holder *h,
    const struct st_table_wait *what, uint64_t until_us)
{
	uint64_t check_us = world_mono_us(n->world) + ST_DEADLOCK_LOOK_US;
	enum cl_refusal why = CL_REFUSE_NONE;

	if (!find_barriers(n, &h->by, what, NULL))
		return CL_REFUSE_NONE;
	begin_wait(n, h, what, until_us);
	if (h->turn.table != what->table ||
	    h->turn.until_us < h->waits_since_us)
		h->turn_since_us = h->waits_since_us;
	h->turn = h->wait;
	h->was_barred |= !what->reads;
	while (!why && find_barriers(n, &h->by, what, NULL)) {
		enum wake w = cond_wait(&n->rowlocks->barrier_removed,
		    check_us < until_us ? check_us : until_us);
		uint64_t now = world_mono_us(n->world);

		if (w == WAKE_CANCEL || h->over || n->state > ST_NODE_SERVING) {
			why = CL_REFUSE_LOCKED;
			break;
		}
		if (now >= check_us) {
			check_us = now + ST_DEADLOCK_LOOK_US;
			st_rowlocks_forget(n);
			if (st_deadlock(n, &h->by))
				why = CL_REFUSE_DEADLOCK;
		}
		if (!why && now >= until_us &&
		    find_barriers(n, &h->by, what, NULL))
			why = CL_REFUSE_LOCKED;
	}
	h->wait.until_us = 0;
	h->turn.until_us = turn_end(n, h);
	return !why && h->over ? CL_REFUSE_LOCKED : why;
}

/* Returns the barrier that waits for the table's writers, or NULL. */
static struct barrier *
waiting_barrier(struct st_node *n, const struct st_holder *h)
{
	if (h->wait.until_us < world_mono_us(n->world))
		return NULL;
	LIST_FOREACH(at, barriers_of(n, h->wait.table))
	{
		struct barrier *b = LIST_ENTRY(at, struct barrier, link);

		if (b->holder == h && b->table == h->wait.table &&
		    b->mode == h->wait.mode)
			return b;
	}
	return NULL;
}

void
st_barriers_blockers(
    struct st_node *n, const struct st_holder *h, struct st_blockers *out)
{
	const struct barrier *b = waiting_barrier(n, h);

	if (b) {
		(void)find_users(n, h->wait, &h->by, false, out);
		(void)is_giving_way(n, b, out);
		out->request = request_of(n, b);
	} else if (h->wait.until_us >= world_mono_us(n->world) &&
		   h->wait.mode < CL_SHARE) {
		(void)find_barriers(n, &h->by, &h->wait, out);
	}
}

void
st_barriers_end_wait(struct st_node *n, const struct cl_wait_end *end)
{
	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH(at, &n->rowlocks->holders[i])
		{
			const struct st_holder *h =
			    LIST_ENTRY(at, struct st_holder, link);
			struct barrier *b = waiting_barrier(n, h);

			if (!b || cl_session_pid(h->by.session) != end->pid)
				continue;
			if (!end->request)
				b->yields &= mutate("turn_deadlock_ignored");
			else if (end->request == request_of(n, b))
				b->steps_back =
				    !mutate("table_lock_stays_ahead");
		}
}

/* ---- setting barriers ---- */

/* A session awaits the writers only of a table that it does not hold. So a
 * barrier from an earlier savepoint is one whose UNLOCK was lost. It must not
 * block writers, nor outlast the next UNLOCK. */
static struct barrier *
reuse(struct st_node *n, struct barrier *b, const struct cl_table_lock *m)
{
	if (m->step == CL_AWAIT_WRITERS && m->savepoint > b->savepoint &&
	    !mutate("barrier_left_over")) {
		CODE_PROBE("barrier_taken_over", true);
		b->savepoint = m->savepoint;
		b->last_holder = n->rowlocks->last_holder;
		b->granted = b->steps_back = false;
		cond_broadcast(&n->rowlocks->barrier_removed);
	}
	return b;
}

static struct barrier *
barrier_set(
    struct st_node *n, struct st_holder *h, const struct cl_table_lock *m)
{
	bool yields = m->step == CL_BLOCK_WRITERS &&
		      m->mode != CL_SCHEMA_CHANGE && m->wait_us >= POLL_MAX_US;
	struct barrier *b;

	LIST_FOREACH(at, barriers_of(n, m->table))
	{
		b = LIST_ENTRY(at, struct barrier, link);
		if (b->table == m->table &&
		    st_lock_same_owner(&b->holder->by, &h->by))
			yields = false;
		if (b->holder == h && b->table == m->table &&
		    b->mode == m->mode)
			return reuse(n, b, m);
	}
	/* The request was delayed past a ROLLBACK TO. */
	if ((m->savepoint && m->savepoint <= h->back) ||
	    h->n_barriers >= CL_SESSION_LOCKS_MAX)
		return NULL;
	b = NEW(h->arena, struct barrier);
	*b = (struct barrier){.holder = h,
	    .table = m->table,
	    .mode = (enum cl_table_mode)m->mode,
	    .savepoint = m->savepoint,
	    .yields = yields && !uses_against(h, m->table, CL_ACCESS_EXCLUSIVE),
	    .set_us = world_mono_us(n->world)};
	if (m->step == CL_AWAIT_WRITERS)
		b->last_holder = n->rowlocks->last_holder;
	list_push(barriers_of(n, m->table), &b->link);
	list_push(&h->barriers, &b->of_holder);
	n->rowlocks->n_barriers++;
	h->n_barriers++;
	return b;
}

void
st_barrier_restore(struct st_node *n, struct st_holder *h, uint32_t table,
    enum cl_table_mode mode)
{
	struct cl_table_lock m = {.table = table, .mode = (uint8_t)mode};
	struct barrier *b = barrier_set(n, h, &m);

	ASSERT(b);
	b->blocks_reads = mode == CL_ACCESS_EXCLUSIVE;
}

void
st_barriers_remove(struct st_node *n, struct st_holder *h, uint32_t savepoint)
{
	h->wait.until_us = 0;
	if (!h->n_barriers)
		return;
	LIST_FOREACH_SAFE(at, &h->barriers)
	{
		struct barrier *b = LIST_ENTRY(at, struct barrier, of_holder);

		if (b->savepoint < savepoint)
			continue;
		list_del(&b->link);
		list_del(&b->of_holder);
		n->rowlocks->n_barriers--;
		h->n_barriers--;
	}
	st_releases_note_all(n);
	cond_broadcast(&n->rowlocks->barrier_removed);
}

/* Returns whether a proposal or a prepared transaction has keys of the table.
 */
static bool
has_writes_in_flight(struct st_node *n, uint32_t table)
{
	uint8_t prefix[] = {(uint8_t)(table >> 24), (uint8_t)(table >> 16),
	    (uint8_t)(table >> 8), (uint8_t)table};
	struct st_locked_key key;
	struct str name;
	size_t at = 0;
	void *value;

	while (map_next(n->groups, &at, &name, &value)) {
		struct st_group *g = value;

		if (g->state == ST_GROUP_LEADING && g->locks.n_wants &&
		    st_locks_list(
			&g->locks, str_of(prefix, sizeof prefix), &key, 1))
			return true;
	}
	return false;
}

/* A schema change orders itself against writes in flight by the table's
 * version. An open barrier does not stop such writes, so they may never end. */
static bool
is_drained(struct st_node *n, const struct barrier *b)
{
	return !find_users(n, wait_of(b), &b->holder->by, false, NULL) &&
	       (b->mode == CL_SCHEMA_CHANGE || b->last_holder ||
		   !has_writes_in_flight(n, b->table));
}

static bool
waits_for_session(struct st_node *n, const struct barrier *b)
{
	return find_users(n, wait_of(b), &b->holder->by, false, NULL) ||
	       is_giving_way(n, b, NULL);
}

/* Waits for the writers that were there before the barrier. A commit can be
 * acknowledged before the groups have applied it. Its keys are then no lock
 * that a client could know of, so they must not fail NOWAIT. */
static enum cl_lock_state
drain(struct st_node *n, struct barrier *b, uint64_t wait_us)
{
	struct st_table_wait what = wait_of(b);
	uint64_t begun = world_mono_us(n->world), until = begun + wait_us;
	uint64_t step = POLL_MIN_US;
	struct st_holder *h = b->holder;

	b->yields &= wait_us > 0;
	if (!wait_us)
		return is_drained(n, b) ? CL_LOCKS_OK : CL_LOCKS_WAITING;
	begin_wait(n, h, &what, until);
	while (list_linked(&b->link) &&
	       (!is_drained(n, b) || is_giving_way(n, b, NULL))) {
		uint64_t now = world_mono_us(n->world);

		if (b->steps_back)
			return CL_LOCKS_STEP_BACK;
		if (now >= until && now >= begun + IN_FLIGHT_US &&
		    !waits_for_session(n, b) &&
		    st_catalog_has_level(n, CL_FEATURE_WRITES_IN_FLIGHT))
			return CL_LOCKS_IN_FLIGHT;
		if (now >= until &&
		    (now >= begun + IN_FLIGHT_US || waits_for_session(n, b))) {
			struct st_blockers writers = {.n = 0};

			st_rowlocks_forget(n);
			(void)find_users(n, what, &h->by, false, &writers);
			st_holders_evict(n, &writers);
			return wait_us >= ST_DEADLOCK_LOOK_US &&
				       st_deadlock(n, &h->by)
				   ? CL_LOCKS_DEADLOCK
				   : CL_LOCKS_WAITING;
		}
		if (fiber_sleep(n->world, now + step) == WAKE_CANCEL ||
		    n->state > ST_NODE_SERVING)
			return CL_LOCKS_WAITING;
		step = step * 2 < POLL_MAX_US ? step * 2 : POLL_MAX_US;
	}
	if (!list_linked(&b->link))
		return CL_LOCKS_WAITING;
	h->wait.until_us = 0;
	b->granted = true;
	b->yields = false;
	return CL_LOCKS_OK;
}

/* A key lease stands for the ROW SHARE lock of a foreign key check, but no
 * session has it. So NOWAIT waits for it too. */
static enum cl_lock_state
drain_with_leases(struct st_node *n, struct barrier *b, uint64_t wait_us)
{
	enum cl_lock_state state = drain(n, b, wait_us);

	if (state != CL_LOCKS_OK || b->mode == CL_SCHEMA_CHANGE ||
	    !(cl_mode_conflicts(b->mode) & CL_MODE_BIT(CL_ROW_SHARE_MODE)))
		return state;
	st_key_leases_await_table(n, b->table);
	return list_linked(&b->link) ? CL_LOCKS_OK : CL_LOCKS_WAITING;
}

static enum cl_lock_state
await_read(
    struct st_node *n, struct st_holder *h, const struct cl_table_lock *m)
{
	struct st_table_wait what = wait_of_read(m->table, m->intent);
	enum cl_refusal why = st_barriers_await(
	    n, h, &what, world_mono_us(n->world) + m->wait_us);

	if (why == CL_REFUSE_DEADLOCK)
		return CL_LOCKS_DEADLOCK;
	return why ? CL_LOCKS_WAITING : CL_LOCKS_OK;
}

/* A note that has an intent and does not wait is of an earlier write. Its
 * savepoint may be older than a ROLLBACK TO, and than the session's other
 * writes at this node. */
static enum cl_lock_state
note_write(
    struct st_node *n, struct st_holder *h, const struct cl_table_lock *m)
{
	struct st_table_wait what = {.table = m->table,
	    .mode = CL_ROW_EXCLUSIVE,
	    .passes = cl_intent_unpack(m->intent).passes};
	bool late = m->intent && !m->wait_us;
	enum cl_refusal why = m->wait_us
				  ? st_barriers_await(n, h, &what,
					world_mono_us(n->world) + m->wait_us)
				  : CL_REFUSE_NONE;

	if (why == CL_REFUSE_DEADLOCK)
		return CL_LOCKS_DEADLOCK;
	if (why || find_barriers(n, &h->by, &what, NULL) ||
	    (!late && m->savepoint && m->savepoint <= h->back))
		return CL_LOCKS_WAITING;
	if (late || !st_holder_implies(h, m->table, CL_ROW_EXCLUSIVE))
		st_holder_writes(h, m->table, m->savepoint);
	return CL_LOCKS_OK;
}

static enum cl_lock_state
run_step(struct st_node *n, struct st_holder *h, const struct cl_table_lock *m)
{
	struct barrier *b;

	if (m->step == CL_AWAIT_READ)
		return await_read(n, h, m);
	if (m->step == CL_NOTE_INSERT)
		return note_write(n, h, m);
	b = barrier_set(n, h, m);
	if (!b)
		return CL_LOCKS_LOST;
	if (m->step == CL_CONFIRM_BARRIER)
		return b->granted ? CL_LOCKS_OK : CL_LOCKS_LOST;
	if (m->step != CL_AWAIT_WRITERS)
		b->last_holder = 0;
	if (m->step != CL_BLOCK_READERS)
		return drain_with_leases(n, b, m->wait_us);
	b->blocks_reads = true;
	return CL_LOCKS_OK;
}

struct err *
st_table_lock_serve(struct st_node *n, struct arena *a,
    const struct cl_table_lock *m, struct cl_objects_locked *out)
{
	struct st_holder *h;

	if (m->session.len != 16 || !m->age || m->step > CL_CONFIRM_BARRIER ||
	    m->wait_us > CL_LOCK_LEASE_US || m->mode > CL_SCHEMA_CHANGE ||
	    (m->step != CL_AWAIT_READ && m->step != CL_NOTE_INSERT &&
		m->mode < CL_SHARE))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request for a table lock");
	*out = (struct cl_objects_locked){.state = CL_LOCKS_LOST};
	h = st_holder_enter(n, (const uint8_t *)m->session.p, m->age);
	if (!h)
		return NULL;
	out->state = (uint8_t)run_step(n, h, m);
	st_holder_leave(n, h);
	return NULL;
}
