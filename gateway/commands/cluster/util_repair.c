/* REPAIR CLUSTER is a task with three phases: the nodes verify their pages on
 * disk, they recount their rows, and the leaders compare the replicas of their
 * groups and resynchronize those that differ. It repeats the phases in passes
 * for what is left, because an election, a move or a restart makes a group
 * unavailable only briefly. */
#include <inttypes.h>

#include "base/mutate.h"
#include "gateway/commands/cluster/cluster.h"
#include "gateway/commands/cluster/repair_pages.h"
#include "gateway/commands/cluster/repair_recount.h"
#include "gateway/task/phase.h"

#define PAUSE_US    200000u
#define PATIENCE_US 5000000u /* with a node that does not answer */
#define PROBE_US    1000000u
#define LISTED_MAX  20u /* groups in the error's detail */
/* The groups that a node compares at once, unless it has to recount them for
 * that. An idle group must first elect a leader, and those share their flushes.
 */
#define COMPARED_AT_ONCE 16u

#define I(name)                                                                \
	{                                                                      \
		name, EX_INT8, -1, 0, 0, 0                                     \
	}
static const struct sql_column_out columns[] = {I("groups_checked"),
    I("groups_skipped"), I("differences"), I("rows_moved"), I("bytes_moved")};
#undef I
#define N_COLUMNS (uint32_t)(sizeof columns / sizeof *columns)

const struct sql_column_out *
gw_repair_columns(uint32_t *n)
{
	*n = N_COLUMNS;
	return columns;
}

struct group {
	struct cl_group_at at;
	const struct cl_slot_map *map;
};

struct asked {
	const struct cl_member *member;
	struct gw_peer *peer;
	struct gw_call call;
	bool unreachable;
};

struct repair {
	struct gw_stmt *stmt;
	struct arena *stmt_arena;
	struct gw_task *task;
	struct cond wake;
	struct gw_page_repair pages;
	struct gw_recounts *recounts; /* NULL below CL_FEATURE_TASKS */
	struct map *checked;          /* by placement and group */
	uint64_t different, rows, bytes;
	uint64_t progress_us; /* when rows or a group were last checked */
	struct map *down;     /* the nodes that missed the last probe */
	uint64_t retries;     /* of the task, before this pass */
	/* By which `groups` is listed; NULL before the first comparison. */
	const struct cl_catalog *catalog;
	struct arena *listed; /* holds that catalog and `groups` */
	struct group *groups;
	uint32_t n_groups;

	/* Of the present pass. */
	struct arena *arena;
	struct asked *members;
	uint32_t n_members;
};

static uint64_t
now_us(const struct repair *r)
{
	return world_mono_us(r->stmt->worker->world);
}

static void
list_groups(struct repair *r, const struct cl_catalog *c)
{
	const struct cl_object *o;
	uint32_t n = 0;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		n += o->u.placement.n_slots;
	r->groups = NEW_N(r->listed, struct group, n + 1);
	r->n_groups = 0;
	at = 0;
	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		if (p->retired || p->waits)
			continue; /* it has no rows */
		for (uint32_t i = 0; i < p->n_slots; i++)
			r->groups[r->n_groups++] = (struct group){
			    {p->id, (uint16_t)i, p->slots[i].epoch, 0},
			    &p->slots[i]};
	}
}

static void
list_members(struct repair *r, const struct cl_catalog *c)
{
	const struct cl_object *o;
	uint32_t n = 0;
	size_t at = 0;

	while (cl_each(c, CL_MEMBER, &at))
		n++;
	r->members = NEW_N(r->arena, struct asked, n + 1);
	r->n_members = 0;
	at = 0;
	while ((o = cl_each(c, CL_MEMBER, &at))) {
		struct asked *m = &r->members[r->n_members++];

		m->member = &o->u.member;
		m->peer = gw_peers_member(r->stmt->worker->peers, c, o->id);
	}
}

/* The node with the group's k-th replica, or NULL. */
static struct asked *
replica(const struct repair *r, const struct group *g, uint32_t k)
{
	for (uint32_t i = 0; k < g->map->n && i < r->n_members; i++)
		if (r->members[i].member->id == g->map->members[k])
			return &r->members[i];
	return NULL;
}

static bool
is_checked(const struct repair *r, const struct cl_group_at *at)
{
	const uint32_t key[] = {at->placement, at->slot};

	return map_get(r->checked, str_of(key, sizeof key)) != NULL;
}

static void
note_checked(struct repair *r, const struct cl_group_at *at)
{
	const uint32_t key[] = {at->placement, at->slot};

	map_put(r->checked, str_of(key, sizeof key), r);
	r->progress_us = now_us(r);
}

static uint32_t
count_skipped(const struct repair *r)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < r->n_groups; i++)
		n += !is_checked(r, &r->groups[i].at);
	return n;
}

/* ---- rows that change their group ---- */

static void
forget(struct repair *r, uint32_t placement, uint32_t group)
{
	const uint32_t key[] = {placement, group};

	if (!mutate("repair_misses_arrivals"))
		(void)map_del(r->checked, str_of(key, sizeof key));
}

