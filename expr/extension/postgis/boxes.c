/* The types box2d and box3d, and their casts. */
#include <math.h>
#include <stdlib.h>

#include "expr/extension/postgis/boxes.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/geometry/shape.h"
#include "expr/type_impl.h"

#define BOX2D_BYTES 32u
#define BOX3D_BYTES 52u

struct geo_box3d
ex_geo_box3d_of(struct val v)
{
	struct cur c = cur_of(v.u.s);
	struct geo_box3d box;

	/* Past the end of a box2d, the cursor gives zeros. */
	box.xy.xmin = cur_double(&c);
	box.xy.ymin = cur_double(&c);
	box.xy.xmax = cur_double(&c);
	box.xy.ymax = cur_double(&c);
	box.zmin = cur_double(&c);
	box.zmax = cur_double(&c);
	box.srid = (int32_t)cur_le32(&c);
	return box;
}

struct geo_box
ex_geo_box2d_of(struct val v)
{
	return ex_geo_box3d_of(v).xy;
}

static struct val
box_val(struct arena *a, uint32_t type, const struct geo_box3d *box)
{
	struct buf b;

	buf_init(&b, a);
	buf_double(&b, box->xy.xmin);
	buf_double(&b, box->xy.ymin);
	buf_double(&b, box->xy.xmax);
	buf_double(&b, box->xy.ymax);
	if (type == EX_BOX3D) {
		buf_double(&b, box->zmin);
		buf_double(&b, box->zmax);
		buf_le32(&b, (uint32_t)box->srid);
	}
	return val_str(type, buf_view(&b));
}

struct val
ex_geo_box2d_val(struct arena *a, const struct geo_box *box)
{
	return box_val(a, EX_BOX2D, &(struct geo_box3d){.xy = *box});
}

struct val
ex_geo_box3d_val(struct arena *a, const struct geo_box3d *box)
{
	return box_val(a, EX_BOX3D, box);
}

/* As in PostGIS, neither a hole nor the middle point of an arc counts. */
static void
include_heights(const struct geo *g, struct geo_box3d *box)
{
	uint32_t n = g->kind == GEO_POLYGON && g->n ? 1 : g->n;

	guard_poll();
	for (uint32_t i = 0; i < n; i++)
		if (!ex_geo_is_leaf(g->kind)) {
			/* As in PostGIS, holes do not count. */
			if (g->kind != GEO_POLYGON || i == 0)
				include_heights(g->parts[i], box);
		} else if (g->kind != GEO_CIRCULARSTRING || i % 2 == 0) {
			box->zmin = fmin(box->zmin, g->points[i].z);
			box->zmax = fmax(box->zmax, g->points[i].z);
		}
}

bool
ex_geo_bounds3d(const struct geo *g, struct geo_box3d *out)
{
	ex_geo_bounds(g, &out->xy);
	if (out->xy.xmin > out->xy.xmax)
		out->xy.xmin = out->xy.xmax = NAN;
	if (out->xy.ymin > out->xy.ymax)
		out->xy.ymin = out->xy.ymax = NAN;
	out->zmin = out->zmax = g->has_z ? NAN : 0;
	if (g->has_z)
		include_heights(g, out);
	out->srid = g->srid;
	return !ex_geo_is_empty(g);
}

/* ---- input and output ---- */

/* Reads up to three numbers, and returns how many there were. */
static unsigned
read_corner(const char **at, double corner[3])
{
	unsigned n = 0;

	for (char *end; n < 3; n++, *at = end) {
		corner[n] = strtod(*at, &end);
		if (end == *at)
			break;
	}
	*at += strspn(*at, " \t\n\r");
	return n;
}

