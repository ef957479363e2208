/* Helpers on values that binding, constraints and execution share. */
#ifndef SQL_VALUE_H
#define SQL_VALUE_H

#include "expr/func.h"

/* Casts v. Returns false if there is no such cast, or it fails or gives NULL.
 */
bool sql_cast(struct arena *a, const struct ex_env *ex, struct val v,
    uint32_t type, struct val *out);
struct val *sql_row_copy(struct arena *a, const struct val *row, uint32_t n);
/* Whether equal values of the two types have equal keys. */
bool sql_types_share_keys(uint32_t x, uint32_t y);

#endif
