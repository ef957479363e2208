#include "storage/placement/leave.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/ddl.h"
#include "cluster/loss.h"
#include "cluster/transfer.h"
#include "storage/placement/handover.h"
#include "storage/placement/rounds.h"
#include "storage/raft/elect.h"
#include "storage/runtime/catalog.h"
#include "storage/serving/adopted.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"
#include "storage/txn/settle.h"

/* What was prepared before is waited for so long, per question. */
#define WAIT_US 1000000u
#define LOOK_US 5000u

/* ---- at the leader of slots ---- */

/* What is under the table's id, and under those of its unique indexes. */
struct leaving {
	struct st_node *node;
	struct arena *arena;
	const struct cl_leave *m;
	const struct cl_table *table;
	struct st_schema *ids;
	uint32_t n;
	struct st_group **groups; /* by slot asked for; NULL: led elsewhere */
	struct st_refusal *who;
};

static bool
find(struct leaving *x, uint64_t catalog, uint64_t deadline_us)
{
	const struct cl_catalog *c;
	const struct cl_placement *p;

	if (!st_catalog_wait(x->node, catalog, deadline_us))
		return false;
	c = st_catalog_pin(x->node, x->arena);
	x->table = cl_catalog_table(c, x->m->table);
	p = x->table ? cl_catalog_placement(c, x->table->placement) : NULL;
	if (!p || !x->table->goes_to || cl_table_is_adopted(c, x->table))
		return false;
	for (uint32_t k = 0; k < x->m->n_slots; k++)
		if (x->m->slots[k].slot >= p->n_slots)
			return false;
	x->n = st_table_row_ids(x->arena, c, x->table, &x->ids);
	return true;
}

static void
open_groups(struct leaving *x, uint64_t catalog, uint64_t deadline_us)
{
	const struct cl_leave *m = x->m;
	struct st_gid *gids =
	    st_rounds_gids(x->arena, x->table->placement, m->slots, m->n_slots);

	x->who = NEW_N(x->arena, struct st_refusal, m->n_slots + 1);
	x->groups = NEW_N(x->arena, struct st_group *, m->n_slots + 1);
	st_groups_lead(x->node, gids, m->n_slots, catalog, deadline_us, x->who);
	for (uint32_t i = 0; i < m->n_slots; i++)
		if (!x->who[i].why)
			x->groups[i] = st_group_find(
			    x->node, gids[i].placement, gids[i].slot);
}

/* By the newest entry, or by the applied ones: has each of them come so far? */
static bool
has_come_to(const struct leaving *x, const struct st_group *g,
    enum st_table_state state, bool applied)
{
	for (uint32_t i = 0; i < x->n; i++)
		if ((applied ? st_group_applied_table(g, x->ids[i].table)
			     : st_group_table(g, x->ids[i].table)) < state)
			return false;
	return true;
}

/* While the request waited, the table may have left and returned. */
static bool
still_leaves(const struct leaving *x)
{
	const struct cl_table *now =
	    cl_catalog_table(x->node->catalog.snap, x->table->id);

	return now && now->placement == x->table->placement &&
	       now->goes_to == x->table->goes_to;
}

/* Waits for entries that were all appended first. */
static void
wait_all(struct st_pending **all, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (all[i])
			st_pending_wait(all[i]);
}

static void
close_tables(struct leaving *x)
{
	struct st_pending **all = NEW_N(
	    x->arena, struct st_pending *, (size_t)x->m->n_slots * x->n + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < x->m->n_slots; i++)
		for (uint32_t k = 0; k < x->n; k++) {
			const struct st_entry e =
			    st_entry_close(x->ids[k].table);

			if (st_group_is_leading(x->groups[i]) &&
			    still_leaves(x) &&
			    st_group_table(x->groups[i], e.table) ==
				ST_TABLE_OWNED)
				all[n++] = st_propose_begin(x->groups[i], &e);
		}
	wait_all(all, n);
}

/* Parts that were prepared before the table was closed are written when they
 * are resolved: until then its rows are not what they will be. */
