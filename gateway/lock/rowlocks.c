#include "gateway/lock/rowlocks_int.h"

#include <xxhash.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/key_set.h"
#include "expr/seq_row.h"
#include "expr/table.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/source.h"
#include "gateway/lock/objlocks.h"
#include "gateway/worker/renewal.h"
#include "gateway/worker/retry.h"

/* Barriers that every node has granted are repeated once in so many renewals.
 */
#define BARRIER_TURNS 5u
#define WATCH_US      1000000u
/* Blocks that begin within so many stamps, 32 us, are told apart by chance. */
#define AGE_STEP 2048u
/* A renewal or a release follows the locks for so many rounds of requests. */
#define ROUNDS_MAX 8u
/* Of further locks only the tokens are kept. They are requested again if
 * needed. */
#define KNOWN_ROWS_MAX 200000u
/* In a label of gw_rowlocks.further, beside the token: as in struct row. */
#define REGRANTED UINT64_C(1)
/* Of the locked rows that a transaction remembers. */
#define VALUES_BYTES (256u << 10)

struct row {
	enum sql_row_lock lock;
	uint32_t savepoint; /* the last one before it was locked so */
	struct row *weaker; /* how it was locked before that; or NULL */
	bool known;       /* `value` is the row that came with the lock, ... */
	uint64_t version; /* ... at this version of its table */
	struct str value;
	uint64_t token; /* of the first grant; 0: none */
	bool regranted; /* a later grant had another token */
};

/* A row has got an entry, or a stronger lock. */
struct change {
	struct change *older;
	uint32_t savepoint;
	uint32_t highest; /* among it and the older ones (gw_rowlocks_apart) */
	struct str name;  /* in gw_rowlocks.rows */
};

static uint64_t renew(void *arg, struct arena *scratch);

static void
free_locks(void *arg)
{
	struct gw_rowlocks *l = arg;

	if (!l->awaited && !l->renewal.running)
		arena_free(l->arena);
}

static const struct gw_renewal_ops renewal_ops = {
    "row locks", FIBER_STACK_NODE, renew, free_locks};

struct gw_rowlocks *
gw_rowlocks_new(struct gw_worker *w, struct gw_ops *ops)
{
	struct arena *a = arena_new(w->world->arena, "row locks");
	struct gw_rowlocks *l = NEW(a, struct gw_rowlocks);

	l->worker = w;
	l->arena = a;
	memcpy(l->session, ops->session, sizeof l->session);
	l->age = gw_clock_aligned(gw_peers_clock(w->peers),
		     world_mono_us(w->world), world_wall_us(w->world)) /
		     AGE_STEP * AGE_STEP +
		 world_random_below(w->world, AGE_STEP);
	if (l->age <= ops->age)
		l->age = ops->age + 1;
	ops->age = l->age;
	l->rows = map_new(a);
	l->name = NEW(a, struct buf);
	buf_init(l->name, a);
	cond_init(&l->noted, w->world);
	cond_init(&l->answered, w->world);
	gw_renewal_init(&l->renewal, w->world, a, &renewal_ops, l);
	return l;
}

cl_stamp
gw_rowlocks_age(const struct gw_rowlocks *l)
{
	return l->age;
}

/* Returns the nodes that may have copies of the locks at the called node. One
 * that does not answer may have passed them to any other before it stopped. */
static uint64_t
heirs_of(const struct gw_call *c)
{
	if (c->state != GW_CALL_DONE || c->result != GW_OK)
		return UINT64_MAX;
	if (c->reply_kind == CL_MSG_ROWS)
		return ((const struct cl_rows *)c->reply)->heirs;
	return c->reply_kind == CL_MSG_PONG
		   ? ((const struct cl_pong *)c->reply)->heirs
		   : 0;
}

/* Sends the message to those of l->members whose bits are in `among`. Returns
 * their heirs, and adds the members that have not answered to *silent. A node
 * that has timed out gets only the last UNLOCK, which delays no statement. The
 * end of a transaction waits for no new connection at all. */
