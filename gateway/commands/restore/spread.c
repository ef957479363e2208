/* Gives the copies their groups and shards before the load, as an offline
 * restore does. Otherwise one group would take all rows. No safety rule depends
 * on this. */
#include "cluster/transfer.h"
#include "gateway/commands/restore/plan.h"
#include "gateway/task/phase.h"

/* Of all lists, which share one entry of the catalog's log. */
#define LISTS_BYTES (1u << 20)
#define ANSWER_US   2000000u
#define POLL_US     20000u
/* The wait for splits and moves grows with the rows, by a microsecond for so
 * many bytes. */
#define BYTES_PER_US 8u
#define WAIT_MIN_US  1000000u
#define WAIT_MAX_US  300000000u

struct spreading {
	struct gw_change *ch;
	size_t bytes; /* of the lists so far */
};

/* ---- waiting ---- */

/* An estimate that does not need the chosen objects. */
static uint64_t
weight_of(const struct gw_restore *r)
{
	const struct cl_cut *cut = gw_input_cut(r->input);
	const struct cl_piece *p;
	uint64_t bytes = 0;

	for (uint32_t i = 0; (p = cl_cut_piece(cut, i)); i++) {
		const struct cl_table *t =
		    cl_catalog_table(r->source, p->table);

		if (t && t->database == r->database->id &&
		    (r->root->kind == CL_DATABASE || t->id == r->root->id ||
			(t->partitioning.parent &&
			    r->root->u.table.partitioning.strategy)))
			bytes += cl_layout_weight(p);
	}
	return bytes;
}

static bool
any_moves(const struct gw_restore *r)
{
	const struct cl_catalog *c =
	    gw_catalog_now(r->portal->stmt.worker->catalog);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));) {
		bool matters = !r->splitting;

		for (uint32_t i = 0; i < r->n_splitting; i++)
			matters |= r->splitting[i] == o->id;
		if (matters && (cl_placement_moves(&o->u.placement) ||
				   cl_transfer_in_progress(&o->u.placement)))
			return true;
	}
	return false;
}

/* Before the tables exist, any placement may be theirs. */
static struct err *
await_rest(struct gw_restore *r)
{
	struct gw_stmt *s = &r->portal->stmt;
	struct world *w = s->worker->world;
	uint64_t wait_us = WAIT_MIN_US + weight_of(r) / BYTES_PER_US;
	uint64_t until_us =
	    world_mono_us(w) + (wait_us < WAIT_MAX_US ? wait_us : WAIT_MAX_US);

	r->task->info.phase = STR("waiting for shards to move");
	while (any_moves(r) && world_mono_us(w) < until_us) {
		(void)fiber_sleep(w, world_mono_us(w) + POLL_US);
		TRY(gw_stmt_breathe(s, r->portal->arena));
	}
	return NULL;
}

struct err *
gw_restore_await_groups(struct gw_restore *r)
{
	return r->n_splitting ? await_rest(r) : NULL;
}

/* ---- the nodes' limits ---- */

static struct err *
take_limits(void *arg, struct arena *a, struct gw_unit *u,
    const struct cl_task_paged *page)
{
	struct gw_restore *r = arg;
	struct cur c = cur_of(page->output);
	uint32_t *down = NEW_N(a, uint32_t, c.left + 1);

	(void)u;
	r->limits.shard_bytes = cur_varint(&c);
	r->limits.spread_bytes = cur_varint(&c);
	r->down = (struct cl_down){down, 0};
	while (cur_ok(&c) && c.left)
		down[r->down.n++] = (uint32_t)cur_varint(&c);
	r->surveyed = cur_ok(&c);
	return NULL;
}

/* A node that is dead for good holds up no move. */
static bool
is_any_down(const struct gw_restore *r, const struct cl_catalog *c)
{
	for (uint32_t i = 0; i < r->down.n; i++) {
		const struct cl_object *o =
		    cl_find(c, CL_MEMBER, r->down.members[i]);

		if (o && !o->u.member.dead)
			return true;
	}
	return false;
}

