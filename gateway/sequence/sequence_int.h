/* The row that has a sequence's value (sequence_row.c), for sequence.c and
 * sequence_own.c. */
#ifndef GATEWAY_SEQUENCE_SEQUENCE_INT_H
#define GATEWAY_SEQUENCE_SEQUENCE_INT_H

#include "expr/seq_row.h"
#include "gateway/sequence/sequence.h"

/* Where it is: in a table that has no other. */
struct gw_seq_row {
	struct cl_table table;
	struct str key;
};
struct err *gw_sequence_row(
    struct arena *a, const struct cl_sequence *q, struct gw_seq_row *out);

void gw_sequence_vals(const struct gw_seq_row *r, struct gw_seq_value v,
    struct val vals[EX_SEQ_COLUMNS]);
struct gw_seq_value gw_sequence_value(const struct val vals[EX_SEQ_COLUMNS]);

/* 2200H. */
struct err *gw_sequence_limit(struct arena *a, const struct cl_sequence *q);

/* Whether draws of this worker wait for their request to be sent. */
bool gw_sequence_has_queue(const struct gw_worker *w, uint32_t id);

/* ---- sequence_leader.c ---- */

/* Whether to ask the row's leader. Otherwise the row itself counts, which may
 * be ahead of the values that the leader has handed out. */
bool gw_sequence_at_leader(const struct gw_stmt *s);
/* Makes a DRAW for no values, and finds its group. */
struct err *gw_sequence_request(struct gw_stmt *s, struct arena *a,
    const struct cl_sequence *q, struct cl_draw *m, struct gw_route *to);
/* In a fiber: sends DRAW and returns its answer, which is applied or false. */
struct err *gw_sequence_ask(struct gw_stmt *s, struct arena *a,
    const struct cl_sequence *q, uint64_t want, const struct cl_proposed **out);

#endif
