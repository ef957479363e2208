/* skaidb.split(): records a request in the shard lists, and waits until the
 * balancer (cluster/balancer.h) has carried it out. */
#include "cluster/balancer.h"
#include "cluster/entry_table.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "cluster/site.h"
#include "cluster/transfer.h"
#include "cluster/zones.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/kv/source.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/pending.h"
#include "gateway/session/speculate.h"
#include "gateway/settings/settings.h"
#include "gateway/system/caller.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/worker/access.h"

#define LOOK_US 500000u
/* Without news for so long, it checks whether a node is down. */
#define STALL_US 5000000u

struct splitting {
	struct gw_stmt stmt; /* on the stored catalog */
	struct arena *arena;
	struct str name;
	uint32_t parts;
	uint32_t *ids; /* of tables and entry rows */
	uint32_t n, cap;
	uint32_t requested, next; /* positions in `ids` */
};

static const struct cl_catalog *
newest(const struct splitting *x)
{
	return gw_catalog_now(x->stmt.worker->catalog);
}

static void
add(struct splitting *x, const struct cl_table *t)
{
	if (!t || !t->ordered || t->partitioning.strategy)
		return;
	if (cl_ids_have(x->ids, x->requested, t->id))
		return;
	x->ids = arena_more(x->arena, x->ids, x->n, &x->cap, sizeof *x->ids);
	x->ids[x->n++] = t->id;
}

/* Entries that are still being built would give wrong bounds, or none. */
static void
add_entries(struct splitting *x, uint32_t table)
{
	const struct cl_table *t;

	for (size_t at = 0; (t = cl_entries_each(newest(x), table, &at));)
		if (!cl_backfill_of(newest(x), t->id))
			add(x, t);
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct splitting *x = arg;

	ch->apart = ch->unchecked = ch->nothing = true;
	for (x->next = x->requested;
	     x->next < x->n && cl_ddl_bytes(ch->ddl) <= CL_LISTS_BYTES;
	     x->next++) {
		const struct cl_table *t =
		    cl_catalog_table(ch->catalog, x->ids[x->next]);

		if (!t)
			continue;
		TRY(gw_place_check(ch,
		    t->index ? cl_catalog_table(ch->catalog, t->index->table)
			     : t));
		cl_balance_request(ch->ddl, t, x->parts);
		ch->nothing = false;
	}
	return NULL;
}

static struct err *
check_nodes(struct splitting *x, uint32_t placement)
{
	const struct cl_ping ping = {0};
	struct gw_worker *w = x->stmt.worker;
	const struct gw_question q = {CL_MSG_PING, CL_MSG_PONG, &ping,
	    world_mono_us(w->world) + STALL_US};
	struct arena *a = arena_new(x->arena, "nodes");
	uint32_t n;
	const struct gw_asked *asked = gw_facts_ask(w, a, &q, &n);
	const struct cl_placement *p =
	    cl_catalog_placement(newest(x), placement);
	struct err *e = gw_stmt_cancelled(&x->stmt)
			    ? gw_stmt_check(&x->stmt, x->arena)
			    : NULL;

	for (uint32_t i = 0; p && i < n && !e; i++) {
		const struct cl_object *o =
		    cl_find(newest(x), CL_MEMBER, asked[i].member);

		if (o && !gw_facts_answered(&asked[i], &q) &&
		    (cl_placement_has(p, o->id) ||
			(!o->u.member.dead &&
			    cl_placement_may_use(newest(x), p, o->id))))
			e = err_detail(
			    ERR(x->arena, ERRCODE_CANNOT_CONNECT_NOW,
				"cannot spread table \"%.*s\" while node "
				"\"%.*s\" is down",
				STR_FMT(x->name), STR_FMT(o->u.member.alias)),
			    "The split continues in the background when the "
			    "node returns or has been replaced.");
	}
	arena_free(a);
	return e;
}

/* A table's shards stay in place during its schema change or index build. That
 * may in turn wait for this session's locks, so deadlock detection has to see
 * the wait. */
