/* The readers of GML 2, GML 3 and KML, for geometries with straight edges. One
 * request to libxml2 lists the elements. Their namespaces are ignored, since
 * fragments seldom declare them. */
#include "base/ascii.h"
#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/extension/postgis/system_name.h"
#include "expr/type_impl.h"
#include "expr/xml/request.h"

enum field { DEPTH, NAME, TEXT, SYSTEM, DIMENSION, CS, TS, DECIMAL, FIELDS };

struct element {
	struct str fields[FIELDS]; /* empty if absent */
	struct element *parent, *first, *next;
};

struct reader {
	struct arena *arena;
	bool is_kml;
	bool has_z; /* all points so far */
	int32_t srid;
};

/* What an element inherits. */
struct scope {
	unsigned depth, dimension;
	bool latitude_first;
};

static struct err *
invalid(const struct reader *r)
{
	return ERR(r->arena, ERRCODE_INVALID_TEXT_REPRESENTATION,
	    "invalid %s representation", r->is_kml ? "KML" : "GML");
}

/* Declares the prefix of the root element, if it has one that is undeclared. */
static struct str
with_namespace(struct arena *a, struct str text)
{
	const char *all = arena_cstr(a, text), *name = all, *attribute;
	size_t prefix, len;

	do
		name = strchr(name, '<');
	while (name && !ascii_is_letter(*++name));
	if (!name)
		return text;
	prefix = strcspn(name, ": \t\r\n/>");
	len = strcspn(name, " \t\r\n/>");
	attribute = arena_printf(a, "xmlns:%.*s", (int)prefix, name);
	if (prefix == len || strstr(name, attribute))
		return text;
	return str_c(arena_printf(a, "%.*s %s=\"urn:undeclared\"%s",
	    (int)(name + len - all), all, attribute, name + len));
}

static struct err *
parse(struct arena *a, struct str text, struct element **root)
{
	struct ex_xml_column columns[FIELDS] = {
	    [DEPTH] = {.path = STR("count(ancestor::*)"), .is_number = true},
	    [NAME] = {.path = STR("local-name()")},
	    [TEXT] = {.path = STR("string(self::*[not(*)])")},
	    [SYSTEM] = {.path = STR("@srsName")},
	    [DIMENSION] = {.path = STR("string(@srsDimension|@dimension)")},
	    [CS] = {.path = STR("@cs")},
	    [TS] = {.path = STR("@ts")},
	    [DECIMAL] = {.path = STR("@decimal")}};
	struct element *open = NULL, **end = root;
	uint64_t n_open = 0, depth = 0;
	struct cur items;

	*root = NULL;
	TRY(ex_xml_run(a,
	    &(struct ex_xml_request){EX_XML_ROWS, with_namespace(a, text),
		STR("/descendant::*"), .columns = columns, .n_columns = FIELDS},
	    &items));
	while (items.left) {
		struct element *e = NEW(a, struct element);

		guard_poll();
		for (int i = 0; i < FIELDS; i++)
			e->fields[i] = ex_xml_next_item(&items).u.s;
		str_u64(e->fields[DEPTH], &depth);
		for (; n_open > depth; n_open--, open = open->parent)
			end = &open->next;
		e->parent = open;
		open = *end = e;
		end = &e->first;
		n_open++;
	}
	ASSERT(*root);
	return NULL;
}

static bool
is(const struct element *e, const char *name)
{
	return str_eq(e->fields[NAME], str_c(name));
}

/* Returns NULL if e is NULL or has no such child. */
static const struct element *
child(const struct element *e, const char *name)
{
	for (e = e ? e->first : NULL; e && !is(e, name);)
		e = e->next;
	return e;
}

