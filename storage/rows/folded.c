#include "storage/rows/folded.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "storage/engine/prefetch.h"
#include "storage/rows/history.h"
#include "storage/rows/index.h"

#define FORMAT     1
#define KEY_SUFFIX STR("\377\377f")
#define KEY_HEAD   5u /* the letter and the index */
/* Above the first byte of every value, and below that of NULL. */
#define LAST_BOUND STR("\xef")
/* Every writing job looks at the shards of a colocated index. */
#define SHARDS_MAX 256u
/* Of the entries that writers have stored during a build. */
#define REMOVED_MAX 4096u

/* ---- the record ---- */

static struct str
whole_key(struct arena *a, uint32_t index, struct str rest)
{
	return st_key_of(a, index, CL_SLOT_ORDERED, rest);
}

void
st_fold_key(struct buf *b, uint32_t index)
{
	st_key_index(b, index, UINT16_MAX);
	buf_u8(b, 'f');
}

bool
st_is_fold_key(struct str key)
{
	return key.len > KEY_HEAD && key.p[0] == 'X' &&
	       str_eq(str_skip(key, KEY_HEAD), KEY_SUFFIX);
}

static struct str
record_key(struct arena *a, uint32_t index)
{
	struct buf b;

	buf_init(&b, a);
	st_fold_key(&b, index);
	return buf_view(&b);
}

void
st_fold_put(struct buf *b, const struct st_fold *f)
{
	buf_u8(b, FORMAT);
	buf_varint(b, f->owner_column);
	buf_varint(b, f->negatives);
	buf_lenstr(b, str_skip(f->bound, CL_KEY_PREFIX));
	buf_lenstr(b, str_skip(f->first, CL_KEY_PREFIX));
}

bool
st_fold_get(
    struct arena *a, uint32_t index, struct str bytes, struct st_fold *f)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c);

	f->index = index;
	f->owner_column = (uint32_t)cur_varint(&c);
	f->negatives = cur_varint(&c);
	f->bound = whole_key(a, index, cur_lenstr(&c));
	f->first = whole_key(a, index, cur_lenstr(&c));
	return cur_done(&c) && format == FORMAT &&
	       str_cmp(f->first, f->bound) <= 0;
}

bool
st_fold_read(struct kv *kv, struct arena *a, uint32_t index, struct st_fold *f)
{
	struct str bytes;

	return kv_get(kv, KV_META, record_key(a, index), &bytes) &&
	       st_fold_get(a, index, bytes, f);
}

static void
write_record(struct kv *kv, struct arena *a, const struct st_fold *f)
{
	struct buf b;

	buf_init(&b, a);
	st_fold_put(&b, f);
	kv_put(kv, KV_META, record_key(a, f->index), buf_view(&b));
}

static bool
lock_record(struct kv *kv, struct arena *a, uint32_t index, struct st_fold *f)
{
	if (!st_fold_read(kv, a, index, f))
		return false;
	write_record(kv, a, f);
	return !kv_failed(kv);
}

bool
st_is_folded(struct kv *kv, struct arena *a, const struct cl_index *def)
{
	struct st_fold f;

	return st_index_may_fold(def) && st_fold_read(kv, a, def->id, &f);
}

bool
st_fold_is_complete(const struct st_fold *f)
{
	return str_eq(str_skip(f->bound, CL_KEY_PREFIX), LAST_BOUND);
}

static bool
stays_in(const struct cl_shards *m, uint16_t group)
{
	for (const struct cl_shard *s = m->list; s < m->list + m->n; s++)
		if (m->n > SHARDS_MAX || s->group != group ||
		    s->goes_to != group || s->target != group)
			return false;
	return true;
}

bool
st_index_is_colocated(const struct cl_catalog *c, const struct cl_index *def)
{
	const struct cl_shards *rows = cl_shards_of(c, def->table);

	return stays_in(rows, rows->list->group) &&
	       stays_in(cl_shards_of(c, def->id), rows->list->group);
}

bool
st_fold_involves(
    struct kv *kv, struct arena *a, const struct cl_catalog *c, uint32_t id)
{
	const struct cl_index *def = cl_catalog_index(c, id);

	if (def)
		return st_is_folded(kv, a, def);
	for (size_t at = 0; (def = cl_index_each(c, id, &at));)
		if (st_is_folded(kv, a, def))
			return true;
	return false;
}

/* ---- writing ---- */

struct st_entry_rows *
st_entry_rows_open(struct kv *kv, struct arena *a, const struct cl_index *def)
{
	struct st_entry_rows *r = NEW(a, struct st_entry_rows);

	r->index = def->id;
	r->folded = st_fold_read(kv, a, def->id, &r->fold);
	buf_init(&r->room, a);
	return r;
}

