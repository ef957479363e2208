#include "storage/txn/lockmgr.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/raft/config.h"
#include "storage/serving/serving.h"
#include "storage/txn/deadlock.h"
#include "storage/txn/lock_log.h"
#include "storage/txn/locklist.h"
#include "storage/txn/mark.h"
#include "storage/txn/propose.h"
#include "storage/txn/rowlocks_int.h"

#define BUCKETS     4096u
#define ENTRIES_MAX 250000u
#define CLIENTS_MAX 250000u
/* A schema change is correct without its lock.  After a leader change it waits
 * only until reachable holders have reported. */
#define SHORT_RECOVERY_US (2 * CL_LOCK_RENEW_US)
#define MARK_POLL_US      2000u
#define RECOVERY_POLL_US  20000u
/* Reachable sessions report to a new leader within this time. */
#define REPORT_US    (CL_LOCK_RENEW_US + CL_LOCK_RENEW_US / 4)
#define BARRIERS_MAX 100000u /* as in BARRIERS */
#define MEMBER_BITS  64u

/* A session.  It outlives its locks by one lease, so that the manager
 * recognizes delayed requests. */
struct client {
	struct list bucket;
	struct list by_expiry; /* or st_lockmgr.free_clients */
	struct st_lock_owner by;
	uint64_t sequence; /* of its last request */
	uint64_t expires_us;
	struct list entries;
	struct entry *waiting; /* NULL: none */
	uint64_t waits_since_us;
	struct cond *wake; /* of the request that waits; or NULL */
	bool restored;     /* from the log; it has not reported in this term */
	bool incomplete;   /* restored, and it may hold any lock */
};

/* One session's lock or request on one object in one mode. */
struct entry {
	struct list bucket;    /* in order of arrival */
	struct list of_client; /* or st_lockmgr.free_entries */
	struct client *client;
	struct cl_object_lock lock;
	bool granted;
	bool overtakes; /* it does not wait for earlier requests */
	bool steps_back;
	bool reported; /* scratch for reconcile() */
};

struct st_lockmgr {
	struct st_node *node;
	struct raft_term term; /* the state below belongs to it */
	uint64_t led_us;
	struct st_lock_log *log;
	uint64_t challenge; /* random for each term; 0 before use */
	uint64_t started_until_us[MEMBER_BITS]; /* by cl_member_bit */
	bool inherited; /* the term began with the mark set */
	bool served;    /* a session has reported to this process */
	bool unmarking; /* st_lockmgr_sweep is writing to the log */
	struct list *objects, *sessions; /* hash buckets; NULL before use */
	struct list clients;             /* by expiry */
	struct list free_clients, free_entries;
	uint32_t n_clients, n_entries, n_incomplete;
};

static uint64_t
now_us(const struct st_lockmgr *m)
{
	return world_mono_us(m->node->world);
}

static bool
is_leased(const struct cl_object_lock *l)
{
	return cl_mode_is_leased(l->mode);
}

/* ---- the lock table ---- */

static struct list *
bucket_of(const struct st_lockmgr *m, const struct cl_object_lock *l)
{
	uint64_t hash = (l->id + l->database) * 0x9e3779b97f4a7c15u;

	return &m->objects[(hash >> 40) % BUCKETS];
}

static bool
same_object(const struct cl_object_lock *a, const struct cl_object_lock *b)
{
	return a->id == b->id && a->kind == b->kind &&
	       a->database == b->database;
}

static struct entry *
entry_find(const struct st_lockmgr *m, const struct client *c,
    const struct cl_object_lock *l)
{
	LIST_FOREACH(at, bucket_of(m, l))
	{
		struct entry *e = LIST_ENTRY(at, struct entry, bucket);

		if (e->client == c && same_object(&e->lock, l) &&
		    e->lock.mode == l->mode)
			return e;
	}
	return NULL;
}

static struct entry *
entry_add(
    struct st_lockmgr *m, struct client *c, const struct cl_object_lock *l)
{
	struct list *reused = list_pop(&m->free_entries);
	struct entry *e = reused ? LIST_ENTRY(reused, struct entry, of_client)
				 : NEW(m->node->arena, struct entry);

	*e = (struct entry){.client = c, .lock = *l};
	list_push(bucket_of(m, l), &e->bucket);
	list_push(&c->entries, &e->of_client);
	m->n_entries++;
	return e;
}

