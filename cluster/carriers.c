#include "cluster/carriers.h"

#include "base/map.h"
#include "cluster/adoption.h"
#include "cluster/transfer.h"

bool
cl_group_is_up(const struct cl_slot_map *g, struct cl_down down)
{
	for (uint32_t i = 0; i < down.n; i++)
		if (cl_slot_has(g, down.members[i]))
			return false;
	return true;
}

uint32_t
cl_slotless_room(const struct cl_placement *p)
{
	uint32_t room = p->n_slotless < CL_SLOTLESS_MAX
			    ? CL_SLOTLESS_MAX - p->n_slotless
			    : 0;

	return room < CL_SLOTS_MAX - p->n_slots ? room
						: CL_SLOTS_MAX - p->n_slots;
}

struct cl_slot_map *
cl_slotless_add(struct arena *a, struct cl_placement *p, uint32_t n)
{
	struct cl_slot_map *slots =
	    NEW_N(a, struct cl_slot_map, p->n_slots + n);
	uint32_t *slotless = NEW_N(a, uint32_t, p->n_slotless + n + 1);

	ASSERT(p->ranged && n <= cl_slotless_room(p));
	memcpy(slots, p->slots, p->n_slots * sizeof *slots);
	for (uint32_t i = 0; i < p->n_slotless; i++)
		slotless[i] = p->slotless[i];
	while (n--) {
		slotless[p->n_slotless++] = p->n_slots;
		slots[p->n_slots++].epoch = 1;
	}
	p->slotless = slotless;
	p->slots = slots;
	return slots;
}

bool
cl_only_carriers_move(const struct cl_placement *p)
{
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (p->slots[i].to && !p->slots[i].follows)
			return false;
	return !p->splits_to && !p->former && cl_placement_moves(p);
}

bool
cl_only_balancing_moves(const struct cl_placement *p)
{
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (p->slots[i].to != p->slots[i].from && !p->slots[i].follows)
			return false;
	return !p->splits_to && !p->former && cl_placement_moves(p);
}

bool
cl_shards_travel(const struct cl_shards *m)
{
	for (uint32_t i = 0; i < m->n; i++)
		if (m->list[i].group != m->list[i].target)
			return true;
	return false;
}

void
cl_carriers_put(struct arena *a, struct cl_ddl *d, struct cl_object *placement)
{
	/* As in cl_ddl_follow: the nodes stay, and no table begins to leave. */
	cl_ddl_require(d, CL_COUNTER, 0);
	cl_ddl_require(d, CL_CLUSTER, 0);
	(void)cl_placement_follow(
	    a, cl_ddl_outcome(d), &placement->u.placement);
	cl_ddl_replace(d, placement);
}

/* The shards that go from one group to another. */
struct route {
	uint16_t from, to;
	uint16_t
	    next; /* a transfer can take them there; `from` if there is none */
};

struct step {
	struct arena *arena;
	struct cl_ddl *ddl;
	const struct cl_catalog *catalog;
	struct cl_down down;
	struct cl_object object;
	struct cl_placement *placement; /* of `object` */
	struct cl_slot_map *slots;      /* of `placement` */
	const struct cl_object **lists; /* with shards on a route */
	uint32_t n_lists;
	struct map *routes;
	bool
	    *taken; /* by group: it has shards, or this step has a use for it */
};

static struct route *
route_of(const struct step *x, const struct cl_shard *s)
{
	const uint16_t key[] = {s->group, s->target};

	return s->group == s->target ? NULL : map_get(x->routes, MAP_KEY(&key));
}

static struct route *
next_route(const struct step *x, size_t *at)
{
	void *route;

	return map_next(x->routes, at, NULL, &route) ? route : NULL;
}

