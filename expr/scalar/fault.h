/* skaidb_fault(), with which tests stand in for a faulty built-in function. */
#ifndef EXPR_SCALAR_FAULT_H
#define EXPR_SCALAR_FAULT_H

#include "expr/func.h"

/* NULL unless the build was configured with --enable-fault-functions.
 * ex_func_at() leaves it out, and so do pg_proc and tests of all functions. */
extern const struct ex_func *const ex_fault_function;

/* If it is set, skaidb_fault() calls it in place of causing a fault. */
extern struct err *(*ex_fault_hook)(struct arena *a, struct str what);

#endif
