/* The row that holds a sequence's state, and the arithmetic of drawing values.
 * Shared by gateways and nodes; pure functions. */
#ifndef EXPR_SEQ_ROW_H
#define EXPR_SEQ_ROW_H

#include "cluster/catalog.h"
#include "expr/val.h"

/* The last value drawn or, if not `called`, the next one. */
struct ex_seq_state {
	int64_t last;
	bool called;
};

/* Returns the value n increments after v. */
int64_t ex_seq_step(const struct cl_sequence *q, int64_t v, uint64_t n);
/* Returns how many increments fit between v and the sequence's limit. */
uint64_t ex_seq_steps_left(const struct cl_sequence *q, int64_t v);
/* Takes up to `want` (at least 1) consecutive values, from *first to s->last,
 * and returns their count. It never passes the limit in one call. Returns 0 and
 * leaves *s unchanged at the limit of a sequence that does not cycle. */
uint64_t ex_seq_take(const struct cl_sequence *q, struct ex_seq_state *s,
    uint64_t want, int64_t *first);

/* The columns are the key, `last` and `called`. */
#define EX_SEQ_COLUMNS 3u
extern const uint32_t ex_seq_columns[EX_SEQ_COLUMNS];

/* The table whose only row is the sequence's. */
struct cl_table ex_seq_table(const struct cl_sequence *q);
void ex_seq_vals(
    uint32_t id, struct ex_seq_state s, struct val vals[EX_SEQ_COLUMNS]);
struct ex_seq_state ex_seq_state_of(const struct val vals[EX_SEQ_COLUMNS]);

#endif
