/* ex_can_travel also refuses what a node would evaluate differently from the
 * running session. Stored definitions must not depend on that. */
#ifndef EXPR_PUSHDOWN_ENCODABLE_H
#define EXPR_PUSHDOWN_ENCODABLE_H

#include "expr/expr.h"

/* ex_can_travel without regard to the session. */
bool ex_is_encodable(const struct expr *e);
/* Whether a call's polymorphic types can be seen to agree without a catalog. */
bool ex_polymorphic_check(const struct expr *call);

#endif
