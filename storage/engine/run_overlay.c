/* A file and its runs (buffered_runs.h) as one. Keys and values are in their
 * stored forms here. */
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/engine/run_store.h"

#define ALL_IDS (UINT64_C(1) << 32)

static const struct kv_ops overlay_ops;

static const struct kv_ops *
below(const struct kv *kv)
{
	return kv->buffered.runs.below;
}

static bool
may_have_runs(enum kv_file f)
{
	return f == KV_INDEX || f == KV_HISTORY;
}

/* A shorter key is padded with zeros. */
static uint32_t
id_of(struct str key)
{
	uint32_t id = 0;

	for (size_t i = 0; i < ST_RUN_ID_BYTES; i++)
		id = id << 8 | (i < key.len ? (uint8_t)key.p[i] : 0);
	return id;
}

/* ---- attempts ---- */

struct st_runs *
st_runs_new(struct arena *a)
{
	struct st_runs *r = NEW(a, struct st_runs);

	st_presence_init(&r->presence);
	return r;
}

uint64_t
st_runs_epoch(const struct st_runs *r)
{
	return st_presence_epoch(&r->presence);
}

bool
st_runs_are_used(const struct st_runs *r)
{
	return st_presence_is_used(&r->presence);
}

static void
discover(struct kv *kv, struct st_runs *r)
{
	uint64_t highest, unset = 0;
	bool any = st_runs_discover(kv, &highest) && !mutate("runs_forgotten");

	CODE_PROBE("runs_recovered", any);
	if (kv_failed(kv))
		return;
	atomic_compare_exchange_strong(&r->next_number, &unset, highest + 1);
	st_presence_found(&r->presence, any);
}

static void
insert_layer(struct kv *kv)
{
	if (below(kv))
		return;
	kv->buffered.runs.below = kv->ops;
	kv->ops = &overlay_ops;
}

void
st_runs_begin(struct kv *kv, struct st_runs *r, uint64_t epoch)
{
	kv->buffered.runs.runs = r;
	if (epoch == ST_PRESENCE_UNKNOWN)
		discover(kv, r);
	if (st_presence_is_visible(&r->presence, epoch))
		insert_layer(kv);
}

void
st_runs_end(struct kv *kv)
{
	struct st_runs_job *j = &kv->buffered.runs;

	ASSERT(!j->appends);
	if (j->below)
		kv->ops = j->below;
	if (j->joined)
		st_presence_leave(&j->runs->presence);
}

/* ---- which ids have runs ---- */

/* Returns the first id from `id` on that has runs, or ALL_IDS. */
static uint64_t
next_id(struct kv *kv, enum kv_file f, uint64_t id)
{
	struct st_runs_file *x = &st_runs_view(kv)->files[f];
	uint32_t found = (uint32_t)id;

	if (id == ALL_IDS)
		return id;
	if (!x->has_end || id < x->clear_from || id > x->clear_to) {
		x->clear_from = id;
		x->clear_to =
		    st_run_next_id(kv, f, &found, true) ? found : ALL_IDS;
		x->has_end = true;
	}
	return x->clear_to;
}

static struct st_run_set *
set_of(struct kv *kv, enum kv_file f, uint32_t id)
{
	struct st_runs_view *v = st_runs_view(kv);
	struct st_run_set *s = v->sets;

	while (s && (s->file != f || s->id != id))
		s = s->next;
	if (s)
		return s;
	s = st_run_set_read(kv, f, id);
	s->readers = st_run_readers(kv, s->n);
	for (uint32_t i = 0; i < s->n; i++)
		st_run_reader_open(&s->readers[i], &s->list[i]);
	s->next = v->sets;
	return v->sets = s;
}

/* Returns NULL if no run can have the key. */
static struct st_run_set *
set_with(struct kv *kv, enum kv_file f, struct str key)
{
	uint32_t id = id_of(key);

	return may_have_runs(f) && next_id(kv, f, id) == id ? set_of(kv, f, id)
							    : NULL;
}

