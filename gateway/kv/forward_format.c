#include "gateway/kv/forward.h"

#include "cluster/chunk.h"
#include "cluster/row.h"
#include "expr/outcome_row.h"

#define FORMAT 1
/* Bounds the space that records take. It is part of the format. */
#define BUCKETS (1u << 18)

uint64_t
gw_forward_origin(uint32_t table, struct str key)
{
	return cl_row_digest(key, 0, table) | UINT64_C(1) << 63;
}

struct str
gw_forward_key(struct arena *a, enum gw_forward_kind kind, uint64_t n)
{
	uint8_t id[16] = {(uint8_t)kind};
	struct str key;
	struct err *e;

	if (kind == GW_FORWARD_ROW)
		n %= BUCKETS;
	for (int i = 0; i < 8; i++)
		id[15 - i] = (uint8_t)(n >> 8 * i);
	e = ex_outcome_key(a, id, &key);
	ASSERT(!e);
	return key;
}

struct str
gw_forward_encode(struct arena *a, const struct gw_forward *f)
{
	struct buf record, row;

	buf_init(&record, a);
	buf_u8(&record, FORMAT);
	buf_u8(&record, (uint8_t)f->fate);
	buf_le64(&record, f->origin);
	buf_le64(&record, f->version);
	buf_str(&record, f->key);
	buf_init(&row, a);
	cl_row_begin(&row, 0);
	cl_row_col(
	    &row, GW_FORWARD_COLUMN, ex_type(EX_BYTEA)->tag, buf_view(&record));
	return buf_view(&row);
}

struct gw_forward
gw_forward_parse(struct str record)
{
	struct cur in = cur_of(record);
	uint8_t format = cur_u8(&in), fate = cur_u8(&in);
	uint64_t origin = cur_le64(&in), version = cur_le64(&in);

	if (in.bad || format != FORMAT || fate == SQL_FATE_STAYED ||
	    fate >= SQL_FATE_UNKNOWN || in.left > CL_KEY_MAX ||
	    (fate == SQL_FATE_REKEYED) != (in.left > 0))
		return (struct gw_forward){.fate = SQL_FATE_UNKNOWN};
	return (struct gw_forward){
	    (enum sql_fate)fate, origin, version, str_of(in.p, in.left)};
}

struct gw_forward
gw_forward_decode(struct str row)
{
	struct cl_row_cur it;
	struct cl_row_col col;

	return gw_forward_parse(cl_row_open(row, &it) &&
					cl_row_next(&it, &col) &&
					col.id == GW_FORWARD_COLUMN
				    ? col.v
				    : STR(""));
}

bool
gw_forward_can_mark(struct str key)
{
	return CL_KEY_PREFIX + CL_CHUNK_KEY_EXTRA + key.len <= CL_KEY_MAX;
}

struct str
gw_forward_mark(struct arena *a, struct str key)
{
	struct buf b;

	buf_init(&b, a);
	cl_chunk_key(&b, key, 0, UINT32_MAX);
	return buf_view(&b);
}
