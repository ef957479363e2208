#include "gateway/commands/utility/utility.h"

#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/lock/uses.h"
#include "gateway/schema/lock_users.h"
#include "gateway/schema/locked_read.h"
#include "gateway/schema/pending.h"
#include "gateway/session/session_locks.h"
#include "gateway/worker/view.h"
#include "sql/access/need.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/stored.h"

/* After a wait this long, another gateway may have changed the catalog. */
#define WAITED_US 10000u
/* How long the first attempt waits for the writers of a partition. */
#define PAUSE_US 20000u

/* The relations of one name: itself, its partitions, and those that a view
 * reads. */
struct targets {
	const struct cl_object **items;
	uint32_t n, cap;
};

static void
add_target(struct arena *a, struct targets *t, const struct cl_object *o)
{
	if (!o || (o->kind != CL_TABLE && o->kind != CL_VIEW))
		return;
	for (uint32_t i = 0; i < t->n; i++)
		if (t->items[i] == o)
			return;
	t->items = arena_more(
	    a, t->items, t->n, &t->cap, sizeof(const struct cl_object *));
	t->items[t->n++] = o;
}

static struct err *
may_lock(struct gw_portal *p, const struct cl_object *o, uint32_t role)
{
	int mode = p->st->stmt->u.lock.mode;
	uint32_t any = CL_UPDATE | CL_DELETE | CL_TRUNCATE;

	if (mode == CL_ROW_EXCLUSIVE ||
	    (mode < CL_ROW_EXCLUSIVE && p->env.postgres >= 17))
		any |= CL_INSERT;
	if (mode == CL_ACCESS_SHARE)
		any = CL_SELECT | (p->env.postgres >= 17 ? any : 0);
	any |= CL_MAINTAIN;
	return cl_require(p->arena, p->env.catalog, role, o->kind, o->id, any);
}

/* Locking a view locks what it reads, with the privileges of its definer. */
static struct err *
add_view_targets(
    struct gw_portal *p, struct targets *t, const struct cl_view *v)
{
	uint32_t definer = sql_view_definer(p->env.catalog, v);

	for (uint32_t i = 0; i < v->definition.n_references; i++) {
		const struct cl_reference *r = &v->definition.references[i];
		const struct cl_object *o =
		    r->kind == CL_TYPE ? NULL
				       : sql_stored_relation(p->env.catalog, r);

		if (o && (o->kind == CL_TABLE || o->kind == CL_VIEW))
			TRY(may_lock(
			    p, o, definer ? definer : p->stmt.as_role));
		add_target(p->arena, t, o);
	}
	return NULL;
}

/* The privilege on a table covers its partitions and children. */
static void
add_partitions(
    struct gw_portal *p, struct targets *t, const struct cl_object *o)
{
	const struct cl_catalog *c = p->env.catalog;
	const struct cl_table *part;
	size_t at = 0;

	while (
	    o->kind == CL_TABLE && (part = cl_child_each(c, &o->u.table, &at)))
		add_target(p->arena, t, cl_find(c, CL_TABLE, part->id));
}

static struct err *
check_target(struct gw_portal *p, const struct cl_object *o)
{
	bool view = o->kind == CL_VIEW;
	uint32_t schema;
	struct str name;

	(void)cl_object_name(o, &schema, &name);
	if (!view && (o->kind != CL_TABLE || o->u.table.query))
		return err_detail(
		    ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			"cannot lock relation \"%.*s\"", STR_FMT(name)),
		    "This operation is not supported for %s.",
		    o->kind == CL_TABLE      ? "materialized views"
		    : o->kind == CL_INDEX    ? "indexes"
		    : o->kind == CL_SEQUENCE ? "sequences"
					     : "composite types");
	return may_lock(p, o, p->stmt.as_role);
}

/* With a pause other than 0, it may set *busy instead. */
static struct err *
lock_target(struct gw_portal *p, const struct cl_object *o, uint64_t pause_us,
    bool *busy)
{
	const struct sql_lock *l = &p->st->stmt->u.lock;
	enum cl_table_mode mode = (enum cl_table_mode)l->mode;

	if (o->kind == CL_TABLE && mode >= CL_SHARE)
		gw_locked_read_begin(&p->stmt, &o->u.table, mode);
	if (o->kind == CL_TABLE && pause_us)
		return gw_table_lock_unless_busy(
		    &p->stmt, p->arena, &o->u.table, mode, pause_us, busy);
	if (o->kind == CL_TABLE)
		return gw_table_lock(
		    &p->stmt, p->arena, &o->u.table, mode, l->nowait);
	return gw_relation_lock(
	    &p->stmt, p->arena, o->id, o->u.view.name, mode, l->nowait);
}

/* The nodes know a writer only in the tables that have its rows, and not in the
 * parent or view that it has named. It could deadlock with a request that kept
 * those while it waited. So the request backs off, with a growing pause. */