static uint64_t
tell(struct gw_rowlocks *l, uint64_t among, uint16_t kind, const void *msg,
    uint64_t wait_us, uint64_t *silent)
{
	struct gw_worker *w = l->worker;
	struct arena *a = arena_new(l->arena, "calls");
	struct gw_call *calls = NEW_N(a, struct gw_call, l->n + 1);
	uint64_t *bits = NEW_N(a, uint64_t, l->n + 1);
	uint64_t until = world_mono_us(w->world) + wait_us, heirs = 0;
	uint32_t n = l->n;
	struct cond answered;

	cond_init(&answered, w->world);
	for (uint32_t i = 0; i < n; i++) {
		struct gw_peer *p = gw_peers_member(
		    w->peers, gw_catalog_now(w->catalog), l->members[i]);

		bits[i] = among & cl_member_bit(l->members[i]);
		calls[i].arena = a;
		calls[i].wake = &answered;
		if (p && bits[i] &&
		    (l->released || !gw_peer_lost(p, kind) ||
			(!l->over && !gw_peer_timed_out(p))))
			gw_call_begin(p, &calls[i], kind, msg);
	}
	for (uint32_t i = 0; i < n; i++) {
		if (calls[i].state == GW_CALL_NEW ||
		    gw_call_wait(&calls[i], until) != GW_OK)
			*silent |= bits[i];
		if (bits[i])
			heirs |= heirs_of(&calls[i]);
	}
	arena_free(a);
	return heirs;
}

static void
tell_all(
    struct gw_rowlocks *l, uint16_t kind, const void *msg, uint64_t wait_us)
{
	(void)tell(l, UINT64_MAX, kind, msg, wait_us, &(uint64_t){0});
}

/* Returns whether the member is new. */
static bool
add_member(struct gw_rowlocks *l, uint32_t member)
{
	for (uint32_t i = 0; i < l->n; i++)
		if (l->members[i] == member)
			return false;
	l->members =
	    arena_more(l->arena, l->members, l->n, &l->cap, sizeof *l->members);
	l->members[l->n++] = member;
	return true;
}

/* Returns the heirs that were not among l->members. */
static uint64_t
add_heirs(struct gw_rowlocks *l, uint64_t heirs)
{
	const struct cl_catalog *c = gw_catalog_now(l->worker->catalog);
	const struct cl_object *o;
	uint64_t added = 0;
	size_t at = 0;

	while (heirs && (o = cl_each(c, CL_MEMBER, &at)))
		if (!o->u.member.witness && (heirs & cl_member_bit(o->id)) &&
		    add_member(l, o->id))
			added |= cl_member_bit(o->id);
	return added;
}

/* Sends a renewal or an UNLOCK to every node that may have the locks. An heir
 * gets the UNLOCK again, because it may have copied the locks after its first.
 * Returns whether all have answered. */
static bool
tell_holders(
    struct gw_rowlocks *l, uint16_t kind, const void *msg, uint64_t wait_us)
{
	uint64_t next = UINT64_MAX, silent = 0;

	for (unsigned round = 0; next && round < ROUNDS_MAX; round++) {
		uint64_t heirs = tell(l, next, kind, msg, wait_us, &silent);

		if (!heirs || mutate("heirs_not_told") ||
		    cl_catalog_cluster(gw_catalog_now(l->worker->catalog))
			    ->level < CL_FEATURE_LOCK_TRANSFER)
			break;
		next = add_heirs(l, heirs);
		if (kind == CL_MSG_UNLOCK && (next || !round))
			next |= heirs & ~silent;
	}
	return !silent;
}

/* A slow node is waited for as long as it could keep the locks without
 * renewals. The link's failure detector ends the wait for a dead one. */
static bool
unlock(struct gw_rowlocks *l, const struct cl_unlock *m)
{
	return tell_holders(l, CL_MSG_UNLOCK, m, CL_ROWS_LEASE_US);
}

/* For nodes that were unreachable. */
static void
repeat_barriers(struct gw_rowlocks *l)
{
	for (uint32_t i = 0; i < l->n_tables && !l->over; i++) {
		const struct gw_held_table *t = &l->tables[i];
		struct cl_table_lock m = {
		    .session = str_of(l->session, sizeof l->session),
		    .age = l->age,
		    .savepoint = t->savepoint,
		    .table = t->id,
		    .mode = (uint8_t)t->mode,
		    .step = t->mode == CL_ACCESS_EXCLUSIVE ? CL_BLOCK_READERS
							   : CL_BLOCK_WRITERS};
		uint64_t begun = world_mono_us(l->worker->world);

		if (t->barrier && t->mode != CL_SCHEMA_CHANGE)
			tell_all(l, CL_MSG_TABLE_LOCK, &m, CL_ROWS_RENEW_US);
		/* A node does not answer: do not delay the next renewal. */
		if (world_mono_us(l->worker->world) >= begun + CL_ROWS_RENEW_US)
			return;
	}
}

