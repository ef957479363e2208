#include "storage/engine/run_store.h"

#include <stdlib.h>

#include "base/mutate.h"

#define MIDDLE_GUARD STR("i\4")
#define UPPER_GUARD  STR("i\6")

/* Of a record's key before its id, and of a block's before the last key. */
#define RECORD_HEAD (ST_RUN_RECORDS.len + 1)
#define BLOCK_HEAD  (ST_RUN_BLOCKS.len + sizeof(uint64_t))

struct st_runs_view *
st_runs_view(struct kv *kv)
{
	struct st_runs_view *v = kv->buffered.runs.view;

	if (v)
		return v;
	v = kv->buffered.runs.view = NEW(kv_scratch(kv), struct st_runs_view);
	buf_init(&v->key, kv->scratch);
	buf_init(&v->value, kv->scratch);
	for (enum kv_file f = 0; f < KV_FILES; f++) {
		buf_init(&v->files[f].found, kv->scratch);
		buf_init(&v->files[f].previous, kv->scratch);
	}
	return v;
}

/* A get would invalidate the value of the job's previous one on KV_META. */
static struct kv_cur *
open_meta(struct kv *kv)
{
	return kv->ops->open(kv, KV_META);
}

/* ---- records ---- */

/* The result is valid until the next key is made. */
static struct buf *
set_key(struct kv *kv, enum kv_file f, uint32_t id)
{
	struct buf *b = &st_runs_view(kv)->key;

	buf_set(b, ST_RUN_RECORDS);
	buf_u8(b, (uint8_t)f);
	buf_be32(b, id);
	return b;
}

static struct str
record_key(struct kv *kv, const struct st_run_set *s, uint8_t slot)
{
	struct buf *b = set_key(kv, s->file, s->id);

	buf_u8(b, slot);
	return buf_view(b);
}

bool
st_run_decode(struct str value, struct st_buffered_run *r)
{
	struct cur c = cur_of(value);

	if (cur_u8(&c) != ST_RUN_RECORD_FORMAT)
		return false;
	r->number = cur_varint(&c);
	r->oldest = cur_varint(&c);
	r->newest = cur_varint(&c);
	r->into = cur_varint(&c);
	r->bytes = cur_varint(&c);
	r->first = cur_lenstr(&c);
	r->last = cur_lenstr(&c);
	return cur_done(&c) && r->oldest && r->oldest <= r->newest &&
	       r->newest <= r->number && r->number < UINT64_MAX / 2 &&
	       str_cmp(r->first, r->last) <= 0;
}

void
st_run_store(
    struct kv *kv, const struct st_run_set *s, const struct st_buffered_run *r)
{
	struct buf *b = &st_runs_view(kv)->value;

	b->len = 0;
	buf_u8(b, ST_RUN_RECORD_FORMAT);
	buf_varint(b, r->number);
	buf_varint(b, r->oldest);
	buf_varint(b, r->newest);
	buf_varint(b, r->into);
	buf_varint(b, r->bytes);
	buf_lenstr(b, r->first);
	buf_lenstr(b, r->last);
	kv->ops->put(kv, KV_META, record_key(kv, s, r->slot), buf_view(b));
}

void
st_run_drop(struct kv *kv, const struct st_run_set *s, uint8_t slot)
{
	kv->ops->del(kv, KV_META, record_key(kv, s, slot));
}

void
st_run_guards(struct kv *kv)
{
	struct kv_cur *c = open_meta(kv);
	struct str k, v;
	bool exist = c->ops->seek(c, ST_RUN_RECORDS, &k, &v) &&
		     str_eq(k, ST_RUN_RECORDS);

	c->ops->close(c);
	if (exist)
		return;
	kv->ops->put(kv, KV_META, ST_RUN_RECORDS, STR_NONE);
	kv->ops->put(kv, KV_META, MIDDLE_GUARD, STR_NONE);
	kv->ops->put(kv, KV_META, UPPER_GUARD, STR_NONE);
}

