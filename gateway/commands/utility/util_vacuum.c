/* VACUUM and ANALYZE. The engine reuses the space of deleted rows by itself, so
 * VACUUM only expires the planner's cached row counts. VACUUM FULL also
 * rewrites the table, and the nodes return the space of the old one. A
 * time-series table is compacted instead. util_analyze.c collects the
 * statistics. */
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "gateway/analyze/analyze.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/cluster_table.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/commands/utility/util_analyze.h"
#include "gateway/commands/utility/utility.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_series.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/await_change.h"
#include "gateway/schema/pending.h"
#include "gateway/session/context.h"
#include "gateway/stats/row_counts.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/stats.h"
#include "sql/access/usage.h"
#include "sql/bind/compatibility.h"
#include "sql/define/computed.h"
#include "sql/partition/tree.h"

/* With SKIP_LOCKED, a rewrite waits so long for users that come during it. */
#define LATE_USERS_US 1000000u

static struct err *
check_options(struct gw_portal *p, const struct sql_vacuum *v)
{
	static const struct {
		const char *name;
		bool of_analyze;
	} known[] = {{"verbose", true}, {"skip_locked", true},
	    {"analyze", false}, {"freeze", false}, {"full", false},
	    {"disable_page_skipping", false}, {"index_cleanup", false},
	    {"process_toast", false}, {"truncate", false}, {"parallel", false},
	    {"buffer_usage_limit", true}, {"process_main", false},
	    {"skip_database_stats", false}, {"only_database_stats", false}};

	for (uint32_t i = 0; i < v->options.n; i++) {
		const struct sql_option *o = &v->options.items[i];
		bool found = false;

		for (size_t k = 0; k < sizeof known / sizeof *known; k++)
			found |= strcmp(known[k].name, o->name) == 0 &&
				 (!v->analyze_only || known[k].of_analyze);
		if (!found)
			return err_at(ERR(p->arena, ERRCODE_SYNTAX_ERROR,
					  "unrecognized %s option \"%s\"",
					  sql_tag(p->st->stmt), o->name),
			    o->position);
	}
	return NULL;
}

static void
skip(struct gw_portal *p, const char *name, const char *why)
{
	gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
	    "skipping \"%s\" --- %s", name, why);
}

/* Afterwards pg_class.reltuples includes the table's latest commits. */
static struct err *
refresh(struct gw_session *s, struct gw_portal *p, const struct cl_table *t)
{
	if (t->series.window_us && t->database == p->env.database &&
	    !p->st->stmt->u.vacuum.analyze_only && gw_may_maintain(p, t)) {
		p->stmt.consistency = CL_QUORUM;
		TRY(gw_series_compact(
		    gw_source_new(p->arena, &p->stmt), p->arena, t));
	}
	gw_counts_await(s, t);
	gw_stats_expire(gw_session_worker(s)->stats, t->id);
	return NULL;
}

/* For last_vacuum and vacuum_count. As in PostgreSQL, FULL and partitioned
 * tables do not count. */
static void
count_vacuum(struct gw_portal *p, const struct cl_table *t, bool full)
{
	if (!full && !t->partitioning.strategy &&
	    !p->st->stmt->u.vacuum.analyze_only &&
	    gw_has_level(&p->stmt, CL_FEATURE_MONITORING))
		sql_count_vacuum(p->stmt.ops->usage, t,
		    world_wall_us(p->stmt.worker->world));
}

/* An indexed function that runs SQL starts a block, which then commits this
 * table and the remaining ones. */
static struct err *
run_rewrite(struct gw_portal *p, struct arena *a, const struct sql_env *env,
    const struct cl_table *t)
{
	struct gw_rewrite *r = gw_rewrite_new(a, env, t);
	uint32_t id;
	struct err *e;

	gw_rewrite_force(r);
	e = gw_rewrite_run(&p->stmt, r, &id);
	return gw_txn_info(p->session).in_block
		   ? e
		   : gw_pending_commit_alone(&p->stmt, a, e);
}

static bool
may_end_in_block(
    struct gw_portal *p, const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, table, &at));)
		if (sql_index_is_computed(x) || gw_index_calls_routine(x))
			return true;
	return gw_txn_info(p->session).in_block;
}

/* Writers go on during the copy, so a user can come after the test. The rewrite
 * is then undone, unless it is part of a block. */
static struct err *
rewrite_unless_busy(struct gw_portal *p, struct arena *a,
    const struct sql_env *env, const struct cl_table *t, bool *busy)
{
	uint64_t timeout_us = p->stmt.lock_timeout_us;
	struct err *e;

	TRY(gw_table_is_busy(&p->stmt, a, t, busy));
	if (*busy)
		return NULL;
	if (may_end_in_block(p, env->catalog, t->id))
		return run_rewrite(p, a, env, t);
	if (!timeout_us || timeout_us > LATE_USERS_US)
		p->stmt.lock_timeout_us = LATE_USERS_US;
	e = run_rewrite(p, a, env, t);
	p->stmt.lock_timeout_us = timeout_us;
	*busy = err_is(e, ERRCODE_LOCK_NOT_AVAILABLE);
	return *busy ? NULL : e;
}

