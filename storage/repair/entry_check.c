/* The paged check of an index.
 *
 * For a btree it sums the hashes of the entries that the rows should have, and
 * then those of the stored entries. Both passes read in key order, so their
 * cost does not depend on the cache. Only if the sums differ, or writes are
 * likely to make them differ, does it look up the entry of each row and the row
 * of each entry.
 *
 * For an inverted index it looks up the entries of each row, and then counts
 * the entries. The last pass looks for stray entries, and computes all terms of
 * a row for each of its entries. So the entries are counted by a hash of their
 * primary keys, and only the *bins* whose numbers differ are checked.
 *
 * The state has varints for numbers. Only an inverted index has sums and bins:
 *
 *   pass (1) fingerprint (8) balance (8) rows expected { sum } { bin (1) } key
 */
#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/repair/index_check.h"
#include "storage/rows/chunks.h"
#include "storage/rows/folded.h"
#include "storage/rows/index_terms.h"

#define BINS 4096u
/* If writes have made many bins differ, the background check takes a sample.
 * It computes the terms of a row this many times on average. */
#define SAMPLE_EFFORT 2u

enum pass {
	PASS_ROWS,
	PASS_COUNT,
	PASS_MISSING, /* of a btree: looks up the entry of each row */
	PASS_STRAYS,  /* looks up the row of each entry */
	PASS_DONE
};

struct place {
	enum pass pass;
	uint64_t fingerprint; /* at the start */
	uint64_t balance;     /* of a btree: expected hashes less stored ones */
	uint64_t rows, expected;
	struct st_terms_sums sums; /* of the rows */
	uint8_t bins[BINS];        /* expected less counted */
	struct str key; /* to continue at; empty: the start of the pass */
};

struct slice {
	struct st_check *check;
	const struct cl_index *def;
	struct place from, at;
	struct kv *kv;
	struct st_indexes indexes;
	const struct st_index *index;
};

/* Returns false if the row cannot have one. *entry is empty if it needs none.
 */
static bool
entry_of(struct slice *s, struct str key, struct str row, struct str *entry,
    struct str *value)
{
	struct arena *a = s->indexes.row;
	struct cl_row_head h;

	*entry = STR_NONE;
	if (!cl_row_head(row, &h) || h.flags & CL_ROW_TOMBSTONE)
		return true;
	if (st_chunks_for_index(s->kv, a, s->def, cl_key_slot_of(key),
		&(struct cl_row){str_skip(key, CL_KEY_PREFIX), row}, &row) ||
	    !row.len)
		return true;
	return !st_index_entry(&s->indexes, s->index, key, row, entry, value);
}

static uint64_t
hash_entry(struct str key, struct str value)
{
	return XXH3_64bits_withSeed(
	    key.p, key.len, XXH3_64bits(value.p, value.len));
}

static bool
is_stored(struct slice *s, struct str key, struct str value)
{
	struct str stored;

	return kv_get_exact(s->kv, KV_INDEX, key, &stored)
		   ? str_eq(stored, value)
		   : st_fold_implies(s->kv, s->indexes.row, s->def, key, value);
}

static void
check_row(struct slice *s, int group, struct str key, struct str row)
{
	struct str entry, value;

	if (!entry_of(s, key, row, &entry, &value))
		s->check->wrong[group] = true;
	else if (entry.len && s->at.pass == PASS_ROWS)
		s->at.balance += hash_entry(entry, value);
	else if (entry.len)
		s->check->wrong[group] |= !is_stored(s, entry, value);
}

static uint8_t *
bin_of(struct slice *s, struct str pk)
{
	return &s->at.bins[XXH3_64bits(pk.p, pk.len) % BINS];
}

/* Each row has its own weight, so that a write seldom hides a stray entry. */
static void
add_to_bin(struct slice *s, struct str pk, uint64_t entries)
{
	*bin_of(s, pk) +=
	    (uint8_t)(entries * (XXH3_64bits(pk.p, pk.len) / BINS | 1));
}

static void
check_terms(struct slice *s, int group, struct str key, struct str row)
{
	uint64_t entries;

	s->check->wrong[group] |= !st_terms_check_row(s->kv, s->indexes.row,
	    s->index, &(struct cl_row){key, row}, &entries, &s->at.sums);
	add_to_bin(s, str_skip(key, CL_KEY_PREFIX), entries);
	s->at.rows++;
	s->at.expected += entries;
}

