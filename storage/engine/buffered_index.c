/* KV_INDEX and its change buffer as one file. Keys and values are in their
 * stored forms here. */
#include "base/mutate.h"
#include "storage/engine/kv.h"

/* A cursor of the engine, and the record that it is at. */
struct side {
	struct kv_cur *cursor;
	struct str key, value;
	bool valid;
};

/* Each side is at its first record from `key` on, in the cursor's direction. */
struct st_union_cursor {
	struct kv_cur base;
	struct side stored, buffered;
	struct buf key; /* the last one returned; at first empty */
	bool forward;
	uint64_t writes; /* of the job, when the sides were positioned */
	struct st_union_cursor *next_idle;
};

static struct str
joined(struct kv *kv, struct buf *b, struct str head, struct str rest)
{
	if (!b->arena)
		buf_init(b, kv_scratch(kv));
	b->len = 0;
	buf_str(b, head);
	buf_str(b, rest);
	return buf_view(b);
}

/* The result is valid until the next call. */
static struct str
record_key(struct kv *kv, struct str key)
{
	return joined(kv, &kv->buffered.key, ST_BUFFERED_PREFIX, key);
}

/* ---- by key ---- */

/* A get on KV_META would invalidate the value of the job's previous one. */
static bool
op_get(struct kv *kv, enum kv_file f, struct str key, struct str *val)
{
	struct kv_cur *c = kv->ops->open(kv, KV_META);
	struct str wanted = record_key(kv, key), k, v;
	bool found =
	    c->ops->seek(c, wanted, &k, &v) && str_eq(k, wanted) && v.len;
	bool removed = found && str_eq(v, ST_BUFFERED_REMOVAL);

	if (found && !removed)
		*val = str_skip(joined(kv, &kv->buffered.found, STR(""), v), 1);
	c->ops->close(c);
	return found ? !removed : kv->ops->get(kv, f, key, val);
}

static void
op_put(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	static const uint8_t format[] = {ST_BUFFERED_FORMAT};
	struct st_buffer_job *j = &kv->buffered;
	struct str record = record_key(kv, key);

	j->writes++;
	if (j->diverts) {
		val = joined(kv, &j->value, str_of(format, sizeof format), val);
		kv->ops->put(kv, KV_META, record, val);
		j->added += record.len + val.len;
	} else {
		kv->ops->put(kv, f, key, val);
		kv->ops->del(kv, KV_META, record);
	}
}

/* A concurrent merge of the entry changes the same record. So one of the two
 * jobs meets a conflict, and the entry cannot come back. */
static void
op_del(struct kv *kv, enum kv_file f, struct str key)
{
	struct st_buffer_job *j = &kv->buffered;
	struct str record = record_key(kv, key);

	j->writes++;
	if (j->diverts && j->removes) {
		kv->ops->put(kv, KV_META, record, ST_BUFFERED_REMOVAL);
		j->added += record.len + ST_BUFFERED_REMOVAL.len;
		return;
	}
	if (!mutate("buffered_entry_kept"))
		kv->ops->del(kv, KV_META, record);
	kv->ops->del(kv, f, key);
}

static void
op_del_range(struct kv *kv, enum kv_file f, struct str from, struct str to)
{
	kv->buffered.writes++;
	kv->ops->del_range(kv, KV_META, record_key(kv, from),
	    joined(kv, &kv->buffered.value, ST_BUFFERED_PREFIX, to));
	kv->ops->del_range(kv, f, from, to);
}

/* ---- cursors ---- */

static struct st_union_cursor *
union_of(struct kv_cur *c)
{
	return CONTAINER(c, struct st_union_cursor, base);
}

static struct kv_cur *
op_open(struct kv *kv, enum kv_file f)
{
	struct st_union_cursor *c = kv->buffered.idle;

	if (c) {
		kv->buffered.idle = c->next_idle;
	} else {
		c = NEW(kv_scratch(kv), struct st_union_cursor);
		c->base.ops = &st_buffered_index_ops;
		buf_init(&c->key, kv_scratch(kv));
	}
	c->stored = (struct side){.cursor = kv->ops->open(kv, f)};
	c->buffered = (struct side){.cursor = kv->ops->open(kv, KV_META)};
	c->key.len = 0;
	return &c->base;
}

