/* Keeps the first rows of each group, by keys that compare as bytes. */
#ifndef EXPR_PUSHDOWN_RANKED_H
#define EXPR_PUSHDOWN_RANKED_H

#include "cluster/msg.h"
#include "expr/pushdown/program.h"

struct ex_ranked;

/* With EX_TIES_NONE, the earliest of equal rows are kept. */
struct ex_ranked *ex_ranked_new(
    struct arena *a, uint64_t limit, enum ex_ties ties);
/* Whether a row is among the first of its group so far. If it is, the caller
 * passes it to ex_ranked_keep next, and leaves `order` valid until then. */
bool ex_ranked_admits(struct ex_ranked *r, struct str group, struct str order);
/* Copies the row that was admitted last. */
void ex_ranked_keep(struct ex_ranked *r, struct cl_row row);
/* Return the number and the size of the rows that are kept. */
uint32_t ex_ranked_count(const struct ex_ranked *r);
size_t ex_ranked_bytes(const struct ex_ranked *r);
/* Returns the kept rows, in the order of their arrival. */
const struct cl_row *ex_ranked_rows(struct ex_ranked *r);

#endif
