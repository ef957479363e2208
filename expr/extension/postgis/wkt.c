/* Well-known text (OGC 06-103r4), and its extended form, which may begin with
 * an SRID and marks only a lone M dimension. */
#include <math.h>

#include "base/ascii.h"
#include "base/float_bits.h"
#include "base/guard.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/value.h"

/* How much of the text before an error its hint shows. */
#define HINT_BYTES 40u

/* The kind of the parts that are written without their name. */
static const enum geo_kind unnamed_part[GEO_KINDS] = {
    [GEO_POLYGON] = GEO_LINESTRING,
    [GEO_MULTIPOINT] = GEO_POINT,
    [GEO_MULTILINESTRING] = GEO_LINESTRING,
    [GEO_MULTIPOLYGON] = GEO_POLYGON,
    [GEO_COMPOUNDCURVE] = GEO_LINESTRING,
    [GEO_CURVEPOLYGON] = GEO_LINESTRING,
    [GEO_MULTICURVE] = GEO_LINESTRING,
    [GEO_MULTISURFACE] = GEO_POLYGON,
    [GEO_POLYHEDRALSURFACE] = GEO_POLYGON,
    [GEO_TRIANGLE] = GEO_LINESTRING,
    [GEO_TIN] = GEO_TRIANGLE,
};

/* ---- reading ---- */

struct reader {
	struct arena *arena;
	struct str text, rest;
};

static struct err *
fail(const struct reader *r, const char *message)
{
	size_t at = r->text.len - r->rest.len;
	struct str shown = str_skip(
	    str_of(r->text.p, at), at > HINT_BYTES ? at - HINT_BYTES : 0);

	return err_hint(
	    ERR(r->arena, ERRCODE_INVALID_TEXT_REPRESENTATION, "%s", message),
	    "\"%.*s\" <-- parse error at position %zu within geometry",
	    STR_FMT(shown), at);
}

static struct err *
bad_syntax(const struct reader *r)
{
	return fail(r, "parse error - invalid geometry");
}

static struct err *
mixed_dimensions(const struct reader *r)
{
	return fail(r, "can not mix dimensionality in a geometry");
}

static struct err *
too_few_points(const struct reader *r)
{
	return fail(r, "geometry requires more points");
}

/* Skips white space, and returns the next character, or 0 at the end. */
static char
peek(struct str *s)
{
	while (s->len && ascii_is_space(*s->p))
		*s = str_skip(*s, 1);
	return s->len ? *s->p : '\0';
}

static bool
take_char(struct str *s, char c)
{
	return peek(s) == c && str_take_char(s, c);
}

/* Words need nothing between them, as in POINTM. */
static bool
take_word(struct str *s, const char *word)
{
	struct str w;

	if ((peek(s) | ' ') != (*word | ' '))
		return false;
	w = str_c(word);
	if (s->len < w.len || !str_ieq(str_of(s->p, w.len), w))
		return false;
	*s = str_skip(*s, w.len);
	return true;
}

bool
ex_geo_take_srid(struct str *s, int32_t *srid)
{
	struct str rest = *s;
	size_t len;
	int64_t n;

	if (!take_word(&rest, "SRID="))
		return false;
	len = str_has_prefix(rest, STR("-"));
	while (len < rest.len && ascii_is_digit(rest.p[len]))
		len++;
	if (!str_i64(str_of(rest.p, len), &n))
		return false;
	rest = str_skip(rest, len);
	if (!take_char(&rest, ';'))
		return false;
	*srid = ex_geo_clamp_srid((int32_t)n);
	*s = rest;
	return true;
}

static unsigned
dimensions(const struct geo *g)
{
	return 2u + g->has_z + g->has_m;
}

static bool
same_dimensions(const struct geo *g, const struct geo *h)
{
	return g->has_z == h->has_z && g->has_m == h->has_m;
}

/* A third coordinate counts as z until a tag says otherwise. */
static struct err *
read_point(struct reader *r, struct geo *leaf)
{
	double c[4] = {0, 0, 0, 0};
	unsigned n = 0;

	guard_poll();
	for (char next; (next = peek(&r->rest)) != ',' && next != ')'; n++) {
		if (n == 4 || (n && !ascii_is_space(r->rest.p[-1])))
			return bad_syntax(r);
		if (ex_geo_take_number(r->arena, &r->rest, &c[n]))
			continue;
		if (!take_word(&r->rest, "NaN"))
			return bad_syntax(r);
		c[n] = NAN;
	}
	if (n < 2)
		return bad_syntax(r);
	if (leaf->n && n != dimensions(leaf))
		return mixed_dimensions(r);
	leaf->has_z = n > 2;
	leaf->has_m = n > 3;
	ex_geo_add_point(
	    r->arena, leaf, (struct geo_point){c[0], c[1], c[2], c[3]});
	return NULL;
}

