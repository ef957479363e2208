/* Functions that are defined outside expr/, because they need a session. */
#ifndef EXPR_REGISTER_H
#define EXPR_REGISTER_H

#include "expr/func.h"

/* A constructor with this priority runs after the types have been indexed. */
#define EX_TYPES_READY 202

/* Adds a function to the registry; only before main. It must not be immutable,
 * because nodes do not have it. */
void ex_func_register(const struct ex_func *f);

#endif