static bool
is_clear(struct st_group *g, uint64_t fence)
{
	const struct list *parts = g->txns ? st_txns_parts(g->txns) : NULL;

	if (!parts || list_empty(parts) || mutate("left_with_parts") ||
	    LIST_ENTRY(parts->next, struct st_part, link)->e.index > fence)
		return true;
	st_settle_old(g);
	return false;
}

static void
wait_clear(struct leaving *x, bool *clear)
{
	struct world *w = x->node->world;
	uint64_t until = world_mono_us(w) + WAIT_US;
	uint64_t *fence = NEW_N(x->arena, uint64_t, x->m->n_slots + 1);
	bool all = false;

	for (uint32_t i = 0; i < x->m->n_slots; i++)
		if (st_group_is_leading(x->groups[i]))
			fence[i] = x->groups[i]->raft->applied;
	while (!all) {
		all = true;
		for (uint32_t i = 0; i < x->m->n_slots; i++) {
			clear[i] = st_group_is_leading(x->groups[i]) &&
				   is_clear(x->groups[i], fence[i]);
			all &= clear[i] || !st_group_is_leading(x->groups[i]);
		}
		if (!all && (world_mono_us(w) >= until ||
				fiber_sleep(w, world_mono_us(w) + LOOK_US) ==
				    WAKE_CANCEL))
			return;
	}
}

static void
let_go(struct leaving *x, const bool *clear, uint32_t goes_to)
{
	const struct st_entry e = {.kind = ST_ENTRY_LEAVE,
	    .goes_to = goes_to,
	    .leaves = x->ids,
	    .n_leaves = x->n};
	struct st_pending **all =
	    NEW_N(x->arena, struct st_pending *, x->m->n_slots + 1);

	for (uint32_t i = 0; i < x->m->n_slots; i++) {
		struct st_group *g = x->groups[i];

		if (clear[i] && st_group_is_leading(g) && still_leaves(x) &&
		    has_come_to(x, g, ST_TABLE_CLOSED, true) &&
		    !has_come_to(x, g, ST_TABLE_LEFT, false))
			all[i] = st_propose_begin(g, &e);
	}
	wait_all(all, x->m->n_slots);
}

/* `goes_to` is the placement whose groups the fence starts, or 0. */
static void
freeze(struct leaving *x, uint32_t goes_to)
{
	bool *clear = NEW_N(x->arena, bool, x->m->n_slots + 1);

	/* The intent comes first, and the table leaves with all its ids. */
	ASSERT(x->table->goes_to && x->n && x->ids[0].table == x->table->id);
	close_tables(x);
	wait_clear(x, clear);
	let_go(x, clear, goes_to);
}

void
st_leave_freeze(struct st_node *n, struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct st_group **groups, uint32_t count)
{
	const struct cl_leave m = {.table = t->id, .n_slots = count};
	struct leaving x = {
	    .node = n, .arena = a, .m = &m, .table = t, .groups = groups};

	x.n = st_table_row_ids(a, c, t, &x.ids);
	freeze(&x, 0);
}

static struct st_handover *
handovers_of(const struct leaving *x)
{
	const struct cl_leave *m = x->m;
	struct st_handover *list =
	    NEW_N(x->arena, struct st_handover, m->n_slots + 1);

	for (uint32_t i = 0; i < m->n_slots; i++) {
		struct st_gid from = {
		    x->table->placement, m->slots[i].slot, m->slots[i].epoch};

		list[i] = (struct st_handover){from,
		    st_leave_gid(from, x->table->goes_to), x->ids, x->n, 0};
	}
	return list;
}

static const struct cl_progress *
ask_to_start(const struct st_handover_poll *p, uint32_t member,
    struct cl_slot_ref *slots, uint32_t n)
{
	const struct leaving *x = p->arg;
	const struct cl_leave m = {.table = x->table->id,
	    .wait_us = CL_LEAVE_BEGUN,
	    .slots = slots,
	    .n_slots = n};

	return st_handover_ask(p, member, CL_MSG_LEAVE, &m);
}