static uint64_t
renew(void *arg, struct arena *scratch)
{
	struct gw_rowlocks *l = arg;
	struct str session = str_of(l->session, sizeof l->session);
	struct cl_lock still = {.session = session, .age = l->age};
	struct cl_lock watched = {.session = session,
	    .age = l->age,
	    .strength = CL_ROW_UPDATE,
	    .wait_us = WATCH_US,
	    .n_points = 1};
	struct cl_unlock end = {.session = session, .age = l->age};
	uint64_t next = world_mono_us(l->worker->world) + CL_ROWS_RENEW_US;
	bool complete;

	(void)scratch;
	for (uint32_t i = 0; i < l->n_watched && !l->over; i++) {
		struct cl_point row = l->watched[i];

		watched.points = &row;
		tell_all(l, CL_MSG_LOCK, &watched, CL_ROWS_RENEW_US);
	}
	gw_rowlocks_report_if_cut_off(l);
	if (!l->over)
		(void)tell_holders(l, CL_MSG_LOCK, &still, CL_ROWS_RENEW_US);
	if (++l->turns % BARRIER_TURNS == 0 || l->barriers_in_doubt)
		repeat_barriers(l);
	if (!l->over)
		return next;
	end.commits = l->commits;
	end.n_commits = l->n_commits;
	complete = unlock(l, &end);
	l->released = true;
	cond_signal(&l->answered);
	if (!complete)
		(void)unlock(l, &end);
	return GW_RENEW_END;
}

void
gw_rowlocks_end(struct gw_rowlocks *l)
{
	if (!l)
		return;
	l->over = l->awaited = true;
	if (l->listed)
		list_del(&l->link);
	if ((l->renewal.running || l->n) && !mutate("unlock_deferred"))
		gw_renewal_wake(&l->renewal);
	gw_objects_rollback(l->objects, 0);
	while (l->renewal.running && !l->released &&
	       !mutate("unlock_deferred") && !mutate("unlock_unawaited") &&
	       cond_wait(&l->answered, WORLD_FOREVER) == WAKE_EVENT)
		;
	l->awaited = false;
	free_locks(l);
}

void
gw_rowlocks_at(struct gw_rowlocks *l, uint32_t member)
{
	/* A lock of no savepoint must not hide the earlier requests. */
	if (l->savepoint > l->asked)
		l->asked = l->savepoint;
	if (add_member(l, member))
		gw_renewal_start(&l->renewal, CL_ROWS_RENEW_US);
}

void
gw_rowlocks_released(struct gw_rowlocks *l, uint32_t member)
{
	/* A renewal may have overtaken the answer and taken a lock again. */
	if (l->renewal.running || l->had_barrier || l->n_noted ||
	    l->has_reported)
		return;
	for (uint32_t i = 0; i < l->n; i++)
		if (l->members[i] == member)
			l->members[i] = l->members[--l->n];
}

void
gw_rowlocks_report(
    struct gw_rowlocks *l, const struct cl_commit_notice *commits, uint32_t n)
{
	l->commits = arena_dup(l->arena, commits, n * sizeof *commits);
	l->n_commits = n;
}

bool
gw_rowlocks_unlocks_at(const struct gw_rowlocks *l, uint32_t member)
{
	for (uint32_t i = 0; i < l->n; i++)
		if (l->members[i] == member)
			return !l->renewal.running && !l->had_barrier &&
			       !l->objects;
	return false;
}

bool
gw_rowlocks_any(const struct gw_rowlocks *l)
{
	return l->n > 0;
}

void
gw_rowlocks_watch(struct gw_rowlocks *l, const struct gw_route *to,
    const struct cl_point *row)
{
	uint32_t asked = l->asked;

	l->watched = arena_more(
	    l->arena, l->watched, l->n_watched, &l->cap_watched, sizeof *row);
	l->watched[l->n_watched] = *row;
	l->watched[l->n_watched++].key = arena_str(l->arena, row->key);
	for (uint32_t i = 0; i < to->n; i++)
		gw_rowlocks_at(l, to->members[i]);
	l->asked = asked;
}

/* The result is valid until the next call. */
static struct str
row_name(const struct gw_rowlocks *l, uint32_t table, struct str key)
{
	l->name->len = 0;
	buf_be32(l->name, table);
	buf_str(l->name, key);
	return buf_view(l->name);
}

