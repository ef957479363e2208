/* GeoJSON (RFC 7946), with the member "crs" of its first edition. */
#include <math.h>

#include "expr/extension/postgis/boxes.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/extension/postgis/system_name.h"
#include "expr/json/json_lex.h"
#include "expr/json/jsonb.h"
#include "expr/json/to_json.h"
#include "expr/record/layout.h"
#include "expr/record/record.h"

#define DEFAULT_DECIMALS 9
/* A bounding box is padded with zeros, but to no more places than this. */
#define BOX_DECIMALS_MAX 100

enum option {
	WITH_BOX = 1,
	SHORT_CRS = 2,
	LONG_CRS = 4,
	CRS_UNLESS_WGS84 = 8,
	/* Not for users: a system without a name is no error. */
	CRS_IF_NAMED = 16
};

#define INVALID(a, ...) ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, __VA_ARGS__)

/* ---- reading ---- */

/* A JSON value. The members of an object and the elements of an array are a
 * list. */
struct json {
	enum js_tok tok; /* its first token */
	struct str key, text;
	struct json *parent, *first, *next;
};

struct builder {
	struct arena *arena;
	struct json *open, **end;
	struct str key;
};

static struct json *
append(struct builder *b, enum js_tok tok)
{
	struct json *j = NEW(b->arena, struct json);

	guard_poll();
	*j = (struct json){tok, b->key, .parent = b->open};
	*b->end = j;
	b->end = &j->next;
	b->key = STR_NONE;
	return j;
}

static void
on_open(void *arg, bool object)
{
	struct builder *b = arg;

	b->open = append(b, object ? JS_LBRACE : JS_LBRACKET);
	b->end = &b->open->first;
}

static void
on_close(void *arg)
{
	struct builder *b = arg;

	b->end = &b->open->next;
	b->open = b->open->parent;
}

static void
on_key(void *arg, struct str key)
{
	struct builder *b = arg;

	b->key = str_of(arena_cstr(b->arena, key), key.len);
}

static struct err *
on_scalar(void *arg, enum js_tok tok, struct str value)
{
	struct builder *b = arg;

	append(b, tok)->text =
	    tok == JS_STRING ? str_of(arena_cstr(b->arena, value), value.len)
			     : value;
	return NULL;
}

/* Names ignore case. Returns NULL if j is NULL, or the member is null. */
static const struct json *
member(const struct json *j, const char *name)
{
	const struct json *found = NULL;

	for (j = j ? j->first : NULL; j; j = j->next)
		if (str_ieq(j->key, str_c(name)))
			found = j;
	return found && found->tok != JS_NULL ? found : NULL;
}

/* As in PostGIS, a string may hold a number, and anything else is 0 or 1. */
static double
ordinate(struct arena *a, const struct json *j)
{
	struct str text = j->text;
	double d;

	return ex_geo_take_number(a, &text, &d) && !text.len
		   ? d
		   : j->tok == JS_TRUE;
}

static struct err *
too_shallow(struct arena *a)
{
	return INVALID(
	    a, "The 'coordinates' in GeoJSON are not sufficiently nested");
}

static struct err *
read_position(
    struct arena *a, const struct json *j, struct geo *leaf, bool *has_z)
{
	const struct json *x = j->first, *y = x ? x->next : NULL;

	if (j->tok != JS_LBRACKET)
		return too_shallow(a);
	if (!y)
		return x ? INVALID(a, "Too few ordinates in GeoJSON") : NULL;
	*has_z = *has_z || y->next;
	ex_geo_add_point(a, leaf,
	    (struct geo_point){ordinate(a, x), ordinate(a, y),
		y->next ? ordinate(a, y->next) : 0, 0});
	return NULL;
}

static struct err *
read_coordinates(
    struct arena *a, const struct json *j, struct geo *g, bool *has_z)
{
	enum geo_kind inner = g->kind == GEO_MULTIPOINT     ? GEO_POINT
			      : g->kind == GEO_MULTIPOLYGON ? GEO_POLYGON
							    : GEO_LINESTRING;

	if (g->kind == GEO_POINT)
		return read_position(a, j, g, has_z);
	if (j->tok != JS_LBRACKET)
		return too_shallow(a);
	for (j = j->first; j; j = j->next) {
		struct geo *part;

		guard_poll();
		if (g->kind == GEO_LINESTRING) {
			TRY(read_position(a, j, g, has_z));
			continue;
		}
		part = ex_geo_new(a, inner, NULL);
		TRY(read_coordinates(a, j, part, has_z));
		if (g->kind != GEO_POLYGON || part->n)
			ex_geo_add_part(a, g, part);
		else if (!g->n)
			break; /* an empty polygon has no holes */
	}
	return NULL;
}

