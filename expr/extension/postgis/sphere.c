/* Geometry on the unit sphere (sphere.h). */
#include "expr/extension/postgis/sphere.h"
#include "base/buf.h"
#include "base/guard.h"

/* A ball of this radius cuts less than a hemisphere from the sphere. */
#define SMALL_BALL 0.5

/* A ball around an edge, or around two nodes. A single point is an edge with
 * equal ends. Up to the root of a leaf of the geometry, a node is a chain of
 * consecutive edges. */
struct node {
	struct geo_vector centre;
	double radius;
	const struct node *left, *right;       /* NULL for an edge */
	const struct geo_vector *first, *last; /* of a chain */
	const struct geo_point *source;        /* of `first` */
	/* In a ring: the area between the chain and the edge from its last
	 * place back to its first. */
	double loop;
};

/* A point, a line or a ring. The holes of a polygon follow its shell. */
struct chain {
	const struct node *root;
	enum { OPEN, SHELL, HOLE } role;
};

struct geo_globe {
	const struct node *root;
	struct chain *chains;
	size_t n_chains;
	bool has_area;
};

struct geo_vector
ex_geo_unit(struct geo_vector p)
{
	double norm = ex_geo_norm(p);

	return norm == 0
		   ? p
		   : (struct geo_vector){p.x / norm, p.y / norm, p.z / norm};
}

struct geo_vector
ex_geo_vector_of(struct geo_point p)
{
	double lon = p.x * GEO_DEGREE, lat = p.y * GEO_DEGREE, c = cos(lat);

	return (struct geo_vector){c * cos(lon), c * sin(lon), sin(lat)};
}

struct geo_point
ex_geo_place_of(struct geo_vector v)
{
	return (struct geo_point){atan2(v.y, v.x) / GEO_DEGREE,
	    atan2(v.z, sqrt(v.x * v.x + v.y * v.y)) / GEO_DEGREE, 0, 0};
}

/* The cross products below take the difference of two places, which keeps its
 * precision when they are close. */
double
ex_geo_angle(struct geo_vector p, struct geo_vector q)
{
	return atan2(
	    ex_geo_norm(ex_geo_outer(p, ex_geo_minus(q, p))), ex_geo_dot(p, q));
}

struct geo_vector
ex_geo_edge_normal(struct geo_vector p, struct geo_vector q)
{
	return ex_geo_unit(ex_geo_outer(
	    p, ex_geo_add_scaled(q, ex_geo_dot(p, q) < 0 ? 1 : -1, p)));
}

struct geo_vector
ex_geo_toward(struct geo_vector p, struct geo_vector q, double angle)
{
	struct geo_vector ahead = ex_geo_outer(ex_geo_edge_normal(p, q), p);

	return ex_geo_add_scaled(
	    ex_geo_add_scaled((struct geo_vector){0, 0, 0}, cos(angle), p),
	    sin(angle), ahead);
}

/* Whether the foot of `to` on the great circle lies strictly within the edge.
 */
static bool
is_beside(struct geo_vector p, struct geo_vector q, struct geo_vector normal,
    struct geo_vector to)
{
	return ex_geo_dot(ex_geo_outer(normal, p), ex_geo_minus(to, p)) > 0 &&
	       ex_geo_dot(ex_geo_outer(normal, q), ex_geo_minus(to, q)) < 0;
}

struct geo_vector
ex_geo_nearest_on_edge(
    struct geo_vector p, struct geo_vector q, struct geo_vector to)
{
	struct geo_vector normal = ex_geo_edge_normal(p, q);
	double height = ex_geo_dot(normal, ex_geo_minus(to, p));

	if (is_beside(p, q, normal, to) && fabs(height) < 1)
		return ex_geo_unit(ex_geo_add_scaled(to, -height, normal));
	return ex_geo_chord(q, to) < ex_geo_chord(p, to) ? q : p;
}

/* The formula is Van Oosterom and Strackee's. */
double
ex_geo_excess(struct geo_vector p, struct geo_vector q, struct geo_vector r)
{
	return 2 *
	       atan2(ex_geo_dot(p,
			 ex_geo_outer(ex_geo_minus(q, p), ex_geo_minus(r, p))),
		   1 + ex_geo_dot(p, q) + ex_geo_dot(q, r) + ex_geo_dot(r, p));
}

static struct node *
join(struct arena *a, const struct node *left, const struct node *right)
{
	struct node *n = NEW(a, struct node);
	double apart = ex_geo_chord(left->centre, right->centre);

	*n = left->radius >= right->radius ? *left : *right;
	if (!(apart <= fabs(left->radius - right->radius))) {
		n->radius = (apart + left->radius + right->radius) / 2;
		n->centre = ex_geo_add_scaled(left->centre,
		    (n->radius - left->radius) / apart,
		    ex_geo_minus(right->centre, left->centre));
	}
	n->left = left;
	n->right = right;
	n->first = left->first;
	n->last = right->last;
	n->source = left->source;
	return n;
}