static struct row *
row_of(const struct gw_rowlocks *l, uint32_t table, struct str key)
{
	return map_count(l->rows) ? map_get(l->rows, row_name(l, table, key))
				  : NULL;
}

static uint64_t
further_hash(uint32_t table, struct str key, enum sql_row_lock lock)
{
	return XXH3_64bits_withSeed(
	    key.p, key.len, (uint64_t)table << 8 | lock);
}

static void
add_further(struct gw_rowlocks *l, uint32_t table, struct str key,
    enum sql_row_lock lock, uint64_t token)
{
	uint64_t *first;

	if (!l->further) {
		l->further = cl_key_set_new(l->arena);
		arena_spill(
		    cl_key_set_arena(l->further), &l->worker->conf->spill);
	}
	l->further_locks |= 1u << lock;
	first = cl_key_set_add(
	    l->further, further_hash(table, key, lock), l->savepoint);
	if (*first != token)
		*first |= *first ? REGRANTED : token;
}

/* As row_of, but also finds the further locks, which it builds in `room`. */
static const struct row *
grants_of(const struct gw_rowlocks *l, uint32_t table, struct str key,
    struct row room[GW_ROW_TOKENS])
{
	struct row *r = row_of(l, table, key);

	if (r || !l->further)
		return r;
	for (enum sql_row_lock k = SQL_ROW_KEY_SHARE; k <= SQL_ROW_UPDATE;
	     k++) {
		const uint64_t *first = l->further_locks & 1u << k
					    ? cl_key_set_label(l->further,
						  further_hash(table, key, k))
					    : NULL;

		if (!first)
			continue;
		*room = (struct row){.lock = k,
		    .weaker = r,
		    .token = *first & ~REGRANTED,
		    .regranted = *first & REGRANTED};
		r = room++;
	}
	return r;
}

/* The transaction's own schema changes may rewrite rows that it has locked.
 * They set barriers. */
bool
gw_rowlocks_keeps_values(const struct gw_rowlocks *l)
{
	return !l->had_barrier && l->value_bytes < VALUES_BYTES;
}

static void
push_change(struct gw_rowlocks *l, struct change *c)
{
	c->older = l->changes;
	c->highest = c->older && c->older->highest > c->savepoint
			 ? c->older->highest
			 : c->savepoint;
	l->changes = c;
}

static void
note_change(struct gw_rowlocks *l, struct str name)
{
	struct change *c = NEW(l->arena, struct change);

	c->savepoint = l->savepoint;
	c->name = arena_str(l->arena, name);
	push_change(l, c);
}

void
gw_rowlocks_have(struct gw_rowlocks *l, const struct cl_table *t,
    struct str key, enum sql_row_lock lock, struct str value, uint64_t token)
{
	struct row *r = row_of(l, t->id, key);

	/* No row is in both places. COMMIT verifies no lock of an absent row.
	 */
	if (!r && (map_count(l->rows) >= KNOWN_ROWS_MAX ||
		      (l->further && cl_key_set_count(l->further)))) {
		if (token && value.len)
			add_further(l, t->id, key, lock, token);
		return;
	}
	if (!r || r->lock < lock) {
		struct row *weaker = r;

		r = NEW(l->arena, struct row);
		*r = (struct row){
		    .lock = lock, .savepoint = l->savepoint, .weaker = weaker};
		map_put(l->rows, row_name(l, t->id, key), r);
		if (l->savepoint)
			note_change(l, buf_view(l->name));
	}
	if (lock == r->lock && !r->token)
		r->token = token;
	r->regranted |= token != r->token;
	r->known = gw_rowlocks_keeps_values(l) && value.len <= VALUES_BYTES;
	r->version = t->version;
	r->value =
	    r->known && value.len ? arena_str(l->arena, value) : STR_NONE;
	l->value_bytes += r->value.len;
}

uint32_t
gw_rowlocks_tokens(const struct gw_rowlocks *l, uint32_t table, struct str key,
    uint64_t out[GW_ROW_TOKENS])
{
	struct row room[GW_ROW_TOKENS];
	uint64_t stronger = 0;
	uint32_t n = 0;

	for (const struct row *r = l ? grants_of(l, table, key, room) : NULL; r;
	     r = r->weaker) {
		ASSERT(n < GW_ROW_TOKENS);
		if (r->token && r->token != stronger)
			out[n++] = r->token | (r->lock - SQL_ROW_KEY_SHARE);
		stronger = r->token;
	}
	return n;
}

