#include "storage/index/build.h"

#include "base/log.h"
#include "cluster/catalog_link.h"
#include "cluster/ddl.h"
#include "cluster/entry_table.h"
#include "cluster/holders.h"
#include "cluster/site.h"
#include "storage/index/entry_tables.h"
#include "storage/index/fill.h"
#include "storage/index/unique.h"
#include "storage/placement/rounds.h"
#include "storage/raft/elect.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/peer.h"
#include "storage/txn/propose.h"

#define CALL_US 8000000u
#define WAIT_US 1000000u /* for a slot to be filled in, per question */

#define LOOK_US 50000u
/* The least wait of a question. It is enough for a table without rows. */
#define WAIT_MIN_US 5000u
/* A failed index stays so long for its statement to read the reason. */
#define FAILED_KEPT_MS 10000u

/* A standby gets the entry rows and the state of an index from its primary. It
 * builds only the local entries, and then sets built_here. */
static bool
is_primary(const struct cl_catalog *c)
{
	return cl_site_of(c)->role == CL_SITE_PRIMARY;
}

/* ---- at the leader of slots ---- */

struct serving {
	struct st_node *node;
	struct arena *arena;
	const struct cl_index_build *m;
	const struct cl_index *def;
	const struct cl_table *table;
	struct st_refusal *who; /* by slot asked for */
	struct cl_progress *out;
	uint32_t n_groups;    /* of the placement */
	uint32_t local_index; /* `def`, or the index of that entry table */
};

/* The group is to know the version of the table that brought the index. All are
 * appended before any is waited for. */
static void
append_schemas(struct serving *s)
{
	struct st_pending **all =
	    NEW_N(s->arena, struct st_pending *, s->m->n_slots + 1);
	const struct st_entry e = {.kind = ST_ENTRY_SCHEMA,
	    .table = s->table->id,
	    .version = s->table->version};

	for (uint32_t i = 0; i < s->m->n_slots; i++) {
		struct st_group *g = st_group_find(
		    s->node, s->table->placement, s->m->slots[i].slot);

		if (!s->who[i].why && g->state == ST_GROUP_LEADING &&
		    st_group_schema(g, e.table) < s->def->version)
			all[i] = st_propose_begin(g, &e);
	}
	for (uint32_t i = 0; i < s->m->n_slots; i++)
		if (all[i])
			st_pending_wait(all[i]);
}

/* Of a slot led here, whose local entries have come to `local`. */
static enum cl_slot_state
progress_of(
    struct serving *s, const struct st_group *g, enum st_index_state local)
{
	enum st_index_state values = ST_INDEX_WHOLE;
	struct str why = STR_NONE;

	/* The unique backfill would have to try each row in the sandbox, so it
	 * waits until the local one has evaluated them there in batches. */
	if (s->def->entries && !s->def->entries_supplied &&
	    is_primary(s->node->catalog.snap) &&
	    (s->def->ordered || s->def->state == CL_INDEX_BUILDING) &&
	    (local == ST_INDEX_WHOLE || !st_index_is_computed(s->def)))
		values = st_unique_ask(s->node, s->def, g->gid, &why);
	if (values == ST_INDEX_FAILED)
		s->out->failure = arena_str(s->arena, why);
	if (values == ST_INDEX_FAILED || local == ST_INDEX_FAILED)
		return CL_SLOT_FAILED;
	return values == ST_INDEX_WHOLE && local == ST_INDEX_WHOLE &&
		       st_group_applied_schema(g, s->table->id) >=
			   s->def->version
		   ? CL_SLOT_DONE
		   : CL_SLOT_UNDER_WAY;
}

/* What the records of this member say; true when there is nothing to wait for.
 */
static bool
look(struct serving *s)
{
	uint32_t slots = s->n_groups;
	struct arena *a = arena_new(s->arena, "look");
	enum st_index_state *states = NEW_N(a, enum st_index_state, slots);
	bool done = true;

	st_fill_states(
	    s->node, s->arena, s->local_index, states, slots, &s->out->failure);
	for (uint32_t i = 0; i < s->m->n_slots; i++) {
		struct cl_slot_progress *o = &s->out->slots[i];
		const struct st_group *g = st_group_find(
		    s->node, s->table->placement, s->m->slots[i].slot);

		*o = (struct cl_slot_progress){
		    .slot = s->m->slots[i].slot, .state = CL_SLOT_UNDER_WAY};
		if (s->who[i].why || g->state != ST_GROUP_LEADING) {
			o->state = CL_SLOT_ELSEWHERE;
			o->leader = s->who[i].leader;
		} else {
			/* An entry table does not depend on the local index. */
			o->state = (uint8_t)progress_of(s, g,
			    s->def->ordered ? ST_INDEX_WHOLE : states[o->slot]);
			done &= o->state != CL_SLOT_UNDER_WAY;
		}
	}
	if (s->out->failure.len > CL_TEXT_MAX)
		s->out->failure.len = CL_TEXT_MAX;
	arena_free(a);
	return done;
}

