/* Cursors on a file with packs. Within a pack the engine's cursor rests on it,
 * which keeps its bytes valid. Once the job has written any pack of the file,
 * those bytes may be outdated, and the cursor seeks its key again. */
#include "base/mutate.h"
#include "storage/engine/packs_int.h"

static struct packed_cursor *
packed_of(struct kv_cur *c)
{
	return CONTAINER(c, struct packed_cursor, base);
}

static inline bool
show(struct packed_cursor *c, uint32_t at, struct str *k, struct str *v)
{
	c->at = at;
	c->key = *k = st_pack_key(&c->pack, at);
	*v = st_pack_value(&c->pack, at);
	return true;
}

/* The engine's cursor has moved. Returns whether it is at a pack. A damaged one
 * shows as one corrupt record, but a reader must not miss its other rows. */
static inline bool
arrive(struct packed_cursor *c, bool found, const struct str *k,
    const struct str *v)
{
	struct kv *kv = c->packer->kv;

	c->version = c->file->version;
	c->key = found ? *k : STR_NONE;
	c->in_pack = false;
	if (!found || !st_is_pack(*k, *v))
		return false;
	c->in_pack = st_pack_decode(*k, *v, &c->pack);
	kv->corrupt |= !c->in_pack && c->file->file == KV_ROWS && !kv->inspects;
	return c->in_pack;
}

static bool
is_outdated(const struct packed_cursor *c)
{
	return c->key.len && c->version != c->file->version &&
	       !mutate("cursor_keeps_old_pack");
}

/* Whether the cursor's pack still shows the records from `key` on. So a job
 * that seeks the rows which it changes, in their order, keeps its draft. */
static bool
has_rest_from(const struct packed_cursor *c, struct str key)
{
	const struct draft *d = &c->file->draft;

	if (!c->in_pack || is_outdated(c) || c->packer->kv->failed ||
	    str_cmp(key, st_pack_key(&c->pack, c->pack.n - 1)) > 0 ||
	    str_cmp(key, st_pack_key(&c->pack, 0)) < 0)
		return false;
	return d->kind != DRAFT_EDIT || !st_draft_covers(d, key) ||
	       mutate("seek_passes_draft") ||
	       str_cmp(st_draft_record(d, &d->records[d->highest]).key, key) <
		   0;
}

static bool
op_seek(struct kv_cur *base, struct str key, struct str *k, struct str *v)
{
	struct packed_cursor *c = packed_of(base);
	bool found;

	/* The key may be a view into the record that the cursor leaves. */
	if (key.p != (const char *)c->saved.p)
		buf_set(&c->saved, key);
	key = str_of(c->saved.p, key.len);
	if (has_rest_from(c, key))
		return show(c, st_pack_find(&c->pack, key), k, v);
	st_draft_flush(c->packer, c->file);
	found = c->inner->ops->seek(c->inner, key, k, v);
	if (arrive(c, found, k, v))
		return show(c, st_pack_find(&c->pack, key), k, v);
	return found;
}

static bool
op_seek_before(
    struct kv_cur *base, struct str key, struct str *k, struct str *v)
{
	struct packed_cursor *c = packed_of(base);
	struct st_packer *x = c->packer;
	bool found;

	st_draft_flush(x, c->file);
	if (st_key_may_be_packed(x, c->file->file, key) &&
	    !mutate("pack_passed_backwards")) {
		found = op_seek(base, key, k, v);
		if (c->in_pack && c->at > 0)
			return show(c, c->at - 1, k, v);
		key = str_of(c->saved.p, key.len);
		if (!found || c->in_pack || !st_is_pack(*k, *v))
			st_note_clear(x, c->file->file, key,
			    found ? *k : STR("\xff"), false);
	}
	found = c->inner->ops->seek_before(c->inner, key, k, v);
	if (arrive(c, found, k, v))
		return show(c, c->pack.n - 1, k, v);
	return found;
}

static struct str
saved_key(struct packed_cursor *c)
{
	if (c->key.p != (const char *)c->saved.p)
		buf_set(&c->saved, c->key);
	return buf_view(&c->saved);
}

/* A job that changes the rows which its cursor passes can keep its draft. */
static inline bool
may_step(const struct packed_cursor *c, bool forward)
{
	const struct draft *d = &c->file->draft;

	if (!c->in_pack || (forward ? c->at + 1 == c->pack.n : !c->at) ||
	    is_outdated(c) || c->packer->kv->failed)
		return false;
	if (d->kind != DRAFT_EDIT || !st_draft_covers(d, c->key))
		return true;
	return forward &&
	       str_cmp(st_draft_record(d, &d->records[d->highest]).key,
		   c->key) <= 0;
}

static bool
op_next(struct kv_cur *base, struct str *k, struct str *v)
{
	struct packed_cursor *c = packed_of(base);
	bool found;

	if (may_step(c, true))
		return show(c, c->at + 1, k, v);
	if (c->file->draft.kind != DRAFT_NONE)
		st_draft_flush(c->packer, c->file);
	if (is_outdated(c)) {
		if (!op_seek(base, saved_key(c), k, v))
			return false;
		if (!str_eq(*k, buf_view(&c->saved)))
			return true;
	}
	if (may_step(c, true))
		return show(c, c->at + 1, k, v);
	found = c->inner->ops->next(c->inner, k, v);
	return arrive(c, found, k, v) ? show(c, 0, k, v) : found;
}

static bool
op_prev(struct kv_cur *base, struct str *k, struct str *v)
{
	struct packed_cursor *c = packed_of(base);
	bool found;

	if (!may_step(c, false))
		st_draft_flush(c->packer, c->file);
	if (is_outdated(c))
		return op_seek_before(base, saved_key(c), k, v);
	if (may_step(c, false))
		return show(c, c->at - 1, k, v);
	found = c->inner->ops->prev(c->inner, k, v);
	return arrive(c, found, k, v) ? show(c, c->pack.n - 1, k, v) : found;
}

static void
op_close(struct kv_cur *base)
{
	struct packed_cursor *c = packed_of(base);

	c->inner->ops->close(c->inner);
	c->next_idle = c->packer->idle;
	c->packer->idle = c;
}

struct kv_cur *
st_packed_open(struct kv *kv, enum kv_file f)
{
	static const struct kv_ops ops = {.seek = op_seek,
	    .seek_before = op_seek_before,
	    .next = op_next,
	    .prev = op_prev,
	    .close = op_close};
	struct st_packer *x = kv->packer;
	struct packed_cursor *c = x->idle;

	if (f >= PACKED_FILES)
		return x->engine->open(kv, f);
	if (c) {
		x->idle = c->next_idle;
	} else {
		c = NEW(kv_scratch(kv), struct packed_cursor);
		c->base.ops = &ops;
		c->packer = x;
		buf_init(&c->saved, kv_scratch(kv));
	}
	c->file = &x->files[f];
	c->inner = x->engine->open(kv, f);
	c->key = STR_NONE;
	c->in_pack = false;
	return &c->base;
}

/* The put invalidates the engine's view of the key. */
struct kv_cur *
st_packed_cursor_at(struct kv_cur *base, struct str key)
{
	struct packed_cursor *c = packed_of(base);

	if (c->in_pack || c->version != c->file->version)
		return NULL;
	buf_set(&c->saved, key);
	c->key = buf_view(&c->saved);
	return c->inner;
}
