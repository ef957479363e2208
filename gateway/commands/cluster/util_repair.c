/* REPAIR CLUSTER compares the replicas of all groups, and resynchronizes those
 * that differ. Each node first takes the groups that it leads. The remaining
 * groups are offered to each of their replicas in turn, in passes, because an
 * election, a move or a restart makes a group unavailable only briefly. */
#include <inttypes.h>

#include "base/mutate.h"
#include "gateway/commands/cluster/cluster.h"
#include "gateway/commands/cluster/repair_pages.h"
#include "gateway/worker/worker.h"

#define PAUSE_US    200000u
#define PATIENCE_US 5000000u /* with a node that does not answer */
#define PROBE_US    1000000u
#define LISTED_MAX  20u /* groups in the error's detail */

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
	struct cl_repair msg;
	uint32_t capacity; /* of msg.groups */
	bool unreachable;
};

struct repair {
	struct gw_stmt *stmt;
	struct cond wake;
	struct gw_page_repair pages;
	struct map *checked; /* by placement and group */
	uint64_t different, rows, bytes;
	uint64_t progress_us; /* when a group was last checked */

	/* Of the present pass. */
	struct arena *arena;
	struct group *groups;
	uint32_t n_groups;
	struct asked *members;
	uint32_t n_members;
};

static uint64_t
now_us(const struct repair *r)
{
	return world_mono_us(r->stmt->worker->world);
}

static bool
out_of_time(const struct repair *r)
{
	return now_us(r) >= r->stmt->deadline_us || gw_stmt_cancelled(r->stmt);
}

static void
list_groups(struct repair *r, const struct cl_catalog *c)
{
	const struct cl_object *o;
	uint32_t n = 0;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		n += o->u.placement.n_slots;
	r->groups = NEW_N(r->arena, struct group, n + 1);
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
	gw_stmt_progress(r->stmt);
}

static uint32_t
count_skipped(const struct repair *r)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < r->n_groups; i++)
		n += !is_checked(r, &r->groups[i].at);
	return n;
}

/* ---- a pass ---- */

static void
take_answer(struct repair *r, struct asked *m)
{
	const struct cl_repaired *out;

	if (gw_call_wait(&m->call, r->stmt->deadline_us) != GW_OK ||
	    m->call.reply_kind != CL_MSG_REPAIRED) {
		m->unreachable = !out_of_time(r);
		return;
	}
	out = m->call.reply;
	r->different += out->different;
	r->rows += out->rows;
	r->bytes += out->bytes;
	for (uint32_t i = 0; i < out->n_groups; i++)
		note_checked(r, &out->groups[i]);
}

/* All that have something to do, side by side. */
static void
ask(struct repair *r, bool all)
{
	for (uint32_t i = 0; i < r->n_members; i++) {
		struct asked *m = &r->members[i];

		m->call = (struct gw_call){.arena = r->arena, .wake = &r->wake};
		if (m->peer && (all || m->msg.n_groups))
			gw_call_begin(
			    m->peer, &m->call, CL_MSG_REPAIR, &m->msg);
	}
	for (uint32_t i = 0; i < r->n_members; i++) {
		struct asked *m = &r->members[i];

		if (m->peer && (all || m->msg.n_groups))
			take_answer(r, m);
	}
}

/* Offers each remaining group to its k-th replica. */
static void
hand_out(struct repair *r, uint32_t k)
{
	for (uint32_t i = 0; i < r->n_members; i++)
		r->members[i].msg.n_groups = 0;
	for (uint32_t i = 0; i < r->n_groups; i++) {
		const struct group *g = &r->groups[i];
		struct asked *m =
		    is_checked(r, &g->at) ? NULL : replica(r, g, k);

		if (!m || m->unreachable || m->msg.n_groups == CL_OBJECTS_MAX)
			continue;
		m->msg.groups = arena_more(r->arena, m->msg.groups,
		    m->msg.n_groups, &m->capacity, sizeof *m->msg.groups);
		m->msg.groups[m->msg.n_groups++] = g->at;
	}
}

static struct err *
run_pass(struct repair *r, bool first)
{
	const struct cl_catalog *c;

	arena_reset(r->arena);
	TRY(gw_repair_pages(r->stmt, r->arena, &r->pages));
	c = gw_repair_catalog(r->stmt, r->arena);
	list_groups(r, c);
	list_members(r, c);
	if (first) {
		r->progress_us = now_us(r);
		ask(r, true);
	}
	for (uint32_t k = 0; !out_of_time(r) && k < CL_COPIES_MAX; k++) {
		hand_out(r, k);
		ask(r, false);
	}
	return NULL;
}

/* ---- skipped groups ---- */

static bool
is_worth_retrying(const struct repair *r)
{
	bool node_failed = r->pages.skipped != NULL;

	for (uint32_t i = 0; i < r->n_members; i++)
		node_failed |= r->members[i].unreachable;
	return !out_of_time(r) &&
	       (!node_failed || now_us(r) < r->progress_us + PATIENCE_US);
}

static void
probe_members(struct repair *r)
{
	static const struct cl_member_get get = {0};
	uint64_t until = now_us(r) + PROBE_US;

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
	probe_members(r);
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
	for (bool first = true;; first = false) {
		TRY(run_pass(r, first));
		/* A split may have given unchecked rows to a new group. */
		list_groups(r, gw_repair_catalog(r->stmt, r->arena));
		if ((!count_skipped(r) && !r->pages.skipped) ||
		    mutate("skips_unreported"))
			return NULL;
		fiber_sleep(r->stmt->worker->world, now_us(r) + PAUSE_US);
		if (!is_worth_retrying(r))
			return skipped_error(r);
	}
}

struct err *
gw_util_repair(struct gw_session *s, struct gw_portal *p)
{
	struct repair r = {.stmt = &p->stmt};
	struct err *e;
	struct val *v;

	if (!gw_session_info(s).superuser)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied to repair the cluster");
	cond_init(&r.wake, p->stmt.worker->world);
	r.arena = arena_new(p->arena, "repair pass");
	r.checked = map_new(p->arena);
	r.pages.verified = map_new(p->arena);
	e = run(&r);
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
