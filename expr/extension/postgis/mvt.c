/* ST_AsMVT: rows as one layer of a Mapbox Vector Tile, version 2.1. Tiles of
 * several layers are concatenations of such results. */
#include <string.h>

#include "base/map.h"
#include "expr/agg/agg_int.h"
#include "expr/extension/postgis/aggregates.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/planar.h"
#include "expr/json/json_int.h"
#include "expr/record/record.h"

#define DEFAULT_EXTENT 4096
#define MVT_VERSION    2
#define NO_COLUMN      UINT32_MAX

/* The tags of the specification's messages in Protocol Buffers. */
#define TAG(field, wire_type) ((field) << 3 | (wire_type))
enum { VARINT = 0, FIXED64 = 1, BYTES = 2, FIXED32 = 5 };
enum {
	TILE_LAYER = TAG(3, BYTES),

	LAYER_NAME = TAG(1, BYTES),
	LAYER_FEATURE = TAG(2, BYTES),
	LAYER_KEY = TAG(3, BYTES),
	LAYER_VALUE = TAG(4, BYTES),
	LAYER_EXTENT = TAG(5, VARINT),
	LAYER_VERSION = TAG(15, VARINT),

	FEATURE_ID = TAG(1, VARINT),
	FEATURE_TAGS = TAG(2, BYTES),
	FEATURE_TYPE = TAG(3, VARINT),
	FEATURE_GEOMETRY = TAG(4, BYTES),

	VALUE_STRING = TAG(1, BYTES),
	VALUE_FLOAT = TAG(2, FIXED32),
	VALUE_DOUBLE = TAG(3, FIXED64),
	VALUE_UINT = TAG(5, VARINT),
	VALUE_SINT = TAG(6, VARINT),
	VALUE_BOOL = TAG(7, VARINT)
};
enum { MOVE_TO = 1, LINE_TO = 2, CLOSE_PATH = 7 };

static void
put_bytes(struct buf *b, uint8_t tag, struct str bytes)
{
	buf_u8(b, tag);
	buf_lenstr(b, bytes);
}

static void
put_number(struct buf *b, uint8_t tag, uint64_t n)
{
	buf_u8(b, tag);
	buf_varint(b, n);
}

static uint64_t
zigzag(int64_t n)
{
	return (uint64_t)n << 1 ^ (n < 0 ? UINT64_MAX : 0);
}

/* ---- geometries ---- */

struct pen {
	struct buf commands;
	uint32_t x, y;
};

/* Fractions are cut off. Coordinates and their differences have 32 bits. */
static void
put_step(struct buf *b, uint32_t *at, double to)
{
	uint32_t next = (uint32_t)(int32_t)fmin(fmax(to, INT32_MIN), INT32_MAX);

	buf_varint(b, zigzag((int32_t)(next - *at)));
	*at = next;
}

static void
put_steps(struct pen *pen, const struct geo_point *p, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		guard_poll();
		put_step(&pen->commands, &pen->x, p[i].x);
		put_step(&pen->commands, &pen->y, p[i].y);
	}
}

static void
put_command(struct pen *pen, unsigned command, uint64_t count)
{
	buf_varint(&pen->commands, count << 3 | command);
}

static void
draw(struct pen *pen, const struct geo *g, bool is_ring)
{
	guard_poll();
	if (ex_geo_is_empty(g))
		return;
	if (g->kind == GEO_POINT) {
		put_steps(pen, g->points, 1);
	} else if (g->kind != GEO_LINESTRING) {
		for (uint32_t i = 0; i < g->n; i++)
			draw(pen, g->parts[i], g->kind == GEO_POLYGON);
	} else if (g->n > 1u + is_ring) {
		put_command(pen, MOVE_TO, 1);
		put_steps(pen, g->points, 1);
		put_command(pen, LINE_TO, g->n - 1 - is_ring);
		put_steps(pen, g->points + 1, g->n - 1 - is_ring);
		if (is_ring)
			put_command(pen, CLOSE_PATH, 1);
	}
}

static struct err *
put_geometry(struct arena *a, struct buf *feature, struct val v)
{
	struct pen pen = {0};
	enum geo_kind multi;
	struct geo *g;

	TRY(ex_geo_decode_linear(a, v, "ST_AsMVT", &g));
	if ((multi = ex_geo_multi_kind(g->kind)) == GEO_COLLECTION)
		return GEO_INVALID(
		    a, "a vector tile cannot hold a GeometryCollection");
	buf_init(&pen.commands, a);
	if (multi == GEO_MULTIPOINT)
		put_command(&pen, MOVE_TO, ex_geo_count_points(g));
	draw(&pen, g, false);
	put_number(feature, FEATURE_TYPE, 1u + multi - GEO_MULTIPOINT);
	put_bytes(feature, FEATURE_GEOMETRY, buf_view(&pen.commands));
	return NULL;
}