/* As in PostGIS, anything may follow the last number. */
static struct err *
box_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	bool solid = out->type == EX_BOX3D;
	struct str start = solid ? STR("BOX3D(") : STR("BOX(");
	const char *at = arena_cstr(a, str_skip(text, start.len));
	double p[3] = {0, 0, 0}, q[3] = {0, 0, 0};
	unsigned n = read_corner(&at, p);

	UNUSED(env), UNUSED(typmod);
	if (n < 2 || n > 2u + solid ||
	    !(solid ? str_eq : str_ieq)(str_of(text.p, start.len), start) ||
	    *at++ != ',' || read_corner(&at, q) < n)
		return ex_bad_text(a, solid ? "box3d" : "box2d", text);
	q[2] = n == 3 ? q[2] : 0;
	for (int i = 0; i < 3; i++)
		if (p[i] > q[i]) {
			double greater = p[i];

			p[i] = q[i];
			q[i] = greater;
		}
	*out = box_val(a, out->type,
	    &(struct geo_box3d){{p[0], p[1], q[0], q[1]}, p[2], q[2], 0});
	return NULL;
}

static void
box_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct geo_box3d box = ex_geo_box3d_of(v);
	const double corners[2][3] = {{box.xy.xmin, box.xy.ymin, box.zmin},
	    {box.xy.xmax, box.xy.ymax, box.zmax}};
	int n = v.type == EX_BOX3D ? 3 : 2;

	UNUSED(env);
	buf_str(b, n == 3 ? STR("BOX3D(") : STR("BOX("));
	for (int k = 0; k < 2; k++)
		for (int i = 0; i < n; i++) {
			ex_geo_put_number(b, corners[k][i], GEO_DECIMALS);
			buf_u8(b, i + 1 < n ? ' ' : k ? ')' : ',');
		}
}

static bool
box_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	int32_t srid = ex_geo_box3d_of(val_str(v->type, bytes)).srid;

	return bytes.len == (v->type == EX_BOX3D ? BOX3D_BYTES : BOX2D_BYTES) &&
	       srid >= 0 && srid <= GEO_SRID_MAX &&
	       ex_row_dec_bytes(a, bytes, v);
}

static struct err *
box_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	UNUSED(typmod);
	out->null = false;
	if (box_row_dec(a, bytes, out))
		return NULL;
	return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
	    "incorrect binary data format for a box");
}

/* ---- casts ---- */

/* A point or a line through corners of the box. Each digit names a corner, and
 * is the sum of 1, 2 and 4 for the greatest x, y and z. */
static struct geo *
through_corners(struct arena *a, const struct geo_box3d *box,
    const char *corners, const struct geo *like)
{
	struct geo *g =
	    ex_geo_new(a, corners[1] ? GEO_LINESTRING : GEO_POINT, like);

	for (const char *c = corners; *c; c++)
		ex_geo_add_point(a, g,
		    (struct geo_point){*c & 1 ? box->xy.xmax : box->xy.xmin,
			*c & 2 ? box->xy.ymax : box->xy.ymin,
			*c & 4 ? box->zmax : box->zmin, 0});
	return g;
}

static struct geo *
face(struct arena *a, const struct geo_box3d *box, const char *corners,
    const struct geo *like)
{
	struct geo *g = ex_geo_new(a, GEO_POLYGON, like);

	ex_geo_add_part(a, g, through_corners(a, box, corners, like));
	return g;
}

static struct geo *
shape_of_box(struct arena *a, const struct geo_box3d *box, bool has_z)
{
	static const char *const faces[] = {
	    "02310", "45764", "04620", "13751", "01540", "26732"};
	const struct geo like = {.has_z = has_z, .srid = box->srid};
	bool wide = box->xy.xmin != box->xy.xmax;
	bool deep = box->xy.ymin != box->xy.ymax, high = box->zmin != box->zmax;
	struct geo *g;

	if (wide + deep + high < 2)
		return through_corners(
		    a, box, wide || deep || high ? "07" : "0", &like);
	if (wide + deep + high == 2)
		return face(a, box,
		    !high  ? "02310"
		    : wide ? "01540"
			   : "02640",
		    &like);
	g = ex_geo_new(a, GEO_POLYHEDRALSURFACE, &like);
	for (size_t i = 0; i < sizeof faces / sizeof *faces; i++)
		ex_geo_add_part(a, g, face(a, box, faces[i], &like));
	return g;
}

struct geo *
ex_geo_from_box2d(struct arena *a, const struct geo_box *box)
{
	return shape_of_box(a, &(struct geo_box3d){.xy = *box}, false);
}

