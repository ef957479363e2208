/* Sends jobs to the sandbox, and converts geometries there (geos_job.h).
 *
 *   request  struct request, function's name, text, { shape }
 *   reply    0 if the kept geometry is missing; or 1, an error, and without one
 *            the shape and the scalar, each of which is empty for NULL */
#include "expr/extension/postgis/geos_job.h"

#include <math.h>
#include <setjmp.h>
#include <stdio.h>

#include "base/crash.h"
#include "base/sandbox_batch.h"
#include "expr/array/array.h"
#include "expr/array/item.h"
#include "expr/extension/postgis/boxes.h"

#define KEPT_MAX 8u

/* The child is the same executable, so a job is named by its distance from
 * another function. */
struct request {
	uint64_t job, token;
	double numbers[GEO_JOB_NUMBERS];
	uint32_t n_numbers, n_shapes;
};

struct running {
	struct geo_job job;
	int32_t srid;
	GEOSGeometry **held;
	uint32_t n_held, room;
	struct err *error;
	jmp_buf failure;
	char message[256];
};

static struct running *
running_of(const struct geo_job *j)
{
	return (struct running *)(uintptr_t)j;
}

/* ---- errors and ownership ---- */

void
ex_geo_job_fail(struct geo_job *j, struct err *e)
{
	running_of(j)->error = e;
	longjmp(running_of(j)->failure, 1);
}

static void
note_message(const char *message, void *arg)
{
	struct running *r = arg;

	snprintf(r->message, sizeof r->message, "%.*s",
	    (int)strcspn(message, "\n"), message);
}

void
ex_geo_job_check(struct geo_job *j, bool succeeded)
{
	if (!succeeded)
		GEO_JOB_REJECT(j, "GEOS failed: %s", running_of(j)->message);
}

GEOSGeometry *
ex_geo_job_hold(struct geo_job *j, GEOSGeometry *g)
{
	struct running *r = running_of(j);

	ex_geo_job_check(j, g != NULL);
	r->held = arena_more(
	    j->arena, r->held, r->n_held, &r->room, sizeof(GEOSGeometry *));
	return r->held[r->n_held++] = g;
}

bool
ex_geo_job_truth(struct geo_job *j, char answer)
{
	ex_geo_job_check(j, answer == 0 || answer == 1);
	return answer;
}

struct str
ex_geo_job_text(struct geo_job *j, char *text)
{
	struct str copy;

	ex_geo_job_check(j, text != NULL);
	copy = arena_str(j->arena, str_c(text));
	GEOSFree_r(j->geos, text);
	return copy;
}

uint32_t
ex_geo_job_mark(const struct geo_job *j)
{
	return running_of(j)->n_held;
}

void
ex_geo_job_release(struct geo_job *j, uint32_t mark)
{
	struct running *r = running_of(j);

	while (r->n_held > mark)
		GEOSGeom_destroy_r(j->geos, r->held[--r->n_held]);
}

/* ---- to GEOS ---- */

const char *
ex_geo_ring_fault(const struct geo *g)
{
	const char *fault = NULL;

	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n && !fault;
	     i++) {
		const struct geo *part = g->parts[i];

		if (g->kind != GEO_POLYGON)
			fault = ex_geo_ring_fault(part);
		else if (part->n && !ex_geo_same_place(part->points[0],
					part->points[part->n - 1]))
			fault = "Ring is not closed";
		else if (part->n && part->n < 3)
			fault = "Too few points in geometry component";
	}
	return fault;
}

/* GEOS has no line of one point, so that point is repeated. */
/* Products of larger ones overflow, and GEOS can crash on the NaN that follows.
 */
#define COORDINATE_MAX 1e150

