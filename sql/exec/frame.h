/* A partition of a window, and the frame of its current row. */
#ifndef SQL_EXEC_FRAME_H
#define SQL_EXEC_FRAME_H

#include "sql/exec/exec_int.h"
#include "sql/exec/spill/store.h"

/* The row numbers from `start` up to but not including `end`. */
struct sql_span {
	uint64_t start, end;
};

#define SQL_FRAME_SPANS 3

struct sql_partition {
	struct sql_exec *x;
	const struct sql_window_spec *spec;
	struct arena *scratch; /* garbage and errors; the caller resets it */
	struct sql_store *rows;
	struct sql_store *groups; /* the first row number of each peer group */
	uint64_t n_rows, n_groups;

	/* The current row, and its peer group. */
	uint64_t position, group;
	struct val *row;
	struct sql_span peers;
	/* Its frame, in ascending spans that are not empty. Only EXCLUDE makes
	 * more than one. */
	struct sql_span frame[SQL_FRAME_SPANS];
	uint32_t n_spans;

	/* Private to frame.c; the arrays are for the start and the end. */
	struct sql_reader *reader, *group_reader, *bound_readers[2];
	struct val offsets[2];
	uint64_t bounds[2];
};

/* Makes the stores in `a`, and evaluates and checks the frame's offsets. */
struct err *sql_partition_init(struct sql_partition *p, struct sql_exec *x,
    const struct sql_window_spec *spec, uint32_t width, struct arena *a,
    struct arena *scratch);
void sql_partition_clear(struct sql_partition *p);
/* Appends a row; `peer` says whether it ties with the previous one. */
struct err *sql_partition_add(
    struct sql_partition *p, const struct val *row, bool peer);
/* Goes to the first or next row; p->row is NULL after the last. */
struct err *sql_partition_next(struct sql_partition *p);
/* Computes p->frame for the current row. May yield. */
struct err *sql_partition_frame(struct sql_partition *p);

#endif