BODY(to_geometry)
{
	struct geo_box3d box = ex_geo_box3d_of(args[0]);

	UNUSED(n);
	return ex_geo_encode(ctx->arena,
	    shape_of_box(ctx->arena, &box, args[0].type == EX_BOX3D), out);
}

/* Returns false for an empty geometry. */
static bool
bounds_of(struct arena *a, struct val v, bool with_z, struct geo_box3d *out)
{
	struct geo_head h;

	if (v.type != EX_GEOMETRY) {
		*out = ex_geo_box3d_of(v);
		return true;
	}
	h = ex_geo_head(v);
	*out = (struct geo_box3d){.xy = h.box, .srid = h.srid};
	return (h.has_box && !(with_z && h.has_z)) ||
	       ex_geo_bounds3d(ex_geo_decode(a, v), out);
}

/* From a geometry or a box to box2d, box3d or the built-in box. */
BODY(to_box)
{
	struct geo_box3d box;

	UNUSED(n);
	if (!bounds_of(ctx->arena, args[0], out->type == EX_BOX3D, &box))
		return NULL;
	*out = out->type != EX_BOX
		   ? box_val(ctx->arena, out->type, &box)
		   : ex_box_val(ctx->arena,
			 (struct ex_point){box.xy.xmin, box.xy.ymin},
			 (struct ex_point){box.xy.xmax, box.xy.ymax});
	return NULL;
}

static const struct ex_func funcs[] = {
    EX_TYPE_IO("postgis.box2d_", EX_BOX2D),
    EX_TYPE_IO("postgis.box3d_", EX_BOX3D),
    FN_SAFE(2200100, "postgis.box2d", to_box, EX_BOX2D, EX_GEOMETRY),
    FN_SAFE(2200101, "postgis.box3d", to_box, EX_BOX3D, EX_GEOMETRY),
    FN_IS(EX_INFALLIBLE, 2200102, "postgis.box", to_box, EX_BOX, EX_GEOMETRY),
    FN_SAFE(2200103, "postgis.box2d", to_box, EX_BOX2D, EX_BOX3D),
    FN_SAFE(2200104, "postgis.box3d", to_box, EX_BOX3D, EX_BOX2D),
    FN_SAFE(2200105, "postgis.box", to_box, EX_BOX, EX_BOX3D),
    FN_IS(
	EX_INFALLIBLE, 2200106, "postgis.box3dtobox", to_box, EX_BOX, EX_BOX3D),
    FN_SAFE(2200107, "postgis.geometry", to_geometry, EX_GEOMETRY, EX_BOX2D),
    FN_SAFE(2200108, "postgis.geometry", to_geometry, EX_GEOMETRY, EX_BOX3D),
};

static const struct ex_cast casts[] = {
    {EX_GEOMETRY, EX_BOX2D, EX_IMPLICIT, 2200100},
    {EX_GEOMETRY, EX_BOX3D, EX_IMPLICIT, 2200101},
    {EX_GEOMETRY, EX_BOX, EX_ASSIGNMENT, 2200102},
    {EX_BOX3D, EX_BOX2D, EX_IMPLICIT, 2200103},
    {EX_BOX2D, EX_BOX3D, EX_IMPLICIT, 2200104},
    {EX_BOX3D, EX_BOX, EX_IMPLICIT, 2200105},
    {EX_BOX2D, EX_GEOMETRY, EX_IMPLICIT, 2200107},
    {EX_BOX3D, EX_GEOMETRY, EX_IMPLICIT, 2200108},
};

#define BOX_TYPE(oid_, name_)                                                  \
	.oid = (oid_), .name = (name_), .sql_name = (name_), .len = -1,        \
	.category = 'U', .array = (oid_) + 1, .tag = CL_TAG_BYTEA,             \
	.in = box_in, .out = box_out, .recv = box_recv, .send = ex_send_bytes, \
	.row_enc = ex_row_enc_bytes, .row_dec = box_row_dec

static const struct ex_type box2d = {BOX_TYPE(EX_BOX2D, "box2d")};
static const struct ex_type box3d = {BOX_TYPE(EX_BOX3D, "box3d")};
static const struct ex_type *const types[] = {&box2d, &box3d};
GEO_AREA(boxes, EX_WITH(casts), EX_WITH(types));