static const struct node *
build_chain(struct arena *a, const struct geo_vector *v,
    const struct geo_point *source, uint32_t n_edges, bool is_ring)
{
	uint32_t half = n_edges / 2;
	struct node *n;

	guard_poll();
	if (n_edges > 1) {
		n = join(a, build_chain(a, v, source, half, is_ring),
		    build_chain(
			a, v + half, source + half, n_edges - half, is_ring));
		if (is_ring && n->radius < SMALL_BALL)
			n->loop = n->left->loop + n->right->loop +
				  ex_geo_excess(v[0], v[half], v[n_edges]);
		return n;
	}
	n = NEW(a, struct node);
	n->first = v;
	n->last = v + n_edges;
	n->source = source;
	n->centre = ex_geo_add_scaled(*v, 0.5, ex_geo_minus(*n->last, *v));
	n->radius = ex_geo_chord(*v, *n->last) / 2;
	return n;
}

static size_t
count_leaves(const struct geo *g)
{
	size_t n = 0;

	if (ex_geo_is_leaf(g->kind))
		return 1;
	for (uint32_t i = 0; i < g->n; i++)
		n += count_leaves(g->parts[i]);
	return n;
}

static void
add_chains(
    struct arena *a, struct geo_globe *globe, const struct geo *g, int role)
{
	struct geo_vector *v;

	if (ex_geo_is_empty(g))
		return;
	if (!ex_geo_is_leaf(g->kind)) {
		for (uint32_t i = 0; i < g->n; i++)
			add_chains(a, globe, g->parts[i],
			    g->kind != GEO_POLYGON ? OPEN
			    : i == 0               ? SHELL
						   : HOLE);
		return;
	}
	v = arena_alloc_raw(a, g->n * sizeof *v);
	for (uint32_t i = 0; i < g->n; i++) {
		guard_poll();
		v[i] = ex_geo_vector_of(g->points[i]);
	}
	globe->has_area |= role == SHELL;
	globe->chains[globe->n_chains++] = (struct chain){
	    build_chain(a, v, g->points, g->n - 1, role != OPEN), role};
}

static const struct node *
join_chains(struct arena *a, const struct chain *chains, size_t n)
{
	guard_poll();
	if (n == 1)
		return chains->root;
	return join(a, join_chains(a, chains, n / 2),
	    join_chains(a, chains + n / 2, n - n / 2));
}

const struct geo_globe *
ex_geo_globe(struct arena *a, const struct geo *g)
{
	struct geo_globe *globe;

	if (ex_geo_is_empty(g))
		return NULL;
	globe = NEW(a, struct geo_globe);
	globe->chains = NEW_N(a, struct chain, count_leaves(g));
	add_chains(a, globe, g, OPEN);
	globe->root = join_chains(a, globe->chains, globe->n_chains);
	return globe;
}

static bool
is_clear_of(const struct node *n, struct geo_vector place)
{
	return n->radius < SMALL_BALL && ex_geo_chord(n->centre, place) >
					     n->radius + GEO_SPHERE_TOLERANCE;
}

/* The area of the triangles between a chain's edges and the antipode of the
 * place. A chain that is clear of the place counts as one edge and its loop. */
static double
fan_area(const struct node *n, struct geo_vector place)
{
	struct geo_vector p, q;

	guard_poll();
	if (n->left && !is_clear_of(n, place))
		return fan_area(n->left, place) + fan_area(n->right, place);
	p = ex_geo_minus(*n->first, place);
	q = ex_geo_minus(*n->last, place);
	return n->loop + 2 * atan2(-ex_geo_dot(place, ex_geo_outer(p, q)),
				 ex_geo_dot(p, q));
}

/* The fan has the signed area of the ring's smaller side, which is at most half
 * of the sphere, and one whole sphere for each turn around the place. */
static bool
ring_encloses(const struct node *ring, struct geo_vector place)
{
	double spheres;

	guard_poll();
	if (is_clear_of(ring, place))
		return false;
	spheres = fabs(fan_area(ring, place)) / (4 * M_PI);
	return fmod(round(spheres - 1e-12), 2) == 1;
}

bool
ex_geo_globe_encloses(const struct geo_globe *g, struct geo_vector place)
{
	bool inside = false;

	if (!g->has_area || is_clear_of(g->root, place))
		return false;
	for (size_t i = 0; i < g->n_chains; i++) {
		const struct chain *c = &g->chains[i];

		if (c->role == HOLE)
			inside = inside && !ring_encloses(c->root, place);
		else if (inside)
			break;
		else
			inside =
			    c->role == SHELL && ring_encloses(c->root, place);
	}
	return inside;
}

