/* The window function ST_ClusterKMeans, by Lloyd's algorithm. Each further seed
 * is the site farthest from the earlier ones, so the result is repeatable. A
 * point's Z counts, and its M is its weight. Any other shape stands at its
 * centroid, or with Z at the centre of its box. A row that is NULL or empty
 * gets -1. */
#include "expr/agg/agg_int.h"
#include "expr/array/array.h"
#include "expr/extension/postgis/aggregates.h"
#include "expr/extension/postgis/boxes.h"
#include "expr/extension/postgis/planar.h"

#define PASSES_MAX 1000

struct input {
	struct geo_gathered all;
	int64_t k; /* these two are those of the first row */
	double max_radius;
};

struct site {
	struct geo_point at; /* m is the weight */
	uint32_t row, cluster;
	double gap; /* the squared distance from the cluster's centre */
};

struct clustering {
	struct site *sites;
	struct geo_point *centres;
	uint32_t n_sites, n_centres;
};

AGG_ADD(add)
{
	struct input *in = state;

	if (in->all.n == 0) {
		in->k = args[1].null ? 0 : args[1].u.i;
		in->max_radius =
		    c->agg->n_args > 2 && !args[2].null ? args[2].u.d : 0;
	}
	return ex_geo_gather(c, &in->all, args[0]);
}

/* The weighted means of the points, the lines and the areas of a shape. Each
 * has its weight in m, and the sums of its offsets from `origin` in x and y. */
struct moments {
	struct geo_point origin, of[3];
};

static void
add_mass(struct geo_point *sum, double x, double y, double weight)
{
	sum->x += x * weight;
	sum->y += y * weight;
	sum->m += weight;
}

/* `sign` is 1 for an outer ring, -1 for a hole, and 0 for any other leaf. */
static void
add_leaf(struct moments *m, const struct geo *leaf, int sign)
{
	const struct geo_point o = m->origin;

	if (sign && ex_geo_ring_area(leaf) < 0)
		sign = -sign;
	if (leaf->n)
		add_mass(&m->of[0], leaf->points[0].x - o.x,
		    leaf->points[0].y - o.y, 1);
	for (uint32_t i = 1; i < leaf->n; i++, guard_poll()) {
		const struct geo_point p = leaf->points[i - 1];
		const struct geo_point q = leaf->points[i];
		const double x = (p.x - o.x) + (q.x - o.x);
		const double y = (p.y - o.y) + (q.y - o.y);

		add_mass(&m->of[1], x / 2, y / 2, ex_geo_gap(p, q));
		add_mass(&m->of[2], x / 3, y / 3, sign * ex_geo_cross(o, p, q));
	}
}

static void
add_shape(struct moments *m, const struct geo *g)
{
	if (ex_geo_is_leaf(g->kind))
		add_leaf(m, g, 0);
	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++)
		if (g->kind == GEO_POLYGON)
			add_leaf(m, g->parts[i], i ? -1 : 1);
		else
			add_shape(m, g->parts[i]);
}

/* Moves a point near g to its centroid, which only the parts of the highest
 * dimension decide. */
static void
move_to_centroid(struct geo_point *p, const struct geo *g)
{
	struct moments m = {.origin = *p};
	int d = 2;

	add_shape(&m, g);
	while (d && !(m.of[d].m > 0))
		d--;
	p->x += m.of[d].x / m.of[d].m;
	p->y += m.of[d].y / m.of[d].m;
}

static struct err *
read_sites(struct arena *a, const struct input *in, struct clustering *c)
{
	for (uint32_t i = 0; i < in->all.n; i++, guard_poll()) {
		const struct geo *g = in->all.values[i].null
					  ? NULL
					  : ex_geo_decode(a, in->all.values[i]);
		struct geo_box3d b;
		struct geo_point p;

		if (!g || !ex_geo_bounds3d(g, &b))
			continue;
		p = (struct geo_point){(b.xy.xmin + b.xy.xmax) / 2,
		    (b.xy.ymin + b.xy.ymax) / 2, (b.zmin + b.zmax) / 2,
		    g->kind == GEO_POINT && g->has_m ? g->points[0].m : 1};
		if (g->kind != GEO_POINT && !g->has_z) {
			TRY(ex_geo_need_linear(a, g, "ST_ClusterKMeans"));
			move_to_centroid(&p, g);
		}
		if (!isfinite(p.x + p.y + p.z + p.m) || p.m <= 0)
			return GEO_INVALID(a,
			    "ST_ClusterKMeans needs finite coordinates, and "
			    "weights in M that are positive");
		c->sites[c->n_sites++] = (struct site){p, i, 0, INFINITY};
	}
	return NULL;
}