static GEOSCoordSequence *
sequence_of(struct geo_job *j, const struct geo *leaf, bool has_z)
{
	uint32_t n = leaf->n + (leaf->n == 1 && leaf->kind != GEO_POINT);
	double *all =
	    arena_alloc_raw(j->arena, ((size_t)n * 3 + 1) * sizeof *all);
	double *at = all;
	GEOSCoordSequence *sequence;

	for (uint32_t i = 0; i < n; i++) {
		const struct geo_point *p = &leaf->points[i < leaf->n ? i : 0];

		if (!j->allows_nan && !(isfinite(p->x) && isfinite(p->y)))
			GEO_JOB_REJECT(
			    j, "geometry has a coordinate that is not finite");
		if (!j->allows_nan &&
		    fmax(fabs(p->x), fabs(p->y)) > COORDINATE_MAX)
			GEO_JOB_REJECT(
			    j, "geometry has a coordinate that is too large");
		*at++ = p->x;
		*at++ = p->y;
		if (has_z)
			*at++ = p->z;
	}
	sequence = GEOSCoordSeq_copyFromBuffer_r(j->geos, all, n, has_z, false);
	ex_geo_job_check(j, sequence != NULL);
	return sequence;
}

static const int geos_types[] = {[GEO_POINT] = GEOS_POINT,
    [GEO_LINESTRING] = GEOS_LINESTRING,
    [GEO_POLYGON] = GEOS_POLYGON,
    [GEO_MULTIPOINT] = GEOS_MULTIPOINT,
    [GEO_MULTILINESTRING] = GEOS_MULTILINESTRING,
    [GEO_MULTIPOLYGON] = GEOS_MULTIPOLYGON,
    [GEO_COLLECTION] = GEOS_GEOMETRYCOLLECTION};

/* The parts are the last geometries held, and pass to the whole. */
static GEOSGeometry *
assemble(struct geo_job *j, enum geo_kind kind, uint32_t mark)
{
	struct running *r = running_of(j);
	uint32_t n = r->n_held - mark;

	r->n_held = mark;
	if (!n)
		return kind == GEO_POLYGON
			   ? GEOSGeom_createEmptyPolygon_r(j->geos)
			   : GEOSGeom_createEmptyCollection_r(
				 j->geos, geos_types[kind]);
	if (kind == GEO_POLYGON)
		return GEOSGeom_createPolygon_r(
		    j->geos, r->held[mark], r->held + mark + 1, n - 1);
	return GEOSGeom_createCollection_r(
	    j->geos, geos_types[kind], r->held + mark, n);
}

/* Some operations of GEOS 3.11 crash on empty parts. */
static GEOSGeometry *
convert(struct geo_job *j, const struct geo *g)
{
	uint32_t mark = ex_geo_job_mark(j);

	if (g->kind == GEO_POINT && !g->n)
		return ex_geo_job_hold(j, GEOSGeom_createEmptyPoint_r(j->geos));
	if (g->kind == GEO_POINT)
		return GEO_MAKE(
		    j, GEOSGeom_createPoint, sequence_of(j, g, g->has_z));
	if (g->kind == GEO_LINESTRING)
		return GEO_MAKE(
		    j, GEOSGeom_createLineString, sequence_of(j, g, g->has_z));
	if (g->kind == GEO_POLYGON && ex_geo_is_empty(g))
		return ex_geo_job_hold(j, assemble(j, g->kind, mark));
	for (uint32_t i = 0; i < g->n; i++) {
		const struct geo *part = g->parts[i];

		if (g->kind == GEO_POLYGON && part->n)
			(void)GEO_MAKE(j, GEOSGeom_createLinearRing,
			    sequence_of(j, part, g->has_z));
		else if (g->kind != GEO_POLYGON &&
			 (j->keeps_empty_parts || !ex_geo_is_empty(part)))
			(void)convert(j, part);
	}
	return ex_geo_job_hold(j, assemble(j, g->kind, mark));
}

GEOSGeometry *
ex_geo_to_geos(struct geo_job *j, const struct geo *g)
{
	const char *fault = ex_geo_ring_fault(g);

	if (fault)
		GEO_JOB_REJECT(j, "invalid polygon: %s", fault);
	return convert(j, g);
}

/* ---- from GEOS ---- */

static void
read_points(struct geo_job *j, const GEOSGeometry *from, struct geo *leaf)
{
	const GEOSCoordSequence *sequence =
	    GEOSGeom_getCoordSeq_r(j->geos, from);
	unsigned n, step = 2u + leaf->has_z;
	double *at;

	ex_geo_job_check(
	    j, sequence && GEOSCoordSeq_getSize_r(j->geos, sequence, &n));
	at = arena_alloc_raw(j->arena, (size_t)n * step * sizeof *at);
	ex_geo_job_check(j, GEOSCoordSeq_copyToBuffer_r(
				j->geos, sequence, at, leaf->has_z, false));
	leaf->n = n;
	leaf->points = arena_alloc_raw(j->arena, n * sizeof *leaf->points);
	for (unsigned i = 0; i < n; i++, at += step)
		leaf->points[i] = (struct geo_point){
		    at[0], at[1], leaf->has_z ? at[2] : 0, 0};
}

