#include "storage/placement/leave.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/ddl.h"
#include "storage/placement/rounds.h"
#include "storage/raft/catalog.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/raft/replicate.h"
#include "storage/runtime/peer.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"
#include "storage/txn/settle.h"

/* What was prepared before is waited for so long, per question. */
#define WAIT_US 1000000u
#define LOOK_US 5000u
/* Members that are there have applied the entry by then. */
#define FOLLOW_US 200000u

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
	const struct cl_index *i;
	uint32_t cap = 0;
	size_t at = 0;

	if (!st_catalog_wait(x->node, catalog, deadline_us))
		return false;
	c = st_catalog_pin(x->node, x->arena);
	x->table = cl_catalog_table(c, x->m->table);
	p = x->table ? cl_catalog_placement(c, x->table->placement) : NULL;
	if (!p || !x->table->goes_to)
		return false;
	for (uint32_t k = 0; k < x->m->n_slots; k++)
		if (x->m->slots[k].slot >= p->n_slots)
			return false;
	x->ids = arena_more(x->arena, x->ids, x->n, &cap, sizeof *x->ids);
	x->ids[x->n++] = (struct st_schema){x->table->id, x->table->version};
	while ((i = cl_index_each(c, x->table->id, &at))) {
		if (!i->entries)
			continue;
		x->ids =
		    arena_more(x->arena, x->ids, x->n, &cap, sizeof *x->ids);
		x->ids[x->n++] = (struct st_schema){i->id, i->entries->version};
	}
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

static bool
is_leading(const struct st_group *g)
{
	return g && g->state == ST_GROUP_LEADING;
}

/* By the newest entry, or by the applied ones: has each of them come so far? */
static bool
has_come_to(const struct leaving *x, const struct st_group *g, uint32_t version,
    bool applied)
{
	for (uint32_t i = 0; i < x->n; i++)
		if ((applied ? st_group_applied_schema(g, x->ids[i].table)
			     : st_group_schema(g, x->ids[i].table)) < version)
			return false;
	return true;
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
			const struct st_entry e = {.kind = ST_ENTRY_SCHEMA,
			    .table = x->ids[k].table,
			    .version = ST_SCHEMA_CLOSED};

			if (is_leading(x->groups[i]) &&
			    st_group_schema(x->groups[i], e.table) < e.version)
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
		if (is_leading(x->groups[i]))
			fence[i] = x->groups[i]->applied;
	while (!all) {
		all = true;
		for (uint32_t i = 0; i < x->m->n_slots; i++) {
			clear[i] = is_leading(x->groups[i]) &&
				   is_clear(x->groups[i], fence[i]);
			all &= clear[i] || !is_leading(x->groups[i]);
		}
		if (!all && (world_mono_us(w) >= until ||
				fiber_sleep(w, world_mono_us(w) + LOOK_US) ==
				    WAKE_CANCEL))
			return;
	}
}

static void
let_go(struct leaving *x, const bool *clear)
{
	const struct st_entry e = {.kind = ST_ENTRY_LEAVE,
	    .goes_to = x->table->goes_to,
	    .leaves = x->ids,
	    .n_leaves = x->n};
	struct st_pending **all =
	    NEW_N(x->arena, struct st_pending *, x->m->n_slots + 1);

	for (uint32_t i = 0; i < x->m->n_slots; i++) {
		struct st_group *g = x->groups[i];

		if (clear[i] && is_leading(g) &&
		    has_come_to(x, g, ST_SCHEMA_CLOSED, true) &&
		    !has_come_to(x, g, ST_SCHEMA_LEFT, false))
			all[i] = st_propose_begin(g, &e);
	}
	wait_all(all, x->m->n_slots);
}

/* ---- has the new group begun? ----
 *
 * It begins with the entry, on members whose copy was whole then.  A majority
 * of them has to have that on disk before anybody opens it, if a majority still
 * can.  A member is DONE when it has, and has FAILED when it is past the entry
 * without. */

struct begun_job {
	struct arena *arena; /* a root */
	const struct cl_table *table;
	const struct cl_slot_ref *slots;
	uint32_t n;
	struct cl_slot_progress *out;
};

static enum cl_slot_state
read_begun(struct kv *kv, const struct begun_job *j, struct st_gid old)
{
	struct buf key;
	struct cur version;
	struct str v;

	buf_init(&key, j->arena);
	st_key_group(&key, st_leave_gid(old, j->table->goes_to));
	if (kv_get(kv, KV_META, buf_view(&key), &v))
		return CL_SLOT_DONE;
	key.len = 0;
	st_key_schema(&key, old, j->table->id);
	if (!kv_get(kv, KV_META, buf_view(&key), &v))
		return CL_SLOT_UNDER_WAY;
	version = cur_of(v);
	return cur_le32(&version) == ST_SCHEMA_LEFT ? CL_SLOT_FAILED
						    : CL_SLOT_UNDER_WAY;
}

static void
begun_job(struct kv *kv, void *arg)
{
	struct begun_job *j = arg;

	for (uint32_t i = 0; i < j->n; i++) {
		struct st_gid old = {
		    j->table->placement, j->slots[i].slot, j->slots[i].epoch};

		j->out[i].state = (uint8_t)read_begun(kv, j, old);
	}
}

static void
begun_here(const struct leaving *x, const struct cl_slot_ref *slots, uint32_t n,
    struct cl_slot_progress *out)
{
	struct st_scratch *s = st_scratch_new(x->node, "begun");
	struct begun_job j = {s->arena, x->table, slots, n, out};

