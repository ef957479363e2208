/* The steps of RESTORE. They run in one transaction of schema changes, so other
 * sessions see the copies only once they are complete, and a failure drops
 * them. Another gateway can adopt that transaction (resume.c). */
#include "gateway/commands/restore/restore.h"

#include "base/mutate.h"
#include "expr/datetime/datetime.h"
#include "gateway/commands/create.h"
#include "gateway/commands/restore/lost.h"
#include "gateway/commands/restore/plan.h"
#include "gateway/schema/pending_adopt.h"
#include "gateway/schema/pending_int.h"
#include "gateway/session/txn/txn_travel.h"
#include "gateway/system/skaidb/virtual_int.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/clock.h"
#include "gateway/worker/worker.h"
#include "sql/ast/ast_restore.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/system.h"
#include "upgrade/catalog/convert.h"
#include "upgrade/gateway/upgrade.h"

#define UNIX_EPOCH_US (DT_UNIX_DAYS * DT_DAY)
#define TIME_MAX_US   (DT_DAY * 365 * 8000) /* fits a cluster timestamp */

enum { NAME, TIME, TABLES, ROWS, N_COLUMNS };

const struct sql_column_out *
gw_restore_columns(uint32_t *n)
{
	static const struct sql_column_out columns[N_COLUMNS] = {
	    [NAME] = {"name", EX_TEXT, -1, 0, 0, 0},
	    [TIME] = {"time", EX_TIMESTAMPTZ, -1, 0, 0, 0},
	    [TABLES] = {"tables", EX_INT8, -1, 0, 0, 0},
	    [ROWS] = {"rows", EX_INT8, -1, 0, 0, 0},
	};

	*n = N_COLUMNS;
	return columns;
}

/* ---- the source ---- */

static struct err *
wanted_time(struct gw_portal *p, uint64_t *us)
{
	struct gw_worker *w = p->stmt.worker;
	cl_stamp now =
	    gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world));
	int64_t time;

	*us = CL_CUT_LATEST;
	if (!p->plan->prepared->as_of)
		return NULL;
	TRY(gw_travel_time(
	    p, (int64_t)cl_stamp_us(now) - UNIX_EPOCH_US, &time));
	if (time < -UNIX_EPOCH_US || time > TIME_MAX_US)
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "argument of AS OF SYSTEM TIME is out of range");
	*us = (uint64_t)(time + UNIX_EPOCH_US);
	return NULL;
}

static struct err *
open_source(struct gw_restore *r, const char *address)
{
	struct gw_portal *p = r->portal;
	const struct cl_cluster *then;
	uint64_t us;

	TRY(wanted_time(p, &us));
	TRY(gw_input_open(p, address, us, r->saved.stamp, &r->input));
	TRY(gw_input_catalog(p, r->input, &r->source));
	then = cl_catalog_cluster(r->source);
	r->same_cluster =
	    memcmp(then->id, cl_catalog_cluster(p->env.catalog)->id,
		sizeof then->id) == 0;
	return gw_need_level(
	    p->stmt.worker, p->arena, then->level, "this backup");
}

static struct err *
not_in_backup(const struct gw_restore *r, enum cl_kind kind, struct str name)
{
	struct arena *a = r->portal->arena;

	return err_detail(ERR(a, cl_kinds[kind].undefined,
			      "%s \"%.*s\" does not exist in the backup",
			      cl_kind_name(kind), STR_FMT(name)),
	    "The backup was read as of %s.",
	    cl_backup_time(a, gw_input_source(r->input)->stamp));
}

static const struct cl_object *
relation_in(const struct gw_restore *r, struct str schema, const char *name)
{
	const struct cl_object *o =
	    cl_find_name(r->source, CL_SCHEMA, r->database->id, schema);

	return o ? cl_find_relation(r->source, o->id, str_c(name)) : NULL;
}

