/* The table locks that a transaction has taken or implied, and the notes by
 * which the nodes learn of writes that have requested no row lock. */
#include "gateway/lock/rowlocks_int.h"

#include "base/map.h"
#include "cluster/pending.h"
#include "gateway/worker/worker.h"

#define FEW_TABLES 8u

void
gw_rowlocks_use_objects(struct gw_rowlocks *l, struct gw_object_locks *objects)
{
	l->objects = objects;
}

static bool
is_confirmed(const struct gw_held_table *t)
{
	const struct gw_call *c = t->note;

	return !c || (c->state == GW_CALL_DONE && c->result == GW_OK &&
			 c->reply_kind == CL_MSG_OBJECTS_LOCKED &&
			 ((const struct cl_objects_locked *)c->reply)->state ==
			     CL_LOCKS_OK);
}

static const struct gw_held_table *
newest(const struct gw_rowlocks *l, uint32_t table)
{
	uintptr_t at = l->table_index
			   ? (uintptr_t)map_get(l->table_index, MAP_KEY(&table))
			   : l->n_tables;

	while (at && l->tables[at - 1].id != table)
		at--;
	return at ? &l->tables[at - 1] : NULL;
}

static const struct gw_held_table *
older(const struct gw_rowlocks *l, const struct gw_held_table *t)
{
	return t->older ? &l->tables[t->older - 1] : NULL;
}

static void
index_table(struct gw_rowlocks *l, uint32_t table, uintptr_t position)
{
	if (l->table_index && position)
		map_put(l->table_index, MAP_KEY(&table), (void *)position);
	else if (l->table_index)
		map_del(l->table_index, MAP_KEY(&table));
}

/* The array must have room. */
static void
append_table(struct gw_rowlocks *l, struct gw_held_table t)
{
	const struct gw_held_table *last = newest(l, t.id);

	if (!l->table_index && l->n_tables == FEW_TABLES) {
		l->table_index = map_new(l->arena);
		for (uint32_t i = 0; i < l->n_tables; i++)
			index_table(l, l->tables[i].id, i + 1);
	}
	t.older = last ? (uint32_t)(last - l->tables) + 1 : 0;
	l->tables[l->n_tables++] = t;
	index_table(l, t.id, l->n_tables);
}

static bool
has_table(const struct gw_rowlocks *l, uint32_t table, enum cl_table_mode mode,
    bool implied)
{
	for (const struct gw_held_table *t = newest(l, table); t;
	     t = older(l, t))
		if (t->mode == mode && t->implied == implied && !t->note)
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
gw_rowlocks_writes_table(const struct gw_rowlocks *l, uint32_t table)
{
	return has_table(l, table, CL_ROW_EXCLUSIVE, true);
}

bool
gw_rowlocks_in_table(const struct gw_rowlocks *l, uint32_t table)
{
	for (const struct gw_held_table *t = newest(l, table); t;
	     t = older(l, t))
		if (t->implied)
			return true;
	return false;
}

static void
add_table(struct gw_rowlocks *l, struct gw_held_table t)
{
	if (has_table(l, t.id, t.mode, t.implied))
		return;
	l->tables = arena_more(l->arena, l->tables, l->n_tables, &l->cap_tables,
	    sizeof *l->tables);
	t.savepoint = l->savepoint;
	append_table(l, t);
}

void
gw_rowlocks_have_table(struct gw_rowlocks *l, uint32_t table,
    enum cl_table_mode mode, bool barrier)
{
	add_table(l, (struct gw_held_table){
			 .id = table, .mode = mode, .barrier = barrier});
	l->had_barrier |= barrier;
	l->blocks_reads |= barrier && mode == CL_ACCESS_EXCLUSIVE;
}

bool
gw_rowlocks_had_barrier(const struct gw_rowlocks *l)
{
	return l->had_barrier;
}

void
gw_rowlocks_doubt_barriers(struct gw_rowlocks *l)
{
	l->barriers_in_doubt = true;
}

bool
gw_rowlocks_trusts_barriers(const struct gw_rowlocks *l)
{
	return !l->barriers_in_doubt;
}

void
gw_rowlocks_imply(struct gw_rowlocks *l, uint32_t table, enum cl_row_lock lock)
{
	add_table(l, (struct gw_held_table){.id = table,
			 .mode = cl_mode_of_row_lock(lock),
			 .implied = true});
}

static void
abandon_call(void *call)
{
	gw_call_abandon(call, NULL);
}

static void
list_writer(struct gw_rowlocks *l)
{
	if (!l->listed)
		list_push(&l->worker->unlocked_writers, &l->link);
	l->listed = true;
}

static void
send_note(struct gw_rowlocks *l, uint32_t member, uint32_t table)
{
	struct gw_peer *peer = gw_peers_member(
	    l->worker->peers, gw_catalog_now(l->worker->catalog), member);
	struct cl_table_lock *m;
	struct gw_call *call;

	if (!peer)
		return;
	m = NEW(l->arena, struct cl_table_lock);
	*m = (struct cl_table_lock){
	    .session = str_of(l->session, sizeof l->session),
	    .age = l->age,
	    .savepoint = l->savepoint,
	    .table = table,
	    .step = CL_NOTE_INSERT};
	call = NEW(l->arena, struct gw_call);
	*call = (struct gw_call){.arena = l->arena, .wake = &l->noted};
	arena_cleanup(l->arena, abandon_call, call);
	add_table(l, (struct gw_held_table){.id = table,
			 .mode = CL_ROW_EXCLUSIVE,
			 .implied = true,
			 .note = call,
			 .noted_at = member});
	list_writer(l);
	gw_rowlocks_at(l, member);
	gw_call_begin(peer, call, CL_MSG_TABLE_LOCK, m);
}

void
gw_rowlocks_note_insert(
    struct gw_stmt *s, const struct cl_table *t, struct str key)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	struct gw_rowlocks *l = s->locks;
	struct gw_route to;
	uint32_t member;

	if (!l || !gw_has_level(s, CL_FEATURE_OBJECT_LOCKS))
		return;
	for (const struct gw_held_table *x = newest(l, t->id); x;
	     x = older(l, x))
		if (x->mode >= CL_ROW_EXCLUSIVE)
			return;
	if (!gw_route_row(c, t, key, &to))
		return;
	/* Any node will do, and one that has row locks gets UNLOCK anyway. */
	member =
	    l->n ? l->members[0] : gw_leaders_find(s->worker->leaders, &to);
	send_note(l, member, t->id);
}

