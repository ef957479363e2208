/* System columns of tables (doc/internals/system-columns.md). From
 * CL_FEATURE_SYSTEM_COLUMNS on, a read names them by id like any other column.
 */
#ifndef CLUSTER_SYSTEM_COLUMN_H
#define CLUSTER_SYSTEM_COLUMN_H

#include "cluster/catalog.h"
#include "cluster/row.h"

enum {
	/* The last column of a row whose xmin does not follow from its stamp:
	 * eight bytes, and four for a revision other than 0, little-endian. No
	 * read names it. Eight more may follow: see cl_row_first_stamp. */
	CL_STORED_XMIN = CL_COLUMNS_MAX + 2,
	CL_COLUMN_CTID,
	CL_COLUMN_XMIN, /* an xid8, of which SQL shows the lower half */
	CL_COLUMN_XMAX,
	CL_COLUMN_TABLEOID,
	CL_COLUMN_LAST = CL_COLUMN_TABLEOID
};
#define CL_SYSTEM_COLUMNS (CL_COLUMN_LAST - CL_COLUMN_CTID + 1u)

static inline bool
cl_is_system_column(uint32_t id)
{
	return id >= CL_COLUMN_CTID && id <= CL_COLUMN_LAST;
}

static inline bool
cl_column_needs_xmin(uint32_t id)
{
	return id == CL_COLUMN_CTID || id == CL_COLUMN_XMIN;
}

/* Returns NULL for any other id. */
const struct cl_column *cl_system_column(uint32_t id);

/* Transaction ids advance by this much in a millisecond. */
#define CL_XIDS_PER_MS (UINT64_C(1) << 20)

/* Strictly increasing. The second term keeps the lower 32 bits from repeating
 * with those of the stamp, which take few different values. */
static inline uint64_t
cl_xid_of_stamp(cl_stamp s)
{
	return (s << 4) + (s >> 28);
}

/* The inverse, to within one stamp. */
static inline cl_stamp
cl_stamp_near_xid(uint64_t xid)
{
	return (xid - (xid >> 32)) >> 4;
}

uint64_t cl_row_xmin(struct str row);
/* The length of the row without its stored xmin. */
size_t cl_row_data_bytes(struct str row);
/* Distinguishes the versions of a row that have the same xmin. */
uint32_t cl_row_revision(struct str row);
/* Returns a copy of the row that stores this xmin, unless it stores one
 * already. */
struct str cl_row_with_xmin(struct arena *a, struct str row, uint64_t xmin);
struct str cl_row_with_revision(
    struct arena *a, struct str row, uint64_t xmin, uint32_t revision);

/* Returns a copy of a stored row for another cluster, where it gets a new
 * stamp. It keeps its xmin, and with `keeps_stamp` its first stamp too. */
struct str cl_row_for_replay(struct arena *a, struct str row, bool keeps_stamp);
/* The stamp that the version had where it was first committed. Without
 * `keeps_stamp`, that is not known, and it returns the present one. */
cl_stamp cl_row_first_stamp(struct str row, cl_stamp present);

#endif