struct err *
gw_restore_survey(struct gw_restore *r)
{
	struct gw_portal *p = r->portal;
	const struct gw_phase_def def = {.name = "planning shards",
	    .kind = CL_PAGE_LIMITS,
	    .urgent = true,
	    .answer_us = ANSWER_US,
	    .arg = r,
	    .accept = take_limits};
	struct gw_phase *phase;

	if (gw_has_level(&p->stmt, CL_FEATURE_TASKS) &&
	    cl_cut_piece(gw_input_cut(r->input), 0)) {
		phase = gw_phase_new(r->task, p->arena, &def);
		(void)gw_phase_add_node(phase, 0);
		TRY(gw_phase_run(phase));
		r->task->info.units = r->task->info.units_done = 0;
	}
	if (r->surveyed && r->limits.spread_bytes &&
	    weight_of(r) > r->limits.spread_bytes &&
	    !is_any_down(r, p->env.catalog))
		TRY(await_rest(r));
	r->task->info.phase = STR("creating objects");
	return NULL;
}

/* ---- the layout ---- */

/* Keeps one shard of each run in a group. The balancer cuts them again. */
static void
join_runs(struct arena *a, struct cl_shards *m)
{
	struct cl_shard *list = NEW_N(a, struct cl_shard, m->n);
	uint32_t n = 0;

	for (uint32_t i = 0; i < m->n; i++)
		if (!n || m->list[i].group != list[n - 1].group)
			list[n++] = m->list[i];
	m->list = list;
	m->n = n;
}

static void
add_list(void *arg, struct cl_object o)
{
	struct spreading *x = arg;
	struct cl_shards *m = &o.u.shards;

	if (x->bytes + cl_shards_size(m) > LISTS_BYTES / 2)
		join_runs(x->ch->own, m);
	if (x->bytes + cl_shards_size(m) > LISTS_BYTES)
		return;
	x->bytes += cl_shards_size(m);
	cl_ddl_require(x->ch->ddl, CL_PLACEMENT, m->placement);
	cl_ddl_create(x->ch->ddl, &o);
}

/* A group on a node that is down could lack its quorum from the start. */
static void
add_groups(struct gw_restore *r, struct gw_change *ch, struct cl_layout *l,
    struct cl_object *o)
{
	struct cl_placement *p = &o->u.placement;
	bool homes, slots;

	if (is_any_down(r, ch->catalog) || p->superseded ||
	    !cl_transfer_may_begin(ch->catalog, p))
		return;
	homes = cl_layout_add_homes(l, ch->catalog, p);
	slots = cl_layout_needs_slots(l, p->id) &&
		cl_placement_want_groups(ch->catalog, p,
		    cl_placement_groups_to_spread(ch->catalog, p));
	if (homes || slots)
		cl_carriers_put(ch->own, ch->ddl, o);
	if (slots)
		r->splitting[r->n_splitting++] = p->id;
}

void
gw_restore_spread(struct gw_restore *r, struct gw_change *ch)
{
	struct cl_layout *l = cl_layout_new(
	    ch->own, r->limits, gw_input_cut(r->input), r->source);
	struct spreading x = {ch, 0};
	const struct gw_restore_item *item;
	const struct cl_object *each;

	gw_change_see(ch);
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));)
		if (cl_catalog_table(ch->catalog, item->id))
			cl_layout_add(l, item->def.id, ch->catalog, item->id);
	r->splitting =
	    NEW_N(r->arena, uint32_t, cl_kind_count(ch->catalog, CL_PLACEMENT));
	r->n_splitting = 0;
	for (size_t at = 0; (each = cl_each(ch->catalog, CL_PLACEMENT, &at));) {
		struct cl_object o = *each;

		if (!o.u.placement.ranged || !o.u.placement.n_slots)
			continue;
		add_groups(r, ch, l, &o);
		cl_layout_shards(l, &o.u.placement, r->down, add_list, &x);
	}
}