static struct err *
await_changes(struct splitting *x, uint32_t table)
{
	const struct cl_index *index;

	if (cl_transfer_blocker(newest(x), table))
		return gw_pending_await(
		    &x->stmt, x->arena, cl_blocker_at(newest(x), table));
	for (size_t at = 0; (index = cl_index_each(newest(x), table, &at));)
		if (index->state == CL_INDEX_BUILDING)
			return gw_index_await_build(
			    &x->stmt, x->arena, index->id);
	return NULL;
}

static struct err *
await_list(struct splitting *x, uint32_t id)
{
	struct gw_worker *w = x->stmt.worker;
	uint64_t news_us = world_mono_us(w->world);
	const struct cl_table *t;

	while ((t = cl_catalog_table(newest(x), id)) &&
	       cl_shards_of(newest(x), id)->parts) {
		uint64_t now = world_mono_us(w->world);
		uint64_t until = now + LOOK_US < x->stmt.end_us
				     ? now + LOOK_US
				     : x->stmt.end_us;
		bool stalled = now - news_us > STALL_US;
		uint32_t placement = t->placement;

		TRY(await_changes(x, t->index ? t->index->table : id));
		if (stalled)
			TRY(check_nodes(x, placement));
		if (stalled || gw_catalog_wait(w->catalog,
				   gw_catalog_version(w->catalog) + 1, until))
			news_us = world_mono_us(w->world);
		gw_stmt_progress(&x->stmt);
		TRY(gw_stmt_check(&x->stmt, x->arena));
	}
	return NULL;
}

/* A table with uncommitted schema changes gets no new entry table. */
static bool
lacks_entry_table(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, table, &at));) {
		const struct cl_entry_table *e = cl_entry_table_of(c, x);

		if (e ? e->state == CL_ENTRIES_BUILDING ||
			    e->state == CL_ENTRIES_RETIRING
		      : !cl_find(c, CL_HOLD, table) &&
			    cl_index_wants_entry_table(c, x, false))
			return true;
	}
	return false;
}

static struct err *
await_entry_tables(struct splitting *x, uint32_t table)
{
	struct gw_worker *w = x->stmt.worker;

	while (lacks_entry_table(gw_catalog_now(w->catalog), table)) {
		TRY(gw_stmt_check(&x->stmt, x->arena));
		(void)gw_catalog_wait(w->catalog,
		    gw_catalog_version(w->catalog) + 1,
		    world_mono_us(w->world) + LOOK_US);
		if (gw_catalog_age_us(w->catalog) <
		    w->conf->statement_timeout_us)
			gw_stmt_progress(&x->stmt);
	}
	return NULL;
}

/* The balancer measures only applied rows, and COMMIT may return before that. A
 * count without a snapshot waits for them. If it fails, the split goes on with
 * the rows that are there. */
static struct err *
await_rows(struct splitting *x, uint32_t id)
{
	struct cl_catalog *now =
	    cl_catalog_ref(gw_catalog_now(x->stmt.worker->catalog));
	const struct sql_scan_req all = {.table = cl_catalog_table(now, id)};
	struct arena *a = arena_new(x->arena, "count");
	struct gw_stmt s = x->stmt;
	struct sql_source *src;
	uint64_t rows;

	cl_catalog_keep(now, a);
	s.catalog = now;
	s.snapshot = NULL;
	s.locks = NULL;
	s.as_role = 0;
	s.consistency = CL_QUORUM;
	gw_stmt_progress(&s);
	src = gw_source_new(a, &s);
	if (all.table)
		(void)src->ops->scan_count(src, a, &all, &rows);
	arena_free(a);
	gw_stmt_progress(&x->stmt);
	return gw_stmt_check(&x->stmt, x->arena);
}