/* Whether edge x passes from one side of edge y to the other, and where. */
static bool
edges_cross(const struct node *x, const struct node *y, struct geo_vector *at)
{
	struct geo_vector normal = ex_geo_edge_normal(*y->first, *y->last);
	double from = ex_geo_dot(normal, ex_geo_minus(*x->first, *y->first));
	double to = ex_geo_dot(normal, ex_geo_minus(*x->last, *y->first));

	if (!(from * to < 0))
		return false;
	*at = ex_geo_unit(ex_geo_add_scaled(
	    *x->first, from / (from - to), ex_geo_minus(*x->last, *x->first)));
	return is_beside(*y->first, *y->last, normal, *at);
}

struct search {
	double enough, chord;
	const struct node *edges[2];
	struct geo_vector places[2];
};

static void
offer(struct search *s, const struct node *x, struct geo_vector on_x,
    const struct node *y, struct geo_vector on_y)
{
	double chord = ex_geo_chord(on_x, on_y);

	/* Of equally near places the first stays, whatever the rounding. */
	if (chord < s->chord * (1 - GEO_SPHERE_TOLERANCE))
		*s = (struct search){s->enough, chord, {x, y}, {on_x, on_y}};
}

static void
search_edges(struct search *s, const struct node *x, const struct node *y)
{
	struct geo_vector at;

	if (x->radius > 0 && y->radius > 0 && edges_cross(x, y, &at)) {
		offer(s, x, at, y, at);
		return;
	}
	for (const struct geo_vector *v = x->first;
	     (y->radius > 0 || x->radius == 0) && v <= x->last; v++)
		offer(s, x, *v, y,
		    ex_geo_nearest_on_edge(*y->first, *y->last, *v));
	for (const struct geo_vector *v = y->first;
	     x->radius > 0 && v <= y->last; v++)
		offer(s, x, ex_geo_nearest_on_edge(*x->first, *x->last, *v), y,
		    *v);
}

static double
gap(const struct node *x, const struct node *y)
{
	return ex_geo_chord(x->centre, y->centre) - x->radius - y->radius -
	       GEO_SPHERE_TOLERANCE;
}

/* Branch and bound: divides the larger ball, and takes the nearer half first.
 */
static void
search(struct search *s, const struct node *x, const struct node *y)
{
	const struct node *halves[2][2] = {{x, y}, {x, y}};
	double gaps[2];
	int first;

	guard_poll();
	if (x->left && (!y->left || x->radius >= y->radius)) {
		halves[0][0] = x->left;
		halves[1][0] = x->right;
	} else if (y->left) {
		halves[0][1] = y->left;
		halves[1][1] = y->right;
	} else {
		search_edges(s, x, y);
		return;
	}
	gaps[0] = gap(halves[0][0], halves[0][1]);
	gaps[1] = gap(halves[1][0], halves[1][1]);
	first = gaps[1] < gaps[0] - GEO_SPHERE_TOLERANCE;
	for (int i = 0; i < 2; i++)
		if (s->chord > s->enough && gaps[i ^ first] < s->chord)
			search(s, halves[i ^ first][0], halves[i ^ first][1]);
}

/* A vertex keeps its exact coordinates. */
static struct geo_point
place_on(const struct node *edge, struct geo_vector v)
{
	for (const struct geo_vector *end = edge->first; end <= edge->last;
	     end++)
		if (ex_geo_chord(*end, v) == 0)
			return edge->source[end - edge->first];
	return ex_geo_place_of(v);
}

/* Unless their edges meet, a chain of y is wholly inside or outside x. */
static const struct geo_point *
enclosed_vertex(const struct geo_globe *x, const struct geo_globe *y)
{
	for (size_t i = 0; x->has_area && i < y->n_chains; i++)
		if (ex_geo_globe_encloses(x, *y->chains[i].root->first))
			return y->chains[i].root->source;
	return NULL;
}

struct geo_nearest
ex_geo_globe_nearest(
    const struct geo_globe *x, const struct geo_globe *y, double enough)
{
	struct search s = {
	    .enough = fmax(enough, GEO_SPHERE_TOLERANCE), .chord = INFINITY};
	const struct geo_point *shared = enclosed_vertex(x, y);

	if (shared || (shared = enclosed_vertex(y, x)))
		return (struct geo_nearest){0, {*shared, *shared}};
	search(&s, x->root, y->root);
	if (!s.edges[0])
		return (struct geo_nearest){
		    NAN, {{NAN, NAN, 0, 0}, {NAN, NAN, 0, 0}}};
	return (struct geo_nearest){
	    s.chord <= GEO_SPHERE_TOLERANCE ? 0 : s.chord,
	    {place_on(s.edges[0], s.places[0]),
		place_on(s.edges[1], s.places[1])}};
}

