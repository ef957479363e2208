/* Linear referencing: positions on a line as fractions of its planar length. */
#include "expr/extension/postgis/planar.h"

static struct err *
need_fraction(struct arena *a, double fraction, const char *function)
{
	if (fraction >= 0 && fraction <= 1)
		return NULL;
	return GEO_INVALID(a, "%s needs a fraction between 0 and 1", function);
}

BODY(locate_point)
{
	struct arena *a = ctx->arena;
	struct geo *line, *point;
	double least = INFINITY, walked = 0, before = 0;

	UNUSED(n);
	TRY(ex_geo_decode_kind(
	    a, args[0], GEO_LINESTRING, "ST_LineLocatePoint", &line));
	TRY(ex_geo_decode_kind(
	    a, args[1], GEO_POINT, "ST_LineLocatePoint", &point));
	TRY(ex_geo_need_same_srid(a, line->srid, point->srid));
	for (uint32_t i = 1; point->n && i < line->n; i++) {
		struct geo_point p = line->points[i - 1], q = line->points[i];
		struct geo_point foot = ex_geo_nearest_on(p, q, *point->points);
		double gap = ex_geo_squared_gap(foot, *point->points);

		if (gap < least) {
			least = gap;
			before = walked + ex_geo_gap(p, foot);
		}
		walked += ex_geo_gap(p, q);
	}
	ex_set_double(
	    out, walked == 0 ? point->n && line->n == 2 : before / walked);
	return NULL;
}
GEO_TEXT_FORM(locate_point, 2)

/* A position that moves forward on a line that is not empty. */
struct walker {
	const struct geo *line;
	uint32_t at;   /* the last vertex passed */
	double walked; /* up to that vertex */
};

/* Returns the point at that distance from the start. Where several vertices lie
 * there, it is the last one with `eager`, and else the first. */
static struct geo_point
walk_to(struct walker *w, double distance, bool eager)
{
	const struct geo_point *p = w->line->points;

	for (; w->at + 1 < w->line->n; w->at++) {
		double length = ex_geo_gap(p[w->at], p[w->at + 1]);

		if (!eager && distance <= w->walked)
			break;
		if (distance < w->walked + length)
			return ex_geo_between(p[w->at], p[w->at + 1],
			    (distance - w->walked) / length);
		w->walked += length;
	}
	return p[w->at];
}

/* A third argument says whether to repeat the step along the whole line. */
BODY(interpolate)
{
	struct arena *a = ctx->arena;
	double step = args[1].u.d, count = 1, length;
	struct walker w = {NULL, 0, 0};
	struct geo *line, *all;

	TRY(need_fraction(a, step, "ST_LineInterpolatePoint"));
	TRY(ex_geo_decode_kind(
	    a, args[0], GEO_LINESTRING, "ST_LineInterpolatePoint", &line));
	if (line->n == 0 || step == 0) {
		line->kind = GEO_POINT;
		line->n = line->n > 0;
		return ex_geo_encode(a, line, out);
	}
	if (n > 2 && args[2].u.b)
		count = floor(1 / step);
	if (count > GEO_POINTS_MAX)
		return ex_geo_too_many_points(a, "ST_LineInterpolatePoints");
	w.line = line;
	length = ex_geo_line_length(line);
	all = ex_geo_new(a, GEO_MULTIPOINT, line);
	for (uint32_t i = 1; i <= count; i++, guard_poll())
		ex_geo_add_part(a, all,
		    ex_geo_new_point(
			a, walk_to(&w, i * step * length, true), line));
	return ex_geo_encode(a, all->n == 1 ? all->parts[0] : all, out);
}
GEO_TEXT_FORM(interpolate, 1)

BODY(interpolate_all_of_text)
{
	const struct val all[] = {args[0], args[1], val_bool(true)};

	return interpolate_of_text(ctx, all, n + 1, out);
}

/* The piece between two distances from the start; a point if it is no longer.
 */