static uint32_t
modes_held(const struct st_lockmgr *m, const struct entry *of)
{
	uint32_t modes = 0;

	for (int mode = 1; mode <= CL_MODE_MAX; mode++) {
		struct cl_object_lock l = of->lock;
		const struct entry *e;

		l.mode = (uint8_t)mode;
		e = entry_find(m, of->client, &l);
		if (e && e->granted)
			modes |= CL_MODE_BIT(mode);
	}
	return modes;
}

/* Returns whether the request must wait: for a conflicting lock, or for an
 * earlier conflicting request.  A session goes ahead of the first request that
 * waits for one of its own locks.  `out` gets all blockers, and may be NULL. */
static bool
is_blocked(
    const struct st_lockmgr *m, const struct entry *e, struct st_blockers *out)
{
	uint32_t conflicts = cl_mode_conflicts(e->lock.mode), held = 0;
	bool blocked = false, ahead = !e->overtakes, held_known = false;

	LIST_FOREACH(at, bucket_of(m, &e->lock))
	{
		const struct entry *x = LIST_ENTRY(at, struct entry, bucket);

		ahead = ahead && x != e;
		if (x->client == e->client || !same_object(&x->lock, &e->lock))
			continue;
		if (!x->granted && ahead) {
			held = held_known ? held : modes_held(m, e);
			held_known = true;
			ahead = !(cl_mode_conflicts(x->lock.mode) & held);
		}
		if (!(conflicts & CL_MODE_BIT(x->lock.mode)) ||
		    !(x->granted || ahead))
			continue;
		if (!out)
			return true;
		blocked = true;
		st_blockers_add_as(out, &x->client->by,
		    x->granted ? CL_WAIT_LOCK : CL_WAIT_QUEUE, 0);
	}
	return blocked;
}

/* Wakes the requests that can now be granted; each grants itself. */
static void
entry_remove(struct st_lockmgr *m, struct entry *e)
{
	list_del(&e->bucket);
	list_del(&e->of_client);
	list_push(&m->free_entries, &e->of_client);
	m->n_entries--;
	if (is_leased(&e->lock) && !mutate("lock_release_unlogged"))
		st_lock_log_touch(m->log, e->client->by.session, false);
	if (e->client->waiting == e)
		e->client->waiting = NULL;
	LIST_FOREACH(at, bucket_of(m, &e->lock))
	{
		const struct entry *x = LIST_ENTRY(at, struct entry, bucket);

		if (x->granted || !same_object(&x->lock, &e->lock) ||
		    !x->client->wake || is_blocked(m, x, NULL))
			continue;
		cond_signal(x->client->wake);
	}
}

/* ---- sessions ---- */

static struct list *
session_bucket(const struct st_lockmgr *m, const uint8_t *session)
{
	return &m->sessions[(uint32_t)(session[0] << 8 | session[1]) % BUCKETS];
}

static struct client *
client_find(const struct st_lockmgr *m, const uint8_t *session)
{
	if (!m->sessions)
		return NULL;
	LIST_FOREACH(at, session_bucket(m, session))
	{
		struct client *c = LIST_ENTRY(at, struct client, bucket);

		if (memcmp(c->by.session, session, sizeof c->by.session) == 0)
			return c;
	}
	return NULL;
}

static struct client *
client_add(struct st_lockmgr *m, const uint8_t *session)
{
	struct list *reused = list_pop(&m->free_clients);
	struct client *c = reused ? LIST_ENTRY(reused, struct client, by_expiry)
				  : NEW(m->node->arena, struct client);

	if (!m->sessions) {
		m->sessions = list_array(m->node->arena, BUCKETS);
		m->objects = list_array(m->node->arena, BUCKETS);
	}
	*c = (struct client){.by.of_session = true};
	memcpy(c->by.session, session, sizeof c->by.session);
	list_init(&c->entries);
	list_push(session_bucket(m, session), &c->bucket);
	m->n_clients++;
	return c;
}

/* Ends the wait of the session's previous request. */
static void
client_interrupt(struct client *c)
{
	if (c->wake)
		cond_signal(c->wake);
	c->wake = NULL;
}

/* From now on, the session's entries are all that it holds. */
static void
client_settle(struct st_lockmgr *m, struct client *c)
{
	if (c->restored)
		st_lock_log_touch(m->log, c->by.session, false);
	m->n_incomplete -= c->incomplete;
	c->restored = c->incomplete = false;
}

