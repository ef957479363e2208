#include "gateway/backup/pages.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/backup/progress.h"
#include "cluster/row.h"
#include "gateway/task/phase.h"
#include "gateway/worker/worker.h"

/* Errors of the store in a row, after which a node that has written a file is
 * excused. */
#define STRIKES_MAX 3u

struct node {
	bool proven;  /* the gateway has read one of its files */
	bool excused; /* it returns its rows */
	unsigned strikes;
};

struct run {
	struct gw_backup_pages how;
	struct arena *arena;
	struct gw_copy *copy;
	struct gw_phase_def def;
	struct gw_phase *phase;
	struct buf args;    /* see storage/task/backup.h */
	struct map *nodes;  /* by member */
	struct map *failed; /* the ids of the tables that are omitted whole */
	struct buf input;
	struct str last_input; /* most units share it */

	/* For the work beside the loop. */
	struct buf rows; /* that were returned, and are yet to be written */
	uint32_t table;
	struct str entry;
	struct arena *invitation; /* a root */
	struct buf invited;
	struct buf positions;
	bool advanced; /* since the last checkpoint */
};

static struct err *
malformed(struct arena *a)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
	    "a node sent a malformed page of a backup");
}

/* ---- beside the loop ---- */

static struct err *
invite(void *arg, struct arena *a)
{
	struct run *r = arg;

	return cl_backup_invite(r->how.backup, a, &r->invited);
}

static struct err *
adopt_checked(void *arg, struct arena *a)
{
	struct run *r = arg;

	return cl_backup_adopt(r->how.backup, a, r->table, r->entry, true);
}

static struct err *
put_rows(void *arg, struct arena *a)
{
	struct run *r = arg;

	for (struct cur c = cur_of(buf_view(&r->rows)); c.left;) {
		struct str key = cur_lenstr(&c), value = cur_lenstr(&c);

		TRY(cur_ok(&c) ? cl_backup_put(r->how.backup, a, key, value)
			       : malformed(a));
	}
	return NULL;
}

static struct err *
store_progress(void *arg, struct arena *a)
{
	struct run *r = arg;

	cl_backup_omit(r->how.backup, &r->copy->omitted);
	return cl_backup_checkpoint(r->how.backup, a, buf_view(&r->positions));
}

/* ---- nodes that cannot write ---- */

static struct node *
node_of(struct run *r, uint32_t member)
{
	struct node *node = map_get(r->nodes, MAP_KEY(&member));

	if (!node) {
		node = NEW(r->arena, struct node);
		map_put(r->nodes, MAP_KEY(&member), node);
	}
	return node;
}

static void
excuse(struct run *r, uint32_t member, struct err *why)
{
	struct node *node = node_of(r, member);

	if (node->excused)
		return;
	node->excused = true;
	gw_job_log_error(r->how.job, "through_gateway",
	    err_detail(why, "The gateway writes the rows of node %u.", member));
	buf_varint(&r->args, member);
	r->def.args = buf_view(&r->args);
}

static void
take_store_error(struct run *r, struct arena *a, uint32_t member, struct cur c)
{
	struct node *node = node_of(r, member);
	bool temporary = cur_u8(&c);
	struct str message = cur_lenstr(&c);

	if (!temporary || !node->proven || ++node->strikes >= STRIKES_MAX)
		excuse(r, member,
		    ERR(a, ERRCODE_IO_ERROR, "%.*s", STR_FMT(message)));
}

/* ---- pages ---- */

/* The gateway reads each node's first file, since a node may run as another
 * user, or have a mere copy of the directory. */
static bool
adopt(struct run *r, struct arena *a, struct gw_unit *u, struct str entry)
{
	struct node *node = node_of(r, u->member);
	struct err *e;

	r->table = u->table;
	r->entry = entry;
	e = node->proven
		? cl_backup_adopt(r->how.backup, a, u->table, entry, false)
		: gw_job_offload(r->how.job, a, adopt_checked, r);
	if (e) {
		excuse(r, u->member, e);
		return false;
	}
	node->proven = true;
	node->strikes = 0;
	return true;
}

