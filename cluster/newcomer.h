/* A transaction that deletes a row and gives its key to another one commits a
 * single version, without a tombstone. A row flag tells that version from an
 * update (doc/internals/row-recheck.md). It is written from feature level 9 on,
 * and later versions do not inherit it. */
#ifndef CLUSTER_NEWCOMER_H
#define CLUSTER_NEWCOMER_H

#include "cluster/row.h"

#define CL_ROW_NEWCOMER 4u

static inline bool
cl_row_is_newcomer(struct str row)
{
	return row.len >= CL_ROW_HEADER && (uint8_t)row.p[1] & CL_ROW_NEWCOMER;
}

/* The caller owns the bytes of `row`, which is no tombstone. */
static inline void
cl_row_set_newcomer(struct str row, bool on)
{
	uint8_t *flags = (uint8_t *)(uintptr_t)row.p + 1;

	*flags = (uint8_t)(on ? *flags | CL_ROW_NEWCOMER
			      : *flags & ~CL_ROW_NEWCOMER);
}

#endif
