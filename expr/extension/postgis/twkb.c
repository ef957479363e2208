/* Tiny well-known binary (TWKB 0.23): coordinates are scaled to integers, and
 * each is a varint of its distance from the one before. */
#include <math.h>

#include "expr/array/array.h"
#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/type_impl.h"

#define PRECISION_MAX        7
#define PRECISION_OF_DEGREES 5
#define INT8_ARRAY           1016u

#define INVALID(a, ...) ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, __VA_ARGS__)

enum {
	HAS_BOX = 1,
	HAS_SIZE = 2,
	HAS_IDS = 4,
	HAS_MORE_AXES = 8,
	IS_EMPTY = 16
};
enum { X, Y, Z, M, AXES };

/* The integers of one geometry with a header. */
struct grid {
	bool has[AXES];
	int precision[AXES];
	int64_t last[AXES];
};

static double
scale_of(const struct grid *grid, int axis)
{
	static const double scales[] = {1e-8, 1e-7, 1e-6, 1e-5, 1e-4, 1e-3,
	    1e-2, 1e-1, 1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7};

	return scales[grid->precision[axis] + PRECISION_MAX + 1];
}

/* ---- writing ---- */

struct writer {
	struct arena *arena;
	struct grid grid;
	unsigned flags; /* HAS_BOX and HAS_SIZE */
	struct buf body;
	int64_t least[AXES], greatest[AXES];
};

/* Differences wrap around, here and in the reader. */
static void
put_difference(struct buf *b, int64_t to, int64_t from)
{
	buf_varint(b, ex_zigzag((int64_t)((uint64_t)to - (uint64_t)from)));
}

static void
widen(struct writer *w, int axis, int64_t least, int64_t greatest)
{
	if (least < w->least[axis])
		w->least[axis] = least;
	if (greatest > w->greatest[axis])
		w->greatest[axis] = greatest;
}

/* Drops repeated points, as long as more than `keep` are left. */
static struct err *
write_points(struct writer *w, const struct geo *g, uint32_t keep)
{
	size_t start = w->body.len;
	uint32_t left = g->n;
	struct buf count;

	for (uint32_t i = 0; i < g->n; i++) {
		const struct geo_point *p = &g->points[i];
		const double c[AXES] = {p->x, p->y, p->z, p->m};
		int64_t at[AXES] = {0};

		guard_poll();
		for (int k = 0; k < AXES; k++) {
			double scaled = round(c[k] * scale_of(&w->grid, k));

			if (!(fabs(scaled) < 0x1p63))
				return ERR(w->arena,
				    ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
				    "coordinate is out of range for TWKB");
			at[k] = (int64_t)scaled;
		}
		if (i && left > keep &&
		    memcmp(at, w->grid.last, sizeof at) == 0) {
			left--;
			continue;
		}
		for (int k = 0; k < AXES; k++) {
			if (w->grid.has[k])
				put_difference(
				    &w->body, at[k], w->grid.last[k]);
			w->grid.last[k] = at[k];
			widen(w, k, at[k], at[k]);
		}
	}
	if (g->kind == GEO_POINT)
		return NULL;
	buf_init(&count, w->arena);
	buf_varint(&count, left);
	buf_reserve(&w->body, count.len);
	memmove(w->body.p + start + count.len, w->body.p + start,
	    w->body.len - start);
	memcpy(w->body.p + start, count.p, count.len);
	w->body.len += count.len;
	return NULL;
}

static struct err *write_geometry(
    struct writer *outer, const struct geo *g, const int64_t *ids);

/* A multipoint has no form for an empty point. */
static bool
is_written(const struct geo *g, uint32_t i)
{
	return g->kind != GEO_MULTIPOINT || g->parts[i]->n;
}

