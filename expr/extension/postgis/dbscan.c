/* The window function ST_ClusterDBSCAN. A row is a core row if at least
 * `minpoints` rows, itself included, lie within `eps`. Core rows within that
 * distance of each other form a cluster, and any other row joins the cluster of
 * the first core row near it. Clusters are numbered from 0 in row order.
 * ST_ClusterWithin and ST_ClusterIntersecting are the case in which each row is
 * a core row. */
#include "expr/agg/agg_int.h"
#include "expr/array/array.h"
#include "expr/extension/postgis/aggregates.h"
#include "expr/extension/postgis/outline.h"
#include "expr/extension/postgis/planar.h"

#define NONE UINT32_MAX

struct input {
	struct geo_gathered all;
	double eps; /* these two are those of the first row */
	int64_t minpoints;
	bool must_meet; /* an exact test replaces the distance */
};

struct row {
	struct geo_bvh leaf;
	bool has_box, is_point, is_core;
	struct geo_outline *outline; /* built at its first use */
	uint32_t parent;             /* in the union-find forest, or NONE */
	uint32_t number;             /* of the cluster whose root this is */
};

struct clustering {
	struct geo_bvh_search pairs;
	struct arena *arena;
	const struct input *in;
	struct row *rows;
	int64_t missing; /* neighbours that the current row still needs */
};

AGG_ADD(add)
{
	struct input *in = state;

	if (in->all.n == 0) {
		if (args[1].null || args[1].u.d < 0 || args[2].null ||
		    args[2].u.i < 0)
			return GEO_INVALID(c->ex.arena,
			    "eps and minpoints must not be negative or null");
		in->eps = args[1].u.d;
		in->minpoints = args[2].u.i;
	}
	if (!args[0].null && ex_geo_head(args[0]).kind >= GEO_COLLECTION)
		TRY(ex_geo_need_linear(c->ex.arena,
		    ex_geo_decode(c->ex.arena, args[0]), "ST_ClusterDBSCAN"));
	return ex_geo_gather(c, &in->all, args[0]);
}

static struct geo_outline *
outline_at(struct clustering *c, uint32_t i)
{
	if (!c->rows[i].outline)
		c->rows[i].outline = ex_geo_outline(
		    c->arena, ex_geo_decode(c->arena, c->in->all.values[i]));
	return c->rows[i].outline;
}

static const struct geo_prepared *
prepared_at(struct clustering *c, uint32_t i)
{
	struct geo_outline *o = outline_at(c, i);

	if (!o->located)
		o->located = ex_geo_prepare(c->arena, o->g);
	return o->located;
}

static bool
are_near(struct clustering *c, uint32_t i, uint32_t j)
{
	const struct geo_box *p = &c->rows[i].leaf.box,
			     *q = &c->rows[j].leaf.box;

	if (c->rows[i].is_point && c->rows[j].is_point)
		return ex_geo_gap((struct geo_point){p->xmin, p->ymin, 0, 0},
			   (struct geo_point){q->xmin, q->ymin, 0, 0}) <=
		       c->in->eps;
	if (c->in->must_meet)
		return ex_geo_intersects(prepared_at(c, i), prepared_at(c, j));
	return ex_geo_come_within(
	    outline_at(c, i), outline_at(c, j), c->in->eps);
}

static void
count_neighbour(struct geo_bvh_search *pairs, uint32_t i, uint32_t j)
{
	struct clustering *c = (struct clustering *)(void *)pairs;

	c->missing -= i != j && are_near(c, i, j);
	pairs->done = c->missing == 0;
}

static uint32_t
root_of(struct row *rows, uint32_t i)
{
	while (rows[i].parent != i)
		i = rows[i].parent = rows[rows[i].parent].parent;
	return i;
}

/* Row i is a core row. Only core rows are roots. */
static void
join_neighbour(struct geo_bvh_search *pairs, uint32_t i, uint32_t j)
{
	struct clustering *c = (struct clustering *)(void *)pairs;
	struct row *rows = c->rows;

	if (!rows[j].is_core) {
		if (rows[j].parent == NONE && are_near(c, i, j))
			rows[j].parent = i;
	} else if (j > i && root_of(rows, i) != root_of(rows, j) &&
		   are_near(c, i, j)) {
		rows[root_of(rows, j)].parent = root_of(rows, i);
	}
}

/* Returns NULL if no row has a box. */
static const struct geo_bvh *
read_rows(struct clustering *c)
{
	struct geo_bvh *leaves = NEW_N(c->arena, struct geo_bvh, c->in->all.n);
	uint32_t n = 0;

	for (uint32_t i = 0; i < c->in->all.n; i++, guard_poll()) {
		struct val v = c->in->all.values[i];
		struct geo_head h = v.null ? (struct geo_head){.has_box = false}
					   : ex_geo_head(v);

		c->rows[i] = (struct row){{h.box, .item = i}, h.has_box,
		    h.kind == GEO_POINT, .parent = NONE, .number = NONE};
		if (h.has_box)
			leaves[n++] = c->rows[i].leaf;
	}
	return n ? ex_geo_bvh_build(c->arena, leaves, n) : NULL;
}