bool
gw_rowlocks_unbroken(
    const struct gw_rowlocks *l, uint32_t table, struct str key)
{
	struct row room[GW_ROW_TOKENS];
	const struct row *last = grants_of(l, table, key, room);

	for (const struct row *r = last; r; r = r->weaker)
		if (r->token && (r->regranted || r->token != last->token))
			return false;
	return true;
}

void
gw_rowlocks_forget_tokens(struct gw_rowlocks *l)
{
	size_t at = 0;
	void *value;

	while (l && map_next(l->rows, &at, NULL, &value))
		for (struct row *r = value; r; r = r->weaker)
			r->token = 0;
	if (l && l->further)
		cl_key_set_rollback(l->further, 0);
	if (l)
		l->tried_commit = true;
}

bool
gw_rowlocks_tried_commit(const struct gw_rowlocks *l)
{
	return l->tried_commit;
}

enum sql_row_lock
gw_rowlocks_granted(const struct gw_rowlocks *l, uint32_t table, struct str key)
{
	struct row room[GW_ROW_TOKENS];
	const struct row *r = grants_of(l, table, key, room);

	return r ? r->lock : SQL_ROW_FREE;
}

enum sql_row_lock
gw_rowlocks_has(const struct gw_rowlocks *l, uint32_t table, struct str key)
{
	const struct row *r = row_of(l, table, key);

	return r ? r->lock : SQL_ROW_FREE;
}

void
gw_rowlocks_forget_value(
    struct gw_rowlocks *l, const struct cl_table *t, struct str key)
{
	for (struct row *r = row_of(l, t->id, key); r; r = r->weaker)
		r->known = false;
}

enum sql_row_lock
gw_rowlocks_value(const struct gw_rowlocks *l, const struct cl_table *t,
    struct str key, struct str *value)
{
	const struct row *r = row_of(l, t->id, key);

	*value = r ? r->value : STR_NONE;
	return r && r->known && r->version == t->version && !l->had_barrier
		   ? r->lock
		   : SQL_ROW_FREE;
}

enum gw_prefix
gw_rowlocks_prefix(const struct gw_rowlocks *l, uint32_t table, struct str key)
{
	for (unsigned i = 0; i < GW_PREFIXES; i++) {
		const struct gw_known_prefix *p = &l->prefixes[i];

		if (p->state && p->table == table &&
		    str_eq(buf_view(&p->key), key))
			return p->state;
	}
	return GW_PREFIX_UNKNOWN;
}

void
gw_rowlocks_note_prefix(
    struct gw_rowlocks *l, uint32_t table, struct str key, enum gw_prefix state)
{
	struct gw_known_prefix *p = &l->prefixes[l->n_prefixes++ % GW_PREFIXES];

	if (!p->table)
		buf_init(&p->key, l->arena);
	p->table = table;
	p->state = state;
	buf_set(&p->key, key);
}

static void
forget_row(struct gw_rowlocks *l, struct str name, uint32_t savepoint)
{
	struct row *r = map_get(l->rows, name);

	while (r && r->weaker && r->savepoint >= savepoint)
		*r = *r->weaker;
	if (r && r->savepoint >= savepoint)
		map_del(l->rows, name);
}

/* Takes no time for the rows that were locked before the savepoint. */
static void
forget_rows(struct gw_rowlocks *l, uint32_t savepoint)
{
	struct change *c, *kept = NULL;

	if (!savepoint)
		l->rows = map_new(l->arena);
	while ((c = l->changes) && c->highest >= savepoint) {
		l->changes = c->older;
		if (c->savepoint >= savepoint) {
			forget_row(l, c->name, savepoint);
		} else {
			c->older = kept;
			kept = c;
		}
	}
	while ((c = kept)) {
		kept = c->older;
		push_change(l, c);
	}
}

/* ---- savepoints ---- */

uint32_t
gw_rowlocks_savepoint(struct gw_rowlocks *l)
{
	return ++l->savepoint;
}

uint32_t
gw_rowlocks_savepoint_now(const struct gw_rowlocks *l)
{
	return l->savepoint;
}

uint32_t
gw_rowlocks_apart(struct gw_rowlocks *l, uint32_t savepoint)
{
	uint32_t was = l->savepoint;

	l->savepoint = savepoint;
	return was;
}

