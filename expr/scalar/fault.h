/* Functions for tests: skaidb_fault() stands in for a faulty built-in function,
 * and skaidb_steps() returns the work of the session so far (guard_count). */
#ifndef EXPR_SCALAR_FAULT_H
#define EXPR_SCALAR_FAULT_H

#include "expr/func.h"

/* There are none unless the build was configured with --enable-fault-functions.
 * ex_func_at() leaves them out, and so do pg_proc and tests of all functions.
 */
extern const struct ex_func *const ex_fault_functions;
extern const size_t ex_n_fault_functions;

/* If it is set, skaidb_fault() calls it in place of causing a fault. */
extern struct err *(*ex_fault_hook)(struct arena *a, struct str what);

#endif
