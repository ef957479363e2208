/* The operations by key on a file with packs. Keys and values are in their
 * stored forms here. */
#include "base/mutate.h"
#include "storage/engine/packs_int.h"

#define ID_BYTES 4u

static bool
is_packable(enum kv_file f, struct str key)
{
	return f < PACKED_FILES && cl_key_is_interleaved(key);
}

static bool
pack_covers(const struct st_pack *p, struct str key)
{
	return str_cmp(st_pack_key(p, 0), key) <= 0 &&
	       str_cmp(key, st_pack_key(p, p->n - 1)) <= 0;
}

/* The first key of the record that was found; empty if there is none. */
static struct str
first_key(const struct finder *at)
{
	if (!at->found)
		return STR_NONE;
	return at->is_pack ? st_pack_key(&at->pack, 0) : at->key;
}

static bool
is_damaged(const struct finder *at)
{
	return at->found && !at->is_pack && st_is_pack(at->key, at->value);
}

/* Moves to the engine's first record from `key` on, and returns whether that is
 * a pack which covers the key. */
static bool
find(struct st_packer *x, struct packed_file *pf, struct finder *at,
    struct str key)
{
	if (at->is_pack && at->version == pf->version &&
	    pack_covers(&at->pack, key))
		return true;
	if (!at->cursor)
		at->cursor = x->engine->open(x->kv, pf->file);
	at->found = x->engine->seek(at->cursor, key, &at->key, &at->value);
	at->is_pack =
	    at->found && st_pack_decode(at->key, at->value, &at->pack);
	at->version = pf->version;
	if (at->is_pack && pack_covers(&at->pack, key))
		return true;
	if (!is_damaged(at))
		st_note_clear(x, pf->file, key,
		    at->found ? first_key(at) : STR("\xff"), !at->is_pack);
	return false;
}

/* ---- reading ---- */

static bool
get_drafted(struct st_packer *x, struct packed_file *pf, struct str key,
    struct str *val)
{
	const struct draft_record *r = st_draft_find(&pf->draft, key);

	if (!r || kv_failed(x->kv))
		return false;
	buf_set(st_attempt_buf(x, &pf->found),
	    st_draft_record(&pf->draft, r).value);
	*val = buf_view(&pf->found);
	return true;
}

/* A damaged pack may have had any row before its key, so these read as corrupt.
 */
static bool
get_stored(struct st_packer *x, struct packed_file *pf, struct str key,
    struct str *val)
{
	struct finder *at = &pf->reader;

	if (find(x, pf, at, key)) {
		uint32_t i = st_pack_find(&at->pack, key);

		*val = st_pack_value(&at->pack, i);
		return str_eq(st_pack_key(&at->pack, i), key);
	}
	*val = at->value;
	if (!at->found || at->is_pack)
		return false;
	if (str_eq(at->key, key))
		return true;
	*val = STR_NONE;
	return pf->file == KV_ROWS && is_damaged(at) &&
	       memcmp(at->key.p, key.p, ID_BYTES) == 0;
}

static bool
op_get(struct kv *kv, enum kv_file f, struct str key, struct str *val)
{
	struct st_packer *x = kv->packer;
	struct str found;

	if (!is_packable(f, key) || kv->failed)
		return x->engine->get(kv, f, key, val);
	if (st_draft_covers(&x->files[f].draft, key))
		return get_drafted(x, &x->files[f], key, val);
	if (!st_key_may_be_packed(x, f, key))
		return x->engine->get(kv, f, key, val);
	/* Only the engine's own lookup keeps the page for the write. */
	if (!(kv->precedes_write && x->engine->get(kv, f, key, &found) &&
		!st_is_pack(key, found)) &&
	    !get_stored(x, &x->files[f], key, &found))
		return false;
	*val = found;
	return true;
}

/* ---- writing ---- */

static bool
starts_run(struct packed_file *pf, struct str key, const struct str *value)
{
	if (!pf->in_run || !value || key.len + value->len > PACK_RECORD_BYTES)
		return false;
	if (!pf->pause)
		return true;
	pf->pause--;
	return false;
}

/* Returns false if the key is to be written as a loose record. */
static bool
open_draft(struct st_packer *x, struct packed_file *pf, struct str key,
    const struct str *value)
{
	struct finder *at = &pf->writer;
	bool run = starts_run(pf, key, value);

	if (!run && !st_key_may_be_packed(x, pf->file, key))
		return false;
	st_draft_flush(x, pf);
	if (find(x, pf, at, key) && !mutate("loose_within_pack")) {
		st_draft_begin_edit(x, pf, &at->pack);
		return true;
	}
	if (!run || is_damaged(at))
		return false;
	st_draft_begin_run(x, pf, key,
	    mutate("run_passes_stored_key") ? STR_NONE : first_key(at));
	if (st_draft_covers(&pf->draft, key))
		return true;
	/* The key is stored. The empty run makes the next attempts rarer. */
	st_draft_flush(x, pf);
	return false;
}