static void
client_remove(struct st_lockmgr *m, struct client *c)
{
	client_interrupt(c);
	client_settle(m, c);
	while (!list_empty(&c->entries))
		entry_remove(
		    m, LIST_ENTRY(c->entries.next, struct entry, of_client));
	list_del(&c->bucket);
	list_del(&c->by_expiry);
	list_push(&m->free_clients, &c->by_expiry);
	m->n_clients--;
}

static void
expire(struct st_lockmgr *m, uint64_t now)
{
	while (!list_empty(&m->clients)) {
		struct client *c =
		    LIST_ENTRY(m->clients.next, struct client, by_expiry);

		if (c->expires_us >= now)
			return;
		client_remove(m, c);
	}
}

/* Whether the request conflicts with a lock whose holder waits for a lock that
 * the requester has on the same object. */
static bool
meets_upgrade(const struct st_lockmgr *m, const struct entry *e)
{
	LIST_FOREACH(at, bucket_of(m, &e->lock))
	{
		const struct entry *x = LIST_ENTRY(at, struct entry, bucket);
		const struct entry *wanted = x->client->waiting;

		if (!x->granted || x->client == e->client ||
		    !same_object(&x->lock, &e->lock) ||
		    !(cl_mode_conflicts(e->lock.mode) &
			CL_MODE_BIT(x->lock.mode)))
			continue;
		if (wanted && x->client->wake &&
		    same_object(&wanted->lock, &e->lock) &&
		    (cl_mode_conflicts(wanted->lock.mode) & modes_held(m, e)))
			return true;
	}
	return false;
}

/* ---- the log ---- */

static void
collect_ev(void *arg, const uint8_t *session, struct st_lock_record *out)
{
	const struct client *c = client_find(arg, session);

	if (!c)
		return;
	ASSERT(!c->restored);
	out->age = c->by.age;
	LIST_FOREACH(at, &c->entries)
	{
		const struct entry *e = LIST_ENTRY(at, struct entry, of_client);

		if (!e->granted || !is_leased(&e->lock))
			continue;
		if (out->n == ST_LOGGED_LOCKS_MAX) {
			out->incomplete = true;
			return;
		}
		out->locks[out->n++] = e->lock;
	}
}

/* The sessions of an embedded server end with its process. */
static bool
holders_are_dead(const struct st_lockmgr *m)
{
	return m->node->conf.sole_gateway && !m->served &&
	       cl_kind_count(m->node->catalog.snap, CL_MEMBER) == 1;
}

/* No earlier leader has renewed a lease after this term began. */
static void
restore_ev(void *arg, const uint8_t *session, const struct st_lock_record *r)
{
	struct st_lockmgr *m = arg;
	struct client *c = client_add(m, session);

	c->by.age = r->age;
	c->restored = true;
	c->incomplete = r->incomplete && !mutate("lock_overflow_ignored");
	m->n_incomplete += c->incomplete;
	c->expires_us = holders_are_dead(m) ? 0 : m->led_us + CL_LOCK_LEASE_US;
	list_push(&m->clients, &c->by_expiry);
	for (uint32_t i = 0; i < r->n; i++)
		entry_add(m, c, &r->locks[i])->granted = true;
	while (!m->challenge)
		world_random(
		    m->node->world, &m->challenge, sizeof m->challenge);
}

struct st_lockmgr *
st_lockmgr_new(struct st_node *n)
{
	struct st_lockmgr *m = NEW(n->arena, struct st_lockmgr);

	m->node = n;
	m->log = st_lock_log_new(
	    n, (struct st_lock_log_owner){collect_ev, restore_ev, m});
	list_init(&m->clients);
	list_init(&m->free_clients);
	list_init(&m->free_entries);
	return m;
}

static bool
is_logged(const struct st_lockmgr *m, const struct client *c)
{
	LIST_FOREACH(at, &c->entries)
	{
		const struct entry *e = LIST_ENTRY(at, struct entry, of_client);

		if (e->granted && is_leased(&e->lock) &&
		    !st_lock_log_covers(m->log, c->by.session, &e->lock))
			return false;
	}
	return true;
}