bool
st_runs_exist(struct kv *kv, struct str entry)
{
	return below(kv) && set_with(kv, KV_INDEX, entry);
}

/* ---- appending ---- */

bool
st_runs_grow(const struct kv *kv)
{
	const struct st_runs *r = kv->buffered.runs.runs;

	return below(kv) &&
	       atomic_load(&r->last_large) >= atomic_load(&r->idle_below);
}

static bool
has_room(const struct st_run_set *s)
{
	return (uint32_t)__builtin_popcountll(s->slots) < ST_RUNS_MAX;
}

bool
st_runs_start(struct kv *kv, struct str entry, bool is_large)
{
	struct st_runs_job *j = &kv->buffered.runs;

	ASSERT(!j->appends && !kv->buffered.walks);
	if (!j->joined)
		st_presence_join(&j->runs->presence);
	j->joined = true;
	insert_layer(kv);
	j->appends = has_room(set_of(kv, KV_INDEX, id_of(entry)));
	if (j->appends)
		st_run_guards(kv);
	if (j->appends && is_large)
		atomic_store(
		    &j->runs->last_large, atomic_load(&j->runs->next_number));
	CODE_PROBE("run_appended", j->appends);
	return j->appends;
}

static void
finish_run(struct kv *kv, enum kv_file f)
{
	struct st_runs_view *v = st_runs_view(kv);
	struct st_run_writer *w = v->files[f].writer;

	if (!w || !w->set)
		return;
	st_run_close(kv, w);
	v->sets = NULL;
	v->files[f].has_end = false;
}

void
st_runs_finish(struct kv *kv)
{
	if (!kv->buffered.runs.appends)
		return;
	kv->buffered.runs.appends = false;
	for (enum kv_file f = 0; f < KV_FILES; f++) {
		finish_run(kv, f);
		st_runs_view(kv)->files[f].is_unsorted = false;
	}
}

/* Returns the writer of a run in which the key may come next, or NULL. */
static struct st_run_writer *
writer_for(struct kv *kv, enum kv_file f, struct str key)
{
	struct st_runs_file *x = &st_runs_view(kv)->files[f];
	struct st_run_writer *w = x->writer;
	struct st_run_set *s;

	if (w && w->set && w->set->id == id_of(key) &&
	    str_cmp(buf_view(&x->previous), key) <= 0)
		return w;
	x->is_unsorted |= w && w->set;
	finish_run(kv, f);
	if (x->is_unsorted || !has_room(s = set_of(kv, f, id_of(key))))
		return NULL;
	if (!w)
		w = x->writer = NEW(kv_scratch(kv), struct st_run_writer);
	st_run_create(kv, w, s);
	return w;
}

/* A removal has no value. Returns false if the caller has to write the file. */
static bool
append(struct kv *kv, enum kv_file f, struct str key, const struct str *value)
{
	struct st_run_writer *w =
	    kv->buffered.runs.appends ? writer_for(kv, f, key) : NULL;
	size_t bytes = value ? value->len : 0;

	if (!w)
		return false;
	buf_set(&st_runs_view(kv)->files[f].previous, key);
	st_run_retract(w, key);
	if ((value && !bytes) || key.len < ST_RUN_ID_BYTES ||
	    key.len + bytes > ST_PACK_BYTES)
		return false;
	st_run_append(kv, w, key, value ? *value : STR_NONE);
	return true;
}

/* ---- by key ---- */

static bool
is_at(struct kv *kv, struct st_run_reader *r, struct str key)
{
	st_run_seek(kv, r, key, true);
	return r->valid && str_eq(st_run_key(r), key);
}

