#include "storage/repair/index_check.h"

#include "base/log.h"
#include "base/metrics.h"
#include "cluster/shard_walk.h"
#include "storage/index/fill.h"
#include "storage/raft/elect.h"
#include "storage/repair/scrub.h"
#include "storage/rows/index.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/serving/adopted.h"

#define OPEN_US 1000000u

struct check {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	const struct cl_index *def;
	struct st_gid *groups; /* with shards of the table on this node */
	uint32_t n_groups;
	/* A catalog in which the first of them has the shards of all; NULL for
	 * a hashed table. */
	struct cl_catalog *united;
	bool *wrong; /* by position in `groups` */
};

static void
repair(struct st_group *g, const struct cl_index *def)
{
	/* The table's next group has taken the index's state as it was. */
	if (st_group_left(g, def->table))
		return;
	LOG(g->node->world, LOG_ERROR, "scrub", "index",
	    "placement=%u slot=%u index=%u: the index entries do not match "
	    "the rows",
	    g->gid.placement, g->gid.slot, def->id);
	metric_inc(M_NODE_INDEX_MENDED);
	st_fill_again(g, def->id);
}

static bool
all_are_filled(struct kv *kv, const struct check *x)
{
	for (uint32_t i = 0; i < x->n_groups; i++) {
		struct st_index_record r;

		st_index_read(kv, x->arena, x->def->id, x->groups[i].slot, &r);
		if (r.state != ST_INDEX_WHOLE)
			return false;
	}
	return true;
}

/* Only a fault costs a pass for each group, to find the groups concerned. */
static void
check_job(struct kv *kv, void *arg)
{
	struct check *x = arg;
	bool right =
	    x->united && all_are_filled(kv, x) &&
	    st_index_right(kv, x->arena, x->united, x->def, x->groups[0]);

	for (uint32_t i = 0; i < x->n_groups; i++)
		x->wrong[i] =
		    !right &&
		    !st_scrub_is_incomplete(kv, x->arena, x->groups[i]) &&
		    !st_index_right(
			kv, x->arena, x->catalog, x->def, x->groups[i]);
}

/* Returns false if the node stores no shard of the table. */
static bool
find_groups(struct check *x, uint32_t member)
{
	const struct cl_table *t = cl_catalog_table(x->catalog, x->def->table);
	const struct cl_placement *p =
	    t ? cl_catalog_placement(x->catalog, t->placement) : NULL;
	const uint32_t *shares = NULL;

	if (!p || !p->n_slots)
		return false;
	if (t->ordered)
		shares = cl_owners_by_group(
		    x->arena, cl_owners_of(x->catalog, p, t));
	x->groups = NEW_N(x->arena, struct st_gid, p->n_slots);
	x->wrong = NEW_N(x->arena, bool, p->n_slots);
	for (uint32_t i = 0; i < p->n_slots; i++)
		if ((!shares || shares[i]) && cl_slot_has(&p->slots[i], member))
			x->groups[x->n_groups++] = (struct st_gid){
			    p->id, (uint16_t)i, p->slots[i].epoch};
	return x->n_groups > 0;
}

static void
unite_groups(struct check *x)
{
	const struct cl_shards *m = cl_shards_of(x->catalog, x->def->table);
	struct cl_shard *list =
	    arena_dup(x->arena, m->list, m->n * sizeof *list);
	const struct cl_object *o = &(struct cl_object){.kind = CL_SHARDS,
	    .id = x->def->table,
	    .u.shards = {
		.placement = x->groups[0].placement, .n = m->n, .list = list}};

	for (uint32_t i = 0; i < m->n; i++)
		for (uint32_t k = 1; k < x->n_groups; k++)
			if (list[i].group == x->groups[k].slot)
				list[i].group = x->groups[0].slot;
	x->united =
	    cl_catalog_apply(x->catalog, cl_catalog_version(x->catalog), &o, 1);
	cl_catalog_keep(x->united, x->arena);
}

bool
st_index_check_step(
    struct st_check *x, const struct cl_index *def, struct buf *state)
{
	struct buf next;
	bool done;

	buf_init(&next, x->arena);
	done = st_entry_check_slice(x, def, buf_view(state), &next);
	/* The background check finds such entries again in its next pass. */
	for (uint32_t i = 0; i < x->placement->n_slots && !x->background; i++)
		x->postponed |=
		    x->wrong[i] && st_fill_is_in_transit(x->node, i, x->table);
	if (x->postponed)
		return false;
	for (uint32_t i = 0; i < x->placement->n_slots; i++) {
		enum st_suspicion verdict;
		struct st_group *g;

		if (!x->wrong[i])
			continue;
		verdict = st_check_confirm(x, i, &g);
		if (verdict == ST_SUSPICION_OUTDATED)
			return false;
		if (verdict == ST_SUSPICION_HOLDS)
			repair(g, def);
	}
	state->len = 0;
	if (!done)
		buf_str(state, buf_view(&next));
	return done;
}

/* Whether the group's rows and entries are those that the check expected. */
static bool
is_settled(struct st_node *n, const struct check *x, struct st_gid gid)
{
	enum cl_refusal why;
	struct st_group *g =
	    st_group_open(n, gid, 0, world_mono_us(n->world) + OPEN_US, &why);

	return g && st_group_complete(g) && !st_adopted_is_behind(g) &&
	       !st_group_left(g, x->def->table) &&
	       cl_catalog_index(n->catalog.snap, x->def->id) &&
	       st_extent_version(x->catalog, gid) ==
		   st_extent_version(n->catalog.snap, gid);
}

static void
check_index(struct st_node *n, struct check *x, struct cl_index_checked *out)
{
	if (cl_rows_are_ordered(x->catalog, x->def->table))
		unite_groups(x);
	engine_run_slow(n->engine, ST_LANE_SCRUB, ENGINE_READ, check_job, x);
	for (uint32_t i = 0; i < x->n_groups; i++) {
		if (!x->wrong[i])
			continue;
		if (is_settled(n, x, x->groups[i]))
			out->wrong++;
		else
			out->changed = 1;
	}
}

struct err *
st_index_check_serve(struct st_request *r, void *msg)
{
	const struct cl_index_check *m = msg;
	struct cl_index_checked out = {0};
	struct st_node *n = r->node;
	struct st_scratch *s;
	struct check x;

	if (n->state != ST_NODE_SERVING ||
	    !st_catalog_wait(n, r->frame.catalog, r->deadline_us))
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node is starting, stopping or behind");
	s = st_scratch_new(n, "index check");
	x = (struct check){s->arena, .catalog = st_catalog_pin(n, s->arena)};
	x.def = cl_catalog_index(x.catalog, m->index);
	out.changed = !x.def;
	if (x.def && find_groups(&x, n->id.member))
		check_index(n, &x, &out);
	st_scratch_free(s);
	st_reply(r, CL_MSG_INDEX_CHECKED, &out);
	return NULL;
}
