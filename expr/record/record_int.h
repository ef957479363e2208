/* What the files of expr/record share. */
#ifndef EXPR_RECORD_RECORD_INT_H
#define EXPR_RECORD_RECORD_INT_H

#include "expr/array/item.h"
#include "expr/record/record.h"

/* The text and binary forms; out->type names the record type on entry. */
struct err *ex_record_in(struct arena *a, const struct ex_env *env,
    struct str text, int32_t typmod, struct val *out);
void ex_record_out(struct buf *b, const struct ex_env *env, struct val v);
struct err *ex_record_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out);
void ex_record_send(struct buf *b, struct val v);

int ex_record_cmp(struct val x, struct val y);
void ex_record_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v);
bool ex_record_key_dec(
    struct cur *from, struct cl_key_order o, struct arena *a, struct val *v);
bool ex_record_row_dec(struct arena *a, struct str bytes, struct val *v);
/* As ex_record_make, from the fields of one valid record and NULLs. */
struct val ex_record_rebuild(
    struct arena *a, uint32_t type, const struct val *values, uint32_t n);

/* The fields of struct ex_type that all record types share. */
#define EX_RECORD_COMMON                                                       \
	.len = -1, .tag = CL_TAG_RECORD, .in = ex_record_in,                   \
	.out = ex_record_out, .recv = ex_record_recv, .send = ex_record_send,  \
	.cmp = ex_record_cmp, .key_enc = ex_record_key_enc,                    \
	.key_dec = ex_record_key_dec, .row_enc = ex_row_enc_bytes,             \
	.row_dec = ex_record_row_dec, .needs_session = true

#endif