static void
tell_left(struct leaving *x, struct cl_progress *out)
{
	for (uint32_t i = 0; i < x->m->n_slots; i++) {
		out->slots[i].leader = x->who[i].leader;
		if (!st_group_is_leading(x->groups[i]))
			continue;
		out->slots[i].state = CL_SLOT_UNDER_WAY;
		if (!has_come_to(x, x->groups[i], ST_TABLE_LEFT, true))
			x->groups[i] = NULL;
	}
	st_handover_poll(
	    &(struct st_handover_poll){x->node, x->arena, x->groups,
		handovers_of(x), x->m->n_slots, ask_to_start, x},
	    out->slots);
}

void
st_leave_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out)
{
	const struct cl_leave *m = msg;
	struct leaving x = {.node = n, .arena = a, .m = m};

	st_rounds_unknown(a, m->slots, m->n_slots, out);
	if (!find(&x, catalog, deadline_us))
		return;
	if (m->wait_us == CL_LEAVE_BEGUN) {
		st_handover_start_late(
		    n, handovers_of(&x), m->n_slots, out->slots);
		return;
	}
	open_groups(&x, catalog, deadline_us);
	if (m->wait_us)
		freeze(&x, x.table->goes_to);
	tell_left(&x, out);
}

/* ---- at the leader of the catalog ---- */

/* The table as it was when the rounds began: with an index that came since,
 * there would be more to let go. */
static bool
is_same(const struct st_rounds *r)
{
	const struct cl_object *then = r->arg;
	const struct cl_object *now =
	    cl_find(r->node->catalog.snap, CL_TABLE, then->id);

	return now && now->version == then->version;
}

static const struct cl_progress *
ask(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	const struct cl_object *o = r->arg;
	struct cl_leave m = {.table = o->id,
	    .wait_us = q->wait_us,
	    .slots = q->slots,
	    .n_slots = q->n};

	return st_rounds_ask(r, a, q, CL_MSG_LEAVE, &m, st_leave_serve);
}

static void
arrive(struct st_rounds *r)
{
	struct st_node *n = r->node;
	struct cl_catalog *c = st_catalog_pin(n, r->arena);
	struct cl_ddl *d = cl_ddl_new(r->arena, c);
	const struct cl_object *then = r->arg;
	const struct cl_object *p =
	    cl_find(c, CL_PLACEMENT, then->u.table.goes_to);
	struct cl_object table = *then, placement;

	ASSERT(st_rounds_are_done(r));
	if (!is_same(r) || !p)
		return;
	placement = *p;
	cl_placement_arrive(&placement.u.placement);
	table.u.table.placement = p->id;
	table.u.table.goes_to = 0;
	/* No shard list of the table may have been created meanwhile. */
	cl_ddl_require(d, CL_PLACEMENT, then->u.table.placement);
	cl_shards_follow_table(r->arena, d, c, &table.u.table);
	cl_ddl_replace(d, &table);
	cl_ddl_replace(d, &placement);
	cl_losses_follow_table(r->arena, d, c, &then->u.table);
	if (!st_propose_ddl(n, r->arena, d))
		return;
	LOG(n->world, LOG_INFO, "move", "left", "table=%u placement=%u",
	    then->id, p->id);
}

static void
leave(struct st_node *n, uint32_t id)
{
	struct arena *a = arena_new(n->arena, "leave");
	const struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object *o = cl_find(c, CL_TABLE, id);
	struct st_rounds r = {.node = n,
	    .arena = a,
	    .placement = cl_catalog_placement(c, o->u.table.placement),
	    .arg = (void *)(uintptr_t)o,
	    .wanted = is_same,
	    .together = true,
	    .ask = ask};

	if (st_rounds_run(&r) == ST_ROUNDS_DONE)
		arrive(&r);
	arena_free(a);
}

static uint32_t
next_leaving(const struct cl_catalog *c, uint32_t after)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(c, CL_LINK_MOVING_TABLES, 0, &at)))
		if (o->id > after && o->u.table.goes_to &&
		    !cl_table_is_adopted(c, &o->u.table))
			return o->id;
	return 0;
}

void
st_leave_start(struct st_node *n)
{
	static const struct st_rounds_work work = {next_leaving, leave};

	st_rounds_start(n, "leave driver", &work);
}
