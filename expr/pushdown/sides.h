/* Hash joins and spatial joins of one row at a time with the sides of a
 * program. */
#ifndef EXPR_PUSHDOWN_SIDES_H
#define EXPR_PUSHDOWN_SIDES_H

#include "expr/inverted/nearness.h"
#include "expr/pushdown/program.h"

/* A page can only end between two scanned rows, so one row may not have more
 * combinations of matches than this. */
#define EX_SIDES_FANOUT_MAX 4096u

struct ex_sides;

/* Appends a value to the rows of a side. */
void ex_side_put(struct buf *rows, struct buf *scratch, struct val v);
/* Appends the key of a spatial side's row, which has at least one rectangle. It
 * is a bytea with the least x and y of each, and then the greatest. */
void ex_side_put_rects(struct buf *rows, const struct ex_rects *r);
/* Hashes the sides. Their columns begin at position `first` of a row, unless
 * they have `positions`. Returns 0A000 beyond EX_SIDES_FANOUT_MAX, and 08P01
 * for malformed rows. */
struct err *ex_sides_new(struct arena *a, const struct ex_program *p,
    uint32_t first, struct ex_sides **out);
/* Returns sides for another thread, with its copy `p` of the program. They
 * share the hash tables of `from`, which must outlive them. */
struct ex_sides *ex_sides_share(
    struct arena *a, const struct ex_sides *from, const struct ex_program *p);
/* Starts with another scanned row. */
void ex_sides_begin(struct ex_sides *s);
/* Fills in the sides' columns of the next joined row. `row` is ctx->row. At a
 * node it returns 0A000 for a row that meets too many rectangles. */
struct err *ex_sides_next(
    struct ex_sides *s, const struct ex_ctx *ctx, struct val *row, bool *found);

#endif
