#include "gateway/schema/change_locks.h"

#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "expr/record/stored.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/affected.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/exclusive.h"
#include "gateway/schema/partners.h"
#include "gateway/schema/rebind.h"
#include "gateway/worker/worker.h"
#include "sql/partition/tree.h"

/* Whether the change drops an index of the table that has entry rows. */
static bool
drops_entries(
    const struct gw_change *ch, const struct gw_claims *claims, uint32_t table)
{
	const struct cl_index *x;
	size_t at = 0;

	while ((x = cl_index_each(ch->stored, table, &at)))
		if (cl_index_has_entries(x) &&
		    map_get(claims->dropped, MAP_KEY(&x->id)))
			return true;
	return false;
}

static enum gw_ddl_manner
manner_of(const struct gw_stmt *s)
{
	return s->pending && gw_has_level(s, CL_FEATURE_ONLINE_DDL)
		   ? s->pending->manner
		   : GW_DDL_EXCLUSIVE;
}

bool
gw_pending_has_locked(const struct gw_stmt *s, uint32_t table)
{
	for (int mode = CL_SHARE; mode <= CL_ACCESS_EXCLUSIVE; mode++)
		if (s->locks && gw_rowlocks_has_table(
				    s->locks, table, (enum cl_table_mode)mode))
			return true;
	return false;
}

/* The hold of a partitioned table shows its lock to the inserts that wait for
 * an ATTACH. */
static bool
has_locked_parent(const struct gw_stmt *s, const struct cl_table *t)
{
	return t->partitioning.strategy && gw_pending_has_locked(s, t->id);
}

/* Rows that are written with the old layouts also suit the new ones. */
static bool
changes_only_layouts(const struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_object *old = cl_find(ch->base, CL_TABLE, o->id);
	struct cl_object was, is = *o;

	if (!old || o->deleted || !ex_table_has_layouts(&o->u.table) ||
	    gw_same_object(ch->own, old, o))
		return false;
	was = *old;
	was.u.table = *ex_table_unconverted(ch->own, &was.u.table);
	is.u.table = *ex_table_unconverted(ch->own, &is.u.table);
	return gw_same_object(ch->own, &was, &is);
}

/* The parent of a dropped inheritance child is only stored again. A write that
 * reaches the child meets the child's own hold. */
static bool
only_loses_child(const struct gw_change *ch, const struct gw_claim *c)
{
	const struct cl_object *was = cl_find(ch->base, CL_TABLE, c->after->id);
	const struct cl_table *child;

	if (!was || c->after->deleted || c->linked ||
	    was->u.table.partitioning.strategy ||
	    !gw_has_level(ch->stmt, CL_FEATURE_LOCK_RULES))
		return false;
	for (size_t at = 0;
	     (child = cl_child_each(ch->base, &was->u.table, &at));)
		if (!cl_table_by_oid(
			cl_ddl_outcome(ch->ddl), cl_table_oid(child)))
			return gw_same_object(ch->own, was, c->after);
	return false;
}

/* Whether the table's writers can go on, whichever statement changes it so. */
static bool
spares_writers(const struct gw_change *ch, const struct gw_claim *c)
{
	return changes_only_layouts(ch, c->after) || only_loses_child(ch, c);
}

/* The nodes learn of a passive change only when it is published. So it must not
 * alter how or where rows are written. */
static void
mark_passive(const struct gw_change *ch, struct gw_claims *claims)
{
	enum gw_ddl_manner manner = manner_of(ch->stmt);

	for (uint32_t i = 0; !ch->apart && i < claims->n; i++) {
		const struct cl_object *o = claims->items[i].after;
		const struct cl_table *old =
		    cl_catalog_table(ch->stored, o->id);

		if (claims->items[i].names_key)
			continue;
		claims->items[i].passive =
		    o->kind == CL_TABLE && old && !o->deleted &&
		    (manner == GW_DDL_PASSIVE || manner == GW_DDL_UNLOCKED ||
			spares_writers(ch, &claims->items[i])) &&
		    !claims->items[i].keeps_keys &&
		    !claims->items[i].awaits_parent &&
		    o->u.table.version == old->version &&
		    o->u.table.placement == old->placement &&
		    o->u.table.goes_to == old->goes_to &&
		    !has_locked_parent(ch->stmt, old) &&
		    !drops_entries(ch, claims, o->id);
	}
}

/* Whether the change makes a table's uncommitted writes fail, unless it is
 * passive. */