static bool
has_its_row(struct slice *s, struct str key, struct str row_key)
{
	struct str row, entry, value;

	if (!kv_get_exact(s->kv, KV_ROWS, row_key, &row))
		return false;
	/* The rebuild of a corrupt replica includes its indexes. */
	if (!row.len)
		return true;
	row = arena_str(s->indexes.row, row);
	if (s->def->inverted)
		return st_terms_row_has(s->kv, s->indexes.row, s->index,
		    &(struct cl_row){row_key, row}, key);
	return entry_of(s, row_key, row, &entry, &value) && str_eq(entry, key);
}

static void
count_entry(struct slice *s, struct str key, struct str value, struct str pk)
{
	if (s->def->inverted)
		add_to_bin(s, pk, UINT64_MAX);
	else
		s->at.balance -= hash_entry(key, value);
}

/* Whether the entry's slot contradicts the rest of its key, or its table. */
static bool
has_wrong_slot(const struct slice *s, struct str key)
{
	struct cur rest = cur_of(str_skip(key, CL_KEY_PREFIX));

	if (s->check->shards)
		return !cl_key_is_ordered(key);
	return s->def->inverted && cur_u8(&rest) == ST_TERMS_SUMS &&
	       (cur_be16(&rest) != cl_key_slot_of(key) || !cur_done(&rest));
}

/* Damage to a bucket's end can leave the sum of all buckets as it was. */
static void
check_bucket(struct slice *s, struct str key)
{
	struct st_check *x = s->check;
	struct arena *a = s->indexes.row;
	struct st_buckets b = st_terms_buckets(s->kv, a, s->def, NULL);
	struct cl_key_range keys, own;

	if (s->at.pass != PASS_COUNT || mutate("bucket_ends_unchecked") ||
	    st_bucket_is_right(&b, str_skip(key, b.record_prefix.len), &keys))
		return;
	for (uint32_t i = 0; i < x->placement->n_slots; i++) {
		const struct cl_extent e = {
		    CL_SPAN_NONE, x->shards, (uint16_t)i};

		x->wrong[i] |= x->wanted[i] &&
			       st_extent_next(&e, a, keys.start, &own) &&
			       str_cmp(own.start, keys.end) < 0;
	}
}

/* A malformed entry of an ordered table is that of every group. */
static void
check_entry(struct slice *s, struct str key, struct str value)
{
	struct st_check *x = s->check;
	struct str pk = STR_NONE;
	bool formed = st_index_entry_pk(s->def, key, value, &pk);
	struct str row_key;
	int group;

	if (!s->def->inverted && st_entry_is_filler(value))
		return;
	if (has_wrong_slot(s, key))
		memcpy(x->wrong, x->wanted, x->placement->n_slots);
	if (x->shards && st_terms_is_bucket(s->def, key)) {
		check_bucket(s, key);
		return;
	}
	if (!x->shards && s->def->inverted &&
	    st_terms_is_kind(key, ST_TERMS_SUMS))
		return;
	row_key = st_key_of(s->indexes.row, x->table, cl_key_slot_of(key), pk);
	group = st_check_group(x, row_key);
	if (!formed && x->shards)
		memcpy(x->wrong, x->wanted, x->placement->n_slots);
	if (group < 0)
		return;
	/* A search must find the entry too, whose page is in the cache now. */
	if (!formed || (!s->def->inverted && !is_stored(s, key, value)) ||
	    (s->def->inverted && st_terms_is_kind(key, ST_TERMS_UNRELIABLE)))
		x->wrong[group] = true;
	else if (s->at.pass == PASS_COUNT)
		count_entry(s, key, value, pk);
	else if (!s->def->inverted || *bin_of(s, pk))
		x->wrong[group] |= !has_its_row(s, key, row_key);
}