static struct err *
find_table(struct gw_restore *r, const struct sql_name *n)
{
	const struct sql_env *env = &r->portal->env;

	r->root = n->schema ? relation_in(r, str_c(n->schema), n->name) : NULL;
	for (uint32_t i = 0; !n->schema && !r->root && i < env->n_path; i++)
		r->root = relation_in(
		    r, sql_schema_name(env->catalog, env->path[i]), n->name);
	if (!r->root)
		return err_hint(not_in_backup(r, CL_TABLE, str_c(n->name)),
		    "Only database \"%.*s\" was searched. Name a table of "
		    "another one as database.schema.table.",
		    STR_FMT(r->database->u.database.name));
	if (r->root->kind != CL_TABLE)
		return ERR(r->portal->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a table", n->name);
	return NULL;
}

static struct err *
find_root(struct gw_restore *r, const struct sql_restore *tree)
{
	const struct cl_backup_source *backup = gw_input_source(r->input);
	const char *given =
	    tree->database ? tree->source.name : tree->source.catalog;
	struct str name =
	    given ? str_c(given)
		  : gw_session_info(r->portal->session).database_name;

	r->root = r->database = cl_find_name(r->source, CL_DATABASE, 0, name);
	if (!r->database)
		return not_in_backup(r, CL_DATABASE, name);
	if (backup->database && backup->database != r->database->id)
		return err_hint(not_in_backup(r, CL_DATABASE, name),
		    "The backup has only database \"%s\".",
		    backup->database_name);
	return tree->database ? NULL : find_table(r, &tree->source);
}

/* Another machine may have another backup at that path. */
static struct err *
find_saved_root(struct gw_restore *r, const struct sql_restore *tree)
{
	const struct cl_backup_source *backup = gw_input_source(r->input);

	r->root = r->database = cl_find(
	    r->source, tree->database ? CL_DATABASE : CL_TABLE, r->saved.root);
	if (r->root && !tree->database)
		r->database =
		    cl_find(r->source, CL_DATABASE, r->root->u.table.database);
	if (r->database && backup->stamp == r->saved.stamp &&
	    (!backup->database || backup->database == r->database->id) &&
	    str_eq(r->saved.cluster,
		str_of(backup->cluster, sizeof backup->cluster)))
		return NULL;
	return ERR(r->portal->arena, FILESTORE_MISSING,
	    "\"%s\" is not the backup that the job began with", tree->address);
}

/* ---- the copy ---- */

static struct err *
find_target(struct gw_restore *r, const struct sql_restore *tree)
{
	struct gw_portal *p = r->portal;

	if (!tree->source.name) {
		r->name = gw_session_info(p->session).database_name;
		return NULL;
	}
	r->name =
	    str_c(tree->target.name ? tree->target.name : tree->source.name);
	if (tree->target.schema)
		TRY(gw_creation_schema(p, &tree->target, false, &r->schema));
	if (cl_id_is_temp(r->schema))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "restoring into a temporary table is not supported");
	return NULL;
}

static struct err *
see_copies(struct gw_portal *p)
{
	p->stmt.catalog = p->env.catalog =
	    gw_catalog_retain(gw_temp_newest(&p->stmt), p->arena);
	return gw_pending_check(p->stmt.pending, p->arena);
}

static struct err *
change(struct gw_restore *r, struct err *(*decide)(struct gw_change *, void *))
{
	struct gw_portal *p = r->portal;

	gw_stmt_progress(&p->stmt);
	TRY(gw_change_run(&p->stmt, p->arena, decide, r));
	return see_copies(p);
}

static void
unfence_all(struct gw_restore *r)
{
	const struct gw_restore_item *item;

	r->unfenced = NEW_N(r->arena, uint32_t, r->n_work);
	r->n_unfenced = 0;
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));)
		if (item->def.kind == CL_TABLE)
			r->unfenced[r->n_unfenced++] = item->id;
}

