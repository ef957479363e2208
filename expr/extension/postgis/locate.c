/* Exact tests of position (locate.h). */
#include "expr/extension/postgis/locate.h"

#include <float.h>
#include <math.h>

#include "base/guard.h"

/* ---- orientation ---- */

/* A sum of products of doubles, as an integer in base 2^32 whose digits have
 * not been carried. It has room for all exponents. */
#define DIGITS     136
#define DIGIT_MASK UINT64_C(0xffffffff)
#define HALF_BITS  27

struct exact_sum {
	int64_t digits[DIGITS];
};

/* The magnitude is mantissa * 2^(exponent - 1075). */
struct binary {
	uint64_t mantissa;
	unsigned exponent;
	bool negative;
};

static struct binary
binary_of(double d)
{
	const uint64_t hidden = UINT64_C(1) << 52;
	uint64_t bits;
	unsigned exponent;

	memcpy(&bits, &d, sizeof bits);
	exponent = bits >> 52 & 0x7ff;
	return (struct binary){(bits & (hidden - 1)) | (exponent ? hidden : 0),
	    exponent ? exponent : 1, bits >> 63};
}

static void
add_shifted(struct exact_sum *s, uint64_t n, unsigned shift, int sign)
{
	uint64_t low = (n & DIGIT_MASK) << shift % 32;
	uint64_t high = (n >> 32) << shift % 32;
	int64_t *d = &s->digits[shift / 32];

	d[0] += sign * (int64_t)(low & DIGIT_MASK);
	d[1] += sign * (int64_t)((low >> 32) + (high & DIGIT_MASK));
	d[2] += sign * (int64_t)(high >> 32);
}

static void
add_product(struct exact_sum *s, double x, double y)
{
	const uint64_t mask = (UINT64_C(1) << HALF_BITS) - 1;
	struct binary p = binary_of(x), q = binary_of(y);
	int sign = p.negative == q.negative ? 1 : -1;

	for (unsigned i = 0; i <= HALF_BITS; i += HALF_BITS)
		for (unsigned k = 0; k <= HALF_BITS; k += HALF_BITS)
			add_shifted(s,
			    (p.mantissa >> i & mask) * (q.mantissa >> k & mask),
			    p.exponent + q.exponent + i + k, sign);
}

static int
exact_orientation(const struct geo_point *p, const struct geo_point *q,
    const struct geo_point *r)
{
	const struct geo_point *corners[] = {p, q, r, p};
	struct exact_sum s = {{0}};
	bool any = false;
	int64_t carry = 0;

	for (int i = 0; i < 3; i++) {
		add_product(&s, corners[i]->x, corners[i + 1]->y);
		add_product(&s, -corners[i]->y, corners[i + 1]->x);
	}
	for (int i = 0; i < DIGITS; i++) {
		carry += s.digits[i];
		any |= (uint32_t)carry != 0;
		carry >>= 32;
	}
	return carry < 0 ? -1 : any;
}

/* The bound on the rounding error also holds if the compiler fuses a
 * multiplication with the subtraction. DBL_MIN covers underflow. After an
 * overflow the comparison is false. */
int
ex_geo_orientation(const struct geo_point *p, const struct geo_point *q,
    const struct geo_point *r)
{
	double left = (q->x - p->x) * (r->y - p->y);
	double right = (q->y - p->y) * (r->x - p->x);
	double area = left - right;

	if (fabs(area) > 4 * DBL_EPSILON * (fabs(left) + fabs(right)) + DBL_MIN)
		return area > 0 ? 1 : -1;
	if (((q->x == p->x || r->y == p->y) &&
		(q->y == p->y || r->x == p->x)) ||
	    ex_geo_same_place(*q, *r))
		return 0;
	return exact_orientation(p, q, r);
}

static struct geo_box
box_of_point(const struct geo_point *p)
{
	return (struct geo_box){p->x, p->y, p->x, p->y};
}

/* Unlike fmin and fmax, these comparisons need no call. */
static void
extend(struct geo_box *box, struct geo_box more)
{
	box->xmin = more.xmin < box->xmin ? more.xmin : box->xmin;
	box->ymin = more.ymin < box->ymin ? more.ymin : box->ymin;
	box->xmax = more.xmax > box->xmax ? more.xmax : box->xmax;
	box->ymax = more.ymax > box->ymax ? more.ymax : box->ymax;
}

