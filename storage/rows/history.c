#include "storage/rows/history_int.h"

#include <stdatomic.h>

#include "base/mutate.h"
#include "cluster/catalog.h"
#include "cluster/feature.h"
#include "cluster/key.h"
#include "storage/engine/checksums.h"
#include "storage/engine/kv.h"
#include "storage/rows/history_pack.h"
#include "storage/state/ids.h"

#define ID_BYTES    4u
#define STAMP_BYTES 8u
/* Tables share an entry of `newest` if their ids are equal modulo this. */
#define NEWEST_SLOTS  4096u
#define PRUNE_RECORDS 8000u
#define PRUNE_BYTES   (1u << 20)

struct st_history {
	cl_stamp horizon; /* of all ids; it changes only at the start */
	_Atomic cl_stamp newest[NEWEST_SLOTS];
	_Atomic bool large;
	_Atomic uint64_t *scattered; /* index and epoch; readers set it too */
};

/* ---- keys ---- */

void
st_history_head(
    struct buf *b, uint32_t id, uint32_t epoch, enum st_history_kind kind)
{
	b->len = 0;
	buf_be32(b, id);
	buf_be32(b, epoch);
	buf_u8(b, (uint8_t)kind);
}

static cl_stamp
stamp_at(struct str bytes, size_t at)
{
	struct cur c = cur_of(at <= bytes.len ? str_skip(bytes, at) : STR_NONE);

	return cur_be64(&c);
}

static void
put_be(uint8_t *out, uint64_t v, unsigned bytes)
{
	for (unsigned i = 0; i < bytes; i++)
		out[i] = (uint8_t)(v >> 8 * (bytes - 1 - i));
}

/* The beginning of a key, in the caller's memory. */
static struct str
head_in(uint8_t *out, uint32_t id, uint32_t epoch, enum st_history_kind kind)
{
	put_be(out, id, ID_BYTES);
	put_be(out + ID_BYTES, epoch, sizeof epoch);
	out[ST_HISTORY_HEAD - 1] = (uint8_t)kind;
	return str_of(out, ST_HISTORY_HEAD);
}

static void
row_record_key(struct buf *b, struct str key, cl_stamp time, cl_stamp stamp)
{
	st_history_head(
	    b, cl_key_table(key), st_history_epoch(time), ST_HISTORY_ROW);
	buf_u8(b, (uint8_t)(time >> ST_PERIOD_SHIFT) % ST_PERIODS);
	buf_str(b, str_skip(key, ID_BYTES));
	buf_be64(b, stamp);
}

/* ---- horizons ---- */

struct horizons {
	cl_stamp entries, rows; /* entries >= rows */
};

static struct horizons
stored_horizons(struct kv *kv, uint32_t id)
{
	uint8_t key[ST_HISTORY_HEAD];
	struct str v;

	if (!kv_get(
		kv, KV_HISTORY, head_in(key, id, 0, ST_HISTORY_HORIZON), &v))
		return (struct horizons){0, 0};
	return (struct horizons){
	    stamp_at(v, 0), stamp_at(v, v.len > STAMP_BYTES ? STAMP_BYTES : 0)};
}

static void
raise_horizons(struct kv *kv, uint32_t id, struct horizons to)
{
	uint8_t key[ST_HISTORY_HEAD], value[2 * STAMP_BYTES];
	const struct horizons was = stored_horizons(kv, id);

	if (to.entries <= was.entries && to.rows <= was.rows)
		return;
	to.entries = cl_stamp_max(to.entries, was.entries);
	to.rows = cl_stamp_max(to.rows, was.rows);
	put_be(value, to.entries, STAMP_BYTES);
	put_be(value + STAMP_BYTES, to.rows, STAMP_BYTES);
	kv_put(kv, KV_HISTORY, head_in(key, id, 0, ST_HISTORY_HORIZON),
	    str_of(value, to.rows < to.entries ? sizeof value : STAMP_BYTES));
}

static void
raise_horizon(struct kv *kv, uint32_t id, cl_stamp stamp)
{
	raise_horizons(kv, id, (struct horizons){stamp, stamp});
}

cl_stamp
st_history_horizon(const struct st_history *h, struct kv *kv, uint32_t id)
{
	return cl_stamp_max(stored_horizons(kv, id).rows, h->horizon);
}

