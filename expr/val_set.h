/* Assigns values in code that runs for each column of each row.
 *
 * For `*v = val_int(...)`, GCC builds the value on the stack in small stores
 * and reads it back with one wide load, which stalls. These functions store the
 * fields where they belong. */
#ifndef EXPR_VAL_SET_H
#define EXPR_VAL_SET_H

#include "expr/val.h"

static inline void
val_set_null(struct val *v, uint32_t type)
{
	*v = (struct val){.type = type, .null = true};
}

static inline void
val_set_int(struct val *v, uint32_t type, int64_t i)
{
	*v = (struct val){.type = type, .u.i = i};
}

static inline void
val_set_str(struct val *v, uint32_t type, struct str s)
{
	v->type = type;
	v->null = false;
	v->u.s.p = s.p;
	v->u.s.len = s.len;
}

#endif