static void
set_dimensions(struct geo *g, const struct geo *like)
{
	bool z_is_m = g->has_z && !like->has_z;

	if (same_dimensions(g, like))
		return;
	guard_poll();
	g->has_z = like->has_z;
	g->has_m = like->has_m;
	for (uint32_t i = 0; i < g->n; i++)
		if (!ex_geo_is_leaf(g->kind)) {
			set_dimensions(g->parts[i], like);
		} else if (z_is_m) {
			g->points[i].m = g->points[i].z;
			g->points[i].z = 0;
		}
}

static struct err *
apply_tag(struct reader *r, struct geo *g, const struct geo *tag)
{
	if (!ex_geo_is_empty(g) && dimensions(g) != dimensions(tag))
		return mixed_dimensions(r);
	set_dimensions(g, tag);
	return NULL;
}

/* Gives a node the dimensions of its tag, or else of its parts. */
static struct err *
settle_dimensions(struct reader *r, struct geo *g, const struct geo *tag)
{
	bool tagged = tag->has_z || tag->has_m;

	if (ex_geo_is_leaf(g->kind) || !g->n)
		return tagged ? apply_tag(r, g, tag) : NULL;
	tag = tagged ? tag : g->parts[0];
	for (uint32_t i = 0; i < g->n; i++) {
		struct geo *part = g->parts[i];

		if (!same_dimensions(part, tag) &&
		    (!tagged ||
			(g->kind == GEO_COLLECTION && !ex_geo_is_empty(part))))
			return mixed_dimensions(r);
		TRY(apply_tag(r, part, tag));
	}
	g->has_z = tag->has_z;
	g->has_m = tag->has_m;
	return NULL;
}

static struct err *
check_ring(struct reader *r, const struct geo *ring, bool in_space)
{
	bool compound = ring->kind == GEO_COMPOUNDCURVE;
	const struct geo *last;
	struct geo_point p, q;

	if (ex_geo_count_points(ring) < (ring->kind == GEO_LINESTRING ? 4 : 3))
		return too_few_points(r);
	p = (compound ? ring->parts[0] : ring)->points[0];
	last = compound ? ring->parts[ring->n - 1] : ring;
	q = last->points[last->n - 1];
	if (double_bits(p.x) != double_bits(q.x) ||
	    double_bits(p.y) != double_bits(q.y) ||
	    (in_space && double_bits(p.z) != double_bits(q.z)))
		return fail(r, "geometry contains non-closed rings");
	return NULL;
}

/* Checks the part that `whole` has just gained. */
static struct err *
check_part(struct reader *r, const struct geo *whole, const struct geo *part)
{
	const struct geo *before =
	    whole->n > 1 ? whole->parts[whole->n - 2] : NULL;

	switch (whole->kind) {
	case GEO_TRIANGLE:
		if (before)
			return bad_syntax(r);
		if (part->n != 4)
			return fail(r, "triangle must have exactly 4 points");
		return check_ring(r, part, true);
	case GEO_POLYGON:
	case GEO_CURVEPOLYGON:
		return check_ring(r, part, whole->kind == GEO_CURVEPOLYGON);
	case GEO_POLYHEDRALSURFACE:
		for (uint32_t i = 0; i < part->n; i++)
			TRY(check_ring(r, part->parts[i], true));
		return part->n ? NULL : bad_syntax(r);
	case GEO_TIN:
		return part->n ? NULL : bad_syntax(r);
	case GEO_COMPOUNDCURVE:
		if (!part->n || (before && !ex_geo_same_place(part->points[0],
					       before->points[before->n - 1])))
			return fail(r, "incontinuous compound curve");
		return NULL;
	default:
		return NULL;
	}
}

static struct err *
check_leaf(struct reader *r, const struct geo *g)
{
	if (g->kind == GEO_POINT)
		return g->n > 1 ? fail(r, "geometry has too many points")
				: NULL;
	if (g->n < (g->kind == GEO_LINESTRING ? 2 : 3))
		return too_few_points(r);
	if (g->kind == GEO_CIRCULARSTRING && g->n % 2 == 0)
		return fail(r, "geometry must have an odd number of points");
	return NULL;
}

