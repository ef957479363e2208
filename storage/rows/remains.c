#include "storage/rows/remains.h"

#include "base/mutate.h"
#include "storage/engine/checksums.h"
#include "storage/engine/kv.h"

#define REMAINS_BYTES (ST_CHECKSUM_BYTES + CL_ROW_HEADER)

bool
st_is_remains(struct str value)
{
	return value.len == REMAINS_BYTES && st_has_checksum(value) &&
	       !value.p[ST_CHECKSUM_BYTES];
}

/* A range tombstone deletes a row without changing its bytes. */
static bool
may_be_deleted(struct kv *kv, struct str key)
{
	static const uint8_t oldest[CL_ROW_HEADER] = {CL_ROW_FORMAT};

	return cl_key_is_interleaved(key) &&
	       st_range_possible(kv->range_hints, key) &&
	       st_range_covering(kv, key, str_of(oldest, sizeof oldest));
}

struct str
st_remains_of(struct kv *kv, struct arena *a, struct str key)
{
	uint8_t *out = NEW_N(a, uint8_t, REMAINS_BYTES);
	struct str stored;

	if (!may_be_deleted(kv, key) && kv_get_corrupt(kv, key, &stored) &&
	    stored.len >= REMAINS_BYTES)
		memcpy(out, stored.p, REMAINS_BYTES);
	out[0] |= 0x80;
	out[ST_CHECKSUM_BYTES] = out[ST_CHECKSUM_BYTES + 1] = 0;
	return str_of(out, REMAINS_BYTES);
}

/* The damage may have hit one byte of the checksum, and then not the stamp. */
static bool
is_same_version(struct str remains, uint32_t checksum, cl_stamp stamp)
{
	struct cur c = cur_of(remains);
	unsigned wrong = 0;

	for (uint32_t bits = cur_le32(&c) ^ checksum; bits; bits >>= 8)
		wrong += (bits & 0xff) != 0;
	(void)cur_be16(&c);
	return !wrong || (wrong == 1 && cur_le64(&c) == stamp);
}

struct str
st_remains_restore(
    struct kv *kv, struct arena *a, struct str key, struct str remains)
{
	struct cl_row_head h;
	struct str row;

	if (!kv_get(kv, KV_ROWS, key, &row) || !cl_row_head(row, &h) ||
	    !is_same_version(remains, kv_row_checksum(kv, key, row), h.stamp) ||
	    mutate("intact_row_replaced"))
		return remains;
	return arena_str(a, row);
}

void
st_remains_put(struct st_books *b, struct str key, struct str remains)
{
	struct cur table = cur_of(key);
	struct st_indexes x;

	ASSERT(st_is_remains(remains));
	st_books_drop(b, key);
	kv_put_corrupt(b->kv, key, remains);
	st_note_uncounted(b->kv, key);
	st_indexes_open(
	    &x, b->arena, b->catalog, cur_be32(&table), b->gid.slot);
	for (uint32_t i = 0; i < x.n && !mutate("remains_leave_indexes"); i++)
		st_index_fail(
		    &x, &x.list[i], b->kv, st_checksum_error(b->arena));
}

void
st_note_uncounted(struct kv *kv, struct str key)
{
	struct buf record;

	buf_init(&record, kv_scratch(kv));
	buf_u8(&record, ST_UNCOUNTED_RECORD);
	buf_str(&record, key);
	kv_put(kv, KV_META, buf_view(&record), STR_NONE);
}

bool
st_has_uncounted(struct kv *kv, uint32_t table)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct buf prefix;
	struct str k, v;
	bool found = false;

	buf_init(&prefix, kv_scratch(kv));
	buf_u8(&prefix, ST_UNCOUNTED_RECORD);
	buf_be32(&prefix, table);
	for (bool more = kv_seek(c, buf_view(&prefix), &k, &v);
	     more && !found && str_has_prefix(k, buf_view(&prefix));
	     more = kv_next(c, &k, &v))
		found = kv_get_corrupt(kv, str_skip(k, 1), &v);
	kv_close(c);
	return found && !mutate("remains_counted");
}