static struct geo_box
box_of_segment(const struct geo_point p[2])
{
	struct geo_box box = box_of_point(p);

	extend(&box, box_of_point(p + 1));
	return box;
}

bool
ex_geo_segments_meet(const struct geo_point p[2], const struct geo_point q[2])
{
	struct geo_box x = box_of_segment(p), y = box_of_segment(q);

	return ex_geo_boxes_meet(&x, &y) &&
	       ex_geo_orientation(p, p + 1, q) *
		       ex_geo_orientation(p, p + 1, q + 1) <=
		   0 &&
	       ex_geo_orientation(q, q + 1, p) *
		       ex_geo_orientation(q, q + 1, p + 1) <=
		   0;
}

/* ---- a point in a ring ---- */

/* Counts the edges that cross the ray from a point to the right. */
struct winding {
	struct geo_point p;
	int64_t number;
	bool on_edge;
};

/* The signed crossings of any path from `from` to `to` right of the point. */
static int
crossings(const struct winding *w, const struct geo_point *from,
    const struct geo_point *to)
{
	return (to->y > w->p.y) - (from->y > w->p.y);
}

static void
wind(struct winding *w, const struct geo_point *v, size_t edges)
{
	const struct geo_point p = w->p;

	for (const struct geo_point *end = v + edges; v < end; v++) {
		int side, up;

		if ((v[0].y > p.y && v[1].y > p.y) ||
		    (v[0].y < p.y && v[1].y < p.y) ||
		    (v[0].x < p.x && v[1].x < p.x))
			continue;
		guard_poll();
		up = crossings(w, v, v + 1);
		side = v[0].x > p.x && v[1].x > p.x
			   ? (up ? up : 2)
			   : ex_geo_orientation(v, v + 1, &p);
		w->on_edge |= side == 0;
		if (side == up)
			w->number += up;
	}
}

static enum geo_location
location_of(const struct winding *w)
{
	if (w->on_edge)
		return GEO_ON_BOUNDARY;
	return w->number ? GEO_INSIDE : GEO_OUTSIDE;
}

enum geo_location
ex_geo_locate_in_ring(const struct geo *ring, struct geo_point p)
{
	struct winding w = {.p = p};

	guard_poll();
	if (ring->n)
		wind(&w, ring->points, ring->n - 1);
	return location_of(&w);
}

static bool
has_rings(const struct geo *g)
{
	return g->kind == GEO_POLYGON || g->kind == GEO_TRIANGLE;
}

enum geo_location
ex_geo_locate(const struct geo *g, struct geo_point p)
{
	enum geo_location at = GEO_OUTSIDE;

	if (ex_geo_is_collection(g->kind)) {
		for (uint32_t i = 0; i < g->n && at == GEO_OUTSIDE; i++)
			at = ex_geo_locate(g->parts[i], p);
		return at;
	}
	if (has_rings(g) && g->n)
		at = ex_geo_locate_in_ring(g->parts[0], p);
	for (uint32_t i = 1; i < g->n && at == GEO_INSIDE; i++)
		at = GEO_INSIDE - ex_geo_locate_in_ring(g->parts[i], p);
	return at;
}

/* ---- prepared geometries ---- */

/* A tree of boxes over a sequence of items. Node i of level k bounds the
 * FANOUT^(k + 1) items from i * FANOUT^(k + 1) on. Consecutive edges lie close
 * together, so nothing is sorted. */
#define FANOUT_BITS 3u
#define FANOUT      (1u << FANOUT_BITS)

struct box_tree {
	struct geo_box **levels;
	unsigned top; /* the level that has one node */
	uint32_t n;
};

struct node {
	unsigned level;
	uint32_t at;
};

enum role { POINT_OR_LINE, SHELL, HOLE };

/* A leaf of the geometry. A single point has one edge of length 0. */
struct chain {
	const struct geo_point *points;
	struct box_tree edges;
	enum role role;
	uint32_t shell; /* of a ring: the position of its polygon's first one */
};

struct geo_prepared {
	struct chain *chains;
	uint32_t n, room;
	struct box_tree tree; /* of the chains */
};

static const struct geo_box no_box = {INFINITY, INFINITY, -INFINITY, -INFINITY};

static struct node
root_of(const struct box_tree *t)
{
	return (struct node){t->top, 0};
}

static const struct geo_box *
box_at(const struct box_tree *t, struct node v)
{
	return &t->levels[v.level][v.at];
}

static const struct geo_box *
bounds_of(const struct box_tree *t)
{
	return t->levels[t->top];
}