static bool
op_get(struct kv *kv, enum kv_file f, struct str key, struct str *val)
{
	struct st_run_set *s = set_with(kv, f, key);

	ASSERT(!kv->buffered.runs.appends || !may_have_runs(f));
	for (uint32_t i = s ? s->n : 0; i-- > 0;) {
		struct buf *found = &st_runs_view(kv)->files[f].found;

		if (!is_at(kv, &s->readers[i], key))
			continue;
		buf_set(found, st_run_value(&s->readers[i]));
		if (found->len)
			*val = buf_view(found);
		return found->len > 0;
	}
	return below(kv)->get(kv, f, key, val);
}

/* Returns false if the caller has to write the file. */
static bool
write_to_runs(
    struct kv *kv, enum kv_file f, struct str key, const struct str *value)
{
	struct st_run_set *s;

	if (!may_have_runs(f))
		return false;
	ASSERT(!kv->at_key && !kv->only_new);
	st_runs_view(kv)->writes++;
	if (append(kv, f, key, value))
		return true;
	s = mutate("run_keeps_written_key") ? NULL : set_with(kv, f, key);
	for (uint32_t i = 0; s && i < s->n; i++) {
		struct st_run_reader *r = &s->readers[i];

		if (is_at(kv, r, key))
			st_run_cut(kv, r, r->at, r->at + 1);
	}
	return false;
}

static void
op_put(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	if (!write_to_runs(kv, f, key, &val))
		below(kv)->put(kv, f, key, val);
}

static void
op_del(struct kv *kv, enum kv_file f, struct str key)
{
	if (!write_to_runs(kv, f, key, NULL))
		below(kv)->del(kv, f, key);
}

static void
op_del_range(struct kv *kv, enum kv_file f, struct str from, struct str to)
{
	below(kv)->del_range(kv, f, from, to);
	if (!may_have_runs(f) || mutate("runs_keep_deleted_range"))
		return;
	ASSERT(!kv->buffered.runs.appends);
	st_runs_view(kv)->writes++;
	for (uint64_t id = next_id(kv, f, id_of(from)); id <= id_of(to);
	     id = next_id(kv, f, id + 1)) {
		struct st_run_set *s = set_of(kv, f, (uint32_t)id);

		for (uint32_t i = 0; i < s->n; i++)
			st_run_remove(kv, &s->readers[i], from, to);
	}
}

/* ---- cursors ---- */

/* It reads the runs of one id at a time, and those of the next only when the
 * stored records have reached it. */
struct st_run_cursor {
	struct kv_cur base;
	struct kv *kv;
	enum kv_file file;
	struct kv_cur *stored;
	struct str stored_key, stored_value;
	bool has_stored;
	struct st_run_reader *readers;
	uint32_t n, capacity;
	bool has_next; /* there are runs of next_id, beyond the readers' */
	uint32_t next_id;
	bool forward;
	struct buf key;  /* the last one returned; at first empty */
	struct buf from; /* of the last seek */
	uint64_t writes; /* of the job, at that seek */
	struct st_run_cursor *next_idle;
};

static struct st_run_cursor *
cursor_of(struct kv_cur *c)
{
	return CONTAINER(c, struct st_run_cursor, base);
}

/* The id is -1 or ALL_IDS beyond the ends. */
static void
find_next_set(struct st_run_cursor *c, int64_t id)
{
	uint64_t found;

	c->next_id = (uint32_t)id;
	if (!c->forward) {
		c->has_next = id >= 0 && st_run_next_id(c->kv, c->file,
					     &c->next_id, false);
		return;
	}
	found = next_id(c->kv, c->file, (uint64_t)id);
	c->has_next = found != ALL_IDS;
	c->next_id = (uint32_t)found;
}

