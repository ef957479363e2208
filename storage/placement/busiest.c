#include "storage/placement/busiest.h"

#include "base/metrics.h"
#include "cluster/shard_survey.h"
#include "storage/serving/key_samples.h"

struct ranking {
	struct metric_ranked *items;
	uint32_t n;
};

/* Returns false for a dropped table, and for one that SQL does not see. */
static bool
set_names(struct metric_ranked *r, const struct cl_catalog *c,
    const struct cl_table *t)
{
	const struct cl_table *owner =
	    t && t->index ? cl_catalog_table(c, t->index->table) : t;
	const struct cl_object *db =
	    owner ? cl_find(c, CL_DATABASE, owner->database) : NULL;
	const struct cl_object *schema =
	    owner ? cl_find(c, CL_SCHEMA, owner->schema) : NULL;

	if (!db || !schema)
		return false;
	*r = (struct metric_ranked){.database = db->u.database.name,
	    .schema = schema->u.schema.name,
	    .name = owner->name};
	return true;
}

/* The position of a key's shard in key order. It is `from` or higher. */
static uint32_t
shard_of(struct arena *a, struct cl_owners o, const uint32_t *order,
    struct str key, uint32_t from)
{
	if (o.shards)
		return cl_shard_at(o.shards, key);
	while (from + 1 < o.n &&
	       str_cmp(key, cl_surveyed_keys(a, o, order[from]).end) >= 0)
		from++;
	return from;
}

/* Adds the `n` samples of one table, which are in key order. */
static void
add_table(struct arena *a, const struct cl_catalog *c,
    const struct st_key_sample *s, uint32_t n, struct ranking *tables,
    struct ranking *shards)
{
	const struct cl_table *t = cl_catalog_table(c, s->table);
	struct metric_ranked *table = &tables->items[tables->n], *shard = NULL;
	const uint32_t *order;
	struct cl_owners o;
	uint32_t at = 0;

	if (!set_names(table, c, t))
		return;
	o = cl_owners_of(c, cl_catalog_placement(c, t->placement), t);
	if (!o.n)
		return;
	order = o.shards ? NULL : cl_surveyed_order(a, o);
	tables->n++;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t before = at;

		at = shard_of(a, o, order, s[i].key, at);
		if (!shard || at != before) {
			shard = &shards->items[shards->n++];
			*shard = *table;
			shard->index = t->index ? t->index->name : STR_NONE;
			shard->shard = str_c(arena_printf(a, "%u", at));
			shard->value = 0;
		}
		shard->value += s[i].load / 60;
		table->value += s[i].load / 60;
	}
}

void
st_busiest_measure(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "busiest");
	struct st_key_sample *s;
	uint32_t count = st_key_samples(n, a, &s), end = 0;
	struct ranking tables = {NEW_N(a, struct metric_ranked, count + 1), 0};
	struct ranking shards = {NEW_N(a, struct metric_ranked, count + 1), 0};

	for (uint32_t first = 0; first < count; first = end) {
		while (end < count && s[end].table == s[first].table)
			end++;
		add_table(a, n->catalog.snap, s + first, end - first, &tables,
		    &shards);
	}
	metric_set_ranking(M_NODE_BUSIEST_TABLES, tables.items, tables.n);
	metric_set_ranking(M_NODE_BUSIEST_SHARDS, shards.items, shards.n);
	arena_free(a);
}
