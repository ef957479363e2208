/* Every node has a record of every tally. One node adds new counts to the
 * highest totals of all nodes, and the others merge its result. */
#include "gateway/stats/counter_store.h"

#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "gateway/worker/clock.h"

#define PAGE_MAX  512u
#define ANSWER_US 2000000u
#define ADD_US    10000000u /* a retry after this time may count twice */

struct node {
	uint32_t member;
	bool failed; /* it is not asked again in this run */
	bool lacks_origin;
	struct gw_call call;
	const struct cl_counters *has;
};

struct run {
	struct gw_worker *worker;
	struct arena *arena, *page;
	struct cond wake;
	struct node *nodes; /* by id, so that all workers add at the same one */
	uint32_t n_nodes;
	struct cl_tally origin;
	/* The current page. Its first item is CL_TALLY_ORIGIN. */
	struct cl_counters_put put;
	struct cl_tally *totals, **given;
};

struct cl_tally *
gw_tally_at(struct arena *a, struct map *tallies, uint32_t id)
{
	struct cl_tally *t = map_get(tallies, MAP_KEY(&id));

	if (!t) {
		t = NEW(a, struct cl_tally);
		map_put(tallies, MAP_KEY(&id), t);
	}
	return t;
}

struct map *
gw_tallies_of(struct arena *a, const struct cl_catalog *c, uint32_t database)
{
	static const enum cl_kind kinds[] = {CL_DATABASE, CL_TABLE, CL_INDEX};
	struct map *all = map_new(a);
	const struct cl_object *o;

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0; (o = cl_each(c, kinds[i], &at));) {
			if (cl_id_is_temp(o->id) ||
			    (database && o->id != database &&
				cl_object_database(c, o) != database))
				continue;
			(void)gw_tally_at(a, all, cl_object_oid(o));
			if (o->kind == CL_TABLE)
				(void)gw_tally_at(
				    a, all, CL_TALLY_KEY | cl_object_oid(o));
		}
	return all;
}

uint64_t
gw_tally_time(struct gw_worker *w)
{
	return cl_stamp_us(
	    gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world)));
}

/* ---- requests ---- */

static void
ask(struct run *r, struct node *node)
{
	struct gw_worker *w = r->worker;
	struct gw_peer *peer =
	    node->failed || fiber_cancelled(fiber_self())
		? NULL
		: gw_peers_member(
		      w->peers, gw_catalog_now(w->catalog), node->member);

	node->call = (struct gw_call){.arena = r->page, .wake = &r->wake};
	node->failed = !peer || gw_peer_lost(peer, CL_MSG_COUNTERS_PUT);
	if (!node->failed)
		gw_call_begin(peer, &node->call, CL_MSG_COUNTERS_PUT, &r->put);
}

static void
await_reply(struct run *r, struct node *node, uint64_t deadline_us)
{
	struct gw_call *c = &node->call;

	if (node->failed)
		return;
	while (c->state != GW_CALL_DONE &&
	       cond_wait(&r->wake, deadline_us) == WAKE_EVENT)
		continue;
	node->has = c->reply;
	node->failed = c->state != GW_CALL_DONE || c->result != GW_OK ||
		       c->reply_kind != CL_MSG_COUNTERS ||
		       node->has->n_items != r->put.n_items;
	gw_call_abandon(c, NULL);
	for (uint32_t i = 0; !node->failed && i < r->put.n_items; i++) {
		struct cl_tally t = cl_tally_decode(node->has->items[i].totals);

		(void)cl_tally_merge(&r->totals[i], &t);
	}
}

static enum gw_tally_reach
await_all(struct run *r)
{
	uint64_t deadline_us = world_mono_us(r->worker->world) + ANSWER_US;
	uint32_t n = 0;

	for (uint32_t i = 0; i < r->n_nodes; i++) {
		await_reply(r, &r->nodes[i], deadline_us);
		n += !r->nodes[i].failed;
	}
	if (!n)
		return GW_REACHED_NONE;
	return 2 * n > r->n_nodes ? GW_REACHED_MAJORITY : GW_REACHED_MINORITY;
}

/* ---- one page ---- */

static void
take_page(struct run *r, const struct map *tallies, size_t *at)
{
	size_t most =
	    map_count(tallies) < PAGE_MAX ? map_count(tallies) + 1 : PAGE_MAX;
	struct str key;
	void *value;

	arena_reset(r->page);
	r->put = (struct cl_counters_put){
	    NEW_N(r->page, struct cl_counter_set, most), 1};
	r->totals = NEW_N(r->page, struct cl_tally, most);
	r->given = NEW_N(r->page, struct cl_tally *, most);
	while (r->put.n_items < most && map_next(tallies, at, &key, &value)) {
		memcpy(&r->put.items[r->put.n_items].id, key.p, key.len);
		r->given[r->put.n_items++] = value;
	}
}

static enum gw_tally_reach
read_page(struct run *r)
{
	enum gw_tally_reach reach;

	for (uint32_t i = 0; i < r->n_nodes; i++)
		ask(r, &r->nodes[i]);
	reach = await_all(r);
	(void)cl_tally_merge(&r->origin, r->totals);
	if (!r->origin.since && reach == GW_REACHED_MAJORITY)
		r->origin.since = gw_tally_time(r->worker);
	for (struct node *x = r->nodes; x < r->nodes + r->n_nodes; x++)
		x->lacks_origin =
		    !x->failed && cl_tally_decode(x->has->items->totals).since <
				      r->origin.since;
	return reach;
}