/* Each table has a transaction of its own, so that its writers and the purge of
 * its old rows do not wait for the tables after it. `table` is gone if the
 * statement has rewritten it already. *busy: SKIP_LOCKED has skipped it. */
static struct err *
rewrite(struct gw_portal *p, uint32_t table, bool *busy)
{
	struct arena *a = arena_new(p->arena, "vacuum");
	struct cl_catalog *c = gw_catalog_retain(gw_temp_newest(&p->stmt), a);
	const struct cl_table *t = cl_catalog_table(c, table);
	struct sql_env env = p->env;
	struct err *e = NULL;

	env.catalog = c;
	*busy = false;
	if (t && gw_maintenance_option(p, "skip_locked"))
		e = rewrite_unless_busy(p, a, &env, t, busy);
	else if (t)
		e = run_rewrite(p, a, &env, t);
	e = e ? err_copy(p->arena, e) : NULL;
	arena_free(a);
	return e;
}

/* A table that is moving, or whose index is being built, has to wait for the
 * next VACUUM FULL. */
static struct err *
rewrite_all(struct gw_session *s, struct gw_portal *p)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(p->env.catalog, CL_TABLE, &at))) {
		const struct cl_table *t = &o->u.table;
		struct err *e;
		bool busy;

		if (o->unnamed || t->series.window_us ||
		    t->database != p->env.database || !gw_may_maintain(p, t) ||
		    !gw_counts_of(s, t->id).rows)
			continue;
		e = rewrite(p, t->id, &busy);
		if (!err_is(e, ERRCODE_OBJECT_IN_USE) ||
		    gw_txn_info(s).in_block)
			TRY(e);
		else
			skip(p, arena_cstr(p->arena, t->name), e->message);
	}
	return NULL;
}

/* A cluster whose feature level has no rewrite gets a plain VACUUM. */
static struct err *
is_full(struct gw_portal *p, const struct sql_vacuum *v, bool *full)
{
	const struct sql_option *o = sql_option_find(&v->options, "full");
	struct err *e;

	*full = false;
	e = o ? sql_option_bool(p->arena, o, full) : NULL;
	if (e) {
		e->position = 0;
		return e;
	}
	*full = *full && gw_pending_possible(&p->stmt) &&
		(!sql_option_find(&v->options, "process_main") ||
		    gw_maintenance_option(p, "process_main"));
	return NULL;
}

/* Waits for conflicting locks on the table and its partitions. *why_not is set
 * if the table is to be skipped. */
static struct err *
await_table(struct gw_portal *p, const struct cl_table *t, const char **why_not)
{
	uint32_t n;
	const struct cl_table **all =
	    sql_part_tables(p->arena, p->env.catalog, t, &n);
	bool nowait = gw_maintenance_option(p, "skip_locked");

	for (uint32_t i = 0; i < (nowait ? 1 : n); i++) {
		struct err *e = gw_table_await_maintenance(
		    &p->stmt, p->arena, all[i], nowait);

		if (nowait && err_is(e, ERRCODE_LOCK_NOT_AVAILABLE))
			*why_not = "lock not available";
		else
			TRY(e);
	}
	if (!cl_relation_by_oid(gw_temp_newest(&p->stmt), cl_table_oid(t)))
		*why_not = "relation no longer exists";
	return NULL;
}

/* As in PostgreSQL, only the named table is skipped with a warning. */
static struct err *
rewrite_tree(
    struct gw_portal *p, const struct cl_table *t, const char **why_not)
{
	uint32_t n;
	const struct cl_table **all =
	    sql_part_tables(p->arena, p->env.catalog, t, &n);

	for (uint32_t i = 0; i < n; i++) {
		bool busy;

		TRY(rewrite(p, all[i]->id, &busy));
		if (busy && !t->partitioning.strategy)
			*why_not = "lock not available";
	}
	return NULL;
}

static bool
analyzes(struct gw_portal *p)
{
	return p->st->stmt->u.vacuum.analyze_only ||
	       gw_maintenance_option(p, "analyze");
}

/* Returns whether the table exists, and has another name or schema by now. */
static bool
is_renamed(struct gw_portal *p, const struct cl_table *t)
{
	const struct cl_table *now =
	    cl_table_by_oid(gw_temp_newest(&p->stmt), cl_table_oid(t));

	return now && (now->schema != t->schema || !str_eq(now->name, t->name));
}

/* *renamed: the table has lost its name during the wait, and was left alone.
 * The statement then has the newest catalog. */
