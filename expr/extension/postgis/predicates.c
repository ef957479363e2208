/* The spatial predicates (predicates.h) and the intersection matrix.
 *
 * Boxes decide most calls. Our own exact tests decide ST_Intersects and
 * ST_Disjoint, and any predicate on points and a polygon or on two points. Only
 * the rest goes to GEOS. */
#include "expr/extension/postgis/predicates.h"

#include <xxhash.h>

#include "expr/extension/postgis/geos_job.h"
#include "expr/extension/postgis/locate.h"

#define MATRIX_CELLS 9u

static const struct {
	const char *name;
	enum geo_predicate converse;
	char (*plain)(
	    GEOSContextHandle_t, const GEOSGeometry *, const GEOSGeometry *);
	/* Only where GEOS gains by it. */
	char (*prepared)(GEOSContextHandle_t, const GEOSPreparedGeometry *,
	    const GEOSGeometry *);
} predicates[GEO_PREDICATES] = {
    [GEO_INTERSECTS] = {"ST_Intersects", GEO_INTERSECTS, NULL, NULL},
    [GEO_CONTAINS] = {"ST_Contains", GEO_WITHIN, GEOSContains_r,
	GEOSPreparedContains_r},
    [GEO_CONTAINS_PROPERLY] = {"ST_ContainsProperly", GEO_PREDICATES, NULL,
	GEOSPreparedContainsProperly_r},
    [GEO_WITHIN] = {"ST_Within", GEO_CONTAINS, NULL, NULL},
    [GEO_COVERS] = {"ST_Covers", GEO_COVERED_BY, NULL, GEOSPreparedCovers_r},
    [GEO_COVERED_BY] = {"ST_CoveredBy", GEO_COVERS, NULL, NULL},
    [GEO_TOUCHES] = {"ST_Touches", GEO_TOUCHES, GEOSTouches_r, NULL},
    [GEO_CROSSES] = {"ST_Crosses", GEO_CROSSES, GEOSCrosses_r, NULL},
    [GEO_OVERLAPS] = {"ST_Overlaps", GEO_OVERLAPS, GEOSOverlaps_r, NULL},
    [GEO_EQUALS] = {"ST_Equals", GEO_EQUALS, GEOSEquals_r, NULL},
    [GEO_DISJOINT] = {"ST_Disjoint", GEO_DISJOINT, NULL, NULL},
};

/* ---- arguments that repeat ---- */

/* A join may alternate between geometries, so a call site keeps several for
 * each argument. A value is kept when it comes to its slot twice in a row. */
#define SLOTS 16u
/* Of the values kept for one argument; a single value may exceed it. Each takes
 * about four times its size. */
#define KEPT_BYTES (4u << 20)

struct shape {
	struct str bytes;
	struct geo *tree;
	struct geo_prepared *prepared; /* NULL unless it is kept */
	uint64_t token;
};

struct slot {
	uint64_t last_hash;
	struct arena *arena;
	struct shape shape;
};

struct argument {
	struct val value;
	struct geo_head head;
	uint32_t position;
	bool is_constant;
};

static void
drop(struct slot *s)
{
	s->shape = (struct shape){.tree = NULL};
	arena_free(s->arena);
	s->arena = NULL;
}

static struct err *
decode(struct arena *a, struct val v, const char *function, struct shape *out)
{
	*out = (struct shape){.bytes = v.u.s};
	return ex_geo_decode_linear(a, v, function, &out->tree);
}

/* The slot is filled last, because the guard may abandon this. */
static void
keep(
    struct arena *site, struct slot *slots, struct slot *s, struct shape *shape)
{
	static atomic_uint_least64_t tokens;
	size_t bytes = shape->bytes.len;

	drop(s);
	for (unsigned i = 0; i < SLOTS; i++) {
		if (bytes + slots[i].shape.bytes.len > KEPT_BYTES)
			drop(&slots[i]);
		bytes += slots[i].shape.bytes.len;
	}
	s->arena = arena_new(site, "prepared geometry");
	shape->bytes = arena_str(s->arena, shape->bytes);
	shape->tree = ex_geo_copy(s->arena, shape->tree);
	shape->prepared = ex_geo_prepare(s->arena, shape->tree);
	shape->token = atomic_fetch_add(&tokens, 1) + 1;
	s->shape = *shape;
}