/* The number of nodes on the level below, or of items below level 0. */
static uint32_t
count_below(const struct box_tree *t, unsigned level)
{
	return (uint32_t)(((uint64_t)t->n - 1) >> level * FANOUT_BITS) + 1;
}

static uint32_t
first_child(struct node v)
{
	return v.at * FANOUT;
}

static uint32_t
end_of_children(const struct box_tree *t, struct node v)
{
	uint32_t n = count_below(t, v.level), end = first_child(v) + FANOUT;

	return end < n ? end : n;
}

/* Leaves level 0 to the caller. n is not 0. */
static void
allocate_tree(struct arena *a, struct box_tree *t, uint32_t n)
{
	*t = (struct box_tree){.n = n};
	while (count_below(t, t->top + 1) > 1)
		t->top++;
	t->levels = NEW_N(a, struct geo_box *, t->top + 1);
	for (unsigned k = 0; k <= t->top; k++) {
		uint32_t nodes = count_below(t, k + 1);

		t->levels[k] = arena_alloc_raw(a, nodes * sizeof no_box);
		for (uint32_t i = 0; i < nodes; i++)
			t->levels[k][i] = no_box;
	}
}

static void
fill_upper_levels(struct box_tree *t)
{
	for (unsigned k = 1; k <= t->top; k++)
		for (uint32_t i = 0, n = count_below(t, k); i < n; i++)
			extend(&t->levels[k][i / FANOUT], t->levels[k - 1][i]);
}

static void
add_chain(struct arena *a, struct geo_prepared *g, const struct geo *leaf,
    enum role role, uint32_t shell)
{
	struct chain *c;

	if (!leaf->n)
		return;
	g->chains = arena_more(a, g->chains, g->n, &g->room, sizeof *c);
	c = &g->chains[g->n++];
	*c = (struct chain){
	    .points = leaf->points, .role = role, .shell = shell};
	if (leaf->n == 1)
		c->points = arena_dup(a,
		    (struct geo_point[]){*leaf->points, *leaf->points},
		    2 * sizeof *c->points);
	allocate_tree(a, &c->edges, leaf->n > 1 ? leaf->n - 1 : 1);
	for (uint32_t i = 0; i < c->edges.n; i++)
		extend(&c->edges.levels[0][i / FANOUT],
		    box_of_segment(c->points + i));
	fill_upper_levels(&c->edges);
}

static void
add_chains(struct arena *a, struct geo_prepared *out, const struct geo *g)
{
	uint32_t shell = out->n;

	guard_poll();
	if (g->kind == GEO_POINT || g->kind == GEO_LINESTRING)
		add_chain(a, out, g, POINT_OR_LINE, 0);
	else if (has_rings(g) && !ex_geo_is_empty(g))
		for (uint32_t i = 0; i < g->n; i++, guard_poll())
			add_chain(a, out, g->parts[i], i ? HOLE : SHELL, shell);
	else if (ex_geo_is_collection(g->kind))
		for (uint32_t i = 0; i < g->n; i++)
			add_chains(a, out, g->parts[i]);
}

struct geo_prepared *
ex_geo_prepare(struct arena *a, const struct geo *g)
{
	struct geo_prepared *out = NEW(a, struct geo_prepared);

	add_chains(a, out, g);
	if (!out->n)
		return out;
	allocate_tree(a, &out->tree, out->n);
	for (uint32_t i = 0; i < out->n; i++)
		extend(&out->tree.levels[0][i / FANOUT],
		    *bounds_of(&out->chains[i].edges));
	fill_upper_levels(&out->tree);
	return out;
}

typedef bool chain_fn(const struct chain *c, void *arg);

/* Calls fn, in order, for the chains whose bounds meet the box, until it
 * returns true. */
static bool
any_chain(const struct geo_prepared *g, struct node v,
    const struct geo_box *box, chain_fn *fn, void *arg)
{
	if (!g->n || !ex_geo_boxes_meet(box_at(&g->tree, v), box))
		return false;
	guard_poll();
	for (uint32_t i = first_child(v), end = end_of_children(&g->tree, v);
	     i < end; i++)
		if (v.level ? any_chain(g, (struct node){v.level - 1, i}, box,
				  fn, arg)
			    : ex_geo_boxes_meet(
				  bounds_of(&g->chains[i].edges), box) &&
				  fn(&g->chains[i], arg))
			return true;
	return false;
}

