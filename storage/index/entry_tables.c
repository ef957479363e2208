#include "storage/index/entry_tables.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/ddl.h"
#include "cluster/loss.h"
#include "cluster/site.h"
#include "expr/index_libraries.h"
#include "storage/index/build.h"
#include "storage/placement/grow.h"
#include "storage/placement/rounds.h"
#include "storage/raft/elect.h"
#include "storage/runtime/catalog.h"
#include "storage/serving/entry_fence.h"
#include "storage/txn/propose.h"

/* The shards of a table stay in place during a build, so few run at a time. */
#define BUILDS_MAX 16u
#define PAUSE_US   20000u  /* after each pass over the catalog */
#define POLL_US    500000u /* for work that waits, and for leadership */

/* ---- at the leaders of the groups ---- */

/* The fence never goes down, so it is read after the wait for the clock. */
struct st_pending *
st_entry_fence_append(struct st_group *g, uint32_t fence, cl_stamp above)
{
	struct st_entry e = {
	    .kind = ST_ENTRY_SCHEMA, .table = CL_TABLE_ENTRY_FENCE};

	while (!e.stamp)
		if (!g || g->state != ST_GROUP_LEADING ||
		    g->node->state > ST_NODE_SERVING ||
		    !st_propose_stamp(g, above, &e.stamp))
			return NULL;
	e.version = st_group_schema(g, e.table);
	if (e.version < fence)
		e.version = fence;
	return st_group_append(g, &e);
}

void
st_entry_fence_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out)
{
	const struct cl_entry_fence *m = msg;
	struct st_gid *gids =
	    st_rounds_gids(a, m->placement, m->slots, m->n_slots);
	struct st_refusal *who = NEW_N(a, struct st_refusal, m->n_slots + 1);
	struct st_pending **all = NEW_N(a, struct st_pending *, m->n_slots + 1);

	st_rounds_unknown(a, m->slots, m->n_slots, out);
	if (m->placement == CL_PLACEMENT_CATALOG ||
	    !st_catalog_wait(n, catalog, deadline_us) ||
	    !cl_catalog_has_fence(n->catalog.snap, m->id) ||
	    !engine_writable(n->engine))
		return;
	st_groups_lead(n, gids, m->n_slots, catalog, deadline_us, who);
	for (uint32_t i = 0; i < m->n_slots; i++) {
		out->slots[i].leader = who[i].leader;
		if (!who[i].why)
			all[i] = st_entry_fence_append(
			    st_group_exactly(n, gids[i]), m->id, m->above);
		if (all[i] && all[i]->entry.stamp > out->stamp)
			out->stamp = all[i]->entry.stamp;
	}
	for (uint32_t i = 0; i < m->n_slots; i++)
		if (all[i] && st_pending_wait(all[i]) == ST_APPLIED)
			out->slots[i].state = CL_SLOT_DONE;
}

/* ---- one turn of one entry table, at the catalog leader ---- */

struct turn {
	struct st_node *node;
	struct arena *arena;
	const struct cl_object *object; /* of a pinned catalog */
	const struct cl_entry_table *e;
	uint32_t placement, groups;
	cl_stamp above, highest; /* of the fence entries */
};

/* Returns the table's placement, or NULL if the turn is outdated. */
static const struct cl_placement *
placement_in(const struct turn *x, const struct cl_catalog *c)
{
	const struct cl_object *o = cl_find(c, CL_ENTRY_TABLE, x->object->id);
	const struct cl_table *t = cl_catalog_table(c, x->e->def.table);
	const struct cl_placement *p = cl_catalog_placement(c, x->placement);

	return o && o->version == x->object->version && t && !t->goes_to &&
		       t->placement == x->placement && p &&
		       p->n_slots == x->groups
		   ? p
		   : NULL;
}

static bool
is_current(const struct st_rounds *r)
{
	return placement_in(r->arg, r->node->catalog.snap) != NULL;
}

static const struct cl_progress *
ask_fence(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	struct turn *x = r->arg;
	struct cl_entry_fence m = {.placement = x->placement,
	    .id = x->e->fence,
	    .above = x->above,
	    .slots = q->slots,
	    .n_slots = q->n};
	const struct cl_progress *p = st_rounds_ask(
	    r, a, q, CL_MSG_ENTRY_FENCE, &m, st_entry_fence_serve);

	if (p && p->stamp > x->highest)
		x->highest = p->stamp;
	return p;
}

static const struct cl_progress *
ask_backfill(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	const struct turn *x = r->arg;
	struct cl_index_build m = {.index = x->object->id,
	    .wait_us = q->wait_us,
	    .slots = q->slots,
	    .n_slots = q->n};

	return st_rounds_ask(r, a, q, CL_MSG_INDEX_BUILD, &m, st_build_serve);
}

static enum st_rounds_end
ask_all(struct turn *x, bool backfill)
{
	struct st_rounds r = {.node = x->node,
	    .arena = x->arena,
	    .placement = placement_in(x, st_catalog_pin(x->node, x->arena)),
	    .arg = x,
	    .wanted = is_current,
	    .ask = backfill ? ask_backfill : ask_fence};

	return r.placement ? st_rounds_run(&r) : ST_ROUNDS_OVER;
}