void
st_entry_rows_note(
    struct st_entry_rows *r, struct str key, struct str row, bool removed)
{
	struct cl_row e;

	if (r->folded &&
	    st_fold_derive(&r->fold, &(struct cl_row){key, row}, &r->room, &e))
		st_index_writes_retire(
		    &r->implied, r->room.arena, e.key, e.value, removed);
}

void
st_fold_lock(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    const struct cl_index *def)
{
	struct st_fold f;

	if (st_index_may_fold(def) && !st_index_is_colocated(c, def))
		(void)lock_record(kv, a, def->id, &f);
}

struct flush {
	struct kv *kv;
	struct arena *arena;
	struct st_fold fold;
	struct kv_cur *rows; /* NULL until it is needed */
	struct buf room;
	bool of_changes, had_negatives;
	struct str lowest;  /* of `fold.first` and the exceptions written */
	bool removes_first; /* that exception */
	struct st_index_writes out;
};

/* A sorted list of writes, and the first and last of those of one key. */
struct run {
	const struct st_index_writes *all;
	uint32_t next;
	const struct st_index_write *first, *last; /* NULL: there are none */
};

static struct str
next_key(const struct run *r)
{
	return r->next < r->all->n ? r->all->list[r->next].key : STR_NONE;
}

static void
take_run(struct run *r, struct str key)
{
	r->first = r->last = NULL;
	while (r->next < r->all->n && cl_key_cmp(next_key(r), key) == 0) {
		r->last = &r->all->list[r->next++];
		if (!r->first)
			r->first = r->last;
	}
}

static struct str
value_after(const struct st_index_write *w)
{
	return w->removed ? STR_NONE : w->value;
}

/* No key of an entry row begins with another, so only the last one below the
 * entry can imply it. */
static bool
is_implied(struct flush *x, struct str key)
{
	struct cl_row row, entry;

	if (!x->rows)
		x->rows = kv_open(x->kv, KV_ROWS);
	return kv_seek_before(x->rows, key, &row.key, &row.value) &&
	       cl_key_is_under(row.key, key) &&
	       st_fold_derive(&x->fold, &row, &x->room, &entry) &&
	       cl_key_cmp(entry.key, key) == 0;
}

static void
put_exception(struct flush *x, struct str key, struct str value)
{
	st_index_writes_add(&x->out, x->arena, key, value);
	x->fold.negatives += str_eq(value, ST_ENTRY_NEGATIVE);
	if (cl_key_cmp(key, x->lowest) < 0)
		x->lowest = key;
}

/* Leaves an exception exactly if the index and the entry rows now differ. */
static void
reconcile(struct flush *x, struct str key, const struct st_index_write *entry,
    const struct run *rows, bool is_new)
{
	struct str old, wanted = STR_NONE;
	bool stored = cl_key_cmp(key, x->fold.first) >= 0 &&
		      kv_get(x->kv, KV_INDEX, key, &old);
	bool negative = stored && str_eq(old, ST_ENTRY_NEGATIVE), implied;

	if (entry)
		wanted = value_after(entry);
	else if (stored && !negative)
		wanted = old.len ? old : ST_ENTRY_LOST;
	else if (!stored && rows->first->removed &&
		 !mutate("entry_goes_with_entry_row"))
		wanted = rows->first->value;
	if (rows->last)
		implied = !rows->last->removed;
	else
		implied = (negative || !is_new) && is_implied(x, key);
	x->fold.negatives -= negative && x->fold.negatives;
	if (wanted.len && !implied) {
		put_exception(x, key, wanted);
	} else if (!wanted.len && implied && !mutate("no_negative_entries")) {
		CODE_PROBE("negative_entry_written", true);
		put_exception(x, key, ST_ENTRY_NEGATIVE);
	} else if (stored) {
		st_index_writes_add(&x->out, x->arena, key, STR_NONE);
		x->removes_first |= cl_key_cmp(key, x->fold.first) == 0;
	}
}

/* An exception that repeats an implied entry does no harm. So a load, whose
 * rows precede their entry rows, looks up nothing for them. */
