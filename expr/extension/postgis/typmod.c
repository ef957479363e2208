/* The type modifiers of geometry and geography (typmod.h). Theirs are the only
 * words among modifiers (typmod_word.h). */
#include "expr/extension/postgis/typmod.h"

#include "expr/array/array.h"
#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/type_impl.h"
#include "expr/typmod_word.h"

#define HAS_M         1
#define HAS_Z         2
#define KIND_SHIFT    2
#define KIND_MASK     0x3f
#define SRID_SHIFT    8
#define SRID_SIGN     0x100000
#define CSTRING_ARRAY 1263u
/* A word's number is this plus the modifier that it gives without an SRID. */
#define FIRST_WORD INT32_MIN
#define WORDS      (GEO_KINDS << KIND_SHIFT)

#define INVALID(a, ...) ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, __VA_ARGS__)

static const char *const suffixes[] = {"", "M", "Z", "ZM"};

struct geo_typmod
ex_geo_typmod_parts(int32_t typmod)
{
	int32_t kind = (typmod >> KIND_SHIFT) & KIND_MASK;
	int32_t srid = (typmod >> SRID_SHIFT) & (2 * SRID_SIGN - 1);

	return (struct geo_typmod){kind < GEO_KINDS ? kind : GEO_KINDS,
	    typmod & HAS_Z, typmod & HAS_M, (srid ^ SRID_SIGN) - SRID_SIGN};
}

int32_t
ex_geo_declared_srid(const struct expr *e)
{
	return e->node == EX_COLUMN && e->typmod > 0
		   ? ex_geo_typmod_parts(e->typmod).srid
		   : 0;
}

/* "PointZ" */
static void
put_kind(struct buf *b, int32_t typmod)
{
	enum geo_kind kind = ex_geo_typmod_parts(typmod).kind;

	buf_printf(b, "%s%s",
	    kind < GEO_KINDS ? ex_geo_kind_name(kind) : "Invalid type",
	    suffixes[typmod & (HAS_Z | HAS_M)]);
}

bool
ex_typmod_word_in(const char *text, int32_t *mod)
{
	struct str s = ex_trim(str_c(text));
	int64_t n;

	if (str_i64(s, &n) && n >= FIRST_WORD + WORDS && n <= INT32_MAX) {
		*mod = (int32_t)n;
		return true;
	}
	for (int32_t i = 0; i < WORDS; i++) {
		struct str name = str_c(ex_geo_kind_name(i >> KIND_SHIFT));

		if (s.len >= name.len && str_ieq(str_of(s.p, name.len), name) &&
		    str_ieq(str_skip(s, name.len),
			str_c(suffixes[i & (HAS_Z | HAS_M)]))) {
			*mod = FIRST_WORD + i;
			return true;
		}
	}
	return false;
}

bool
ex_typmod_is_word(int32_t mod)
{
	return mod < FIRST_WORD + WORDS;
}

void
ex_typmod_word_out(struct buf *b, int32_t mod)
{
	if (ex_typmod_is_word(mod))
		put_kind(b, mod - FIRST_WORD);
	else
		buf_printf(b, "%d", mod);
}

/* As in PostGIS, further modifiers are ignored. */
static struct err *
typmod_in(struct arena *a, const int32_t *args, size_t n, int32_t default_srid,
    int32_t *out)
{
	int32_t srid = n > 1 ? ex_geo_clamp_srid(args[1]) : 0;

	if (!ex_typmod_is_word(args[0]))
		return INVALID(
		    a, "Invalid geometry type modifier: %d", args[0]);
	if (n > 1 && ex_typmod_is_word(args[1]))
		return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "the SRID of a type modifier must be an integer");
	*out = (args[0] - FIRST_WORD) | (srid ? srid : default_srid)
					    << SRID_SHIFT;
	return NULL;
}

struct err *
ex_geo_geometry_typmod_in(
    struct arena *a, const int32_t *args, size_t n, int32_t *out)
{
	return typmod_in(a, args, n, 0, out);
}

static bool
is_built_in(int32_t srid)
{
	for (size_t i = 0; i < ex_geo_n_system_ranges; i++)
		if (srid <= ex_geo_system_ranges[i].last)
			return srid >= ex_geo_system_ranges[i].first;
	return false;
}

struct err *
ex_geo_geography_typmod_in(
    struct arena *a, const int32_t *args, size_t n, int32_t *out)
{
	int32_t srid;

	TRY(typmod_in(a, args, n, GEO_SRID_WGS84, out));
	/* The binder must not wait for a user's system; each value is checked.
	 */
	srid = ex_geo_typmod_parts(*out).srid;
	return is_built_in(srid) ? ex_geo_need_geographic(a, srid) : NULL;
}

static char *
typmod_after(struct arena *a, const char *name, int32_t typmod)
{
	int32_t srid = ex_geo_typmod_parts(typmod).srid;
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, str_c(name));
	if (typmod <= 0)
		return buf_cstr(&b);
	buf_u8(&b, '(');
	put_kind(&b, typmod);
	if (srid)
		buf_printf(&b, ",%d", srid);
	buf_u8(&b, ')');
	return buf_cstr(&b);
}

char *
ex_geo_geometry_typmod_out(struct arena *a, int32_t typmod)
{
	return typmod_after(a, ex_type_format(a, EX_GEOMETRY, -1), typmod);
}

char *
ex_geo_geography_typmod_out(struct arena *a, int32_t typmod)
{
	return typmod_after(a, ex_type_format(a, EX_GEOGRAPHY, -1), typmod);
}

/* A single geometry fits a column of its collections. An empty multipoint fits
 * a column of points, because some writers of WKB have no empty point. */