/* Reads the name and tag of a part of `whole`, if it may have them. */
static void
read_name(struct reader *r, enum geo_kind whole, struct geo *tag)
{
	bool may_be_named =
	    whole == GEO_COLLECTION ||
	    (whole >= GEO_COMPOUNDCURVE && whole <= GEO_MULTISURFACE);

	*tag = (struct geo){.kind = unnamed_part[whole]};
	for (enum geo_kind k = GEO_POINT; may_be_named && k < GEO_KINDS; k++)
		if (ex_geo_may_hold(whole, k) &&
		    take_word(&r->rest, ex_geo_kind_name(k))) {
			bool both = take_word(&r->rest, "ZM");

			tag->kind = k;
			tag->has_z = both || take_word(&r->rest, "Z");
			tag->has_m =
			    both || (!tag->has_z && take_word(&r->rest, "M"));
			return;
		}
}

static struct err *
read_node(
    struct reader *r, enum geo_kind whole, unsigned depth, struct geo **out)
{
	struct geo tag, *g, *part;

	if (depth > GEO_DEPTH_MAX)
		return ex_geo_too_deep(r->arena);
	guard_poll();
	read_name(r, whole, &tag);
	if (tag.kind == GEO_ANY)
		return bad_syntax(r);
	*out = g = ex_geo_new(r->arena, tag.kind, NULL);
	if (take_word(&r->rest, "EMPTY"))
		return settle_dimensions(r, g, &tag);
	if (!take_char(&r->rest, '('))
		return whole == GEO_MULTIPOINT ? read_point(r, g)
					       : bad_syntax(r);
	do {
		if (ex_geo_is_leaf(g->kind)) {
			TRY(read_point(r, g));
			continue;
		}
		TRY(read_node(r, g->kind, depth + 1, &part));
		ex_geo_add_part(r->arena, g, part);
		TRY(check_part(r, g, part));
	} while (take_char(&r->rest, ','));
	if (!take_char(&r->rest, ')'))
		return bad_syntax(r);
	TRY(ex_geo_is_leaf(g->kind) ? check_leaf(r, g) : NULL);
	return settle_dimensions(r, g, &tag);
}

struct err *
ex_geo_read_wkt(struct arena *a, struct str text, struct geo **out)
{
	struct reader r = {a, text, text};
	int32_t srid = 0;

	ex_geo_take_srid(&r.rest, &srid);
	TRY(read_node(&r, GEO_COLLECTION, 1, out));
	(*out)->srid = srid;
	peek(&r.rest);
	return r.rest.len ? bad_syntax(&r) : NULL;
}

/* ---- writing ---- */

struct writer {
	struct buf *b;
	const struct geo *root;
	bool extended;
	int64_t decimals;
};

static void
write_point(const struct writer *w, const struct geo_point *p)
{
	guard_poll();
	ex_geo_put_point(w->b, p, w->root->has_z, ' ', w->decimals);
	if (w->root->has_m) {
		buf_u8(w->b, ' ');
		ex_geo_put_number(w->b, p->m, w->decimals);
	}
}

static void
write_name(const struct writer *w, enum geo_kind kind, bool empty)
{
	bool z = w->root->has_z, m = w->root->has_m;

	for (const char *c = ex_geo_kind_name(kind); *c; c++)
		buf_u8(w->b, (uint8_t)(*c & ~' '));
	if (w->extended && m && !z)
		buf_u8(w->b, 'M');
	if (!w->extended && (z || m))
		buf_str(w->b, str_c(!m ? " Z " : z ? " ZM " : " M "));
	else if (empty)
		buf_u8(w->b, ' ');
}

static void
write_node(const struct writer *w, const struct geo *g, enum geo_kind whole)
{
	bool empty =
	    !g->n || ((g->kind == GEO_POLYGON || g->kind == GEO_TRIANGLE) &&
			 ex_geo_is_empty(g));
	bool enclosed = !w->extended || whole != GEO_MULTIPOINT;

	guard_poll();
	if (g->kind != unnamed_part[whole])
		write_name(w, g->kind, empty);
	if (empty) {
		buf_str(w->b, STR("EMPTY"));
		return;
	}
	if (enclosed)
		buf_u8(w->b, '(');
	for (uint32_t i = 0; i < g->n; i++) {
		if (i)
			buf_u8(w->b, ',');
		if (ex_geo_is_leaf(g->kind))
			write_point(w, &g->points[i]);
		else
			write_node(w, g->parts[i], g->kind);
	}
	if (enclosed)
		buf_u8(w->b, ')');
}

void
ex_geo_write_wkt(
    struct buf *b, const struct geo *g, bool extended, int64_t decimals)
{
	if (extended && g->srid)
		buf_printf(b, "SRID=%d;", g->srid);
	write_node(
	    &(struct writer){b, g, extended, decimals}, g, GEO_COLLECTION);
}
