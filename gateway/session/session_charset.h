/* Conversion between the client's encoding and UTF-8, for the parts of the
 * protocol that are more than one string. */
#ifndef GATEWAY_SESSION_SESSION_CHARSET_H
#define GATEWAY_SESSION_SESSION_CHARSET_H

#include "expr/text/charset.h"
#include "expr/type.h"

/* As ex_recv, for bytes whose text is in the encoding `c`. */
struct err *gw_charset_recv(struct arena *a, const struct ex_charset *c,
    uint32_t type, struct str bytes, struct val *out);
/* Appends a value that is not NULL in the encoding `c`, in binary form or as
 * text. `a` is for errors and scratch memory. */
struct err *gw_charset_put(struct buf *b, struct arena *a,
    const struct ex_charset *c, const struct ex_env *env, struct val v,
    bool binary);
/* Appends an ErrorResponse or NoticeResponse in the encoding `c`. */
void gw_charset_error(
    struct buf *b, const struct ex_charset *c, const struct err *e);

#endif