static double
gap_to(const struct clustering *c, const struct site *s, uint32_t centre)
{
	double z = s->at.z - c->centres[centre].z;

	return ex_geo_squared_gap(s->at, c->centres[centre]) + z * z;
}

/* Moves each site that is nearer to this centre; returns whether any was. */
static bool
attract(struct clustering *c, uint32_t centre)
{
	bool moved = false;

	for (uint32_t i = 0; i < c->n_sites; i++, guard_poll()) {
		struct site *s = &c->sites[i];
		double gap = gap_to(c, s, centre);

		if (gap < s->gap) {
			s->gap = gap;
			s->cluster = centre;
			moved = true;
		}
	}
	return moved;
}

/* Makes a centre of the farthest site, if that lies beyond `radius`. */
static bool
add_centre(struct clustering *c, double radius)
{
	const struct site *far = c->sites;

	for (uint32_t i = 1; i < c->n_sites; i++)
		if (c->sites[i].gap > far->gap)
			far = &c->sites[i];
	if (c->n_centres == c->n_sites || !(far->gap > radius * radius))
		return false;
	c->centres[c->n_centres] = far->at;
	attract(c, c->n_centres++);
	return true;
}

/* Moves each centre to the weighted mean of its sites, as a running mean. */
static void
recentre(struct clustering *c)
{
	for (uint32_t i = 0; i < c->n_centres; i++)
		c->centres[i].m = 0;
	for (uint32_t i = 0; i < c->n_sites; i++, guard_poll()) {
		struct geo_point p = c->sites[i].at;
		struct geo_point *centre = &c->centres[c->sites[i].cluster];
		double weight = centre->m + p.m;

		*centre = centre->m > 0
			      ? ex_geo_between(*centre, p, p.m / weight)
			      : p;
		centre->m = weight;
	}
	for (uint32_t i = 0; i < c->n_sites; i++, guard_poll())
		c->sites[i].gap = gap_to(c, &c->sites[i], c->sites[i].cluster);
}

static void
converge(struct clustering *c)
{
	bool moved = true;

	for (int pass = 0; moved && pass < PASSES_MAX; pass++) {
		recentre(c);
		moved = false;
		for (uint32_t i = 0; i < c->n_centres; i++)
			moved |= attract(c, i);
	}
}

static void
find_clusters(struct clustering *c, const struct input *in)
{
	uint32_t before;

	while (c->n_centres < in->k && add_centre(c, 0))
		;
	do {
		converge(c);
		before = c->n_centres;
		while (in->max_radius > 0 && add_centre(c, in->max_radius))
			;
	} while (c->n_centres > before);
}

AGG_FINISH(finish)
{
	struct arena *a = c->ex.arena;
	const struct input *in = state;
	struct clustering all = {NEW_N(a, struct site, in->all.n),
	    NEW_N(a, struct geo_point, in->all.n), 0, 0};
	struct val *numbers = NEW_N(a, struct val, in->all.n);

	if (in->k > in->all.n)
		return GEO_INVALID(a,
		    "k (%lld) exceeds the number of rows in the partition (%u)",
		    (long long)in->k, in->all.n);
	for (uint32_t i = 0; i < in->all.n; i++)
		numbers[i] =
		    in->k > 0 ? val_int(EX_INT4, -1) : val_null(EX_INT4);
	if (in->k > 0)
		TRY(read_sites(a, in, &all));
	if (all.n_sites)
		find_clusters(&all, in);
	for (uint32_t i = 0; i < all.n_sites; i++)
		numbers[all.sites[i].row].u.i = all.sites[i].cluster;
	return ex_array_make(a, EX_INT4, numbers, in->all.n, out);
}

const struct ex_partitionwise ex_geo_kmeans = {
    {sizeof(struct input), .add = add, .finish = finish},
    {"geom", "k", "max_radius"}};
