/* Reading a folded index: its entry rows, merged with what KV_INDEX has. */
#include "storage/rows/folded.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "storage/engine/gap_walk.h"
#include "storage/engine/kv.h"
#include "storage/rows/index.h"

/* A filler follows so many deleted values. */
#define SKIPS_MAX 16u
/* Below the primary key of any row. */
#define LOST_OWNER STR("\1")
#define ABOVE_ALL  STR("\xff\xff")

static inline struct str
owner_of(const struct st_fold *f, struct str row)
{
	struct cl_row_cur it = cl_row_columns(row);
	struct cl_row_col col;

	while (cl_row_step(&it, &col))
		if (col.id == f->owner_column && col.tag == CL_TAG_BYTEA)
			return col.v;
	return STR_NONE;
}

/* It runs for each entry of a scan, so the common forms need no calls. */
static inline bool
derive(const struct st_fold *f, const struct cl_row *row, struct buf *room,
    struct cl_row *entry)
{
	const struct str key = row->key, value = row->value;
	struct cl_row_head h;
	bool sound = (value.len >= CL_ROW_HEADER &&
			 value.p[0] == CL_ROW_FORMAT && !value.p[1]) ||
		     cl_row_head(value, &h);
	struct str owner = sound ? owner_of(f, value) : LOST_OWNER;
	size_t len = key.len + owner.len, columns = key.len - CL_KEY_PREFIX;

	if (!owner.len)
		return false;
	room->len = 0;
	if (room->cap < len + 2)
		(void)buf_reserve(room, len + 2);
	memcpy(room->p, key.p, key.len);
	memcpy(room->p + key.len, owner.p, owner.len);
	room->len = len;
	if (columns < 0x80) {
		room->p[len] = ST_INDEX_FORMAT;
		room->p[len + 1] = (uint8_t)columns;
		room->len += 2;
	} else {
		st_index_value_put(room, columns);
	}
	entry->key = str_of(room->p, len);
	entry->value =
	    sound ? str_of(room->p + len, room->len - len) : ST_ENTRY_LOST;
	return true;
}

bool
st_fold_derive(const struct st_fold *f, const struct cl_row *row,
    struct buf *room, struct cl_row *entry)
{
	return derive(f, row, room, entry);
}

bool
st_fold_implies(struct kv *kv, struct arena *a, const struct cl_index *def,
    struct str key, struct str value)
{
	struct cl_row row, entry;
	struct st_fold f;
	struct buf room;
	size_t columns;

	if (!st_index_may_fold(def) || !st_fold_read(kv, a, def->id, &f) ||
	    cl_key_cmp(key, f.bound) >= 0 ||
	    !st_index_value_get(key, value, &columns))
		return false;
	buf_init(&room, a);
	row.key = str_of(key.p, CL_KEY_PREFIX + columns);
	return kv_get(kv, KV_ROWS, row.key, &row.value) &&
	       st_fold_derive(&f, &row, &room, &entry) &&
	       str_eq(entry.key, key);
}

/* ---- the cursor ---- */

struct side {
	struct kv_cur *cursor; /* NULL until it is needed */
	struct cl_row at;
	bool live;
	bool deleted; /* `at` stands for an interleaved tombstone */
	bool taken;   /* the next step passes `at` */
};

struct cursor {
	struct kv_cur base;
	struct st_fold fold;
	struct side implied, stored;
	bool forward;
	/* `stored` is to begin at fold.first, once `implied` has got there. */
	bool postponed;
	bool has_exceptions;
	struct st_gap_walk gaps; /* of `implied` */
	struct buf room;         /* likewise */
	struct buf key; /* of a filler; base.key is the one that was sought */
};

static struct cursor *
cursor_of(struct kv_cur *c)
{
	return CONTAINER(c, struct cursor, base);
}

/* In a completely folded index the first byte decides. */
static inline bool
is_below_bound(struct str key, struct str bound)
{
	return key.len > CL_KEY_PREFIX && bound.len > CL_KEY_PREFIX &&
	       cl_key_is_under(key, bound) &&
	       ((uint8_t)key.p[CL_KEY_PREFIX] <
		       (uint8_t)bound.p[CL_KEY_PREFIX] ||
		   cl_key_cmp(key, bound) < 0);
}

