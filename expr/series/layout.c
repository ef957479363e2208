#include "expr/series/layout.h"

#include "expr/type.h"

#define UNIX_US_OF_2000 INT64_C(946684800000000)

bool
ex_series_split_time(struct str key, struct ex_series_key *out)
{
	struct cur c = cur_of(str_skip(key, out->series.len));
	struct cl_key_head head;

	if (!cl_key_read_head(&c, CL_KEY_ASC, &head) || head.null ||
	    !cl_key_read_int(&c, CL_KEY_ASC, &out->time))
		return false;
	out->is_chunk = c.left > 0;
	return !c.left || c.left == EX_CHUNK_ID_BYTES;
}

bool
ex_series_split(struct arena *a, const struct cl_table *t, struct str key,
    struct ex_series_key *out)
{
	struct cur c = cur_of(key);
	struct val v;

	for (uint32_t i = 0; i + 1 < t->n_pkey; i++)
		if (!ex_key_get(&c, CL_KEY_ASC, a,
			t->open ? 0 : cl_table_column_id(t, t->pkey[i])->type,
			&v))
			return false;
	out->series = str_of(key.p, key.len - c.left);
	return ex_series_split_time(key, out);
}

void
ex_series_put_time(struct buf *b, const struct cl_table *t, int64_t time)
{
	enum cl_tag tag = CL_TAG_NONE;

	if (t->open)
		tag = cl_table_column_id(t, t->pkey[t->n_pkey - 1])->type ==
			      EX_TIMESTAMP
			  ? CL_TAG_TIMESTAMP
			  : CL_TAG_TIMESTAMPTZ;
	cl_key_int(b, tag, CL_KEY_ASC, time);
}

void
ex_series_put_id(struct buf *b, const struct ex_chunk_id *id)
{
	buf_u8(b, (uint8_t)id->origin);
	buf_be64(b, id->writer);
	buf_be32(b, id->n);
}

struct ex_times
ex_series_window(const struct cl_table *t, int64_t time)
{
	int64_t width = t->series.window_us, into = time % width;
	struct ex_times w;

	if (into < 0)
		into += width;
	if (__builtin_sub_overflow(time, into, &w.first))
		w.first = INT64_MIN;
	if (__builtin_add_overflow(time, width - 1 - into, &w.last))
		w.last = INT64_MAX;
	return w;
}

int64_t
ex_series_time_of(cl_stamp stamp)
{
	return (int64_t)cl_stamp_us(stamp) - UNIX_US_OF_2000;
}

int64_t
ex_series_oldest(const struct cl_table *t, int64_t now)
{
	int64_t oldest;

	return !t->series.retention_us || __builtin_sub_overflow(now,
					      t->series.retention_us, &oldest)
		   ? INT64_MIN
		   : oldest;
}