static struct err *
convert_kind(
    struct arena *a, enum geo_kind from, enum geo_kind to, struct val *v)
{
	struct geo_head h = ex_geo_head(*v);
	struct geo *g = ex_geo_decode(a, *v), *converted;

	if (to != ex_geo_multi_kind(from) &&
	    !(to == GEO_POINT && from == GEO_MULTIPOINT && h.is_empty))
		return INVALID(a,
		    "Geometry type (%s) does not match column type (%s)",
		    ex_geo_kind_name(from),
		    to < GEO_KINDS ? ex_geo_kind_name(to) : "Invalid type");
	converted = ex_geo_new(a, to, g);
	if (!h.is_empty)
		ex_geo_add_part(a, converted, g);
	return ex_geo_encode_boxed(
	    a, v->type, converted, h.has_box ? &h.box : NULL, v);
}

static struct err *
check_dimension(struct arena *a, char name, bool in_column, bool in_value)
{
	if (in_column == in_value)
		return NULL;
	return in_column
		   ? INVALID(a, "Column has %c dimension but geometry does not",
			 name)
		   : INVALID(a, "Geometry has %c dimension but column does not",
			 name);
}

struct err *
ex_geo_apply_typmod(struct arena *a, struct val v, int32_t typmod,
    bool is_explicit, struct val *out)
{
	struct geo_typmod t = ex_geo_typmod_parts(typmod);
	struct geo_head h = ex_geo_head(v);

	UNUSED(is_explicit);
	*out = v;
	if (typmod < 0)
		return NULL;
	if (t.srid > 0 && t.srid != h.srid) {
		if (h.srid || t.srid > GEO_SRID_MAX)
			return INVALID(a,
			    "Geometry SRID (%d) does not match column SRID "
			    "(%d)",
			    h.srid, t.srid);
		*out = ex_geo_with_srid(a, v, t.srid);
	}
	if (t.kind && t.kind != h.kind)
		TRY(convert_kind(a, h.kind, t.kind, out));
	TRY(check_dimension(a, 'Z', t.has_z, h.has_z));
	return check_dimension(a, 'M', t.has_m, h.has_m);
}

/* ---- functions ---- */

static struct err *
typmod_of_array(
    struct arena *a, struct val words, int32_t default_srid, struct val *out)
{
	struct ex_array given = ex_array_open(words);
	int32_t mods[2], typmod = -1;
	size_t n = 0;
	struct val v;

	if (given.dims.n != 1)
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "typmod array must be one-dimensional");
	while (n < 2 && ex_array_next(&given, &v)) {
		if (v.null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "typmod array must not contain nulls");
		if (!ex_typmod_word_in(arena_cstr(a, v.u.s), &mods[n++]))
			return INVALID(a,
			    "Invalid geometry type modifier: %.*s",
			    STR_FMT(v.u.s));
	}
	ASSERT(n);
	TRY(typmod_in(a, mods, n, default_srid, &typmod));
	ex_set_int(out, typmod);
	return NULL;
}

BODY(geometry_in)
{
	UNUSED(n);
	return typmod_of_array(ctx->arena, args[0], 0, out);
}

BODY(geography_in)
{
	UNUSED(n);
	return typmod_of_array(ctx->arena, args[0], GEO_SRID_WGS84, out);
}

BODY(typmod_text)
{
	UNUSED(n);
	ex_set_str(
	    out, str_c(typmod_after(ctx->arena, "", (int32_t)args[0].u.i)));
	return NULL;
}

BODY(enforce)
{
	UNUSED(n);
	return ex_geo_apply_typmod(
	    ctx->arena, args[0], (int32_t)args[1].u.i, args[2].u.b, out);
}

BODY(typmod_type)
{
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	put_kind(&b, args[0].u.i < 0 ? 0 : (int32_t)args[0].u.i);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(typmod_dims)
{
	struct geo_typmod t = ex_geo_typmod_parts((int32_t)args[0].u.i);

	UNUSED(ctx), UNUSED(n);
	if (args[0].u.i >= 0)
		ex_set_int(out, 2 + t.has_z + t.has_m);
	return NULL;
}

BODY(typmod_srid)
{
	UNUSED(ctx), UNUSED(n);
	ex_set_int(out, args[0].u.i < 0
			    ? 0
			    : ex_geo_typmod_parts((int32_t)args[0].u.i).srid);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN(GEO_FN_GEOMETRY_TYPMOD_IN, "postgis.geometry_typmod_in", geometry_in,
	EX_INT4, CSTRING_ARRAY),
    FN(GEO_FN_GEOGRAPHY_TYPMOD_IN, "postgis.geography_typmod_in", geography_in,
	EX_INT4, CSTRING_ARRAY),
    FN(GEO_FN_GEOMETRY_TYPMOD_OUT, "postgis.geometry_typmod_out", typmod_text,
	EX_CSTRING, EX_INT4),
    FN(GEO_FN_GEOGRAPHY_TYPMOD_OUT, "postgis.geography_typmod_out", typmod_text,
	EX_CSTRING, EX_INT4),
    FN(2200024, "postgis.geometry", enforce, EX_GEOMETRY, EX_GEOMETRY, EX_INT4,
	EX_BOOL),
    FN(2200025, "postgis.geography", enforce, EX_GEOGRAPHY, EX_GEOGRAPHY,
	EX_INT4, EX_BOOL),
    FN_IS(EX_INFALLIBLE, 2200026, "postgis.postgis_typmod_type", typmod_type,
	EX_TEXT, EX_INT4),
    FN_IS(EX_INFALLIBLE, 2200027, "postgis.postgis_typmod_dims", typmod_dims,
	EX_INT4, EX_INT4),
    FN_IS(EX_INFALLIBLE, 2200028, "postgis.postgis_typmod_srid", typmod_srid,
	EX_INT4, EX_INT4),
};
GEO_AREA(typmod);