static struct err *
enter(struct reader *r, const struct element *e, struct scope *s)
{
	struct str name = e->fields[SYSTEM];
	int32_t srid;
	struct geo_ellipsoid unused;

	guard_poll();
	if (++s->depth > GEO_DEPTH_MAX)
		return ex_geo_too_deep(r->arena);
	if (e->fields[DIMENSION].len)
		s->dimension = (unsigned)(e->fields[DIMENSION].p[0] - '0');
	if (s->dimension != 2 && s->dimension != 3)
		return invalid(r);
	if (!name.len || r->is_kml)
		return NULL;
	TRY(ex_geo_srid_named(r->arena, name, true, &srid));
	if (!srid)
		return ERR(r->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "unknown spatial reference system");
	if (r->srid && r->srid != srid)
		return ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "GML with several spatial reference systems is not "
		    "supported");
	r->srid = srid;
	s->latitude_first = str_has_prefix(name, STR("urn:")) &&
			    ex_geo_known_ellipsoid(srid, &unused);
	return NULL;
}

/* ---- coordinates ---- */

static struct err *
add_point(struct reader *r, struct scope s, const double *c, unsigned n,
    struct geo *leaf)
{
	guard_poll();
	if (n < 2)
		return invalid(r);
	r->has_z = r->has_z && n == 3;
	ex_geo_add_point(r->arena, leaf,
	    (struct geo_point){c[s.latitude_first], c[!s.latitude_first],
		n == 3 ? c[2] : 0, 0});
	return NULL;
}

static bool
take_number(struct reader *r, struct str *text, double *out)
{
	*text = ex_trim(*text);
	str_take_char(text, '+');
	return ex_geo_take_number(r->arena, text, out);
}

/* <coordinates> has tuples with commas, unless it names other separators. */
static struct err *
read_tuples(
    struct reader *r, struct scope s, const struct element *e, struct geo *leaf)
{
	char *copy = arena_cstr(r->arena, e->fields[TEXT]);
	struct str text;

	for (char *c = copy; *c; c++)
		for (int f = CS; f <= DECIMAL; f++)
			if (str_eq(e->fields[f], str_of(c, 1))) {
				*c = ", ."[f - CS];
				break;
			}
	for (text = ex_trim(str_c(copy)); text.len;) {
		double c[3];
		unsigned n = 0;

		do {
			if (n == 3 || !take_number(r, &text, &c[n++]))
				return invalid(r);
			text = ex_trim(text);
		} while (str_take_char(&text, ','));
		TRY(add_point(r, s, c, n, leaf));
	}
	return NULL;
}

/* <pos> and <posList> have numbers with white space between them. */
static struct err *
read_list(
    struct reader *r, struct scope s, const struct element *e, struct geo *leaf)
{
	for (struct str text = ex_trim(e->fields[TEXT]); text.len;) {
		unsigned n = 0, most = is(e, "pos") ? 3 : s.dimension;
		double c[3];

		for (; n < most && text.len; n++)
			if (!take_number(r, &text, &c[n]) ||
			    (text.len && !ascii_is_space(*text.p)))
				return invalid(r);
		if (n < s.dimension)
			return invalid(r);
		TRY(add_point(r, s, c, n, leaf));
	}
	return NULL;
}

/* <coord> has an element for each axis. */
static struct err *
read_coord(
    struct reader *r, struct scope s, const struct element *e, struct geo *leaf)
{
	static const char *const axes[] = {"X", "Y", "Z"};
	const struct element *axis;
	unsigned n = 0;
	double c[3];

	for (; n < 3 && (axis = child(e, axes[n])); n++) {
		struct str text = axis->fields[TEXT];

		if (!take_number(r, &text, &c[n]) || text.len)
			return invalid(r);
	}
	return add_point(r, s, c, n, leaf);
}

static struct err *
read_points(struct reader *r, struct scope outer, const struct element *e,
    struct geo *leaf)
{
	for (e = e->first; e; e = e->next) {
		struct scope s = outer;

		TRY(enter(r, e, &s));
		if (is(e, "coordinates"))
			TRY(read_tuples(r, s, e, leaf));
		else if (is(e, "pos") || is(e, "posList"))
			TRY(read_list(r, s, e, leaf));
		else if (is(e, "coord"))
			TRY(read_coord(r, s, e, leaf));
		else if (is(e, "pointProperty") || is(e, "pointRep") ||
			 is(e, "Point"))
			TRY(read_points(r, s, e, leaf));
	}
	return NULL;
}

