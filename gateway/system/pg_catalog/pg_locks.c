/* pg_locks and pg_blocking_pids(), from all nodes and gateways. */
#include "base/map.h"
#include "cluster/locks.h"
#include "cluster/oid.h"
#include "expr/array/array.h"
#include "expr/datetime/datetime.h"
#include "gateway/lock/uses.h"
#include "gateway/session/context.h"
#include "gateway/system/relation.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/system/skaidb/lock_list.h"

#include <stdlib.h>

#define INT4_ARRAY   1007u
#define PG_LOCKS_OID 12073u

/* Nodes know tables by id; the lock manager and clients know them by OID. */
static void
name_relation(const struct cl_catalog *c, struct cl_lock_info *l)
{
	const struct cl_object *o = cl_relation_by_id(c, (uint32_t)l->id);
	const struct cl_object *schema = NULL;
	uint32_t parent;
	struct str name;

	o = o ? o : cl_relation_by_oid(c, (uint32_t)l->id);
	if (o && cl_object_name(o, &parent, &name))
		schema = cl_find(c, CL_SCHEMA, parent);
	l->id = o ? cl_object_oid(o) : l->id;
	l->database = schema ? schema->u.schema.database : 0;
}

static bool
is_advisory(const struct cl_lock_info *l)
{
	return l->kind == CL_LOCK_ON_BIGINT || l->kind == CL_LOCK_ON_PAIR;
}

/* Puts the entry into PostgreSQL's terms. Returns false if it is not shown. */
static bool
translate(const struct cl_catalog *c, struct cl_lock_info *l)
{
	if (l->mode > (l->kind == CL_LOCK_ON_ROW ? CL_ROW_UPDATE : CL_MODE_MAX))
		return false;
	l->mode = (uint8_t)cl_mode_in_postgres(l->mode);
	if (!is_advisory(l))
		name_relation(c, l);
	/* Internal tables have no database. */
	return l->database || !l->granted;
}

/* Drops the entries that are not shown. Those from `first_use` on are from the
 * workers, which cannot tell a lock of rows from a write, nor that a statement
 * waits at a node. So what a node says of the same lock goes first. */
static void
select_shown(
    struct gw_lock_list *all, const struct cl_catalog *c, uint32_t first_use)
{
	struct map *known = map_new(all->arena);
	uint32_t n = 0;

	for (uint32_t i = 0; i < all->n; i++) {
		struct cl_lock_info l = all->items[i];
		bool shown = translate(c, &l);
		const uint64_t key[] = {l.pid, l.id, l.mode};

		if (i < first_use && l.kind == CL_LOCK_ON_TABLE &&
		    l.mode <= CL_ROW_EXCLUSIVE)
			map_put(known, MAP_KEY(&key), known);
		if (shown && (i < first_use || !l.granted ||
				 !map_get(known, MAP_KEY(&key))))
			all->items[n++] = l;
	}
	all->n = n;
}

/* A schema change names the users that it found when it last asked. This drops
 * those that have no lock or use any more, and so needs the whole list. */
static void
drop_ended_users(struct gw_lock_list *all, uint32_t first_use)
{
	struct map *holders = map_new(all->arena);

	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].granted)
			map_put(holders, MAP_KEY(&all->items[i].pid), holders);
	for (uint32_t i = first_use; i < all->n; i++) {
		struct cl_lock_info *l = &all->items[i];
		struct cur c = cur_of(l->blockers);
		struct buf open;

		if (l->granted || (l->mode != GW_USER_WAIT_MODE &&
				      l->mode != GW_CHANGE_WAIT_MODE))
			continue;
		buf_init(&open, all->arena);
		for (size_t left = l->blockers.len / 4; left > 0; left--) {
			uint32_t pid = cur_be32(&c);

			if (map_get(holders, MAP_KEY(&pid)))
				buf_be32(&open, pid);
		}
		l->blockers = buf_view(&open);
	}
}

static int
compare(const void *x, const void *y)
{
	const struct cl_lock_info *a = x, *b = y;
	const uint64_t fields[][2] = {{a->pid, b->pid}, {a->kind, b->kind},
	    {a->database, b->database}, {a->id, b->id}, {a->mode, b->mode},
	    {a->granted, b->granted}};

	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
		if (fields[i][0] != fields[i][1])
			return fields[i][0] < fields[i][1] ? -1 : 1;
	return 0;
}

/* Returns the entries sorted.  Several nodes may report the same lock. */
static struct err *
collect(struct gw_session *s, struct arena *a, const struct cl_catalog *c,
    bool only_waits, struct gw_lock_list *out)
{
	uint32_t first_use;

	*out = (struct gw_lock_list){.worker = gw_session_worker(s),
	    .arena = a,
	    .only_waits = only_waits};
	if (!gw_session_stmt(s))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "pg_locks cannot be read in this context");
	TRY(gw_need(gw_session_worker(s), a, GW_NEED_PG_LOCKS));
	gw_stmt_progress(gw_session_stmt(s));
	gw_lock_list_nodes(out, gw_facts_deadline(gw_session_stmt(s)));
	first_use = out->n;
	gw_stmt_progress(gw_session_stmt(s));
	gw_lock_list_workers(out, gw_facts_deadline(gw_session_stmt(s)));
	if (!only_waits)
		drop_ended_users(out, first_use);
	select_shown(out, c, first_use);
	TRY(gw_stmt_check(gw_session_stmt(s), a));
	if (out->n)
		qsort(out->items, out->n, sizeof *out->items, compare);
	return NULL;
}