static bool
stops_writers(const struct gw_change *ch, const struct gw_claims *claims,
    const struct gw_claim *c, bool held)
{
	const struct cl_table *old = cl_catalog_table(ch->stored, c->after->id);

	if (c->after->kind != CL_TABLE || !old || ch->apart ||
	    gw_pending_is_new(ch->stmt, old->id))
		return false;
	return held || c->after->deleted ||
	       c->after->u.table.version != old->version ||
	       drops_entries(ch, claims, old->id);
}

void
gw_change_unlock(struct gw_change_locks *own)
{
	gw_gate_open(&own->gate);
	if (own->of)
		gw_rowlocks_back(own->of, own->savepoint);
	own->of = NULL;
}

/* ---- without the workers' help ---- */

/* The nodes know only the writers that have row locks. */
static struct err *
lock_at_nodes(struct gw_change *ch, const struct gw_user_wait *w)
{
	struct gw_stmt *s = ch->stmt;

	if (w->n_tables && manner_of(s) == GW_DDL_CONCURRENT) {
		TRY(gw_pending_announce(s, ch->arena));
		return gw_tables_lock_when_idle(
		    s, ch->arena, w->tables, w->n_tables, w->mode);
	}
	for (uint32_t i = 0; i < w->n_tables; i++)
		TRY(gw_table_lock_for_ddl(
		    s, ch->arena, w->tables[i], gw_pending_writers_us(s)));
	return NULL;
}

/* ---- with it ---- */

bool
gw_pending_awaits_users(const struct gw_stmt *s)
{
	return s->pending && s->pending->asks_workers &&
	       gw_has_level(s, CL_FEATURE_TABLE_USERS);
}

static bool
drops_any(const struct gw_claims *claims, enum cl_kind kind)
{
	for (uint32_t i = 0; i < claims->n; i++)
		if (claims->items[i].after->kind == kind &&
		    claims->items[i].after->deleted)
			return true;
	return false;
}

uint64_t
gw_pending_wait_limit(const struct gw_stmt *s)
{
	return s->pending->writers_us == WORLD_FOREVER ||
		       manner_of(s) == GW_DDL_CONCURRENT
		   ? 0
		   : world_mono_us(s->worker->world) + s->pending->writers_us;
}

/* Whether the change's own transaction holds the table. */
static bool
is_held(const struct gw_change *ch, uint32_t table)
{
	const struct gw_worker *w = ch->stmt->worker;

	return gw_view_holder(w->view, w, ch->own, table) &&
	       !gw_view_holder(ch->stmt->view, w, ch->own, table);
}

/* The change conflicts with no other transaction, so any hold is its own. */
static bool
is_held_against_locks(const struct gw_change *ch, uint32_t table)
{
	return gw_view_bars_locks(
	    ch->stmt->worker->view, ch->stmt->worker, table);
}

/* A backfill that cannot load its entry rows needs the row locks itself. */
static bool
locks_to_backfill(const struct gw_stmt *s, const struct cl_index *x)
{
	return cl_index_has_entries(x) &&
	       (!gw_has_level(s, CL_FEATURE_LOCK_RULES) ||
		   (x->deferrable && x->copy_of));
}

/* Whether the table keeps its rows and their versions. */
static bool
keeps_row_locks(const struct gw_change *ch, const struct gw_claims *claims,
    const struct cl_object *after)
{
	const struct cl_table *old = cl_catalog_table(ch->base, after->id);
	const struct cl_index *x;

	if (!old || after->deleted || ch->rewritten == old->id ||
	    after->u.table.partitioning.parent != old->partitioning.parent ||
	    drops_entries(ch, claims, old->id))
		return false;
	for (size_t at = 0;
	     (x = cl_index_each(cl_ddl_outcome(ch->ddl), old->id, &at));)
		if (locks_to_backfill(ch->stmt, x) &&
		    !cl_catalog_index(ch->base, x->id))
			return false;
	return true;
}

static bool
is_created(const struct gw_change *ch, const struct cl_object *o)
{
	return !cl_find(ch->base, o->kind, o->id);
}

static bool
only_adds_indexes(const struct gw_change *ch, const struct gw_claims *claims)
{
	bool any = false;

	for (uint32_t i = 0; i < claims->n; i++) {
		const struct cl_object *o = claims->items[i].after;

		if (o->kind != (is_created(ch, o) ? CL_INDEX : CL_TABLE))
			return false;
		any |= o->kind == CL_INDEX;
	}
	return any;
}

