#include "cluster/balancer_int.h"

#include "cluster/adoption.h"
#include "cluster/loss.h"
#include "cluster/transfer.h"
#include "cluster/zones.h"

#define SHUFFLED_HOMES 3u

/* ---- from and to the catalog ---- */

static void
read_table(struct plan *p, const struct cl_table *def, struct plan_table *t)
{
	const struct cl_shards *m = cl_shards_of(p->catalog, def->id);

	*t = (struct plan_table){.def = def,
	    .stored = m,
	    .shards = NEW_N(p->arena, struct plan_shard, m->n),
	    .n = m->n,
	    .parts = m->parts,
	    .is_cut = m->is_cut,
	    .frozen = def->goes_to || cl_rows_are_lost(p->catalog, def->id),
	    .loading = cl_table_is_loading(p->catalog, def->id)};
	for (uint32_t i = 0; i < m->n; i++) {
		struct plan_shard *s = &t->shards[i];

		s->is = m->list[i];
		s->fact =
		    *cl_shard_fact(p->in->survey, def->id, cl_shard_keys(m, i));
		/* A damaged list may name a group that does not exist. */
		if (s->is.target >= p->placement.n_slots)
			s->is.target = 0;
		t->frozen |=
		    !s->fact.member || s->is.group >= p->placement.n_slots;
		t->rows += s->fact.rows;
		t->bytes += s->fact.bytes;
		t->n_kept += s->is.kept;
		p->load += s->fact.load;
	}
	p->bytes += t->bytes;
	if (t->n == 1 && !t->shards->is.target)
		p->small_bytes += t->bytes;
	p->partial |= t->frozen && t->n > 1;
	p->waits |= t->frozen || cl_shards_travel(m);
}

static void
read_tables(struct plan *p)
{
	const struct cl_table *def;
	uint32_t cap = 0;

	for (uint32_t id = 0; (def = cl_ordered_next(p->catalog, &id));) {
		if (def->placement != p->placement.id)
			continue;
		p->tables = arena_more(
		    p->arena, p->tables, p->n_tables, &cap, sizeof *p->tables);
		read_table(p, def, &p->tables[p->n_tables++]);
	}
}

static bool
is_default(const struct cl_shards *m)
{
	return m->n == 1 && !m->parts && !m->list->group && !m->list->target;
}

static void
put_list(struct cl_ddl *d, const struct cl_table *t, struct cl_shards m)
{
	struct cl_object o = {.kind = CL_SHARDS, .id = t->id, .u.shards = m};

	o.u.shards.placement = t->placement;
	cl_ddl_require(d, CL_TABLE, t->index ? t->index->table : t->id);
	cl_ddl_require(d, CL_PLACEMENT, t->placement);
	if (!cl_ddl_find(d, CL_SHARDS, t->id)) {
		/* Another change may rely on the table's having no list. */
		cl_ddl_in_turn(d);
		cl_ddl_create(d, &o);
	} else if (is_default(&m)) {
		cl_ddl_drop(d, CL_SHARDS, t->id);
	} else {
		cl_ddl_replace(d, &o);
	}
}

void
cl_balance_request(struct cl_ddl *d, const struct cl_table *t, uint32_t parts)
{
	struct cl_shards m = *cl_shards_of(cl_ddl_outcome(d), t->id);

	ASSERT(t->ordered && parts && parts <= CL_SPLIT_PARTS_MAX);
	m.parts = parts;
	m.is_cut = false;
	put_list(d, t, m);
}

static bool
has_changed(const struct plan *p, const struct plan_table *t)
{
	const struct cl_shards *m = t->stored;

	if (t->n != m->n || t->parts != m->parts || t->is_cut != m->is_cut)
		return true;
	for (uint32_t i = 0; i < t->n; i++) {
		const struct cl_shard *s = &t->shards[i].is, *old = &m->list[i];

		if (s->target != old->target || s->kept != old->kept ||
		    !str_eq(s->start, old->start))
			return true;
	}
	return is_default(m) && cl_find(p->catalog, CL_SHARDS, t->def->id);
}

static void
write_table(struct arena *a, const struct plan_table *t, struct cl_ddl *d)
{
	struct cl_shard *list = NEW_N(a, struct cl_shard, t->n);

	for (uint32_t i = 0; i < t->n; i++)
		list[i] = t->shards[i].is;
	put_list(d, t->def,
	    (struct cl_shards){.n = t->n,
		.list = list,
		.parts = t->parts,
		.is_cut = t->is_cut});
}