	engine_run(
	    x->node->engine, ENGINE_LANE_ANY, ENGINE_READ, begun_job, &j);
	engine_sync(x->node->engine);
	st_scratch_free(s);
}

/* One that is down is waited for, unless it is being removed. */
static void
begun_there(const struct leaving *x, const struct cl_member *member,
    struct cl_slot_ref *slots, uint32_t n, struct cl_slot_progress *out)
{
	struct st_node *node = x->node;
	struct cl_leave m = {.table = x->table->id,
	    .wait_us = CL_LEAVE_BEGUN,
	    .slots = slots,
	    .n_slots = n};
	bool alive = st_link_alive(node, member->id);
	struct st_reply_msg reply;
	const struct cl_progress *told;

	for (uint32_t i = 0; i < n; i++)
		out[i].state = !alive && member->leaves ? CL_SLOT_FAILED
							: CL_SLOT_UNDER_WAY;
	if (!alive ||
	    st_member_call(node, x->arena, member->id, CL_MSG_LEAVE, &m,
		world_mono_us(node->world) + FOLLOW_US, &reply) ||
	    reply.kind != CL_MSG_PROGRESS)
		return;
	told = reply.msg;
	for (uint32_t i = 0; i < n && told->n_slots == n; i++)
		out[i].state = told->slots[i].state;
}

/* Members of one slot. */
struct begun {
	uint32_t have, never;
};

/* Of all slots that have let go here: asks one member after the other. */
static void
count_begun(const struct leaving *x, struct begun *counts)
{
	const struct cl_leave *m = x->m;
	struct cl_slot_ref *slots =
	    NEW_N(x->arena, struct cl_slot_ref, m->n_slots + 1);
	uint32_t *at = NEW_N(x->arena, uint32_t, m->n_slots + 1);
	struct cl_slot_progress *told =
	    NEW_N(x->arena, struct cl_slot_progress, m->n_slots + 1);
	const struct cl_catalog *c = st_catalog_pin(x->node, x->arena);
	const struct cl_object *o;
	size_t next = 0;

	while ((o = cl_each(c, CL_MEMBER, &next))) {
		uint32_t n = 0;

		for (uint32_t i = 0; i < m->n_slots; i++) {
			const struct st_group *g = x->groups[i];

			if (!is_leading(g) ||
			    !has_come_to(x, g, ST_SCHEMA_LEFT, true) ||
			    st_group_rank(g, o->id) == g->n_members)
				continue;
			at[n] = i;
			slots[n++] = m->slots[i];
		}
		if (n && o->id == x->node->id.member)
			begun_here(x, slots, n, told);
		else if (n)
			begun_there(x, &o->u.member, slots, n, told);
		for (uint32_t i = 0; i < n; i++) {
			counts[at[i]].have += told[i].state == CL_SLOT_DONE;
			counts[at[i]].never += told[i].state == CL_SLOT_FAILED;
		}
	}
}

/* Where no majority can begin, one member is enough: only such a one can lead
 * the new group, which commits nothing until it has given others their copies.
 */
static bool
are_enough(const struct begun *b, uint32_t members)
{
	if (b->have * 2 > members || (b->have && mutate("left_by_few")))
		return true;
	return b->have && b->never * 2 >= members &&
	       !mutate("left_by_majority_only");
}

static void
tell_left(struct leaving *x, struct cl_progress *out)
{
	uint64_t until = world_mono_us(x->node->world) + FOLLOW_US;
	struct begun *counts = NEW_N(x->arena, struct begun, x->m->n_slots + 1);

	for (uint32_t i = 0; i < x->m->n_slots; i++)
		if (is_leading(x->groups[i]) &&
		    has_come_to(x, x->groups[i], ST_SCHEMA_LEFT, true) &&
		    !mutate("left_by_few"))
			st_replicate_most(
			    x->groups[i], x->groups[i]->applied, until);
	count_begun(x, counts);
	for (uint32_t i = 0; i < x->m->n_slots; i++) {
		struct cl_slot_progress *p = &out->slots[i];
		const struct st_group *g = x->groups[i];

		p->leader = x->who[i].leader;
		if (!is_leading(g))
			continue;
		p->state = are_enough(&counts[i], g->n_members)
			       ? CL_SLOT_DONE
			       : CL_SLOT_UNDER_WAY;
	}
}

void
st_leave_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out)
{
	const struct cl_leave *m = msg;
	struct leaving x = {.node = n, .arena = a, .m = m};
	bool *clear = NEW_N(a, bool, m->n_slots + 1);

	st_rounds_unknown(a, m->slots, m->n_slots, out);
	if (!find(&x, catalog, deadline_us))
		return;
	if (m->wait_us == CL_LEAVE_BEGUN) {
		begun_here(&x, m->slots, m->n_slots, out->slots);
		return;
	}
	open_groups(&x, catalog, deadline_us);
	if (m->wait_us) {
		close_tables(&x);
		wait_clear(&x, clear);
		let_go(&x, clear);
	}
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

	if (!is_same(r) || !p)
		return;
	placement = *p;
	cl_placement_arrive(&placement.u.placement);
	table.u.table.placement = p->id;
	table.u.table.goes_to = 0;
	cl_ddl_replace(d, &table);
	cl_ddl_replace(d, &placement);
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

	while ((o = cl_each(c, CL_TABLE, &at)))
		if (o->id > after && o->u.table.goes_to)
			return o->id;
	return 0;
}

void
st_leave_start(struct st_node *n)
{
	static const struct st_rounds_work work = {next_leaving, leave};

	st_rounds_start(n, "leave driver", &work);
}