void
gw_rowlocks_back(struct gw_rowlocks *l, uint32_t savepoint)
{
	struct cl_unlock since = {
	    .session = str_of(l->session, sizeof l->session),
	    .age = l->age,
	    .savepoint = savepoint};

	for (unsigned i = 0; i < GW_PREFIXES; i++)
		l->prefixes[i].state = GW_PREFIX_UNKNOWN;
	gw_rowlocks_forget_tables(l, savepoint);
	gw_objects_rollback(l->objects, savepoint);
	if (l->asked < savepoint && !l->write_awaited)
		return;
	l->write_awaited = false;
	forget_rows(l, savepoint);
	if (l->further)
		cl_key_set_rollback(l->further, savepoint);
	if (l->asked >= savepoint)
		l->asked = savepoint - 1;
	/* What is asked for from now on is none of that. */
	l->savepoint++;
	(void)unlock(l, &since);
}

void
gw_rowlocks_note_waiter(struct gw_rowlocks *l)
{
	l->write_awaited = true;
}

/* ---- statements outside of blocks ---- */

struct gw_rowlocks *
gw_rowlocks_of(struct gw_stmt *s)
{
	if (s->locks || !s->alone)
		return s->locks;
	if (!s->ops->locks)
		s->ops->locks = gw_rowlocks_new(s->worker, s->ops);
	s->locks = s->ops->locks;
	return s->locks;
}

/* Returns the table of the row that is `held`, or NULL. */
static const struct cl_table *
held_row(
    const struct gw_stmt *s, const struct cl_proposed *held, struct str *pk)
{
	uint32_t table;
	uint16_t slot;

	return cl_key_split(held->rows[0].key, &table, &slot, pk)
		   ? cl_catalog_table(s->catalog, table)
		   : NULL;
}

/* The statement's privileges have been checked. */
static struct err *
get_held(struct gw_stmt *s, struct arena *a, const struct sql_get_req *what,
    struct str pk, bool *found)
{
	struct sql_source *src = gw_source_new(a, s);
	enum cl_consistency consistency = s->consistency;
	uint32_t role = s->as_role;
	struct sql_row row;
	struct err *e;

	s->as_role = 0;
	s->consistency = CL_QUORUM;
	e = src->ops->get(src, a, what, &pk, 1, &row, found);
	s->as_role = role;
	s->consistency = consistency;
	return e;
}

bool
gw_rowlocks_parent_missing(
    struct gw_stmt *s, struct arena *a, const struct cl_proposed *held)
{
	struct str pk;
	struct sql_get_req what = {.table = held_row(s, held, &pk)};
	bool found;

	return held->failed == CL_ROW_KEY_SHARE && what.table &&
	       !get_held(s, a, &what, pk, &found) && !found;
}

struct err *
gw_rowlocks_await_sequence(
    struct gw_stmt *s, struct arena *a, const struct cl_sequence *q)
{
	struct cl_table table = ex_seq_table(q);
	struct sql_get_req what = {
	    .table = &table, .lock.strength = SQL_ROW_KEY_SHARE};
	struct val id = val_int(EX_INT8, q->id);
	struct gw_stmt own = *s;
	uint32_t before;
	struct buf key;
	struct err *e;
	bool found;

	if (!gw_rowlocks_of(&own))
		return gw_stmt_check(s, a);
	table.name = arena_str(a, table.name);
	buf_init(&key, a);
	TRY(ex_table_key(a, &table, &id, &key));
	before = gw_rowlocks_savepoint(own.locks);
	e = get_held(&own, a, &what, buf_view(&key), &found);
	gw_rowlocks_back(own.locks, before);
	gw_stmt_progress(s);
	return e;
}

struct err *
gw_rowlocks_await(struct gw_stmt *s, struct arena *a,
    const struct cl_proposed *held, bool *gone)
{
	struct str pk;
	struct sql_get_req what = {.table = held_row(s, held, &pk),
	    .lock.strength = SQL_ROW_UPDATE,
	    .untouched = gone != NULL};
	struct cur key = cur_of(held->rows[0].key);
	const struct cl_sequence *q =
	    cl_catalog_sequence(s->catalog, cur_be32(&key));
	bool found;

	if (q && (s->locks || s->alone))
		return gw_rowlocks_await_sequence(s, a, q);
	if (held->failed <= CL_ROW_UPDATE)
		what.lock.strength =
		    (enum sql_row_lock)(SQL_ROW_KEY_SHARE + held->failed);
	if (!what.table || !gw_rowlocks_of(s))
		return gw_retry(s, a, 1, gw_refusal_text(CL_REFUSE_LOCKED));
	TRY(get_held(s, a, &what, pk, &found));
	if (gone)
		*gone = !found;
	return NULL;
}