/* Only the nodes whose boxes hold the point are opened. */
static void
wind_node(struct winding *w, const struct chain *c, struct node v)
{
	const struct box_tree *t = &c->edges;
	const struct geo_box *box = box_at(t, v);
	uint32_t first = first_child(v), end;

	if (box->ymin > w->p.y || box->ymax < w->p.y || box->xmax < w->p.x)
		return;
	if (box->xmin > w->p.x) {
		unsigned bits = (v.level + 1) * FANOUT_BITS;
		uint64_t last = ((uint64_t)v.at + 1) << bits;

		w->number += crossings(w, c->points + ((uint64_t)v.at << bits),
		    c->points + (last < t->n ? last : t->n));
		return;
	}
	end = end_of_children(t, v);
	if (!v.level)
		wind(w, c->points + first, end - first);
	else
		for (uint32_t i = first; i < end; i++)
			wind_node(w, c, (struct node){v.level - 1, i});
}

struct search {
	struct geo_point p;
	bool even_odd;
	enum geo_location at; /* in the rings of `shell` so far */
	uint32_t shell;
};

static bool
visit_ring(const struct chain *c, void *arg)
{
	struct search *s = arg;
	struct winding w = {.p = s->p};

	if (c->role == POINT_OR_LINE)
		return false;
	if (s->at == GEO_INSIDE && c->shell != s->shell)
		return true;
	if (c->role == HOLE && s->at != GEO_INSIDE)
		return false;
	wind_node(&w, c, root_of(&c->edges));
	if (s->even_odd)
		w.number %= 2;
	s->shell = c->shell;
	s->at =
	    c->role == HOLE ? GEO_INSIDE - location_of(&w) : location_of(&w);
	return s->at == GEO_ON_BOUNDARY;
}

static enum geo_location
search(const struct geo_prepared *g, struct geo_point p, bool even_odd)
{
	struct search s = {.p = p, .even_odd = even_odd};
	struct geo_box box = box_of_point(&p);

	(void)any_chain(g, root_of(&g->tree), &box, visit_ring, &s);
	return s.at;
}

enum geo_location
ex_geo_locate_prepared(const struct geo_prepared *g, struct geo_point p)
{
	return search(g, p, false);
}

/* ---- intersection ---- */

/* Descends in both trees at once, on the side of the higher node. */
static bool
edges_meet(
    const struct chain *x, struct node u, const struct chain *y, struct node v)
{
	uint32_t end;

	if (!ex_geo_boxes_meet(box_at(&x->edges, u), box_at(&y->edges, v)))
		return false;
	if (u.level < v.level)
		return edges_meet(y, v, x, u);
	guard_poll();
	end = end_of_children(&x->edges, u);
	for (uint32_t i = first_child(u); i < end; i++) {
		if (u.level &&
		    edges_meet(x, (struct node){u.level - 1, i}, y, v))
			return true;
		for (uint32_t k = first_child(v);
		     !u.level && k < end_of_children(&y->edges, v); k++)
			if (ex_geo_segments_meet(x->points + i, y->points + k))
				return true;
	}
	return false;
}

struct pairing {
	const struct geo_prepared *other;
	const struct chain *chain;
};

static bool
meets_chain(const struct chain *c, void *arg)
{
	const struct chain *other = ((struct pairing *)arg)->chain;

	return edges_meet(c, root_of(&c->edges), other, root_of(&other->edges));
}

static bool
meets_an_edge(const struct chain *c, void *arg)
{
	struct pairing *p = arg;

	p->chain = c;
	return any_chain(p->other, root_of(&p->other->tree),
	    bounds_of(&c->edges), meets_chain, p);
}

static bool
starts_inside(const struct chain *c, void *arg)
{
	return search(((struct pairing *)arg)->other, *c->points, true) !=
	       GEO_OUTSIDE;
}

static bool
any_chain_near(const struct geo_prepared *g, const struct geo_prepared *other,
    chain_fn *fn)
{
	return any_chain(g, root_of(&g->tree), bounds_of(&other->tree), fn,
	    &(struct pairing){.other = other});
}

/* A chain that meets no edge lies wholly inside or outside each polygon. */
bool
ex_geo_intersects(const struct geo_prepared *x, const struct geo_prepared *y)
{
	return x->n && y->n &&
	       (any_chain_near(x, y, starts_inside) ||
		   any_chain_near(y, x, starts_inside) ||
		   any_chain_near(x, y, meets_an_edge));
}