static struct err *
write_body(struct writer *w, const struct geo *g, const int64_t *ids)
{
	uint32_t n = 0;

	if (ex_geo_is_leaf(g->kind))
		return write_points(w, g, 2);
	for (uint32_t i = 0; i < g->n; i++)
		n += is_written(g, i);
	buf_varint(&w->body, n);
	for (uint32_t i = 0; ids && i < g->n; i++)
		if (is_written(g, i))
			put_difference(&w->body, ids[i], 0);
	for (uint32_t i = 0; i < g->n; i++) {
		guard_poll();
		if (g->kind == GEO_COLLECTION || g->kind == GEO_TIN)
			TRY(write_geometry(w, g->parts[i], NULL));
		else if (!ex_geo_is_collection(g->kind))
			TRY(write_points(w, g->parts[i], 4));
		else
			TRY(write_body(w, g->parts[i], NULL));
	}
	return NULL;
}

/* Appends a geometry with its header to the body of `outer`. */
static struct err *
write_geometry(struct writer *outer, const struct geo *g, const int64_t *ids)
{
	enum geo_kind kind = g->kind == GEO_TRIANGLE ? GEO_POLYGON
			     : g->kind == GEO_TIN    ? GEO_COLLECTION
						     : g->kind;
	struct writer w = {outer->arena, outer->grid, .flags = outer->flags};
	const struct grid *grid = &w.grid;
	bool more = grid->has[Z] || grid->has[M], empty = ex_geo_is_empty(g);
	unsigned flags = empty ? IS_EMPTY | (w.flags & HAS_SIZE)
			       : w.flags | (ids ? HAS_IDS : 0);
	struct buf box, *b = &outer->body;

	if (kind > GEO_COLLECTION)
		return ex_geo_not_in_format(w.arena, "TWKB", kind);
	buf_init(&w.body, w.arena);
	buf_init(&box, w.arena);
	for (int k = 0; k < AXES; k++)
		w.least[k] = INT64_MAX, w.greatest[k] = INT64_MIN;
	TRY(empty ? NULL : write_body(&w, g, ids));
	for (int k = 0; k < AXES; k++) {
		widen(outer, k, w.least[k], w.greatest[k]);
		if (grid->has[k] && flags & HAS_BOX) {
			put_difference(&box, w.least[k], 0);
			put_difference(&box, w.greatest[k], w.least[k]);
		}
	}
	buf_u8(b, (uint8_t)(kind | ex_zigzag(grid->precision[X]) << 4));
	buf_u8(b, (uint8_t)(flags | (more ? HAS_MORE_AXES : 0)));
	if (more)
		buf_u8(b, (uint8_t)(grid->has[Z] | grid->has[M] << 1 |
				    grid->precision[Z] << 2 |
				    grid->precision[M] << 5));
	if (flags & HAS_SIZE)
		buf_varint(b, box.len + w.body.len);
	buf_str(b, buf_view(&box));
	buf_str(b, buf_view(&w.body));
	return NULL;
}

/* The options are the precisions of x and y, z and m, and whether to write
 * sizes and boxes. Each may be NULL. */
static struct err *
write_twkb(const struct ex_ctx *ctx, const struct geo *g, const int64_t *ids,
    const struct val options[5], struct val *out)
{
	struct writer w = {
	    ctx->arena, .grid.has = {true, true, g->has_z, g->has_m}};
	struct geo_ellipsoid e;

	if (g->srid && ex_geo_known_ellipsoid(g->srid, &e))
		w.grid.precision[Y] = PRECISION_OF_DEGREES;
	for (int k = Y; k < AXES; k++) {
		int64_t p = options[k - Y].u.i,
			least = k == Y ? -PRECISION_MAX : 0;

		if (options[k - Y].null)
			continue;
		if (p >= least && p <= PRECISION_MAX)
			w.grid.precision[k] = (int)p;
		else if (k == Y || g->has_z || g->has_m)
			return INVALID(ctx->arena,
			    "TWKB precision must be between %d and %d",
			    (int)least, PRECISION_MAX);
	}
	w.grid.precision[X] = w.grid.precision[Y];
	w.flags = (!options[3].null && options[3].u.b ? HAS_SIZE : 0) |
		  (!options[4].null && options[4].u.b ? HAS_BOX : 0);
	buf_init(&w.body, ctx->arena);
	TRY(write_geometry(&w, g, ids));
	return ex_geo_return_bytes(ctx, &w.body, out);
}

