/* Tilings of the plane with squares and with hexagons. A hexagon has a flat
 * top, and its size is the length of an edge. Odd columns of hexagons lie half
 * a row higher. */
#include "expr/extension/postgis/float_box.h"
#include "expr/extension/postgis/planar.h"

enum tiling { SQUARES, HEXAGONS };

struct grid {
	enum tiling tiling;
	double size;
	struct geo_point origin;
	int32_t srid;
	/* For the functions that return each cell that meets a box. */
	struct geo_box box;
	int64_t i, j, last_i, last_j;
};

static double
row_height(const struct grid *g)
{
	return g->tiling == HEXAGONS ? g->size * sqrt(3) : g->size;
}

/* Cells compute a common vertex from the same numbers, so they fit exactly. */
static struct err *
make_cell(struct arena *a, const struct grid *g, struct val *out)
{
	static const double dx[] = {-1, -0.5, 0.5, 1, 0.5, -0.5, -1};
	static const double dy[] = {0, -0.5, -0.5, 0, 0.5, 0.5, 0};
	double i = (double)g->i, j = (double)g->j;
	struct geo *cell, *ring;

	if (g->tiling == SQUARES) {
		cell = ex_geo_new_rectangle(a,
		    &(struct geo_box){g->origin.x + g->size * i,
			g->origin.y + g->size * j,
			g->origin.x + g->size * (i + 1),
			g->origin.y + g->size * (j + 1)},
		    NULL);
	} else {
		cell = ex_geo_new(a, GEO_POLYGON, NULL);
		ring = ex_geo_new(a, GEO_LINESTRING, NULL);
		j += g->i % 2 ? 0.5 : 0;
		for (size_t k = 0; k < sizeof dx / sizeof *dx; k++)
			ex_geo_add_point(a, ring,
			    (struct geo_point){
				.x = g->origin.x + g->size * (1.5 * i + dx[k]),
				.y =
				    g->origin.y + row_height(g) * (j + dy[k])});
		ex_geo_add_part(a, cell, ring);
	}
	cell->srid = g->srid;
	return ex_geo_encode(a, cell, out);
}

static struct err *
one_cell(struct arena *a, enum tiling tiling, const struct val *args,
    const char *function, struct val *out)
{
	struct grid g = {tiling, args[0].u.d, .srid = ex_geo_head(args[3]).srid,
	    .i = args[1].u.i, .j = args[2].u.i};

	TRY(ex_geo_decode_point(a, args[3], function, &g.origin));
	return make_cell(a, &g, out);
}

static void
begin_column(struct grid *g)
{
	double shift = g->tiling == HEXAGONS && g->i % 2 == 0 ? 0.5 : 0;

	g->j = (int64_t)floor(g->box.ymin / row_height(g) + shift);
	g->last_j = (int64_t)floor(g->box.ymax / row_height(g) + shift);
}

/* As in PostGIS, the bounds are the box that an index has. */
static struct err *
open_grid(
    struct arena *a, enum tiling tiling, const struct val *args, void **state)
{
	struct geo_head h = ex_geo_head(args[1]);
	struct grid *g = *state = NEW(a, struct grid);
	double first, last;

	*g = (struct grid){tiling, args[0].u.d, .srid = h.srid,
	    .box = ex_geo_float_box(&h.box), .last_i = -1};
	if (!h.has_box || h.is_empty || g->size <= 0)
		return NULL;
	first = g->box.xmin / g->size;
	last = g->box.xmax / g->size;
	if (!(fmax(-first, last) < INT32_MAX &&
		fmax(-g->box.ymin, g->box.ymax) / g->size < INT32_MAX))
		return ERR(a, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "the cell numbers of the grid are out of range for type "
		    "integer");
	if (tiling == HEXAGONS) {
		first = ceil((first - 1) / 1.5);
		last = (last + 1) / 1.5;
	}
	g->i = (int64_t)floor(first);
	g->last_i = (int64_t)floor(last);
	begin_column(g);
	return NULL;
}

SET_NEXT(next_cell)
{
	struct grid *g = state;

	guard_poll();
	if (g->i > g->last_i) {
		*done = true;
		return NULL;
	}
	TRY(make_cell(ctx->arena, g, &out[0]));
	ex_set_int(&out[1], g->i);
	ex_set_int(&out[2], g->j);
	if (g->j++ >= g->last_j) {
		g->i++;
		begin_column(g);
	}
	return NULL;
}

#define TILING(name, tiling, function)                                         \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(n);                                                     \
		return one_cell(ctx->arena, tiling, args, function, out);      \
	}                                                                      \
	SET_OPEN(open_##name)                                                  \
	{                                                                      \
		UNUSED(n);                                                     \
		return open_grid(ctx->arena, tiling, args, state);             \
	}                                                                      \
	static const struct ex_set name##_grid = {open_##name, next_cell, NULL}
TILING(square, SQUARES, "ST_Square");
TILING(hexagon, HEXAGONS, "ST_Hexagon");

#define CELL_FN(id, name)                                                      \
	{                                                                      \
		GEO_FN(0, id, "st_" #name, name, GEOMETRY, FLOAT8, EX_INT4,    \
		    EX_INT4, GEOMETRY),                                        \
		    FN_NAMES("size", "cell_i", "cell_j", "origin"),            \
		    FN_DEFAULTS("POINT(0 0)")                                  \
	}
#define GRID_FN(id, name)                                                      \
	{                                                                      \
		FN_HEAD(id, "postgis.st_" #name "grid", EX_RECORD, FLOAT8,     \
		    GEOMETRY),                                                 \
		    .set = &name##_grid, .strict = true,                       \
		    FN_NAMES("size", "bounds"),                                \
		    FN_COLUMNS({"geom", GEOMETRY, -1}, {"i", EX_INT4, -1},     \
			{"j", EX_INT4, -1})                                    \
	}

static const struct ex_func funcs[] = {
    CELL_FN(2201700, square),
    CELL_FN(2201701, hexagon),
    GRID_FN(2201702, square),
    GRID_FN(2201703, hexagon),
};
GEO_AREA(grid);