static struct err *
shape_of(const struct ex_ctx *ctx, const struct argument *arg,
    const char *function, struct shape *out)
{
	struct str bytes = arg->value.u.s;
	struct slot *slots, *s;
	struct arena *site;
	uint64_t hash;

	if (arg->head.kind == GEO_POINT)
		return decode(ctx->arena, arg->value, function, out);
	slots = ex_site_state(ctx, 2 * SLOTS * sizeof *slots, &site);
	slots += arg->position * SLOTS;
	hash = XXH3_64bits_withSeed(
	    &arg->head.box, sizeof arg->head.box, bytes.len);
	s = &slots[hash % SLOTS];
	if (s->shape.tree &&
	    (arg->is_constant || str_eq(s->shape.bytes, bytes))) {
		*out = s->shape;
	} else {
		TRY(decode(ctx->arena, arg->value, function, out));
		if (s->last_hash == hash)
			keep(site, slots, s, out);
	}
	s->last_hash = hash;
	return NULL;
}

/* ---- points and polygons ---- */

struct census {
	const struct shape *area;
	bool found[GEO_INSIDE + 1]; /* by location */
};

static void
count_point(struct census *c, struct geo_point p)
{
	c->found[c->area->prepared
		     ? ex_geo_locate_prepared(c->area->prepared, p)
		     : ex_geo_locate(c->area->tree, p)] = true;
}

static void
count_leaf(struct geo *leaf, void *census)
{
	if (leaf->n)
		count_point(census, leaf->points[0]);
}

/* A degenerate polygon may lie on the points, but is never within them. */
static bool
holds_for_area(enum geo_predicate p, const bool *found)
{
	switch (p) {
	case GEO_INTERSECTS:
		return found[GEO_INSIDE] || found[GEO_ON_BOUNDARY];
	case GEO_CONTAINS:
		return found[GEO_INSIDE] && !found[GEO_OUTSIDE];
	case GEO_CONTAINS_PROPERLY:
		return !found[GEO_ON_BOUNDARY] && !found[GEO_OUTSIDE];
	case GEO_COVERS:
		return !found[GEO_OUTSIDE];
	case GEO_TOUCHES:
		return found[GEO_ON_BOUNDARY] && !found[GEO_INSIDE];
	case GEO_CROSSES:
		return found[GEO_INSIDE] && found[GEO_OUTSIDE];
	default:
		return false;
	}
}

static struct err *
test_area(const struct ex_ctx *ctx, enum geo_predicate p,
    const struct argument *area, const struct argument *points, bool *out)
{
	struct shape shape;
	struct census c = {.area = &shape};

	TRY(shape_of(ctx, area, predicates[p].name, &shape));
	if (points->head.kind == GEO_POINT)
		count_point(&c, (struct geo_point){.x = points->head.box.xmin,
				    .y = points->head.box.ymin});
	else
		ex_geo_each_leaf(
		    ex_geo_decode(ctx->arena, points->value), count_leaf, &c);
	*out = holds_for_area(p, c.found);
	return NULL;
}

/* ---- other pairs ---- */

static void
predicate_job(struct geo_job *j)
{
	enum geo_predicate p = (enum geo_predicate)j->numbers[0];
	const GEOSGeometry *x = j->kept ? j->kept : ex_geo_job_input(j, 0);
	const GEOSGeometry *y = ex_geo_job_input(j, 1);
	char answer;

	if (j->prepared && predicates[p].prepared)
		answer = predicates[p].prepared(j->geos, j->prepared, y);
	else if (predicates[p].plain)
		answer = predicates[p].plain(j->geos, x, y);
	else
		answer = GEOSRelatePattern_r(
		    j->geos, x, y, p == GEO_COVERS ? "******FF*" : "T**FF*FF*");
	j->scalar = val_bool(ex_geo_job_truth(j, answer));
}

static const struct geo_prepared *
prepared_of(struct arena *a, const struct shape *s)
{
	return s->prepared ? s->prepared : ex_geo_prepare(a, s->tree);
}

static struct err *
test_shapes(const struct ex_ctx *ctx, enum geo_predicate p,
    const struct argument *x, const struct argument *y, bool *out)
{
	struct val args[] = {x->value, y->value, val_int(EX_INT4, p)};
	struct geo_call call = {predicate_job, predicates[p].name, args, 3, 0};
	struct val answer = val_null(EX_BOOL);
	struct shape first, second;

	TRY(shape_of(ctx, x, call.function, &first));
	TRY(shape_of(ctx, y, call.function, &second));
	if (p == GEO_INTERSECTS) {
		*out = ex_geo_intersects(prepared_of(ctx->arena, &first),
		    prepared_of(ctx->arena, &second));
		return NULL;
	}
	call.token = first.token;
	if (!first.token && second.token && predicates[p].converse == p) {
		args[0] = y->value;
		args[1] = x->value;
		call.token = second.token;
	}
	TRY(ex_geo_call(ctx->arena, &call, &answer));
	*out = !answer.null && answer.u.b;
	return NULL;
}

