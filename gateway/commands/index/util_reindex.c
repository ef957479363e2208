/* REINDEX. It replaces each index by a new one (reindex.c), so that rows keep
 * their ctid and xmin. Where that is not possible it rewrites the table, which
 * derives all of its indexes again (gateway/commands/table/rewrite.h). */
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "expr/index.h"
#include "expr/inverted/gin.h"
#include "expr/inverted/gist.h"
#include "expr/text/collation.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/commands/index/index.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/commands/target.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/affected.h"
#include "gateway/schema/pending_int.h"
#include "gateway/session/identity.h"
#include "gateway/session/internal.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/txn/overlay.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/access.h"
#include "gateway/worker/view.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/locale.h"
#include "sql/bind/system.h"
#include "sql/constraint/deferred.h"
#include "sql/define/computed.h"
#include "sql/partition/tree.h"
#include "upgrade/gateway/upgrade.h"

#define ATTEMPTS_MAX 8u /* for one table, after deadlocks */

struct reindexing {
	struct gw_portal *p;
	bool verbose, concurrently, verify;
	bool rewrites;  /* all remaining tables */
	uint32_t only;  /* the OID of the one index to replace; 0: all */
	uint32_t named; /* the OID of the index in REINDEX INDEX, or 0 */
};

static struct err *
read_options(struct reindexing *x, const struct sql_options *options)
{
	struct arena *a = x->p->arena;

	for (uint32_t i = 0; i < options->n; i++) {
		const struct sql_option *o = &options->items[i];
		const char *tablespace;

		if (strcmp(o->name, "verbose") == 0) {
			TRY(sql_option_bool(a, o, &x->verbose));
		} else if (strcmp(o->name, "concurrently") == 0) {
			TRY(sql_option_bool(a, o, &x->concurrently));
		} else if (strcmp(o->name, "verify") == 0) {
			TRY(sql_option_bool(a, o, &x->verify));
		} else if (strcmp(o->name, "tablespace") == 0) {
			TRY(sql_option_text(a, o, &tablespace));
			TRY(gw_check_tablespace(a, tablespace));
		} else {
			return err_at(
			    ERR(a, ERRCODE_SYNTAX_ERROR,
				"unrecognized REINDEX option \"%s\"", o->name),
			    o->position);
		}
	}
	return NULL;
}

static void
report(const struct reindexing *x, struct str index)
{
	struct err *e;

	if (!x->verbose)
		return;
	e = ERR(x->p->arena, ERRCODE_SUCCESSFUL_COMPLETION,
	    "index \"%.*s\" was reindexed", STR_FMT(index));
	e->severity = ERR_INFO;
	gw_session_notice(x->p->session, e);
}

/* An index that is only recorded may become an inverted one. */
static bool
is_rebuilt(const struct cl_index *x)
{
	bool terms = str_eq(x->method, STR("gin"));

	for (uint32_t i = 0; i < x->n_columns; i++)
		terms = terms && ex_gin_has_terms(&x->columns[i]);
	return ex_index_is_stored(x) || x->inverted || x->exclusion || terms ||
	       ex_gist_lacks_entries(x);
}

/* A primary key has no entries of its own: the rows are stored by it. */
static bool
has_entries(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_index *index;
	size_t at = 0;

	while ((index = cl_index_each(c, t->id, &at)))
		if (is_rebuilt(index))
			return true;
	return false;
}

/* Earlier rewrites of the statement may have changed the table's definition. */
static struct err *
rebuild(const struct reindexing *x, uint32_t table)
{
	struct gw_portal *p = x->p;
	struct arena *a = arena_new(p->arena, "reindex");
	struct cl_catalog *c = gw_catalog_retain(gw_temp_newest(&p->stmt), a);
	const struct cl_table *t = cl_catalog_table(c, table);
	struct sql_env env = p->env;
	struct err *e = NULL;

	env.catalog = c;
	if (t && has_entries(c, t)) {
		struct gw_rewrite *r = gw_rewrite_new(a, &env, t);

		gw_rewrite_reindex(r);
		r->reindexed = x->named;
		e = gw_index_rewrite(p, r);
	}
	e = e ? err_copy(p->arena, e) : NULL;
	arena_free(a);
	return e;
}

/* An index that is not public belongs to the statement that builds it. */
static bool
is_wanted(const struct reindexing *x, const struct cl_index *index)
{
	return is_rebuilt(index) && index->state == CL_INDEX_PUBLIC &&
	       (!x->only || cl_index_oid(index) == x->only);
}

static void
warn_skipped(const struct reindexing *x, const struct cl_index *index)
{
	struct gw_portal *p = x->p;

	gw_session_warn(p->session, p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "cannot reindex exclusion constraint index \"%.*s.%.*s\" "
	    "concurrently, skipping",
	    STR_FMT(sql_schema_name(p->env.catalog, index->schema)),
	    STR_FMT(index->name));
}