/* Are the slots those of the table's placement? */
static bool
find(struct serving *s, uint64_t catalog, uint64_t deadline_us)
{
	const struct cl_catalog *c;
	const struct cl_entry_table *entries;
	const struct cl_placement *p;

	if (!st_catalog_wait(s->node, catalog, deadline_us))
		return false;
	c = st_catalog_pin(s->node, s->arena);
	s->def = cl_catalog_index(c, s->m->index);
	if (!s->def)
		s->def = cl_backfill_of(c, s->m->index);
	entries = cl_entry_table_find(c, s->m->index);
	s->local_index = entries ? entries->index : s->m->index;
	s->table = s->def ? cl_catalog_table(c, s->def->table) : NULL;
	p = s->table ? cl_catalog_placement(c, s->table->placement) : NULL;
	for (uint32_t i = 0; p && i < s->m->n_slots; i++)
		if (s->m->slots[i].slot >= p->n_slots)
			return false;
	s->n_groups = p ? p->n_slots : 0;
	return p != NULL;
}

/* Returns false at the deadline. A shard that ends while `look` reads the
 * records signals no waiter, so one wait is short. */
static bool
wait_for_shard(struct st_node *n, uint64_t until_us)
{
	uint64_t next_us = world_mono_us(n->world) + LOOK_US;

	if (next_us >= until_us)
		return st_fill_wait(n, until_us);
	return st_fill_wait(n, next_us) || world_mono_us(n->world) >= next_us;
}

void
st_build_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out)
{
	const struct cl_index_build *m = msg;
	struct serving s = {.node = n, .arena = a, .m = m, .out = out};
	uint64_t until = world_mono_us(n->world) +
			 (m->wait_us < WAIT_US ? m->wait_us : WAIT_US);
	struct st_gid *gids;
	uint64_t version;

	st_rounds_unknown(a, m->slots, m->n_slots, out);
	if (!find(&s, catalog, deadline_us))
		return;
	gids = st_rounds_gids(a, s.table->placement, m->slots, m->n_slots);
	s.who = NEW_N(a, struct st_refusal, m->n_slots + 1);
	st_groups_lead(n, gids, m->n_slots, catalog, deadline_us, s.who);
	append_schemas(&s);
	st_fill_wake(n); /* a new leader may have postponed its backfill */
	if (until < world_mono_us(n->world) + WAIT_MIN_US)
		until = world_mono_us(n->world) + WAIT_MIN_US;
	/* A newer catalog may have another index for the catalog leader. */
	version = cl_catalog_version(n->catalog.snap);
	while (!look(&s) && n->state == ST_NODE_SERVING &&
	       cl_catalog_version(n->catalog.snap) == version &&
	       wait_for_shard(n, until))
		continue;
}

/* ---- at the leader of the catalog ---- */

struct build {
	uint32_t index;
	const struct cl_catalog *catalog; /* when this turn began */
	struct str failure;               /* a row has no key */
};

static uint32_t
next_in_state(
    const struct cl_catalog *c, uint32_t after, enum cl_index_state state)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(c, CL_LINK_INDEX_STATE, state, &at)))
		if (o->id > after)
			return o->id;
	return 0;
}

static uint32_t
next_building(const struct cl_catalog *c, uint32_t after)
{
	do
		after = next_in_state(c, after, CL_INDEX_BUILDING);
	while (
	    after && !is_primary(c) && cl_catalog_index(c, after)->built_here);
	return after;
}

static bool
has_new_index(const struct build *b, const struct cl_catalog *c)
{
	for (uint32_t id = 0; (id = next_building(c, id));)
		if (!cl_catalog_index(b->catalog, id))
			return true;
	return false;
}

/* The turn also ends when a new index appears, which may be built at once. */
static bool
is_building(const struct st_rounds *r)
{
	const struct build *b = r->arg;
	const struct cl_catalog *c = r->node->catalog.snap;
	const struct cl_index *def = cl_catalog_index(c, b->index);

	return def && def->state == CL_INDEX_BUILDING && !has_new_index(b, c) &&
	       cl_site_of(c)->era == cl_site_of(b->catalog)->era;
}