/* The blocks count too, since a damaged record leaves its own behind. */
bool
st_runs_discover(struct kv *kv, uint64_t *highest)
{
	struct kv_cur *c = open_meta(kv);
	struct st_buffered_run run;
	bool any = false;
	struct str k, v;

	*highest = 0;
	if (c->ops->seek_before(c, UPPER_GUARD, &k, &v) &&
	    str_has_prefix(k, ST_RUN_BLOCKS)) {
		struct cur number = cur_of(str_skip(k, ST_RUN_BLOCKS.len));

		*highest = cur_be64(&number) % (UINT64_MAX / 2);
	}
	for (bool more = c->ops->seek(c, ST_RUN_RECORDS, &k, &v);
	     more && str_has_prefix(k, ST_RUN_RECORDS);
	     more = c->ops->next(c, &k, &v)) {
		any |= k.len > ST_RUN_RECORDS.len;
		if (st_run_decode(v, &run) && run.number > *highest)
			*highest = run.number;
	}
	c->ops->close(c);
	return any;
}

bool
st_run_next_id(struct kv *kv, enum kv_file f, uint32_t *id, bool forward)
{
	struct buf *from = set_key(kv, f, *id);
	struct kv_cur *c = open_meta(kv);
	struct str k, v;
	bool found;

	if (!forward)
		buf_u8(from, UINT8_MAX);
	found = (forward ? c->ops->seek : c->ops->seek_before)(
		    c, buf_view(from), &k, &v) &&
		k.len > RECORD_HEAD + ST_RUN_ID_BYTES &&
		str_has_prefix(k, str_of(from->p, RECORD_HEAD));
	if (found)
		*id = cl_key_table(str_skip(k, RECORD_HEAD));
	c->ops->close(c);
	return found;
}

int
st_run_by_age(const void *left, const void *right)
{
	const struct st_buffered_run *a = left, *b = right;

	if (a->oldest != b->oldest)
		return a->oldest < b->oldest ? -1 : 1;
	return (a->number > b->number) - (a->number < b->number);
}

struct st_run_set *
st_run_set_read(struct kv *kv, enum kv_file f, uint32_t id)
{
	struct st_run_set *s = NEW(kv_scratch(kv), struct st_run_set);
	struct str prefix = buf_view(set_key(kv, f, id)), k, v;
	struct kv_cur *c = open_meta(kv);

	s->file = f;
	s->id = id;
	for (bool more = c->ops->seek(c, prefix, &k, &v);
	     more && str_has_prefix(k, prefix);
	     more = c->ops->next(c, &k, &v)) {
		uint8_t slot = (uint8_t)k.p[k.len - 1];

		if (k.len != prefix.len + 1 || slot >= ST_RUN_SLOTS)
			continue;
		s->slots |= UINT64_C(1) << slot;
		if (st_run_decode(arena_str(kv->scratch, v), &s->list[s->n]))
			s->list[s->n++].slot = slot;
		else
			kv->corrupt = true;
	}
	c->ops->close(c);
	qsort(s->list, s->n, sizeof *s->list, st_run_by_age);
	return s;
}

/* ---- reading ---- */

static struct str
block_key(struct buf *b, uint64_t number, struct str key)
{
	buf_set(b, ST_RUN_BLOCKS);
	buf_be64(b, number);
	buf_str(b, key);
	return buf_view(b);
}

static struct str
key_of_block(struct kv *kv, const struct st_run_reader *r)
{
	return block_key(&st_runs_view(kv)->key, r->run->number,
	    st_pack_key(&r->block, r->block.n - 1));
}

struct st_run_reader *
st_run_readers(struct kv *kv, uint32_t n)
{
	struct st_run_reader *list =
	    NEW_N(kv_scratch(kv), struct st_run_reader, n + 1);

	for (uint32_t i = 0; i < n; i++)
		buf_init(&list[i].bytes, kv->scratch);
	return list;
}

void
st_run_reader_open(struct st_run_reader *r, const struct st_buffered_run *run)
{
	r->run = run;
	r->valid = false;
	r->block.n = 0;
}

/* Reads the first block of the run whose key is at least `from`, or the last
 * one below it. A damaged block makes the job corrupt, and counts as empty. */
static bool
read_block(
    struct kv *kv, struct st_run_reader *r, struct str from, bool forward)
{
	const struct str head = str_of(from.p, BLOCK_HEAD);
	struct kv_cur *c = open_meta(kv);
	struct str k, v;
	bool more =
	    (forward ? c->ops->seek : c->ops->seek_before)(c, from, &k, &v);