static bool
boxes_allow(
    enum geo_predicate p, const struct geo_head *x, const struct geo_head *y)
{
	if (!x->has_box || !y->has_box)
		return false;
	if (p == GEO_EQUALS && !ex_geo_box_covers(&y->box, &x->box))
		return false;
	return p == GEO_EQUALS || predicates[p].prepared
		   ? ex_geo_box_covers(&x->box, &y->box)
		   : ex_geo_boxes_meet(&x->box, &y->box);
}

static bool
is_made_of(const struct argument *arg, enum geo_kind kind)
{
	return arg->head.kind == kind ||
	       arg->head.kind == ex_geo_multi_kind(kind);
}

static struct err *
test(const struct ex_ctx *ctx, enum geo_predicate p, const struct argument *x,
    const struct argument *y, bool *out)
{
	if (p == GEO_WITHIN || p == GEO_COVERED_BY)
		return test(ctx, predicates[p].converse, y, x, out);
	if (p == GEO_EQUALS && ((x->head.is_empty && y->head.is_empty) ||
				   str_eq(x->value.u.s, y->value.u.s))) {
		*out = true;
		return NULL;
	}
	*out = boxes_allow(p, &x->head, &y->head);
	if (!*out)
		return NULL;
	/* GEOS's answer is arbitrary for a line that has collapsed to a point.
	 */
	if (p == GEO_COVERS && !is_made_of(y, GEO_POINT) &&
	    y->head.box.xmin == y->head.box.xmax &&
	    y->head.box.ymin == y->head.box.ymax)
		p = GEO_INTERSECTS;
	if (is_made_of(x, GEO_POLYGON) && is_made_of(y, GEO_POINT))
		return test_area(ctx, p, x, y, out);
	if (is_made_of(x, GEO_POINT) && is_made_of(y, GEO_POLYGON) &&
	    predicates[p].converse == p)
		return test_area(ctx, p, y, x, out);
	if (x->head.kind != GEO_POINT || y->head.kind != GEO_POINT)
		return test_shapes(ctx, p, x, y, out);
	*out = p != GEO_TOUCHES && p != GEO_CROSSES && p != GEO_OVERLAPS;
	return NULL;
}

static struct argument
argument_of(const struct ex_ctx *ctx, const struct val *args, uint32_t i)
{
	return (struct argument){args[i], ex_geo_head(args[i]), i,
	    ctx->call && ctx->call->args[i]->node == EX_CONST};
}

static struct err *
evaluate(const struct ex_ctx *ctx, enum geo_predicate p, const struct val *args,
    struct val *out)
{
	struct argument x = argument_of(ctx, args, 0),
			y = argument_of(ctx, args, 1);
	bool holds;

	TRY(ex_geo_need_same_srid(ctx->arena, x.head.srid, y.head.srid));
	TRY(test(ctx, p == GEO_DISJOINT ? GEO_INTERSECTS : p, &x, &y, &holds));
	ex_set_bool(out, holds != (p == GEO_DISJOINT));
	return NULL;
}

#define PREDICATE(name, predicate)                                             \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(n);                                                     \
		return evaluate(ctx, predicate, args, out);                    \
	}

PREDICATE(intersects, GEO_INTERSECTS)
PREDICATE(contains, GEO_CONTAINS)
PREDICATE(containsproperly, GEO_CONTAINS_PROPERLY)
PREDICATE(within, GEO_WITHIN)
PREDICATE(covers, GEO_COVERS)
PREDICATE(coveredby, GEO_COVERED_BY)
PREDICATE(touches, GEO_TOUCHES)
PREDICATE(crosses, GEO_CROSSES)
PREDICATE(overlaps, GEO_OVERLAPS)
PREDICATE(equals, GEO_EQUALS)
PREDICATE(disjoint, GEO_DISJOINT)
GEO_TEXT_FORM(intersects, 2)
GEO_TEXT_FORM(covers, 2)
GEO_TEXT_FORM(coveredby, 2)

/* ---- the intersection matrix (DE-9IM) ---- */

static char
upper(char c)
{
	return c == 't' ? 'T' : c == 'f' ? 'F' : c;
}