static struct geo *
piece_of(struct arena *a, const struct geo *line, double from, double to)
{
	struct geo *piece = ex_geo_new(a, GEO_LINESTRING, line);
	struct walker w = {line, 0, 0};
	struct geo_point last;
	uint32_t first;

	ex_geo_add_distinct(a, piece, walk_to(&w, from, false));
	first = w.at;
	last = walk_to(&w, to, false);
	for (uint32_t i = first + 1; i <= w.at; i++)
		ex_geo_add_distinct(a, piece, line->points[i]);
	ex_geo_add_distinct(a, piece, last);
	if (piece->n == 1)
		piece->kind = GEO_POINT;
	return piece;
}

static struct geo *
pieces_of(struct arena *a, const struct geo *lines, double from, double to)
{
	struct geo *all = ex_geo_new(a, GEO_MULTILINESTRING, lines);
	double total = 0, start = 0;

	for (uint32_t i = 0; i < lines->n; i++, guard_poll())
		total += ex_geo_line_length(lines->parts[i]);
	from *= total;
	to *= total;
	for (uint32_t i = 0; i < lines->n && start <= to; i++, guard_poll()) {
		const struct geo *line = lines->parts[i];
		double end = start + ex_geo_line_length(line);

		if (line->n && from <= end) {
			struct geo *piece = piece_of(a, line,
			    from < end ? from - start
				       : ex_geo_line_length(line),
			    to < end ? to - start : ex_geo_line_length(line));

			ex_geo_add_part(a, all, piece);
			if (piece->kind == GEO_POINT)
				all->kind = GEO_COLLECTION;
		}
		start = end;
	}
	return all;
}

BODY(substring)
{
	struct arena *a = ctx->arena;
	double from = args[1].u.d, to = args[2].u.d, length;
	struct geo *g;

	UNUSED(n);
	TRY(need_fraction(a, from, "ST_LineSubstring"));
	TRY(need_fraction(a, to, "ST_LineSubstring"));
	if (from > to)
		return GEO_INVALID(
		    a, "ST_LineSubstring needs a start before its end");
	if (ex_geo_head(args[0]).kind == GEO_MULTILINESTRING) {
		g = ex_geo_decode(a, args[0]);
		return ex_geo_is_empty(g)
			   ? NULL
			   : ex_geo_encode(a, pieces_of(a, g, from, to), out);
	}
	TRY(ex_geo_decode_kind(
	    a, args[0], GEO_LINESTRING, "ST_LineSubstring", &g));
	if (g->n == 0)
		return NULL;
	length = ex_geo_line_length(g);
	return ex_geo_encode(
	    a, piece_of(a, g, from * length, to * length), out);
}
GEO_TEXT_FORM(substring, 1)

static const struct ex_func funcs[] = {
    {GEO_FN(0, 2201400, "st_linelocatepoint", locate_point, FLOAT8, GEOMETRY,
	 GEOMETRY),
	FN_NAMES("geom1", "geom2")},
    {GEO_FN(0, 2201401, "st_lineinterpolatepoint", interpolate, GEOMETRY,
	GEOMETRY, FLOAT8)},
    {GEO_FN(0, 2201402, "st_lineinterpolatepoints", interpolate, GEOMETRY,
	 GEOMETRY, FLOAT8, EX_BOOL),
	FN_NAMES("", "", "repeat"), FN_DEFAULTS("true")},
    {GEO_FN(0, 2201403, "st_linesubstring", substring, GEOMETRY, GEOMETRY,
	FLOAT8, FLOAT8)},
    {GEO_FN(0, 2201404, "st_linelocatepoint", locate_point_of_text, FLOAT8,
	EX_TEXT, EX_TEXT)},
    {GEO_FN(0, 2201405, "st_lineinterpolatepoint", interpolate_of_text,
	GEOMETRY, EX_TEXT, FLOAT8)},
    {GEO_FN(0, 2201406, "st_lineinterpolatepoints", interpolate_all_of_text,
	GEOMETRY, EX_TEXT, FLOAT8)},
    {GEO_FN(0, 2201407, "st_linesubstring", substring_of_text, GEOMETRY,
	EX_TEXT, FLOAT8, FLOAT8)},
};
GEO_AREA(referencing);
