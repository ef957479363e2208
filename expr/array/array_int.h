/* What the files of expr/array share. */
#ifndef EXPR_ARRAY_ARRAY_INT_H
#define EXPR_ARRAY_ARRAY_INT_H

#include "expr/array/array.h"
#include "expr/array/item.h"

/* Bytes that the header takes at most. */
#define EX_ARRAY_HEAD_MAX (8 + 10 * EX_DIMS_MAX)

/* The text and binary forms; out->type names the array type on entry. */
struct err *ex_array_in(struct arena *a, const struct ex_env *env,
    struct str text, int32_t typmod, struct val *out);
void ex_array_out(struct buf *b, const struct ex_env *env, struct val v);
struct err *ex_array_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out);
void ex_array_send(struct buf *b, struct val v);

/* As ex_array_skip for an array that was just opened. `o` may be NULL. */
void ex_array_seek(struct ex_array *r, struct ex_outline *o, uint32_t n);
/* Finds the position of an element in storage order; false if there is none. */
bool ex_array_position(const struct ex_dims *dims, const int64_t *subscripts,
    uint32_t n, uint32_t *out);

/* Validates the row form and sets v->type from it. */
bool ex_array_row_dec(struct arena *a, struct str bytes, struct val *v);
int ex_array_cmp(struct val x, struct val y);

#endif