static const char *
mode_name(const struct cl_lock_info *l)
{
	static const char *const names[] = {"", "AccessShareLock",
	    "RowShareLock", "RowExclusiveLock", "ShareUpdateExclusiveLock",
	    "ShareLock", "ShareRowExclusiveLock", "ExclusiveLock",
	    "AccessExclusiveLock"};
	static const uint8_t of_row_lock[] = {CL_ACCESS_SHARE,
	    CL_ROW_SHARE_MODE, CL_EXCLUSIVE, CL_ACCESS_EXCLUSIVE};

	return names[l->kind == CL_LOCK_ON_ROW ? of_row_lock[l->mode]
					       : l->mode];
}

static struct err *
emit_lock(struct gw_fill *f, const struct cl_lock_info *l)
{
	int64_t now =
	    (int64_t)world_wall_us(gw_session_worker(f->session)->world) -
	    DT_UNIX_DAYS * DT_DAY;

	gw_set_text(f, "locktype",
	    is_advisory(l)              ? "advisory"
	    : l->kind == CL_LOCK_ON_ROW ? "tuple"
					: "relation");
	if (l->database)
		gw_set_int(f, "database", l->database);
	if (is_advisory(l)) {
		gw_set_int(f, "classid", (uint32_t)(l->id >> 32));
		gw_set_int(f, "objid", (uint32_t)l->id);
		gw_set_int(f, "objsubid", l->kind == CL_LOCK_ON_PAIR ? 2 : 1);
	} else {
		gw_set_int(f, "relation", (uint32_t)l->id);
	}
	gw_set_text(
	    f, "virtualtransaction", arena_printf(f->scratch, "%u/0", l->pid));
	gw_set_int(f, "pid", (int32_t)l->pid);
	gw_set_text(f, "mode", mode_name(l));
	gw_set_bool(f, "granted", l->granted);
	gw_set_bool(f, "fastpath", false);
	if (!l->granted)
		gw_set_int(
		    f, "waitstart", now - (int64_t)(l->waited_us & INT64_MAX));
	return gw_emit(f);
}

/* No statement can lock, alter or drop a system relation, so its reader has
 * what ACCESS SHARE guarantees without asking a node. Monitors expect that row,
 * and take an empty pg_locks for a fault. */
static struct err *
emit_own_read(struct gw_fill *f)
{
	return emit_lock(
	    f, &(struct cl_lock_info){.pid = f->env->ex->backend_pid,
		   .kind = CL_LOCK_ON_TABLE,
		   .mode = CL_ACCESS_SHARE,
		   .database = f->env->database,
		   .id = PG_LOCKS_OID,
		   .granted = 1});
}

static struct err *
fill_locks(struct gw_fill *f)
{
	struct gw_lock_list all;

	TRY(collect(f->session, f->arena, f->catalog, false, &all));
	for (uint32_t i = 0; i < all.n; i++)
		if (!i || compare(&all.items[i - 1], &all.items[i]) != 0)
			TRY(emit_lock(f, &all.items[i]));
	return emit_own_read(f);
}

static const struct gw_relation relations[] = {
    {.oid = PG_LOCKS_OID,
	.name = "pg_locks",
	.columns = "locktype text, database oid, relation oid, page int4, "
		   "tuple int2, virtualxid text, transactionid xid, "
		   "classid oid, objid oid, objsubid int2, "
		   "virtualtransaction text, pid int4, mode text, "
		   "granted bool, fastpath bool, waitstart timestamptz",
	.fill = fill_locks,
	.rows = 100},
};
GW_RELATIONS(locks);

struct pids {
	struct val *items;
	uint32_t n, cap;
};

static void
add_pids(struct arena *a, struct pids *pids, struct str packed)
{
	struct cur c = cur_of(packed);

	for (size_t left = packed.len / 4; left > 0; left--) {
		int32_t pid = (int32_t)cur_be32(&c);
		uint32_t i = 0;

		while (i < pids->n && pids->items[i].u.i != pid)
			i++;
		/* 0: a write in flight whose session the node does not know. */
		if (!pid || i < pids->n)
			continue;
		pids->items = arena_more(
		    a, pids->items, pids->n, &pids->cap, sizeof *pids->items);
		pids->items[pids->n++] = val_int(EX_INT4, pid);
	}
}

static bool
may_await_users(const struct gw_lock_list *waits, int64_t pid)
{
	for (uint32_t i = 0; i < waits->n; i++)
		if ((int32_t)waits->items[i].pid == pid &&
		    waits->items[i].kind == CL_LOCK_ON_TABLE &&
		    waits->items[i].mode == CL_ACCESS_EXCLUSIVE)
			return true;
	return false;
}

BODY(blocking_pids)
{
	struct pids pids = {.items = NULL};
	struct gw_caller call;
	struct gw_lock_list all;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	TRY(collect(call.session, ctx->arena, call.catalog, true, &all));
	if (may_await_users(&all, args[0].u.i))
		TRY(collect(
		    call.session, ctx->arena, call.catalog, false, &all));
	for (uint32_t i = 0; i < all.n; i++)
		if ((int32_t)all.items[i].pid == args[0].u.i &&
		    !all.items[i].granted)
			add_pids(ctx->arena, &pids, all.items[i].blockers);
	return ex_array_make(ctx->arena, EX_INT4, pids.items, pids.n, out);
}

static const struct ex_func funcs[] = {
    FN_VOLATILE(2561, "pg_blocking_pids", blocking_pids, INT4_ARRAY, EX_INT4),
};
GW_FUNCTIONS(locks);