static bool
write_drafted(struct st_packer *x, struct packed_file *pf, struct str key,
    const struct str *value)
{
	if (x->kv->only_new && st_draft_find(&pf->draft, key)) {
		x->kv->only_new = false;
		return true;
	}
	if (st_draft_write(x, pf, key, value))
		return true;
	st_draft_flush(x, pf);
	return false;
}

/* Stores the key, or removes it if `value` is NULL. Returns false if the caller
 * has to do that to a loose record. */
static bool
write_packed(struct st_packer *x, enum kv_file f, struct str key,
    const struct str *value)
{
	struct packed_file *pf = &x->files[f];

	if (st_draft_covers(&pf->draft, key) &&
	    write_drafted(x, pf, key, value))
		return true;
	if (open_draft(x, pf, key, value)) {
		bool written = write_drafted(x, pf, key, value);

		ASSERT(written);
		return true;
	}
	st_span_add(x, f, false, key, key);
	return false;
}

static void
op_put(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	struct st_packer *x = kv->packer;
	struct kv_cur *outer = kv->at_key;

	if (f < PACKED_FILES && outer)
		kv->at_key = st_packed_cursor_at(outer, key);
	if (!is_packable(f, key) || kv->failed) {
		x->engine->put(kv, f, key, val);
	} else if (kv->at_key) {
		st_span_add(x, f, false, key, key);
		x->engine->put(kv, f, key, val);
	} else if (!write_packed(x, f, key, &val)) {
		x->engine->put(kv, f, key, val);
	}
	kv->at_key = outer;
}

static void
op_del(struct kv *kv, enum kv_file f, struct str key)
{
	struct st_packer *x = kv->packer;

	if (!is_packable(f, key) || kv->failed ||
	    !write_packed(x, f, key, NULL))
		x->engine->del(kv, f, key);
}

static bool
edit_pack_of(struct st_packer *x, struct packed_file *pf, struct str key)
{
	if (!st_key_may_be_packed(x, pf->file, key) ||
	    !find(x, pf, &pf->writer, key))
		return false;
	st_draft_begin_edit(x, pf, &pf->writer.pack);
	return true;
}

/* Afterwards no pack has keys on both sides of the bound. */
static void
cut_at(struct st_packer *x, struct packed_file *pf, struct str bound)
{
	uint32_t i;

	if (!edit_pack_of(x, pf, bound))
		return;
	i = st_pack_find(&pf->writer.pack, bound);
	if (i > 0 && !mutate("range_takes_whole_pack"))
		st_draft_loosen(&pf->draft, i, i);
	st_draft_flush(x, pf);
}

void
st_unpack(struct st_packer *x, enum kv_file f, struct str key)
{
	struct packed_file *pf = &x->files[f];

	if (edit_pack_of(x, pf, key))
		st_draft_loosen(&pf->draft, 0, pf->draft.n - 1);
}

static void
op_del_range(struct kv *kv, enum kv_file f, struct str from, struct str to)
{
	struct st_packer *x = kv->packer;
	struct packed_file *pf = f < PACKED_FILES ? &x->files[f] : NULL;

	if (pf) {
		st_draft_flush(x, pf);
		cut_at(x, pf, from);
		cut_at(x, pf, to);
		st_span_add(x, f, false, from, to);
		pf->version++;
	}
	x->engine->del_range(kv, f, from, to);
	if (!pf || from.len < ID_BYTES ||
	    !st_id_may_have_packs(x->packs, f, from))
		return;
	st_note_edit(x, f, from);
	st_retire_marker(x, pf, from, to);
}

/* ---- the rest ---- */

static void
op_close(struct kv_cur *c)
{
	c->ops->close(c);
}

/* The keys of a draft need no page. The search for one of a run would also walk
 * over all the packs that the job has yet to commit. */
static void
op_prefetch(struct kv *kv, enum kv_file f, struct str key)
{
	struct st_packer *x = kv->packer;

	if (f >= PACKED_FILES || !st_draft_covers(&x->files[f].draft, key))
		x->engine->prefetch(kv, f, key);
}

static uint64_t
op_bytes_read(struct kv *kv)
{
	return kv->packer->engine->bytes_read(kv);
}

/* A cursor carries the operations that move it. */
const struct kv_ops st_packed_ops = {
    .get = op_get,
    .put = op_put,
    .del = op_del,
    .del_range = op_del_range,
    .open = st_packed_open,
    .close = op_close,
    .prefetch = op_prefetch,
    .bytes_read = op_bytes_read,
};
