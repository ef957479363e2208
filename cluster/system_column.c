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

/* Returns the value of CL_STORED_XMIN, or an empty string. */
static struct str
stored_version(struct str row)
{
	struct cl_row_cur it;
	struct cl_row_col col;

	if (row.len < CL_ROW_HEADER + STORED_BYTES)
		return STR_NONE;
	for (it = cl_row_columns(row); cl_row_step(&it, &col);)
		if (col.id == CL_STORED_XMIN)
			return col.v;
	return STR_NONE;
}

/* Returns 0 if the row stores none. */
static uint64_t
stored_xmin(struct str row)
{
	struct str v = stored_version(row);
	struct cur in;

	if (!v.len)
		return 0;
	in = cur_of(v);
	return cur_le64(&in);
}

size_t
cl_row_data_bytes(struct str row)
{
	struct str v = stored_version(row);

	return row.len - (v.len ? STORED_BYTES - sizeof(uint64_t) + v.len : 0);
}

uint32_t
cl_row_revision(struct str row)
{
	struct str v = stored_version(row);
	struct cur in;

	if (v.len <= sizeof(uint64_t))
		return 0;
	in = cur_of(str_skip(v, sizeof(uint64_t)));
	return cur_le32(&in);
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
	return cl_row_with_revision(a, row, xmin, 0);
}

struct str
cl_row_with_revision(
    struct arena *a, struct str row, uint64_t xmin, uint32_t revision)
{
	uint8_t bytes[sizeof xmin + sizeof revision];
	struct buf b;

	buf_init(&b, a);
	buf_reserve(&b, row.len + STORED_BYTES + sizeof revision);
	buf_str(&b, row);
	for (size_t i = 0; i < sizeof xmin; i++)
		bytes[i] = (uint8_t)(xmin >> 8 * i);
	for (size_t i = 0; i < sizeof revision; i++)
		bytes[sizeof xmin + i] = (uint8_t)(revision >> 8 * i);
	if (xmin && !stored_xmin(row))
		cl_row_col(&b, CL_STORED_XMIN, CL_TAG_BYTEA,
		    str_of(bytes, revision ? sizeof bytes : sizeof xmin));
	return buf_view(&b);
}

#define FIRST_STAMP_AT (sizeof(uint64_t) + sizeof(uint32_t))

cl_stamp
cl_row_first_stamp(struct str row, cl_stamp present)
{
	struct str v = stored_version(row);
	struct cur in;

	if (v.len < FIRST_STAMP_AT + sizeof(cl_stamp))
		return present;
	in = cur_of(str_skip(v, FIRST_STAMP_AT));
	return cur_le64(&in);
}

struct str
cl_row_for_replay(struct arena *a, struct str row, bool keeps_stamp)
{
	struct cl_row_head head;
	struct buf b, version;

	if (!keeps_stamp || !cl_row_head(row, &head))
		return cl_row_with_xmin(a, row, cl_row_xmin(row));
	buf_init(&version, a);
	buf_le64(&version, cl_row_xmin(row));
	buf_le32(&version, cl_row_revision(row));
	buf_le64(&version, cl_row_first_stamp(row, head.stamp));
	buf_init(&b, a);
	buf_put(&b, row.p, cl_row_data_bytes(row));
	cl_row_col(&b, CL_STORED_XMIN, CL_TAG_BYTEA, buf_view(&version));
	return buf_view(&b);
}
