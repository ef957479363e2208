#include "gateway/backup/segment.h"

struct segment {
	struct gw_job *job;
	const struct gw_copy *copy;
	struct cl_segment *file;
	const struct gw_raw_page *page;
	struct cl_backup_totals totals;
};

/* ---- beside the loop ---- */

static struct err *
add_versions(void *arg, struct arena *a)
{
	struct segment *s = arg;
	const struct cl_row *row = s->page->rows;

	for (uint32_t n = s->page->n_rows; n > 0; n--, row++)
		TRY(cl_segment_add(s->file, a, row->key, row->value));
	return NULL;
}

static struct err *
finish_file(void *arg, struct arena *a)
{
	struct segment *s = arg;

	return cl_segment_finish(s->file, a, s->copy->exact_from, &s->totals);
}

/* Also a cleanup, for a world that ends in the middle of the segment. */
static void
free_file(void *arg)
{
	struct segment *s = arg;

	if (s->file)
		cl_segment_free(s->file);
	s->file = NULL;
}

/* ---- in the job's fiber ---- */

static struct err *
take_versions(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	struct segment *s = arg;

	s->page = page;
	return gw_job_offload(s->job, a, add_versions, s);
}

struct err *
gw_segment_write(struct gw_job *j, struct arena *a, struct cl_archive *archive,
    struct gw_copy *copy)
{
	struct segment *s = NEW(a, struct segment);
	struct err *e;

	ASSERT(copy->since == cl_archive_state(archive).until);
	*s = (struct segment){.job = j,
	    .copy = copy,
	    .file = cl_segment_begin(archive, copy->until)};
	arena_cleanup(a, free_file, s);
	e = gw_copy_rows(j, a, copy, take_versions, s);
	if (!e)
		e = gw_job_offload(j, a, finish_file, s);
	gw_job_call(j, free_file, s);
	if (!e)
		j->status.rows += s->totals.rows;
	return e;
}
