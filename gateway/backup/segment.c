#include "gateway/backup/segment.h"

#include "base/map.h"
#include "base/mutate.h"
#include "gateway/worker/worker.h"

/* How long all nodes keep their history for the sake of an omitted table. */
#define CATCH_UP_AGE CL_STAMP_OF_MS(15 * 60 * 1000)

struct segment {
	struct gw_job *job;
	const struct gw_copy *copy;
	struct cl_segment *file;
	const struct gw_raw_page *page;
	struct cl_backup_totals totals;
	struct cl_omissions omitted, left; /* before and after this segment */
	bool needs_base;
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

/* ---- omitted tables ---- */

cl_stamp
gw_segment_needs_from(const struct cl_archive *archive)
{
	const struct cl_omissions *all = cl_archive_omitted(archive);
	cl_stamp end = cl_archive_state(archive).until, from = end;

	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_omission *o = &all->items[i];

		if (o->placement && o->after && o->after < from &&
		    o->after + CATCH_UP_AGE > end)
			from = o->after;
	}
	return from;
}

/* Takes the tables and groups out of the plan whose earlier versions are
 * missing. */
static void
set_aside(struct segment *s, struct arena *a, struct gw_copy *copy)
{
	struct map *planned = map_new(a), *whole = map_new(a);
	uint32_t n = 0;

	for (uint32_t i = 0; s->omitted.n && i < copy->n_tables; i++)
		map_put(
		    planned, MAP_KEY(&copy->tables[i].id), &copy->tables[i]);
	for (uint32_t i = 0; i < s->omitted.n; i++) {
		struct cl_omission *o = &s->omitted.items[i];
		const struct gw_raw_table *t =
		    map_get(planned, MAP_KEY(&o->id));

		if (!t || o->until != CL_OMISSION_OPEN)
			continue;
		o->placement = t->placement;
		cl_group_set_unite(gw_copy_skipped(a, copy, o->id), &o->groups);
		if (!cl_group_set_any(&o->groups))
			map_put(whole, MAP_KEY(&o->id), o);
	}
	for (uint32_t i = 0; i < copy->n_tables; i++)
		if (!map_get(whole, MAP_KEY(&copy->tables[i].id)))
			copy->tables[n++] = copy->tables[i];
	copy->n_tables = n;
}

/* Copies up to the segment's end, in parts if a row has too many versions. */
static struct err *
copy_late(struct segment *s, struct arena *a, struct gw_copy *c)
{
	cl_stamp end = s->copy->until, span = end - c->since;

	while (c->since < end && !c->omitted.n) {
		struct err *e;

		c->until = end - c->since < span ? end : c->since + span;
		e = gw_copy_rows(s->job, a, c, take_versions, s);
		if (!e)
			c->since = c->until;
		else if (err_is(e, GW_COPY_TOO_MANY) && span > 1)
			span /= 2;
		else
			return e;
	}
	return NULL;
}

/* Ends the omission with this segment, unless it has ended. */
static void
close_omission(const struct segment *s, struct cl_omission *o)
{
	if (o->until == CL_OMISSION_OPEN)
		o->until = s->copy->until;
}

/* The groups that a catch-up skips get an omission of their own. */
static void
split_omission(struct segment *s, struct arena *a, struct cl_omission *o,
    const struct cl_group_set *skipped)
{
	struct cl_omission rest = *o;

	rest.keys = 0; /* preserves the sum */
	cl_group_set_subtract(&o->groups, skipped);
	cl_group_set_subtract(&rest.groups, &o->groups);
	if (cl_group_set_any(&rest.groups))
		cl_omissions_add(&s->left, a, &rest);
}

/* *filled: the segment now has all versions that were missing. */
static struct err *
catch_up(
    struct segment *s, struct arena *a, struct cl_omission *o, bool *filled)
{
	struct gw_raw_table t = {o->id, o->placement};
	struct gw_copy c = {.since = o->after,
	    .tables = &t,
	    .n_tables = 1,
	    .names = s->copy->names,
	    .catalog = s->copy->catalog,
	    .reach = s->copy->reach};
	struct cl_group_set skipped;
	struct err *e;