static void
op_close(struct kv_cur *base)
{
	struct st_union_cursor *c = union_of(base);
	struct kv *kv = base->kv;

	kv->ops->close(c->buffered.cursor);
	kv->ops->close(c->stored.cursor);
	c->next_idle = kv->buffered.idle;
	kv->buffered.idle = c;
}

static void
arrive(struct st_union_cursor *c, struct side *s, bool found)
{
	s->valid = found;
	if (!found || s == &c->stored)
		return;
	s->valid = str_has_prefix(s->key, ST_BUFFERED_PREFIX);
	if (s->valid)
		s->key = str_skip(s->key, ST_BUFFERED_PREFIX.len);
}

static void
step(struct st_union_cursor *c, struct side *s)
{
	const struct kv_ops *ops = s->cursor->ops;

	arrive(c, s,
	    (c->forward ? ops->next : ops->prev)(
		s->cursor, &s->key, &s->value));
}

static void
seek_side(struct st_union_cursor *c, struct side *s, struct str key)
{
	const struct kv_ops *ops = s->cursor->ops;

	arrive(c, s,
	    (c->forward ? ops->seek : ops->seek_before)(
		s->cursor, key, &s->key, &s->value));
}

static void
seek_sides(struct st_union_cursor *c, struct str key, bool forward)
{
	c->forward = forward;
	c->writes = c->base.kv->buffered.writes;
	seek_side(c, &c->buffered, record_key(c->base.kv, key));
	seek_side(c, &c->stored, key);
}

static bool
buffer_is_next(const struct st_union_cursor *c)
{
	int order;

	if (!c->buffered.valid || !c->stored.valid)
		return c->buffered.valid;
	order = str_cmp(c->buffered.key, c->stored.key);
	return c->forward ? order <= 0 : order >= 0;
}

/* Passes the stops and removals that come next, and the entries that those
 * removals hide. The buffered side waits at each until the stored side has
 * reached it. */
static void
pass_markers(struct st_union_cursor *c)
{
	while (buffer_is_next(c)) {
		bool removal = str_eq(c->buffered.value, ST_BUFFERED_REMOVAL);

		if (c->buffered.value.len && !removal)
			return;
		if (removal && c->stored.valid &&
		    str_eq(c->stored.key, c->buffered.key) &&
		    !mutate("removed_entry_shown"))
			step(c, &c->stored);
		step(c, &c->buffered);
	}
}

static bool
choose(struct st_union_cursor *c, struct str *k, struct str *v)
{
	const struct side *s;

	pass_markers(c);
	s = buffer_is_next(c) ? &c->buffered : &c->stored;
	if (!s->valid || kv_failed(c->base.kv))
		return false;
	buf_set(&c->key, s->key);
	*k = buf_view(&c->key);
	*v = str_skip(s->value, s == &c->buffered);
	return true;
}

/* One side is ahead of the cursor, and would miss the job's own writes. */
static bool
move(struct st_union_cursor *c, bool forward, struct str *k, struct str *v)
{
	struct str at = buf_view(&c->key);

	if (!at.len || c->forward != forward ||
	    c->writes != c->base.kv->buffered.writes)
		seek_sides(c, at, forward);
	if (c->stored.valid && str_eq(c->stored.key, at))
		step(c, &c->stored);
	if (c->buffered.valid && str_eq(c->buffered.key, at))
		step(c, &c->buffered);
	return choose(c, k, v);
}

static bool
op_seek(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	seek_sides(union_of(c), key, true);
	return choose(union_of(c), k, v);
}

static bool
op_seek_before(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	seek_sides(union_of(c), key, false);
	return choose(union_of(c), k, v);
}

static bool
op_next(struct kv_cur *c, struct str *k, struct str *v)
{
	return move(union_of(c), true, k, v);
}

static bool
op_prev(struct kv_cur *c, struct str *k, struct str *v)
{
	return move(union_of(c), false, k, v);
}

const struct kv_ops st_buffered_index_ops = {
    .get = op_get,
    .put = op_put,
    .del = op_del,
    .del_range = op_del_range,
    .open = op_open,
    .seek = op_seek,
    .seek_before = op_seek_before,
    .next = op_next,
    .prev = op_prev,
    .close = op_close,
};
