/* The table of transaction outcomes, CL_TABLE_OUTCOMES, which is in no catalog
 * (doc/internals/locking.md). A row has the transaction's id, and whether the
 * transaction has committed. */
#ifndef EXPR_OUTCOME_ROW_H
#define EXPR_OUTCOME_ROW_H

#include "expr/table.h"

extern const struct cl_table ex_outcomes;

/* Gives the primary key of a transaction's row, in `a`. */
struct err *ex_outcome_key(
    struct arena *a, const uint8_t id[16], struct str *out);
/* The reverse. Returns false for a malformed key. */
bool ex_outcome_id(struct arena *a, struct str key, uint8_t id[16]);
/* Appends the value of a transaction's row, without a stamp. */
struct err *ex_outcome_row(struct arena *a, const uint8_t id[16],
    struct val committed, struct buf *out);

#endif
