#include "cluster/system_column.h"

/* Its id, tag, length and value. */
#define STORED_BYTES 12u

enum { TYPE_OID = 26, TYPE_TID = 27, TYPE_XID = 28, TYPE_XID8 = 5069 };

#define COLUMN(id_, name_, type_)                                              \
	{                                                                      \
		.id = (id_), .name = {name_, sizeof(name_) - 1},               \
		.type = (type_), .typmod = -1, .flags = CL_COL_NOT_NULL        \
	}

const struct cl_column *
cl_system_column(uint32_t id)
{
	static const struct cl_column columns[CL_SYSTEM_COLUMNS] = {
	    COLUMN(CL_COLUMN_CTID, "ctid", TYPE_TID),
	    COLUMN(CL_COLUMN_XMIN, "xmin", TYPE_XID8),
	    COLUMN(CL_COLUMN_XMAX, "xmax", TYPE_XID),
	    COLUMN(CL_COLUMN_TABLEOID, "tableoid", TYPE_OID)};

	return cl_is_system_column(id) ? &columns[id - CL_COLUMN_CTID] : NULL;
}

/* Returns 0 if the row stores none. */
static uint64_t
stored_xmin(struct str row)
{
	struct cl_row_cur it;
	struct cl_row_col col;

	if (row.len < CL_ROW_HEADER + STORED_BYTES)
		return 0;
	for (it = cl_row_columns(row); cl_row_step(&it, &col);)
		if (col.id == CL_STORED_XMIN) {
			struct cur in = cur_of(col.v);

			return cur_le64(&in);
		}
	return 0;
}

uint64_t
cl_row_xmin(struct str row)
{
	uint64_t xmin = stored_xmin(row);
	struct cl_row_head head;

	return xmin || !cl_row_head(row, &head) ? xmin
						: cl_xid_of_stamp(head.stamp);
}

struct str
cl_row_with_xmin(struct arena *a, struct str row, uint64_t xmin)
{
	uint8_t bytes[sizeof xmin];
	struct buf b;

	buf_init(&b, a);
	buf_reserve(&b, row.len + STORED_BYTES);
	buf_str(&b, row);
	for (size_t i = 0; i < sizeof bytes; i++)
		bytes[i] = (uint8_t)(xmin >> 8 * i);
	if (xmin && !stored_xmin(row))
		cl_row_col(&b, CL_STORED_XMIN, CL_TAG_BYTEA,
		    str_of(bytes, sizeof bytes));
	return buf_view(&b);
}