/* Returns false if the shard stays, or has to wait for a node. */
static bool
add_route(struct step *x, const struct cl_shard *s)
{
	const uint16_t key[] = {s->group, s->target};
	struct route r = {s->group, s->target, s->group};

	if (route_of(x, s))
		return true;
	if (r.from == r.to || r.from >= x->placement->n_slots ||
	    !cl_is_home(x->placement, r.to) ||
	    !cl_group_is_up(&x->slots[r.from], x->down) ||
	    !cl_group_is_up(&x->slots[r.to], x->down))
		return false;
	if (cl_same_nodes(&x->slots[r.from], &x->slots[r.to]))
		r.next = r.to;
	map_put(x->routes, MAP_KEY(&key), arena_dup(x->arena, &r, sizeof r));
	return true;
}

static void
find_routes(struct step *x)
{
	const struct cl_object *o;
	uint32_t cap = 0;

	for (size_t at = 0; (o = cl_each(x->catalog, CL_SHARDS, &at));) {
		const struct cl_table *t = cl_catalog_table(x->catalog, o->id);
		bool allowed, any = false;

		if (!t || t->placement != x->placement->id)
			continue;
		allowed = cl_transfer_allows_table(x->catalog, o->id);
		for (uint32_t i = 0; i < o->u.shards.n; i++) {
			x->taken[o->u.shards.list[i].group] = true;
			any |= allowed && add_route(x, &o->u.shards.list[i]);
		}
		if (!any)
			continue;
		x->lists = arena_more(x->arena, x->lists, x->n_lists, &cap,
		    sizeof(const struct cl_object *));
		x->lists[x->n_lists++] = o;
	}
}

static bool
needs_carrier(const struct step *x, const struct route *r)
{
	return r->next == r->from && !cl_is_carrier(x->placement, r->from);
}

/* Takes an empty carrier on the nodes of `beside`, or anywhere if that is NULL.
 * Returns 0 if there is none. */
static uint16_t
take_carrier(struct step *x, const struct cl_slot_map *beside)
{
	for (uint32_t i = 0; i < x->placement->n_slotless; i++) {
		uint32_t g = x->placement->slotless[i];

		if (!x->taken[g] && x->slots[g].follows &&
		    (beside ? cl_same_nodes(&x->slots[g], beside)
			    : cl_group_is_up(&x->slots[g], x->down))) {
			x->taken[g] = true;
			return (uint16_t)g;
		}
	}
	return 0;
}

/* ---- transfers ---- */

bool
cl_last_transfer_failed(const struct cl_placement *p)
{
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (p->slots[i].sent == p->adoptions.begun)
			return false;
	return p->adoptions.done != p->adoptions.begun;
}

/* Varies a choice from one transfer to the next, so that a source or a table
 * whose transfers are cancelled does not hold up the others. */
static uint32_t
turn(const struct step *x, uint32_t n, unsigned shift)
{
	return (x->placement->adoptions.begun * 2654435761u >> shift) % n;
}

static bool
mark_shards(struct step *x, struct cl_object o, uint16_t source)
{
	struct cl_shard *list =
	    arena_dup(x->arena, o.u.shards.list, o.u.shards.n * sizeof *list);
	bool any = false;

	for (struct cl_shard *s = list; s < list + o.u.shards.n; s++) {
		const struct route *r =
		    s->group == source ? route_of(x, s) : NULL;

		s->goes_to = r ? r->next : s->group;
		any |= s->goes_to != s->group;
	}
	o.u.shards.list = list;
	if (any)
		cl_ddl_replace(x->ddl, &o);
	return any;
}

static bool
transfer(struct step *x)
{
	uint16_t *sources = NEW_N(x->arena, uint16_t, map_count(x->routes)),
		 source;
	bool one_table = cl_last_transfer_failed(x->placement);
	uint32_t n = 0, first = turn(x, x->n_lists, 11);
	struct route *r;

	for (size_t at = 0; (r = next_route(x, &at));) {
		uint16_t carrier = needs_carrier(x, r)
				       ? take_carrier(x, &x->slots[r->from])
				       : 0;

		if (carrier)
			r->next = carrier;
		if (r->next != r->from)
			sources[n++] = r->from;
	}
	if (!n)
		return false;
	source = sources[turn(x, n, 19)];
	for (uint32_t i = 0;
	     i < x->n_lists && cl_ddl_bytes(x->ddl) <= CL_LISTS_BYTES; i++)
		if (mark_shards(
			x, *x->lists[(first + i) % x->n_lists], source) &&
		    one_table)
			break;
	cl_transfer_begin(x->ddl, x->placement->id, source);
	return true;
}