static void
enter_next_set(struct st_run_cursor *c)
{
	const struct st_run_set *s = set_of(c->kv, c->file, c->next_id);

	if (s->n > c->capacity)
		c->readers = st_run_readers(c->kv, c->capacity = s->n);
	c->n = s->n;
	for (uint32_t i = 0; i < c->n; i++) {
		struct st_run_reader *r = &c->readers[i];

		if (r->run != &s->list[i])
			st_run_reader_open(r, &s->list[i]);
		st_run_seek(c->kv, r, buf_view(&c->from), c->forward);
	}
	find_next_set(c, (int64_t)s->id + (c->forward ? 1 : -1));
}

static bool
has_reached_next_set(const struct st_run_cursor *c)
{
	if (!c->has_next || !c->has_stored)
		return c->has_next;
	return c->forward ? id_of(c->stored_key) >= c->next_id
			  : id_of(c->stored_key) <= c->next_id;
}

/* ---- gaps ----
 * The records that a merge has written since the job's snapshot are invisible,
 * and each search of the engine would step over all of them. So a job remembers
 * its last searches that have ended in or beyond an id with runs. */

static bool
is_current(const struct st_run_cursor *c, const struct st_run_gap *g)
{
	return g->near.arena && g->forward == c->forward &&
	       g->writes == c->writes;
}

static bool
gap_has(const struct st_run_gap *g, struct str key)
{
	struct str near = buf_view(&g->near), found = buf_view(&g->found);

	if (!g->forward)
		return str_cmp(found, key) < 0 && str_cmp(key, near) <= 0;
	return str_cmp(near, key) <= 0 &&
	       (!found.len || str_cmp(key, found) <= 0);
}

static void
note_gap(struct st_run_cursor *c, struct st_runs_file *x)
{
	struct str found = c->has_stored ? c->stored_key : STR_NONE;
	struct st_run_gap *g = x->gaps;

	while (g < x->gaps + ST_RUN_GAPS &&
	       !(is_current(c, g) && str_eq(buf_view(&g->found), found)))
		g++;
	if (g == x->gaps + ST_RUN_GAPS)
		g = &x->gaps[x->next_gap++ % ST_RUN_GAPS];
	if (!g->near.arena) {
		buf_init(&g->near, kv_scratch(c->kv));
		buf_init(&g->found, kv_scratch(c->kv));
	}
	buf_set(&g->near, buf_view(&c->from));
	buf_set(&g->found, found);
	g->forward = c->forward;
	g->writes = c->writes;
}

static void
seek_stored(struct st_run_cursor *c)
{
	struct st_runs_file *x = &st_runs_view(c->kv)->files[c->file];
	const struct kv_ops *ops = c->stored->ops;

	for (const struct st_run_gap *g = x->gaps; g < x->gaps + ST_RUN_GAPS;
	     g++) {
		if (!is_current(c, g) || !gap_has(g, buf_view(&c->from)))
			continue;
		c->has_stored =
		    g->found.len && ops->seek(c->stored, buf_view(&g->found),
					&c->stored_key, &c->stored_value);
		return;
	}
	c->has_stored = (c->forward ? ops->seek : ops->seek_before)(
	    c->stored, buf_view(&c->from), &c->stored_key, &c->stored_value);
	if (has_reached_next_set(c))
		note_gap(c, x);
}

/* ---- moving ---- */

static void
seek_all(struct st_run_cursor *c, struct str key, bool forward)
{
	buf_set(&c->from, key);
	c->forward = forward;
	c->writes = st_runs_view(c->kv)->writes;
	c->n = 0;
	find_next_set(c, id_of(buf_view(&c->from)));
	seek_stored(c);
}

static struct st_run_reader *
nearest_reader(struct st_run_cursor *c)
{
	struct st_run_reader *r;

	while (!(r = st_run_nearest(c->readers, c->n, c->forward)) &&
	       has_reached_next_set(c) && !kv_failed(c->kv))
		enter_next_set(c);
	return r;
}

