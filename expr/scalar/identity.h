/* nextval() as the default of an identity column. It requires no privilege on
 * the sequence, unlike a call that a user writes. */
#ifndef EXPR_SCALAR_IDENTITY_H
#define EXPR_SCALAR_IDENTITY_H

#include "expr/expr.h"

/* What ex_sequence.value is on entry to EX_NEXTVAL for such a call. */
#define EX_DRAW_FOR_IDENTITY 1

/* Marks e as such a call, if it is a call of nextval(). */
void ex_draw_for_identity(struct arena *a, struct expr *e);

#endif