/* Queues the locks that rely on the mark. Returns true if there are none. */
static bool
log_all(struct st_lockmgr *m)
{
	bool done = true;

	LIST_FOREACH(at, &m->clients)
	{
		const struct client *c =
		    LIST_ENTRY(at, struct client, by_expiry);

		if (is_logged(m, c))
			continue;
		done = false;
		if (st_lock_log_is_writable(m->log))
			st_lock_log_touch(m->log, c->by.session, true);
	}
	return done;
}

static uint32_t
mark_of(const struct st_group *g)
{
	return st_group_applied_schema(g, CL_TABLE_LOCKS);
}

/* Returns when the holders of unlogged locks have reported or lost them. */
static uint64_t
recovery_end(const struct st_lockmgr *m, bool leased)
{
	if (!m->inherited && !m->n_incomplete)
		return 0;
	return m->led_us + (leased ? CL_LOCK_LEASE_US : SHORT_RECOVERY_US);
}

/* ---- invariants ---- */

static bool
has_rival(const struct st_lockmgr *m, const struct entry *e)
{
	LIST_FOREACH(at, bucket_of(m, &e->lock))
	{
		const struct entry *x = LIST_ENTRY(at, struct entry, bucket);

		if (x->granted && x->client != e->client &&
		    same_object(&x->lock, &e->lock) &&
		    (cl_mode_conflicts(e->lock.mode) &
			CL_MODE_BIT(x->lock.mode)))
			return true;
	}
	return false;
}

/* Asserts the lock manager's invariants (README.md) after a transition. `c` is
 * the session that it concerns, `granted` the entry that it has granted, and
 * `told` the lock whose grant the session is about to be told. Each may be
 * NULL.
 *
 * Only a new grant must be free of conflicts. The log and the sessions' reports
 * may list locks that were released before others were granted. */
static void
check(const struct st_lockmgr *m, const struct client *c,
    const struct entry *granted, const struct cl_object_lock *told)
{
	ASSERT(m->n_incomplete <= m->n_clients);
	ASSERT(m->n_clients || !m->n_entries);
	ASSERT(!c || !c->waiting || (!c->waiting->granted && !c->restored));
	if (granted) {
		bool recovery_over =
		    now_us(m) >= recovery_end(m, is_leased(&granted->lock));

		ASSERT(!has_rival(m, granted));
		ASSERT(recovery_over);
	}
	if (told && is_leased(told)) {
		const struct st_group *g =
		    st_group_find(m->node, CL_PLACEMENT_CATALOG, 0);
		bool grant_logged =
		    mark_of(g) % 2 == 1 ||
		    st_lock_log_covers(m->log, c->by.session, told);

		ASSERT(grant_logged);
	}
}

/* ---- terms ---- */

static void
begin_term(struct st_lockmgr *m, struct raft_term term)
{
	st_lock_log_reset(m->log, term);
	expire(m, WORLD_FOREVER);
	ASSERT(!m->n_incomplete && !m->n_entries);
	m->term = term;
	m->challenge = 0;
}

/* Returns the catalog's group if this node leads it.  Discards the locks of an
 * earlier term and those whose lease has expired. */
static struct st_group *
refresh(struct st_lockmgr *m)
{
	struct st_group *g = st_group_find(m->node, CL_PLACEMENT_CATALOG, 0);

	if (!g || !st_group_leads(g, &g->raft->term)) {
		begin_term(m, (struct raft_term){0});
		return NULL;
	}
	if (raft_term_cmp(&g->raft->term, &m->term) != 0) {
		begin_term(m, g->raft->term);
		m->led_us = g->led_us;
		m->inherited = mark_of(g) % 2 == 1 && !holders_are_dead(m);
	}
	if (!mutate("lock_lease_endless"))
		expire(m, now_us(m));
	check(m, NULL, NULL, NULL);
	return g;
}

/* As refresh, but yields until the logged locks are restored. */
static struct st_group *
take_over(struct st_lockmgr *m)
{
	struct st_group *g = refresh(m);
	struct raft_term term = m->term;

	if (!g || !st_lock_log_load(m->log))
		return NULL;
	g = refresh(m);
	return raft_term_cmp(&term, &m->term) == 0 ? g : NULL;
}

/* Returns whether every later leader will know that leases may exist. */
static bool
is_marked(const struct st_lockmgr *m, const struct st_group *g)
{
	return (!m->unmarking && mark_of(g) % 2 == 1 &&
		   st_group_schema(g, CL_TABLE_LOCKS) == mark_of(g)) ||
	       mutate("locks_unmarked");
}