static bool
add_page(struct run *r)
{
	for (uint32_t i = 1; i < r->put.n_items; i++) {
		if (!mutate("counters_added_to_stale"))
			r->put.items[i].totals =
			    cl_tally_encode(r->page, &r->totals[i]);
		r->put.items[i].added = cl_tally_encode(r->page, r->given[i]);
	}
	for (struct node *x = r->nodes; x < r->nodes + r->n_nodes; x++) {
		ask(r, x);
		await_reply(r, x, world_mono_us(r->worker->world) + ADD_US);
		if (!x->failed)
			return true;
	}
	return false;
}

static bool
is_behind(const struct run *r, const struct node *node)
{
	for (uint32_t i = 1; !node->failed && i < r->put.n_items; i++)
		if (r->put.items[i].totals.len &&
		    !str_eq(node->has->items[i].totals, r->put.items[i].totals))
			return true;
	return false;
}

/* Only complete_nodes passes on the origin, which it gives in its map. */
static enum gw_tally_reach
spread_page(struct run *r)
{
	for (uint32_t i = 1; i < r->put.n_items; i++) {
		struct cl_counter_set *item = &r->put.items[i];

		item->added = STR_NONE;
		if (item->id != CL_TALLY_ORIGIN || r->given[i] == &r->origin)
			item->totals = cl_tally_encode(r->page, &r->totals[i]);
	}
	for (uint32_t i = 0; i < r->n_nodes; i++)
		if (is_behind(r, &r->nodes[i]) &&
		    !mutate("counters_not_spread"))
			ask(r, &r->nodes[i]);
	return await_all(r);
}

static enum gw_tally_reach
run_page(struct run *r, enum gw_tally_action action, struct map *tallies)
{
	enum gw_tally_reach read = read_page(r), written;

	if (!read || (action == GW_TALLY_ADD &&
			 (read != GW_REACHED_MAJORITY || !add_page(r))))
		return GW_REACHED_NONE;
	for (uint32_t i = 1; i < r->put.n_items; i++) {
		struct cl_tally *t = &r->totals[i];

		if (action == GW_TALLY_ADD) {
			(void)map_del(tallies, MAP_KEY(&r->put.items[i].id));
		} else if (action == GW_TALLY_RESET) {
			uint64_t now = gw_tally_time(r->worker);

			*t = (struct cl_tally){
			    .since = now > t->since ? now : t->since + 1};
		} else {
			(void)cl_tally_merge(
			    t, r->put.items[i].id == CL_TALLY_ORIGIN
				   ? &r->origin
				   : r->given[i]);
			*r->given[i] = *t;
		}
	}
	written = spread_page(r);
	return written ? written : GW_REACHED_MINORITY;
}

/* ---- all pages ---- */

static enum gw_tally_reach
run_pages(struct run *r, enum gw_tally_action action, struct map *tallies)
{
	enum gw_tally_reach reach = GW_REACHED_MAJORITY;

	/* A node that has failed stays out, so the reach can only fall. */
	for (size_t at = 0; reach;) {
		take_page(r, tallies, &at);
		if (r->put.n_items == 1)
			break;
		reach = run_page(r, action, tallies);
	}
	return reach;
}

/* Copies all records to new nodes, and the origin last. Otherwise the counts of
 * a rarely used index would be lost once every node has been replaced. */
static void
complete_nodes(struct run *r)
{
	struct map *all =
	    gw_tallies_of(r->arena, gw_catalog_now(r->worker->catalog), 0);
	uint32_t id = CL_TALLY_ORIGIN;

	(void)gw_tally_at(r->arena, all, CL_TALLY_WRITES);
	if (run_pages(r, GW_TALLY_READ, all) != GW_REACHED_MAJORITY)
		return;
	all = map_new(r->arena);
	map_put(all, MAP_KEY(&id), &r->origin);
	(void)run_pages(r, GW_TALLY_READ, all);
}

enum gw_tally_reach
gw_tallies_run(
    struct gw_worker *w, enum gw_tally_action action, struct map *tallies)
{
	const struct cl_catalog *c = gw_catalog_now(w->catalog);
	struct run r = {w, .arena = arena_new(w->world->arena, "counters")};
	enum gw_tally_reach reach;
	const struct cl_object *o;
	bool incomplete = false;

	r.page = arena_new(r.arena, "page");
	r.nodes = NEW_N(r.arena, struct node, cl_kind_count(c, CL_MEMBER) + 1);
	cond_init(&r.wake, w->world);
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		if (o->u.member.witness == cl_catalog_is_mirror(c))
			r.nodes[r.n_nodes++].member = o->id;
	reach = run_pages(&r, action, tallies);
	for (uint32_t i = 0; i < r.n_nodes; i++)
		incomplete |= r.nodes[i].lacks_origin && !r.nodes[i].failed;
	if (incomplete && reach == GW_REACHED_MAJORITY &&
	    !mutate("counters_not_copied"))
		complete_nodes(&r);
	arena_free(r.arena);
	return reach;
}