/* ---- the number of home groups ---- */

/* What could be spread, in shards. */
struct demand {
	uint64_t large_bytes; /* of the split tables */
	uint32_t by_size, by_load, by_request;
	uint64_t narrow_load; /* at busy leaders */
};

static void
raise_to(uint32_t *n, uint64_t wanted, uint64_t most)
{
	if (wanted > most)
		wanted = most;
	if (wanted > *n)
		*n = (uint32_t)wanted;
}

static void
count_load(const struct plan *p, const struct plan_table *t,
    bool (*may_spread)(const struct cl_shard_fact *f), struct demand *x)
{
	for (const struct plan_shard *s = t->shards; s < t->shards + t->n; s++)
		if (!s->follows && may_spread(&s->fact) &&
		    s->fact.load > p->in->busy_load / CL_IDLE_DIVISOR) {
			x->by_load++;
			x->narrow_load += s->fact.busy ? s->fact.load : 0;
		}
}

static struct demand
demand_of(const struct plan *p)
{
	struct demand x = {.large_bytes = 0};

	for (const struct plan_table *t = p->tables;
	     t < p->tables + p->n_tables; t++) {
		x.large_bytes += t->n > 1 ? t->bytes : 0;
		if (t->n > 1 || t->shards->is.target ||
		    (t->bytes && plan_is_overfull(p)))
			x.by_size += t->n;
		raise_to(
		    &x.by_request, t->parts ? t->parts : t->n_kept, t->rows);
		count_load(p, t, cl_shard_is_narrow, &x);
	}
	for (const struct plan_family *f = p->families; f; f = f->next)
		count_load(p, &f->bands, plan_is_local, &x);
	return x;
}

static uint32_t
homes_wanted(struct plan *p, const struct demand *x)
{
	const struct cl_balancing *b = p->in;
	uint32_t wanted = 1;

	if (b->spread_bytes && x->large_bytes >= b->spread_bytes &&
	    p->placement.slots->n < p->nodes)
		raise_to(&wanted, p->nodes, x->by_size);
	if (b->group_bytes && p->bytes > b->group_bytes)
		raise_to(&wanted,
		    ((p->bytes - 1) / b->group_bytes / p->nodes + 1) * p->nodes,
		    x->by_size);
	p->by_bytes = wanted > 1;
	if (x->narrow_load * 2 >= b->busy_load)
		raise_to(&wanted, p->nodes, x->by_load);
	raise_to(&wanted, p->nodes, x->by_request);
	if (b->shuffles && p->bytes)
		raise_to(&wanted, SHUFFLED_HOMES, SHUFFLED_HOMES);
	return wanted;
}

/* By group: whether it owns a shard, or is the target of one. */
static bool *
groups_in_use(const struct plan *p)
{
	bool *used = NEW_N(p->arena, bool, CL_SLOTS_MAX);

	for (const struct plan_table *t = p->tables;
	     t < p->tables + p->n_tables; t++)
		for (uint32_t i = 0; i < t->stored->n; i++)
			used[t->stored->list[i].group] =
			    used[t->stored->list[i].target] = true;
	return used;
}

/* A new group starts on the nodes that suit it, so it need not move. Former
 * home groups are used first, as far as they are not needed as carriers. */
static bool
add_homes(struct plan *p, uint32_t n)
{
	struct cl_placement *pl = &p->placement, wanted;
	struct cl_slot_map *slots = cl_slotless_add(p->arena, pl, 0);
	uint32_t first = pl->n_slots, room = cl_slotless_room(pl);
	uint32_t carriers = pl->n_slotless + 1 - p->n_homes, reused = 0,
		 fresh = 0;
	const bool *used = groups_in_use(p);

	for (uint32_t g = 0;
	     g < first && reused < n && carriers > CL_CARRIERS_MAX; g++)
		if (slots[g].follows && !used[g]) {
			slots[g].follows = 0;
			carriers--;
			reused++;
		}
	if (room + carriers > CL_CARRIERS_MAX)
		raise_to(&fresh, n - reused,
		    carriers < CL_CARRIERS_MAX
			? room + carriers - CL_CARRIERS_MAX
			: room);
	slots = cl_slotless_add(p->arena, pl, fresh);
	wanted = *pl;
	cl_placement_assign(p->arena, p->catalog, &wanted);
	memcpy(slots + first, wanted.slots + first, fresh * sizeof *slots);
	return reused || fresh;
}