static void
flush_key(struct flush *x, struct str key, const struct run *entries,
    const struct run *rows)
{
	const struct st_index_write *last = entries->last;
	bool is_new = x->of_changes && last && last == entries->first &&
		      value_after(last).len;

	for (const struct st_index_write *w = entries->first; w && w <= last;
	     w++)
		if (w->removed)
			st_history_put_entry(
			    x->kv, &x->room, key, w->value, w->removed);
	if (cl_key_cmp(key, x->fold.bound) >= 0) {
		if (last)
			st_index_writes_add(
			    &x->out, x->arena, key, value_after(last));
	} else if (is_new && !rows->last && !x->had_negatives) {
		put_exception(x, key, last->value);
	} else if (last || rows->first) {
		reconcile(x, key, last, rows, is_new);
	}
}

static void
flush_keys(struct flush *x, struct run entries, struct run rows)
{
	const struct st_index_writes *all = entries.all;
	uint32_t ahead = 0;

	while (!kv_failed(x->kv)) {
		struct str key = next_key(&entries), other = next_key(&rows);

		if (!key.len || (other.len && cl_key_cmp(other, key) < 0))
			key = other;
		if (!key.len)
			break;
		while (kv_look_ahead(x->kv, &ahead, entries.next, all->n))
			if (!value_after(&all->list[ahead]).len)
				kv_prefetch(
				    x->kv, KV_ROWS, all->list[ahead].key);
		take_run(&entries, key);
		take_run(&rows, key);
		flush_key(x, key, &entries, &rows);
	}
	if (x->rows)
		kv_close(x->rows);
}

static struct str
first_exception(const struct flush *x)
{
	struct kv_cur *c = kv_open(x->kv, KV_INDEX);
	struct str first = x->fold.bound, k, v;

	if (kv_seek(c, x->lowest, &k, &v) && cl_key_cmp(k, first) < 0)
		first = arena_str(x->arena, k);
	kv_close(c);
	return first;
}

void
st_fold_flush(struct kv *kv, struct arena *a, uint32_t index,
    struct st_index_writes *entries, struct st_entry_rows *rows,
    bool of_changes)
{
	struct st_index_writes none = {.n = 0}, *implied;
	struct flush x = {.kv = kv, .arena = a, .of_changes = of_changes};

	while (rows && rows->index != index)
		rows = rows->next;
	implied = rows ? &rows->implied : &none;
	if (!entries->n && !implied->n)
		return;
	if ((rows && !rows->folded) || !st_fold_read(kv, a, index, &x.fold)) {
		st_index_writes_flush(entries, kv);
		return;
	}
	buf_init(&x.room, a);
	x.had_negatives = x.fold.negatives > 0;
	x.lowest = x.fold.first;
	st_index_writes_sort(entries);
	st_index_writes_sort(implied);
	flush_keys(
	    &x, (struct run){.all = entries}, (struct run){.all = implied});
	entries->n = implied->n = 0;
	st_index_writes_flush(&x.out, kv);
	x.fold.first = x.removes_first ? first_exception(&x) : x.lowest;
	write_record(kv, a, &x.fold);
}

/* ---- moving the bound ---- */

static void
move_bound(struct kv *kv, struct arena *a, struct st_fold *f, struct str to)
{
	to = whole_key(a, f->index, str_skip(to, CL_KEY_PREFIX));
	if (f->bound.len > CL_KEY_PREFIX)
		kv_del(kv, KV_INDEX, f->bound);
	kv_put(kv, KV_INDEX, to, ST_ENTRY_NEGATIVE);
	if (str_eq(f->first, f->bound) || str_cmp(to, f->first) < 0)
		f->first = to;
	f->bound = to;
	write_record(kv, a, f);
}

void
st_fold_begin(struct kv *kv, struct arena *a, const struct cl_index *def)
{
	struct str start = whole_key(a, def->id, STR_NONE);
	struct st_fold f = {def->id, def->n_columns + 1, 0, start, start};

	if (!st_is_folded(kv, a, def))
		move_bound(kv, a, &f, start);
}

/* Leaves in `to` the highest bound up to which entry rows and entries agree.
 * Returns the bytes of the entries that it has compared. */
static size_t
find_agreement(
    struct kv *kv, const struct st_fold *f, size_t bytes, struct buf *to)
{
	struct str end = whole_key(to->arena, f->index, LAST_BOUND);
	struct kv_cur *rows = kv_open(kv, KV_ROWS);
	struct kv_cur *entries = kv_open(kv, KV_INDEX);
	struct cl_row row, entry, implied;
	bool has_row = kv_seek(rows, f->bound, &row.key, &row.value);
	bool has_entry = kv_seek(entries, cl_key_after(to->arena, f->bound),
	    &entry.key, &entry.value);
	size_t read = 0, compared = 0;
	struct buf room;