static bool
is_stored(const struct gw_restore *r)
{
	return r->stored && r->stored->stored;
}

/* An abandoned page may still run on a node, and a predecessor may wake.
 * Neither must reinsert a row that a client deletes after the commit. */
static struct err *
fence(struct gw_restore *r)
{
	struct gw_portal *p = r->portal;
	struct err *e;

	if (r->in_doubt && !mutate("restore_predecessor_unfenced"))
		unfence_all(r);
	if (!r->n_unfenced || mutate("restore_unfenced"))
		return NULL;
	TRY(change(r, gw_restore_fence));
	e = gw_tell_groups(&p->stmt, p->arena, r->unfenced, r->n_unfenced);
	if (!e || !err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN))
		return e;
	TRY(gw_stmt_check(&p->stmt, p->arena));
	if (is_stored(r))
		return e;
	return gw_stmt_unreached(&p->stmt, p->arena,
	    "A shard's leader did not confirm the restored rows.");
}

/* The copies pass the levels that the cluster's own objects have passed. */
static struct err *
convert(struct gw_change *ch, void *restore)
{
	const struct gw_restore *r = restore;
	struct map *ids = map_new(ch->own);
	struct gw_restore_item *item;

	for (uint32_t at = 0; (item = gw_restore_next(r, &at));)
		map_put(ids, MAP_KEY(&item->id), item);
	ch->nothing = !ex_convert_copies(
	    ch->own, ch->ddl, ex_converted_level(r->source), ids);
	ch->held = true;
	return NULL;
}

static struct err *
create(struct gw_restore *r)
{
	struct gw_portal *p = r->portal;

	TRY(gw_ddl_default_slots(&p->stmt, p->arena));
	if (r->input)
		TRY(gw_restore_survey(r));
	TRY(gw_pending_begin(&p->stmt, p->arena));
	TRY(change(r, gw_restore_create));
	TRY(change(r, gw_restore_complete));
	if (mutate("restore_published_early"))
		TRY(gw_pending_commit(p->stmt.pending, p->arena, NULL));
	if (r->stored)
		TRY(gw_restore_store(r));
	return gw_restore_await_groups(r);
}

static struct err *
load_rest(struct gw_restore *r)
{
	struct err *e;

	TRY(see_copies(r->portal));
	TRY(gw_restore_replan(r));
	e = gw_restore_load(r);
	return err_is(e, ERRCODE_UNIQUE_VIOLATION) ? gw_restore_start_over(r)
						   : e;
}

static struct err *
copy(struct gw_restore *r)
{
	struct gw_portal *p = r->portal;

	/* A partition key may call a routine, which must not run as a
	 * superuser. */
	p->ex.routines = NULL;
	if (!r->adopted)
		TRY(create(r));
	TRY(gw_restore_explain(
	    r, r->adopted ? load_rest(r) : gw_restore_load(r)));
	TRY(fence(r));
	TRY(change(r, convert));
	TRY(change(r, gw_restore_copy_marks));
	gw_restore_report_marks(r);
	TRY(change(r, gw_restore_default_privileges));
	return gw_restore_record(r);
}

/* The record prevents an undo, so it goes first. After a catalog change with an
 * unknown outcome, only a successor can commit. */
static struct err *
end(struct gw_restore *r, struct err *e)
{
	struct gw_portal *p = r->portal;
	struct err *reported;

	if (!is_stored(r))
		return gw_pending_commit(p->stmt.pending, p->arena, e);
	if (e && p->stmt.pending->doomed && !err_is(e, ERRCODE_QUERY_CANCELED))
		e = gw_stored_continues(p->arena, e);
	else if (e)
		e = gw_stored_end(r->stored, p->arena, e);
	if (e)
		return gw_pending_commit(p->stmt.pending, p->arena, e);
	e = gw_pending_commit(p->stmt.pending, p->arena, NULL);
	reported = gw_stored_end(r->stored, p->arena, e);
	return e ? reported : NULL;
}

