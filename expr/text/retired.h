/* Functions that only stored expressions still call. Each computes what it did
 * when it was stored, and has a successor of the same name and argument types
 * that SQL resolves to. */
#ifndef EXPR_TEXT_RETIRED_H
#define EXPR_TEXT_RETIRED_H

#include "expr/func.h"

#define EX_RETIRED_PREFIX "skaidb_pcre_"

/* Returns the successor of a retired function, and any other function itself.
 * The two can differ in their results. */
const struct ex_func *ex_successor(const struct ex_func *f);

#endif
