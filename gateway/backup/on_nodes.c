#include "gateway/backup/on_nodes.h"

#include "base/map.h"
#include "gateway/task/phase.h"

struct run {
	struct gw_on_nodes how;
	struct arena *arena;
	struct gw_phase_def def;
	struct buf args;     /* see storage/task/backup.h */
	struct map *proven;  /* the nodes that have written a file */
	struct map *written; /* the tables that have no failed unit */
	struct err *fatal;   /* ends the backup, and not only the phase */

	/* For the work beside the loop. */
	struct gw_unit *unit;
	struct str entry;
	struct arena *invitation; /* a root */
	struct buf invited;
};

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

	return cl_backup_adopt(
	    r->how.backup, a, r->unit->table, r->entry, true);
}

/* ---- in the job's fiber ---- */

/* The gateway reads each node's first file, since a node may run as another
 * user, or have a mere copy of the directory. */
static struct err *
adopt(struct run *r, struct arena *a, struct gw_unit *u, struct str entry)
{
	if (map_get(r->proven, MAP_KEY(&u->member)))
		return cl_backup_adopt(
		    r->how.backup, a, u->table, entry, false);
	r->unit = u;
	r->entry = entry;
	TRY(gw_job_offload(r->how.job, a, adopt_checked, r));
	map_put(r->proven, MAP_KEY(&u->member), r);
	buf_varint(&r->args, u->member);
	r->def.args = buf_view(&r->args);
	return NULL;
}

static struct err *
take_file(void *arg, struct arena *a, struct gw_unit *u,
    const struct cl_task_paged *page)
{
	return page->output.len ? adopt(arg, a, u, page->output) : NULL;
}

/* The archive's segments must not wait for a node. */
static struct err *
tick(void *arg, struct arena *a)
{
	struct run *r = arg;

	r->fatal = r->how.after_file(r->how.arg, a);
	return r->fatal;
}

/* The gateway's own scan decides whether a table without a quorum is omitted,
 * or lost history ends the attempt. Any other error would recur for all tables.
 */
static struct err *
unit_failed(void *arg, struct gw_unit *u, struct err *e)
{
	struct run *r = arg;

	if (!err_is(e, ERRCODE_CANNOT_CONNECT_NOW) &&
	    !err_is(e, ERRCODE_SNAPSHOT_TOO_OLD) &&
	    !err_is(e, ERRCODE_UNDEFINED_TABLE))
		return err_detail(e, "Node %u reported this.", u->member);
	if (map_del(r->written, MAP_KEY(&u->table)))
		gw_job_log_error(r->how.job, "table_through_gateway", e);
	return NULL;
}

static void
add_table(struct run *r, struct gw_phase *p, const struct gw_copy *copy,
    struct gw_raw_table t)
{
	const struct gw_raw_request rows = {.table = t, .until = copy->until};
	struct buf input;

	if (!map_get(r->how.large, MAP_KEY(&t.id)) ||
	    t.placement == CL_PLACEMENT_CATALOG || gw_job_misses(r->how.job, t))
		return;
	buf_init(&input, r->arena);
	buf_le64(&input, cl_backup_inherits(r->how.backup, t.id));
	gw_phase_add_rows(p, &rows)->input = buf_view(&input);
	map_put(r->written, MAP_KEY(&t.id), r);
}

static void
free_root_ev(void *arg)
{
	arena_free(arg);
}

static struct err *
prepare(struct run *r)
{
	r->invitation = arena_new(NULL, "invitation");
	arena_cleanup(r->arena, free_root_ev, r->invitation);
	buf_init(&r->invited, r->invitation);
	TRY(gw_job_offload(r->how.job, r->arena, invite, r));
	buf_init(&r->args, r->arena);
	buf_str(&r->args, buf_view(&r->invited));
	buf_varint(&r->args, r->how.file_bytes);
	r->def = (struct gw_phase_def){.name = "writing files on the nodes",
	    .kind = CL_PAGE_BACKUP,
	    .args = buf_view(&r->args),
	    .arg = r,
	    .accept = take_file,
	    .tick = tick,
	    .failed = unit_failed};
	return NULL;
}

struct err *
gw_backup_on_nodes(
    const struct gw_on_nodes *how, struct arena *a, struct gw_copy *copy)
{
	struct run *r = NEW(a, struct run);
	struct gw_phase *p;
	struct err *e;
	uint32_t n = 0;

	*r = (struct run){.how = *how,
	    .arena = a,
	    .proven = map_new(a),
	    .written = map_new(a)};
	TRY(prepare(r));
	p = gw_phase_new(how->task, a, &r->def);
	for (uint32_t i = 0; i < copy->n_tables; i++)
		add_table(r, p, copy, copy->tables[i]);
	e = gw_phase_run(p);
	TRY(r->fatal);
	TRY(gw_stmt_breathe(how->job->stmt, a));
	if (e)
		gw_job_log_error(how->job, "through_gateway", e);
	for (uint32_t i = 0; i < copy->n_tables; i++) {
		struct gw_raw_table t = copy->tables[i];

		if (!e && map_get(r->written, MAP_KEY(&t.id)))
			continue;
		cl_backup_disown(how->backup, t.id);
		copy->tables[n++] = t;
	}
	copy->n_tables = n;
	return NULL;
}