struct err *
gw_restore_run(struct gw_restore *r)
{
	struct gw_portal *p = r->portal;

	TRY(end(r, copy(r)));
	if (ex_converted_level(r->source) < CL_FEATURE_BOUND_DEFINITIONS)
		gw_upgrade_await_definitions(p->stmt.worker);
	for (uint32_t i = 0; i < r->n_reports; i++)
		gw_session_notice(p->session, r->reports[i]);
	return NULL;
}

static struct err *
take_over(struct gw_restore *r, const struct sql_restore *tree)
{
	struct gw_portal *p = r->portal;

	TRY(gw_restore_read_task(r));
	if (!r->input)
		TRY(open_source(r, tree->address));
	TRY(find_saved_root(r, tree));
	TRY(gw_stored_claim(r->stored, p->arena));
	if (!r->stored->record.txn)
		return NULL;
	TRY(gw_pending_adopt(r->stored, p->arena, &r->adopted));
	if (r->adopted || cl_find(gw_temp_newest(&p->stmt), r->root->kind,
			      r->saved.root_copy))
		return NULL;
	return ERR(
	    p->arena, ERRCODE_UNDEFINED_OBJECT, "the copy no longer exists");
}

static struct err *
resume(struct gw_restore *r, const struct sql_restore *tree)
{
	struct err *e = take_over(r, tree);
	bool has_work = r->adopted || !r->stored->record.txn;

	return !e && has_work ? gw_restore_run(r) : end(r, e);
}

static struct err *
run_task(struct gw_restore *r, const struct sql_restore *tree)
{
	struct cl_task_info *info = &r->task->info;
	struct gw_portal *p = r->portal;

	info->database = tree->database ? 0 : r->portal->env.database;
	info->detail = r->name;
	info->phase = STR("reading the catalog");
	if (tree->lost && tree->address)
		TRY(open_source(r, tree->address));
	if (tree->lost)
		return gw_restore_lost(r, tree);
	buf_init(&r->saved.loaded, p->arena);
	buf_init(&r->saved.encoded, p->arena);
	/* A program of an earlier release may rely on its being undone. */
	if (p->stmt.ops->resumed_task ||
	    (gw_stored_possible(&p->stmt) &&
		!sql_written_for(p->arena, &p->env, SQL_RELEASE_10)))
		TRY(gw_stored_new(r->task, p->arena, &r->stored));
	if (r->stored && r->stored->resumed)
		return resume(r, tree);
	TRY(open_source(r, tree->address));
	TRY(find_root(r, tree));
	if (r->stored)
		TRY(gw_restore_join_earlier(r));
	return r->stored && r->stored->resumed ? resume(r, tree)
					       : gw_restore_run(r);
}

struct err *
gw_util_restore(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_restore *tree = p->st->stmt->u.restore;
	struct gw_restore r = {
	    .portal = p, .arena = arena_new(p->arena, "restore")};
	struct err *e;
	struct val *v;

	if (!gw_session_info(s).superuser)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to restore from a backup");
	TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_RESTORE));
	TRY(find_target(&r, tree));
	p->spent = true; /* a newer catalog adds nothing to the backup */
	r.task = gw_task_begin(&p->stmt, p->arena, CL_TASK_RESTORE);
	/* The client gets the result only after the commit. */
	e = run_task(&r, tree);
	gw_task_end(r.task, e);
	TRY(e);
	p->rows = gw_rows_new(p->arena, N_COLUMNS);
	v = gw_rows_add(p->rows);
	v[NAME] = val_str(EX_TEXT, arena_str(p->arena, r.name));
	v[TIME] = gw_virtual_time(
	    r.input ? cl_stamp_us(gw_input_source(r.input)->stamp) : 0);
	v[TABLES] = val_count(r.tables);
	v[ROWS] = val_count(r.rows);
	return NULL;
}