/* A surplus home group becomes a carrier once it is empty. */
static bool
retire_homes(struct plan *p, uint32_t keep)
{
	struct cl_slot_map *slots = cl_slotless_add(p->arena, &p->placement, 0);
	const bool *used = groups_in_use(p);
	bool any = false;

	for (uint32_t i = keep; i < p->n_homes; i++)
		if (!used[p->homes[i]]) {
			slots[p->homes[i]].follows = 1u + p->homes[i % keep];
			any = true;
		}
	return any;
}

static void
list_homes(struct plan *p)
{
	const struct cl_placement *pl = &p->placement;

	p->homes = NEW_N(p->arena, uint16_t, pl->n_slotless + 1);
	p->n_homes = 1;
	for (uint32_t i = 0; i < pl->n_slotless; i++)
		if (!cl_is_carrier(pl, pl->slotless[i]))
			p->homes[p->n_homes++] = (uint16_t)pl->slotless[i];
}

/* Sets p->nodes, and returns whether all of them are up. */
static bool
count_nodes(struct plan *p)
{
	const struct cl_object *o;
	bool up = true;

	for (size_t at = 0; (o = cl_each(p->catalog, CL_MEMBER, &at));) {
		const struct cl_slot_map alone = {.n = 1, .members = {o->id}};

		if (o->u.member.dead ||
		    !cl_placement_may_use(p->catalog, &p->placement, o->id))
			continue;
		p->nodes++;
		up &= cl_group_is_up(&alone, p->in->down);
	}
	return up;
}

/* Whether the home groups have no shards left, and have not been in use for a
 * while. As carriers they keep to the nodes of group 0. */
static bool
homes_are_idle(const struct plan *p)
{
	const struct cl_placement *pl = &p->placement;
	const bool *used = groups_in_use(p);

	for (uint32_t i = 0; i < pl->n_slotless; i++)
		if (used[pl->slotless[i]])
			return false;
	return p->in->merge_after_us &&
	       pl->n_slotless + 1 - p->n_homes <= CL_CARRIERS_MAX &&
	       cl_stamp_us(cl_find(p->catalog, CL_PLACEMENT, pl->id)->stamp) +
		       p->in->merge_after_us <=
		   cl_stamp_us(p->in->now);
}

/* Beyond one group for each node, all nodes are to have the same number. A dead
 * node counts, since its replacement will need the groups. */
static uint32_t
homes_to_keep(const struct plan *p, uint32_t wanted)
{
	uint32_t nodes = cl_placement_nodes(p->catalog, &p->placement);
	uint32_t keep = p->n_homes;

	if (keep > nodes && nodes == p->nodes && !p->partial)
		keep -= keep % nodes;
	if (keep > 1 && homes_are_idle(p))
		keep = 1;
	return keep > wanted ? keep : wanted;
}

enum homes { HOMES_STAY, HOMES_CHANGED, HOMES_MISSING };

static enum homes
plan_homes(struct plan *p, bool all_up)
{
	struct demand x = demand_of(p);
	bool may_change =
	    all_up && cl_transfer_may_begin(p->catalog, &p->placement);
	uint32_t n = homes_to_keep(p, homes_wanted(p, &x));
	bool changed = false;

	/* Another placement adopts a table only from group 0. Tables that are
	 * too large for one group keep their own placement instead. */
	if (cl_adoption_target(p->catalog, &p->placement) && !p->partial &&
	    (p->placement.superseded || !p->in->group_bytes ||
		p->bytes <= p->in->group_bytes)) {
		p->n_homes = 1;
		return HOMES_STAY;
	}
	p->waits |= n != p->n_homes && !may_change;
	if (n > p->n_homes && !may_change)
		return HOMES_MISSING;
	if (n != p->n_homes && may_change)
		changed = n > p->n_homes ? add_homes(p, n - p->n_homes)
					 : retire_homes(p, n);
	list_homes(p);
	if (p->n_homes > n)
		p->n_homes = n;
	return changed ? HOMES_CHANGED : HOMES_STAY;
}

/* ---- the plan ---- */

/* The shards of skaidb.split() may be too small to count in the balance of
 * bytes. So they are dealt again when the groups change, and when an adoption
 * or a restore has put them all in group 0. */
static bool
needs_dealing(
    const struct plan *p, const struct plan_table *t, enum homes homes)
{
	uint64_t bytes = t->family ? t->family->bands.bytes : t->bytes;
	bool gathered = true;

	for (uint32_t i = 0; i < t->n; i++)
		gathered &= !t->shards[i].is.target;
	return t->n_kept > 1 && (gathered || (homes == HOMES_CHANGED &&
						 bytes <= p->in->shard_bytes));
}