cl_stamp
st_history_entries_horizon(
    const struct st_history *h, struct kv *kv, uint32_t index)
{
	return cl_stamp_max(stored_horizons(kv, index).entries, h->horizon);
}

struct st_history *
st_history_new(struct arena *a)
{
	struct st_history *h = NEW(a, struct st_history);

	h->scattered = arena_alloc(a, sizeof *h->scattered);
	return h;
}

void
st_history_start(
    struct st_history *h, struct kv *kv, cl_stamp newest, bool complete)
{
	struct str none;

	if (kv_get(kv, KV_META, STR("O"), &none))
		atomic_store(&h->large, true);
	if (!complete)
		raise_horizon(kv, 0, newest);
	h->horizon = stored_horizons(kv, 0).rows;
	for (uint32_t i = 0; i < NEWEST_SLOTS; i++)
		atomic_store(&h->newest[i], newest);
}

cl_stamp
st_history_newest(const struct st_history *h, uint32_t table)
{
	return atomic_load(&h->newest[table % NEWEST_SLOTS]);
}

bool
st_history_has_large(const struct st_history *h)
{
	return atomic_load(&h->large);
}

void
st_history_note_scattered(
    const struct st_history *h, uint32_t index, uint32_t epoch)
{
	atomic_store(h->scattered, (uint64_t)index << 32 | epoch);
}

uint32_t
st_history_take_scattered(struct st_history *h, uint32_t *epoch)
{
	uint64_t noted = atomic_exchange(h->scattered, 0);

	*epoch = (uint32_t)noted;
	return (uint32_t)(noted >> 32);
}

/* ---- checksums ---- */

void
st_history_corrupt(struct kv *kv, struct str key)
{
	if (!kv->inspects)
		st_checksums_report(kv->checksums, key);
}

void
st_history_seal(const struct kv *kv, struct buf *b, struct str key,
    struct str row, bool with_length)
{
	bool sums = st_checksums_enabled(kv->checksums);

	if (with_length)
		buf_varint(b, row.len + (sums ? ST_CHECKSUM_BYTES : 0));
	if (sums)
		buf_le32(b, st_checksum(str_skip(key, CL_KEY_PREFIX), 0, row));
	buf_str(b, row);
}

bool
st_history_unseal(struct kv *kv, struct str key, struct str *row)
{
	uint16_t slot = 0;

	if (st_has_checksum(*row) &&
	    !st_checksum_verify(str_skip(key, CL_KEY_PREFIX), &slot, row) &&
	    !mutate("old_versions_unchecked"))
		*row = STR_NONE;
	if (!row->len)
		st_history_corrupt(kv, key);
	return row->len > 0;
}

/* ---- writing ---- */

void
st_history_note_large(struct st_history *h, struct kv *kv)
{
	struct str none;

	if (h)
		atomic_store(&h->large, true);
	if (!kv_get(kv, KV_META, STR("O"), &none))
		kv_put(kv, KV_META, STR("O"), STR_NONE);
}

void
st_history_note(struct st_changes *c, struct str key, cl_stamp stamp)
{
	if (stamp > c->newest)
		c->newest = stamp;
	if (c->list.bytes.arena)
		st_key_list_add(&c->list, key, stamp);
}

void
st_history_put_row(struct kv *kv, struct buf *scratch, struct str key,
    struct str old, cl_stamp stamp)
{
	size_t len;

	row_record_key(scratch, key, stamp, stamp);
	len = scratch->len;
	st_history_seal(kv, scratch, key, old, false);
	kv_put(kv, KV_HISTORY, str_of(scratch->p, len),
	    str_skip(buf_view(scratch), len));
}

static struct cl_row
entry_record(struct buf *b, struct str key, struct str value, cl_stamp stamp)
{
	size_t len;

	st_history_head(
	    b, cl_key_table(key), st_history_epoch(stamp), ST_HISTORY_ENTRY);
	buf_be16(b, cl_key_is_interleaved(key) ? CL_SLOT_INTERLEAVED
					       : cl_key_slot_of(key));
	buf_str(b, str_skip(key, CL_KEY_PREFIX));
	len = b->len;
	buf_be16(b, cl_key_slot_of(key));
	buf_be64(b, stamp);
	buf_str(b, value);
	return (struct cl_row){str_of(b->p, len), str_skip(buf_view(b), len)};
}

void
st_history_put_entry(struct kv *kv, struct buf *scratch, struct str key,
    struct str value, cl_stamp stamp)
{
	struct cl_row r = entry_record(scratch, key, value, stamp);