static struct err *
read_geometry(struct arena *a, const struct json *j, unsigned depth,
    bool *has_z, struct geo **out)
{
	const struct json *type = member(j, "type"), *list;
	enum geo_kind kind = GEO_COLLECTION;
	const char *list_name;
	struct geo *part;

	if (depth > GEO_DEPTH_MAX)
		return ex_geo_too_deep(a);
	guard_poll();
	while (kind &&
	       !(type && str_ieq(type->text, str_c(ex_geo_kind_name(kind)))))
		kind--;
	if (kind == GEO_ANY)
		return INVALID(a, "invalid GeoJSON representation");
	list_name = kind == GEO_COLLECTION ? "geometries" : "coordinates";
	if (!(list = member(j, list_name)))
		return INVALID(
		    a, "Unable to find '%s' in GeoJSON string", list_name);
	*out = ex_geo_new(a, kind, NULL);
	if (kind != GEO_COLLECTION)
		return read_coordinates(a, list, *out, has_z);
	for (j = list->tok == JS_LBRACKET ? list->first : NULL; j;
	     j = j->next) {
		TRY(read_geometry(a, j, depth + 1, has_z, &part));
		ex_geo_add_part(a, *out, part);
	}
	return NULL;
}

struct err *
ex_geo_read_geojson(
    struct arena *a, struct str text, int32_t default_srid, struct geo **out)
{
	struct json *root = NULL;
	struct builder b = {a, .end = &root};
	const struct json *crs, *name;
	bool has_z = false;

	TRY(js_parse(a, text, true,
	    &(struct js_sink){on_open, on_close, on_key, on_scalar, &b}));
	TRY(read_geometry(a, root, 1, &has_z, out));
	crs = member(root, "crs");
	name = member(member(crs, "properties"), "name");
	(*out)->srid = default_srid;
	if (name && member(crs, "type"))
		TRY(ex_geo_srid_named(a, name->text, false, &(*out)->srid));
	(*out)->has_z = has_z;
	return NULL;
}

BODY(from_geojson)
{
	struct geo *g;

	UNUSED(n);
	TRY(ex_geo_read_geojson(ctx->arena, args[0].u.s, GEO_SRID_WGS84, &g));
	return ex_geo_encode(ctx->arena, g, out);
}

/* ---- writing ---- */

struct writer {
	struct arena *arena;
	struct buf *b;
	int64_t decimals;
	bool has_z;
};

static void
write_coordinates(const struct writer *w, const struct geo *g)
{
	uint32_t n = ex_geo_is_empty(g) ? 0 : g->n;

	buf_u8(w->b, '[');
	for (uint32_t i = 0; i < n; i++) {
		guard_poll();
		if (i)
			buf_u8(w->b, ',');
		if (!ex_geo_is_leaf(g->kind)) {
			write_coordinates(w, g->parts[i]);
			continue;
		}
		if (g->kind != GEO_POINT)
			buf_u8(w->b, '[');
		ex_geo_put_point(
		    w->b, &g->points[i], w->has_z, ',', w->decimals);
		if (g->kind != GEO_POINT)
			buf_u8(w->b, ']');
	}
	buf_u8(w->b, ']');
}

static void
write_box(const struct writer *w, const struct geo *g)
{
	int decimals = w->decimals < 0                  ? 6 /* as in printf */
		       : w->decimals > BOX_DECIMALS_MAX ? BOX_DECIMALS_MAX
							: (int)w->decimals;
	struct geo_box3d box;

	if (!ex_geo_bounds3d(g, &box))
		box = (struct geo_box3d){0};
	buf_printf(w->b, "\"bbox\":[%.*f,%.*f", decimals, box.xy.xmin, decimals,
	    box.xy.ymin);
	if (w->has_z)
		buf_printf(w->b, ",%.*f", decimals, box.zmin);
	buf_printf(
	    w->b, ",%.*f,%.*f", decimals, box.xy.xmax, decimals, box.xy.ymax);
	if (w->has_z)
		buf_printf(w->b, ",%.*f", decimals, box.zmax);
	buf_str(w->b, STR("],"));
}

