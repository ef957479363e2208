/* The type geometry_dump, and the functions that take a geometry apart into
 * rows of it. */
#include "expr/array/array.h"
#include "expr/extension/postgis/planar.h"
#include "expr/record/composite.h"

static const struct cl_column fields[] = {
    EX_COMPOSITE_FIELD(1, "path", EX_INT4_ARRAY),
    EX_COMPOSITE_FIELD(2, "geom", GEOMETRY),
};
static const struct ex_composite geometry_dump =
    EX_COMPOSITE(EX_GEOMETRY_DUMP, "geometry_dump", fields);

enum unit { MEMBERS, POINTS, SEGMENTS, RINGS };

/* A depth-first walk. Each level counts the parts or points that it has
 * entered, so the counts are the path. */
struct walk {
	enum unit unit;
	uint32_t depth;
	struct level {
		const struct geo *node;
		uint32_t entered;
	} levels[GEO_DEPTH_MAX + 1];
};

/* Makes a row with the path of the current position. */
static struct err *
make_row(
    struct arena *a, const struct walk *w, const struct geo *g, struct val *out)
{
	struct val *path = NEW_N(a, struct val, w->depth), row[2];

	for (uint32_t i = 1; i < w->depth; i++)
		path[i - 1] = val_int(
		    EX_INT4, w->levels[i].entered - (w->unit == RINGS ? 1 : 0));
	TRY(ex_array_make(a, EX_INT4, path, w->depth - 1, &row[0]));
	TRY(ex_geo_encode(a, g, &row[1]));
	return ex_record_make(a, EX_GEOMETRY_DUMP, NULL, row, 2, out);
}

/* Returns what the row for item i of a node shows, or NULL if the walk has to
 * enter that item. */
static const struct geo *
item_of(struct arena *a, enum unit unit, const struct geo *node, uint32_t i)
{
	struct geo *g;

	if (unit == MEMBERS)
		return ex_geo_has_members(node->parts[i]->kind)
			   ? NULL
			   : node->parts[i];
	if (unit == RINGS && node->kind == GEO_POLYGON) {
		g = ex_geo_new(a, GEO_POLYGON, node);
		ex_geo_add_part(a, g, node->parts[i]);
		return g;
	}
	if (!ex_geo_is_leaf(node->kind))
		return NULL;
	if (unit == POINTS)
		return ex_geo_new_point(a, node->points[i], node);
	g = ex_geo_new(a, GEO_LINESTRING, node);
	g->points = node->points + i;
	g->n = 2;
	return g;
}

SET_NEXT(next_row)
{
	struct walk *w = state;

	while (w->depth) {
		struct level *top = &w->levels[w->depth - 1];
		bool pairs =
		    w->unit == SEGMENTS && ex_geo_is_leaf(top->node->kind);
		const struct geo *g;

		guard_poll();
		if (top->entered + pairs >= top->node->n) {
			w->depth--;
			continue;
		}
		g = item_of(ctx->arena, w->unit, top->node, top->entered++);
		if (g)
			return make_row(ctx->arena, w, g, out);
		w->levels[w->depth++] =
		    (struct level){top->node->parts[top->entered - 1], 0};
	}
	*done = true;
	return NULL;
}

/* Level 0 is a collection around the geometry, and is not part of the path. */
static struct err *
begin_walk(struct arena *a, struct val v, enum unit unit, void **state)
{
	struct walk *w = *state = NEW(a, struct walk);
	struct geo *g, *top = ex_geo_new(a, GEO_COLLECTION, NULL);

	if (unit == RINGS)
		TRY(ex_geo_decode_kind(a, v, GEO_POLYGON, "ST_DumpRings", &g));
	else
		g = ex_geo_decode(a, v);
	if (unit == SEGMENTS && g->kind != GEO_TRIANGLE && g->kind != GEO_TIN)
		TRY(ex_geo_need_linear(a, g, "ST_DumpSegments"));
	ex_geo_add_part(a, top, g);
	w->unit = unit;
	w->levels[0].node = top;
	w->depth = !ex_geo_is_empty(g);
	return NULL;
}

#define DUMP(name, unit)                                                       \
	SET_OPEN(open_##name)                                                  \
	{                                                                      \
		UNUSED(n);                                                     \
		return begin_walk(ctx->arena, args[0], unit, state);           \
	}                                                                      \
	static const struct ex_set name = {open_##name, next_row, NULL}
DUMP(members, MEMBERS);
DUMP(points, POINTS);
DUMP(segments, SEGMENTS);
DUMP(rings, RINGS);

static const struct ex_func funcs[] = {
    FN_SET(2201550, "postgis.st_dump", &members, EX_GEOMETRY_DUMP, GEOMETRY),
    FN_SET(
	2201551, "postgis.st_dumppoints", &points, EX_GEOMETRY_DUMP, GEOMETRY),
    FN_SET(2201552, "postgis.st_dumpsegments", &segments, EX_GEOMETRY_DUMP,
	GEOMETRY),
    FN_SET(2201553, "postgis.st_dumprings", &rings, EX_GEOMETRY_DUMP, GEOMETRY),
};
static const struct ex_type *const types[] = {&geometry_dump.type};
GEO_AREA(dump, EX_WITH(types));