/* Computed columns need a rewrite. That makes the statement a transaction, so
 * the remaining tables are rewritten too. */
static struct err *
replace_indexes(struct reindexing *x, struct arena *a, uint32_t oid)
{
	struct gw_portal *p = x->p;
	struct cl_catalog *c = gw_catalog_retain(gw_temp_newest(&p->stmt), a);
	const struct cl_object *o = cl_relation_by_oid(c, oid);
	const struct cl_index *index;
	struct sql_env env = p->env;
	size_t at = 0;

	env.catalog = c;
	while (o && (index = cl_index_each(c, o->id, &at))) {
		struct cl_index def = *index;

		if (!is_wanted(x, index))
			continue;
		if (index->exclusion && x->only)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "concurrent index creation for exclusion "
			    "constraints is not supported");
		if (index->exclusion) {
			warn_skipped(x, index);
			continue;
		}
		TRY(gw_index_refresh(a, &env, &o->u.table, &def, def.unique));
		if (sql_index_is_computed(index) ||
		    sql_index_is_computed(&def) ||
		    sql_index_should_be_computed(a, &env, &def)) {
			x->rewrites = true;
			return NULL;
		}
		TRY(gw_ddl_replace_index(&p->stmt, a, &def, x->concurrently));
	}
	return NULL;
}

/* Whether the lock of an attempt that has failed with `e` may be all that the
 * other side of a deadlock needs. A block cannot give up its hold. */
static bool
may_give_way(const struct reindexing *x, struct arena *a,
    const struct cl_table *t, const struct err *e)
{
	const struct gw_stmt *s = &x->p->stmt;

	return err_is(e, ERRCODE_DEADLOCK_DETECTED) && !x->concurrently &&
	       gw_pending_awaits_users(s) && !s->remains &&
	       !gw_view_holder(s->worker->view, s->worker, a, t->id);
}

/* Fails if the deadlock persists without the lock. */
static struct err *
await_writers(struct gw_portal *p, struct arena *a, const struct cl_table *t)
{
	struct gw_user_wait w = {.stmt = &p->stmt,
	    .arena = a,
	    .until_us = gw_pending_wait_limit(&p->stmt)};

	gw_affected_writers(&w, p->env.catalog, t);
	return gw_users_await(&w);
}

/* Other schema changes of the table wait meanwhile. One of them may come from
 * a writer that the statement waits for, which then goes first. */
static struct err *
replace_all(struct reindexing *x, const struct cl_table *t)
{
	struct gw_stmt *s = &x->p->stmt;
	struct arena *a = arena_new(x->p->arena, "reindex");
	uint32_t before = gw_rowlocks_savepoint(gw_rowlocks_of(s));

	for (unsigned attempt = 1;; attempt++) {
		struct err *e;

		TRY(gw_table_lock(s, a, t, CL_MAINTENANCE, false));
		(void)gw_catalog_confirm(s->worker->catalog, s->deadline_us);
		e = replace_indexes(x, a, cl_table_oid(t));
		if (!e)
			break;
		if (attempt == ATTEMPTS_MAX || !may_give_way(x, a, t, e))
			return e;
		gw_rowlocks_back(s->locks, before);
		TRY(await_writers(x->p, a, t));
	}
	if (!gw_pending_in_block(s))
		gw_rowlocks_back(s->locks, before);
	arena_free(a);
	return NULL;
}

/* Only a rewrite brings back the index for the order of the primary key. */
static bool
lacks_pkey_order(const struct gw_portal *p, const struct cl_table *t)
{
	const struct cl_catalog *c = p->env.catalog;
	const struct cl_index *index;

	for (size_t at = 0; (index = cl_index_each(c, t->id, &at));)
		if (index->sorts_pkey)
			return false;
	for (uint32_t i = 0; !t->partitioning.strategy && i < t->n_pkey; i++) {
		const struct cl_column *of = cl_table_column_id(t, t->pkey[i]);
		const struct cl_index_column key = {
		    .column = of->id, .type = of->type};

		if (sql_index_order_locale(p->arena, c, t,
			&(struct cl_index){.sorts_pkey = true}, &key,
			of->collation)
			.len)
			return true;
	}
	return false;
}

enum method {
	COPY_INDEXES,
	/* A block would have to buffer all entry rows of a table whose rows it
	 * uses. But a rewrite cannot keep the rows of an older snapshot. */
	PREFER_REWRITE,
	REWRITE
};