/* Returns whether the pass has ended. */
static bool
walk(struct slice *s)
{
	struct st_check *x = s->check;
	bool rows = s->at.pass == PASS_ROWS || s->at.pass == PASS_MISSING;
	bool spent = false, more;
	uint32_t id = rows ? x->table : s->def->id;
	struct kv_cur *c =
	    rows ? kv_open(s->kv, KV_ROWS) : st_index_cursor(s->kv, s->def);
	struct str k, v;

	more = kv_seek(
	    c, s->at.key.len ? s->at.key : st_check_first_key(x, id), &k, &v);
	while (more && st_check_within(k, id) && !spent) {
		int group =
		    rows && !cl_key_is_chunk(k) ? st_check_group(x, k) : -1;

		arena_reset(s->indexes.row);
		spent = st_check_spend(x, k, v);
		if (!rows)
			check_entry(s, k, v);
		else if (group >= 0 && s->def->inverted)
			check_terms(s, group, k, v);
		else if (group >= 0)
			check_row(s, group, k, v);
		more = rows && group < 0 ? st_check_skip(x, c, &k, &v)
					 : kv_next(c, &k, &v);
	}
	more = more && st_check_within(k, id);
	s->at.key = more ? arena_str(x->arena, k) : STR_NONE;
	kv_close(c);
	return !more;
}

/* Entries that are being built are left out. A failed index may be wrong. */
static void
keep_complete(struct slice *s)
{
	struct st_check *x = s->check;

	for (uint32_t i = 0; i < x->placement->n_slots; i++) {
		struct st_index_record r;

		if (!x->wanted[i])
			continue;
		st_index_read(s->kv, x->arena, s->def->id, (uint16_t)i, &r);
		if (r.state == ST_INDEX_WHOLE)
			continue;
		x->wrong[i] = !x->background &&
			      !st_index_right(s->kv, x->arena, x->catalog,
				  s->def, st_check_gid(x, i));
		x->wanted[i] = false;
	}
}

/* Writes or wrong rows can spoil the sums of the first pass. That pass has
 * verified each row's entry of lengths, so this transaction adds up those. */
