/* A *draft* collects a job's writes to one key range, and gives them to the
 * engine when the job turns elsewhere.
 *
 * A draft that edits a pack replaces it by records within its range. So it
 * needs no validation of its own: a concurrent writer of that range has to
 * replace the same engine record. */
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/engine/packs_int.h"

#define BACKOFF_MAX 64u
/* A run that changes this share of a pack leaves it whole. */
#define DENSE_FRACTION 8u

struct st_pack_record
st_draft_record(const struct draft *d, const struct draft_record *r)
{
	const uint8_t *key = d->bytes.p + r->at;

	return (struct st_pack_record){
	    str_of(key, r->key_len), str_of(key + r->key_len, r->value_len)};
}

static struct str
key_at(const struct draft *d, uint32_t i)
{
	return st_draft_record(d, &d->records[i]).key;
}

bool
st_draft_covers(const struct draft *d, struct str key)
{
	return d->kind != DRAFT_NONE &&
	       str_cmp(key, buf_view(&d->to)) < (d->kind == DRAFT_EDIT) &&
	       str_cmp(buf_view(&d->from), key) <= 0;
}

/* Returns the position of the first record from `key` on. */
static uint32_t
position_of(const struct draft *d, struct str key)
{
	uint32_t low = 0, high = d->n;

	if (!high || str_cmp(key_at(d, high - 1), key) < 0)
		return high;
	while (low < high) {
		uint32_t middle = (low + high) / 2;

		if (str_cmp(key_at(d, middle), key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

const struct draft_record *
st_draft_find(const struct draft *d, struct str key)
{
	uint32_t i = position_of(d, key);

	return i < d->n && !d->records[i].removed && str_eq(key_at(d, i), key)
		   ? &d->records[i]
		   : NULL;
}

static struct draft *
begin(
    struct st_packer *x, struct packed_file *pf, struct str from, struct str to)
{
	struct draft *d = &pf->draft;

	ASSERT(d->kind == DRAFT_NONE);
	buf_set(st_attempt_buf(x, &d->from), from);
	buf_set(st_attempt_buf(x, &d->to), to);
	st_attempt_buf(x, &d->bytes)->len = 0;
	d->n = d->changes = d->highest = 0;
	d->has_packed = d->must_split = false;
	return d;
}

void
st_draft_begin_run(struct st_packer *x, struct packed_file *pf, struct str key,
    struct str limit)
{
	char end[CL_KEY_PREFIX];

	/* No stored key of the id has this slot field. */
	memcpy(end, key.p, sizeof end);
	end[sizeof end - 1] = 1;
	if (!limit.len || str_cmp(limit, str_of(end, sizeof end)) > 0)
		limit = str_of(end, sizeof end);
	begin(x, pf, key, limit)->kind = DRAFT_RUN;
}

void
st_draft_begin_edit(
    struct st_packer *x, struct packed_file *pf, const struct st_pack *pack)
{
	struct draft *d =
	    begin(x, pf, st_pack_key(pack, 0), st_pack_key(pack, pack->n - 1));

	d->kind = DRAFT_EDIT;
	buf_put(&d->bytes, pack->bytes, pack->starts[(size_t)2 * pack->n]);
	for (; d->n < pack->n; d->n++)
		d->records[d->n] =
		    (struct draft_record){.at = pack->starts[(size_t)2 * d->n],
			.key_len = st_pack_key(pack, d->n).len,
			.value_len = st_pack_value(pack, d->n).len};
}

/* ---- giving records to the engine ---- */

/* Neighbours that are about to be stored. */
struct stretch {
	struct st_pack_record records[ST_PACK_RECORDS];
	uint32_t n;
	size_t bytes;
};

static void
store_stretch(struct st_packer *x, struct packed_file *pf, struct stretch *s)
{
	const struct st_pack_record *r = s->records;
	bool packs = s->n >= PACK_RECORDS_MIN;

	if (s->n && pf->draft.kind == DRAFT_RUN)
		st_span_add(x, pf->file, packs, r->key, r[s->n - 1].key);
	if (packs && pf->draft.kind == DRAFT_RUN) {
		st_announce_pack(x, pf, r->key);
		x->records_packed += s->n;
		pf->draft.has_packed = true;
		pf->version++;
		CODE_PROBE("run_packed", true);
	}
	if (packs) {
		st_pack_encode(st_attempt_buf(x, &x->encoded), r, s->n);
		x->engine->put(
		    x->kv, pf->file, r[s->n - 1].key, buf_view(&x->encoded));
	}
	for (uint32_t i = 0; !packs && i < s->n; i++)
		x->engine->put(x->kv, pf->file, r[i].key, r[i].value);
	s->n = 0;
	s->bytes = 0;
}

/* A record that has changed is likely to change again, and then costs least if
 * it is loose. A removal splits nothing. */
static void
store_records(struct st_packer *x, struct packed_file *pf, bool splits)
{
	const struct draft *d = &pf->draft;
	struct stretch s;

	s.n = 0;
	s.bytes = 0;
	for (uint32_t i = 0; i < d->n; i++) {
		struct st_pack_record r = st_draft_record(d, &d->records[i]);
		size_t bytes = r.key.len + r.value.len;
		bool loose = bytes > PACK_RECORD_BYTES ||
			     (splits && d->records[i].changed);

		if (d->records[i].removed)
			continue;
		if (loose || s.n == ST_PACK_RECORDS ||
		    s.bytes + bytes > ST_PACK_BYTES)
			store_stretch(x, pf, &s);
		s.records[s.n++] = r;
		s.bytes += bytes;
		if (loose)
			store_stretch(x, pf, &s);
	}
	store_stretch(x, pf, &s);
}

/* The last record has the key of the old pack, and so replaces it. */
static void
store_edit(struct st_packer *x, struct packed_file *pf)
{
	const struct draft *d = &pf->draft;
	bool dense = pf->keeps_packs || d->changes * DENSE_FRACTION >= d->n;
	bool splits = d->must_split || !pf->in_run || !dense;

	st_note_edit(x, pf->file, key_at(d, d->highest));
	x->packs_changed++;
	pf->version++;
	if (d->records[d->n - 1].removed && !mutate("emptied_pack_kept"))
		x->engine->del(x->kv, pf->file, buf_view(&d->to));
	store_records(x, pf, splits);
	CODE_PROBE("pack_split", splits);
	CODE_PROBE("pack_rewritten", !splits);
}

/* Two fields of the kv describe the put that has caused this. */
static void
store(struct st_packer *x, struct packed_file *pf)
{
	struct kv *kv = x->kv;
	struct kv_cur *at_key = kv->at_key;
	bool only_new = kv->only_new;

	kv->at_key = NULL;
	kv->only_new = false;
	if (pf->draft.kind == DRAFT_RUN)
		store_records(x, pf, false);
	else if (pf->draft.changes)
		store_edit(x, pf);
	kv->at_key = at_key;
	kv->only_new = only_new;
}

void
st_draft_flush(struct st_packer *x, struct packed_file *pf)
{
	struct draft *d = &pf->draft;

	if (d->kind == DRAFT_NONE)
		return;
	store(x, pf);
	if (d->kind == DRAFT_RUN && d->has_packed) {
		pf->backoff = 0;
	} else if (d->kind == DRAFT_RUN) {
		pf->pause = pf->backoff;
		if (pf->backoff < BACKOFF_MAX)
			pf->backoff = 2 * pf->backoff + 1;
	}
	d->kind = DRAFT_NONE;
}

/* ---- changing a draft ---- */

static struct draft_record
copy_record(struct draft *d, struct str key, struct str value)
{
	struct draft_record r = {d->bytes.len, key.len, value.len, true, false};
	uint8_t *to = buf_reserve(&d->bytes, key.len + value.len);

	memcpy(to, key.p, key.len);
	if (value.len)
		memcpy(to + key.len, value.p, value.len);
	d->bytes.len += key.len + value.len;
	return r;
}

static bool
append(struct st_packer *x, struct packed_file *pf, struct str key,
    struct str value)
{
	struct draft *d = &pf->draft;

	if (key.len + value.len > PACK_RECORD_BYTES ||
	    (d->n && str_cmp(key_at(d, d->n - 1), key) >= 0))
		return false;
	if (d->n == ST_PACK_RECORDS ||
	    d->bytes.len + key.len + value.len > ST_PACK_BYTES) {
		store(x, pf);
		buf_set(&d->from, key);
		d->bytes.len = d->n = 0;
	}
	d->records[d->n] = copy_record(d, key, value);
	d->n++;
	return true;
}

static void
note_change(struct draft *d, uint32_t i)
{
	d->records[i].changed = true;
	d->changes++;
	if (i > d->highest)
		d->highest = i;
}

static bool
edit(struct draft *d, struct str key, const struct str *value)
{
	uint32_t i = position_of(d, key);
	bool exists = str_eq(key_at(d, i), key);

	if (!value && !exists)
		return true;
	/* Rewriting one key again and again must not fill the memory. */
	if (d->n == DRAFT_RECORDS || d->changes >= DRAFT_RECORDS)
		return false;
	if (!exists) {
		memmove(&d->records[i + 1], &d->records[i],
		    (d->n++ - i) * sizeof *d->records);
		d->highest += d->changes && d->highest >= i;
	}
	if (value)
		d->records[i] = copy_record(d, key, *value);
	d->records[i].removed = !value;
	note_change(d, i);
	return true;
}

bool
st_draft_write(struct st_packer *x, struct packed_file *pf, struct str key,
    const struct str *value)
{
	if (pf->draft.kind == DRAFT_RUN)
		return value && append(x, pf, key, *value);
	st_span_add(x, pf->file, false, key, key);
	return edit(&pf->draft, key, value);
}

void
st_draft_loosen(struct draft *d, uint32_t from, uint32_t to)
{
	ASSERT(d->kind == DRAFT_EDIT && to < d->n);
	d->must_split = true;
	for (uint32_t i = from; i <= to; i++)
		note_change(d, i);
}