static void
find_clusters(struct clustering *c)
{
	const struct geo_bvh *tree = read_rows(c);

	c->pairs.visit = count_neighbour;
	for (uint32_t i = 0; i < c->in->all.n; i++, guard_poll()) {
		c->missing = c->in->minpoints - 1;
		c->pairs.done = c->missing <= 0;
		if (c->rows[i].has_box)
			ex_geo_bvh_search(&c->pairs, &c->rows[i].leaf, tree);
		c->rows[i].is_core = c->missing <= 0;
		c->rows[i].parent = c->rows[i].is_core ? i : NONE;
	}
	c->pairs.visit = join_neighbour;
	c->pairs.done = false;
	for (uint32_t i = 0; i < c->in->all.n; i++, guard_poll())
		if (c->rows[i].is_core && c->rows[i].has_box)
			ex_geo_bvh_search(&c->pairs, &c->rows[i].leaf, tree);
}

/* As in PostGIS, a NULL that is a cluster of its own uses up a number. */
AGG_FINISH(finish)
{
	struct arena *a = c->ex.arena;
	const struct input *in = state;
	struct clustering all = {
	    {.bound = in->eps}, a, in, NEW_N(a, struct row, in->all.n), 0};
	struct ex_array_builder numbers;
	uint32_t n_clusters = 0;

	find_clusters(&all);
	ex_array_begin(&numbers, a, EX_INT4);
	for (uint32_t i = 0; i < in->all.n; i++, guard_poll()) {
		struct row *root = all.rows[i].parent == NONE
				       ? NULL
				       : &all.rows[root_of(all.rows, i)];

		if (root && root->number == NONE)
			root->number = n_clusters++;
		TRY(ex_array_add(&numbers, root && !in->all.values[i].null
					       ? val_int(EX_INT4, root->number)
					       : val_null(EX_INT4)));
	}
	return ex_array_finish(&numbers, a, NULL, out);
}

const struct ex_partitionwise ex_geo_dbscan = {
    {sizeof(struct input), .add = add, .finish = finish},
    {"", "eps", "minpoints"}};

/* ---- clusters as collections ---- */

static struct err *
collect_clusters(struct clustering *c, const char *function, struct val *out)
{
	struct arena *a = c->arena;
	struct geo **clusters = NEW_N(a, struct geo *, c->in->all.n);
	struct val *values = NEW_N(a, struct val, c->in->all.n);
	uint32_t n = 0;

	for (uint32_t i = 0; i < c->in->all.n; i++, guard_poll()) {
		struct geo *g = ex_geo_decode(a, c->in->all.values[i]), *whole;
		struct row *root = &c->rows[root_of(c->rows, i)];

		if (root->number == NONE)
			clusters[root->number = n++] =
			    ex_geo_new(a, GEO_COLLECTION, g);
		whole = clusters[root->number];
		if (c->in->must_meet) {
			/* As in PostGIS, M is lost, and Z unless all have it.
			 */
			whole->has_z &= g->has_z;
			whole->has_m = false;
		} else if (g->has_z != whole->has_z ||
			   g->has_m != whole->has_m) {
			return GEO_INVALID(a,
			    "%s cannot collect geometries of different "
			    "dimensions",
			    function);
		}
		ex_geo_add_part(a, whole, g);
	}
	for (uint32_t i = 0; i < n; i++)
		TRY(ex_geo_encode(a, clusters[i], &values[i]));
	return ex_array_make(a, GEOMETRY, values, n, out);
}

struct err *
ex_geo_cluster(struct arena *a, const struct geo_gathered *all,
    const double *distance, struct val *out)
{
	const char *function =
	    distance ? "ST_ClusterWithin" : "ST_ClusterIntersecting";
	const struct input in = {*all, distance ? *distance : 0, 1, !distance};
	struct clustering c = {
	    {.bound = in.eps}, a, &in, NEW_N(a, struct row, all->n), 0};

	if (!(in.eps >= 0))
		return GEO_INVALID(
		    a, "the distance must not be negative or null");
	if (all->n == 0)
		return NULL;
	for (uint32_t i = 0; i < all->n; i++, guard_poll()) {
		struct geo_head h = ex_geo_head(all->values[i]);

		TRY(ex_geo_need_same_srid(
		    a, ex_geo_head(all->values[0]).srid, h.srid));
		if (h.kind >= GEO_COLLECTION)
			TRY(ex_geo_need_linear(
			    a, ex_geo_decode(a, all->values[i]), function));
	}
	find_clusters(&c);
	return collect_clusters(&c, function, out);
}

BODY(cluster_array)
{
	struct geo_gathered all = {.n = 0};
	uint32_t count;

	all.values = ex_array_values(ctx->arena, args[0], &count);
	for (uint32_t i = 0; i < count; i++)
		if (!all.values[i].null)
			all.values[all.n++] = all.values[i];
	return ex_geo_cluster(
	    ctx->arena, &all, n > 1 ? &args[1].u.d : NULL, out);
}

static const struct ex_func funcs[] = {
    {GEO_FN(0, 2201740, "st_clusterintersecting", cluster_array, GEOMETRY_ARRAY,
	GEOMETRY_ARRAY)},
    {GEO_FN(0, 2201741, "st_clusterwithin", cluster_array, GEOMETRY_ARRAY,
	GEOMETRY_ARRAY, FLOAT8)},
};
GEO_AREA(dbscan);