bool
ex_geo_globes_meet(const struct geo_globe *x, const struct geo_globe *y)
{
	struct search s = {
	    .enough = GEO_SPHERE_TOLERANCE, .chord = 2 * GEO_SPHERE_TOLERANCE};

	if (enclosed_vertex(x, y) || enclosed_vertex(y, x))
		return true;
	search(&s, x->root, y->root);
	return s.chord <= GEO_SPHERE_TOLERANCE;
}

static bool
touches(const struct node *n, struct geo_vector place)
{
	guard_poll();
	if (!(ex_geo_chord(n->centre, place) <=
		n->radius + 2 * GEO_SPHERE_TOLERANCE))
		return false;
	if (n->left)
		return touches(n->left, place) || touches(n->right, place);
	return ex_geo_chord(ex_geo_nearest_on_edge(*n->first, *n->last, place),
		   place) <= GEO_SPHERE_TOLERANCE;
}

static bool
covers_place(const struct geo_globe *g, struct geo_vector place)
{
	return touches(g->root, place) || ex_geo_globe_encloses(g, place);
}

/* Appends the angles from the start of the edge at which n meets it. */
static void
find_cuts(struct buf *cuts, const struct node *edge, const struct node *n)
{
	struct geo_vector at[3];
	size_t count = 0;

	guard_poll();
	if (!(gap(edge, n) <= 0))
		return;
	if (n->left) {
		find_cuts(cuts, edge, n->left);
		find_cuts(cuts, edge, n->right);
		return;
	}
	for (const struct geo_vector *v = n->first; v <= n->last; v++)
		if (touches(edge, *v))
			at[count++] = *v;
	count += edges_cross(edge, n, &at[count]);
	for (size_t i = 0; i < count; i++) {
		double angle = ex_geo_angle(*edge->first, at[i]);

		buf_put(cuts, &angle, sizeof angle);
	}
}

static int
compare_angles(const void *x, const void *y)
{
	double p = *(const double *)x, q = *(const double *)y;

	return (p > q) - (p < q);
}

/* A question about all edges of one geometry. Between two places at which an
 * edge meets `other`, the answer is that for the middle. */
struct survey {
	const struct geo_globe *other, *own;
	bool (*holds)(const struct survey *s, struct geo_vector middle,
	    struct geo_vector normal);
	struct buf cuts;
};

static bool
holds_everywhere(struct survey *s, const struct node *n)
{
	struct geo_vector normal;
	double from = 0, length, *cuts;
	size_t n_cuts;

	if (n->left)
		return holds_everywhere(s, n->left) &&
		       holds_everywhere(s, n->right);
	normal = ex_geo_edge_normal(*n->first, *n->last);
	length = ex_geo_angle(*n->first, *n->last);
	if (!(length > 4 * GEO_SPHERE_TOLERANCE))
		return s->holds(s, *n->first, normal);
	s->cuts.len = 0;
	find_cuts(&s->cuts, n, s->other->root);
	buf_put(&s->cuts, &length, sizeof length);
	cuts = (double *)(void *)s->cuts.p;
	n_cuts = s->cuts.len / sizeof *cuts;
	guard_sort(cuts, n_cuts, sizeof *cuts, compare_angles);
	for (size_t i = 0; i < n_cuts; i++) {
		if (cuts[i] - from > 2 * GEO_SPHERE_TOLERANCE &&
		    !s->holds(s,
			ex_geo_toward(
			    *n->first, *n->last, (from + cuts[i]) / 2),
			normal))
			return false;
		from = cuts[i];
	}
	return true;
}

static bool
is_covered(
    const struct survey *s, struct geo_vector middle, struct geo_vector normal)
{
	(void)normal;
	return covers_place(s->other, middle);
}

/* Whether the area of `other` has no place beside the edge that `own` lacks. */
static bool
leaves_no_gap(
    const struct survey *s, struct geo_vector middle, struct geo_vector normal)
{
	for (int side = -1; side <= 1; side += 2) {
		struct geo_vector beside = ex_geo_add_scaled(
		    middle, side * 100 * GEO_SPHERE_TOLERANCE, normal);

		if (ex_geo_globe_encloses(s->other, beside) &&
		    !covers_place(s->own, beside) &&
		    !touches(s->other->root, beside))
			return false;
	}
	return true;
}

/* Once x covers the edges of y, it can lack only an area of y that the edges of
 * x bound: a hole, for example. */
bool
ex_geo_globe_covers(
    struct arena *a, const struct geo_globe *x, const struct geo_globe *y)
{
	struct survey s = {x, y, is_covered, {.arena = a}};

	if (!holds_everywhere(&s, y->root))
		return false;
	s = (struct survey){y, x, leaves_no_gap, s.cuts};
	return !y->has_area || holds_everywhere(&s, x->root);
}