/* ---- attributes ---- */

/* The keys or the values of a layer, each of which is stored once. */
struct dictionary {
	struct map *positions; /* of uint32_t */
	struct buf encoded;
	uint32_t n;
};

struct layer {
	struct str name;
	uint32_t extent;
	uint32_t n_columns, geometry, id;
	uint32_t *keys; /* of the columns */
	struct dictionary key_names, values;
	struct buf features;
};

static uint32_t
add_entry(struct dictionary *d, uint8_t tag, struct str bytes)
{
	put_bytes(&d->encoded, tag, bytes);
	map_put(d->positions, bytes,
	    arena_dup(d->encoded.arena, &d->n, sizeof d->n));
	return d->n++;
}

static uint32_t
position_of(struct dictionary *d, uint8_t tag, struct str bytes)
{
	const uint32_t *known = map_get(d->positions, bytes);

	return known ? *known : add_entry(d, tag, bytes);
}

static bool
is_integer(uint32_t type)
{
	return type == EX_INT2 || type == EX_INT4 || type == EX_INT8;
}

/* Types that a tile lacks, numeric among them, become their text. */
static void
put_attribute(const struct ex_ctx *ctx, struct layer *l, struct buf *tags,
    uint32_t key, struct val v)
{
	struct buf value, text;

	buf_init(&value, ctx->arena);
	if (is_integer(v.type) && v.u.i >= 0) {
		put_number(&value, VALUE_UINT, (uint64_t)v.u.i);
	} else if (is_integer(v.type)) {
		put_number(&value, VALUE_SINT, zigzag(v.u.i));
	} else if (v.type == EX_BOOL) {
		put_number(&value, VALUE_BOOL, v.u.b);
	} else if (v.type == EX_FLOAT8) {
		buf_u8(&value, VALUE_DOUBLE);
		buf_double(&value, v.u.d);
	} else if (v.type == EX_FLOAT4) {
		uint32_t bits;

		memcpy(&bits, &(float){(float)v.u.d}, sizeof bits);
		buf_u8(&value, VALUE_FLOAT);
		buf_le32(&value, bits);
	} else {
		buf_init(&text, ctx->arena);
		ex_out(&text, ex_env_of(ctx), v);
		put_bytes(&value, VALUE_STRING, buf_view(&text));
	}
	buf_varint(tags, key);
	buf_varint(
	    tags, position_of(&l->values, LAYER_VALUE, buf_view(&value)));
}

static struct val
number_of(struct arena *a, struct str text)
{
	double d = NAN;
	int64_t i;

	if (str_i64(text, &i))
		return val_int(EX_INT8, i);
	if (!ex_geo_take_number(a, &text, &d) || d != trunc(d) ||
	    fabs(d) >= 0x1p63)
		return val_double(EX_FLOAT8, d);
	return val_int(EX_INT8, (int64_t)d);
}

/* The members of an object that are strings, numbers or booleans. */
static struct err *
put_members(const struct ex_ctx *ctx, struct layer *l, struct buf *tags,
    struct str jsonb)
{
	struct json_iter members = json_iter(jsonb);
	struct str name, text;

	while (members.object && json_next(&members, &name, &text)) {
		enum json_kind kind = json_kind(text);
		struct val v = val_bool(*text.p == 't');
		uint32_t key;

		guard_poll();
		TRY(ex_json_unquote(ctx->arena, name, &name));
		key = position_of(&l->key_names, LAYER_KEY, name);
		if (kind == JSON_STRING) {
			TRY(ex_json_unquote(ctx->arena, text, &text));
			v = val_str(EX_TEXT, text);
		} else if (kind == JSON_NUMBER) {
			v = number_of(ctx->arena, text);
		} else if (kind != JSON_BOOL) {
			continue;
		}
		put_attribute(ctx, l, tags, key, v);
	}
	return NULL;
}

/* ---- the aggregate ---- */

enum { ROW, NAME, EXTENT, GEOMETRY_NAME, ID_NAME, ARGUMENTS };

static struct err *
read_columns(struct arena *a, struct layer *l, const struct val *args)
{
	struct ex_shape shape = ex_record_shape(a, args[ROW]);

	l->n_columns = shape.n;
	l->keys = NEW_N(l->features.arena, uint32_t, shape.n);
	l->geometry = l->id = NO_COLUMN;
	for (uint32_t i = 0; i < shape.n; i++) {
		struct str name = str_c(shape.fields[i].name);
		uint32_t type = shape.fields[i].type;

		if (l->geometry == NO_COLUMN && type == GEOMETRY &&
		    (args[GEOMETRY_NAME].null ||
			str_eq(name, args[GEOMETRY_NAME].u.s)))
			l->geometry = i;
		else if (l->id == NO_COLUMN && is_integer(type) &&
			 !args[ID_NAME].null && str_eq(name, args[ID_NAME].u.s))
			l->id = i;
		else if (type != EX_JSONB)
			l->keys[i] = add_entry(&l->key_names, LAYER_KEY, name);
	}
	if (l->geometry == NO_COLUMN)
		return GEO_INVALID(a, "ST_AsMVT: no geometry column found");
	if (l->id == NO_COLUMN && !args[ID_NAME].null)
		return GEO_INVALID(a,
		    "ST_AsMVT: could not find column '%.*s' of integer type",
		    (int)args[ID_NAME].u.s.len, args[ID_NAME].u.s.p);
	return NULL;
}