static void
forget_adopters(struct repair *r, const struct cl_catalog *now)
{
	uint32_t id = 0, placement, was;

	while (cl_catalog_rows_next(now, &id, &placement)) {
		const struct cl_placement *p =
		    cl_catalog_placement(now, placement);

		if (!p || !cl_catalog_rows_of(r->catalog, id, &was) ||
		    was == placement)
			continue;
		for (uint32_t i = 0; i < p->n_slots; i++)
			forget(r, placement, i);
	}
}

/* Lists the groups by the newest catalog. A group that has gained rows may have
 * them from one that was not compared, so it is compared again. */
static void
follow_catalog(struct repair *r)
{
	struct arena *before = r->listed;
	const struct cl_catalog *now;

	r->listed = arena_new(r->stmt_arena, "groups");
	now = gw_catalog_retain_now(r->stmt->worker->catalog, r->listed);
	for (struct group *g = r->groups; g < r->groups + r->n_groups; g++) {
		const struct cl_placement *p =
		    cl_catalog_placement(now, g->at.placement);

		if (p && g->at.slot < p->n_slots &&
		    p->slots[g->at.slot].received != g->map->received)
			forget(r, p->id, g->at.slot);
	}
	if (r->catalog)
		forget_adopters(r, now);
	r->catalog = now;
	list_groups(r, now);
	arena_free(before);
}

/* ---- comparing ---- */

static uint16_t
request(void *arg, struct arena *a, struct gw_unit *u, const void **msg)
{
	const struct repair *r = arg;
	struct cl_repair *m = NEW(a, struct cl_repair);

	m->groups = &((struct group *)u->tag)->at;
	m->n_groups = 1;
	if (r->recounts)
		gw_recounts_list(r->recounts, a, r->catalog, m);
	*msg = m;
	return CL_MSG_REPAIR;
}

/* A node does not say why it has skipped the group. */
static void
translate(
    void *arg, struct gw_unit *u, const void *msg, struct cl_task_paged *page)
{
	const struct cl_repaired *in = msg;
	const struct group *g = u->tag;
	struct repair *r = arg;

	r->different += in->different;
	r->rows += in->rows;
	r->bytes += in->bytes;
	page->done = in->n_groups > 0;
	page->reason = page->done ? CL_REFUSE_NONE : CL_REFUSE_LEADER;
	if (page->done)
		note_checked(r, &g->at);
	if (page->done && r->recounts)
		gw_recounts_used(r->recounts, r->catalog, g->at);
}

static struct err *
compare(struct repair *r)
{
	const struct gw_phase_def def = {.name = "comparing replicas",
	    .per_node = r->recounts ? COMPARED_AT_ONCE : 1,
	    .patience_us = GW_REPAIR_PATIENCE_US,
	    .arg = r,
	    .failed = gw_repair_skip_unreachable,
	    .request = request,
	    .translate = translate,
	    .reply = CL_MSG_REPAIRED};
	struct gw_phase *p = gw_phase_new(r->task, r->arena, &def);

	for (struct group *g = r->groups; g < r->groups + r->n_groups; g++)
		if (!is_checked(r, &g->at))
			gw_phase_add_group(p, g->at.placement, g->at.slot)
			    ->tag = g;
	return gw_phase_run(p);
}

/* Returns with *complete if nothing is left to check. */
static struct err *
run_pass(struct repair *r, bool *complete)
{
	uint64_t rows = r->task->info.rows;

	arena_reset(r->arena);
	TRY(gw_repair_pages(r->task, r->arena, &r->pages));
	if (r->recounts)
		TRY(gw_recounts_run(
		    r->recounts, r->task, r->arena, r->pages.verified));
	if (!r->catalog || r->task->info.rows > rows)
		r->progress_us = now_us(r);
	follow_catalog(r);
	TRY(compare(r));
	/* The leaders may have compared by a newer catalog. */
	*complete = gw_catalog_wait(r->stmt->worker->catalog,
	    gw_catalog_shown(r->stmt->worker->catalog), r->stmt->deadline_us);
	follow_catalog(r);
	if (*complete && r->recounts)
		gw_recounts_settle(r->recounts, r->catalog);
	*complete &= !count_skipped(r) && !r->pages.skipped;
	return NULL;
}

/* ---- skipped groups ---- */

/* Follows probe_members. Only a node that has missed two probes in a row is a
 * reason to give up early. One that has restarted is not. */
static bool
is_worth_retrying(struct repair *r)
{
	uint64_t waited_us = now_us(r) - r->progress_us;
	bool stays_down = false;

	if (!r->down)
		r->down = map_new(r->stmt_arena);
	for (uint32_t i = 0; i < r->n_members; i++) {
		const uint32_t *id = &r->members[i].member->id;

		if (!r->members[i].unreachable)
			map_del(r->down, MAP_KEY(id));
		else if (map_get(r->down, MAP_KEY(id)))
			stays_down = true;
		else
			map_put(r->down, MAP_KEY(id), r);
	}
	return waited_us <
	       (stays_down ? PATIENCE_US
			   : r->stmt->worker->conf->statement_timeout_us);
}