static struct err *
write_crs(const struct writer *w, int32_t srid, int64_t options)
{
	const char *name;

	if (!srid ||
	    !(options & (SHORT_CRS | LONG_CRS) ||
		(options & CRS_UNLESS_WGS84 && srid != GEO_SRID_WGS84)))
		return NULL;
	TRY(ex_geo_system_name(w->arena, srid, options & LONG_CRS, &name));
	if (!name)
		return options & CRS_IF_NAMED
			   ? NULL
			   : INVALID(w->arena,
				 "SRID %d unknown in spatial_ref_sys table",
				 srid);
	buf_str(
	    w->b, STR("\"crs\":{\"type\":\"name\",\"properties\":{\"name\":"));
	js_quote(w->b, str_c(name));
	buf_str(w->b, STR("}},"));
	return NULL;
}

static struct err *
write_geometry(
    const struct writer *w, const struct geo *g, int64_t options, bool inner)
{
	enum geo_kind kind = g->kind == GEO_TRIANGLE ? GEO_POLYGON
			     : g->kind == GEO_TIN    ? GEO_COLLECTION
						     : g->kind;

	if (kind > GEO_COLLECTION || (kind == GEO_COLLECTION && inner))
		return ex_geo_not_in_format(w->arena, "GeoJSON", g->kind);
	buf_str(w->b, STR("{\"type\":\""));
	buf_str(w->b, str_c(ex_geo_kind_name(kind)));
	buf_str(w->b, STR("\","));
	TRY(write_crs(w, g->srid, options));
	if (options & WITH_BOX && (g->n || kind != GEO_COLLECTION))
		write_box(w, g);
	if (kind != GEO_COLLECTION) {
		buf_str(w->b, STR("\"coordinates\":"));
		write_coordinates(w, g);
		buf_u8(w->b, '}');
		return NULL;
	}
	buf_str(w->b, STR("\"geometries\":["));
	for (uint32_t i = 0, n = ex_geo_is_empty(g) ? 0 : g->n; i < n; i++) {
		if (i)
			buf_u8(w->b, ',');
		TRY(write_geometry(w, g->parts[i], 0, true));
	}
	buf_str(w->b, STR("]}"));
	return NULL;
}

static struct err *
write_value(struct buf *b, struct val v, int64_t decimals, int64_t options)
{
	struct geo *g;

	TRY(ex_geo_read_argument(b->arena, v, &g));
	return write_geometry(&(struct writer){b->arena, b, decimals, g->has_z},
	    g, options, false);
}

BODY(as_geojson)
{
	int64_t decimals = n > 1 ? args[1].u.i : DEFAULT_DECIMALS;
	struct buf b;

	if (args[0].type == EX_GEOGRAPHY && decimals < 0)
		decimals = 0;
	buf_init(&b, ctx->arena);
	TRY(write_value(&b, args[0], decimals,
	    n > 2 ? args[2].u.i & (CRS_IF_NAMED - 1) : 0));
	return ex_geo_return_bytes(ctx, &b, out);
}

static void
check_finite(struct geo *leaf, void *arg)
{
	for (uint32_t i = 0; i < leaf->n; i++)
		*(bool *)arg &= isfinite(leaf->points[i].x) &&
				isfinite(leaf->points[i].y) &&
				isfinite(leaf->points[i].z);
}

/* The casts to json and jsonb, which to_json() and its like use too. */
BODY(to_json)
{
	struct geo *g = ex_geo_decode(ctx->arena, args[0]);
	bool finite = true;
	struct buf b;

	UNUSED(n);
	ex_geo_each_leaf(g, check_finite, &finite);
	if (!finite)
		return ERR(ctx->arena, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "JSON cannot represent a coordinate that is NaN or "
		    "infinite");
	buf_init(&b, ctx->arena);
	TRY(write_geometry(
	    &(struct writer){ctx->arena, &b, GEO_DECIMALS, g->has_z}, g,
	    SHORT_CRS | CRS_IF_NAMED, false));
	TRY(ex_geo_return_bytes(ctx, &b, out));
	return out->type == EX_JSONB
		   ? jsonb_parse(ctx->arena, out->u.s, &out->u.s)
		   : NULL;
}

/* ---- features ---- */

/* Returns the position of the first field with that name, or shape->n. */
static uint32_t
field_named(const struct ex_shape *shape, struct str name)
{
	uint32_t i = 0;

	while (i < shape->n && !str_eq(name, str_c(shape->fields[i].name)))
		i++;
	return i;
}