/* Whether other transactions may lock rows in all of the change's tables. */
static bool
spares_all_locks(const struct gw_change *ch, const struct gw_claims *claims)
{
	enum gw_ddl_manner manner = manner_of(ch->stmt);
	bool spares =
	    manner == GW_DDL_SHARED ||
	    (manner == GW_DDL_CONCURRENT && only_adds_indexes(ch, claims));

	for (uint32_t i = 0; spares && i < claims->n; i++) {
		const struct cl_object *o = claims->items[i].after;

		spares = o->kind != CL_TABLE ||
			 (is_created(ch, o) && !o->unnamed) ||
			 keeps_row_locks(ch, claims, o);
	}
	return spares;
}

/* Transactions that have locked rows beside a hold may then wait for it in
 * order to write, so later changes leave it lockable if they can. */
static void
mark_lockable(const struct gw_change *ch, struct gw_claims *claims)
{
	bool may = gw_pending_awaits_users(ch->stmt) &&
		   !gw_pending_wait_limit(ch->stmt);
	bool all = may && spares_all_locks(ch, claims);

	for (struct gw_claim *c = claims->items; c < claims->items + claims->n;
	     c++) {
		const struct cl_object *o = c->after;

		if (o->kind != CL_TABLE || is_created(ch, o))
			continue;
		c->spared =
		    all || (may && c->referenced &&
			       manner_of(ch->stmt) != GW_DDL_CONCURRENT &&
			       keeps_row_locks(ch, claims, o));
		c->lockable =
		    !is_held_against_locks(ch, o->id) &&
		    (c->spared ||
			(is_held(ch, o->id) &&
			    (c->passive || mutate("hold_stays_lockable") ||
				keeps_row_locks(ch, claims, o))));
	}
}

/* The readers of a table that the transaction holds already are left to COMMIT,
 * because some of them may be waiting for that hold. So are those of a
 * partition that gets a passive hold. */
static void
add_harmed_readers(struct gw_change *ch, const struct gw_claims *claims,
    bool staged, struct gw_user_wait *w)
{
	struct gw_worker *worker = ch->stmt->worker;
	const struct cl_catalog *committed = gw_view_now(worker->view, worker);
	const struct cl_table *old = cl_catalog_table(committed, ch->rewritten);

	for (uint32_t i = 0; i < claims->n; i++) {
		uint32_t id = claims->items[i].after->id;
		const struct cl_index *x = cl_catalog_index(ch->base, id);
		const struct cl_object *o = cl_relation_by_id(ch->base, id);

		if (!o || !cl_relation_by_id(committed, id))
			continue;
		ch->stmt->pending->may_harm_readers |= staged;
		if (!is_held(ch, x ? x->table : id) &&
		    (!claims->items[i].passive ||
			!o->u.table.partitioning.parent))
			gw_affected_readers(
			    w, ch->base, cl_ddl_outcome(ch->ddl), id);
	}
	if (!old || is_held(ch, old->id))
		return;
	/* A table that is to adopt its load keys is its own copy. */
	if (ch->copy == old->id)
		gw_affected_by_rule(w, committed, old, GW_RULE_MOVES_ROWS);
	else
		gw_affected_by_table(w, committed, old,
		    cl_catalog_table(cl_ddl_outcome(ch->ddl), ch->copy));
}

/* DETACH CONCURRENTLY hides its partition from new snapshots, so it has to wait
 * only for the older ones. The announcement keeps the partition hidden once its
 * hold stops writers. */
static struct err *
prepare_detach(struct gw_change *ch, struct gw_user_wait *w)
{
	struct gw_stmt *s = ch->stmt;
	bool detaches = false;
	struct err *e = NULL;

	for (uint32_t i = 0; i < w->n_tables; i++)
		if (sql_part_is_detaching(ch->own, ch->stored, w->tables[i])) {
			detaches = true;
			gw_affected_by_table(w, ch->stored, w->tables[i],
			    cl_catalog_table(ch->base, w->tables[i]->id));
		}
	if (!detaches)
		return NULL;
	if (!s->pending->announced)
		e = gw_users_await(w);
	gw_users_pass_snapshots(w);
	return e ? err_copy(ch->arena, e) : gw_pending_announce(s, ch->arena);
}

static struct err *
exclude_users(
    struct gw_change *ch, struct gw_user_wait *w, struct gw_gate **gate)
{
	struct gw_stmt *s = ch->stmt;
	struct err *e;