/* The first row decides the options. NULL stands for the default. */
static struct err *
begin_layer(
    const struct ex_agg_ctx *c, struct layer *l, const struct val *given)
{
	struct val args[ARGUMENTS];

	for (uint32_t i = 0; i < ARGUMENTS; i++)
		args[i] = i < c->agg->n_args ? given[i] : val_null(EX_TEXT);
	l->name = args[NAME].null ? STR("default")
				  : arena_str(c->keep, args[NAME].u.s);
	l->extent =
	    args[EXTENT].null ? DEFAULT_EXTENT : (uint32_t)args[EXTENT].u.i;
	if (l->extent == 0)
		return GEO_INVALID(c->ex.arena, "ST_AsMVT: extent cannot be 0");
	l->key_names.positions = map_new(c->keep);
	l->values.positions = map_new(c->keep);
	buf_init(&l->key_names.encoded, c->keep);
	buf_init(&l->values.encoded, c->keep);
	buf_init(&l->features, c->keep);
	return read_columns(c->ex.arena, l, args);
}

static struct err *
put_feature(const struct ex_ctx *ctx, struct layer *l, const struct val *row)
{
	struct buf feature, tags;

	buf_init(&feature, ctx->arena);
	buf_init(&tags, ctx->arena);
	for (uint32_t i = 0; i < l->n_columns; i++) {
		if (row[i].null || i == l->geometry)
			continue;
		if (i == l->id && row[i].u.i >= 0)
			put_number(&feature, FEATURE_ID, (uint64_t)row[i].u.i);
		else if (row[i].type == EX_JSONB)
			TRY(put_members(ctx, l, &tags, row[i].u.s));
		else if (i != l->id)
			put_attribute(ctx, l, &tags, l->keys[i], row[i]);
	}
	if (tags.len)
		put_bytes(&feature, FEATURE_TAGS, buf_view(&tags));
	TRY(put_geometry(ctx->arena, &feature, row[l->geometry]));
	put_bytes(&l->features, LAYER_FEATURE, buf_view(&feature));
	return NULL;
}

static size_t
size_of(const struct layer *l)
{
	return l->name.len + l->features.len + l->key_names.encoded.len +
	       l->values.encoded.len;
}

AGG_ADD(add_row)
{
	struct arena *a = c->ex.arena;
	struct layer *l = state;
	const struct val *row;
	struct err *e;
	uint32_t n;

	if (!ex_type_is_record(args[ROW].type))
		return GEO_INVALID(a, "ST_AsMVT needs a row");
	if (!l->keys)
		TRY(begin_layer(c, l, args));
	row = ex_record_values(a, args[ROW], &n);
	/* The values of an anonymous record can differ from row to row. */
	if (n != l->n_columns || row[l->geometry].type != GEOMETRY ||
	    (l->id != NO_COLUMN && !is_integer(row[l->id].type)))
		return GEO_INVALID(a, "ST_AsMVT needs rows of one type");
	if (row[l->geometry].null || ex_geo_head(row[l->geometry]).is_empty)
		return NULL;
	TRY(put_feature(&c->ex, l, row));
	if (size_of(l) > EX_VALUE_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "vector tile exceeds %zu MB", EX_VALUE_MAX >> 20);
	e = arena_check(c->keep);
	return e ? err_copy(a, e) : NULL;
}

AGG_FINISH(finish_tile)
{
	const struct layer *l = state;
	struct buf layer, tile;

	ex_set_str(out, STR(""));
	if (!l->features.len)
		return NULL;
	buf_init(&layer, c->ex.arena);
	put_bytes(&layer, LAYER_NAME, l->name);
	buf_str(&layer, buf_view(&l->features));
	buf_str(&layer, buf_view(&l->key_names.encoded));
	buf_str(&layer, buf_view(&l->values.encoded));
	put_number(&layer, LAYER_EXTENT, l->extent);
	put_number(&layer, LAYER_VERSION, MVT_VERSION);
	buf_init(&tile, c->ex.arena);
	put_bytes(&tile, TILE_LAYER, buf_view(&layer));
	return ex_geo_return_bytes(&c->ex, &tile, out);
}

const struct ex_agg_ops ex_geo_mvt = {
    sizeof(struct layer), .strict = 1, .add = add_row, .finish = finish_tile};