static bool
is_spatial(struct val v)
{
	return v.type == EX_GEOMETRY || v.type == EX_GEOGRAPHY;
}

/* (record, geometry column, decimals, pretty, id column) */
BODY(as_feature)
{
	struct arena *a = ctx->arena;
	struct val row = ex_record_present(a, args[0]);
	struct ex_shape shape = ex_record_shape(a, row);
	struct val *fields = ex_record_values(a, row, &n);
	uint32_t geometry =
	    args[1].u.s.len ? field_named(&shape, args[1].u.s) : 0;
	uint32_t id = args[4].u.s.len ? field_named(&shape, args[4].u.s) : n;
	struct str comma = STR("");
	struct buf b;

	while (
	    !args[1].u.s.len && geometry < n && !is_spatial(fields[geometry]))
		geometry++;
	if (geometry >= n || !is_spatial(fields[geometry]))
		return INVALID(a, "geometry column is missing");
	if (args[4].u.s.len && (id >= n || id == geometry))
		return INVALID(a, "Specified id column \"%.*s\" is missing",
		    STR_FMT(args[4].u.s));
	buf_init(&b, a);
	buf_str(&b, STR("{\"type\": \"Feature\", \"geometry\": "));
	if (fields[geometry].null)
		buf_str(&b, STR("null"));
	else
		TRY(write_value(
		    &b, fields[geometry], args[2].u.i, CRS_UNLESS_WGS84));
	if (id < n) {
		buf_str(&b, STR(", \"id\": "));
		TRY(ex_json_put(ctx, &b, fields[id]));
	}
	buf_str(&b, STR(", \"properties\": {"));
	for (uint32_t i = 0; i < n; i++) {
		if (i == geometry || i == id)
			continue;
		buf_str(&b, comma);
		js_quote(&b, str_c(shape.fields[i].name));
		buf_str(&b, STR(": "));
		TRY(ex_json_put(ctx, &b, fields[i]));
		comma = args[3].u.b ? STR(",\n ") : STR(", ");
	}
	buf_str(&b, STR("}}"));
	return ex_geo_return_bytes(ctx, &b, out);
}

#define GEOM EX_GEOMETRY
#define AS_GEOJSON(id, type, name, options)                                    \
	{                                                                      \
		FN_HEAD(id, "postgis.st_asgeojson", EX_TEXT, type, EX_INT4,    \
		    EX_INT4),                                                  \
		    .fn = as_geojson, .strict = true,                          \
		    .properties = EX_BY_HOST,                                  \
		    FN_NAMES(name, "maxdecimaldigits", "options"),             \
		    FN_DEFAULTS("9", options)                                  \
	}

static const struct ex_func funcs[] = {
    AS_GEOJSON(GEO_FN_FIRST_NAMING, GEOM, "geom", "8"),
    AS_GEOJSON(2200311, EX_GEOGRAPHY, "geog", "0"),
    FN(2200302, "postgis.st_asgeojson", as_geojson, EX_TEXT, EX_TEXT),
    {FN_HEAD(2200303, "postgis.st_asgeojson", EX_TEXT, EX_RECORD, EX_TEXT,
	 EX_INT4, EX_BOOL, EX_TEXT),
	.fn = as_feature, .strict = true, .volatility = EX_STABLE,
	FN_NAMES(
	    "r", "geom_column", "maxdecimaldigits", "pretty_bool", "id_column"),
	FN_DEFAULTS("", "9", "false", "")},
    FN_IS(EX_BY_HOST, 2200312, "postgis.json", to_json, EX_JSON, GEOM),
    FN_IS(EX_BY_HOST, 2200313, "postgis.jsonb", to_json, EX_JSONB, GEOM),
    FN_IS(EX_BY_HOST, GEO_FN_FIRST_FROM_JSON, "postgis.st_geomfromgeojson",
	from_geojson, GEOM, EX_TEXT),
    FN_IS(EX_BY_HOST, 2200307, "postgis.st_geomfromgeojson", from_geojson, GEOM,
	EX_JSON),
    FN_IS(EX_BY_HOST, GEO_FN_LAST_FROM_JSON, "postgis.st_geomfromgeojson",
	from_geojson, GEOM, EX_JSONB),
};

static const struct ex_cast casts[] = {
    {GEOM, EX_JSON, EX_EXPLICIT, 2200312},
    {GEOM, EX_JSONB, EX_EXPLICIT, 2200313},
};
GEO_AREA(geojson, EX_WITH(casts));
