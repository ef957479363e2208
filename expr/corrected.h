/* Functions whose result a release has corrected. The old id keeps its results,
 * because indexes hold them and older nodes compute them. */
#ifndef EXPR_CORRECTED_H
#define EXPR_CORRECTED_H

#include "cluster/level.h"

#define EX_FN_ENCODE           1946
#define EX_FN_ENCODE_CORRECTED 1900101
/* The cast of "char" to character. */
#define EX_FN_CHAR_BPCHAR           860
#define EX_FN_CHAR_BPCHAR_CORRECTED 1900102

#define EX_FN_NUMERIC_POWER_17 CL_FUNCTIONS_17_FROM
#define EX_FN_POWER_17         (CL_FUNCTIONS_17_FROM + 1)
#define EX_FN_POW_17           (CL_FUNCTIONS_17_FROM + 2)
#define EX_FN_WIDTH_BUCKET_17  (CL_FUNCTIONS_17_FROM + 3)
/* Seven casts of jsonb, and extract and date_part of an interval. */
#define EX_FN_FORMS_18 CL_FUNCTIONS_18_FROM

struct ex_func;
struct expr;

/* If e calls a function that was corrected at a feature level that the cluster
 * has reached, makes it call the corrected one. `catalog` may be NULL. */
void ex_correct_call(const struct cl_catalog *catalog, struct expr *e);

/* Where versions of PostgreSQL compute different results, each version has its
 * own function. SQL names that of 15. These return f if there is no other. */
const struct ex_func *ex_form_17(const struct ex_func *f);
const struct ex_func *ex_form_18(const struct ex_func *f);
const struct ex_func *ex_form_15(const struct ex_func *f);

#endif