	if (!o->placement || !c.reach ||
	    !gw_reach_has_returned(c.reach, &s->omitted, o, &skipped))
		return NULL;
	*gw_copy_skipped(a, &c, t.id) = skipped;
	split_omission(s, a, o, &skipped);
	if (mutate("catch_up_from_return"))
		c.since = s->copy->since;
	e = o->after ? copy_late(s, a, &c) : NULL;
	if (e && !err_is(e, GW_COPY_TOO_MANY) &&
	    !err_is(e, ERRCODE_SNAPSHOT_TOO_OLD))
		return e;
	if (e || !o->after) {
		s->needs_base |= o->until == CL_OMISSION_OPEN;
		o->placement = 0;
	} else if (!c.omitted.n && !gw_copy_widen(s->job, s->copy, o)) {
		/* With only the net changes, the times between stay unknown. */
		*filled = !c.exact_from;
		close_omission(s, o);
		o->placement = 0;
	}
	return NULL;
}

/* Later states do not need a dropped table. Earlier ones do, so the catch-up is
 * still tried while the nodes keep its rows. */
static void
note_if_dropped(const struct segment *s, struct cl_omission *o)
{
	const struct cl_catalog *now = gw_catalog_now(s->job->worker->catalog);
	uint32_t placement;

	if (cl_catalog_rows_of(s->copy->catalog, o->id, &placement))
		return;
	close_omission(s, o);
	if (o->after + CATCH_UP_AGE <= s->copy->until ||
	    gw_raw_is_abandoned(now, cl_catalog_placement(now, o->placement)))
		o->placement = 0;
}

static struct err *
copy_tables(struct segment *s, struct arena *a, struct gw_copy *copy)
{
	struct cl_omission late = {.after = copy->until, .until = copy->until};

	set_aside(s, a, copy);
	TRY(gw_copy_rows(s->job, a, copy, take_versions, s));
	for (uint32_t i = 0; i < s->omitted.n; i++)
		(void)gw_copy_widen(s->job, copy, &s->omitted.items[i]);
	for (uint32_t i = 0; i < s->omitted.n; i++) {
		struct cl_omission *o = &s->omitted.items[i];
		bool filled = false;

		note_if_dropped(s, o);
		TRY(catch_up(s, a, o, &filled));
		if (!filled)
			cl_omissions_add(&s->left, a, o);
		else if (o->after < late.after)
			late.after = o->after;
	}
	if (late.after < late.until)
		cl_omissions_add(&s->left, a, &late);
	for (uint32_t i = 0; i < copy->omitted.n; i++) {
		(void)gw_copy_widen(s->job, copy, &copy->omitted.items[i]);
		note_if_dropped(s, &copy->omitted.items[i]);
		cl_omissions_add(&s->left, a, &copy->omitted.items[i]);
	}
	cl_segment_omit(s->file, &s->left);
	return NULL;
}

struct err *
gw_segment_write(struct gw_job *j, struct arena *a, struct cl_archive *archive,
    struct gw_copy *copy, bool *needs_base)
{
	struct segment *s = NEW(a, struct segment);
	struct err *e;

	ASSERT(copy->since == cl_archive_state(archive).until);
	*s = (struct segment){.job = j,
	    .copy = copy,
	    .file = cl_segment_begin(archive, copy->until)};
	arena_cleanup(a, free_file, s);
	cl_omissions_copy(&s->omitted, a, cl_archive_omitted(archive));
	e = copy_tables(s, a, copy);
	*needs_base = s->needs_base;
	if (!e)
		e = gw_job_offload(j, a, finish_file, s);
	gw_job_call(j, free_file, s);
	if (!e)
		j->status.rows += s->totals.rows;
	return e;
}
