#include "gateway/kv/rowlocks.h"

#include "base/map.h"
#include "cluster/key.h"
#include "gateway/kv/objlocks.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/source.h"
#include "gateway/kv/tablelock.h"
#include "gateway/worker/worker.h"

/* Nodes forget a session that they do not hear of for three times as long. */
#define KEEP_US    5000000u
#define GIVE_UP_US 2000000u

struct gw_rowlocks {
	struct gw_worker *worker;
	struct arena *arena;
	uint8_t session[16];
	cl_stamp age;
	uint32_t savepoint; /* the last one */
	uint32_t asked;     /* the last one before nodes were asked for rows */
	struct map *rows;   /* struct row, by table and key */
	uint32_t *members;
	uint32_t n, cap;
	struct table *tables;
	uint32_t n_tables, cap_tables;
	bool blocks_reads;
	struct gw_object_locks *objects; /* NULL: the transaction has none */
	struct cl_point watched;         /* without a key: none */
	bool over;
	bool kept; /* its fiber runs, and frees it */
	struct cond wake;
	struct cond noted; /* no fiber waits for these answers */
};

struct table {
	uint32_t id;
	enum cl_table_mode mode;
	uint32_t savepoint;
	bool implied; /* only by row locks */
	bool barrier;
	const struct gw_call *note; /* if set, its answer confirms the entry */
};

struct row {
	enum sql_row_lock lock;
	uint32_t savepoint; /* the last one before it was locked so */
	struct row *weaker; /* how it was locked before that; or NULL */
};

struct gw_rowlocks *
gw_rowlocks_new(struct gw_worker *w, struct gw_ops *ops)
{
	struct arena *a = arena_new(w->world->arena, "row locks");
	struct gw_rowlocks *l = NEW(a, struct gw_rowlocks);

	l->worker = w;
	l->arena = a;
	memcpy(l->session, ops->session, sizeof l->session);
	/* Blocks of one millisecond are told apart by chance. */
	l->age =
	    (gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world)) &
		~(cl_stamp)UINT16_MAX) |
	    world_random_below(w->world, UINT16_MAX);
	if (l->age <= ops->age)
		l->age = ops->age + 1;
	ops->age = l->age;
	l->rows = map_new(a);
	cond_init(&l->wake, w->world);
	cond_init(&l->noted, w->world);
	return l;
}

cl_stamp
gw_rowlocks_age(const struct gw_rowlocks *l)
{
	return l->age;
}

/* Says something to every member that was asked; what they answer does not
 * matter. */
static void
tell_all(struct gw_rowlocks *l, uint16_t kind, const void *msg)
{
	struct gw_worker *w = l->worker;
	struct arena *a = arena_new(l->arena, "calls");
	struct gw_call *calls = NEW_N(a, struct gw_call, l->n + 1);
	uint64_t until = world_mono_us(w->world) + GIVE_UP_US;
	uint32_t n = l->n;
	struct cond answered;

	cond_init(&answered, w->world);
	for (uint32_t i = 0; i < n; i++) {
		struct gw_peer *p = gw_peers_member(
		    w->peers, gw_catalog_now(w->catalog), l->members[i]);

		calls[i].arena = a;
		calls[i].wake = &answered;
		if (p)
			gw_call_begin(p, &calls[i], kind, msg);
	}
	for (uint32_t i = 0; i < n; i++)
		if (calls[i].state != GW_CALL_NEW)
			(void)gw_call_wait(&calls[i], until);
	arena_free(a);
}

/* A node that has restarted has forgotten the barriers. */
static void
repeat_barriers(struct gw_rowlocks *l)
{
	for (uint32_t i = 0; i < l->n_tables && !l->over; i++) {
		const struct table *t = &l->tables[i];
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
			tell_all(l, CL_MSG_TABLE_LOCK, &m);
		/* A node does not answer: do not delay the next renewal. */
		if (world_mono_us(l->worker->world) >= begun + GIVE_UP_US)
			return;
	}
}

static void
keep_fiber(void *arg)
{
	struct gw_rowlocks *l = arg;
	struct str session = str_of(l->session, sizeof l->session);
	struct cl_lock still = {.session = session, .age = l->age};
	struct cl_lock watched = {.session = session,
	    .age = l->age,
	    .strength = CL_ROW_UPDATE,
	    .wait_us = GIVE_UP_US / 2,
	    .points = &l->watched,
	    .n_points = 1};
	struct cl_unlock end = {.session = session, .age = l->age};

	while (!l->over) {
		uint64_t next = world_mono_us(l->worker->world) + KEEP_US;

		while (!l->over && cond_wait(&l->wake, next) == WAKE_EVENT)
			;
		if (!l->over)
			tell_all(l, CL_MSG_LOCK,
			    l->watched.key.len ? &watched : &still);
		if (!l->over && l->watched.key.len)
			tell_all(l, CL_MSG_LOCK, &still);
		repeat_barriers(l);
	}
	tell_all(l, CL_MSG_UNLOCK, &end);
	arena_free(l->arena);
}