static struct err *
process(struct gw_portal *p, const struct cl_table *t, const char *verb,
    bool full, const struct sql_vacuum_columns *columns, bool *renamed)
{
	bool by_name = !is_renamed(p, t) &&
		       !sql_written_for(p->arena, &p->env, SQL_RELEASE_11);
	const char *why_not = NULL;

	TRY(await_table(p, t, &why_not));
	*renamed = by_name && is_renamed(p, t);
	if (*renamed)
		return gw_partition_refresh(p, cl_table_oid(t), &t);
	/* A partitioned table has no rows of its own. */
	if (!why_not && !(columns->only && t->partitioning.strategy))
		TRY(full && !t->series.window_us ? rewrite_tree(p, t, &why_not)
						 : refresh(p->session, p, t));
	if (!why_not) {
		uint32_t n;
		const struct cl_table **all =
		    sql_part_tables(p->arena, p->env.catalog, t, &n);

		for (uint32_t i = 0; i < (columns->only ? 1 : n); i++)
			count_vacuum(p, all[i], full);
		return analyzes(p) ? gw_util_analyze(p, t, columns) : NULL;
	}
	gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
	    "skipping %s of \"%.*s\" --- %s", verb, STR_FMT(t->name), why_not);
	return NULL;
}

static void
deny(struct gw_portal *p, const char *verb, struct str name)
{
	gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
	    "permission denied to %s \"%.*s\", skipping it", verb,
	    STR_FMT(name));
}

/* From version 18 on, a table's name stands for its inheritance children too.
 */
static struct err *
process_children(struct gw_portal *p, uint32_t parent, const char *verb,
    bool full, const struct sql_vacuum_columns *columns)
{
	const struct cl_table **all,
	    *t = cl_table_by_oid(p->env.catalog, parent);
	uint32_t n;

	if (p->env.postgres < 18 || columns->only || !t ||
	    !cl_has_inheritors(p->env.catalog, t))
		return NULL;
	all = cl_descendants(p->arena, p->env.catalog, t, &n);
	for (uint32_t i = 1; i < n; i++)
		for (bool renamed = true;
		     renamed && (t = cl_table_by_oid(
				     p->env.catalog, cl_table_oid(all[i])));) {
			renamed = false;
			if (gw_may_maintain(p, t))
				TRY(process(
				    p, t, verb, full, columns, &renamed));
			else
				deny(p, verb, t->name);
		}
	return NULL;
}

/* As `process`, for the i-th table of the statement. */
static struct err *
process_named(struct gw_portal *p, uint32_t i, bool full, bool *renamed)
{
	const struct sql_vacuum *v = &p->st->stmt->u.vacuum;
	const char *verb = v->analyze_only ? "analyze" : "vacuum";
	const char *name = v->tables.items[i].name;
	const struct sql_virtual *system =
	    sql_find_virtual(p->arena, &p->env, &v->tables.items[i]);
	const struct cl_object *o = NULL;

	*renamed = false;
	/* A table of pg_catalog stores nothing. */
	if (system && system->is_table)
		return NULL;
	if (!system)
		TRY(gw_util_find(p, &v->tables.items[i], false, &o));
	if (system || o->kind != CL_TABLE)
		skip(p, name,
		    arena_printf(p->arena,
			"cannot %s non-tables or special system tables", verb));
	else if (!gw_may_maintain(p, &o->u.table) && p->env.postgres >= 17)
		deny(p, verb, str_c(name));
	else if (!gw_may_maintain(p, &o->u.table))
		skip(p, name,
		    arena_printf(p->arena,
			"only table or database owner can %s it", verb));
	else
		TRY(process(
		    p, &o->u.table, verb, full, &v->columns[i], renamed));
	if (system || o->kind != CL_TABLE || *renamed)
		return NULL;
	return process_children(
	    p, cl_object_oid(o), verb, full, &v->columns[i]);
}

struct err *
gw_util_vacuum(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_vacuum *v = &p->st->stmt->u.vacuum;
	const struct cl_object *o = NULL;
	size_t at = 0;
	bool full;

	if (v->cluster)
		return gw_cluster_tables(p, v);
	TRY(check_options(p, v));
	TRY(is_full(p, v, &full));
	/* There are no statistics of the whole database to update. */
	if (gw_maintenance_option(p, "only_database_stats"))
		return v->tables.n
			   ? ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				 "ONLY_DATABASE_STATS cannot be specified "
				 "with a list of tables")
			   : NULL;
	while (!v->tables.n && (o = cl_each(p->env.catalog, CL_TABLE, &at))) {
		const struct cl_table *t = &o->u.table;

		TRY(refresh(s, p, t));
		if (!o->unnamed && t->database == p->env.database &&
		    gw_may_maintain(p, t))
			count_vacuum(p, t, full);
	}
	if (!v->tables.n && full)
		TRY(rewrite_all(s, p));
	if (!v->tables.n && analyzes(p))
		TRY(gw_util_analyze_all(p));
	for (uint32_t i = 0; i < v->tables.n; i++)
		for (bool renamed = true; renamed;)
			TRY(process_named(p, i, full, &renamed));
	gw_analyze_announce(p->stmt.worker);
	return NULL;
}
