#include "gateway/backup/base.h"

#include <stdio.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/backup/progress.h"
#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/site.h"
#include "gateway/backup/pace.h"
#include "gateway/backup/pages.h"
#include "gateway/system/skaidb/counts.h"
#include "sql/print/print.h"

/* Counts serve only to show progress, and to find the large tables. */
#define COUNTS_WAIT_US 2000000u
#define FILE_BYTES     (16u << 20)
/* Tables below this fraction of a file share the files of the gateway. */
#define SMALL_DIVISOR 16u
#define STATE_FORMAT  1u

struct base {
	struct gw_job *job;
	struct gw_task *task;
	struct gw_base_target to;
	struct map *large; /* the ids of the tables that the nodes write */
	struct cl_backup_source source;
	struct cl_backup *backup;
	const struct gw_raw_page *page;
	struct cl_backup_totals totals;
	uint64_t expected_rows, expected_bytes;
	struct gw_stored *stored;       /* NULL: it ends with its gateway */
	struct cl_backup_progress from; /* of a successor */
	struct arena *found;            /* a root, for find_files */
	bool ended;                     /* it has its manifest */
	bool withdrawn;                 /* see cl_backup_withdraw */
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
find_files(void *arg, struct arena *a)
{
	struct base *b = arg;

	(void)a;
	b->found = arena_new(NULL, "found backup");
	return cl_backup_find(
	    b->to.store, b->found, b->source.tag, &b->ended, &b->from.omitted);
}

static struct err *
resume_files(void *arg, struct arena *a)
{
	struct base *b = arg;

	TRY(cl_backup_resume(b->to.store, a, b->to.unfinished.base,
	    b->source.tag, b->stored->record.term, &b->from, &b->backup));
	return b->to.parent && b->from.positions.len
		   ? cl_backup_set_parent(b->backup, a, b->to.parent)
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

static void
withdraw_files(void *backup)
{
	cl_backup_withdraw(backup);
}

/* Also a cleanup, for a world that ends in the middle of the backup. */
static void
free_files(void *arg)
{
	struct base *b = arg;

	if (b->backup && !b->ended && b->stored && !b->withdrawn &&
	    (b->stored->stored || b->stored->unrecorded))
		cl_backup_leave(b->backup);
	cl_backup_free(b->backup);
	b->backup = NULL;
	arena_free(b->found);
	b->found = NULL;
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
	    b, b->stored, b->from.positions};

	/* A surviving replica may have older rows than the parent. */
	cl_backup_distrust_parent(
	    b->backup, (cl_stamp)cl_catalog_cluster(copy->catalog)->last_loss);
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
		b->expected_bytes += t->bytes;
		if (t->bytes > b->to.file_bytes / SMALL_DIVISOR &&
		    nodes_may_write(b, c))
			map_put(b->large, MAP_KEY(&t->table), b);
	}
	b->task->info.rows_total = b->expected_rows;
	return NULL;
}

/* ---- the stored task ---- */

static void
describe_task(struct base *b, struct arena *a)
{
	struct cl_stored_task *t = &b->stored->record;
	struct buf state;

	buf_init(&state, a);
	buf_u8(&state, STATE_FORMAT);
	buf_le64(&state, b->source.tag);
	buf_le64(&state, b->source.stamp);
	buf_le64(&state, b->job->hold_id);
	buf_le64(&state, b->to.file_bytes);
	buf_le32(&state, b->to.database);
	buf_lenstr(&state, str_c(b->to.parent));
	t->database = b->to.resumes_in;
	t->sql = str_c(arena_printf(a, "BACKUP TO %s",
	    sql_print_literal(a, str_c(filestore_path(b->to.store)))));
	t->state = buf_view(&state);
}

static struct err *
read_task(struct base *b, struct arena *a, uint64_t *hold)
{
	struct cur c = cur_of(b->stored->record.state);
	struct str parent;

	c.bad |= cur_u8(&c) != STATE_FORMAT;
	b->source.tag = cur_le64(&c);
	b->source.stamp = cur_le64(&c);
	*hold = cur_le64(&c);
	b->to.file_bytes = cur_le64(&c);
	b->to.database = b->task->info.database = cur_le32(&c);
	parent = cur_lenstr(&c);
	b->to.parent = parent.len ? arena_cstr(b->job->arena, parent) : NULL;
	b->to.resumes_in = b->stored->record.database;
	return cur_done(&c) ? NULL : gw_stored_malformed(a);
}

/* A small backup into a directory ends before a checkpoint would pay. */
static bool
is_worth_storing(const struct base *b)
{
	return (b->to.resumes_in || b->to.stopping) && !b->to.whole_only &&
	       has_pages(b) && gw_stored_possible(b->job->stmt) &&
	       ((b->to.resumes_in &&
		    filestore_is_remote(filestore_path(b->to.store))) ||
		   b->expected_bytes > b->to.file_bytes / SMALL_DIVISOR);
}

/* Files are removed only after the record, so no successor needs them. */
static struct err *
end_task(struct base *b, struct arena *a, struct err *e)
{
	bool in_doubt = e && b->backup && cl_backup_is_in_doubt(b->backup) &&
			!fiber_cancelled(fiber_self());
	struct err *reported = in_doubt ? e : gw_stored_end(b->stored, a, e);

	if (!e)
		return NULL;
	if (b->stored->stored || (b->stored->resumed && !b->stored->claimed))
		b->job->status.state = GW_BACKUP_RETRYING;
	return reported;
}

