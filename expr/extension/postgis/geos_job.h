/* Jobs: the code that calls GEOS. A job runs in the sandbox
 * (sandbox_call_library), on a copy of the arguments of an SQL function.
 *
 * A job has no error paths. When it fails, control leaves it by a long jump,
 * and the GEOS objects that it holds are destroyed. */
#ifndef EXPR_EXTENSION_POSTGIS_GEOS_JOB_H
#define EXPR_EXTENSION_POSTGIS_GEOS_JOB_H

#define GEOS_USE_ONLY_R_API
#include <geos_c.h>

#include "expr/extension/postgis/planar.h"

#define GEO_BY_GEOS     (EX_BY_HOST | EX_SANDBOXED)
#define GEO_JOB_NUMBERS 4u

struct geo_job {
	struct arena *arena;
	GEOSContextHandle_t geos;

	/* The arguments that are not NULL, in their order. The shapes are the
	 * geometries, and the elements of an array of them. They have the same
	 * SRID, and no curves. Numbers, booleans and a box2d give numbers. */
	struct geo **shapes;
	uint32_t n_shapes;
	double numbers[GEO_JOB_NUMBERS];
	uint32_t n_numbers;
	struct str text;
	/* In place of shapes[0], if the call has a token. */
	const GEOSGeometry *kept;
	const GEOSPreparedGeometry *prepared;

	/* The job may change these before it converts a geometry. */
	bool wants_z; /* at first: whether a shape has Z */
	bool keeps_empty_parts, allows_nan;

	/* The result, which is NULL unless the job sets the member for its
	 * type. */
	struct geo *shape;
	struct val scalar;
};

struct geo_call {
	void (*job)(struct geo_job *j);
	const char *function; /* for errors */
	const struct val *args;
	uint32_t n_args;
	/* If not 0, it identifies the value of the first argument among all
	 * calls of this process. The sandbox then keeps that geometry prepared.
	 */
	uint64_t token;
};

/* Runs a job, and sets its results. The caller gives *scalar its type: boolean,
 * double precision or text. Either pointer may be NULL. Can yield. */
struct err *ex_geo_run(struct arena *a, const struct geo_call *call,
    struct val *shape, struct val *scalar) MUST_USE;
/* The same for one result of any of those types. */
struct err *ex_geo_call(
    struct arena *a, const struct geo_call *call, struct val *out) MUST_USE;
/* The same with trees: x, y unless it is NULL, and then `more` are the
 * arguments. *out is NULL for a NULL result. */
struct err *ex_geo_call_on_trees(struct arena *a, struct geo_call more,
    const struct geo *x, const struct geo *y, struct geo **out) MUST_USE;

/* Defines the body of an SQL function, and begins its job. */
#define GEO_JOB(name, function)                                                \
	static void name##_job(struct geo_job *j);                             \
	BODY(name)                                                             \
	{                                                                      \
		return ex_geo_call(ctx->arena,                                 \
		    &(struct geo_call){name##_job, function, args, n, 0},      \
		    out);                                                      \
	}                                                                      \
	static void name##_job(struct geo_job *j)
/* The start of its table line. */
#define GEO_JOB_FN(...) GEO_FN(GEO_BY_GEOS, __VA_ARGS__)

/* ---- in a job ---- */

_Noreturn void ex_geo_job_fail(struct geo_job *j, struct err *e);
#define GEO_JOB_REJECT(j, ...)                                                 \
	ex_geo_job_fail(j, GEO_INVALID((j)->arena, __VA_ARGS__))
/* Fails with GEOS's last error unless `succeeded`. */
void ex_geo_job_check(struct geo_job *j, bool succeeded);
/* These take what a GEOS function has returned, and fail if that is an error.
 */
GEOSGeometry *ex_geo_job_hold(struct geo_job *j, GEOSGeometry *g);
bool ex_geo_job_truth(struct geo_job *j, char answer);
struct str ex_geo_job_text(struct geo_job *j, char *text);
/* Calls the reentrant form of a GEOS function that makes a geometry. */
#define GEO_MAKE(j, function, ...)                                             \
	ex_geo_job_hold(j, function##_r((j)->geos, __VA_ARGS__))
/* Destroys the geometries that the job has come to hold since the mark. */
uint32_t ex_geo_job_mark(const struct geo_job *j);
void ex_geo_job_release(struct geo_job *j, uint32_t mark);

/* Why GEOS cannot represent a ring of g, or NULL. */
const char *ex_geo_ring_fault(const struct geo *g);
/* The job holds the result. M is dropped. */
GEOSGeometry *ex_geo_to_geos(struct geo_job *j, const struct geo *g);
/* The result has the SRID of the shapes, and Z if the job wants it and all
 * parts have it.
 */
struct geo *ex_geo_from_geos(struct geo_job *j, const GEOSGeometry *g);
/* An empty geometry in two dimensions, with the SRID of the shapes. */
struct geo *ex_geo_job_empty(struct geo_job *j, enum geo_kind kind);
/* Takes the next "name=value" from j->text, where spaces separate them. */
bool ex_geo_job_option(
    struct geo_job *j, const char **name, const char **value);
/* 0 for points, 1 for lines and 2 for polygons; the greatest of a collection.
 */
int ex_geo_job_dimension(const struct geo *g);

static inline GEOSGeometry *
ex_geo_job_input(struct geo_job *j, uint32_t i)
{
	return ex_geo_to_geos(j, j->shapes[i]);
}

/* Makes the result of a GEOS function that of the job. */
#define GEO_RETURN(j, ...)                                                     \
	((j)->shape = ex_geo_from_geos(j, GEO_MAKE(j, __VA_ARGS__)))

#endif