	kv_put(kv, KV_HISTORY, r.key, r.value);
}

void
st_history_put_later(struct kv *kv, struct str key, struct str value)
{
	struct str old;

	if (!kv_get(kv, KV_HISTORY, key, &old) ||
	    stamp_at(old, sizeof(uint16_t)) <
		stamp_at(value, sizeof(uint16_t)) ||
	    mutate("earlier_removal_kept"))
		kv_put(kv, KV_HISTORY, key, value);
}

void
st_history_merge_entry(struct kv *kv, struct buf *scratch, struct str key,
    struct str value, cl_stamp stamp)
{
	struct cl_row r = entry_record(scratch, key, value, stamp);

	st_history_put_later(kv, r.key, r.value);
}

void
st_history_end(struct st_history *h, struct kv *kv, uint32_t table,
    const struct st_changes *c, uint16_t group, uint64_t index)
{
	_Atomic cl_stamp *newest = &h->newest[table % NEWEST_SLOTS];
	uint8_t key[ST_HISTORY_HEAD + 18], *tail = key + ST_HISTORY_HEAD;
	cl_stamp was = atomic_load(newest);

	if (!c->newest)
		return;
	while (was < c->newest &&
	       !atomic_compare_exchange_weak(newest, &was, c->newest))
		continue;
	if (!index) {
		if (!c->history_follows && !mutate("horizon_not_raised"))
			raise_horizon(kv, table, c->newest);
		return;
	}
	(void)head_in(
	    key, table, st_history_epoch(c->newest), ST_HISTORY_CHANGES);
	put_be(tail, c->newest, STAMP_BYTES);
	put_be(tail + STAMP_BYTES, group, sizeof group);
	put_be(tail + STAMP_BYTES + sizeof group, index, sizeof index);
	kv_put(
	    kv, KV_HISTORY, str_of(key, sizeof key), buf_view(&c->list.bytes));
}

void
st_history_lacks(struct kv *kv, uint32_t id, cl_stamp stamp)
{
	raise_horizon(kv, id, stamp);
}

void
st_history_lacks_entries(
    struct kv *kv, const struct cl_catalog *c, uint32_t index, cl_stamp stamp)
{
	bool apart = cl_has_level(c, CL_FEATURE_ORDERED_SHARDS);

	raise_horizons(kv, index, (struct horizons){stamp, apart ? 0 : stamp});
}

/* ---- reading ---- */

bool
st_history_find(struct kv_cur *c, struct buf *scratch, struct str key,
    cl_stamp after, cl_stamp upto, struct str *row)
{
	struct str k;

	row_record_key(scratch, key, upto, after + 1);
	if ((kv_seek(c, buf_view(scratch), &k, row) && k.len == scratch->len &&
		memcmp(k.p, scratch->p, k.len - STAMP_BYTES) == 0 &&
		stamp_at(k, k.len - STAMP_BYTES) <= upto) ||
	    st_history_pack_find(c, scratch, key, upto, row)) {
		if (!st_history_unseal(c->kv, key, row))
			kv_need_row(c->kv, *row);
		return true;
	}
	if (!kv_get_covered(c->kv, key, upto, scratch))
		return false;
	*row = buf_view(scratch);
	return true;
}

uint32_t
st_history_next_epoch(
    struct kv_cur *c, struct buf *scratch, uint32_t id, uint32_t epoch)
{
	struct str k, v;

	st_history_head(scratch, id, epoch, ST_HISTORY_CHANGES);
	if (!kv_seek(c, buf_view(scratch), &k, &v) || k.len < ST_HISTORY_HEAD ||
	    cl_key_table(k) != id)
		return UINT32_MAX;
	return cl_key_table(str_skip(k, ID_BYTES));
}

/* A unique index also has the records of its entry rows in each epoch. */
uint32_t
st_history_next_run(struct kv_cur *c, struct buf *scratch, uint32_t index,
    uint32_t epoch, uint32_t end)
{
	struct str k, v;

	while (epoch < end) {
		uint8_t kind;

		st_history_head(scratch, index, epoch, ST_HISTORY_ENTRY);
		if (!kv_seek(c, buf_view(scratch), &k, &v) ||
		    k.len < ST_HISTORY_HEAD || cl_key_table(k) != index)
			return UINT32_MAX;
		epoch = cl_key_table(str_skip(k, ID_BYTES));
		kind = (uint8_t)k.p[ST_HISTORY_HEAD - 1];
		if (kind == ST_HISTORY_ENTRY)
			break;
		epoch += kind > ST_HISTORY_ENTRY && epoch < UINT32_MAX;
	}
	return epoch;
}