static struct err *
begin_checkpoints(struct base *b, struct arena *a)
{
	TRY(gw_stored_new(b->task, a, &b->stored));
	b->stored->unrecorded = b->to.stopping != NULL;
	return NULL;
}

/* 55006: another gateway has replaced this one. */
static void
fail_unrecorded(struct base *b, const struct err *e)
{
	b->withdrawn = !*b->to.stopping && !err_is(e, ERRCODE_OBJECT_IN_USE);
	if (b->withdrawn)
		gw_job_call(b->job, withdraw_files, b->backup);
	else
		b->job->status.state = GW_BACKUP_RETRYING;
}

/* ---- all steps ---- */

static struct err *
finish(struct base *b, struct arena *a, const struct gw_copy *copy)
{
	TRY(gw_stmt_check(b->job->stmt, a));
	cl_backup_omit(b->backup, &copy->omitted);
	TRY(gw_job_offload(b->job, a, finish_files, b));
	b->ended = true;
	show_progress(b);
	return NULL;
}

static struct err *
copy_rest(struct base *b, struct arena *a, struct gw_copy *copy)
{
	uint32_t term = b->stored->record.term;

	TRY(gw_stored_given_up(b->stored, a));
	if (term > CL_BACKUP_TERMS_MAX)
		return ERR(a, ERRCODE_SNAPSHOT_TOO_OLD,
		    "the backup has changed its gateway too often");
	b->task->attempts = (uint64_t)(term - 1) * CL_BACKUP_TERM_NUMBERS;
	TRY(gw_copy_plan(b->job, a, NULL, copy));
	gw_copy_allow_partial(b->job, a, copy);
	TRY(estimate_rows(b, a, copy->catalog));
	return copy_rows(b, a, copy);
}

static struct err *
continue_files(struct base *b, struct arena *a, struct gw_copy *copy)
{
	TRY(gw_job_offload(b->job, a, resume_files, b));
	b->source = b->from.source;
	cl_omissions_copy(&copy->omitted, a, &b->from.omitted);
	if (b->from.positions.len)
		TRY(copy_rest(b, a, copy));
	return finish(b, a, copy);
}

static struct err *
resume_unfinished(struct base *b, struct arena *a, struct gw_copy *copy)
{
	struct gw_job *j = b->job;

	TRY(begin_checkpoints(b, a));
	b->stored->record.term = b->to.unfinished.term + 1;
	b->to.unfinished.term = 0;
	b->source = b->to.unfinished.source;
	j->held = copy->until = b->source.stamp;
	if (!b->to.archive)
		j->status.as_of = j->held;
	gw_job_publish(j);
	return continue_files(b, a, copy);
}

static struct err *
resume_base(struct base *b, struct arena *a, struct gw_copy *copy)
{
	struct gw_job *j = b->job;
	uint64_t hold = 0;

	TRY(gw_stored_new(b->task, a, &b->stored));
	TRY(read_task(b, a, &hold));
	TRY(gw_job_offload(j, a, find_files, b));
	TRY(gw_stored_claim(b->stored, a));
	j->held = j->status.as_of = copy->until = b->source.stamp;
	j->status.started_us = b->task->info.started;
	gw_job_end_hold(j, hold);
	if (b->ended) {
		cl_omissions_copy(&copy->omitted, a, &b->from.omitted);
		return NULL;
	}
	describe_task(b, a);
	TRY(gw_stored_save(b->stored, a));
	return continue_files(b, a, copy);
}

static struct err *
write_base(struct base *b, struct arena *a, struct gw_copy *copy)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(copy->catalog);

	if (!cluster)
		return err_detail(
		    ERR(a, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
		    "The cluster did not exist at that time.");
	memcpy(b->source.cluster,
	    b->to.archive ? cl_site_archive_id(cluster) : cluster->id,
	    sizeof b->source.cluster);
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
	if (is_worth_storing(b))
		TRY(begin_checkpoints(b, a));
	if (map_count(b->large) || b->stored ||
	    (!b->to.archive &&
		filestore_is_remote(filestore_path(b->to.store)) &&
		!mutate("backup_untagged")))
		b->source.tag = world_random_u64(b->job->world) | 1;
	if (b->stored && b->to.resumes_in)
		describe_task(b, a);
	TRY(gw_job_offload(b->job, a, begin_files, b));
	TRY(copy_rows(b, a, copy));
	return finish(b, a, copy);
}

static struct err *
run_base(struct gw_job *j, struct arena *a, struct gw_base_target *to,
    struct gw_copy *copy,
    struct err *(*steps)(struct base *, struct arena *, struct gw_copy *))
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
	e = steps(b, own, copy);
	if (b->stored && b->stored->unrecorded) {
		if (e && b->backup)
			fail_unrecorded(b, e);
	} else if (b->stored) {
		b->stored->partial = copy->omitted.n > 0;
		e = end_task(b, own, e);
	}
	gw_task_end(b->task, e);
	*to = b->to;
	if (e)
		e = err_copy(a, e);
	cl_omissions_copy(&omitted, a, &copy->omitted);
	copy->omitted = omitted;
	gw_job_call(j, free_files, b);
	arena_free(own);
	return e;
}

struct err *
gw_base_write(struct gw_job *j, struct arena *a,
    const struct gw_base_target *to, struct gw_copy *copy)
{
	struct gw_base_target own = *to;

	return run_base(j, a, &own, copy, write_base);
}

struct err *
gw_base_resume(struct gw_job *j, struct arena *a, struct gw_base_target *to,
    struct gw_copy *copy)
{
	return run_base(j, a, to, copy,
	    to->unfinished.term ? resume_unfinished : resume_base);
}