void
gw_rowlocks_end(struct gw_rowlocks *l)
{
	struct gw_object_locks *objects;

	if (!l)
		return;
	objects = l->objects;
	l->over = true;
	if (l->kept)
		cond_broadcast(&l->wake);
	else
		arena_free(l->arena);
	gw_objects_rollback(objects, 0);
}

void
gw_rowlocks_at(struct gw_rowlocks *l, uint32_t member)
{
	l->asked = l->savepoint;
	for (uint32_t i = 0; i < l->n; i++)
		if (l->members[i] == member)
			return;
	l->members =
	    arena_more(l->arena, l->members, l->n, &l->cap, sizeof *l->members);
	l->members[l->n++] = member;
	if (l->kept)
		return;
	l->kept = true;
	fiber_spawn(
	    l->worker->world, "row locks", FIBER_STACK_NODE, keep_fiber, l);
}

void
gw_rowlocks_watch(struct gw_rowlocks *l, const struct gw_route *to,
    const struct cl_point *row)
{
	uint32_t asked = l->asked;

	l->watched = *row;
	l->watched.key = arena_str(l->arena, row->key);
	for (uint32_t i = 0; i < to->n; i++)
		gw_rowlocks_at(l, to->members[i]);
	l->asked = asked;
}

static struct str
row_name(struct arena *a, uint32_t table, struct str key)
{
	struct buf b;

	buf_init(&b, a);
	buf_be32(&b, table);
	buf_str(&b, key);
	return buf_view(&b);
}

static struct row *
row_of(const struct gw_rowlocks *l, uint32_t table, struct str key)
{
	struct arena *a = arena_new(l->arena, "name");
	struct row *r = map_get(l->rows, row_name(a, table, key));

	arena_free(a);
	return r;
}

void
gw_rowlocks_have(struct gw_rowlocks *l, uint32_t table, struct str key,
    enum sql_row_lock lock)
{
	struct row *has = row_of(l, table, key), *r;

	if (has && has->lock >= lock)
		return;
	r = NEW(l->arena, struct row);
	*r = (struct row){lock, l->savepoint, has};
	map_put(l->rows, row_name(l->arena, table, key), r);
}

enum sql_row_lock
gw_rowlocks_has(const struct gw_rowlocks *l, uint32_t table, struct str key)
{
	const struct row *r = row_of(l, table, key);

	return r ? r->lock : SQL_ROW_FREE;
}

/* ---- table locks and advisory locks ---- */

void
gw_rowlocks_use_objects(struct gw_rowlocks *l, struct gw_object_locks *objects)
{
	l->objects = objects;
}

static bool
is_confirmed(const struct table *t)
{
	const struct gw_call *c = t->note;

	return !c || (c->state == GW_CALL_DONE && c->result == GW_OK &&
			 c->reply_kind == CL_MSG_OBJECTS_LOCKED &&
			 ((const struct cl_objects_locked *)c->reply)->state ==
			     CL_LOCKS_OK);
}

static bool
has_table(const struct gw_rowlocks *l, uint32_t table, enum cl_table_mode mode,
    bool implied)
{
	for (uint32_t i = l->n_tables; i-- > 0;)
		if (l->tables[i].id == table && l->tables[i].mode == mode &&
		    l->tables[i].implied == implied && !l->tables[i].note)
			return true;
	return false;
}

bool
gw_rowlocks_has_table(
    const struct gw_rowlocks *l, uint32_t table, enum cl_table_mode mode)
{
	return has_table(l, table, mode, false);
}

bool
gw_rowlocks_in_table(const struct gw_rowlocks *l, uint32_t table)
{
	for (uint32_t i = 0; i < l->n_tables; i++)
		if (l->tables[i].id == table && l->tables[i].implied)
			return true;
	return false;
}

static void
add_table(struct gw_rowlocks *l, struct table t)
{
	if (has_table(l, t.id, t.mode, t.implied))
		return;
	l->tables = arena_more(l->arena, l->tables, l->n_tables, &l->cap_tables,
	    sizeof *l->tables);
	t.savepoint = l->savepoint;
	l->tables[l->n_tables++] = t;
}

void
gw_rowlocks_have_table(struct gw_rowlocks *l, uint32_t table,
    enum cl_table_mode mode, bool barrier)
{
	add_table(
	    l, (struct table){.id = table, .mode = mode, .barrier = barrier});
	l->blocks_reads |= barrier && mode == CL_ACCESS_EXCLUSIVE;
}