static bool
admits(void *arg, struct arena *a, struct gw_unit *u,
    const struct cl_task_paged *page)
{
	struct run *r = arg;
	struct cur c = cur_of(page->output);
	struct str rest = str_skip(page->output, 1);

	switch (cur_u8(&c)) {
	case CL_EXPORT_ROWS:
		buf_str(&r->rows, rest);
		return true;
	case CL_EXPORT_FILE:
		return !rest.len || !r->invitation || adopt(r, a, u, rest);
	case CL_EXPORT_FAILED:
		take_store_error(r, a, u->member, c);
		return mutate("backup_skips_unwritten_page");
	default:
		return true;
	}
}

static struct err *
check_page(void *arg, struct arena *a, struct gw_unit *u,
    const struct cl_task_paged *page)
{
	struct run *r = arg;
	struct cur c = cur_of(page->output);
	unsigned kind = cur_u8(&c);

	(void)u;
	r->advanced = true;
	return kind == CL_EXPORT_ROWS || kind == CL_EXPORT_FAILED ||
		       (kind == CL_EXPORT_FILE && r->invitation)
		   ? NULL
		   : malformed(a);
}

/* The files must have the rows of all accepted pages. */
static struct err *
checkpoint(struct run *r, struct arena *a)
{
	struct gw_stored *stored = r->how.stored;
	struct err *e;

	if (!stored)
		return NULL;
	ASSERT(!r->rows.len);
	/* A cancel also fails a probe, and must not pass for an omission. */
	TRY(gw_stmt_breathe(r->how.job->stmt, a));
	r->advanced = false;
	r->positions.len = 0;
	gw_phase_save(r->phase, &r->positions);
	e = gw_job_offload(r->how.job, a, store_progress, r);
	if (e && !stored->stored && err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED)) {
		r->how.stored = NULL;
		return NULL;
	}
	return e || !r->positions.len ? e : gw_stored_checkpoint(stored, a);
}

/* The next pages are in flight meanwhile. */
static struct err *
tick(void *arg, struct arena *a)
{
	struct run *r = arg;

	if (r->rows.len)
		TRY(gw_job_offload(r->how.job, a, put_rows, r));
	r->rows.len = 0;
	if (r->how.stored && r->advanced && gw_stored_is_due(r->how.stored) &&
	    r->how.task->info.units_done < r->how.task->info.units)
		TRY(checkpoint(r, a));
	return r->how.tick(r->how.arg, a);
}

static struct err *
unit_failed(void *arg, struct gw_unit *u, struct err *e)
{
	struct run *r = arg;
	const struct gw_raw_table *t = u->tag;

	if (map_get(r->failed, MAP_KEY(&t->id)))
		return NULL;
	if (err_is(e, GW_PAGE_UNANSWERED)) {
		excuse(r, u->member, e);
		return gw_phase_resume(r->phase, u);
	}
	TRY(gw_copy_failed(r->how.job, r->arena, r->copy, *t, e));
	if (gw_copy_goes_on(r->copy))
		return gw_phase_resume(r->phase, u);
	map_put(r->failed, MAP_KEY(&t->id), r);
	return NULL;
}

static void
describe_unit(struct run *r, struct gw_unit *u, struct gw_raw_table *t)
{
	bool has_files = map_get(r->how.large, MAP_KEY(&t->id)) != NULL &&
			 t->placement != CL_PLACEMENT_CATALOG;

	r->input.len = 0;
	buf_le64(&r->input, cl_backup_inherits(r->how.backup, t->id));
	buf_u8(&r->input, has_files);
	u->batched = !has_files;
	u->tag = t;
	if (!str_eq(r->last_input, buf_view(&r->input)))
		r->last_input = arena_str(r->arena, buf_view(&r->input));
	u->input = r->last_input;
}

