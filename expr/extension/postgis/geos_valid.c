/* Validity and simplicity, and the repair of invalid geometries. */
#include <math.h>
#include <strings.h>

#include "expr/extension/postgis/geos_job.h"
#include "expr/extension/postgis/overlay.h"
#include "expr/record/record.h"

#define VALID "Valid Geometry"

/* The scalar is the reason, and the shape its place; NULL for a valid input. */
static void
diagnose_job(struct geo_job *j)
{
	const char *fault = ex_geo_ring_fault(j->shapes[0]);
	GEOSGeometry *place = NULL;
	char *reason = NULL;

	j->allows_nan = true;
	if (fault) {
		j->scalar = val_str(EX_TEXT, str_c(fault));
		return;
	}
	if (ex_geo_job_truth(
		j, GEOSisValidDetail_r(j->geos, ex_geo_job_input(j, 0),
		       j->n_numbers ? (int)j->numbers[0] : 0, &reason, &place)))
		return;
	j->scalar = val_str(EX_TEXT, ex_geo_job_text(j, reason));
	j->shape = ex_geo_from_geos(j, ex_geo_job_hold(j, place));
	j->shape->srid = 0;
}

struct diagnosis {
	struct val reason, place;
};

/* A finite point needs no library. */
static struct err *
diagnose(
    struct arena *a, const struct val *args, uint32_t n, struct diagnosis *d)
{
	struct geo_head h = ex_geo_head(args[0]);

	*d = (struct diagnosis){val_null(EX_TEXT), val_null(EX_GEOMETRY)};
	if (h.is_empty || (h.kind == GEO_POINT && isfinite(h.box.xmin) &&
			      isfinite(h.box.ymin)))
		return NULL;
	return ex_geo_run(a,
	    &(struct geo_call){diagnose_job, "ST_IsValid", args, n, 0},
	    &d->place, &d->reason);
}

BODY(is_valid)
{
	struct diagnosis d;

	TRY(diagnose(ctx->arena, args, n, &d));
	ex_set_bool(out, d.reason.null);
	return NULL;
}

/* The form with flags does not name the place. */
BODY(valid_reason)
{
	struct diagnosis d;
	struct geo_point at;
	struct geo *place;
	const char *z = "";

	TRY(diagnose(ctx->arena, args, n, &d));
	ex_set_str(out, d.reason.null ? STR(VALID) : d.reason.u.s);
	if (n > 1 || d.place.null)
		return NULL;
	place = ex_geo_decode(ctx->arena, d.place);
	at = place->n ? place->points[0]
		      : (struct geo_point){.x = NAN, .y = NAN};
	if (place->has_z)
		z = arena_printf(ctx->arena, " %.15g", at.z);
	ex_set_str(out, str_c(arena_printf(ctx->arena, "%.*s[%.15g %.15g%s]",
			    STR_FMT(d.reason.u.s), at.x, at.y, z)));
	return NULL;
}

static const struct ex_field detail_fields[] = {{"valid", EX_BOOL, -1},
    {"reason", EX_VARCHAR, -1}, {"location", EX_GEOMETRY, -1}};

BODY(valid_detail)
{
	struct diagnosis d;

	TRY(diagnose(ctx->arena, args, n, &d));
	d.reason.type = EX_VARCHAR;
	return ex_record_make(ctx->arena, EX_RECORD,
	    &(struct ex_shape){3, detail_fields, NULL},
	    (struct val[]){val_bool(d.reason.null), d.reason, d.place}, 3, out);
}

GEO_JOB(is_simple, "ST_IsSimple")
{
	j->scalar = val_bool(ex_geo_is_empty(j->shapes[0]) ||
			     ex_geo_job_truth(j, GEOSisSimple_r(j->geos,
						     ex_geo_job_input(j, 0))));
}

GEO_JOB(is_ring, "ST_IsRing")
{
	j->scalar = val_bool(false);
	if (ex_geo_is_empty(j->shapes[0]))
		return;
	if (j->shapes[0]->kind != GEO_LINESTRING)
		GEO_JOB_REJECT(j, "ST_IsRing takes only a line string");
	j->scalar = val_bool(
	    ex_geo_job_truth(j, GEOSisRing_r(j->geos, ex_geo_job_input(j, 0))));
}

/* ---- repair ---- */

static void
drop_nan(struct geo *leaf, void *unused)
{
	uint32_t n = 0;

	UNUSED(unused);
	for (uint32_t i = 0; i < leaf->n; i++) {
		struct geo_point p = leaf->points[i];

		if (!isnan(p.x) && !isnan(p.y) && !isnan(p.z) && !isnan(p.m))
			leaf->points[n++] = p;
	}
	leaf->n = n;
}

static void
note_infinity(struct geo *leaf, void *found)
{
	for (uint32_t i = 0; i < leaf->n; i++)
		*(bool *)found |=
		    isinf(leaf->points[i].x) || isinf(leaf->points[i].y);
}