/* Steps over all records with the cursor's key. */
static void
pass_key(struct st_run_cursor *c)
{
	const struct kv_ops *ops = c->stored->ops;
	struct str key = buf_view(&c->key);

	st_run_pass(c->kv, c->readers, c->n, key, c->forward);
	if (c->has_stored && str_eq(c->stored_key, key))
		c->has_stored = (c->forward ? ops->next : ops->prev)(
		    c->stored, &c->stored_key, &c->stored_value);
}

static bool
choose(struct st_run_cursor *c, struct str *k, struct str *v)
{
	for (;; pass_key(c)) {
		const struct st_run_reader *r = nearest_reader(c);
		int order = r && c->has_stored
				? str_cmp(st_run_key(r), c->stored_key)
				: 0;

		if (order && (order < 0) != c->forward)
			r = NULL;
		if ((!r && !c->has_stored) || kv_failed(c->kv))
			return false;
		buf_set(&c->key, r ? st_run_key(r) : c->stored_key);
		*k = buf_view(&c->key);
		*v = r ? st_run_value(r) : c->stored_value;
		if (!r || v->len)
			return true;
	}
}

/* The readers and the stored cursor are ahead, and would miss the job's own
 * writes. */
static bool
move(struct st_run_cursor *c, bool forward, struct str *k, struct str *v)
{
	if (!c->key.len || c->forward != forward ||
	    c->writes != st_runs_view(c->kv)->writes) {
		seek_all(c, buf_view(&c->key), forward);
		(void)nearest_reader(c);
	}
	pass_key(c);
	return choose(c, k, v);
}

static bool
op_seek(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	seek_all(cursor_of(c), key, true);
	return choose(cursor_of(c), k, v);
}

static bool
op_seek_before(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	seek_all(cursor_of(c), key, false);
	return choose(cursor_of(c), k, v);
}

static bool
op_next(struct kv_cur *c, struct str *k, struct str *v)
{
	return move(cursor_of(c), true, k, v);
}

static bool
op_prev(struct kv_cur *c, struct str *k, struct str *v)
{
	return move(cursor_of(c), false, k, v);
}

static void
close_cursor(struct kv_cur *base)
{
	struct st_run_cursor *c = cursor_of(base);
	struct st_runs_view *v = st_runs_view(c->kv);

	c->stored->ops->close(c->stored);
	c->next_idle = v->idle;
	v->idle = c;
}

static struct kv_cur *
op_open(struct kv *kv, enum kv_file f)
{
	static const struct kv_ops ops = {.seek = op_seek,
	    .seek_before = op_seek_before,
	    .next = op_next,
	    .prev = op_prev,
	    .close = close_cursor};
	struct st_run_cursor *c;

	if (!may_have_runs(f))
		return below(kv)->open(kv, f);
	ASSERT(!kv->buffered.runs.appends);
	if ((c = st_runs_view(kv)->idle)) {
		st_runs_view(kv)->idle = c->next_idle;
	} else {
		c = NEW(kv_scratch(kv), struct st_run_cursor);
		c->base.ops = &ops;
		c->kv = kv;
		buf_init(&c->key, kv->scratch);
		buf_init(&c->from, kv->scratch);
	}
	c->file = f;
	c->stored = below(kv)->open(kv, f);
	c->key.len = 0;
	return &c->base;
}

/* ---- the rest ---- */

static void
op_close(struct kv_cur *c)
{
	c->ops->close(c);
}

static void
op_prefetch(struct kv *kv, enum kv_file f, struct str key)
{
	if (!kv->buffered.runs.appends || !may_have_runs(f))
		below(kv)->prefetch(kv, f, key);
}

static uint64_t
op_bytes_read(struct kv *kv)
{
	return below(kv)->bytes_read(kv);
}

/* A cursor carries the operations that move it. */
static const struct kv_ops overlay_ops = {
    .get = op_get,
    .put = op_put,
    .del = op_del,
    .del_range = op_del_range,
    .open = op_open,
    .close = op_close,
    .prefetch = op_prefetch,
    .bytes_read = op_bytes_read,
};
