/* SQL values as JSON text, as to_json() writes them. */
#ifndef EXPR_JSON_TO_JSON_H
#define EXPR_JSON_TO_JSON_H

#include "expr/expr.h"

/* Appends text as a JSON string. */
void json_quote(struct buf *b, struct str text);
/* Appends any value, NULL included. 54000 if b grows too long. */
struct err *ex_json_put(const struct ex_ctx *ctx, struct buf *b, struct val v);
/* As ex_json_put, with a new line for each part of an array or record. */
struct err *ex_json_put_lines(
    const struct ex_ctx *ctx, struct buf *b, struct val v);
/* Appends a value that is not NULL as the quoted key of an object. 22023 for an
 * array, a record or JSON. */
struct err *ex_json_put_key(
    const struct ex_ctx *ctx, struct buf *b, struct val v);

#endif
