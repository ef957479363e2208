#include "gateway/commands/cluster/cluster.h"

#include "base/filestore_crypt.h"
#include "cluster/catalog_kind.h"
#include "cluster/loss.h"
#include "gateway/backup/backup.h"
#include "gateway/kv/snapshot.h"
#include "gateway/system/skaidb/virtual_int.h"
#include "sql/bind/compatibility.h"

enum { DIRECTORY, TIME, ROWS, BYTES, N_COLUMNS };

static const struct sql_column_out columns[N_COLUMNS] = {
    [DIRECTORY] = {"directory", EX_TEXT, -1, 0, 0, 0},
    [TIME] = {"time", EX_TIMESTAMPTZ, -1, 0, 0, 0},
    [ROWS] = {"rows", EX_INT8, -1, 0, 0, 0},
    [BYTES] = {"bytes", EX_INT8, -1, 0, 0, 0},
};

const struct sql_column_out *
gw_backup_columns(uint32_t *n)
{
	*n = N_COLUMNS;
	return columns;
}

struct directory {
	struct arena *arena;
	const char *path;
	bool resumed;
	struct filestore *store;
	struct err *e;
};

static void
open_directory(void *arg)
{
	struct directory *d = arg;

	d->e = filestore_open(d->arena, d->path, !d->resumed, &d->store);
}

static struct err *
choose_scope(struct gw_portal *p, struct gw_base_target *to)
{
	const struct sql_backup *tree = &p->st->stmt->u.backup;
	const struct cl_object *o;

	to->parent = tree->parent;
	if (tree->parent)
		TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_INCREMENTAL));
	if (!tree->database)
		return NULL;
	TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_BACKUP_DATABASE));
	o = cl_find_name(p->env.catalog, CL_DATABASE, 0, str_c(tree->database));
	if (!o)
		return ERR(p->arena, cl_kinds[CL_DATABASE].undefined,
		    "database \"%s\" does not exist", tree->database);
	to->database = o->id;
	return NULL;
}

struct err *
gw_util_backup(struct gw_session *s, struct gw_portal *p)
{
	struct directory d = {.path = p->st->stmt->u.backup.directory,
	    .resumed = p->stmt.ops->resumed_task != 0};
	struct gw_base_target to = {.store = NULL};
	struct gw_backup_result done;
	struct val *v;

	if (!gw_session_info(s).superuser)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to take a backup");
	TRY(gw_snapshots_check(gw_session_worker(s), p->arena, "BACKUP"));
	TRY(choose_scope(p, &to));
	d.arena = arena_new(NULL, "backup");
	filestore_offload(
	    gw_session_worker(s)->world, p->stmt.end_us, open_directory, &d);
	arena_adopt(p->arena, d.arena);
	if (!d.e &&
	    (filestore_is_remote(d.path) || filestore_is_encrypted(d.store)))
		d.e = gw_need(
		    gw_session_worker(s), d.arena, GW_NEED_REMOTE_BACKUP);
	if (d.e) {
		/* The credentials in an invalid address may have blanks. */
		if (filestore_is_remote(d.path) && strchr(d.path, '@'))
			d.path = "s3://";
		if (!d.resumed)
			gw_backup_refused(&p->stmt, d.arena, d.path, d.e);
		return d.e;
	}
	to.store = d.store;
	/* Such a program may retry into the same directory. */
	to.whole_only = sql_written_for(p->arena, &p->env, SQL_RELEASE_9);
	if (!sql_written_for(p->arena, &p->env, SQL_RELEASE_10))
		to.resumes_in = p->env.database;
	TRY(gw_backup_run(&p->stmt, d.arena, &to, &done));
	if (cl_catalog_has_loss(p->env.catalog))
		gw_session_warn(s, p->arena, ERRCODE_WARNING,
		    "the backup may lack rows of the shards in "
		    "skaidb.lost_shards");
	p->rows = gw_rows_new(p->arena, N_COLUMNS);
	v = gw_rows_add(p->rows);
	v[DIRECTORY] = val_str(EX_TEXT, arena_str(p->arena, str_c(d.path)));
	v[TIME] = gw_virtual_time(cl_stamp_us(done.stamp));
	v[ROWS] = val_count(done.rows);
	v[BYTES] = val_count(done.bytes);
	return NULL;
}
