/* cube: boxes and points of up to 100 dimensions.
 *
 * A value is its binary form, which is also the row form: the number of
 * dimensions (4 bytes; the top bit marks a point), then one corner for a point
 * or else two, as doubles. All numbers are big-endian. */
#ifndef EXPR_EXTENSION_CUBE_CUBE_H
#define EXPR_EXTENSION_CUBE_CUBE_H

#include "expr/extension/extension.h"
#include "expr/inverted/opclass.h"
#include "expr/type_impl.h"

#define CUBE_DIMS_MAX 100u

enum {
	CUBE_FN_OVERLAP = 2140200,
	CUBE_FN_CONTAINS,
	CUBE_FN_CONTAINED,
	CUBE_FN_EQUAL
};

/* The two corners' coordinates in one dimension. */
struct cube_side {
	double from, to;
};

/* ---- cube_type.c ---- */

uint32_t ex_cube_dims(struct val v);
bool ex_cube_is_point(struct val v);
/* Both return zeros beyond the last dimension. An extent has from <= to. */
struct cube_side ex_cube_side(struct val v, uint32_t i);
struct cube_side ex_cube_extent(struct val v, uint32_t i);
/* Keeps the type of *out. */
void ex_cube_make(struct arena *a, const struct cube_side *sides, uint32_t n,
    struct val *out);
/* Adds the limit of dimensions to an error, as its detail. */
struct err *ex_cube_too_large(struct err *e);
/* Returns an integer that sorts as the number does, with NaN last. */
uint64_t ex_cube_rank(double d);

struct err *ex_cube_in(struct arena *a, const struct ex_env *env,
    struct str text, int32_t typmod, struct val *out);
void ex_cube_out(struct buf *b, const struct ex_env *env, struct val v);
struct err *ex_cube_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out);
int ex_cube_cmp(struct val x, struct val y);
void ex_cube_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v);
bool ex_cube_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v);
bool ex_cube_row_dec(struct arena *a, struct str bytes, struct val *v);

/* The members of a type whose values are cubes, apart from those that read. */
#define CUBE_TYPE(oid_, name_)                                                 \
	.oid = (oid_), .name = (name_), .sql_name = (name_), .len = -1,        \
	.category = 'U', .array = (oid_) + 1, .tag = CL_TAG_BYTEA,             \
	.out = ex_cube_out, .send = ex_send_bytes, .cmp = ex_cube_cmp,         \
	.key_enc = ex_cube_key_enc, .row_enc = ex_row_enc_bytes

/* ---- cube.c ---- */

double ex_cube_distance(struct val x, struct val y);
/* (cube, radius, dimensions) */
EX_BODY(ex_cube_enlarge);

/* ---- cube_index.c ---- */

void ex_cube_terms(struct ex_term_set *out, struct val v);
struct ex_term_query ex_cube_query(
    struct arena *a, const struct ex_term_condition *c);

#endif