	while ((more = more && str_has_prefix(k, head))) {
		buf_set(&r->bytes, v);
		if (st_pack_read(str_skip(k, BLOCK_HEAD), buf_view(&r->bytes),
			&r->block))
			break;
		kv->corrupt = true;
		if (r->consumes)
			kv->ops->del(kv, KV_META, arena_str(kv->scratch, k));
		more = (forward ? c->ops->next : c->ops->prev)(c, &k, &v);
	}
	c->ops->close(c);
	r->edits = st_runs_view(kv)->edits;
	if (!more)
		r->block.n = 0;
	return more;
}

static bool
block_covers(struct kv *kv, const struct st_run_reader *r, struct str key)
{
	return r->block.n && r->edits == st_runs_view(kv)->edits &&
	       str_cmp(st_pack_key(&r->block, 0), key) <= 0 &&
	       str_cmp(key, st_pack_key(&r->block, r->block.n - 1)) <= 0;
}

/* Reads the block in which the key would lie, if that is within the bounds. */
static bool
find_block(struct kv *kv, struct st_run_reader *r, struct str key)
{
	return block_covers(kv, r, key) ||
	       read_block(kv, r,
		   block_key(&st_runs_view(kv)->key, r->run->number, key),
		   true);
}

static bool
seek_forward(struct kv *kv, struct st_run_reader *r, struct str key)
{
	if (str_cmp(key, r->run->last) > 0)
		return false;
	if (str_cmp(key, r->run->first) < 0)
		key = r->run->first;
	if (!find_block(kv, r, key))
		return false;
	r->at = st_pack_find(&r->block, key);
	return true;
}

static bool
seek_backward(struct kv *kv, struct st_run_reader *r, struct str key)
{
	struct str near = str_cmp(key, r->run->last) > 0 ? r->run->last : key;

	if (str_cmp(key, r->run->first) <= 0)
		return false;
	r->at = find_block(kv, r, near) ? st_pack_find(&r->block, key) : 0;
	if (!r->at &&
	    read_block(kv, r,
		block_key(&st_runs_view(kv)->key, r->run->number, near), false))
		r->at = r->block.n;
	return r->at-- > 0;
}

void
st_run_seek(
    struct kv *kv, struct st_run_reader *r, struct str key, bool forward)
{
	r->valid = r->run->last.len &&
		   (forward ? seek_forward : seek_backward)(kv, r, key);
}

static bool
next_block(struct kv *kv, struct st_run_reader *r)
{
	struct buf *key = &st_runs_view(kv)->key;
	bool is_last = str_cmp(st_run_key(r), r->run->last) >= 0;

	(void)key_of_block(kv, r);
	if (r->consumes)
		kv->ops->del(kv, KV_META, buf_view(key));
	buf_u8(key, 0);
	r->at = 0;
	return !is_last && read_block(kv, r, buf_view(key), true);
}

static bool
previous_block(struct kv *kv, struct st_run_reader *r)
{
	if (str_cmp(st_run_key(r), r->run->first) <= 0 ||
	    !read_block(kv, r, key_of_block(kv, r), false))
		return false;
	r->at = r->block.n - 1;
	return true;
}

void
st_run_step(struct kv *kv, struct st_run_reader *r, bool forward)
{
	ASSERT(r->valid && r->edits == st_runs_view(kv)->edits);
	if (forward && r->at + 1 < r->block.n)
		r->at++;
	else if (!forward && r->at > 0)
		r->at--;
	else
		r->valid = (forward ? next_block : previous_block)(kv, r);
}

struct st_run_reader *
st_run_nearest(struct st_run_reader *list, uint32_t n, bool forward)
{
	struct st_run_reader *best = NULL;

	for (struct st_run_reader *r = list; r < list + n; r++) {
		int order;

		if (!r->valid)
			continue;
		order = best ? str_cmp(st_run_key(r), st_run_key(best)) : 0;
		if (order ? (order < 0) == forward
			  : !best || !mutate("older_run_wins"))
			best = r;
	}
	return best;
}

void
st_run_pass(struct kv *kv, struct st_run_reader *list, uint32_t n,
    struct str key, bool forward)
{
	for (struct st_run_reader *r = list; r < list + n; r++)
		if (r->valid && str_eq(st_run_key(r), key))
			st_run_step(kv, r, forward);
}

/* ---- writing ---- */

