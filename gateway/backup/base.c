#include "gateway/backup/base.h"

#include <stdio.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "gateway/backup/pace.h"
#include "gateway/backup/pages.h"
#include "gateway/system/skaidb/counts.h"
#include "gateway/worker/worker.h"

/* Counts serve only to show progress, and to find the large tables. */
#define COUNTS_WAIT_US 2000000u
#define FILE_BYTES     (16u << 20)
/* Tables below this fraction of a file share the files of the gateway. */
#define SMALL_DIVISOR 16u

struct base {
	struct gw_job *job;
	struct gw_task *task;
	struct gw_base_target to;
	struct map *large; /* the ids of the tables that the nodes write */
	struct cl_backup_source source;
	struct cl_backup *backup;
	const struct gw_raw_page *page;
	struct cl_backup_totals totals;
	uint64_t expected_rows;
	struct gw_pace pace;
};

/* ---- beside the loop ---- */

static struct err *
begin_files(void *arg, struct arena *a)
{
	struct base *b = arg;

	if (b->to.archive)
		return cl_archive_base(
		    b->to.archive, a, &b->source, &b->backup);
	TRY(cl_backup_begin(b->to.store, a, &b->source, &b->backup));
	return b->to.parent ? cl_backup_set_parent(b->backup, a, b->to.parent)
			    : NULL;
}

static struct err *
add_page(void *arg, struct arena *a)
{
	struct base *b = arg;

	for (uint32_t i = 0; i < b->page->n_rows; i++) {
		const struct cl_row *row = &b->page->rows[i];

		TRY(cl_backup_put(b->backup, a, row->key, row->value));
	}
	return NULL;
}

static struct err *
finish_files(void *arg, struct arena *a)
{
	struct base *b = arg;

	return b->to.archive ? cl_archive_base_finish(
				   b->to.archive, a, b->backup, &b->totals)
			     : cl_backup_finish(b->backup, a, &b->totals);
}

/* Also a cleanup, for a world that ends in the middle of the backup. */
static void
free_files(void *arg)
{
	struct base *b = arg;

	cl_backup_free(b->backup);
	b->backup = NULL;
}

/* ---- in the job's fiber ---- */

static void
show_progress(const struct base *b)
{
	struct gw_backup_status *s = &b->job->status;

	s->rows = b->totals.rows;
	s->bytes = b->totals.stored;
	s->permille = s->rows < b->expected_rows
			  ? (uint32_t)(s->rows * 1000 / b->expected_rows)
			  : 999;
	b->task->info.rows = s->rows;
	b->task->info.bytes = b->totals.bytes;
}

static struct err *
after_page(void *arg, struct arena *a)
{
	struct base *b = arg;

	b->totals = cl_backup_totals(b->backup);
	if (b->to.between_pages)
		TRY(b->to.between_pages(b->to.arg, a));
	show_progress(b);
	return NULL;
}

/* The scan fetches its next pages in the meantime. */
static struct err *
take_page(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	struct base *b = arg;

	b->page = page;
	TRY(gw_job_offload(b->job, a, add_page, b));
	TRY(after_page(b, a));
	return gw_pace_step(&b->pace, a);
}

/* Below CL_FEATURE_TASKS the nodes have no pages, and files no pieces. */
static struct err *
scan_rows(struct base *b, struct arena *a, struct gw_copy *copy)
{
	struct err *e;

	b->task->info.phase = STR("writing files");
	gw_pace_begin(&b->pace, b->job->stmt, a);
	e = gw_copy_rows(b->job, a, copy, take_page, b);
	gw_pace_end(&b->pace);
	return e;
}

static bool
has_pages(const struct base *b)
{
	return b->source.level >= CL_FEATURE_BACKUP_PIECES &&
	       gw_has_level(b->job->stmt, CL_FEATURE_TASKS);
}

static struct err *
copy_rows(struct base *b, struct arena *a, struct gw_copy *copy)
{
	const struct gw_backup_pages how = {b->job, b->task, b->backup,
	    filestore_path(b->to.store), b->to.file_bytes, b->large, after_page,
	    b};

	return has_pages(b) ? gw_backup_pages_run(&how, a, copy)
			    : scan_rows(b, a, copy);
}

/* RESTORE DATABASE computes the entries of indexes again. */
static bool
is_wanted(const struct base *b, const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_relation_by_id(c, id);
	uint32_t database = o ? cl_object_database(c, o) : 0;

	return !b->to.database ||
	       (!cl_catalog_index(c, id) &&
		   (!database || database == b->to.database));
}

