/* The order and the key form of geometry and geography.
 *
 *   key  0 if the value is empty, else 1 and its position on a Hilbert curve
 *        (8); the SRID (4); 1 for Z plus 2 for M (1); the root node of the row
 *        form
 *
 * The numbers before the node are big-endian, and values sort as their keys.
 * Two values are equal if they have the same SRID, structure and bits. */
#ifndef EXPR_EXTENSION_POSTGIS_ORDER_H
#define EXPR_EXTENSION_POSTGIS_ORDER_H

#include "expr/type.h"

int ex_geo_cmp(struct val x, struct val y);
void ex_geo_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v);
/* A geography comes back without its box. */
bool ex_geo_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v);

#endif
