/* SQL values as JSON. */
#ifndef GATEWAY_ADMIN_VALUES_H
#define GATEWAY_ADMIN_VALUES_H

#include "base/buf.h"

/* Appends a value that is in PostgreSQL's text format; text.p NULL is NULL.
 * Numbers keep their digits, json is embedded, arrays become
 * JSON arrays, and all else becomes a string. `scratch` is overwritten. */
void gw_admin_put_value(
    struct buf *b, struct buf *scratch, uint32_t type, struct str text);

#endif