static const struct cl_progress *
ask(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	struct build *b = r->arg;
	struct cl_index_build m = {.index = b->index,
	    .wait_us = q->wait_us,
	    .slots = q->slots,
	    .n_slots = q->n};
	const struct cl_progress *p =
	    st_rounds_ask(r, a, q, CL_MSG_INDEX_BUILD, &m, st_build_serve);

	if (p && p->failure.len)
		b->failure = arena_str(r->arena, p->failure);
	return p;
}

/* What the index has become. If somebody changed it meanwhile nothing is done:
 * the next round sees that. */
static void
propose_end(struct st_rounds *r)
{
	const struct build *b = r->arg;
	struct st_node *n = r->node;
	struct cl_ddl *d = cl_ddl_new(r->arena, st_catalog_pin(n, r->arena));
	const struct cl_object *now =
	    cl_find(n->catalog.snap, CL_INDEX, b->index);
	struct cl_object o;

	/* A group that has split off since was not asked. */
	if (!now || now->u.index.state != CL_INDEX_BUILDING ||
	    n->catalog.slots_version != r->slots_version ||
	    cl_site_of(n->catalog.snap)->era != cl_site_of(b->catalog)->era)
		return;
	o = *now;
	o.u.index.built_here = !is_primary(n->catalog.snap);
	if (o.u.index.built_here) {
		cl_ddl_replace(d, &o);
		(void)st_propose_ddl(n, r->arena, d);
		return;
	}
	o.u.index.state = r->failed ? CL_INDEX_FAILED : CL_INDEX_PUBLIC;
	if (r->failed)
		o.u.index.failure = b->failure.len
					? b->failure
					: STR("22000 the index key of a row "
					      "could not be computed");
	cl_ddl_replace(d, &o);
	if (!st_propose_ddl(n, r->arena, d))
		return;
	LOG(n->world, LOG_INFO, "index", r->failed ? "failed" : "public",
	    "index=%u", b->index);
}

static void
build_index(struct st_node *n, uint32_t id)
{
	struct arena *a = arena_new(n->arena, "build");
	const struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_index *def = cl_catalog_index(c, id);
	const struct cl_table *t = cl_catalog_table(c, def->table);
	struct build b = {.index = id, .catalog = c};
	struct st_rounds r = {.node = n,
	    .arena = a,
	    .placement = t ? cl_catalog_placement(c, t->placement) : NULL,
	    .arg = &b,
	    .wanted = is_building,
	    .ask = ask};

	if (t && r.placement && r.placement->n_slots) {
		bool *held = NEW_N(a, bool, r.placement->n_slots);

		/* No shard of the table is transferred during a build. */
		cl_holders_of_table(c, r.placement, t->id, held);
		r.only = held;
		if (st_rounds_run(&r) != ST_ROUNDS_OVER)
			propose_end(&r);
	}
	arena_free(a);
}

/* ---- failed indexes ----
 * The statement drops its failed index, unless its gateway has died. */

/* An index of a foreign key or of an open transaction is removed with that. */
static bool
is_abandoned(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_FOREIGN, &at)))
		if (o->u.foreign.index == id || o->u.foreign.key == id)
			return false;
	return !cl_find(c, CL_INDEX, id)->unnamed;
}

static uint32_t
next_abandoned(const struct cl_catalog *c, uint32_t after)
{
	if (!is_primary(c))
		return 0;
	do
		after = next_in_state(c, after, CL_INDEX_FAILED);
	while (after && !is_abandoned(c, after));
	return after;
}

static void
drop_abandoned(struct st_node *n, uint32_t id)
{
	const struct cl_object *o = cl_find(n->catalog.snap, CL_INDEX, id);
	struct arena *a;
	struct cl_ddl *d;

	if (o->stamp + CL_STAMP_OF_MS(FAILED_KEPT_MS) > st_now(n))
		return;
	a = arena_new(n->arena, "failed index");
	d = cl_ddl_new(a, st_catalog_pin(n, a));
	cl_ddl_drop(d, CL_INDEX, id);
	cl_ddl_in_turn(d);
	if (st_propose_ddl(n, a, d))
		LOG(n->world, LOG_INFO, "index", "removed", "index=%u", id);
	arena_free(a);
}

void
st_build_start(struct st_node *n)
{
	static const struct st_rounds_work build = {next_building, build_index};
	static const struct st_rounds_work drop = {
	    next_abandoned, drop_abandoned};

	st_rounds_start(n, "build", &build);
	st_rounds_start(n, "failed indexes", &drop);
	st_entry_tables_start(n);
}