/* Advances the mark by one, and waits until that is committed. */
static bool
flip_mark(struct st_group *g)
{
	struct st_entry e = {.kind = ST_ENTRY_SCHEMA,
	    .table = CL_TABLE_LOCKS,
	    .version = st_mark_next(mark_of(g))};

	return st_propose_entry(g, &e);
}

void
st_lockmgr_sweep(struct st_node *n)
{
	struct st_lockmgr *m = n->rowlocks->manager;
	struct st_group *g = take_over(m);

	if (!g)
		return;
	if (now_us(m) >= recovery_end(m, true) && is_marked(m, g) &&
	    mark_of(g) % 2 == 1 && log_all(m)) {
		m->unmarking = true;
		(void)flip_mark(g);
		m->unmarking = false;
	}
	(void)st_lock_log_flush(m->log);
}

void
st_lockmgr_dismiss(struct st_node *n)
{
	LIST_FOREACH(at, &n->rowlocks->manager->clients)
	{
		struct client *c = LIST_ENTRY(at, struct client, by_expiry);

		if (c->wake)
			cond_signal(c->wake);
	}
}

void
st_lockmgr_stop(struct st_node *n)
{
	st_lock_log_stop(n->rowlocks->manager->log);
}

/* ---- requests ---- */

struct request {
	struct st_lockmgr *mgr;
	const struct cl_objects_lock *msg;
	const uint8_t *session;
	struct raft_term term;
	uint64_t until_us;
	struct cond wake;
};

/* Makes the session's entries match its complete list.  Returns false if the
 * list has a lock that another session may have held in the meantime. */
static bool
reconcile(
    struct st_lockmgr *m, struct client *c, const struct cl_objects_lock *msg)
{
	bool recovering = (m->inherited || c->incomplete) &&
			  now_us(m) < recovery_end(m, true);
	struct entry *e;

	for (uint32_t i = 0; i < msg->n_held; i++) {
		const struct cl_object_lock *l = &msg->held[i];

		e = entry_find(m, c, l);
		if (!(e && e->granted) && is_leased(l) && !recovering)
			return false;
		e = e ? e : entry_add(m, c, l);
		e->granted = e->reported = true;
		if (c->waiting == e)
			c->waiting = NULL;
	}
	e = msg->n_wanted ? entry_find(m, c, msg->wanted) : NULL;
	if (e && !e->reported) {
		/* Grant it again: it may stem from a delayed report. */
		e->reported = true;
		e->granted = false;
		c->waiting = e;
	}
	LIST_FOREACH_SAFE(at, &c->entries)
	{
		e = LIST_ENTRY(at, struct entry, of_client);
		if (!e->reported)
			entry_remove(m, e);
		e->reported = false;
	}
	client_settle(m, c);
	return true;
}

static void
apply_changes(
    struct st_lockmgr *m, struct client *c, const struct cl_objects_lock *msg)
{
	for (uint32_t i = 0; i < msg->n_released; i++) {
		struct entry *e = entry_find(m, c, &msg->released[i]);

		if (e)
			entry_remove(m, e);
	}
	if (c->waiting &&
	    (!msg->n_wanted || entry_find(m, c, msg->wanted) != c->waiting))
		entry_remove(m, c->waiting);
}

/* Renews the lease, applies what the session reports and queues its request.
 * Does not yield. */
