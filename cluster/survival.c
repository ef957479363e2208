#include "cluster/survival.h"

#include "base/map.h"
#include "cluster/catalog_link.h"
#include "cluster/entry_table.h"
#include "cluster/needs.h"
#include "cluster/oid.h"
#include "cluster/shards.h"
#include "cluster/zones.h"

struct cl_survival {
	struct arena *arena;
	const struct cl_survey *survey;
	const struct cl_catalog *catalog;
	struct map *placements, *partitioned; /* struct cl_tolerance, by id */
	struct map *groups; /* an array of enum cl_survives, by placement */
};

const char *
cl_survives_name(enum cl_survives level)
{
	return level == CL_SURVIVES_ZONE   ? "zone"
	       : level == CL_SURVIVES_NODE ? "node"
					   : "nothing";
}

struct cl_survival *
cl_survival_new(struct arena *a, const struct cl_survey *s)
{
	struct cl_survival *v = NEW(a, struct cl_survival);

	*v = (struct cl_survival){
	    a, s, cl_survey_catalog(s), map_new(a), map_new(a), map_new(a)};
	return v;
}

static uint32_t
count_in(const struct str *zones, uint32_t n, struct str zone)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < n; i++)
		count += str_eq(zones[i], zone);
	return count;
}

static enum cl_survives
group_survives(const struct cl_catalog *c, const struct cl_voters *voters)
{
	uint32_t n = 0, quorum = voters->n / 2 + 1;
	struct str zones[CL_COPIES_MAX];

	/* A healthy voter has answered the survey, so the catalog lists it. */
	for (uint32_t i = 0; i < voters->n; i++)
		if (voters->healthy[i])
			zones[n++] = cl_find(c, CL_MEMBER, voters->ids[i])
					 ->u.member.zone;
	if (n <= quorum)
		return n < quorum ? CL_UNAVAILABLE : CL_SURVIVES_NOTHING;
	for (uint32_t i = 0; i < n; i++)
		if (n - count_in(zones, n, zones[i]) < quorum)
			return CL_SURVIVES_NODE;
	return CL_SURVIVES_ZONE;
}

/* A zone may be lost if the replicas fit on the nodes with only a minority in
 * each zone. */
static enum cl_survives
intended_by(const struct cl_catalog *c, const struct cl_placement *p)
{
	uint32_t replicas = p->kind == CL_PLACE_PINS ? p->n_pins
			    : p->kind == CL_PLACE_CLUSTER
				? cl_catalog_cluster(c)->replication
				: p->replication;
	struct str zones[CL_COPIES_MAX];
	uint32_t nodes = cl_placement_nodes(c, p), n = 0;
	const struct cl_object *o;

	if (replicas > CL_COPIES_MAX)
		replicas = CL_COPIES_MAX;
	if (replicas > nodes)
		replicas = nodes;
	if (replicas < 3)
		return CL_SURVIVES_NOTHING;
	for (size_t at = 0; n < replicas && (o = cl_each(c, CL_MEMBER, &at));)
		if (cl_placement_may_use(c, p, o->id) &&
		    count_in(zones, n, o->u.member.zone) < (replicas - 1) / 2)
			zones[n++] = o->u.member.zone;
	return n == replicas ? CL_SURVIVES_ZONE : CL_SURVIVES_NODE;
}

static void
limit(struct cl_tolerance *t, enum cl_survives level, const char *by)
{
	if (level >= t->actual)
		return;
	t->actual = level;
	t->limited_by = by;
}

const enum cl_survives *
cl_groups_survive(struct cl_survival *v, const struct cl_placement *p)
{
	enum cl_survives *levels = map_get(v->groups, MAP_KEY(&p->id));

	if (levels)
		return levels;
	levels = NEW_N(v->arena, enum cl_survives, p->n_slots + 1);
	for (uint32_t i = 0; i < p->n_slots; i++) {
		struct cl_voters voters = cl_survey_voters(v->survey, p, i);

		levels[i] = group_survives(v->catalog, &voters);
	}
	map_put(v->groups, MAP_KEY(&p->id), levels);
	return levels;
}

/* By the groups that own the rows of `rows`, or all slots if that is NULL. */
static void
limit_by_owners(struct cl_survival *v, struct cl_tolerance *t,
    const struct cl_placement *p, const struct cl_table *rows)
{
	struct cl_owners owners = cl_owners_of(v->catalog, p, rows);
	const enum cl_survives *levels = cl_groups_survive(v, p);

	for (uint32_t i = 0; i < owners.n; i++)
		limit(t, levels[cl_owner_at(owners, i)], "replicas");
}