BODY(as_twkb)
{
	UNUSED(n);
	return args[0].null
		   ? NULL
		   : write_twkb(ctx, ex_geo_decode(ctx->arena, args[0]), NULL,
			 args + 1, out);
}

/* Collects an array of geometries, each with its id. */
BODY(array_as_twkb)
{
	struct arena *a = ctx->arena;
	struct ex_array shapes, numbers;
	struct geo *all = NULL;
	struct val shape, id;
	int64_t *ids;

	UNUSED(n);
	if (args[0].null || args[1].null)
		return NULL;
	shapes = ex_array_open(args[0]);
	numbers = ex_array_open(args[1]);
	if (shapes.n != numbers.n)
		return INVALID(
		    a, "size of geometry[] and integer[] arrays must match");
	ids = NEW_N(a, int64_t, numbers.n + 1);
	while (ex_array_next(&shapes, &shape) && ex_array_next(&numbers, &id)) {
		struct geo *g;

		if (shape.null || id.null)
			continue;
		g = ex_geo_decode(a, shape);
		all = all ? all : ex_geo_new(a, ex_geo_multi_kind(g->kind), g);
		if (g->has_z != all->has_z || g->has_m != all->has_m)
			return INVALID(
			    a, "Geometries have different dimensionality");
		if (g->kind > GEO_POLYGON ||
		    ex_geo_multi_kind(g->kind) != all->kind)
			all->kind = GEO_COLLECTION;
		ids[all->n] = id.u.i;
		ex_geo_add_part(a, all, g);
	}
	return all ? write_twkb(ctx, all, ids, args + 2, out) : NULL;
}

/* ---- reading ---- */

struct reader {
	struct arena *arena;
	struct cur c;
	struct grid grid;
};

static struct err *
malformed(const struct reader *r)
{
	return ERR(r->arena, ERRCODE_INVALID_BINARY_REPRESENTATION,
	    "invalid TWKB structure");
}

/* Each item takes at least one byte. */
static uint32_t
read_count(struct reader *r)
{
	return cur_at_most(&r->c, r->c.left);
}

static void
read_points(struct reader *r, struct geo *g)
{
	uint32_t n = g->kind == GEO_POINT ? 1 : read_count(r);

	for (uint32_t i = 0; i < n && cur_ok(&r->c); i++) {
		double c[AXES] = {0};

		guard_poll();
		for (int k = 0; k < AXES; k++) {
			int64_t *last = &r->grid.last[k];

			if (!r->grid.has[k])
				continue;
			*last =
			    (int64_t)((uint64_t)*last +
				      (uint64_t)ex_unzigzag(cur_varint(&r->c)));
			c[k] = (double)*last / scale_of(&r->grid, k);
		}
		ex_geo_add_point(
		    r->arena, g, (struct geo_point){c[X], c[Y], c[Z], c[M]});
	}
}

/* Reads a point, a line or a polygon, whose rings may lack their last point. */
static void
read_single(struct reader *r, struct geo *g)
{
	if (g->kind != GEO_POLYGON) {
		read_points(r, g);
		return;
	}
	for (uint32_t n = read_count(r); n && cur_ok(&r->c); n--) {
		struct geo *ring = ex_geo_new(r->arena, GEO_LINESTRING, g);

		guard_poll();
		read_points(r, ring);
		if (!ring->n)
			continue;
		if (!ex_geo_same_place(
			ring->points[0], ring->points[ring->n - 1]))
			ex_geo_add_point(r->arena, ring, ring->points[0]);
		ex_geo_add_part(r->arena, g, ring);
	}
}