/* Cells that the matrix lacks are F. */
static struct err *
match(struct arena *a, struct str matrix, struct str pattern, struct val *out)
{
	bool matches = true;

	if (pattern.len != MATRIX_CELLS || matrix.len > MATRIX_CELLS)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "an intersection matrix and its pattern have %u symbols",
		    MATRIX_CELLS);
	for (size_t i = 0; i < MATRIX_CELLS; i++) {
		char cell = i < matrix.len ? upper(matrix.p[i]) : 'F',
		     wanted = pattern.p[i];

		if (!cell || !strchr("FT*012", cell))
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "invalid symbol in the intersection matrix "
			    "\"%.*s\"",
			    STR_FMT(matrix));
		matches &= wanted == '*' || wanted == cell ||
			   (wanted == 'T' && cell >= '0' && cell <= '2');
	}
	ex_set_bool(out, matches);
	return NULL;
}

GEO_JOB(relate, "ST_Relate")
{
	int rule = j->n_numbers ? (int)j->numbers[0] : GEOSRELATE_BNR_OGC;

	j->keeps_empty_parts = true;
	j->scalar = val_str(EX_TEXT,
	    ex_geo_job_text(
		j, GEOSRelateBoundaryNodeRule_r(j->geos, ex_geo_job_input(j, 0),
		       ex_geo_job_input(j, 1), rule)));
}

/* Only this function takes a pattern in lower case. */
BODY(relate_by_pattern)
{
	char *pattern = arena_cstr(ctx->arena, args[2].u.s);
	struct val matrix = val_null(EX_TEXT);

	UNUSED(n);
	for (size_t i = 0; i < MATRIX_CELLS && pattern[i]; i++)
		pattern[i] = upper(pattern[i]);
	TRY(relate(ctx, args, 2, &matrix));
	return matrix.null ? NULL
			   : match(ctx->arena, matrix.u.s, str_c(pattern), out);
}

BODY(relate_match)
{
	UNUSED(n);
	return match(ctx->arena, args[0].u.s, args[1].u.s, out);
}

/* ---- the table ---- */

#define G EX_GEOMETRY
#define TEST_FN(id, name, body, type, is)                                      \
	FN_HEAD(id, "postgis." name, EX_BOOL, type, type),                     \
	    .fn = body, .strict = true, .wants_call = true,                    \
	    .properties = EX_ROBUST | (is)
#define NAMED(id, name, body, is)                                              \
	{                                                                      \
		TEST_FN(id, name, body, G, is), FN_NAMES("geom1", "geom2")     \
	}
#define BOTH_FORMS(predicate, body, is)                                        \
	NAMED(GEO_FN_PREDICATE(predicate), "st_" #body, body, is),             \
	    NAMED(GEO_FN_UNINDEXED(predicate), "_st_" #body, body, is)

static const struct ex_func funcs[] = {
    BOTH_FORMS(GEO_INTERSECTS, intersects, 0),
    BOTH_FORMS(GEO_CONTAINS, contains, GEO_BY_GEOS),
    BOTH_FORMS(GEO_CONTAINS_PROPERLY, containsproperly, GEO_BY_GEOS),
    BOTH_FORMS(GEO_WITHIN, within, GEO_BY_GEOS),
    BOTH_FORMS(GEO_COVERS, covers, GEO_BY_GEOS),
    BOTH_FORMS(GEO_COVERED_BY, coveredby, GEO_BY_GEOS),
    BOTH_FORMS(GEO_TOUCHES, touches, GEO_BY_GEOS),
    BOTH_FORMS(GEO_CROSSES, crosses, GEO_BY_GEOS),
    BOTH_FORMS(GEO_OVERLAPS, overlaps, GEO_BY_GEOS),
    BOTH_FORMS(GEO_EQUALS, equals, GEO_BY_GEOS),
    NAMED(GEO_FN_PREDICATE(GEO_DISJOINT), "st_disjoint", disjoint, 0),
    {TEST_FN(2202040, "st_intersects", intersects_of_text, EX_TEXT, 0)},
    {TEST_FN(2202041, "st_covers", covers_of_text, EX_TEXT, GEO_BY_GEOS)},
    {TEST_FN(2202042, "st_coveredby", coveredby_of_text, EX_TEXT, GEO_BY_GEOS)},
    {GEO_JOB_FN(2202043, "st_relate", relate, EX_TEXT, G, G),
	FN_NAMES("geom1", "geom2")},
    {GEO_JOB_FN(2202044, "st_relate", relate, EX_TEXT, G, G, EX_INT4),
	FN_NAMES("geom1", "geom2", "")},
    {GEO_JOB_FN(
	 2202045, "st_relate", relate_by_pattern, EX_BOOL, G, G, EX_TEXT),
	FN_NAMES("geom1", "geom2", "")},
    FN(2202046, "postgis.st_relatematch", relate_match, EX_BOOL, EX_TEXT,
	EX_TEXT),
};
GEO_AREA(predicates);