/* Returns false if `each` has. */
static bool
each_change(struct st_key_reader *r, cl_stamp since,
    bool (*each)(void *arg, uint16_t slot, struct str pk, cl_stamp stamp),
    void *arg)
{
	while (st_key_reader_next(r)) {
		struct str key = buf_view(r->key);

		if (r->stamp > since &&
		    !each(arg, cl_key_slot_of(key),
			str_skip(key, CL_KEY_PREFIX), r->stamp))
			return false;
	}
	return true;
}

void
st_history_changes(struct kv *kv, struct arena *a, uint32_t table,
    cl_stamp since,
    bool (*each)(void *arg, uint16_t slot, struct str pk, cl_stamp stamp),
    void *arg)
{
	struct kv_cur *c = kv_open(kv, KV_HISTORY);
	struct str k, v;
	bool goes_on = true;
	struct st_key_reader list;
	struct buf b, key;

	buf_init(&b, a);
	buf_init(&key, a);
	for (uint32_t epoch = st_history_epoch(since);
	     goes_on &&
	     (epoch = st_history_next_epoch(c, &b, table, epoch)) != UINT32_MAX;
	     epoch++) {
		st_history_head(&b, table, epoch, ST_HISTORY_CHANGES);
		buf_be64(&b, since + 1);
		for (bool more = kv_seek(c, buf_view(&b), &k, &v);
		     goes_on && more &&
		     str_has_prefix(k, str_of(b.p, ST_HISTORY_HEAD));
		     more = kv_next(c, &k, &v)) {
			st_key_reader_open(&list, v, table, &key);
			goes_on = each_change(&list, since, each, arg);
		}
	}
	kv_close(c);
}

/* ---- pruning ---- */

uint32_t
st_history_next_id(struct kv *kv, uint32_t id)
{
	struct kv_cur *c = kv_open(kv, KV_HISTORY);
	uint8_t from[ID_BYTES];
	struct str k, v;

	put_be(from, id, sizeof from);
	id =
	    kv_seek(c, str_of(from, sizeof from), &k, &v) ? cl_key_table(k) : 0;
	kv_close(c);
	return id;
}

/* Removes a slice of [from, to) as one range, so that the engine can drop whole
 * pages. Returns the epoch of its last record, or 0 if there was none. */
static uint32_t
remove_slice(
    struct kv *kv, struct arena *a, struct str from, struct str to, bool *more)
{
	struct kv_cur *c = kv_open(kv, KV_HISTORY);
	size_t records = 0, bytes = 0;
	uint32_t epoch = 0;
	struct str k, v;

	*more = kv_seek(c, from, &k, &v) && str_cmp(k, to) < 0;
	while (*more && records++ < PRUNE_RECORDS && bytes < PRUNE_BYTES) {
		epoch = cl_key_table(str_skip(k, ID_BYTES));
		bytes += k.len + v.len;
		*more = kv_next(c, &k, &v) && str_cmp(k, to) < 0;
	}
	if (*more)
		to = arena_str(a, k);
	kv_close(c);
	if (epoch) {
		kv_del_range(kv, KV_HISTORY, from, to);
		kv_freed(kv);
		kv->pruned += bytes;
	}
	return epoch;
}

/* The horizon goes to the end of an epoch, because the engine's recovery may
 * also remove what a concurrent job has put into the range. */
bool
st_history_prune(struct kv *kv, struct arena *a, uint32_t id, cl_stamp cut)
{
	uint8_t first[ST_HISTORY_HEAD], last[ST_HISTORY_HEAD];
	bool more;
	cl_stamp epoch =
	    remove_slice(kv, a, head_in(first, id, 1, ST_HISTORY_CHANGES),
		head_in(last, id, st_history_epoch(cut), ST_HISTORY_CHANGES),
		&more);

	if (!more && cut == UINT64_MAX)
		kv_del(
		    kv, KV_HISTORY, head_in(first, id, 0, ST_HISTORY_HORIZON));
	else if (epoch && !mutate("pruned_without_horizon"))
		raise_horizon(kv, id, ((epoch + 1) << ST_EPOCH_SHIFT) - 1);
	return more;
}