/* Returns the flags, and leaves the kind GEO_ANY if the header is invalid. */
static uint8_t
read_header(struct reader *r, struct geo *g)
{
	uint8_t first = cur_u8(&r->c), flags = cur_u8(&r->c);
	uint8_t more = flags & HAS_MORE_AXES ? cur_u8(&r->c) : 0;
	int precision = (int)ex_unzigzag(first >> 4);

	g->kind = (first & 15) <= GEO_COLLECTION ? first & 15 : GEO_ANY;
	g->has_z = more & 1;
	g->has_m = more & 2;
	r->grid = (struct grid){{true, true, g->has_z, g->has_m},
	    {precision, precision, more >> 2 & 7, more >> 5}, {0}};
	if (flags & HAS_SIZE)
		cur_varint(&r->c);
	if (flags & HAS_BOX && !(flags & IS_EMPTY))
		for (int i = 0; i < 2 * (2 + g->has_z + g->has_m); i++)
			cur_varint(&r->c);
	return flags;
}

static struct err *
read_geometry(struct reader *r, unsigned depth, struct geo **out)
{
	struct geo *g = *out = NEW(r->arena, struct geo), *part;
	uint8_t flags = read_header(r, g);
	uint32_t n = 0;

	if (depth > GEO_DEPTH_MAX)
		return ex_geo_too_deep(r->arena);
	if (g->kind == GEO_ANY)
		return malformed(r);
	if (!(flags & IS_EMPTY) && g->kind <= GEO_POLYGON)
		read_single(r, g);
	else if (!(flags & IS_EMPTY))
		n = read_count(r);
	for (uint32_t i = 0; flags & HAS_IDS && i < n; i++)
		cur_varint(&r->c);
	for (uint32_t i = 0; i < n && cur_ok(&r->c); i++) {
		guard_poll();
		if (g->kind == GEO_COLLECTION) {
			TRY(read_geometry(r, depth + 1, &part));
		} else {
			part = ex_geo_new(
			    r->arena, g->kind - GEO_MULTIPOINT + GEO_POINT, g);
			read_single(r, part);
		}
		if (part->has_z != g->has_z || part->has_m != g->has_m)
			return malformed(r);
		ex_geo_add_part(r->arena, g, part);
	}
	return cur_ok(&r->c) ? NULL : malformed(r);
}

BODY(from_twkb)
{
	struct reader r = {ctx->arena, .c = cur_of(args[0].u.s)};
	struct geo *g;

	UNUSED(n);
	TRY(read_geometry(&r, 1, &g));
	TRY(ex_geo_check_counts(ctx->arena, g));
	return ex_geo_encode(ctx->arena, g, out);
}

#define OPTION_TYPES EX_INT4, EX_INT4, EX_INT4, EX_BOOL, EX_BOOL
#define OPTION_NAMES "prec", "prec_z", "prec_m", "with_sizes", "with_boxes"

static const struct ex_func funcs[] = {
    {FN_HEAD(2200340, "postgis.st_astwkb", EX_BYTEA, EX_GEOMETRY, OPTION_TYPES),
	.fn = as_twkb, FN_NAMES("geom", OPTION_NAMES),
	FN_DEFAULTS(NULL, NULL, NULL, NULL, NULL)},
    {FN_HEAD(2200341, "postgis.st_astwkb", EX_BYTEA, EX_GEOMETRY + 1,
	 INT8_ARRAY, OPTION_TYPES),
	.fn = array_as_twkb, FN_NAMES("geom", "ids", OPTION_NAMES),
	FN_DEFAULTS(NULL, NULL, NULL, NULL, NULL)},
    FN(2200342, "postgis.st_geomfromtwkb", from_twkb, EX_GEOMETRY, EX_BYTEA),
};
GEO_AREA(twkb);