static void
sum_lengths(struct slice *s)
{
	struct st_check *x = s->check;
	struct kv_cur *c = kv_open(s->kv, KV_INDEX);
	struct buf from, row_key;
	struct str k, v, pk;
	bool more = kv_seek(c, st_check_first_key(x, s->def->id), &k, &v);

	s->at.sums = (struct st_terms_sums){{0}};
	buf_init(&from, x->arena);
	buf_init(&row_key, x->arena);
	while (more && st_check_within(k, s->def->id)) {
		from.len = row_key.len = 0;
		buf_put(&from, k.p, CL_KEY_PREFIX);
		buf_u8(&from, ST_TERMS_ROW);
		if (cl_key_cmp(k, buf_view(&from)) < 0) {
			more = kv_seek(c, buf_view(&from), &k, &v);
			continue;
		}
		if (st_terms_is_kind(k, ST_TERMS_ROW) &&
		    st_terms_entry_pk(k, &pk)) {
			cl_key_prefix(&row_key, x->table, cl_key_slot_of(k));
			buf_str(&row_key, pk);
			if (st_check_group(x, buf_view(&row_key)) >= 0)
				st_terms_sums_add(&s->at.sums, v, 1);
		}
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
}

static bool
was_written(const struct slice *s)
{
	return s->at.fingerprint != st_check_fingerprint(s->check, s->kv);
}

/* Only a fault costs a pass for each group, to find the groups concerned. A
 * damaged bucket also spoils its neighbours, which any group may own. */
static void
check_sums(struct slice *s)
{
	struct st_check *x = s->check;
	struct st_terms_sums stored = {{0}};

	for (uint32_t i = 0; i < x->placement->n_slots; i++) {
		struct cl_extent e =
		    st_extent_of(x->catalog, st_check_gid(x, i), x->table);

		if (x->wanted[i])
			st_terms_stored_sums(
			    s->kv, x->arena, s->index, &e, &stored);
	}
	/* A write during the pass can cancel out the damage. */
	if (!was_written(s) && memcmp(&stored, &s->at.sums, sizeof stored) == 0)
		return;
	sum_lengths(s);
	if (memcmp(&stored, &s->at.sums, sizeof stored) == 0)
		return;
	for (uint32_t i = 0; i < x->placement->n_slots; i++)
		x->wrong[i] |= x->wanted[i] &&
			       (x->shards || x->background ||
				   !st_index_right(s->kv, x->arena, x->catalog,
				       s->def, st_check_gid(x, i)));
}

/* Leaves the bins that the last pass is to check, and returns their number.
 * The fingerprint makes each check choose others. */
static uint32_t
choose_bins(struct place *at, bool sample)
{
	uint64_t terms = at->expected / (at->rows ? at->rows : 1) + 1;
	uint64_t most =
	    sample ? (uint64_t)SAMPLE_EFFORT * BINS / terms + 1 : BINS;
	uint32_t n = 0;

	for (uint32_t i = 0; i < BINS; i++) {
		uint8_t *bin = &at->bins[(at->fingerprint + i) % BINS];

		if (n == most)
			*bin = 0;
		n += *bin != 0;
	}
	return n;
}

static void
end_pass(struct slice *s)
{
	struct place *at = &s->at;

	if (at->pass == PASS_ROWS && s->def->inverted &&
	    !((s->check->background || mutate("written_totals_unchecked")) &&
		was_written(s)))
		check_sums(s);
	if (at->pass != PASS_COUNT)
		at->pass++;
	else if (!s->def->inverted)
		at->pass = at->balance ? PASS_MISSING : PASS_DONE;
	else if (choose_bins(at, s->check->background && was_written(s)))
		at->pass = PASS_STRAYS;
	else
		at->pass = PASS_DONE;
	if (at->pass == PASS_STRAYS && mutate("stray_entries_unchecked"))
		at->pass = PASS_DONE;
}

static void
slice_job(struct kv *kv, void *arg)
{
	struct slice *s = arg;
	struct st_check *x = s->check;

	s->kv = kv;
	s->at = s->from;
	st_check_begin(x, kv);
	keep_complete(s);
	st_indexes_open(&s->indexes, x->arena, x->catalog, x->table, 0);
	for (uint32_t i = 0; i < s->indexes.n; i++)
		if (s->indexes.list[i].def->id == s->def->id)
			s->index = &s->indexes.list[i];
	/* A node that makes other terms would not do better by a rebuild. */
	if (!s->index || !memchr(x->wanted, true, x->placement->n_slots) ||
	    (s->def->inverted && !ex_inverted_is_current(x->arena, s->def))) {
		s->at.pass = PASS_DONE;
		return;
	}
	if (s->at.pass == PASS_ROWS && !s->at.key.len)
		s->at.fingerprint = st_check_fingerprint(x, kv);
	else if (s->at.pass == PASS_ROWS && !s->def->inverted && was_written(s))
		s->at = (struct place){.pass = PASS_MISSING};
	if (walk(s))
		end_pass(s);
}

static void
get_place(struct place *at, const struct cl_index *def, struct str state)
{
	struct cur c = cur_of(state);

	at->pass = cur_u8(&c);
	at->fingerprint = cur_le64(&c);
	at->balance = cur_le64(&c);
	at->rows = cur_varint(&c);
	at->expected = cur_varint(&c);
	for (uint32_t i = 0; def->inverted && i <= def->n_columns; i++)
		at->sums.n[i] = cur_varint(&c);
	for (uint32_t i = 0; def->inverted && i < BINS; i++)
		at->bins[i] = cur_u8(&c);
	at->key = str_of(c.p, c.left);
	if (!cur_ok(&c) || at->pass >= PASS_DONE ||
	    (c.left && c.left < CL_KEY_PREFIX))
		*at = (struct place){.pass = PASS_ROWS};
}

static void
put_place(struct buf *b, const struct cl_index *def, const struct place *at)
{
	buf_u8(b, (uint8_t)at->pass);
	buf_le64(b, at->fingerprint);
	buf_le64(b, at->balance);
	buf_varint(b, at->rows);
	buf_varint(b, at->expected);
	for (uint32_t i = 0; def->inverted && i <= def->n_columns; i++)
		buf_varint(b, at->sums.n[i]);
	if (def->inverted)
		buf_str(b, str_of(at->bins, BINS));
	buf_str(b, at->key);
}

bool
st_entry_check_slice(struct st_check *x, const struct cl_index *def,
    struct str state, struct buf *next)
{
	struct slice *s = NEW(x->arena, struct slice);

	s->check = x;
	s->def = def;
	get_place(&s->from, def, state);
	engine_run_slow(
	    x->node->engine, ST_LANE_SCRUB, ENGINE_READ, slice_job, s);
	put_place(next, def, &s->at);
	return s->at.pass == PASS_DONE;
}