static struct err *
lock_targets(const struct gw_lock_request *r)
{
	struct gw_stmt *s = r->stmt;
	bool backs_off = r->mode >= CL_SHARE && !r->nowait && s->locks &&
			 gw_has_level(s, CL_FEATURE_ONLINE_DDL);
	uint32_t before = backs_off ? gw_rowlocks_savepoint(s->locks) : 0;
	uint64_t pause_us = backs_off ? PAUSE_US : 0;

	for (uint32_t i = 0; i < r->n;) {
		const struct cl_object *o = r->relations[i];
		bool busy = false;

		TRY(lock_target(r->arg, o, i ? pause_us : 0, &busy));
		i = busy ? 0 : i + 1;
		if (!busy)
			continue;
		gw_rowlocks_back(s->locks, before);
		TRY(gw_table_await_conflicting(
		    s, r->arena, o->id, r->mode, WORLD_FOREVER / 2));
		before = gw_rowlocks_savepoint(s->locks);
		pause_us += pause_us < WORLD_FOREVER / 4 ? pause_us : 0;
	}
	for (uint32_t i = 0; i < r->n; i++)
		gw_uses_lock(s->view->uses, cl_object_oid(r->relations[i]));
	return NULL;
}

/* The relation that has been locked for a name. */
struct named_lock {
	uint32_t id, oid;
	uint32_t savepoint; /* before its locks */
};

/* Releases the relation that has lost the name. A rewritten table keeps its
 * OID, and with that its lock. */
static void
retarget(struct gw_stmt *s, struct named_lock *k, const struct cl_object *o)
{
	k->id = o->id;
	if (k->oid == cl_object_oid(o) || !s->locks)
		return;
	if (k->oid) {
		gw_uses_back(s->view->uses, k->savepoint);
		gw_pending_unlock_readers(s->pending, k->savepoint);
		gw_rowlocks_back(s->locks, k->savepoint);
	}
	k->oid = cl_object_oid(o);
	k->savepoint = gw_rowlocks_savepoint(s->locks);
	gw_uses_savepoint(s->view->uses, k->savepoint);
}

/* Locks what the name means in p->env.catalog. */
static struct err *
lock_once(
    struct gw_portal *p, const struct sql_name *name, struct named_lock *k)
{
	const struct sql_lock *l = &p->st->stmt->u.lock;
	struct targets t = {.items = NULL};
	struct gw_lock_request r;
	const struct cl_object *o;

	TRY(gw_util_find(p, name, false, &o));
	TRY(check_target(p, o));
	if (k->id == o->id)
		return NULL;
	retarget(&p->stmt, k, o);
	add_target(p->arena, &t, o);
	for (uint32_t i = 0; i < t.n; i++) {
		/* Writers lock partitions, and not the partitioned table. */
		bool below = i || !l->only[name - l->tables.items] ||
			     (l->mode >= CL_SHARE && o->kind == CL_TABLE &&
				 o->u.table.partitioning.strategy);

		if (below)
			add_partitions(p, &t, t.items[i]);
		if (t.items[i]->kind == CL_VIEW)
			TRY(add_view_targets(p, &t, &t.items[i]->u.view));
	}
	r = (struct gw_lock_request){&p->stmt, p->arena, t.items, t.n,
	    (enum cl_table_mode)l->mode, lock_targets, p, l->nowait,
	    sql_session_is_for_11(p->arena, &p->env)};
	return gw_lock_among_users(&r);
}

/* The previous holder may have dropped, renamed or replaced the table. */
static struct err *
lock_name(struct gw_session *s, struct gw_portal *p, const struct sql_name *n)
{
	for (struct named_lock k = {0};;) {
		uint64_t begun = world_mono_us(p->stmt.worker->world);
		uint32_t locked = k.id;
		struct cl_catalog *newest;

		TRY(lock_once(p, n, &k));
		if (k.id == locked)
			return NULL;
		if (world_mono_us(p->stmt.worker->world) > begun + WAITED_US)
			(void)gw_catalog_confirm(
			    p->stmt.worker->catalog, p->stmt.deadline_us);
		newest = gw_txn_catalog(s);
		if (newest == p->env.catalog)
			return NULL;
		cl_catalog_keep(cl_catalog_ref(newest), p->arena);
		gw_session_env(s, newest, &p->ex, p->path, &p->env);
	}
}

/* Nothing writes through a witness, so the weak modes conflict with nothing. */
static struct err *
lock_on_witness(struct gw_portal *p, const struct sql_lock *l)
{
	const struct cl_object *o;

	if (l->mode > CL_ROW_EXCLUSIVE)
		return ERR(p->arena, ERRCODE_READ_ONLY_SQL_TRANSACTION,
		    "cannot execute LOCK TABLE during recovery");
	for (uint32_t i = 0; i < l->tables.n; i++) {
		TRY(gw_util_find(p, &l->tables.items[i], false, &o));
		TRY(check_target(p, o));
	}
	return NULL;
}

struct err *
gw_util_lock(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_lock *l = &p->st->stmt->u.lock;

	if (!gw_txn_info(s).in_block)
		return ERR(p->arena, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
		    "LOCK TABLE can only be used in transaction blocks");
	if (gw_txn_info(s).atomic)
		return ERR(p->arena, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "LOCK TABLE cannot run inside BEGIN ATOMIC");
	if (gw_settings_derived(gw_session_settings(s))->standby)
		return lock_on_witness(p, l);
	TRY(gw_session_locks_begin(s, p->arena, "LOCK TABLE"));
	for (uint32_t i = 0; i < l->tables.n; i++)
		TRY(lock_name(s, p, &l->tables.items[i]));
	return NULL;
}