/* Finds a timestamp, x->above, that is above all earlier writes and reads in
 * the placement, and below all later writes. No clock takes part. */
static bool
pass_barrier(struct turn *x)
{
	if (ask_all(x, false) != ST_ROUNDS_DONE)
		return false;
	x->above = x->highest;
	return ask_all(x, false) == ST_ROUNDS_DONE;
}

/* Gives the object a new state, or drops it if that is 0. A table that passes
 * to another placement must keep its set of entry tables until it arrives. */
static void
change(const struct turn *x, enum cl_entries_state state)
{
	static const char *const events[] = {
	    "dropped", [CL_ENTRIES_READY] = "ready",
	    [CL_ENTRIES_RETIRING] = "retiring", [CL_ENTRIES_FAILED] = "failed"};
	struct cl_catalog *c = st_catalog_pin(x->node, x->arena);
	struct cl_ddl *d = cl_ddl_new(x->arena, c);
	struct cl_object o = *x->object;

	if (x->groups ? !placement_in(x, c) : !cl_find(c, o.kind, o.id))
		return;
	if (x->groups)
		cl_ddl_require(d, CL_TABLE, x->e->def.table);
	o.u.entry_table.state = state;
	if (state == CL_ENTRIES_READY && !mutate("entry_table_read_early"))
		o.u.entry_table.since = x->above;
	if (state == CL_ENTRIES_RETIRING)
		o.u.entry_table.fence = cl_ddl_fences(d, 1);
	if (state)
		cl_ddl_replace(d, &o);
	else
		cl_ddl_drop(d, o.kind, o.id);
	if (st_propose_ddl(x->node, x->arena, d))
		LOG(x->node->world, LOG_INFO, "entry_table", events[state],
		    "id=%u index=%u", o.id, x->e->index);
}

static void
build(struct turn *x)
{
	enum st_rounds_end end = ask_all(x, false);

	if (end == ST_ROUNDS_DONE)
		end = ask_all(x, true);
	if (end == ST_ROUNDS_FAILED)
		change(x, CL_ENTRIES_FAILED);
	else if (end == ST_ROUNDS_DONE && pass_barrier(x))
		change(x, CL_ENTRIES_READY);
}

static bool
wants_entry_table(
    const struct cl_catalog *c, const struct cl_index *x, bool has)
{
	return cl_index_wants_entry_table(c, x, has) ||
	       (ex_index_order_is_outdated(x) &&
		   cl_outdated_index_wants_entry_table(c, x));
}

/* Returns whether there was anything to do. Only an entry table that was ready
 * can have readers, so all others are dropped at once. */
static bool
take_turn(struct turn *x, const struct cl_catalog *c)
{
	const struct cl_table *t = cl_catalog_table(c, x->e->def.table);
	const struct cl_placement *p =
	    t ? cl_catalog_placement(c, t->placement) : NULL;
	const struct cl_index *index = cl_catalog_index(c, x->e->index);
	bool wanted = index && wants_entry_table(c, index, true) &&
		      !cl_rows_are_lost(c, x->object->id);
	enum cl_entries_state state = x->e->state;

	if (p) {
		x->placement = p->id;
		x->groups = p->n_slots;
	}
	if (wanted && (state == CL_ENTRIES_READY || state == CL_ENTRIES_FAILED))
		return false;
	if (p && state == CL_ENTRIES_READY && !mutate("entry_table_unretired"))
		change(x, CL_ENTRIES_RETIRING);
	else if (wanted && state == CL_ENTRIES_BUILDING &&
		 x->e->placement == x->placement)
		build(x);
	else if (!p || state != CL_ENTRIES_RETIRING || pass_barrier(x))
		change(x, 0);
	return true;
}

/* ---- all of them ---- */

/* A rewrite or a restore loads its table without a write buffer, under a hold.
 */
static bool
may_create(const struct cl_catalog *c, const struct cl_index *x)
{
	const struct cl_object *t = cl_find(c, CL_TABLE, x->table);

	return t && !t->unnamed && !t->u.table.goes_to &&
	       !cl_find(c, CL_HOLD, t->id) && !cl_entry_table_of(c, x) &&
	       !cl_rows_are_lost(c, t->id) && wants_entry_table(c, x, false);
}

/* Returns the next id above `after` that may be that of a table on more than
 * local_index_nodes nodes, or 0. An ordered table without a list has one shard.
 */
static uint32_t
next_wide_table(const struct cl_catalog *c, uint32_t after)
{
	const struct cl_object *o =
	    cl_each(c, cl_local_index_nodes(c) ? CL_SHARDS : CL_TABLE,
		&(size_t){after + 1});
	const struct cl_object *hashed =
	    cl_linked(c, CL_LINK_HASHED_TABLES, 0, &(size_t){after + 1});

	if (hashed && (!o || hashed->id < o->id))
		o = hashed;
	return o ? o->id : 0;
}

