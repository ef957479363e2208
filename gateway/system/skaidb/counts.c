#include "gateway/system/skaidb/counts.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/order.h"
#include "cluster/publication.h"
#include "expr/outcome_row.h"
#include "gateway/system/skaidb/facts.h"

/* A node that does not answer holds SHOW TABLES no longer than this. */
#define WAIT_US (2u * 1000000u)

struct sums {
	struct arena *arena;
	struct gw_table_count *items;
	uint32_t n, cap;
	struct map *places; /* from a table's id to its index in `items` */
};

static void
add(struct sums *s, const struct cl_table_count *c)
{
	uint32_t *at = map_get(s->places, MAP_KEY(&c->table));

	if (at) {
		s->items[*at].rows += c->rows;
		s->items[*at].bytes += c->bytes;
		return;
	}
	map_put(s->places, MAP_KEY(&c->table),
	    arena_dup(s->arena, &s->n, sizeof s->n));
	s->items =
	    arena_more(s->arena, s->items, s->n, &s->cap, sizeof *s->items);
	s->items[s->n++] = (struct gw_table_count){c->table, c->rows, c->bytes};
}

uint64_t
gw_counts_once(struct cl_owners owners, const uint32_t *heard, uint32_t n_heard,
    uint64_t sum)
{
	const struct cl_placement *p = owners.placement;
	uint64_t copies = 0, slots = 0;

	for (uint32_t at = 0; at < owners.n; at++) {
		uint16_t s = cl_owner_at(owners, at);
		uint64_t before = copies;

		for (unsigned i = 0; i < p->slots[s].n; i++)
			copies +=
			    cl_ids_have(
				heard, n_heard, p->slots[s].members[i]) &&
			    cl_placement_counts(p, s, p->slots[s].members[i]);
		slots += copies > before;
	}
	if (copies == slots)
		return sum;
	/* Nearly always one division: copies are as many in every slot. */
	return copies % slots == 0
		   ? sum / (copies / slots)
		   : (uint64_t)((double)sum * (double)slots / (double)copies);
}

/* Members counted every copy that they hold. */
static void
count_once(struct gw_stmt *s, struct sums *sums, const uint32_t *heard,
    uint32_t n_heard)
{
	for (uint32_t i = 0; i < sums->n; i++) {
		struct gw_table_count *c = &sums->items[i];
		const struct cl_table *t =
		    c->table == CL_TABLE_OUTCOMES
			? &ex_outcomes
			: cl_catalog_table(s->catalog, c->table);
		const struct cl_placement *p =
		    t ? cl_catalog_placement(s->catalog, t->placement) : NULL;

		if (!p)
			continue;
		c->rows = gw_counts_once(
		    cl_owners_of(s->catalog, p, t), heard, n_heard, c->rows);
		c->bytes = gw_counts_once(
		    cl_owners_of(s->catalog, p, t), heard, n_heard, c->bytes);
	}
}

/* Appends the member's further pages to its first one. Returns false if it
 * does not deliver them. */
static bool
fetch_rest(struct gw_stmt *s, struct arena *a, uint32_t member,
    uint64_t deadline_us, struct cl_counts *all)
{
	struct gw_peer *peer =
	    gw_peers_member(s->worker->peers, s->catalog, member);
	struct cl_counts page = *all;
	struct cl_counts_get get = {0};
	uint32_t cap = all->n_tables;
	struct gw_call_opts call = {
	    CL_MSG_COUNTS_GET, &get, CL_MSG_COUNTS, deadline_us, a};

	while (page.n_tables == CL_OBJECTS_MAX &&
	       gw_has_level(s, CL_FEATURE_COUNTERS)) {
		const char *why;
		void *reply;

		get.after = page.tables[page.n_tables - 1].table;
		if (!peer || gw_call(peer, &call, &reply, &why) != GW_OK)
			return false;
		page = *(struct cl_counts *)reply;
		if (all->n_tables + page.n_tables > cap) {
			struct cl_table_count *more =
			    NEW_N(a, struct cl_table_count, cap *= 2);

			all->tables = memcpy(
			    more, all->tables, all->n_tables * sizeof *more);
		}
		for (uint32_t i = 0; i < page.n_tables; i++)
			all->tables[all->n_tables++] = page.tables[i];
	}
	return true;
}

struct gw_table_count
gw_counts_find(const struct gw_table_count *counts, uint32_t n, uint32_t table)
{
	const struct gw_table_count none = {.table = table};
	const struct gw_table_count *found =
	    n ? bsearch(&none, counts, n, sizeof none, order_u32) : NULL;

	return found ? *found : none;
}

static struct err *
ask(struct gw_stmt *s, struct arena *a, uint32_t table, uint64_t deadline_us,
    struct gw_table_count **counts, uint32_t *n, uint32_t *missing)
{
	const struct cl_counts_get get = {.table = table};
	struct gw_question q = {
	    CL_MSG_COUNTS_GET, CL_MSG_COUNTS, &get, deadline_us};
	struct sums sums = {.arena = a, .places = map_new(a)};
	uint32_t *heard, n_heard = 0, members;
	struct gw_asked *asked = gw_facts_ask(s->worker, a, &q, &members);

	TRY(gw_stmt_check(s, a));
	heard = NEW_N(a, uint32_t, members + 1);
	*missing = 0;
	for (uint32_t i = 0; i < members; i++) {
		const struct cl_object *o =
		    cl_find(s->catalog, CL_MEMBER, asked[i].member);
		struct cl_counts *reply = asked[i].call.reply;

		/* No slot lists a witness, but for its own gateways. */
		if (!o || (o->u.member.witness && members > 1))
			continue;
		if (!gw_facts_answered(&asked[i], &q) ||
		    !fetch_rest(s, a, o->id,
			world_mono_us(s->worker->world) + WAIT_US, reply)) {
			++*missing;
			continue;
		}
		heard[n_heard++] = o->id;
		for (uint32_t k = 0; k < reply->n_tables; k++)
			add(&sums, &reply->tables[k]);
	}
	count_once(s, &sums, heard, n_heard);
	if (sums.n)
		qsort(sums.items, sums.n, sizeof *sums.items, order_u32);
	*counts = sums.items;
	*n = sums.n;
	return NULL;
}

struct err *
gw_counts_for(struct gw_stmt *s, struct arena *a, uint32_t table,
    struct gw_table_count **counts, uint32_t *n, uint32_t *missing)
{
	return ask(s, a, table, gw_stmt_within(s, WAIT_US), counts, n, missing);
}

struct err *
gw_counts_by(struct gw_stmt *s, struct arena *a, uint64_t deadline_us,
    struct gw_table_count **counts, uint32_t *n, uint32_t *missing)
{
	return ask(s, a, 0, deadline_us, counts, n, missing);
}

struct err *
gw_counts(struct gw_stmt *s, struct arena *a, struct gw_table_count **counts,
    uint32_t *n, uint32_t *missing)
{
	return gw_counts_for(s, a, 0, counts, n, missing);
}