	buf_init(&room, to->arena);
	for (;; has_row = kv_next(rows, &row.key, &row.value)) {
		bool ends = !has_row || cl_key_cmp(row.key, end) >= 0;
		struct str at = ends ? end : row.key;

		if ((!ends && !row.value.len) ||
		    (has_entry && cl_key_cmp(entry.key, at) <= 0 &&
			!mutate("unimplied_entry_folded")))
			break;
		buf_set(to, at);
		if (ends || read >= bytes)
			break;
		read += row.key.len + row.value.len;
		if (!st_fold_derive(f, &row, &room, &implied))
			continue;
		if (!has_entry || !str_eq(entry.key, implied.key) ||
		    !str_eq(entry.value, implied.value))
			break;
		compared += entry.key.len + entry.value.len;
		has_entry = kv_next(entries, &entry.key, &entry.value);
	}
	kv_close(entries);
	kv_close(rows);
	return compared;
}

bool
st_fold_step(struct kv *kv, struct arena *a, uint32_t index, size_t bytes)
{
	struct st_fold f;
	struct buf to;
	size_t freed;

	if (!lock_record(kv, a, index, &f))
		return false;
	buf_init(&to, a);
	freed = find_agreement(kv, &f, bytes, &to);
	if (kv_failed(kv) || cl_key_cmp(buf_view(&to), f.bound) <= 0)
		return false;
	kv_del_range(kv, KV_INDEX, cl_key_after(a, f.bound), buf_view(&to));
	kv->dropped += freed;
	kv_freed(kv);
	move_bound(kv, a, &f, buf_view(&to));
	return true;
}

/* The stored entries that are left become exceptions that do no harm. */
bool
st_fold_take_entry_rows(struct kv *kv, struct arena *a, uint32_t index)
{
	struct str end = whole_key(a, index, LAST_BOUND), from, k, v;
	uint32_t removed = 0;
	struct st_fold f;
	struct kv_cur *c;
	bool more;

	if (!lock_record(kv, a, index, &f) || f.bound.len > CL_KEY_PREFIX)
		return false;
	from = cl_key_after(a, f.bound);
	c = kv_open(kv, KV_INDEX);
	for (more = kv_seek(c, from, &k, &v);
	     more && cl_key_cmp(k, end) < 0 && removed < REMOVED_MAX; removed++)
		more = kv_next(c, &k, &v);
	f.first = more && cl_key_cmp(k, end) < 0 ? arena_str(a, k) : end;
	kv_close(c);
	if (removed)
		kv_del_range(kv, KV_INDEX, from, f.first);
	move_bound(kv, a, &f, end);
	return !kv_failed(kv);
}

static void
restore_entry(struct kv *kv, struct st_fold *f, const struct cl_row *entry)
{
	struct str old;

	if (f->negatives && kv_get(kv, KV_INDEX, entry->key, &old) &&
	    str_eq(old, ST_ENTRY_NEGATIVE) &&
	    !mutate("negative_entry_unfolded")) {
		kv_del(kv, KV_INDEX, entry->key);
		f->negatives--;
	} else {
		kv_put(kv, KV_INDEX, entry->key, entry->value);
	}
}

void
st_unfold_step(struct kv *kv, struct arena *a, uint32_t index, size_t bytes)
{
	struct str to = whole_key(a, index, STR_NONE);
	struct cl_row row, entry;
	struct kv_cur *rows;
	struct st_fold f;
	struct buf room;
	size_t read = 0;

	if (!lock_record(kv, a, index, &f))
		return;
	buf_init(&room, a);
	rows = kv_open(kv, KV_ROWS);
	for (bool more = kv_seek_before(rows, f.bound, &row.key, &row.value);
	     more && cl_key_is_under(row.key, f.bound);
	     more = kv_prev(rows, &row.key, &row.value)) {
		if (st_fold_derive(&f, &row, &room, &entry))
			restore_entry(kv, &f, &entry);
		read += row.key.len + row.value.len;
		if (read >= bytes && row.value.len) {
			to = arena_str(a, row.key);
			break;
		}
	}
	kv_close(rows);
	move_bound(kv, a, &f, to);
	if (to.len > CL_KEY_PREFIX)
		return;
	kv_del(kv, KV_INDEX, to);
	kv_del(kv, KV_META, record_key(a, index));
}

void
st_fold_abandon(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    const struct cl_index *def, uint16_t group)
{
	if (!st_is_folded(kv, a, def) || !st_index_is_colocated(c, def) ||
	    cl_shards_of(c, def->table)->list->group != group)
		return;
	CODE_PROBE("fold_abandoned", true);
	kv_del(kv, KV_META, record_key(a, def->id));
}