static void
close_rings(struct arena *a, struct geo *g)
{
	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++) {
		struct geo *part = g->parts[i];

		if (g->kind != GEO_POLYGON)
			close_rings(a, part);
		while (g->kind == GEO_POLYGON && part->n &&
		       (part->n < 4 || !ex_geo_same_place(part->points[0],
					   part->points[part->n - 1])))
			ex_geo_add_point(a, part, part->points[0]);
	}
}

/* Returns whether the value is `yes`; the only other one allowed is `no`. */
static bool
is_chosen(struct geo_job *j, const char *name, const char *value,
    const char *yes, const char *no)
{
	if (strcasecmp(value, yes) != 0 && strcasecmp(value, no) != 0)
		GEO_JOB_REJECT(
		    j, "parameter \"%s\" must be %s or %s", name, yes, no);
	return strcasecmp(value, yes) == 0;
}

static GEOSGeometry *
repair(struct geo_job *j)
{
	GEOSGeometry *g = ex_geo_job_input(j, 0), *result = NULL;
	bool by_structure = false, keeps_collapsed = false;
	GEOSContextHandle_t h = j->geos;
	const char *name, *value;
	GEOSMakeValidParams *p;

	while (ex_geo_job_option(j, &name, &value))
		if (strcasecmp(name, "method") == 0)
			by_structure =
			    is_chosen(j, name, value, "structure", "linework");
		else if (strcasecmp(name, "keepcollapsed") == 0)
			keeps_collapsed =
			    is_chosen(j, name, value, "true", "false");
	p = GEOSMakeValidParams_create_r(h);
	if (p &&
	    GEOSMakeValidParams_setMethod_r(h, p,
		by_structure ? GEOS_MAKE_VALID_STRUCTURE
			     : GEOS_MAKE_VALID_LINEWORK) &&
	    GEOSMakeValidParams_setKeepCollapsed_r(h, p, keeps_collapsed))
		result = GEOSMakeValidWithParams_r(h, g, p);
	GEOSMakeValidParams_destroy_r(h, p);
	return ex_geo_job_hold(j, result);
}

/* A collection stays one. No repair exists for an infinite coordinate. */
GEO_JOB(make_valid, "ST_MakeValid")
{
	struct geo *g = j->shapes[0], *repaired;
	bool is_infinite = false;

	ex_geo_each_leaf(g, drop_nan, NULL);
	ex_geo_each_leaf(g, note_infinity, &is_infinite);
	if (is_infinite)
		return;
	close_rings(j->arena, g);
	j->keeps_empty_parts = true;
	j->shape = repaired = ex_geo_from_geos(j, repair(j));
	if (!ex_geo_is_collection(g->kind) ||
	    ex_geo_is_collection(repaired->kind))
		return;
	j->shape =
	    ex_geo_new(j->arena, ex_geo_multi_kind(repaired->kind), repaired);
	ex_geo_add_part(j->arena, j->shape, repaired);
}

/* ---- overlay.h ---- */

struct err *
ex_geo_make_valid(
    struct arena *a, const struct geo *g, struct str options, struct geo **out)
{
	const struct val text = val_str(EX_TEXT, options);

	return ex_geo_call_on_trees(a,
	    (struct geo_call){make_valid_job, "ST_MakeValid", &text, 1, 0}, g,
	    NULL, out);
}

struct err *
ex_geo_is_valid(struct arena *a, const struct geo *g, bool *out)
{
	struct diagnosis d;
	struct val v;

	TRY(ex_geo_encode(a, g, &v));
	TRY(diagnose(a, &v, 1, &d));
	*out = d.reason.null;
	return NULL;
}

#define G EX_GEOMETRY

static const struct ex_func funcs[] = {
    {GEO_JOB_FN(2202200, "st_isvalid", is_valid, EX_BOOL, G)},
    {GEO_JOB_FN(2202201, "st_isvalid", is_valid, EX_BOOL, G, EX_INT4)},
    {GEO_JOB_FN(2202202, "st_isvalidreason", valid_reason, EX_TEXT, G)},
    {GEO_JOB_FN(
	2202203, "st_isvalidreason", valid_reason, EX_TEXT, G, EX_INT4)},
    {GEO_JOB_FN(
	 2202204, "st_isvaliddetail", valid_detail, EX_RECORD, G, EX_INT4),
	FN_NAMES("geom", "flags"), FN_DEFAULTS("0"),
	.columns = {3, detail_fields, NULL}},
    {GEO_JOB_FN(2202205, "st_issimple", is_simple, EX_BOOL, G)},
    {GEO_JOB_FN(2202206, "st_isring", is_ring, EX_BOOL, G)},
    {GEO_JOB_FN(2202207, "st_makevalid", make_valid, G, G)},
    {GEO_JOB_FN(2202208, "st_makevalid", make_valid, G, G, EX_TEXT),
	FN_NAMES("geom", "params")},
};
GEO_AREA(geos_valid);