/* ---- geometries ---- */

/* Joins the segments of a <Curve>. Each begins where the last one ends. */
static struct err *
read_segments(
    struct reader *r, struct scope s, const struct element *e, struct geo *line)
{
	for (e = e->first; e; e = e->next) {
		uint32_t before = line->n;
		struct geo_point joint =
		    before ? line->points[--line->n] : (struct geo_point){0};

		if (!is(e, "LineStringSegment"))
			return ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "reading curved segments of GML is not supported");
		TRY(read_points(r, s, e, line));
		if (line->n <= before ||
		    (before &&
			!ex_geo_same_place(joint, line->points[before - 1])))
			return invalid(r);
	}
	return NULL;
}

/* KML's rings may be open. */
static struct err *
read_ring(struct reader *r, struct scope s, const struct element *e,
    struct geo *polygon)
{
	struct geo *ring = ex_geo_new(r->arena, GEO_LINESTRING, NULL);

	TRY(e ? read_points(r, s, e, ring) : NULL);
	if (ring->n < 4)
		return invalid(r);
	if (!ex_geo_same_place(ring->points[0], ring->points[ring->n - 1])) {
		if (!r->is_kml)
			return invalid(r);
		ex_geo_add_point(r->arena, ring, ring->points[0]);
	}
	ex_geo_add_part(r->arena, polygon, ring);
	return NULL;
}

static struct err *
read_rings(struct reader *r, struct scope s, const struct element *e,
    struct geo *polygon)
{
	const struct element *outer = child(e, "exterior");

	outer = outer ? outer : child(e, "outerBoundaryIs");
	TRY(read_ring(r, s, child(outer, "LinearRing"), polygon));
	for (e = e->first; e && polygon->kind == GEO_POLYGON; e = e->next)
		if (is(e, "interior") || is(e, "innerBoundaryIs"))
			for (const struct element *k = e->first; k; k = k->next)
				TRY(read_ring(r, s, k, polygon));
	return NULL;
}

static enum geo_kind
kind_of(const struct reader *r, const struct element *e)
{
	static const struct {
		const char *name;
		enum geo_kind kind;
	} names[] = {{"Point", GEO_POINT}, {"LineString", GEO_LINESTRING},
	    {"Polygon", GEO_POLYGON}, {"MultiGeometry", GEO_COLLECTION},
	    /* KML has only those four. */
	    {"Curve", GEO_LINESTRING}, {"LinearRing", GEO_POLYGON},
	    {"Surface", GEO_POLYGON}, {"PolygonPatch", GEO_POLYGON},
	    {"Triangle", GEO_TRIANGLE}, {"MultiPoint", GEO_MULTIPOINT},
	    {"MultiLineString", GEO_MULTILINESTRING},
	    {"MultiCurve", GEO_MULTILINESTRING},
	    {"MultiPolygon", GEO_MULTIPOLYGON},
	    {"MultiSurface", GEO_MULTIPOLYGON}, {"Tin", GEO_TIN},
	    {"TriangulatedSurface", GEO_TIN},
	    {"PolyhedralSurface", GEO_POLYHEDRALSURFACE}};

	for (size_t i = 0; i < (r->is_kml ? 4 : sizeof names / sizeof *names);
	     i++)
		if (is(e, names[i].name))
			return names[i].kind;
	return GEO_ANY;
}

static struct err *read_geometry(struct reader *r, struct scope s,
    const struct element *e, struct geo **out);

/* The parts are children of e, or are wrapped in members or lists of patches.
 */