uint32_t
gw_rowlocks_any_node(const struct gw_rowlocks *l)
{
	const struct cl_catalog *c = gw_catalog_now(l->worker->catalog);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at))) {
		struct gw_peer *p =
		    o->u.member.witness
			? NULL
			: gw_peers_member(l->worker->peers, c, o->id);

		if (p && !gw_peer_lost(p, CL_MSG_TABLE_LOCK))
			return o->id;
	}
	return 0;
}

/* The notes belong to no savepoint, because the writes may be older than the
 * present one. */
static void
send_late_notes(struct gw_rowlocks *l)
{
	uint32_t savepoint = l->savepoint, asked = l->asked;

	l->savepoint = 0;
	while (l->n_noted < l->n_unlocked)
		send_note(
		    l, gw_rowlocks_any_node(l), l->unlocked[l->n_noted++]);
	l->savepoint = savepoint;
	l->asked = asked;
}

static bool
awaits_answer(struct gw_worker *w, const struct gw_held_table *t)
{
	struct gw_peer *p;

	if (!t->note || t->note->state == GW_CALL_DONE)
		return false;
	p = gw_peers_member(w->peers, gw_catalog_now(w->catalog), t->noted_at);
	return p && !gw_peer_lost(p, CL_MSG_TABLE_LOCK);
}

/* Later writers register synchronously, so they cannot starve the caller. */
bool
gw_rowlocks_note_all(struct gw_worker *w)
{
	bool answered = true;

	LIST_FOREACH(at, &w->unlocked_writers)
	{
		struct gw_rowlocks *l =
		    LIST_ENTRY(at, struct gw_rowlocks, link);

		send_late_notes(l);
		for (uint32_t i = 0; i < l->n_tables; i++)
			answered &= !awaits_answer(w, &l->tables[i]);
	}
	return answered;
}

bool
gw_rowlocks_notes_later(const struct gw_rowlocks *l, uint32_t table)
{
	for (uint32_t i = 0; i < l->n_unlocked; i++)
		if (l->unlocked[i] == table)
			return true;
	return false;
}

void
gw_rowlocks_note_later(struct gw_rowlocks *l, uint32_t table)
{
	list_writer(l);
	l->unlocked = arena_more(l->arena, l->unlocked, l->n_unlocked,
	    &l->cap_unlocked, sizeof table);
	l->unlocked[l->n_unlocked++] = table;
	if (cl_pending_any_concurrent(gw_catalog_now(l->worker->catalog)))
		send_late_notes(l);
}

void
gw_rowlocks_note_now(struct gw_rowlocks *l, uint32_t table)
{
	if (!gw_rowlocks_notes_later(l, table))
		gw_rowlocks_note_later(l, table);
	send_late_notes(l);
}

/* A barrier whose mode conflicts with a lock of this transaction cannot have
 * been granted yet. */
uint8_t
gw_rowlocks_passes(const struct gw_rowlocks *l, uint32_t table)
{
	uint32_t conflicts = 0;
	uint8_t passes = 0;

	for (const struct gw_held_table *t = newest(l, table); t;
	     t = older(l, t))
		if (is_confirmed(t))
			conflicts |= cl_mode_conflicts(t->mode);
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

void
gw_rowlocks_forget_tables(struct gw_rowlocks *l, uint32_t savepoint)
{
	uint32_t n = l->n_tables, first = 0;

	while (first < n && l->tables[first].savepoint < savepoint)
		first++;
	for (uint32_t i = n; i-- > first;)
		index_table(l, l->tables[i].id, l->tables[i].older);
	l->n_tables = first;
	for (uint32_t i = first; i < n; i++)
		if (l->tables[i].savepoint < savepoint)
			append_table(l, l->tables[i]);
}
