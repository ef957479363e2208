/* The row that has a sequence's value (sequence_row.c), for sequence.c and
 * sequence_own.c. */
#ifndef GATEWAY_SEQUENCE_SEQUENCE_INT_H
#define GATEWAY_SEQUENCE_SEQUENCE_INT_H

#include "expr/val.h"
#include "gateway/sequence/sequence.h"

/* Its key, its value and whether that was drawn. */
#define GW_SEQ_COLUMNS 3u
extern const uint32_t gw_seq_columns[GW_SEQ_COLUMNS];

/* Where it is: in a table that has no other. */
struct gw_seq_row {
	struct cl_table table;
	struct str key;
};
struct err *gw_sequence_row(
    struct arena *a, const struct cl_sequence *q, struct gw_seq_row *out);

void gw_sequence_vals(const struct gw_seq_row *r, struct gw_seq_value v,
    struct val vals[GW_SEQ_COLUMNS]);
struct gw_seq_value gw_sequence_value(const struct val vals[GW_SEQ_COLUMNS]);

/* 2200H. */
struct err *gw_sequence_limit(struct arena *a, const struct cl_sequence *q);

#endif
