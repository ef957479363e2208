#include "gateway/backup/base.h"

#include <stdio.h>

#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "gateway/backup/pace.h"
#include "gateway/system/skaidb/counts.h"
#include "gateway/worker/worker.h"

/* Row counts serve only to show progress. */
#define COUNTS_WAIT_US 500000u

struct base {
	struct gw_job *job;
	struct gw_base_target to;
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
	b->totals = cl_backup_totals(b->backup);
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
}

/* The scan fetches its next pages in the meantime. */
static struct err *
take_page(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	struct base *b = arg;

	b->page = page;
	TRY(gw_job_offload(b->job, a, add_page, b));
	if (b->to.between_pages)
		TRY(b->to.between_pages(b->to.arg, a));
	show_progress(b);
	return gw_pace_step(&b->pace, a);
}

static struct err *
copy_rows(struct base *b, struct arena *a, struct gw_copy *copy)
{
	struct err *e;

	gw_pace_begin(&b->pace, b->job->stmt, a);
	e = gw_copy_rows(b->job, a, copy, take_page, b);
	gw_pace_end(&b->pace);
	return e;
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
	for (uint32_t i = 0; i < n; i++)
		if (cl_catalog_table(c, counts[i].table) &&
		    is_wanted(b, c, counts[i].table))
			b->expected_rows += counts[i].rows;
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
	if (!b->to.archive &&
	    filestore_is_remote(filestore_path(b->to.store)) &&
	    !mutate("backup_untagged"))
		b->source.tag = world_random_u64(b->job->world) | 1;
	TRY(gw_job_offload(b->job, a, begin_files, b));
	TRY(estimate_rows(b, a, copy->catalog));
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

	*b = (struct base){.job = j, .to = *to};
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