	w->keeps_writers = s->pending->is_strict && !gw_pending_wait_limit(s);
	for (uint32_t i = 0; i < w->n_tables; i++) {
		if (!is_held_against_locks(ch, w->tables[i]->id))
			(w->spared[i] ? gw_affected_changers
				      : gw_affected_writers)(
			    w, ch->stored, w->tables[i]);
		/* Users may have passed the transaction's LOCK TABLE, and wait
		 * for it now. The lock of REFRESH stops no user. */
		if (!w->tables[i]->query &&
		    gw_pending_has_locked(s, w->tables[i]->id)) {
			w->overtakes = GW_STAKE_TRANSACTION;
			w->keeps_writers = false;
		}
	}
	if (*gate && gw_gate_covers(*gate, w))
		return NULL;
	gw_gate_open(gate);
	w->until_us = gw_pending_wait_limit(s);
	/* With a limit, new writers wait from the start, so that they cannot
	 * use it up. */
	if (w->until_us) {
		TRY(lock_at_nodes(ch, w));
		w->n_tables = 0;
		w->overtakes = GW_STAKE_FAILURE;
	}
	e = gw_users_exclude(w, gate);
	if (err_is(e, ERRCODE_DEADLOCK_DETECTED))
		gw_rebind_give_way(s, w);
	s->pending->out_of_patience = !e && w->n && !*gate;
	return e ? err_copy(ch->arena, e) : NULL;
}

/* Returns the relations of the lasting gate for a hold that stops writers. */
static struct gw_user_wait
newcomers_of(struct gw_change *ch, const struct gw_claims *claims)
{
	struct gw_stmt *s = ch->stmt;
	struct gw_user_wait w = {.stmt = s, .arena = ch->own};
	const struct cl_catalog *committed =
	    gw_view_now(s->worker->view, s->worker);
	const struct cl_table *old = cl_catalog_table(committed, ch->rewritten);

	for (uint32_t i = 0; i < claims->n; i++) {
		uint32_t id = claims->items[i].after->id;
		const struct cl_object *o = cl_relation_by_id(ch->base, id);

		if (o && cl_relation_by_oid(committed, cl_object_oid(o)))
			gw_affected_newcomers(
			    &w, ch->base, cl_ddl_outcome(ch->ddl), id);
	}
	if (old)
		gw_affected_newcomers_by_rule(
		    &w, committed, old, GW_RULE_MOVES_ROWS);
	return w;
}

static struct err *
lock_among_users(struct gw_change *ch, const struct gw_claims *claims,
    bool staged, bool hidden, struct gw_user_wait *w, struct gw_gate **gate)
{
	struct gw_stmt *s = ch->stmt;
	struct gw_pending *p = s->pending;
	struct gw_user_wait later = {.stmt = s};
	bool keeps_gate = hidden && s->locks && !gw_pending_wait_limit(s);

	if (keeps_gate)
		later = newcomers_of(ch, claims);
	/* The load has stopped the writers, and leaves readers to COMMIT. */
	if (p->begins_load) {
		p->has_loaded = p->may_harm_readers = true;
		gw_gate_keep(&p->lasting_gate, &later);
		return lock_at_nodes(ch, w);
	}
	/* A user may have passed an earlier hold, and wait for it now. */
	if (p->n_undo)
		w->overtakes = GW_STAKE_TRANSACTION;
	add_harmed_readers(ch, claims, staged, w);
	gw_exclusive_add(ch, claims, w, keeps_gate ? &later : NULL);
	gw_partners_add_users(ch, claims, w);
	if (manner_of(s) == GW_DDL_CONCURRENT)
		TRY(prepare_detach(ch, w));
	TRY(exclude_users(ch, w, gate));
	/* This finds nothing to do, unless a table was held already, or has got
	 * a new id behind the gate. */
	for (uint32_t i = 0; i < w->n_tables; i++)
		if (!w->spared[i])
			TRY(gw_table_lock_for_ddl(
			    s, ch->arena, w->tables[i], WORLD_FOREVER));
	gw_gate_keep(&p->lasting_gate, &later);
	return NULL;
}

/* These are the readers of lock_among_users. Other changes, and later steps
 * outside a block, have ways to end a cycle without an error. Release 0.5.0 let
 * a statement succeed if the blocker had left it nothing to do. */
