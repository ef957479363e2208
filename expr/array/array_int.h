/* What the files of expr/array share. */
#ifndef EXPR_ARRAY_ARRAY_INT_H
#define EXPR_ARRAY_ARRAY_INT_H

#include "expr/array/array.h"
#include "expr/array/item.h"

/* The text and binary forms; out->type names the array type on entry. */
struct err *ex_array_in(struct arena *a, const struct ex_env *env,
    struct str text, int32_t typmod, struct val *out);
void ex_array_out(struct buf *b, const struct ex_env *env, struct val v);
struct err *ex_array_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out);
void ex_array_send(struct buf *b, struct val v);

/* Validates the row form and sets v->type from it. */
bool ex_array_row_dec(struct arena *a, struct str bytes, struct val *v);
int ex_array_cmp(struct val x, struct val y);

#endif