void
gw_rowlocks_imply(struct gw_rowlocks *l, uint32_t table, enum cl_row_lock lock)
{
	add_table(l, (struct table){.id = table,
			 .mode = cl_mode_of_row_lock(lock),
			 .implied = true});
}

static void
abandon_call(void *call)
{
	gw_call_abandon(call, NULL);
}

void
gw_rowlocks_note_insert(
    struct gw_stmt *s, const struct cl_table *t, struct str key)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	struct gw_rowlocks *l = s->locks;
	struct cl_table_lock *m;
	struct gw_peer *peer;
	struct gw_call *call;
	struct gw_route to;
	uint32_t member;

	if (!l || !gw_locks_available(s))
		return;
	for (uint32_t i = 0; i < l->n_tables; i++)
		if (l->tables[i].id == t->id &&
		    l->tables[i].mode >= CL_ROW_EXCLUSIVE)
			return;
	if (!gw_route_row(c, t, key, &to))
		return;
	/* Any node will do, and one that has row locks gets UNLOCK anyway. */
	member =
	    l->n ? l->members[0] : gw_leaders_find(s->worker->leaders, &to);
	peer = gw_peers_member(s->worker->peers, c, member);
	if (!peer)
		return;
	m = NEW(l->arena, struct cl_table_lock);
	*m = (struct cl_table_lock){
	    .session = str_of(l->session, sizeof l->session),
	    .age = l->age,
	    .savepoint = l->savepoint,
	    .table = t->id,
	    .step = CL_NOTE_INSERT};
	call = NEW(l->arena, struct gw_call);
	*call = (struct gw_call){.arena = l->arena, .wake = &l->noted};
	arena_cleanup(l->arena, abandon_call, call);
	add_table(l, (struct table){.id = t->id,
			 .mode = CL_ROW_EXCLUSIVE,
			 .implied = true,
			 .note = call});
	gw_rowlocks_at(l, member);
	gw_call_begin(peer, call, CL_MSG_TABLE_LOCK, m);
}

/* A barrier whose mode conflicts with a lock of this transaction cannot have
 * been granted yet. */
uint8_t
gw_rowlocks_passes(const struct gw_rowlocks *l, uint32_t table)
{
	uint32_t conflicts = 0;
	uint8_t passes = 0;

	for (uint32_t i = 0; i < l->n_tables; i++)
		if (l->tables[i].id == table && is_confirmed(&l->tables[i]))
			conflicts |= cl_mode_conflicts(l->tables[i].mode);
	for (int mode = CL_SHARE; mode <= CL_ACCESS_EXCLUSIVE; mode++)
		if (conflicts & CL_MODE_BIT(mode))
			passes |= cl_lock_passes((enum cl_table_mode)mode);
	return passes;
}

bool
gw_rowlocks_blocks_reads(const struct gw_rowlocks *l)
{
	return l && l->blocks_reads;
}

static void
forget_tables(struct gw_rowlocks *l, uint32_t savepoint)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < l->n_tables; i++)
		if (l->tables[i].savepoint < savepoint)
			l->tables[kept++] = l->tables[i];
	l->n_tables = kept;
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
	struct str name;
	void *value;
	size_t at = 0;

	forget_tables(l, savepoint);
	gw_objects_rollback(l->objects, savepoint);
	if (l->asked < savepoint)
		return;
	while (map_next(l->rows, &at, &name, &value)) {
		struct row *r = value;

		while (r->weaker && r->savepoint >= savepoint)
			*r = *r->weaker;
		if (r->savepoint >= savepoint)
			map_del(l->rows, name);
	}
	l->asked = savepoint - 1;
	/* What is asked for from now on is none of that. */
	l->savepoint++;
	tell_all(l, CL_MSG_UNLOCK, &since);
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

struct err *
gw_rowlocks_await(
    struct gw_stmt *s, struct arena *a, const struct cl_proposed *held)
{
	struct sql_source *src = gw_source_new(a, s);
	struct sql_scan_req what = {.lock = SQL_ROW_UPDATE};
	uint32_t table, role = s->as_role;
	struct sql_row row;
	struct err *e;
	struct str pk;
	uint16_t slot;
	bool found;

	if (cl_key_split(held->rows[0].key, &table, &slot, &pk))
		what.table = cl_catalog_table(s->catalog, table);
	if (held->failed <= CL_ROW_UPDATE)
		what.lock =
		    (enum sql_row_lock)(SQL_ROW_KEY_SHARE + held->failed);
	if (!what.table || !gw_rowlocks_of(s))
		return gw_stmt_backoff(s, 1)
			   ? NULL
			   : gw_stmt_unreached(
				 s, a, gw_refusal_text(CL_REFUSE_LOCKED));
	/* Whether it may be written has been looked at. */
	s->as_role = 0;
	e = src->ops->get(src, a, &what, &pk, 1, &row, &found);
	s->as_role = role;
	return e;
}