static enum geo_kind
kind_of(struct geo_job *j, const GEOSGeometry *g)
{
	int type = GEOSGeomTypeId_r(j->geos, g);

	for (enum geo_kind k = GEO_POINT; k <= GEO_COLLECTION; k++)
		if (geos_types[k] == type)
			return k;
	ex_geo_job_check(j, type == GEOS_LINEARRING);
	return GEO_LINESTRING;
}

static struct geo *
read_node(struct geo_job *j, const GEOSGeometry *from, const struct geo *like)
{
	struct geo *g = ex_geo_new(j->arena, kind_of(j, from), like);
	GEOSContextHandle_t h = j->geos;

	if (ex_geo_is_collection(g->kind)) {
		for (int i = 0; i < GEOSGetNumGeometries_r(h, from); i++)
			ex_geo_add_part(j->arena, g,
			    read_node(j, GEOSGetGeometryN_r(h, from, i), like));
	} else if (ex_geo_job_truth(j, GEOSisEmpty_r(h, from))) {
		return g;
	} else if (g->kind == GEO_POLYGON) {
		ex_geo_add_part(j->arena, g,
		    read_node(j, GEOSGetExteriorRing_r(h, from), like));
		for (int i = 0; i < GEOSGetNumInteriorRings_r(h, from); i++)
			ex_geo_add_part(j->arena, g,
			    read_node(
				j, GEOSGetInteriorRingN_r(h, from, i), like));
	} else {
		read_points(j, from, g);
	}
	return g;
}

static bool
all_have_z(struct geo_job *j, const GEOSGeometry *g)
{
	if (!ex_geo_is_collection(kind_of(j, g)))
		return GEOSisEmpty_r(j->geos, g) || GEOSHasZ_r(j->geos, g) == 1;
	for (int i = 0; i < GEOSGetNumGeometries_r(j->geos, g); i++)
		if (!all_have_z(j, GEOSGetGeometryN_r(j->geos, g, i)))
			return false;
	return true;
}

struct geo *
ex_geo_from_geos(struct geo_job *j, const GEOSGeometry *g)
{
	return read_node(j, g,
	    &(struct geo){.srid = running_of(j)->srid,
		.has_z = j->wants_z && !GEOSisEmpty_r(j->geos, g) &&
			 all_have_z(j, g)});
}

struct geo *
ex_geo_job_empty(struct geo_job *j, enum geo_kind kind)
{
	return ex_geo_new(
	    j->arena, kind, &(struct geo){.srid = running_of(j)->srid});
}

bool
ex_geo_job_option(struct geo_job *j, const char **name, const char **value)
{
	size_t len = 0;
	char *word, *sign;

	while (j->text.len && *j->text.p == ' ')
		j->text = str_skip(j->text, 1);
	while (len < j->text.len && j->text.p[len] != ' ')
		len++;
	if (!len)
		return false;
	word = arena_cstr(j->arena, str_of(j->text.p, len));
	j->text = str_skip(j->text, len);
	sign = strchr(word, '=');
	if (!sign || !sign[1])
		GEO_JOB_REJECT(j, "parameter \"%s\" has no value", word);
	*sign = '\0';
	*name = word;
	*value = sign + 1;
	return true;
}

int
ex_geo_job_dimension(const struct geo *g)
{
	int most = 0;

	if (g->kind != GEO_COLLECTION)
		return (int)(g->kind - GEO_POINT) % 3;
	for (uint32_t i = 0; i < g->n; i++) {
		int dimension = ex_geo_job_dimension(g->parts[i]);

		most = dimension > most ? dimension : most;
	}
	return most;
}

/* ---- in the sandbox ---- */

struct kept {
	uint64_t token;
	GEOSGeometry *geometry;
	const GEOSPreparedGeometry *prepared;
};