static const struct cl_group_set *
skipped_groups(void *arg, uint32_t table)
{
	return gw_copy_find_skipped(((struct run *)arg)->copy, table);
}

static struct err *
add_tables(struct run *r)
{
	for (uint32_t i = 0; i < r->copy->n_tables; i++) {
		struct gw_raw_table *t = &r->copy->tables[i];
		const struct gw_raw_request rows = {
		    .table = *t, .until = r->copy->until};

		if (!gw_copy_skips(r->arena, r->copy, *t))
			describe_unit(r, gw_phase_add_rows(r->phase, &rows), t);
	}
	return checkpoint(r, r->arena);
}

static struct err *
add_saved_units(struct run *r)
{
	struct map *tables = map_new(r->arena);
	struct gw_copy *copy = r->copy;

	for (uint32_t i = 0; i < copy->n_tables; i++)
		map_put(tables, MAP_KEY(&copy->tables[i].id), &copy->tables[i]);
	for (uint32_t i = 0; i < copy->omitted.n; i++) {
		const struct cl_omission *o = &copy->omitted.items[i];

		cl_group_set_unite(
		    gw_copy_skipped(r->arena, copy, o->id), &o->groups);
		if (!cl_group_set_any(&o->groups))
			map_put(r->failed, MAP_KEY(&o->id), r);
	}
	for (struct cur c = cur_of(r->how.positions); c.left;) {
		struct gw_unit *u =
		    gw_phase_add_saved(r->phase, &c, copy->until);
		struct gw_raw_table *t =
		    u ? map_get(tables, MAP_KEY(&u->table)) : NULL;

		if (!t)
			return ERR(r->arena, ERRCODE_DATA_CORRUPTED,
			    "the backup's checkpoint is malformed");
		describe_unit(r, u, t);
	}
	return NULL;
}

/* A directory may hang for ever. Requests to S3 have their own time limits. */
static struct err *
invite_nodes(struct run *r)
{
	r->invitation = arena_new(NULL, "invitation");
	arena_cleanup(r->arena, arena_free_ev, r->invitation);
	buf_init(&r->invited, r->invitation);
	TRY(gw_job_offload(r->how.job, r->arena, invite, r));
	buf_str(&r->args, buf_view(&r->invited));
	buf_varint(&r->args, r->how.file_bytes);
	r->def.args = buf_view(&r->args);
	r->def.gives_up = !filestore_is_remote(r->how.address);
	if (r->def.gives_up)
		r->def.answer_us =
		    r->how.job->worker->conf->statement_timeout_us;
	return NULL;
}

struct err *
gw_backup_pages_run(
    const struct gw_backup_pages *how, struct arena *a, struct gw_copy *copy)
{
	struct run *r = NEW(a, struct run);

	*r = (struct run){.how = *how,
	    .arena = a,
	    .copy = copy,
	    .def = {.name = "writing files",
		.kind = CL_PAGE_BACKUP,
		.arg = r,
		.admits = admits,
		.accept = check_page,
		.skipped = skipped_groups,
		.tick = tick,
		.failed = unit_failed},
	    .nodes = map_new(a),
	    .failed = map_new(a)};
	buf_init(&r->args, a);
	buf_init(&r->input, a);
	buf_init(&r->rows, a);
	buf_init(&r->positions, a);
	if (map_count(how->large))
		TRY(invite_nodes(r));
	r->phase = gw_phase_new(how->task, a, &r->def);
	TRY(how->positions.len ? add_saved_units(r) : add_tables(r));
	TRY(gw_phase_run(r->phase));
	TRY(tick(r, a));
	for (uint32_t i = 0; i < copy->omitted.n; i++) {
		struct cl_omission *o = &copy->omitted.items[i];

		(void)gw_copy_widen(how->job, copy, o);
		if (!cl_group_set_any(&o->groups))
			cl_backup_disown(how->backup, o->id);
	}
	TRY(checkpoint(r, a));
	/* A cancel also fails a probe. */
	return gw_stmt_breathe(how->job->stmt, a);
}
