/* LIKE and searches for substrings under a nondeterministic collation. Each
 * function has the arguments of the ordinary one, and then the locale. */
#ifndef EXPR_TEXT_COLLATED_SEARCH_H
#define EXPR_TEXT_COLLATED_SEARCH_H

#include "cluster/level.h"

#define EX_FN_COLLATED_LIKE       (CL_FUNCTIONS_18_FROM + 20)
#define EX_FN_COLLATED_NOT_LIKE   (CL_FUNCTIONS_18_FROM + 21)
#define EX_FN_COLLATED_POSITION   (CL_FUNCTIONS_18_FROM + 22)
#define EX_FN_COLLATED_REPLACE    (CL_FUNCTIONS_18_FROM + 23)
#define EX_FN_COLLATED_SPLIT_PART (CL_FUNCTIONS_18_FROM + 24)

#endif