/* A tombstone counts as a negative entry under its own key. */
static inline void
implied_arrives(struct cursor *c, bool found)
{
	struct side *s = &c->implied;

	s->live = found && is_below_bound(s->at.key, c->fold.bound);
	s->deleted = false;
	if (s->live && !derive(&c->fold, &s->at, &c->room, &s->at)) {
		s->at.value = ST_ENTRY_NEGATIVE;
		s->deleted = cl_key_is_interleaved(s->at.key);
	}
}

static void
stored_arrives(struct cursor *c, bool found)
{
	c->stored.live =
	    found && cl_key_is_under(c->stored.at.key, c->fold.bound);
}

static inline bool
step_side(const struct cursor *c, struct side *s)
{
	return (c->forward ? kv_next : kv_prev)(
	    s->cursor, &s->at.key, &s->at.value);
}

static bool
seek_side(struct cursor *c, struct side *s, bool forward, struct str key)
{
	if (!s->cursor)
		s->cursor =
		    kv_open(c->base.kv, s == &c->stored ? KV_INDEX : KV_ROWS);
	return (forward ? kv_seek : kv_seek_before)(
	    s->cursor, key, &s->at.key, &s->at.value);
}

/* The last entry row below the key may imply an entry on either side of it. */
static void
seek_implied(struct cursor *c, struct str key)
{
	struct side *s = &c->implied;

	s->live = false;
	if (str_cmp(key, c->fold.bound) >= 0) {
		if (c->forward)
			return;
		key = c->fold.bound;
	}
	if (key.len > CL_KEY_PREFIX &&
	    !(c->forward && mutate("entry_row_below_seek_missed")))
		implied_arrives(c, seek_side(c, s, false, key));
	if (s->live && (cl_key_cmp(s->at.key, key) < 0) == c->forward)
		implied_arrives(c, step_side(c, s));
	else if (!s->live && c->forward)
		implied_arrives(c, seek_side(c, s, true, key));
}

/* KV_INDEX is never read below fold.first, where it may have any number of
 * deleted keys. */
static void
seek_stored(struct cursor *c, struct str key)
{
	bool beyond = str_cmp(key, c->fold.first) > 0;

	c->postponed = c->forward && !beyond;
	stored_arrives(c, beyond && seek_side(c, &c->stored, c->forward, key));
}

/* A tombstone hides no stored entry, since its key has no owner. */
static bool
pass_tombstone(struct cursor *c)
{
	struct side *s = &c->implied;
	enum st_gap_step step;

	c->gaps.stored = s->cursor;
	step = st_gap_walk_pass(&c->gaps, s->cursor, &s->at.key, &s->at.value);
	return step == ST_GAP_MOVED ||
	       (step != ST_GAP_ENDED && step_side(c, s));
}

static inline void
advance(struct cursor *c)
{
	struct side *s = &c->stored;

	if (c->implied.taken)
		implied_arrives(c, c->implied.deleted
				       ? pass_tombstone(c)
				       : step_side(c, &c->implied));
	if (s->taken)
		stored_arrives(c,
		    (c->forward || cl_key_cmp(s->at.key, c->fold.first) > 0) &&
			step_side(c, s));
}

/* Returns the next record of either side, or NULL. A stored one hides an
 * implied one. */
static inline const struct cl_row *
choose(struct cursor *c)
{
	struct side *implied = &c->implied, *stored = &c->stored;

	if (c->postponed && (!implied->live || (c->has_exceptions &&
						   cl_key_cmp(implied->at.key,
						       c->fold.first) >= 0))) {
		c->postponed = false;
		stored_arrives(c, seek_side(c, stored, true, c->fold.first));
	}
	implied->taken = implied->live;
	stored->taken = stored->live;
	if (implied->live && stored->live) {
		int order = cl_key_cmp(implied->at.key, stored->at.key);

		implied->taken = c->forward ? order <= 0 : order >= 0;
		stored->taken = !order || !implied->taken;
	}
	if (stored->taken)
		return &stored->at;
	return implied->taken ? &implied->at : NULL;
}