/* Outside a block, writers would wait for a build that follows a rewrite. */
static enum method
method_for(const struct reindexing *x, const struct cl_table *t)
{
	const struct gw_stmt *s = &x->p->stmt;
	const struct cl_catalog *c = x->p->env.catalog;
	bool in_block = gw_pending_in_block(s);
	bool uses_rows = in_block && gw_pending_uses_rows(s, t->id);
	bool has_snapshot = gw_txn_info(x->p->session).snapshot != NULL;
	/* Older programs go on using the indexes in that snapshot. */
	bool prefers = has_snapshot &&
		       sql_written_for(x->p->arena, &x->p->env, SQL_RELEASE_11);
	bool deferred;
	const struct cl_index *index;

	if (x->rewrites || cl_id_is_temp(t->id))
		return REWRITE;
	if (x->concurrently)
		return COPY_INDEXES;
	if (!gw_has_level(s, CL_FEATURE_ONLINE_DDL) || t->unverified ||
	    t->outdated ||
	    (!in_block && (has_snapshot || gw_pending_active(s))) ||
	    lacks_pkey_order(x->p, t))
		return REWRITE;
	/* Only a rewrite leaves out the entries of rows with deferred checks.
	 */
	deferred = sql_deferred_pending(x->p->arena, x->p->env.deferred,
	    cl_table_oid(t), &(struct sql_deferred_check){0});
	if (deferred && (has_snapshot || !gw_pending_uses_rows(s, t->id)))
		return REWRITE;
	for (size_t at = 0; (index = cl_index_each(c, t->id, &at));) {
		bool buffers = uses_rows && cl_index_has_entries(index);

		if (index->exclusion || sql_index_is_computed(index) ||
		    (buffers &&
			(index->deferrable || cl_is_referred(c, index->id))))
			return REWRITE;
		prefers |= buffers;
	}
	return prefers ? PREFER_REWRITE : COPY_INDEXES;
}

/* Undoes the rewrite if the table has changed since the block's snapshot. */
static struct err *
try_rebuild(const struct reindexing *x, const struct cl_table *t, bool *done)
{
	struct gw_session *s = x->p->session;
	const struct gw_snapshot *snap = gw_txn_info(s).snapshot;
	struct gw_overlay *block = x->p->stmt.pending->block;
	struct gw_schema_mark schema = gw_txn_schema_mark(s);
	struct gw_overlay_mark rows = gw_overlay_mark(block);
	const struct cl_table *copy;

	TRY(rebuild(x, t->id));
	copy = cl_table_by_oid(gw_temp_newest(&x->p->stmt), cl_table_oid(t));
	*done = !snap || !copy || !gw_snapshot_copy_is_newer(snap, copy->id);
	if (*done)
		return NULL;
	gw_overlay_cut(block, rows);
	return gw_txn_schema_cut(s, x->p->arena, schema);
}

static struct err *
rebuild_table(struct reindexing *x, const struct cl_table *t)
{
	enum method method = method_for(x, t);
	bool done = false;

	if (method == REWRITE)
		return rebuild(x, t->id);
	if (method == PREFER_REWRITE)
		TRY(try_rebuild(x, t, &done));
	if (!done)
		TRY(replace_all(x, t));
	return x->rewrites ? rebuild(x, t->id) : NULL;
}

/* A partitioned table has its rows, and its index entries, in its partitions.
 */
static struct err *
rebuild_tree(struct reindexing *x, const struct cl_table *t)
{
	uint32_t n;
	const struct cl_table **tree =
	    sql_part_tables(x->p->arena, x->p->env.catalog, t, &n);

	for (uint32_t i = 0; i < n; i++)
		TRY(rebuild_table(x, tree[i]));
	return NULL;
}

static bool
has_other_icu(const struct cl_table *t)
{
	return t->partitioning.icu_version &&
	       t->partitioning.icu_version != (uint32_t)ex_icu_version();
}

static struct err *
check_partitions(struct reindexing *x, const struct cl_table *t)
{
	const struct cl_table **tree;
	bool changed = false;
	uint32_t n;

	if (t->partitioning.parent || !t->partitioning.strategy)
		return NULL;
	tree = sql_part_tables(x->p->arena, x->p->env.catalog, t, &n);
	while (n && !has_other_icu(tree[n - 1]))
		n--;
	if (n)
		TRY(gw_partition_follow_icu(x->p, cl_table_oid(t), &changed));
	x->rewrites |= changed;
	return NULL;
}

static struct err *
reindex_table(struct reindexing *x, const struct cl_table *t)
{
	const struct cl_index *index;
	size_t at = 0;

	TRY(gw_table_await_maintenance(&x->p->stmt, x->p->arena, t, false));
	TRY(check_partitions(x, t));
	TRY(rebuild_tree(x, t));
	if (cl_table_has_key(t))
		report(x, t->pkey_name);
	while ((index = cl_index_each(x->p->env.catalog, t->id, &at)))
		report(x, index->name);
	return NULL;
}

