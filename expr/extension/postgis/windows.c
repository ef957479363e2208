#include "expr/extension/postgis/windows.h"

#include "base/guard.h"
#include "expr/extension/extension.h"
#include "expr/extension/postgis/geocentric.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/sphere.h"
#include "expr/inverted/region.h"
#include "expr/inverted/request.h"

/* Far more than the absolute and the relative error of any test. */
#define TOLERANCE 1e-9
#define ROUNDING  1e-12
/* Twice the relative error of rounding outward to float4. */
#define FLOAT_ROUNDING 0x1p-22
/* From here on, a number may reach the end of float4's range. PostGIS also
 * takes that for the distance of an empty value. */
#define FAR 1e37

enum { WEST = 1, EAST = 2, SOUTH = 4, NORTH = 8, ALL_SIDES = 15 };

static const struct geo_box whole_plane = {
    -INFINITY, -INFINITY, INFINITY, INFINITY};
static const struct geo_box nowhere = {
    -INFINITY, -INFINITY, -INFINITY, -INFINITY};

/* ---- rectangles ---- */

static struct geo_boxes
one_box(struct geo_box box)
{
	return (struct geo_boxes){{box}, 1};
}

static struct geo_boxes
split_at_date_line(struct geo_box box)
{
	struct geo_boxes both = {{box, box}, 2};

	if (box.xmin <= box.xmax)
		return one_box(box);
	both.items[0].xmax = fmax(180, box.xmin);
	both.items[1].xmin = fmin(-180, box.xmax);
	return both;
}

/* The comparisons also reject a box with a NaN. */
static bool
has_bounds(const struct geo_head *h)
{
	return h->has_box && h->box.ymin <= h->box.ymax &&
	       !isnan(h->box.xmin) && !isnan(h->box.xmax);
}

struct geo_boxes
ex_geo_rectangles(struct val v)
{
	struct geo_head h = ex_geo_head(v);

	if (h.is_empty || !has_bounds(&h))
		return one_box(h.is_empty ? nowhere : whole_plane);
	return split_at_date_line(h.box);
}

static struct ex_rect
rect_of(const struct geo_box *b)
{
	return (struct ex_rect){{b->xmin, b->ymin}, {b->xmax, b->ymax}};
}

void
ex_geo_terms(struct ex_term_set *out, struct val v)
{
	struct geo_boxes all = ex_geo_rectangles(v);

	for (uint32_t i = 0; i < all.n; i++) {
		struct ex_window w = ex_window_of(rect_of(&all.items[i]));

		ex_window_put_term(&out->term, &w);
		ex_term_set_add(out);
	}
}

/* ---- tests ---- */

#define NEAR(name)                                                             \
	{                                                                      \
		"postgis." name, .sides = { ALL_SIDES, ALL_SIDES }             \
	}
#define WITHIN(name)                                                           \
	{                                                                      \
		"postgis." name, {ALL_SIDES, ALL_SIDES}, false, true           \
	}
#define BOXES(name, first, second)                                             \
	{                                                                      \
		"postgis.geometry_" name, {first, second}, .rounds = true      \
	}
#define MEETING(name) BOXES(name, ALL_SIDES, ALL_SIDES)

static const struct geo_test tests[] = {MEETING("overlaps"),
    NEAR("st_intersects"), WITHIN("st_dwithin"), NEAR("st_contains"),
    NEAR("st_within"), NEAR("st_covers"), NEAR("st_coveredby"),
    NEAR("st_containsproperly"), NEAR("st_touches"), NEAR("st_crosses"),
    NEAR("st_overlaps"), NEAR("st_equals"), NEAR("st_orderingequals"),
    NEAR("st_3dintersects"), WITHIN("st_dfullywithin"), WITHIN("st_3ddwithin"),
    WITHIN("st_3ddfullywithin"), NEAR("geometry_eq"), NEAR("geography_eq"),
    MEETING("contains"), MEETING("within"), MEETING("same"),
    MEETING("overlaps_nd"), MEETING("contains_nd"), MEETING("within_nd"),
    MEETING("same_nd"), MEETING("overlaps_3d"), MEETING("contains_3d"),
    MEETING("contained_3d"), MEETING("same_3d"), BOXES("left", EAST, WEST),
    BOXES("overleft", EAST, WEST), BOXES("right", WEST, EAST),
    BOXES("overright", WEST, EAST), BOXES("below", NORTH, SOUTH),
    BOXES("overbelow", NORTH, SOUTH), BOXES("above", SOUTH, NORTH),
    BOXES("overabove", SOUTH, NORTH)};

const struct geo_test *
ex_geo_test_of(const struct ex_func *f)
{
	if (f->stored || f->n_args < 2 || f->args[0] != f->args[1] ||
	    (f->args[0] != EX_GEOMETRY && f->args[0] != EX_GEOGRAPHY))
		return NULL;
	for (size_t i = 0; i < sizeof tests / sizeof *tests; i++)
		if (strcmp(f->name, tests[i].name) == 0)
			return &tests[i];
	return NULL;
}

