/* Functions whose result a release has corrected. The old id keeps its results,
 * because indexes hold them and older nodes compute them. */
#ifndef EXPR_CORRECTED_H
#define EXPR_CORRECTED_H

#define EX_FN_ENCODE           1946
#define EX_FN_ENCODE_CORRECTED 1900101
/* The cast of "char" to character. */
#define EX_FN_CHAR_BPCHAR           860
#define EX_FN_CHAR_BPCHAR_CORRECTED 1900102

struct cl_catalog;
struct expr;

/* If e calls a function that was corrected at a feature level that the cluster
 * has reached, makes it call the corrected one. `catalog` may be NULL. */
void ex_correct_call(const struct cl_catalog *catalog, struct expr *e);

#endif