static struct err *
choose_database(struct base *b, struct arena *a, struct gw_copy *copy)
{
	const struct cl_object *o =
	    cl_find(copy->catalog, CL_DATABASE, b->to.database);
	uint32_t n = 0;

	if (!o)
		return ERR(a, cl_kinds[CL_DATABASE].undefined,
		    "the database has been dropped");
	b->source.database = o->id;
	(void)snprintf(b->source.database_name, sizeof b->source.database_name,
	    "%.*s", STR_FMT(cl_object_label(o)));
	for (uint32_t i = 0; i < copy->n_tables; i++)
		if (is_wanted(b, copy->catalog, copy->tables[i].id))
			copy->tables[n++] = copy->tables[i];
	copy->n_tables = n;
	return NULL;
}

/* A relative path has no meaning for a node. */
static bool
nodes_may_write(const struct base *b, const struct cl_catalog *c)
{
	const char *path = filestore_path(b->to.store);

	return has_pages(b) && cl_kind_count(c, CL_MEMBER) > 1 &&
	       (filestore_is_remote(path) || *path == '/');
}

static struct err *
estimate_rows(struct base *b, struct arena *a, const struct cl_catalog *c)
{
	struct gw_table_count *counts;
	uint32_t n, missing;

	TRY(gw_counts_by(b->job->stmt, a,
	    world_mono_us(b->job->world) + COUNTS_WAIT_US, &counts, &n,
	    &missing));
	/* Most objects of the catalog also have a name row. */
	b->expected_rows = 2 * cl_catalog_count(c);
	for (const struct gw_table_count *t = counts; n--; t++) {
		if (!cl_catalog_table(c, t->table) ||
		    !is_wanted(b, c, t->table))
			continue;
		b->expected_rows += t->rows;
		if (t->bytes > b->to.file_bytes / SMALL_DIVISOR &&
		    nodes_may_write(b, c))
			map_put(b->large, MAP_KEY(&t->table), b);
	}
	b->task->info.rows_total = b->expected_rows;
	return NULL;
}

static struct err *
write_base(struct base *b, struct arena *a, struct gw_copy *copy)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(copy->catalog);

	if (!cluster)
		return err_detail(
		    ERR(a, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
		    "The cluster did not exist at that time.");
	memcpy(b->source.cluster, cluster->id, sizeof b->source.cluster);
	b->source.level = cluster->level;
	b->source.stamp = copy->until;
	if ((b->to.database || b->to.parent) &&
	    cluster->level < CL_FEATURE_BACKUP_PIECES)
		return err_detail(
		    ERR(a, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
		    "The cluster's feature level was lower at that time.");
	if (b->to.database)
		TRY(choose_database(b, a, copy));
	TRY(estimate_rows(b, a, copy->catalog));
	if (map_count(b->large) ||
	    (!b->to.archive &&
		filestore_is_remote(filestore_path(b->to.store)) &&
		!mutate("backup_untagged")))
		b->source.tag = world_random_u64(b->job->world) | 1;
	TRY(gw_job_offload(b->job, a, begin_files, b));
	TRY(copy_rows(b, a, copy));
	TRY(gw_stmt_check(b->job->stmt, a));
	cl_backup_omit(b->backup, &copy->omitted);
	TRY(gw_job_offload(b->job, a, finish_files, b));
	show_progress(b);
	return NULL;
}

struct err *
gw_base_write(struct gw_job *j, struct arena *a,
    const struct gw_base_target *to, struct gw_copy *copy)
{
	struct arena *own = arena_new(a, "base backup");
	struct base *b = NEW(own, struct base);
	struct cl_omissions omitted = {0};
	struct err *e;

	*b = (struct base){.job = j,
	    .task = gw_task_begin(j->stmt, own, CL_TASK_BACKUP),
	    .to = *to,
	    .large = map_new(own)};
	if (!b->to.file_bytes)
		b->to.file_bytes = FILE_BYTES;
	b->task->info.database = to->database;
	b->task->info.detail = str_c(filestore_path(to->store));
	b->task->info.phase = STR("preparing");
	arena_cleanup(own, free_files, b);
	j->status.state = GW_BACKUP_RUNNING;
	j->status.rows = j->status.bytes = j->status.permille = 0;
	e = write_base(b, own, copy);
	if (e)
		e = err_copy(a, e);
	cl_omissions_copy(&omitted, a, &copy->omitted);
	copy->omitted = omitted;
	gw_job_call(j, free_files, b);
	arena_free(own);
	return e;
}