struct cl_tolerance
cl_placement_tolerance(struct cl_survival *v, uint32_t id)
{
	struct cl_tolerance *t = map_get(v->placements, MAP_KEY(&id));
	const struct cl_placement *p;
	struct cl_placement wanted;

	if (t)
		return *t;
	p = cl_catalog_placement(v->catalog, id);
	if (!p) /* a witness does not mirror the table */
		return (struct cl_tolerance){
		    CL_SURVIVES_NOTHING, CL_SURVIVES_NOTHING, "replicas"};
	t = NEW(v->arena, struct cl_tolerance);
	t->actual = CL_SURVIVES_ZONE;
	/* A stranded table lacks replicas against its owner's intention. */
	wanted = *p;
	if (cl_placement_is_stranded(v->catalog, p))
		wanted.zones = STR_NONE;
	t->intended = intended_by(v->catalog, &wanted);
	limit_by_owners(v, t, p, NULL);
	map_put(v->placements, MAP_KEY(&id), t);
	return *t;
}

/* Local indexes and large values are in the groups of their rows. */
static struct cl_tolerance
stored_tolerance(struct cl_survival *v, const struct cl_table *t)
{
	struct cl_tolerance out = cl_placement_tolerance(v, t->placement);
	const struct cl_placement *p =
	    cl_catalog_placement(v->catalog, t->placement);
	const struct cl_table *x;

	if (p && t->ordered) {
		out.actual = CL_SURVIVES_ZONE;
		limit_by_owners(v, &out, p, t);
	}
	for (size_t at = 0; p && (x = cl_entries_each(v->catalog, t->id, &at));)
		limit_by_owners(v, &out, p, x);
	if (t->goes_to)
		out.intended = cl_placement_tolerance(v, t->goes_to).intended;
	return out;
}

/* Walks the partition tree with a list, since its depth has no small bound. */
static struct cl_tolerance
partitions_tolerance(struct cl_survival *v, const struct cl_table *root)
{
	struct cl_tolerance out = {CL_SURVIVES_ZONE, CL_SURVIVES_ZONE, NULL};
	const struct cl_table **todo = NULL, *part;
	uint32_t n = 0, cap = 0;
	bool has_leaves = false;

	for (const struct cl_table *t = root; t; t = n ? todo[--n] : NULL)
		for (size_t at = 0; (part = cl_partition_each(
					 v->catalog, cl_table_oid(t), &at));) {
			struct cl_tolerance leaf;

			if (part->partitioning.strategy) {
				todo = arena_more(v->arena, todo, n, &cap,
				    sizeof(const struct cl_table *));
				todo[n++] = part;
				continue;
			}
			has_leaves = true;
			leaf = stored_tolerance(v, part);
			limit(&out, leaf.actual, "partition");
			if (leaf.intended < out.intended)
				out.intended = leaf.intended;
		}
	return has_leaves ? out : stored_tolerance(v, root);
}

static struct cl_tolerance
rows_tolerance(struct cl_survival *v, const struct cl_table *t)
{
	struct cl_tolerance *out;

	if (!t->partitioning.strategy)
		return stored_tolerance(v, t);
	out = map_get(v->partitioned, MAP_KEY(&t->id));
	if (!out) {
		out = NEW(v->arena, struct cl_tolerance);
		*out = partitions_tolerance(v, t);
		map_put(v->partitioned, MAP_KEY(&t->id), out);
	}
	return *out;
}

static bool
uses_sequence(const struct cl_catalog *c, const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		size_t at = 0, from;
		uint32_t oid;

		while ((oid = cl_default_next_oid(
			    t->columns[i].default_sql, &at, &from))) {
			const struct cl_object *o = cl_relation_by_oid(c, oid);

			if (o && o->kind == CL_SEQUENCE)
				return true;
		}
	}
	return cl_linked_count(c, CL_LINK_SEQUENCES, t->id) > 0;
}

struct cl_tolerance
cl_table_tolerance(struct cl_survival *v, const struct cl_table *t)
{
	struct cl_tolerance out = rows_tolerance(v, t);
	const struct cl_foreign *key;

	limit(&out, cl_placement_tolerance(v, CL_PLACEMENT_CATALOG).actual,
	    "catalog");
	if (uses_sequence(v->catalog, t))
		limit(&out,
		    cl_placement_tolerance(v, CL_PLACEMENT_DEFAULT).actual,
		    "sequence");
	for (size_t at = 0; (key = cl_foreign_of(v->catalog, t->id, &at));) {
		const struct cl_table *parent =
		    cl_catalog_table(v->catalog, key->parent);

		if (parent)
			limit(&out, rows_tolerance(v, parent).actual,
			    "foreign key");
	}
	if (out.actual >= out.intended)
		out.limited_by = NULL;
	return out;
}