struct gw_user_wait
gw_change_next_users(struct gw_change *ch, struct gw_claims *claims)
{
	struct gw_stmt *s = ch->stmt;
	const struct gw_pending *p = s->pending;
	struct gw_user_wait w = {.stmt = s, .arena = ch->own}, later = w;

	if (!gw_pending_awaits_users(s) || !p->is_strict || ch->apart ||
	    !gw_has_level(s, CL_FEATURE_LOCK_RULES) ||
	    manner_of(s) != GW_DDL_EXCLUSIVE || gw_pending_wait_limit(s) ||
	    p->begins_load || (p->n_undo && !gw_pending_in_block(s)) ||
	    drops_any(claims, CL_DATABASE))
		return w;
	if (p->n_undo)
		w.overtakes = GW_STAKE_TRANSACTION;
	for (struct gw_claim *c = claims->items; c < claims->items + claims->n;
	     c++) {
		if (c->after->kind != CL_TABLE)
			continue;
		c->passive |= spares_writers(ch, c);
		if (gw_pending_has_locked(s, c->after->id))
			w.overtakes = GW_STAKE_TRANSACTION;
	}
	add_harmed_readers(ch, claims, false, &w);
	gw_exclusive_add(ch, claims, &w, &later);
	return w;
}

/* A direct load has found a moment without writers already. */
static bool
may_spare_partners(const struct gw_change *ch)
{
	return !ch->apart && gw_pending_awaits_users(ch->stmt) &&
	       manner_of(ch->stmt) != GW_DDL_CONCURRENT &&
	       !ch->stmt->pending->begins_load;
}

/* A dump could no longer read such a table, so the change waits for its lock.
 */
static bool
drops_stored_field(const struct cl_table *was, const struct cl_object *after)
{
	for (uint32_t i = 0; i < was->n_columns; i++) {
		const struct cl_column *is =
		    cl_table_column_id(&after->u.table, was->columns[i].id);

		if (is && ex_layouts_drop(was->columns[i].layouts, is->layouts))
			return true;
	}
	return false;
}

/* A rewrite or a detach also ends the snapshots of readers, so it waits for
 * those that have locked the table, such as pg_dump. */
static enum cl_table_mode
mode_of(const struct gw_change *ch, const struct gw_claims *claims, bool staged,
    bool spares_locks)
{
	if (!staged && manner_of(ch->stmt) == GW_DDL_CONCURRENT)
		return CL_MAINTENANCE;
	if (!spares_locks || (!gw_has_level(ch->stmt, CL_FEATURE_LOCK_RULES) &&
				 !mutate("weak_mode_at_level_11")))
		return CL_SCHEMA_CHANGE;
	return only_adds_indexes(ch, claims) || mutate("write_rule_as_index")
		   ? CL_NEW_INDEX
		   : CL_WRITE_RULE;
}

struct err *
gw_change_lock(struct gw_change *ch, struct gw_claims *claims, bool staged,
    struct gw_change_locks *own)
{
	struct gw_stmt *s = ch->stmt;
	enum gw_ddl_manner manner = manner_of(s);
	const struct cl_table **busy =
	    NEW_N(ch->own, const struct cl_table *, claims->n + 1);
	bool *spared = NEW_N(ch->own, bool, claims->n + 1);
	struct gw_user_wait w = {.stmt = s,
	    .arena = ch->own,
	    .tables = busy,
	    .mode = mode_of(ch, claims, staged, false),
	    .spared = spared,
	    .spared_mode = mode_of(ch, claims, staged, true)};
	bool offline = staged && (!ch->online || gw_pending_in_block(s)),
	     hidden;