bool
ex_geo_test_is_local(const struct geo_test *t)
{
	return t->sides[0] == ALL_SIDES;
}

/* Moves an upper edge outward. Both values' edges may have been rounded. */
static double
limit_at(const struct geo_test *t, double edge, double distance, bool limited)
{
	double size = fabs(edge) + distance;

	if (!limited || isinf(size) || (t->rounds && size >= FAR))
		return INFINITY;
	return edge + distance + TOLERANCE +
	       size * (t->rounds ? 2 * FLOAT_ROUNDING : ROUNDING);
}

struct geo_boxes
ex_geo_windows(
    const struct geo_test *t, uint32_t side, struct val v, double distance)
{
	struct geo_head h = ex_geo_head(v);
	unsigned sides = t->sides[side];

	distance = !t->has_distance || distance < 0 ? 0 : distance;
	if (!(distance < FAR))
		return one_box(whole_plane);
	if (h.is_empty || !has_bounds(&h))
		return ex_geo_rectangles(v);
	if (v.type == EX_GEOGRAPHY)
		return split_at_date_line(
		    ex_geo_widen_box(&h.box, h.srid, distance));
	return one_box(
	    (struct geo_box){-limit_at(t, -h.box.xmin, distance, sides & WEST),
		-limit_at(t, -h.box.ymin, distance, sides & SOUTH),
		limit_at(t, h.box.xmax, distance, sides & EAST),
		limit_at(t, h.box.ymax, distance, sides & NORTH)});
}

/* ---- queries ---- */

static struct ex_term_query
query_of(struct arena *a, uint32_t column, struct geo_boxes windows)
{
	struct ex_term_query *args = NEW_N(a, struct ex_term_query, windows.n);

	for (uint32_t i = 0; i < windows.n; i++) {
		if (ex_geo_box_covers(&windows.items[i], &whole_plane))
			return (struct ex_term_query){.op = EX_TERM_ANY};
		args[i] = ex_term_window(a, column, rect_of(&windows.items[i]));
	}
	return ex_term_combine(EX_TERM_OR, args, windows.n);
}

/* If two geocentric boxes overlap, each place of one shape lies within its own
 * diameter of the other box. So each group of size classes gets windows of its
 * own. A diameter is at most the height plus the width of two rectangles. */
static struct ex_term_query
geocentric_query(struct arena *a, uint32_t column, struct val v)
{
	static const uint8_t last_classes[] = {
	    0, 7, 8, 9, 10, 11, 12, 13, 14, EX_BOX_CLASS_MAX};
	const double unit =
	    1 / (double)(ex_window_coordinate(1) - ex_window_coordinate(0));
	struct ex_term_query *args =
	    NEW_N(a, struct ex_term_query, 2 * sizeof last_classes);
	struct geo_cuboid c;
	uint32_t n = 0;

	if (!ex_geo_geocentric_box(a, v, &c))
		return (struct ex_term_query){.op = EX_TERM_NONE};
	for (size_t i = 0; i < sizeof last_classes; i++) {
		double size =
		    ((double)ex_box_longest(last_classes[i]) + 2) * unit;
		struct geo_boxes windows = split_at_date_line(
		    ex_geo_places_in(c, 3 * size * GEO_DEGREE));

		for (uint32_t k = 0; k < windows.n; k++)
			args[n++] = ex_term_window_in_classes(a, column,
			    rect_of(&windows.items[k]),
			    (uint8_t)(i ? last_classes[i - 1] + 1 : 0),
			    last_classes[i]);
	}
	return ex_term_combine(EX_TERM_OR, args, n);
}

struct ex_term_query
ex_geo_query(struct arena *a, const struct ex_term_condition *c)
{
	const struct geo_test *t = ex_geo_test_of(c->call->u.func);

	if (c->call->u.func->id == GEO_FN_GEOGRAPHY_OVERLAPS)
		return geocentric_query(a, c->column, c->value);
	if (!t)
		return (struct ex_term_query){.op = EX_TERM_ANY};
	return query_of(a, c->column,
	    ex_geo_windows(t, c->side, c->value,
		t->has_distance ? c->call->args[2]->u.con.u.d : 0));
}

struct geo_boxes
ex_geo_distance_windows(
    const struct ex_func *measure, struct val v, double limit)
{
	const struct geo_test t = {measure->name, {ALL_SIDES, ALL_SIDES},
	    measure->id == GEO_FN_DISTANCE_BOX, true};

	return ex_geo_windows(&t, 0, v, limit);
}

struct ex_term_query
ex_geo_distance_query(struct arena *a, uint32_t column,
    const struct ex_func *measure, struct val v, double limit)
{
	return query_of(a, column, ex_geo_distance_windows(measure, v, limit));
}