static void
probe_members(struct repair *r)
{
	static const struct cl_member_get get = {0};
	uint64_t until = now_us(r) + PROBE_US;

	list_members(r, r->catalog);
	for (uint32_t i = 0; i < r->n_members; i++) {
		struct asked *m = &r->members[i];

		m->call = (struct gw_call){.arena = r->arena, .wake = &r->wake};
		gw_call_begin(m->peer, &m->call, CL_MSG_MEMBER_GET, &get);
	}
	for (uint32_t i = 0; i < r->n_members; i++) {
		struct asked *m = &r->members[i];

		m->unreachable |= gw_call_wait(&m->call, until) != GW_OK ||
				  m->call.reply_kind != CL_MSG_MEMBER_INFO;
	}
}

/* Follows probe_members. */
static const char *
why_skipped(const struct repair *r, const struct group *g)
{
	const char *why = "it had no leader, or its replicas did not reach a "
			  "common log position in time";
	const struct asked *m;

	for (uint32_t k = 0; (m = replica(r, g, k)); k++) {
		const struct cl_member_info *info = m->call.reply;

		if (m->unreachable || !info->serving)
			return arena_printf(r->arena, "node \"%.*s\" is %s",
			    STR_FMT(m->member->alias),
			    m->unreachable ? "unreachable" : "starting");
		if (info->incomplete)
			why = arena_printf(r->arena,
			    "node \"%.*s\" is resynchronizing replicas",
			    STR_FMT(m->member->alias));
	}
	return why;
}

static struct err *
skipped_error(struct repair *r)
{
	uint32_t skipped = count_skipped(r), listed = 0;
	struct err *e = ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "repair is incomplete: %u of %u groups were skipped", skipped,
	    r->n_groups);
	struct buf b;

	if (!skipped)
		e->message = "repair is incomplete: not all pages were checked";
	buf_init(&b, r->arena);
	for (uint32_t i = 0; i < r->n_groups && listed < LISTED_MAX; i++) {
		const struct group *g = &r->groups[i];

		if (is_checked(r, &g->at))
			continue;
		listed++;
		buf_printf(&b, "Placement %u, group %u: %s.\n", g->at.placement,
		    g->at.slot, why_skipped(r, g));
	}
	if (listed < skipped)
		buf_printf(
		    &b, "%u more groups are not listed.\n", skipped - listed);
	if (r->pages.skipped)
		buf_printf(&b, "%s\n", r->pages.skipped);
	err_detail(e,
	    "%sIn the groups that were checked, %" PRIu64 " replicas differed.",
	    buf_cstr(&b), r->different + r->pages.rebuilt);
	return err_hint(e, "Start or remove the nodes that are down, wait for "
			   "moves to finish, and run REPAIR CLUSTER again.");
}

/* ---- the statement ---- */

static struct err *
run(struct repair *r)
{
	for (;;) {
		bool complete;

		TRY(run_pass(r, &complete));
		if (complete || mutate("skips_unreported"))
			return NULL;
		probe_members(r);
		if (!is_worth_retrying(r))
			return skipped_error(r);
		/* Rows that have only changed their group need no pause. */
		if (r->task->info.retries > r->retries)
			fiber_sleep(
			    r->stmt->worker->world, now_us(r) + PAUSE_US);
		r->retries = r->task->info.retries;
	}
}

struct err *
gw_util_repair(struct gw_session *s, struct gw_portal *p)
{
	struct repair r = {.stmt = &p->stmt, .stmt_arena = p->arena};
	struct err *e;
	struct val *v;

	if (!gw_session_info(s).superuser)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied to repair the cluster");
	cond_init(&r.wake, p->stmt.worker->world);
	r.arena = arena_new(p->arena, "repair pass");
	r.checked = map_new(p->arena);
	r.pages.verified = map_new(p->arena);
	if (gw_has_level(r.stmt, CL_FEATURE_TASKS))
		r.recounts = gw_recounts_new(p->arena);
	r.task = gw_task_begin(r.stmt, p->arena, CL_TASK_REPAIR);
	e = run(&r);
	gw_task_end(r.task, e);
	/* A later run would not find the misplaced rows again. */
	if (r.recounts)
		r.different += gw_recounts_warn(r.recounts, s,
		    gw_catalog_retain_now(r.stmt->worker->catalog, p->arena));
	if (gw_stmt_cancelled(r.stmt) || now_us(&r) >= r.stmt->end_us)
		TRY(gw_stmt_check(r.stmt, p->arena));
	TRY(e);
	p->rows = gw_rows_new(p->arena, N_COLUMNS);
	v = gw_rows_add(p->rows);
	v[0] = val_int(EX_INT8, r.n_groups);
	v[1] = val_int(EX_INT8, 0);
	v[2] = val_int(EX_INT8, (int64_t)(r.different + r.pages.rebuilt));
	v[3] = val_int(EX_INT8, (int64_t)r.rows);
	v[4] = val_int(EX_INT8, (int64_t)r.bytes);
	return NULL;
}
