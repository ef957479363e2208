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

/* The cast of "char" to character, and its corrected version. */
#define EX_FN_CHAR_BPCHAR           860
#define EX_FN_CHAR_BPCHAR_CORRECTED 1900102

struct cl_catalog;
/* If e calls a function whose result was corrected at a feature level that the
 * cluster has reached, makes it call the corrected one. The old id keeps its
 * results, because indexes hold them. */
void ex_correct_call(const struct cl_catalog *catalog, struct expr *e);

#endif