static void
drop_kept(GEOSContextHandle_t geos, struct kept *k)
{
	if (k->prepared)
		GEOSPreparedGeom_destroy_r(geos, k->prepared);
	if (k->geometry)
		GEOSGeom_destroy_r(geos, k->geometry);
	*k = (struct kept){0};
}

static void
use_kept(struct geo_job *j, struct kept *k, uint64_t token)
{
	if (k->token != token) {
		drop_kept(j->geos, k);
		k->geometry = ex_geo_job_input(j, 0);
		running_of(j)->n_held--;
		k->prepared = GEOSPrepare_r(j->geos, k->geometry);
		ex_geo_job_check(j, k->prepared != NULL);
		k->token = token;
	}
	j->kept = k->geometry;
	j->prepared = k->prepared;
}

/* The bytes of a kept geometry may be left out. */
static void
read_arguments(struct geo_job *j, const struct request *head, struct cur *c)
{
	const char *function = arena_cstr(j->arena, cur_lenstr(c));

	j->text = cur_lenstr(c);
	memcpy(j->numbers, head->numbers, sizeof j->numbers);
	j->n_numbers = head->n_numbers;
	j->n_shapes = head->n_shapes;
	j->shapes = NEW_N(j->arena, struct geo *, j->n_shapes + 1);
	for (uint32_t i = 0; i < j->n_shapes; i++) {
		struct str bytes = cur_lenstr(c);
		struct err *e;

		if (!bytes.len)
			continue;
		j->shapes[i] =
		    ex_geo_decode(j->arena, val_str(EX_GEOMETRY, bytes));
		j->wants_z |= j->shapes[i]->has_z;
		running_of(j)->srid = j->shapes[i]->srid;
		e = ex_geo_need_linear(j->arena, j->shapes[i], function);
		if (e)
			ex_geo_job_fail(j, e);
	}
}

static void
attempt(struct running *r, const struct request *head, struct cur *c,
    struct kept *k)
{
	if (setjmp(r->failure))
		return;
	read_arguments(&r->job, head, c);
	if (head->token)
		use_kept(&r->job, k, head->token);
	((void (*)(struct geo_job *))((uintptr_t)ex_geo_run + head->job))(
	    &r->job);
}

static bool
lacks_first_shape(struct cur c)
{
	(void)cur_lenstr(&c);
	(void)cur_lenstr(&c);
	return cur_lenstr(&c).len == 0;
}

/* Tests run jobs in place, perhaps in several threads, and keep nothing. */
static void
serve(struct arena *a, struct str request, struct buf *reply)
{
	static struct kept cache[KEPT_MAX];
	struct running r = {.job = {.arena = a, .scalar = val_null(EX_BOOL)}};
	struct val shape = val_str(EX_GEOMETRY, STR_NONE);
	struct cur c = cur_of(request);
	struct kept own = {0}, *k;
	struct request head;

	memcpy(&head, cur_bytes(&c, sizeof head).p, sizeof head);
	k = sandbox_is_child() ? &cache[head.token % KEPT_MAX] : &own;
	if (head.token && k->token != head.token && lacks_first_shape(c)) {
		buf_u8(reply, false);
		return;
	}
	r.job.geos = GEOS_init_r();
	(void)GEOSContext_setErrorMessageHandler_r(
	    r.job.geos, note_message, &r);
	attempt(&r, &head, &c, k);
	ex_geo_job_release(&r.job, 0);
	drop_kept(r.job.geos, &own);
	GEOS_finish_r(r.job.geos);
	if (!r.error && r.job.shape)
		r.error = ex_geo_encode(a, r.job.shape, &shape);
	buf_u8(reply, true);
	sandbox_put_error(reply, r.error);
	if (r.error)
		return;
	buf_lenstr(reply, shape.u.s);
	ex_item_put(reply, r.job.scalar);
}

/* ---- in the server ---- */

struct packing {
	struct request head;
	struct str text;
	struct val *shapes;
	uint32_t room;
};

static void
add_number(struct request *head, double number)
{
	ASSERT(head->n_numbers < GEO_JOB_NUMBERS);
	head->numbers[head->n_numbers++] = number;
}