/* ---- moves ---- */

/* Gives new carriers to the routes for which the empty ones do not suffice.
 * There are fewer carriers than home groups. */
static bool
create_carriers(struct step *x)
{
	struct cl_placement *p = x->placement;
	uint32_t carriers = 0, empty = 0, before = p->n_slots;
	const struct route *r;

	for (uint32_t g = 0; g < p->n_slots; g++) {
		carriers += cl_is_carrier(p, g);
		empty += cl_is_carrier(p, g) && !x->taken[g];
	}
	for (size_t at = 0; (r = next_route(x, &at)) && cl_slotless_room(p) &&
			    carriers < CL_CARRIERS_MAX &&
			    (!carriers || carriers * 2 < p->n_slotless);) {
		struct cl_slot_map *g;

		if (!needs_carrier(x, r))
			continue;
		if (empty) {
			empty--;
			continue;
		}
		x->slots = cl_slotless_add(x->arena, p, 1);
		g = &x->slots[p->n_slots - 1];
		g->n = (uint8_t)cl_slot_to(&x->slots[r->from], g->members);
		g->follows = 1u + r->from;
		carriers++;
	}
	return p->n_slots > before;
}

/* Sends loaded carriers to their targets, and empty ones to waiting shards. */
static bool
dispatch(struct step *x)
{
	const struct route *r;
	bool any = false;

	for (size_t at = 0; (r = next_route(x, &at));) {
		uint16_t carrier =
		    needs_carrier(x, r) ? take_carrier(x, NULL) : r->from;

		if (!carrier)
			continue;
		x->slots[carrier].follows =
		    1u + (carrier == r->from ? r->to : r->from);
		any = true;
	}
	return any;
}

/* Turns a moving carrier back if a statement waits for the placement, or if the
 * carrier waits for a node. Its former replicas only have to catch up. */
static bool
recall(struct step *x, struct cl_slot_map *g)
{
	struct cl_slot_map origin = {.epoch = 1};

	origin.n = (uint8_t)cl_slot_from(g, origin.members);
	if (!g->follows || g->to == g->from ||
	    !cl_group_is_up(&origin, x->down) ||
	    (!x->placement->paused && cl_group_is_up(g, x->down)))
		return false;
	for (uint32_t i = 0; i < x->placement->n_slots; i++)
		if (!x->slots[i].to && cl_same_nodes(&x->slots[i], &origin) &&
		    cl_is_home(x->placement, i)) {
			bool changes = g->follows != i + 1;

			g->follows = i + 1;
			return changes;
		}
	return false;
}

bool
cl_carriers_step(
    struct arena *a, struct cl_ddl *d, uint32_t placement, struct cl_down down)
{
	struct step x = {.arena = a,
	    .ddl = d,
	    .catalog = cl_ddl_outcome(d),
	    .down = down,
	    .object = *cl_ddl_find(d, CL_PLACEMENT, placement),
	    .routes = map_new(a),
	    .taken = NEW_N(a, bool, CL_SLOTS_MAX)};
	struct cl_placement *p = x.placement = &x.object.u.placement;
	bool changed = false;

	if (!p->ranged || !p->n_slots || cl_transfer_in_progress(p))
		return false;
	x.slots = cl_slotless_add(a, p, 0);
	for (uint32_t i = 0; i < p->n_slotless; i++)
		changed |= recall(&x, &x.slots[p->slotless[i]]);
	if (!p->paused && cl_transfer_may_begin(x.catalog, p))
		find_routes(&x);
	if (x.n_lists && transfer(&x))
		return true;
	if (!changed && !create_carriers(&x) && !dispatch(&x))
		return false;
	cl_carriers_put(a, d, &x.object);
	return true;
}