static struct err *
read_parts(struct reader *r, struct scope s, const struct element *e,
    struct geo *whole)
{
	for (e = e->first; e; e = e->next) {
		struct scope inner = s;
		struct geo *part;

		if (kind_of(r, e) == GEO_ANY) {
			TRY(enter(r, e, &inner));
			TRY(read_parts(r, inner, e, whole));
			continue;
		}
		TRY(read_geometry(r, s, e, &part));
		if (!ex_geo_may_hold(whole->kind, part->kind))
			return invalid(r);
		ex_geo_add_part(r->arena, whole, part);
	}
	return NULL;
}

static struct err *
read_geometry(
    struct reader *r, struct scope s, const struct element *e, struct geo **out)
{
	struct geo *g = *out = ex_geo_new(r->arena, kind_of(r, e), NULL);
	const struct element *inner;

	TRY(enter(r, e, &s));
	if (g->kind == GEO_ANY)
		return invalid(r);
	if (ex_geo_is_collection(g->kind))
		return read_parts(r, s, e, g);
	if (!e->first)
		return r->is_kml ? invalid(r) : NULL;
	if (is(e, "LinearRing"))
		return read_ring(r, s, e, g);
	if (is(e, "Surface")) {
		inner = child(child(e, "patches"), "PolygonPatch");
		return inner && !inner->next ? read_rings(r, s, inner, g)
					     : invalid(r);
	}
	if (!ex_geo_is_leaf(g->kind))
		return read_rings(r, s, e, g);
	inner = child(e, "segments");
	TRY(inner ? read_segments(r, s, inner, g) : read_points(r, s, e, g));
	return (g->kind == GEO_POINT ? g->n == 1 : g->n > 1) ? NULL
							     : invalid(r);
}

/* A collection of KML becomes the simplest geometry with the same parts. */
static struct geo *
simplest(struct geo *g)
{
	if (g->kind != GEO_COLLECTION || !g->n)
		return g;
	for (uint32_t i = 0; i < g->n; i++)
		g->parts[i] = simplest(g->parts[i]);
	for (uint32_t i = 0; i < g->n; i++)
		if (g->parts[i]->kind != g->parts[0]->kind)
			return g;
	if (g->parts[0]->kind <= GEO_POLYGON)
		g->kind = ex_geo_multi_kind(g->parts[0]->kind);
	return g->n == 1 ? g->parts[0] : g;
}

static struct err *
read_document(struct reader *r, struct str text, int32_t srid, struct val *out)
{
	struct element *root;
	struct geo *g;

	TRY(parse(r->arena, text, &root));
	TRY(read_geometry(r, (struct scope){.dimension = 2}, root, &g));
	g = r->is_kml ? simplest(g) : g;
	g->has_z = r->has_z && !ex_geo_is_empty(g);
	g->srid = srid ? ex_geo_clamp_srid(srid) : r->srid;
	return ex_geo_encode(r->arena, g, out);
}

BODY(from_gml)
{
	return read_document(&(struct reader){ctx->arena, .has_z = true},
	    args[0].u.s, n > 1 ? (int32_t)args[1].u.i : 0, out);
}

BODY(from_kml)
{
	UNUSED(n);
	return read_document(
	    &(struct reader){ctx->arena, .is_kml = true, .has_z = true},
	    args[0].u.s, GEO_SRID_WGS84, out);
}

#define READER(id, name, body, ...)                                            \
	FN_IS(EX_BY_HOST | EX_SANDBOXED, id, "postgis." name, body,            \
	    EX_GEOMETRY, __VA_ARGS__)

static const struct ex_func funcs[] = {
    READER(GEO_FN_FIRST_FROM_GML, "st_geomfromgml", from_gml, EX_TEXT),
    READER(2200361, "st_geomfromgml", from_gml, EX_TEXT, EX_INT4),
    READER(2200362, "st_gmltosql", from_gml, EX_TEXT),
    READER(GEO_FN_LAST_FROM_GML, "st_gmltosql", from_gml, EX_TEXT, EX_INT4),
    READER(2200364, "st_geomfromkml", from_kml, EX_TEXT),
};
GEO_AREA(markup_in);