static void
add_argument(struct arena *a, struct packing *p, struct val v)
{
	struct ex_array array;
	struct geo_box box;

	guard_poll();
	if (v.null)
		return;
	switch (v.type) {
	case EX_GEOMETRY:
		p->shapes = arena_more(
		    a, p->shapes, p->head.n_shapes, &p->room, sizeof v);
		p->shapes[p->head.n_shapes++] = v;
		break;
	case EX_FLOAT8:
		add_number(&p->head, v.u.d);
		break;
	case EX_INT4:
		add_number(&p->head, (double)v.u.i);
		break;
	case EX_BOOL:
		add_number(&p->head, v.u.b);
		break;
	case EX_TEXT:
		p->text = v.u.s;
		break;
	case EX_BOX2D:
		box = ex_geo_box2d_of(v);
		add_number(&p->head, box.xmin);
		add_number(&p->head, box.ymin);
		add_number(&p->head, box.xmax);
		add_number(&p->head, box.ymax);
		break;
	default:
		for (array = ex_array_open(v); ex_array_next(&array, &v);)
			add_argument(a, p, v);
	}
}

static struct err *
exchange(struct arena *a, const struct packing *p, const char *function,
    bool omits_first, struct cur *reply)
{
	struct str bytes = STR_NONE;
	struct buf b;

	buf_init(&b, a);
	buf_put(&b, &p->head, sizeof p->head);
	buf_lenstr(&b, str_c(function));
	buf_lenstr(&b, p->text);
	for (uint32_t i = 0; i < p->head.n_shapes; i++, guard_poll())
		buf_lenstr(&b, i || !omits_first ? p->shapes[i].u.s : STR_NONE);
	TRY(sandbox_call_batched(a, serve, STR_NONE, buf_view(&b), &bytes));
	*reply = cur_of(bytes);
	return NULL;
}

/* The reply comes from a process that may have overwritten its memory. */
static struct err *
read_reply(
    struct arena *a, struct cur *c, struct val *shape, struct val *scalar)
{
	struct str bytes;

	TRY(sandbox_get_error(a, c));
	bytes = cur_lenstr(c);
	if (!cur_ok(c) || (bytes.len && !ex_geo_is_well_formed(bytes)) ||
	    (scalar && !ex_item_check(c, a, scalar->type, scalar)))
		return crash_error(a, 0);
	if (shape)
		*shape = bytes.len ? val_str(EX_GEOMETRY, bytes)
				   : val_null(EX_GEOMETRY);
	return NULL;
}

struct err *
ex_geo_run(struct arena *a, const struct geo_call *call, struct val *shape,
    struct val *scalar)
{
	struct packing p = {
	    .head = {.token = call->token,
		.job = (uintptr_t)call->job - (uintptr_t)ex_geo_run}};
	struct cur reply;

	for (uint32_t i = 0; i < call->n_args; i++)
		add_argument(a, &p, call->args[i]);
	for (uint32_t i = 1; i < p.head.n_shapes; i++)
		TRY(ex_geo_need_same_srid(a, ex_geo_head(p.shapes[0]).srid,
		    ex_geo_head(p.shapes[i]).srid));
	if (call->token) {
		TRY(exchange(a, &p, call->function, true, &reply));
		if (cur_u8(&reply))
			return read_reply(a, &reply, shape, scalar);
	}
	TRY(exchange(a, &p, call->function, false, &reply));
	return cur_u8(&reply) ? read_reply(a, &reply, shape, scalar)
			      : crash_error(a, 0);
}

struct err *
ex_geo_call(struct arena *a, const struct geo_call *call, struct val *out)
{
	return out->type == EX_GEOMETRY ? ex_geo_run(a, call, out, NULL)
					: ex_geo_run(a, call, NULL, out);
}

struct err *
ex_geo_call_on_trees(struct arena *a, struct geo_call more, const struct geo *x,
    const struct geo *y, struct geo **out)
{
	struct val *args = NEW_N(a, struct val, more.n_args + 2), result;

	args[1] = val_null(EX_GEOMETRY);
	TRY(ex_geo_encode(a, x, &args[0]));
	if (y)
		TRY(ex_geo_encode(a, y, &args[1]));
	for (uint32_t i = 0; i < more.n_args; i++)
		args[i + 2] = more.args[i];
	more.args = args;
	more.n_args += 2;
	TRY(ex_geo_run(a, &more, &result, NULL));
	*out = result.null ? NULL : ex_geo_decode(a, result);
	return NULL;
}
