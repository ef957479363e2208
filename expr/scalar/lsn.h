/* Values of type pg_lsn. */
#ifndef EXPR_SCALAR_LSN_H
#define EXPR_SCALAR_LSN_H

#include "expr/val.h"

struct val ex_lsn(struct arena *a, uint64_t position);
uint64_t ex_lsn_position(struct val lsn);

#endif