static enum cl_lock_state
admit(struct request *r)
{
	const struct cl_objects_lock *msg = r->msg;
	struct st_lockmgr *m = r->mgr;
	struct client *c = client_find(m, r->session);

	if ((c && msg->sequence <= c->sequence) ||
	    (msg->base && (!c || c->sequence != msg->base)))
		return CL_LOCKS_RESEND;
	/* A list without the challenge may be older than the logged locks. */
	if (c && c->restored && msg->challenge != m->challenge &&
	    !mutate("lock_report_unchallenged"))
		return CL_LOCKS_RESEND;
	if (!c && !msg->n_held && m->n_clients >= CLIENTS_MAX)
		return CL_LOCKS_FULL;
	c = c ? c : client_add(m, r->session);
	m->served = true;
	client_interrupt(c);
	c->sequence = msg->sequence;
	c->by.age = msg->age;
	c->expires_us = now_us(m) + CL_LOCK_LEASE_US;
	list_del(&c->by_expiry);
	list_push(&m->clients, &c->by_expiry);
	if (msg->base) {
		apply_changes(m, c, msg);
	} else if (!reconcile(m, c, msg)) {
		client_remove(m, c);
		return CL_LOCKS_LOST;
	}
	if (msg->n_wanted && !entry_find(m, c, msg->wanted)) {
		if (m->n_entries >= ENTRIES_MAX)
			return CL_LOCKS_FULL;
		c->waiting = entry_add(m, c, msg->wanted);
		c->waits_since_us = now_us(m);
		/* Two sessions upgrade their locks: waiting cannot help. */
		if (msg->wait_us && meets_upgrade(m, c->waiting)) {
			entry_remove(m, c->waiting);
			metric_inc(M_NODE_DEADLOCKS);
			return CL_LOCKS_DEADLOCK;
		}
	}
	return c->waiting ? CL_LOCKS_WAITING : CL_LOCKS_OK;
}

/* After a wait: the request's session, or NULL if the term has ended or a later
 * request has replaced this one. */
static struct client *
client_again(struct request *r, struct st_group **g)
{
	struct client *c;

	*g = refresh(r->mgr);
	c = client_find(r->mgr, r->session);
	if (c && c->wake == &r->wake)
		c->wake = NULL;
	return *g && c && c->sequence == r->msg->sequence &&
		       raft_term_cmp(&r->term, &r->mgr->term) == 0
		   ? c
		   : NULL;
}

/* Whether a restored lock on the object may turn out to have been released. */
static bool
awaits_report(const struct st_lockmgr *m, const struct entry *e)
{
	if (now_us(m) >= m->led_us + REPORT_US)
		return false;
	LIST_FOREACH(at, bucket_of(m, &e->lock))
	{
		const struct entry *x = LIST_ENTRY(at, struct entry, bucket);

		if (x->client->restored && same_object(&x->lock, &e->lock))
			return true;
	}
	return false;
}

/* The wait is over and the lock is taken. */
static enum cl_lock_state
give_up(struct request *r, struct client *c)
{
	struct st_lock_owner me = c->by;
	struct st_group *g;

	if (!r->msg->wait_us) {
		if (awaits_report(r->mgr, c->waiting))
			return CL_LOCKS_RECOVERING;
		entry_remove(r->mgr, c->waiting);
		return CL_LOCKS_WAITING;
	}
	if (r->msg->wait_us < ST_DEADLOCK_LOOK_US ||
	    !st_deadlock(r->mgr->node, &me))
		return CL_LOCKS_WAITING;
	c = client_again(r, &g);
	if (!c)
		return CL_LOCKS_RESEND;
	entry_remove(r->mgr, c->waiting);
	return CL_LOCKS_DEADLOCK;
}

/* The session hears of a grant only when every later leader will know it. */
static enum cl_lock_state
log_grant(struct request *r)
{
	struct st_lock_log *log = r->mgr->log;
	struct st_group *g;

	while (client_again(r, &g)) {
		if (st_lock_log_covers(log, r->session, r->msg->wanted) ||
		    mutate("lock_grant_unlogged"))
			return CL_LOCKS_OK;
		st_lock_log_touch(log, r->session, true);
		if (!st_lock_log_flush(log))
			break;
	}
	return CL_LOCKS_RESEND;
}