struct err *
gw_reindex_table(struct gw_portal *p, const struct cl_table *t)
{
	return rebuild_tree(&(struct reindexing){.p = p}, t);
}

static struct err *
reindex_named_table(struct reindexing *x, const struct sql_name *name)
{
	struct gw_portal *p = x->p;
	const struct cl_object *o;
	size_t at = 0;

	TRY(gw_util_find(p, name, false, &o));
	if (o->kind != CL_TABLE)
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a table or materialized view", name->name);
	TRY(gw_target_must_maintain(p, &(struct gw_target){.object = o}));
	if (x->verify)
		return gw_upgrade_verify(p, &o->u.table);
	if (!cl_table_has_key(&o->u.table) &&
	    !o->u.table.partitioning.strategy &&
	    !cl_index_each(p->env.catalog, o->id, &at))
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "table \"%s\" has no indexes to reindex", name->name);
	return reindex_table(x, &o->u.table);
}

static struct err *
reindex_index(struct reindexing *x, const struct sql_name *name)
{
	struct gw_named_index found;

	TRY(gw_index_find(x->p, name, false, &found));
	if (x->p->st->stmt->u.reindex.search)
		TRY(gw_search_index_expected(
		    x->p->arena, found.index, name->name));
	if (x->concurrently && found.index &&
	    !found.table->partitioning.strategy)
		x->only = cl_index_oid(found.index);
	x->named = found.index ? cl_index_oid(found.index) : 0;
	if (found.index && is_rebuilt(found.index))
		TRY(rebuild_tree(x, found.table));
	report(x, str_c(name->name));
	return NULL;
}

/* `schema` 0: all schemas of the database. */
static struct err *
reindex_all(struct reindexing *x, uint32_t schema)
{
	const struct sql_env *env = &x->p->env;
	const struct cl_catalog *c = env->catalog; /* the portal's may change */
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_TABLE, &at)))
		if (!o->unnamed && o->u.table.database == env->database &&
		    (!schema || o->u.table.schema == schema))
			TRY(reindex_table(x, &o->u.table));
	return NULL;
}

static struct err *
reindex_schema(
    struct reindexing *x, const struct cl_database *db, struct str name)
{
	struct gw_portal *p = x->p;
	uint32_t id = sql_schema_id(p->env.catalog, db->id, name);
	const struct cl_object *o = cl_find(p->env.catalog, CL_SCHEMA, id);

	if (!id)
		return ERR(p->arena, ERRCODE_INVALID_SCHEMA_NAME,
		    "schema \"%.*s\" does not exist", STR_FMT(name));
	if (gw_identity_has(p->session, CL_ROLE_MAINTAIN))
		return reindex_all(x, id);
	TRY(o ? gw_target_must_own(p, &(struct gw_target){.object = o})
	      : gw_must_own(&p->stmt, p->arena, db->owner, "schema", name));
	return reindex_all(x, id);
}

static struct err *
reindex_object(struct reindexing *x)
{
	struct gw_portal *p = x->p;
	const struct sql_reindex *r = &p->st->stmt->u.reindex;
	const struct cl_object *db =
	    cl_find(p->env.catalog, CL_DATABASE, p->env.database);

	if (x->verify && r->object == SQL_OBJ_SCHEMA &&
	    gw_session_upgrades(p->session))
		return gw_upgrade_definitions(p, str_c(r->name.name));
	if (x->verify && r->object != SQL_OBJ_TABLE)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "VERIFY is supported only by REINDEX TABLE");
	if (r->object == SQL_OBJ_INDEX)
		return reindex_index(x, &r->name);
	if (r->object == SQL_OBJ_TABLE)
		return reindex_named_table(x, &r->name);
	if (!db)
		return ERR(p->arena, ERRCODE_INVALID_CATALOG_NAME,
		    "the database was dropped while the statement ran");
	if (r->object == SQL_OBJ_SCHEMA)
		return reindex_schema(x, &db->u.database, str_c(r->name.name));
	if (r->name.name && !str_eq(db->u.database.name, str_c(r->name.name)))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "can only reindex the currently open database");
	if (!gw_identity_has(p->session, CL_ROLE_MAINTAIN))
		TRY(gw_must_own(&p->stmt, p->arena, db->u.database.owner,
		    "database", db->u.database.name));
	/* The system catalogs have no indexes. */
	return r->system ? NULL : reindex_all(x, 0);
}

struct err *
gw_util_reindex(struct gw_session *s, struct gw_portal *p)
{
	struct reindexing x = {.p = p};

	TRY(read_options(&x, &p->st->stmt->u.reindex.options));
	x.concurrently &= !gw_txn_info(s).in_block &&
			  gw_has_level(&p->stmt, CL_FEATURE_ONLINE_DDL);
	return reindex_object(&x);
}
