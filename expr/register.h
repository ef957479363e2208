/* The registry of functions, as the system catalogs use it. */
#ifndef EXPR_REGISTER_H
#define EXPR_REGISTER_H

#include "expr/func.h"

/* A constructor with this priority runs after the types have been indexed. */
#define EX_TYPES_READY 202

/* Adds a function that needs a session, and so is defined outside expr/; only
 * before main. It must not be immutable, because nodes do not have it. */
void ex_func_register(const struct ex_func *f);

/* The number of functions with this name. */
unsigned ex_func_count(struct str name);

#endif