/* Grants the queued request as soon as possible. */
static enum cl_lock_state
grant(struct request *r)
{
	struct st_lockmgr *m = r->mgr;
	bool leased = is_leased(r->msg->wanted);
	struct st_group *g;
	struct client *c;

	while ((c = client_again(r, &g))) {
		uint64_t now = now_us(m), until = r->until_us;
		uint64_t recovered = recovery_end(m, leased);
		bool logs = leased && st_lock_log_is_writable(m->log);

		if (c->waiting->steps_back) {
			entry_remove(m, c->waiting);
			return CL_LOCKS_STEP_BACK;
		}
		if (is_blocked(m, c->waiting, NULL) &&
		    !mutate("lock_conflict_ignored")) {
			if (now >= until)
				return give_up(r, c);
		} else if (now < recovered && !mutate("locks_not_recovered")) {
			if (now >= until)
				return CL_LOCKS_RECOVERING;
			until = now + RECOVERY_POLL_US;
		} else if (!leased || logs || is_marked(m, g)) {
			struct entry *e = c->waiting;

			e->granted = true;
			c->waiting = NULL;
			check(m, c, e, NULL);
			return logs ? log_grant(r) : CL_LOCKS_OK;
		} else if (m->unmarking ||
			   st_group_schema(g, CL_TABLE_LOCKS) != mark_of(g)) {
			if (now >= until + CL_LOCK_RENEW_US)
				return CL_LOCKS_RECOVERING;
			until = now + MARK_POLL_US;
		} else if (flip_mark(g)) {
			continue;
		} else {
			break;
		}
		if (m->node->state > ST_NODE_SERVING)
			break;
		c->wake = &r->wake;
		if (cond_wait(&r->wake, until) == WAKE_CANCEL) {
			(void)client_again(r, &g);
			break;
		}
	}
	return CL_LOCKS_RESEND;
}

static bool
has_barrier(const struct cl_object_lock *l)
{
	return l->kind == CL_LOCK_ON_TABLE && l->mode >= CL_SHARE &&
	       is_leased(l);
}

/* Adds the optional fields of the answer. */
static void
annotate(const struct request *r, struct cl_objects_locked *out)
{
	const struct st_lockmgr *m = r->mgr;
	uint64_t now = now_us(m);

	out->unlogged = st_lock_log_is_pending(m->log, r->session);
	if (out->state == CL_LOCKS_RESEND)
		out->challenge = m->challenge;
	if (!r->msg->n_wanted || !has_barrier(r->msg->wanted))
		return;
	for (uint32_t i = 0; i < MEMBER_BITS; i++)
		if (now < m->started_until_us[i])
			out->started |= cl_member_bit(i);
}

static struct st_serving
serving_of(struct st_node *n, struct arena *a, uint64_t deadline_us)
{
	return (struct st_serving){.node = n,
	    .arena = a,
	    .consistency = CL_QUORUM,
	    .gids = &st_catalog_gid,
	    .n = 1,
	    .deadline_us = deadline_us};
}

struct err *
st_lockmgr_serve(struct st_node *n, struct arena *a,
    const struct cl_objects_lock *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_objects_locked *out)
{
	struct st_serving on = serving_of(n, a, deadline_us);
	struct request r = {.mgr = n->rowlocks->manager,
	    .msg = m,
	    .session = (const uint8_t *)m->session.p};

	*out = (struct cl_objects_locked){.reason = CL_REFUSE_LEADER};
	if (m->session.len != 16 || m->base >= m->sequence ||
	    m->wait_us > CL_LOCK_RENEW_US ||
	    !st_object_locks_valid(m->held, m->n_held) ||
	    !st_object_locks_valid(m->released, m->n_released) ||
	    !st_object_locks_valid(m->wanted, m->n_wanted))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request for table or advisory locks");
	if (n->witness)
		return NULL;
	if (!st_serving_begin(&on, catalog)) {
		out->reason = (uint8_t)on.why;
		out->leader = on.n_elsewhere ? on.elsewhere[0].leader : 0;
		return NULL;
	}
	if (!take_over(r.mgr))
		return NULL;
	r.term = r.mgr->term;
	r.until_us = now_us(r.mgr) + m->wait_us;
	cond_init(&r.wake, n->world);
	out->state = (uint8_t)admit(&r);
	check(r.mgr, client_find(r.mgr, r.session), NULL, NULL);
	if (out->state == CL_LOCKS_WAITING) {
		out->state = (uint8_t)grant(&r);
		check(r.mgr, client_find(r.mgr, r.session), NULL,
		    out->state == CL_LOCKS_OK ? m->wanted : NULL);
	}
	annotate(&r, out);
	/* A deposed leader must not extend a lease. */
	if (st_serving_end(&on))
		out->reason = CL_REFUSE_NONE;
	return NULL;
}

/* ---- for nodes that start ---- */