static void
put_block(struct kv *kv, uint64_t number, const struct st_pack_record *records,
    uint32_t n)
{
	struct st_runs_view *v = st_runs_view(kv);

	st_pack_encode(&v->value, records, n);
	kv->ops->put(kv, KV_META,
	    block_key(&v->key, number, records[n - 1].key),
	    buf_view(&v->value));
}

void
st_run_cut(struct kv *kv, struct st_run_reader *r, uint32_t from, uint32_t to)
{
	struct st_pack_record kept[ST_PACK_RECORDS];
	uint32_t n = 0;

	if (from >= to)
		return;
	for (uint32_t i = 0; i < r->block.n; i++)
		if (i < from || i >= to)
			kept[n++] =
			    (struct st_pack_record){st_pack_key(&r->block, i),
				st_pack_value(&r->block, i)};
	if (to == r->block.n)
		kv->ops->del(kv, KV_META, key_of_block(kv, r));
	if (n)
		put_block(kv, r->run->number, kept, n);
	st_runs_view(kv)->edits++;
}

void
st_run_remove(
    struct kv *kv, struct st_run_reader *r, struct str from, struct str to)
{
	struct st_runs_view *v = st_runs_view(kv);
	uint32_t end;

	if (str_cmp(from, r->run->first) < 0)
		from = r->run->first;
	st_run_seek(kv, r, from, true);
	if (!r->valid)
		return;
	end = st_pack_find(&r->block, to);
	st_run_cut(kv, r, r->at, end);
	if (end < r->block.n)
		return;
	st_run_seek(kv, r, to, true);
	if (r->valid)
		st_run_cut(kv, r, 0, r->at);
	kv->ops->del_range(kv, KV_META,
	    block_key(&v->key, r->run->number, from),
	    block_key(&v->value, r->run->number, to));
	v->edits++;
}

void
st_run_resume(struct kv *kv, struct st_run_writer *w, struct st_run_set *s,
    const struct st_buffered_run *run)
{
	w->set = s;
	w->run = *run;
	w->n = w->used = 0;
	buf_init(&w->last, kv_scratch(kv));
}

/* Concurrent jobs have different numbers, and so rarely choose one slot. */
void
st_run_create(struct kv *kv, struct st_run_writer *w, struct st_run_set *s)
{
	uint64_t number =
	    atomic_fetch_add(&kv->buffered.runs.runs->next_number, 1);
	uint8_t slot = number % ST_RUN_SLOTS;

	ASSERT(number > 0 && s->slots != UINT64_MAX);
	while (s->slots >> slot & 1)
		slot = (slot + 1) % ST_RUN_SLOTS;
	st_run_resume(kv, w, s,
	    &(struct st_buffered_run){.slot = slot,
		.number = number,
		.oldest = number,
		.newest = number});
}

static void
flush_block(struct kv *kv, struct st_run_writer *w)
{
	if (!w->n)
		return;
	if (!w->run.first.len)
		w->run.first = arena_str(kv->scratch, w->records[0].key);
	buf_set(&w->last, w->records[w->n - 1].key);
	w->run.last = buf_view(&w->last);
	w->run.bytes += w->used;
	put_block(kv, w->run.number, w->records, w->n);
	w->n = w->used = 0;
}

static struct str
keep(struct st_run_writer *w, struct str s)
{
	char *to = w->bytes + w->used;

	if (s.len)
		memcpy(to, s.p, s.len);
	w->used += (uint32_t)s.len;
	return str_of(to, s.len);
}

void
st_run_append(
    struct kv *kv, struct st_run_writer *w, struct str key, struct str value)
{
	ASSERT(key.len + value.len <= ST_PACK_BYTES);
	if (w->n == ST_PACK_RECORDS ||
	    w->used + key.len + value.len > ST_PACK_BYTES)
		flush_block(kv, w);
	ASSERT(w->n || str_cmp(w->run.last, key) < 0);
	w->records[w->n].key = keep(w, key);
	w->records[w->n++].value = keep(w, value);
}

void
st_run_retract(struct st_run_writer *w, struct str key)
{
	if (w->n && str_eq(w->records[w->n - 1].key, key))
		w->used = (uint32_t)(w->records[--w->n].key.p - w->bytes);
}

void
st_run_close(struct kv *kv, struct st_run_writer *w)
{
	flush_block(kv, w);
	st_run_store(kv, w->set, &w->run);
	w->set = NULL;
}