static void
create(struct cl_ddl *d, const struct cl_catalog *c, const struct cl_index *x)
{
	struct cl_object made = cl_entry_table_new(c, x, cl_ddl_ids(d, 1));

	/* A reused id is no fence. */
	if (cl_ddl_lap(d))
		made.u.entry_table.birth = made.u.entry_table.fence =
		    cl_ddl_fences(d, 1);
	cl_ddl_require(d, CL_TABLE, x->table);
	cl_ddl_create(d, &made);
}

/* Returns whether it has added an entry table to the change. */
static bool
create_if_missing(
    struct cl_ddl *d, const struct cl_catalog *c, const struct cl_index *x)
{
	if (!may_create(c, x) || cl_ids_left(c) < BUILDS_MAX)
		return false;
	create(d, c, x);
	return true;
}

/* The outdated indexes have a turn of their own, since any table may have one.
 */
static bool
create_missing(struct st_node *n, struct arena *a)
{
	struct cl_catalog *c = st_catalog_pin(n, a);
	struct cl_ddl *d = cl_ddl_new(a, c);
	const struct cl_object *o;
	const struct cl_index *x;
	uint32_t building = 0, before;

	for (size_t at = 0; (o = cl_each(c, CL_ENTRY_TABLE, &at));)
		building += o->u.entry_table.state == CL_ENTRIES_BUILDING;
	before = building;
	for (size_t at = 0;
	     building < BUILDS_MAX &&
	     (o = cl_linked(c, CL_LINK_LIBRARY_INDEXES, 0, &at));)
		if (ex_index_order_is_outdated(&o->u.index))
			building += create_if_missing(d, c, &o->u.index);
	for (uint32_t t = 0;
	     building < BUILDS_MAX && (t = next_wide_table(c, t));)
		for (size_t at = 0;
		     building < BUILDS_MAX && (x = cl_index_each(c, t, &at));)
			if (!ex_index_order_is_outdated(x))
				building += create_if_missing(d, c, x);
	if (building > before)
		(void)st_propose_ddl(n, a, d);
	return building > before;
}

/* Returns whether there was anything to do. The search for missing entry tables
 * visits every index, so after one without a result it pauses until *search_us.
 */
static bool
one_pass(struct st_node *n, uint64_t *search_us)
{
	struct arena *a = arena_new(n->arena, "entry tables");
	bool busy =
	    world_mono_us(n->world) < *search_us || create_missing(n, a);
	bool more = true;

	if (!busy)
		*search_us =
		    world_mono_us(n->world) + st_walk_pause_us(n->catalog.snap);
	arena_free(a);
	for (size_t at = 0; more && st_leads_catalog(n);) {
		struct turn x = {
		    n, .arena = arena_new(n->arena, "entry table")};
		const struct cl_catalog *c = st_catalog_pin(n, x.arena);

		x.object = cl_each(c, CL_ENTRY_TABLE, &at);
		more = x.object != NULL;
		if (more) {
			x.e = &x.object->u.entry_table;
			busy |= take_turn(&x, c);
		}
		arena_free(x.arena);
	}
	return busy || more;
}

static bool
may_have_work(const struct cl_catalog *c)
{
	return cl_kind_count(c, CL_ENTRY_TABLE) ||
	       (cl_kind_count(c, CL_INDEX) &&
		   cl_kind_count(c, CL_MEMBER) >
		       cl_entry_table_nodes(c, true, false));
}

/* Whether an index that has changed since `version` has an outdated order. */
static bool
has_new_outdated(const struct cl_catalog *c, uint64_t version)
{
	const struct cl_object *o;

	for (size_t at = 0;
	     (o = cl_catalog_next_change(c, CL_INDEX, version, &at));)
		if (ex_index_order_is_outdated(&o->u.index))
			return true;
	return false;
}

static void
drive(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	uint64_t idle = 0; /* a catalog version with nothing to do */
	uint64_t search_us = 0, seen = 0;
	bool outdated = false;

	while (n->state <= ST_NODE_SERVING) {
		uint64_t version = cl_catalog_version(n->catalog.snap);

		outdated = outdated || has_new_outdated(n->catalog.snap, seen);
		seen = version;
		/* An entry table takes an id, which only a primary may do. */
		if ((!outdated && !may_have_work(n->catalog.snap)) ||
		    cl_site_of(n->catalog.snap)->role != CL_SITE_PRIMARY)
			idle = version;
		if (idle != version && st_leads_catalog(n)) {
			idle = one_pass(n, &search_us) ? 0 : version;
			fiber_sleep(
			    n->world, world_mono_us(n->world) + PAUSE_US);
		}
		if (n->state <= ST_NODE_SERVING &&
		    version == cl_catalog_version(n->catalog.snap))
			cond_wait(&n->catalog.changed,
			    idle == version
				? WORLD_FOREVER
				: world_mono_us(n->world) + POLL_US);
	}
	st_background_end(n);
}

void
st_entry_tables_start(struct st_node *n)
{
	st_background(n, "entry tables", drive, n);
}