static void
add_barriers(struct arena *a, const struct client *c, struct cl_barriers *out,
    uint32_t *cap)
{
	LIST_FOREACH(at, &c->entries)
	{
		const struct entry *e = LIST_ENTRY(at, struct entry, of_client);

		if (!e->granted || !has_barrier(&e->lock) ||
		    out->n_locks == BARRIERS_MAX)
			continue;
		out->locks = arena_more(
		    a, out->locks, out->n_locks, cap, sizeof *out->locks);
		out->locks[out->n_locks++] = (struct cl_barrier){
		    arena_str(a, str_of(c->by.session, sizeof c->by.session)),
		    c->by.age, (uint32_t)e->lock.id, e->lock.mode};
	}
}

void
st_lockmgr_barriers(struct st_node *n, struct arena *a,
    const struct cl_barriers_get *msg, uint64_t deadline_us,
    struct cl_barriers *out)
{
	struct st_serving on = serving_of(n, a, deadline_us);
	struct st_lockmgr *m = n->rowlocks->manager;
	uint32_t cap = 0;

	*out = (struct cl_barriers){.reason = CL_REFUSE_LEADER};
	if (n->witness || !st_serving_begin(&on, 0)) {
		out->leader = on.n_elsewhere ? on.elsewhere[0].leader : 0;
		return;
	}
	if (!take_over(m) || now_us(m) < recovery_end(m, false))
		return;
	if (msg->starting)
		m->started_until_us[msg->starting % MEMBER_BITS] =
		    now_us(m) + CL_LOCK_STARTED_US;
	LIST_FOREACH(at, &m->clients)
	{
		add_barriers(
		    a, LIST_ENTRY(at, struct client, by_expiry), out, &cap);
	}
	if (st_serving_end(&on))
		out->reason = CL_REFUSE_NONE;
}

/* ---- for deadlock detection and pg_locks ---- */

static uint64_t
request_of(const struct st_lockmgr *m, const struct entry *e)
{
	return e->lock.kind == CL_LOCK_ON_TABLE
		   ? st_table_request(
			 m->node, (uint32_t)e->lock.id, e->lock.mode)
		   : 0;
}

void
st_lockmgr_blockers(
    struct st_node *n, const struct st_lock_owner *of, struct st_blockers *out)
{
	struct st_lockmgr *m = n->rowlocks->manager;
	const struct client *c =
	    refresh(m) ? client_find(m, of->session) : NULL;

	if (c && c->waiting && !st_owner_has_ended(of, &c->by) &&
	    is_blocked(m, c->waiting, out))
		out->request = request_of(m, c->waiting);
}

void
st_lockmgr_end_wait(struct st_node *n, const struct cl_wait_end *end)
{
	struct st_lockmgr *m = n->rowlocks->manager;

	LIST_FOREACH(at, &m->clients)
	{
		struct client *c = LIST_ENTRY(at, struct client, by_expiry);

		if (!c->waiting || cl_session_pid(c->by.session) != end->pid)
			continue;
		if (!end->request)
			c->waiting->overtakes = true;
		else if (end->request == request_of(m, c->waiting))
			c->waiting->steps_back = true;
		if (c->wake)
			cond_signal(c->wake);
	}
}

void
st_lockmgr_each_waiter(struct st_node *n, st_waiter_fn *fn, void *arg)
{
	struct st_lockmgr *m = n->rowlocks->manager;

	(void)refresh(m);
	LIST_FOREACH(at, &m->clients)
	{
		const struct client *c =
		    LIST_ENTRY(at, struct client, by_expiry);
		struct st_blockers b = {.with_turns = true};

		if (!c->waiting || !is_blocked(m, c->waiting, &b))
			continue;
		b.request = request_of(m, c->waiting);
		fn(arg, &c->by, &b);
	}
}

static void
list_entry(
    const struct st_lockmgr *m, struct entry *e, struct st_lock_listing *out)
{
	struct cl_lock_info *info =
	    st_lock_listing_add(out, &e->client->by, &e->lock);
	struct st_blockers blockers = {.with_turns = true};

	if (!info || e->granted)
		return;
	(void)is_blocked(m, e, &blockers);
	st_lock_listing_waits(out, info, e->client->waits_since_us, &blockers);
}

void
st_lockmgr_list(struct st_node *n, struct st_lock_listing *out)
{
	struct st_lockmgr *m = n->rowlocks->manager;

	if (!refresh(m) || !m->objects)
		return;
	for (uint32_t i = 0; i < BUCKETS; i++)
		LIST_FOREACH(at, &m->objects[i])
		{
			list_entry(
			    m, LIST_ENTRY(at, struct entry, bucket), out);
		}
}
