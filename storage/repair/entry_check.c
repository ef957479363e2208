/* The paged check of a btree index. It looks up the entry of each row, and then
 * counts the entries. If rows were written in between, or the numbers differ,
 * it also looks up the row of each entry. The state, with varints for numbers:
 *
 *   pass (1) fingerprint (8) expected counted key */
#include "base/mutate.h"
#include "cluster/row.h"
#include "storage/repair/index_check.h"
#include "storage/rows/chunks.h"

enum pass { PASS_ROWS, PASS_COUNT, PASS_ENTRIES, PASS_DONE };

struct place {
	enum pass pass;
	uint64_t fingerprint; /* at the start */
	uint64_t expected, counted;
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

static void
check_row(struct slice *s, int group, struct str key, struct str row)
{
	struct str entry, value, stored;

	if (!entry_of(s, key, row, &entry, &value) ||
	    (entry.len && !(kv_get(s->kv, KV_INDEX, entry, &stored) &&
			      str_eq(stored, value))))
		s->check->wrong[group] = true;
	s->at.expected += entry.len > 0;
}

/* A malformed entry of an ordered table is that of every group. */
static void
check_entry(struct slice *s, struct str key, struct str value)
{
	struct st_check *x = s->check;
	struct str pk = STR_NONE, row, entry, expected;
	bool formed = st_index_entry_pk(s->def, key, value, &pk);
	struct buf row_key;
	int group;

	buf_init(&row_key, s->indexes.row);
	cl_key_prefix(&row_key, x->table, cl_key_slot_of(key));
	buf_str(&row_key, pk);
	group = st_check_group(x, buf_view(&row_key));
	if (!formed && x->shards)
		memcpy(x->wrong, x->wanted, x->placement->n_slots);
	if (group < 0)
		return;
	s->at.counted++;
	if (s->at.pass == PASS_ENTRIES)
		x->wrong[group] |=
		    !formed ||
		    !kv_get(s->kv, KV_ROWS, buf_view(&row_key), &row) ||
		    !entry_of(s, buf_view(&row_key),
			arena_str(s->indexes.row, row), &entry, &expected) ||
		    !str_eq(entry, key);
}

/* Returns whether the pass has ended. */
static bool
walk(struct slice *s)
{
	struct st_check *x = s->check;
	bool rows = s->at.pass == PASS_ROWS, spent = false, more;
	uint32_t id = rows ? x->table : s->def->id;
	struct kv_cur *c = kv_open(s->kv, rows ? KV_ROWS : KV_INDEX);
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
		x->wrong[i] = !st_index_right(
		    s->kv, x->arena, x->catalog, s->def, st_check_gid(x, i));
		x->wanted[i] = false;
	}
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
	if (!s->index || !memchr(x->wanted, true, x->placement->n_slots)) {
		s->at.pass = PASS_DONE;
		return;
	}
	if (s->at.pass == PASS_ROWS && !s->at.key.len)
		s->at.fingerprint = st_check_fingerprint(x, kv);
	if (!walk(s))
		return;
	if (s->at.pass++ == PASS_COUNT &&
	    (mutate("stray_entries_unchecked") ||
		(s->at.expected == s->at.counted &&
		    s->at.fingerprint == st_check_fingerprint(x, kv))))
		s->at.pass = PASS_DONE;
}

bool
st_entry_check_slice(struct st_check *x, const struct cl_index *def,
    struct str state, struct buf *next)
{
	struct slice s = {.check = x, .def = def};
	struct cur c = cur_of(state);

	s.from.pass = cur_u8(&c);
	s.from.fingerprint = cur_le64(&c);
	s.from.expected = cur_varint(&c);
	s.from.counted = cur_varint(&c);
	s.from.key = str_of(c.p, c.left);
	if (!cur_ok(&c) || s.from.pass >= PASS_DONE ||
	    (c.left && c.left < CL_KEY_PREFIX))
		s.from = (struct place){.pass = PASS_ROWS};
	engine_run_slow(
	    x->node->engine, ST_LANE_SCRUB, ENGINE_READ, slice_job, &s);
	buf_u8(next, (uint8_t)s.at.pass);
	buf_le64(next, s.at.fingerprint);
	buf_varint(next, s.at.expected);
	buf_varint(next, s.at.counted);
	buf_str(next, s.at.key);
	return s.at.pass == PASS_DONE;
}
