/* Immutable forms of the functions that are stable only because they read the
 * session's time zone. They take the zone as their last argument, so that nodes
 * can evaluate them. */
#ifndef EXPR_DATETIME_ZONED_H
#define EXPR_DATETIME_ZONED_H

#include "expr/func.h"

/* Returns NULL if f has no such form. */
const struct ex_func *ex_zoned_form(const struct ex_func *f);

#endif
