/* Takes the place of fault.c in builds for users. */
#include "expr/scalar/fault.h"

const struct ex_func *const ex_fault_functions = NULL;
const size_t ex_n_fault_functions = 0;
struct err *(*ex_fault_hook)(struct arena *a, struct str what);