	mark_passive(ch, claims);
	gw_partners_mark(ch, claims, offline && may_spare_partners(ch));
	mark_lockable(ch, claims);
	if (!s->pending || ch->apart)
		return NULL;
	hidden = staged && !gw_pending_exposes(ch, claims);
	for (uint32_t i = 0; i < claims->n; i++) {
		const struct gw_claim *c = &claims->items[i];
		const struct cl_table *t =
		    cl_catalog_table(ch->stored, c->after->id);
		bool loses_field =
		    c->passive && drops_stored_field(t, c->after);
		bool stays_lockable = c->lockable && is_held(ch, c->after->id);
		enum cl_table_mode mode = c->spared ? w.spared_mode : w.mode;

		if (!stops_writers(ch, claims, c,
			c->passive ? offline || loses_field : hidden) ||
		    !gw_rowlocks_of(s) ||
		    (stays_lockable &&
			(s->alone || mutate("weak_mode_kept") ||
			    gw_rowlocks_has_table(s->locks, t->id, mode))))
			continue;
		if (!own->of) {
			own->of = s->locks;
			own->savepoint = gw_rowlocks_savepoint(own->of);
		}
		spared[w.n_tables] = c->spared;
		if (!c->passive && stays_lockable)
			TRY(gw_table_lock_at_manager(s, ch->arena, t, mode));
		else if (!c->passive)
			busy[w.n_tables++] = t;
		else if (loses_field)
			TRY(gw_table_lock_at_manager(
			    s, ch->arena, t, CL_SCHEMA_CHANGE));
		else if (manner == GW_DDL_PASSIVE && c->changed)
			TRY(gw_table_lock(
			    s, ch->arena, t, CL_MAINTENANCE, false));
	}
	/* DROP DATABASE ends the sessions that use its tables. */
	if (!gw_pending_awaits_users(s) || drops_any(claims, CL_DATABASE) ||
	    (s->pending->out_of_patience && gw_pending_wait_limit(s)))
		return lock_at_nodes(ch, &w);
	return lock_among_users(ch, claims, staged, hidden, &w, &own->gate);
}

/* A direct load begins a new generation, but keeps the rows as a rewrite does.
 * Returns false if the object is no such table. */
static bool
add_readers_of_load(struct gw_user_wait *w, const struct cl_catalog *committed,
    const struct cl_catalog *own, uint32_t id, const struct map *guarded)
{
	const struct cl_table *was = cl_catalog_table(committed, id);
	uint32_t oid = was ? cl_table_oid(was) : 0;
	const struct cl_table *is = was ? cl_table_by_oid(own, oid) : NULL;
	struct cl_table rewritten;

	if (!is || is->query || gw_keeps_rows(was, is) ||
	    map_get(guarded, MAP_KEY(&oid)))
		return false;
	rewritten = *is;
	rewritten.generation = cl_table_generation(was);
	gw_affected_by_table(w, committed, was, &rewritten);
	gw_affected_by_rule(w, committed, was, GW_RULE_LOADS_ROWS);
	return true;
}

/* Only the lasting gate shows a TRUNCATE that a load or rewrite has followed.
 */
static void
add_readers_of_truncated(struct gw_user_wait *w,
    const struct cl_catalog *committed, const struct cl_catalog *own,
    const struct map *guarded)
{
	struct str key;
	void *value;

	for (size_t at = 0; map_next(guarded, &at, &key, &value);) {
		const struct cl_table *was, *is;
		uint32_t oid;

		memcpy(&oid, key.p, sizeof oid);
		was = cl_table_by_oid(committed, oid);
		is = cl_table_by_oid(own, oid);
		if (was && is && !gw_keeps_rows(was, is))
			gw_affected_by_rule(w, committed, was, GW_RULE_EMPTIES);
	}
}

struct err *
gw_pending_await_readers(struct gw_stmt *s, struct arena *a)
{
	struct gw_pending *p = s->pending;
	struct gw_user_wait w = {
	    .stmt = s, .arena = a, .overtakes = GW_STAKE_TRANSACTION};
	const struct cl_catalog *committed, *own;
	const struct map *guarded;

	if (!p || !p->may_harm_readers || p->gate ||
	    (p->out_of_patience && gw_pending_wait_limit(s)) ||
	    mutate("late_readers_ignored"))
		return NULL;
	own = gw_view_now(p->view, p->worker);
	committed = gw_view_now(p->worker->view, p->worker);
	guarded = gw_gate_guarded(p->lasting_gate, a);
	w.until_us = gw_pending_wait_limit(s);
	if (w.until_us)
		w.overtakes = GW_STAKE_FAILURE;
	/* An object's first change has no earlier hold. */
	for (uint32_t i = 0; i < p->n_undo; i++)
		if (!p->undo[i].hold.len &&
		    !(p->has_loaded && !w.until_us &&
			add_readers_of_load(
			    &w, committed, own, p->undo[i].id, guarded)))
			gw_affected_readers(&w, committed, own, p->undo[i].id);
	if (p->announced && manner_of(s) == GW_DDL_CONCURRENT)
		gw_users_pass_snapshots(&w);
	add_readers_of_truncated(&w, committed, own, guarded);
	gw_exclusive_add_late(&w, committed);
	return gw_users_exclude(&w, &p->gate);
}

void
gw_pending_unlock_readers(struct gw_pending *p, uint32_t savepoint)
{
	gw_gate_back(p->lasting_gate, savepoint);
}
