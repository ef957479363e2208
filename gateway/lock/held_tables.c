/* The table locks that a transaction has taken or implied, and the notes by
 * which the nodes learn of writes that have requested no row lock. */
#include "gateway/lock/rowlocks_int.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "gateway/lock/uses.h"
#include "gateway/relay/relay.h"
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

	if (!c)
		return !t->oid;
	return c->state == GW_CALL_DONE && c->result == GW_OK &&
	       c->reply_kind == CL_MSG_OBJECTS_LOCKED &&
	       ((const struct cl_objects_locked *)c->reply)->state ==
		   CL_LOCKS_OK;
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
		if (t->mode == mode && t->implied == implied && !t->note &&
		    !t->oid)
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

static bool
has_lock_only(const struct gw_rowlocks *l, uint32_t table)
{
	for (const struct gw_held_table *t = newest(l, table); t;
	     t = older(l, t))
		if (t->lock_only)
			return true;
	return false;
}

static void
push_table(struct gw_rowlocks *l, struct gw_held_table t)
{
	l->tables = arena_more(l->arena, l->tables, l->n_tables, &l->cap_tables,
	    sizeof *l->tables);
	append_table(l, t);
}

static void
add_table(struct gw_rowlocks *l, struct gw_held_table t)
{
	t.savepoint = l->savepoint;
	if (t.lock_only ? !has_lock_only(l, t.id)
			: !has_table(l, t.id, t.mode, t.implied))
		push_table(l, t);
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
gw_rowlocks_imply(struct gw_rowlocks *l, uint32_t table, unsigned strength)
{
	add_table(l, (struct gw_held_table){.id = table,
			 .mode = cl_mode_of_row_lock(strength),
			 .implied = true,
			 .lock_only = strength & CL_LOCK_ONLY});
}

static void
list_writer(struct gw_rowlocks *l)
{
	if (!l->listed)
		list_push(&l->worker->unlocked_writers, &l->link);
	l->listed = true;
}

/* Returns the table's entry for the note, or one without `note` if the member
 * is unknown. */
static struct gw_held_table
begin_note(struct gw_rowlocks *l, uint32_t member, struct cl_table_lock m)
{
	struct gw_peer *peer = gw_peers_member(
	    l->worker->peers, gw_catalog_now(l->worker->catalog), member);
	struct gw_call *call;

	if (!peer)
		return (struct gw_held_table){0};
	m.session = str_of(l->session, sizeof l->session);
	m.age = l->age;
	m.step = CL_NOTE_INSERT;
	call = NEW(l->arena, struct gw_call);
	*call = (struct gw_call){.arena = l->arena, .wake = &l->noted};
	arena_cleanup(l->arena, gw_call_abandon_ev, call);
	list_writer(l);
	gw_rowlocks_at(l, member);
	gw_call_begin(
	    peer, call, CL_MSG_TABLE_LOCK, arena_dup(l->arena, &m, sizeof m));
	return (struct gw_held_table){.id = m.table,
	    .mode = CL_ROW_EXCLUSIVE,
	    .savepoint = m.savepoint,
	    .implied = true,
	    .note = call,
	    .noted_at = member};
}

static void
send_note(struct gw_rowlocks *l, uint32_t member, uint32_t table)
{
	struct gw_held_table t = begin_note(l, member,
	    (struct cl_table_lock){.savepoint = l->savepoint, .table = table});

	if (t.note)
		add_table(l, t);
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

static bool
is_reachable(struct gw_worker *w, uint32_t member)
{
	struct gw_peer *p =
	    gw_peers_member(w->peers, gw_catalog_now(w->catalog), member);

	return p && !gw_peer_lost(p, CL_MSG_TABLE_LOCK);
}

uint32_t
gw_rowlocks_any_node(const struct gw_rowlocks *l)
{
	const struct cl_catalog *c = gw_catalog_now(l->worker->catalog);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at)))
		if (!o->u.member.witness && is_reachable(l->worker, o->id))
			return o->id;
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
	return t->note && t->note->state != GW_CALL_DONE &&
	       is_reachable(w, t->noted_at);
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

/* ---- writes of rows that were only locked ---- */

bool
gw_rowlocks_only_locks(const struct gw_rowlocks *l, uint32_t table)
{
	for (const struct gw_held_table *t = newest(l, table); t;
	     t = older(l, t))
		if (t->implied && t->mode == CL_ROW_EXCLUSIVE)
			return false;
	return has_lock_only(l, table);
}

/* Every node gets the note, since any of them may lead the rows by now, and
 * must copy their locks as those of a writer. */
static void
report(struct gw_rowlocks *l, struct gw_held_table write, uint32_t except)
{
	const struct cl_catalog *c = gw_catalog_now(l->worker->catalog);
	const struct cl_table_lock m = {.savepoint = write.savepoint,
	    .table = write.id,
	    .intent = cl_intent_pack((struct cl_intent){
		write.id, CL_ROW_EXCLUSIVE, gw_rowlocks_passes(l, write.id)})};
	const struct cl_object *o;

	l->has_reported = true;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		struct gw_held_table t;

		if (o->u.member.witness || o->id == except ||
		    !is_reachable(l->worker, o->id))
			continue;
		t = begin_note(l, o->id, m);
		t.oid = write.oid;
		if (t.note)
			push_table(l, t);
	}
}

static void
report_once(struct gw_rowlocks *l, uint32_t position)
{
	struct gw_held_table *t = &l->tables[position];

	if (!t->oid || t->note || t->reported ||
	    mutate("locked_write_unreported"))
		return;
	t->reported = true;
	report(l, *t, 0);
}

void
gw_rowlocks_begin_write(
    struct gw_rowlocks *l, const struct cl_table *t, uint32_t noted_at)
{
	const struct gw_held_table write = {.id = t->id,
	    .mode = CL_ROW_EXCLUSIVE,
	    .savepoint = l->savepoint,
	    .implied = true,
	    .oid = noted_at ? 0 : cl_table_oid(t)};

	push_table(l, write);
	list_writer(l);
	if (noted_at)
		report(l, write, noted_at);
}

bool
gw_rowlocks_can_be_asked(struct gw_worker *w)
{
	return w->relay &&
	       gw_relay_await_catalog(w->relay, world_mono_us(w->world));
}

/* The lease ends long before a table lock gives up on the worker. */
void
gw_rowlocks_report_if_cut_off(struct gw_rowlocks *l)
{
	if (!l->listed || gw_rowlocks_can_be_asked(l->worker) ||
	    mutate("silent_write_unreported"))
		return;
	for (uint32_t i = 0; !l->over && i < l->n_tables; i++)
		report_once(l, i);
}

/* Later writers meet the gate, so they cannot starve its owner. */
void
gw_rowlocks_serve_gate(
    struct gw_worker *w, const struct cl_users_get *m, struct buf *answer)
{
	bool answered = true;

	if (m->step != GW_GATE_KEEP)
		return;
	LIST_FOREACH(at, &w->unlocked_writers)
	{
		struct gw_rowlocks *l =
		    LIST_ENTRY(at, struct gw_rowlocks, link);

		for (uint32_t i = 0; i < l->n_tables; i++) {
			uint32_t oid = l->tables[i].oid;

			if (!oid ||
			    !(gw_uses_wanted(m, oid) & GW_TO_WRITE_LOCKED))
				continue;
			report_once(l, i);
			answered &= !awaits_answer(w, &l->tables[i]);
		}
	}
	if (!answered)
		buf_u8(answer, 1);
}

/* ---- passing barriers ---- */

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