static bool
arrive(struct cursor *c, struct str *k, struct str *v)
{
	const struct cl_row *at;

	for (unsigned skips = 0;; skips++) {
		at = choose(c);
		if (!at || c->base.kv->failed)
			return false;
		*k = at->key;
		*v = at->value;
		if (v->len != 1 || !str_eq(*v, ST_ENTRY_NEGATIVE))
			return true;
		if (skips >= SKIPS_MAX && k->len > CL_KEY_PREFIX + 1)
			break;
		advance(c);
	}
	CODE_PROBE("filler_returned", true);
	c->key.len = 0;
	buf_str(&c->key, at->key);
	buf_u8(&c->key, 0);
	*k = buf_view(&c->key);
	*v = ST_ENTRY_FILLER;
	return true;
}

/* The key may lie outside the index, or in a buffer of this cursor. */
static void
seek(struct cursor *c, bool forward, struct str key)
{
	struct buf *b = &c->base.key;

	b->len = 0;
	buf_put(b, c->fold.bound.p, CL_KEY_PREFIX);
	if (cl_key_is_under(key, c->fold.bound))
		buf_str(b, str_skip(key, CL_KEY_PREFIX));
	else if (str_cmp(key, c->fold.bound) > 0)
		buf_str(b, ABOVE_ALL);
	st_gap_walk_end(&c->gaps);
	c->gaps.reverse = !forward;
	c->forward = forward;
	seek_implied(c, buf_view(b));
	seek_stored(c, buf_view(b));
}

static bool
op_seek(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	seek(cursor_of(c), true, key);
	return arrive(cursor_of(c), k, v);
}

static bool
op_seek_before(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	seek(cursor_of(c), false, key);
	return arrive(cursor_of(c), k, v);
}

/* Mostly the entry rows are the only side. */
static bool
step(struct cursor *c, struct str *k, struct str *v)
{
	const struct side *s = &c->implied;

	advance(c);
	if (c->has_exceptions || c->stored.taken || c->stored.live ||
	    !s->live || s->at.value.len == 1)
		return arrive(c, k, v);
	*k = s->at.key;
	*v = s->at.value;
	return true;
}

static bool
op_next(struct kv_cur *c, struct str *k, struct str *v)
{
	ASSERT(cursor_of(c)->forward);
	return step(cursor_of(c), k, v);
}

static bool
op_prev(struct kv_cur *c, struct str *k, struct str *v)
{
	ASSERT(!cursor_of(c)->forward);
	return step(cursor_of(c), k, v);
}

static void
op_close(struct kv_cur *base)
{
	struct cursor *c = cursor_of(base);

	st_gap_walk_end(&c->gaps);
	if (c->stored.cursor)
		kv_close(c->stored.cursor);
	if (c->implied.cursor)
		kv_close(c->implied.cursor);
}

struct kv_cur *
st_fold_cursor(struct kv *kv, uint32_t index)
{
	static const struct kv_ops ops = {.seek = op_seek,
	    .seek_before = op_seek_before,
	    .next = op_next,
	    .prev = op_prev,
	    .close = op_close};
	struct arena *a;
	struct st_fold f;
	struct cursor *c;

	ASSERT(!kv->is_view);
	a = kv_scratch(kv);
	if (!st_fold_read(kv, a, index, &f))
		return NULL;
	c = NEW(a, struct cursor);
	/* It belongs to no file, so kv.c passes its records on as they are. */
	c->base = (struct kv_cur){.ops = &ops, .kv = kv, .file = KV_FILES};
	c->fold = f;
	c->gaps.newest = c->gaps.now = UINT64_MAX;
	c->has_exceptions = !str_eq(f.first, f.bound);
	CODE_PROBE("fold_exceptions_read", c->has_exceptions);
	buf_init(&c->base.key, a);
	buf_init(&c->room, a);
	buf_init(&c->key, a);
	return &c->base;
}

struct kv_cur *
st_index_cursor(struct kv *kv, const struct cl_index *def)
{
	struct kv_cur *c = !kv->is_view && st_index_may_fold(def)
			       ? st_fold_cursor(kv, def->id)
			       : NULL;

	return c ? c : kv_open(kv, KV_INDEX);
}