static void
plan_shards(struct plan *p, enum homes homes)
{
	struct plan_table *end = p->tables + p->n_tables;

	for (struct plan_table *t = p->tables; t < end; t++) {
		if (t->frozen || (t->parts && homes == HOMES_MISSING))
			continue;
		if (t->parts)
			cl_plan_request(p, t);
		else
			cl_plan_bounds(p, t);
		if (needs_dealing(p, t, homes))
			cl_plan_deal(p, t);
	}
	for (struct plan_family *f = p->families; f; f = f->next)
		cl_plan_split_bands(p, f);
	cl_plan_families(p);
	for (struct plan_family *f = p->families; f; f = f->next)
		if (!f->bands.frozen && !f->bands.dealt)
			cl_plan_merge(p, &f->bands);
	cl_plan_targets(p);
	for (struct plan_family *f = p->families; f; f = f->next)
		cl_plan_align(p, f);
	for (struct plan_table *t = p->tables; t < end; t++)
		if (t->is_cut && homes != HOMES_MISSING)
			cl_plan_finish_request(p, t);
}

struct cl_balance {
	struct plan plan;
	bool homes_changed;
	const struct plan_table **changed; /* the tables with new lists */
	uint32_t n_changed, cap_changed;
};

const struct cl_balance *
cl_balance_decide(struct arena *a, const struct cl_balancing *b,
    const struct cl_catalog *c, uint32_t placement)
{
	struct cl_balance *x = NEW(a, struct cl_balance);
	struct plan *p = &x->plan;
	enum homes homes;
	bool all_up;

	*p = (struct plan){.arena = a,
	    .in = b,
	    .catalog = c,
	    .placement = *cl_catalog_placement(c, placement)};
	all_up = count_nodes(p);
	read_tables(p);
	if (!p->n_tables || !p->nodes) {
		p->waits = false;
		return x;
	}
	if (cl_transfer_in_progress(&p->placement) || p->placement.paused) {
		p->waits = true;
		return x;
	}
	list_homes(p);
	cl_plan_families(p);
	homes = plan_homes(p, all_up);
	x->homes_changed = homes == HOMES_CHANGED;
	plan_shards(p, homes);
	for (struct plan_table *t = p->tables; t < p->tables + p->n_tables; t++)
		if (!t->frozen && has_changed(p, t)) {
			x->changed = arena_more(a, x->changed, x->n_changed,
			    &x->cap_changed, sizeof(struct plan_table *));
			x->changed[x->n_changed++] = t;
		}
	return x;
}

/* Whether the groups, their nodes or the bounds of any shard have changed. */
static bool
is_outdated(const struct plan *p, const struct cl_catalog *now)
{
	static const enum cl_kind kinds[] = {
	    CL_CLUSTER, CL_MEMBER, CL_PLACEMENT, CL_SHARDS};
	uint64_t since = cl_catalog_version(p->catalog);

	if (since == cl_catalog_version(now))
		return false;
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (cl_catalog_next_change(now, kinds[i], since, &(size_t){0}))
			return true;
	return since < cl_catalog_floor(now);
}

enum cl_balance_result
cl_balance_write(struct arena *a, const struct cl_balance *x, struct cl_ddl *d)
{
	const struct plan *p = &x->plan;
	const struct cl_catalog *now = cl_ddl_outcome(d);
	bool changed = x->homes_changed, waits = p->waits;

	if (!changed && !x->n_changed)
		return waits ? CL_BALANCE_WAITS : CL_BALANCED;
	if (is_outdated(p, now))
		return CL_BALANCE_WAITS;
	if (x->homes_changed) {
		struct cl_object o =
		    *cl_ddl_find(d, CL_PLACEMENT, p->placement.id);

		o.u.placement = p->placement;
		cl_carriers_put(a, d, &o);
	}
	for (uint32_t i = 0; i < x->n_changed; i++) {
		const struct plan_table *t = x->changed[i];

		/* Snapshots share the definitions that have not changed. */
		if (cl_catalog_table(now, t->def->id) != t->def ||
		    cl_ddl_bytes(d) > CL_LISTS_BYTES) {
			waits = true;
			continue;
		}
		write_table(a, t, d);
		changed = true;
	}
	return changed ? CL_BALANCE_CHANGED
	       : waits ? CL_BALANCE_WAITS
		       : CL_BALANCED;
}
