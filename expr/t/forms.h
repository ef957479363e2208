/* For tests and the fuzzer: two composite types, and a check that all forms of
 * a value agree. */
#ifndef EXPR_T_FORMS_H
#define EXPR_T_FORMS_H

#include "expr/type.h"

/* (n int4, s varchar(3)) and (p FORMS_PAIR, ps FORMS_PAIR[], x numeric) */
#define FORMS_PAIR   EX_USER_TYPE(EX_KIND_COMPOSITE, 7)
#define FORMS_NESTED EX_USER_TYPE(EX_KIND_TABLE_ROW, 8)

extern const struct ex_user_types forms_types;

struct str forms_text(struct arena *a, struct val v);
struct str forms_key(struct arena *a, struct cl_key_order o, struct val v);
/* Writes v in each form and reads it back. Returns the name of a form that does
 * not give an equal value, or NULL. */
const char *forms_disagree(struct arena *a, struct val v);

#endif