/* All are requested first, so that their shards share the carriers' trips. */
static struct err *
split_added(struct splitting *x)
{
	for (uint32_t i = x->requested; i < x->n; i++)
		TRY(await_rows(x, x->ids[i]));
	for (; x->requested < x->n; x->requested = x->next) {
		gw_stmt_progress(&x->stmt);
		TRY(gw_change_run(&x->stmt, x->arena, decide, x));
		/* Otherwise the catalog might not show the request yet. */
		TRY(gw_stmt_check(&x->stmt, x->arena));
	}
	for (uint32_t i = 0; i < x->n; i++)
		TRY(await_list(x, x->ids[i]));
	return NULL;
}

/* The table's family may need further bounds, which do not count. */
static uint32_t
count_parts(const struct cl_shards *m)
{
	uint32_t parts = 1;

	for (uint32_t i = 1; i < m->n; i++)
		parts += m->list[i].kept;
	return parts;
}

static struct err *
split_tables(struct splitting *x, int64_t *shards)
{
	uint32_t tables = x->n;

	for (uint32_t i = 0; i < tables; i++)
		add_entries(x, x->ids[i]);
	TRY(split_added(x));
	/* Spreading a table may have given its indexes entry tables. */
	for (uint32_t i = 0; i < tables; i++) {
		TRY(await_entry_tables(x, x->ids[i]));
		add_entries(x, x->ids[i]);
	}
	TRY(split_added(x));
	for (uint32_t i = 0; i < tables; i++) {
		if (!cl_catalog_table(newest(x), x->ids[i]))
			return ERR(x->arena,
			    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "table \"%.*s\" was dropped, truncated or "
			    "rewritten during the split",
			    STR_FMT(x->name));
		*shards += count_parts(cl_shards_of(newest(x), x->ids[i]));
	}
	return NULL;
}

static struct err *
check_call(struct gw_session *s, struct arena *a, const struct cl_object *o,
    int64_t parts)
{
	const struct gw_stmt *stmt = gw_session_stmt(s);

	if (!o || o->kind != CL_TABLE || cl_id_is_temp(o->id))
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "only permanent user tables and materialized views can be "
		    "split");
	TRY(gw_must_own(stmt, a, o->u.table.owner, "table", o->u.table.name));
	if (parts < 1 || parts > CL_SPLIT_PARTS_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "the number of shards must be between 1 and %u",
		    CL_SPLIT_PARTS_MAX);
	if (gw_settings_derived(gw_session_settings(s))->read_only ||
	    cl_catalog_is_read_only(stmt->catalog))
		return ERR(a, ERRCODE_READ_ONLY_SQL_TRANSACTION,
		    "cannot execute skaidb.split() in a read-only transaction");
	return gw_speculation_refuse(s, a);
}

BODY(split)
{
	struct splitting x = {
	    .arena = ctx->arena, .parts = (uint32_t)args[1].u.i};
	const struct cl_table **tables;
	const struct cl_object *o;
	struct gw_session *s;
	int64_t shards = 0;

	TRY(gw_running_session(ctx, &s));
	x.stmt = *gw_session_stmt(s);
	o = cl_relation_by_oid(x.stmt.catalog, (uint32_t)args[0].u.i);
	TRY(check_call(s, x.arena, o, args[1].u.i));
	x.name = o->u.table.name;
	tables = cl_descendants(x.arena, x.stmt.catalog, &o->u.table, &n);
	for (uint32_t i = 0; i < (o->u.table.partitioning.strategy ? n : 1);
	     i++)
		add(&x, tables[i]);
	/* The balancer would wait for this transaction. */
	if (x.n && x.stmt.view && x.stmt.view->txn)
		return ERR(x.arena, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "skaidb.split() cannot run in a transaction that has "
		    "changed the schema");
	x.stmt.settle = NULL;
	x.stmt.pending = NULL;
	TRY(split_tables(&x, &shards));
	gw_stmt_progress(gw_session_stmt(s));
	*out = val_int(EX_INT8, shards);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_VOLATILE(1000403, "skaidb.split", split, EX_INT8, EX_REGCLASS, EX_INT4),
};
GW_FUNCTIONS(split);
