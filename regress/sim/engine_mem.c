#include "regress/sim/engine_mem.h"

#include <stdlib.h>

#include <xxhash.h>

#include "base/map.h"
#include "cluster/key.h"
#include "regress/sim/mem_buffer.h"
#include "storage/engine/checksums.h"
#include "storage/engine/pack.h"
#include "storage/engine/packs.h"
#include "storage/engine/prefetch.h"

/* So small that a few hundred rows take several segments. */
#define SCAN_CACHE_BYTES (384u << 10)
#define ENGINE_MAGIC     0x454e4d4du

/* One change of a transaction, with what it takes to undo it. */
struct undo {
	struct undo *before; /* the change before it */
	enum { INSERTED, REPLACED, DELETED } kind;
	enum kv_file file;
	struct mem_node *node; /* DELETED: out of the map, kept here */
	struct str val;        /* REPLACED: the old value */
};

struct txn {
	struct list link; /* disk.unflushed */
	uint64_t number;
	struct undo *last;
};

struct engine_mem_disk {
	struct arena *arena;
	struct mem_pool pool;
	struct mem_map files[KV_FILES];
	struct list unflushed; /* in order of commit */
	uint64_t committed;    /* number of the last one */
	size_t n_unflushed;
};

struct mem_cur {
	struct kv_cur cur;
	struct mem_kv *kv;
	enum kv_file file;
	struct mem_node *node; /* while the map has not changed */
	uint64_t changes;
	struct str key;
	struct mem_cur *next;
};

struct mem_kv {
	struct kv kv;
	struct engine_mem_disk *disk;
	struct undo *last;
	struct mem_cur *cursors;
	uint32_t n_cursors;
	const struct engine_mem_hooks *hooks;
	uint64_t bytes_read;
};

/* Jobs of one lane, one after the other; a lane without order has one job. */
struct lane {
	struct list jobs;
	struct timer timer;
	struct engine_mem *engine;
	uint64_t id;
	bool busy;
	bool once;
	struct lane *spare;
};

struct flush {
	struct list link;
	void (*done)(void *arg);
	void *arg;
	struct flush *spare;
};

struct engine_mem {
	struct engine base;
	uint32_t magic;
	struct arena *arena;
	struct engine_mem_disk *disk;
	struct engine_mem_hooks hooks;
	struct st_segments *segments;
	struct st_gaps *gaps;
	struct st_range_hints *range_hints;
	struct st_packer *packer;
	struct map *lanes;
	struct lane *spare_lane;
	struct flush *spare_flush;
	struct list waiting; /* flushes not begun */
	struct list flushing;
	struct timer flush_timer;
	uint64_t flush_to;
	bool flush_busy;
	size_t outstanding;
};

static const struct kv_ops mem_ops;

/* ---- changes and their undoing ---- */

static struct mem_kv *
mem_kv(struct kv *kv)
{
	return CONTAINER(kv, struct mem_kv, kv);
}

static struct mem_cur *
mem_cur(struct kv_cur *c)
{
	return CONTAINER(c, struct mem_cur, cur);
}

static struct undo *
add_undo(struct mem_kv *kv, enum kv_file f, struct mem_node *n)
{
	struct undo *u = mem_pool_get(&kv->disk->pool, sizeof *u);

	*u = (struct undo){.before = kv->last, .file = f, .node = n};
	kv->last = u;
	return u;
}

static void
take_back(struct engine_mem_disk *d, struct undo *u)
{
	while (u) {
		struct undo *before = u->before;
		struct mem_map *m = &d->files[u->file];

		switch (u->kind) {
		case INSERTED:
			mem_map_unlink(m, u->node);
			mem_node_free(m, u->node);
			break;
		case REPLACED:
			mem_pool_put(
			    &d->pool, u->node->val.p, u->node->val.len);
			u->node->val = u->val;
			break;
		case DELETED:
			mem_map_link(m, u->node);
			break;
		}
		mem_pool_put(&d->pool, u, sizeof *u);
		u = before;
	}
}

/* It is flushed: what it replaced is of no use any more. */
static void
forget(struct engine_mem_disk *d, struct undo *u)
{
	while (u) {
		struct undo *before = u->before;

		if (u->kind == REPLACED)
			mem_pool_put(&d->pool, u->val.p, u->val.len);
		else if (u->kind == DELETED)
			mem_node_free(&d->files[u->file], u->node);
		mem_pool_put(&d->pool, u, sizeof *u);
		u = before;
	}
}

/* ---- inside a job ---- */

static bool
op_get(struct kv *base, enum kv_file f, struct str key, struct str *val)
{
	struct mem_kv *kv = mem_kv(base);
	const struct mem_node *n = mem_map_find(&kv->disk->files[f], key);

	if (base->failed || !n)
		return false;
	*val = n->val;
	return true;
}

static void
op_put(struct kv *base, enum kv_file f, struct str key, struct str val)
{
	struct mem_kv *kv = mem_kv(base);
	struct mem_map *m = &kv->disk->files[f];
	struct mem_node *n = mem_map_find(m, key);
	struct undo *u;

	if (base->failed)
		return;
	if (!n) {
		n = mem_node_new(m, key, val);
		mem_map_link(m, n);
		add_undo(kv, f, n)->kind = INSERTED;
		return;
	}
	if (base->only_new) {
		base->only_new = false;
		return;
	}
	u = add_undo(kv, f, n);
	u->kind = REPLACED;
	u->val = n->val;
	n->val = mem_pool_str(&kv->disk->pool, val);
}

static void
delete_node(struct mem_kv *kv, enum kv_file f, struct mem_node *n)
{
	mem_map_unlink(&kv->disk->files[f], n);
	add_undo(kv, f, n)->kind = DELETED;
}

static void
op_del(struct kv *base, enum kv_file f, struct str key)
{
	struct mem_kv *kv = mem_kv(base);
	struct mem_node *n = mem_map_find(&kv->disk->files[f], key);

	if (n && !base->failed)
		delete_node(kv, f, n);
}

static void
op_del_range(struct kv *base, enum kv_file f, struct str from, struct str to)
{
	struct mem_kv *kv = mem_kv(base);
	struct mem_node *n;

	while (!base->failed && (n = mem_map_from(&kv->disk->files[f], from)) &&
	       str_cmp(n->key, to) < 0)
		delete_node(kv, f, n);
}

static struct kv_cur *
op_open(struct kv *base, enum kv_file f)
{
	struct mem_kv *kv = mem_kv(base);
	struct mem_cur *c = mem_pool_get(&kv->disk->pool, sizeof *c);

	ASSERT(kv->n_cursors < KV_ENGINE_CURSORS_MAX);
	*c = (struct mem_cur){
	    .cur.ops = &mem_ops, .kv = kv, .file = f, .next = kv->cursors};
	kv->cursors = c;
	kv->n_cursors++;
	return &c->cur;
}

static bool
stand_on(struct mem_cur *c, struct mem_node *n, struct str *k, struct str *v)
{
	struct engine_mem_disk *d = c->kv->disk;
	struct str old = c->key;

	if (c->kv->kv.failed || !n)
		return false;
	c->key = mem_pool_str(&d->pool, n->key);
	mem_pool_put(&d->pool, old.p, old.len);
	c->node = n;
	c->changes = d->files[c->file].changes;
	*k = c->key;
	*v = n->val;
	return true;
}

static bool
op_seek(struct kv_cur *base, struct str key, struct str *k, struct str *v)
{
	struct mem_cur *c = mem_cur(base);

	return stand_on(
	    c, mem_map_from(&c->kv->disk->files[c->file], key), k, v);
}

static bool
op_seek_before(
    struct kv_cur *base, struct str key, struct str *k, struct str *v)
{
	struct mem_cur *c = mem_cur(base);

	return stand_on(
	    c, mem_map_below(&c->kv->disk->files[c->file], key), k, v);
}

static bool
op_next(struct kv_cur *base, struct str *k, struct str *v)
{
	struct mem_cur *c = mem_cur(base);
	struct mem_map *m = &c->kv->disk->files[c->file];

	return stand_on(c,
	    c->node && c->changes == m->changes ? c->node->next[0]
						: mem_map_above(m, c->key),
	    k, v);
}

static bool
op_prev(struct kv_cur *base, struct str *k, struct str *v)
{
	return op_seek_before(base, mem_cur(base)->key, k, v);
}

static void
op_close(struct kv_cur *base)
{
	struct mem_cur *c = mem_cur(base), **at = &c->kv->cursors;
	struct mem_pool *pool = &c->kv->disk->pool;

	while (*at && *at != c)
		at = &(*at)->next;
	ASSERT(*at == c);
	*at = c->next;
	c->kv->n_cursors--;
	mem_pool_put(pool, c->key.p, c->key.len);
	mem_pool_put(pool, c, sizeof *c);
}

/* There is no cache to fill. */
static void
op_prefetch(struct kv *base, enum kv_file f, struct str key)
{
	ASSERT(key.len > 0 && key.len <= KV_PREFETCH_KEY_MAX);
	(void)mem_map_find(&mem_kv(base)->disk->files[f], key);
}

static uint64_t
op_bytes_read(struct kv *base)
{
	struct mem_kv *kv = mem_kv(base);

	if (kv->hooks->read_bytes)
		kv->bytes_read += kv->hooks->read_bytes(kv->hooks->arg);
	return kv->bytes_read;
}

static const struct kv_ops mem_ops = {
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
    .prefetch = op_prefetch,
    .bytes_read = op_bytes_read,
};

/* ---- jobs ---- */

static void
attempt(struct mem_kv *kv, struct engine_mem *e, const struct engine_job *job)
{
	*kv = (struct mem_kv){
	    .kv = {.ops = &mem_ops, .world = e->base.world}, .disk = e->disk};
	kv->kv.engine = &e->base;
	kv->kv.checksums = job->checksums;
	kv->kv.range_hints = e->range_hints;
	st_segments_begin(&kv->kv.cached, e->segments);
	st_gaps_begin(&kv->kv.gaps, e->gaps, job->kind == ENGINE_READ);
	kv->hooks = &e->hooks;
	st_packer_prepare(e->packer);
	st_packer_begin(e->packer, &kv->kv);
	st_change_buffer_begin(&kv->kv, e->base.change_buffer,
	    st_change_buffer_epoch(e->base.change_buffer));
	job->run(&kv->kv, job->arg);
	st_packer_finish(e->packer);
	while (kv->cursors)
		op_close(&kv->cursors->cur);
	kv_end(&kv->kv);
	st_segments_end(&kv->kv.cached);
	st_gaps_end(&kv->kv.gaps);
}

static void
commit(struct engine_mem *e, struct mem_kv *kv)
{
	struct engine_mem_disk *d = e->disk;
	struct txn *t;

	if (!kv->last)
		return;
	t = mem_pool_get(&d->pool, sizeof *t);
	*t = (struct txn){.number = ++d->committed, .last = kv->last};
	list_push(&d->unflushed, &t->link);
	d->n_unflushed++;
}

/* Attempts do not overlap here, so only the hooks make one fail. */
static void
end_attempt(struct engine_mem *e, struct mem_kv *kv, bool commits)
{
	st_packer_end(e->packer, commits);
	st_change_buffer_end(&kv->kv, commits);
	if (commits)
		commit(e, kv);
	else
		take_back(e->disk, kv->last);
}

/* A job that has changed a pack fails twice, so that it unpacks that. */
static void
fail_attempts(struct engine_mem *e, const struct engine_job *job)
{
	struct engine_job remedy;
	struct mem_kv kv;
	bool has_edited;

	attempt(&kv, e, job);
	has_edited = st_packer_may_be_blocked(e->packer);
	end_attempt(e, &kv, false);
	if (!has_edited)
		return;
	attempt(&kv, e, job);
	end_attempt(e, &kv, false);
	while (st_packer_next_remedy(e->packer, &remedy)) {
		attempt(&kv, e, &remedy);
		end_attempt(e, &kv, true);
	}
}

static void
run_job(struct engine_mem *e, struct engine_job *job)
{
	const struct engine_mem_hooks *h = &e->hooks;
	struct mem_kv kv;

	if (job->kind == ENGINE_WRITE && h->space &&
	    h->space(h->arg) == ENGINE_MEM_FULL) {
		job->result = ENGINE_FULL;
		return;
	}
	if (!engine_is_disk_bound(&e->base) && h->disk_wait_us) {
		uint64_t us = h->disk_wait_us(h->arg);

		if (us)
			engine_note_disk_wait(&e->base, us);
	}
	if (h->conflict && h->conflict(h->arg))
		fail_attempts(e, job);
	attempt(&kv, e, job);
	ASSERT(job->kind == ENGINE_WRITE || !kv.last);
	job->result = kv_result(&kv.kv, job->kind);
	end_attempt(e, &kv, !kv.kv.aborted);
	st_packer_job_done(e->packer);
}

static uint64_t
after(struct engine_mem *e, enum engine_mem_step step, uint64_t lane)
{
	uint64_t delay =
	    e->hooks.delay_us ? e->hooks.delay_us(e->hooks.arg, step, lane) : 0;

	return world_mono_us(e->base.world) + delay;
}

static void run_ev(void *arg);
static void mem_flush(struct engine *base, void (*done)(void *arg), void *arg);

static void
lane_next(struct lane *l)
{
	struct engine_mem *e = l->engine;

	l->busy = !list_empty(&l->jobs);
	if (l->busy) {
		timer_set(e->base.world, &l->timer,
		    after(e, ENGINE_MEM_RUN, l->id), run_ev, l);
	} else if (l->once) {
		l->spare = e->spare_lane;
		e->spare_lane = l;
	}
}

static void
done_ev(void *arg)
{
	struct lane *l = arg;
	struct list *at = list_pop(&l->jobs);
	struct engine_job *job;

	ASSERT(at);
	job = LIST_ENTRY(at, struct engine_job, link);
	l->engine->outstanding--;
	lane_next(l);
	job->done(job->arg, job->result);
}

/* Of the running job. A process runs one at a time. */
static uint64_t spent_us;

void
engine_mem_spend(uint64_t us)
{
	spent_us += us;
}

static void
run_ev(void *arg)
{
	struct lane *l = arg;
	struct engine_mem *e = l->engine;

	const struct engine_job *job =
	    LIST_ENTRY(l->jobs.next, struct engine_job, link);

	ASSERT(e->magic == ENGINE_MAGIC);
	spent_us = 0;
	run_job(e, LIST_ENTRY(l->jobs.next, struct engine_job, link));
	if (job->durable) {
		mem_flush(&e->base, done_ev, l);
		return;
	}
	timer_set(e->base.world, &l->timer,
	    after(e, ENGINE_MEM_DONE, l->id) + spent_us, done_ev, l);
}

static struct lane *
lane_of(struct engine_mem *e, uint64_t id)
{
	struct lane *l = NULL;

	if (id == ENGINE_LANE_BACKGROUND)
		id = ENGINE_LANE_POOL;
	if (id == ENGINE_LANE_RESERVED)
		id = ENGINE_LANE_ANY;
	if (id == ENGINE_LANE_ANY) {
		l = e->spare_lane;
		if (l)
			e->spare_lane = l->spare;
	} else {
		l = map_get(e->lanes, MAP_KEY(&id));
	}
	if (l)
		return l;
	l = NEW(e->arena, struct lane);
	list_init(&l->jobs);
	l->engine = e;
	l->id = id;
	l->once = id == ENGINE_LANE_ANY;
	if (!l->once)
		map_put(e->lanes, MAP_KEY(&id), l);
	return l;
}

static struct engine_mem *
engine_mem(const struct engine *base)
{
	struct engine_mem *e =
	    CONTAINER((uintptr_t)base, struct engine_mem, base);

	ASSERT(e->magic == ENGINE_MAGIC);
	return e;
}

static void
mem_submit(struct engine *base, struct engine_job *job)
{
	struct engine_mem *e = engine_mem(base);
	struct lane *l = lane_of(e, job->lane);

	e->outstanding++;
	list_push(&l->jobs, &job->link);
	if (!l->busy)
		lane_next(l);
}

/* ---- flushes ---- */

static void flush_next(struct engine_mem *e);

static void
flushed_ev(void *arg)
{
	struct engine_mem *e = arg;
	struct engine_mem_disk *d = e->disk;
	struct list done, *at;

	if (e->hooks.io_error && e->hooks.io_error(e->hooks.arg)) {
		e->hooks.died(e->hooks.arg);
		return;
	}
	while (!list_empty(&d->unflushed)) {
		struct txn *t = LIST_ENTRY(d->unflushed.next, struct txn, link);

		if (t->number > e->flush_to)
			break;
		list_del(&t->link);
		d->n_unflushed--;
		forget(d, t->last);
		mem_pool_put(&d->pool, t, sizeof *t);
	}
	list_init(&done);
	while ((at = list_pop(&e->flushing)))
		list_push(&done, at);
	e->flush_busy = false;
	flush_next(e);
	while ((at = list_pop(&done))) {
		struct flush *f = LIST_ENTRY(at, struct flush, link);
		struct flush copy = *f;

		f->spare = e->spare_flush;
		e->spare_flush = f;
		e->outstanding--;
		copy.done(copy.arg);
	}
}

static void
flush_next(struct engine_mem *e)
{
	struct list *at;

	if (e->flush_busy || list_empty(&e->waiting))
		return;
	e->flush_busy = true;
	while ((at = list_pop(&e->waiting)))
		list_push(&e->flushing, at);
	e->flush_to = e->disk->committed;
	timer_set(e->base.world, &e->flush_timer, after(e, ENGINE_MEM_FLUSH, 0),
	    flushed_ev, e);
}

static void
mem_flush(struct engine *base, void (*done)(void *arg), void *arg)
{
	struct engine_mem *e = engine_mem(base);
	struct flush *f = e->spare_flush;

	if (f)
		e->spare_flush = f->spare;
	else
		f = NEW(e->arena, struct flush);
	*f = (struct flush){.done = done, .arg = arg};
	e->outstanding++;
	list_push(&e->waiting, &f->link);
	flush_next(e);
}

/* ---- the rest ---- */

static enum engine_room
mem_room(const struct engine *base)
{
	const struct engine_mem *e = engine_mem(base);
	enum engine_mem_space space =
	    e->hooks.space ? e->hooks.space(e->hooks.arg) : ENGINE_MEM_ROOM;

	if (space == ENGINE_MEM_ROOM)
		return ENGINE_ROOM_OK;
	return space == ENGINE_MEM_LOW ? ENGINE_ROOM_LOW : ENGINE_ROOM_NONE;
}

static void
mem_close(struct engine *base)
{
	struct engine_mem *e = engine_mem(base);

	ASSERT(e->outstanding == 0);
	e->magic = 0;
}

static const struct engine_ops mem_engine_ops = {
    .submit = mem_submit,
    .flush = mem_flush,
    .close = mem_close,
    .room = mem_room,
};

struct engine_mem_disk *
engine_mem_disk_new(struct arena *a)
{
	struct arena *own = arena_new(a, "disk");
	struct engine_mem_disk *d = NEW(own, struct engine_mem_disk);

	d->arena = own;
	d->pool.arena = own;
	for (int f = 0; f < KV_FILES; f++)
		mem_map_init(&d->files[f], &d->pool,
		    0x9e3779b97f4a7c15u * (uint64_t)(f + 1));
	list_init(&d->unflushed);
	return d;
}

struct err *
engine_mem_open(struct world *w, struct arena *a, struct engine_mem_disk *disk,
    const struct engine_mem_hooks *hooks, struct engine **out)
{
	struct arena *own = arena_new(w->arena, "engine");
	struct engine_mem *e = NEW(own, struct engine_mem);

	(void)a;
	e->base.ops = &mem_engine_ops;
	e->base.world = w;
	e->magic = ENGINE_MAGIC;
	e->arena = own;
	e->disk = disk;
	if (hooks)
		e->hooks = *hooks;
	e->segments = st_segments_new(own, SCAN_CACHE_BYTES);
	e->gaps = st_gaps_new(own, SCAN_CACHE_BYTES);
	e->range_hints = st_range_hints_new(own);
	e->base.change_buffer = st_change_buffer_new(own);
	e->base.packs = st_packs_new(own);
	e->packer = st_packer_new(own, e->base.packs, &mem_ops);
	e->lanes = map_new(own);
	list_init(&e->waiting);
	list_init(&e->flushing);
	*out = &e->base;
	return NULL;
}

static void
keep_all(struct engine_mem_disk *d)
{
	while (!list_empty(&d->unflushed)) {
		struct txn *t = LIST_ENTRY(d->unflushed.next, struct txn, link);

		list_del(&t->link);
		forget(d, t->last);
		mem_pool_put(&d->pool, t, sizeof *t);
	}
	d->n_unflushed = 0;
}

size_t
engine_mem_crash(struct engine_mem_disk *d, uint64_t seed)
{
	uint64_t x = seed * 0x9e3779b97f4a7c15u;
	size_t keep, lost = 0;

	x ^= x >> 29;
	x *= 0xbf58476d1ce4e5b9u;
	x ^= x >> 32;
	keep = (size_t)(x % (d->n_unflushed + 1));
	while (d->n_unflushed > keep) {
		struct txn *t = LIST_ENTRY(d->unflushed.prev, struct txn, link);

		list_del(&t->link);
		d->n_unflushed--;
		lost++;
		take_back(d, t->last);
		mem_pool_put(&d->pool, t, sizeof *t);
	}
	/* What is left came through: it is on disk now. */
	keep_all(d);
	return lost;
}

size_t
engine_mem_unflushed(const struct engine_mem_disk *d)
{
	return d->n_unflushed;
}

/* Translates an interleaved key as storage/engine/kv.c does: to its stored
 * form, or back if the stored value is given. */
static struct str
with_slot(struct buf *b, enum kv_file f, struct str key, struct str *val)
{
	struct cur c = cur_of(val ? *val : STR_NONE);

	if (f > KV_INDEX || !cl_key_is_interleaved(key))
		return key;
	b->len = 0;
	buf_put(b, key.p, sizeof(uint32_t));
	buf_be16(b, val ? cur_be16(&c) : CL_SLOT_INTERLEAVED);
	buf_str(b, str_skip(key, CL_KEY_PREFIX));
	if (val)
		*val = cur_bytes(&c, c.left);
	return buf_view(b);
}

/* The range tombstones of one table, for a walk in key order. */
struct ranges {
	struct arena *arena;
	const struct engine_mem_disk *disk;
	uint32_t table;
	struct st_range_tombstone *list;
	uint32_t n, cap;
	/* Those in [ended, begun) have the key. The rest ascend by start. */
	uint32_t ended, begun;
};

static int
by_start(const void *a, const void *b)
{
	const struct st_range_tombstone *x = a, *y = b;

	return str_cmp(x->start, y->start);
}

static void
load_ranges(struct ranges *x, uint32_t table)
{
	struct st_range_tombstone r;
	struct buf from;

	buf_init(&from, x->arena);
	buf_u8(&from, ST_RANGE_RECORD);
	buf_be32(&from, x->table = table);
	x->n = x->ended = x->begun = 0;
	for (const struct mem_node *n =
		 mem_map_from(&x->disk->files[KV_META], buf_view(&from));
	     n && st_range_decode(n->key, n->val, &r) && r.table == table;
	     n = n->next[0]) {
		x->list =
		    arena_more(x->arena, x->list, x->n, &x->cap, sizeof r);
		x->list[x->n++] = r;
	}
	if (x->n)
		qsort(x->list, x->n, sizeof r, by_start);
}

static void
advance_ranges(struct ranges *x, uint32_t table, struct str pk)
{
	if (table != x->table)
		load_ranges(x, table);
	while (x->begun < x->n && str_cmp(x->list[x->begun].start, pk) <= 0)
		x->begun++;
	for (uint32_t i = x->ended; i < x->begun; i++)
		if (str_cmp(x->list[i].end, pk) <= 0)
			x->list[i] = x->list[x->ended++];
}

/* The row as a job reads it. This allows for any overlap of ranges, and so
 * checks the lookups of range_tombstones.c and their first invariant. */
static struct str
as_read(struct ranges *x, struct str key, struct str row, uint8_t *tombstone)
{
	struct str read = row, pk;
	struct cl_row_head h;
	uint32_t table;
	uint16_t slot;

	if (!cl_key_split(key, &table, &slot, &pk) || !cl_row_head(row, &h) ||
	    (h.flags & CL_ROW_TOMBSTONE))
		return row;
	advance_ranges(x, table, pk);
	for (uint32_t i = x->ended; i < x->begun; i++) {
		const struct st_range_tombstone r = x->list[i];

		if (!cl_span_has(r.span, slot) || h.stamp >= r.stamp)
			continue;
		ASSERT(read.p == row.p);
		tombstone[0] = CL_ROW_FORMAT;
		tombstone[1] = CL_ROW_TOMBSTONE;
		cl_row_set_stamp(tombstone, r.stamp);
		read = str_of(tombstone, CL_ROW_HEADER);
	}
	return read;
}

/* A walk through the stored records of a file, with those in packs. */
struct stored {
	const struct mem_node *node;
	bool packed;
	uint32_t at;
	struct st_pack pack;
	struct str key, val;
};

static bool
is_pack(enum kv_file f, const struct mem_node *n, struct st_pack *pack)
{
	return n && f <= KV_INDEX && st_pack_decode(n->key, n->val, pack);
}

static void
show_stored(struct stored *s)
{
	if (!s->node)
		return;
	s->key = s->packed ? st_pack_key(&s->pack, s->at) : s->node->key;
	s->val = s->packed ? st_pack_value(&s->pack, s->at) : s->node->val;
}

static void
stored_from(struct stored *s, const struct engine_mem_disk *d, enum kv_file f,
    struct str from)
{
	s->node = mem_map_from(&d->files[f], from);
	s->packed = is_pack(f, s->node, &s->pack);
	s->at = s->packed ? st_pack_find(&s->pack, from) : 0;
	show_stored(s);
}

/* It checks that nothing lies within a pack, the first invariant of packs.h. */
static void
next_stored(struct stored *s, enum kv_file f)
{
	struct str previous = s->key;

	if (!s->packed || ++s->at == s->pack.n) {
		s->node = s->node->next[0];
		s->packed = is_pack(f, s->node, &s->pack);
		s->at = 0;
	}
	show_stored(s);
	ASSERT(!s->node || str_cmp(previous, s->key) < 0);
}

/* The same, with the change buffer. */
struct records {
	enum kv_file file;
	struct stored stored;
	const struct mem_node *buffered;
};

static void
records_from(struct records *r, const struct engine_mem_disk *d,
    struct arena *a, enum kv_file f, struct str from)
{
	r->file = f;
	r->buffered = mem_buffered_from(a, &d->files[KV_META], f, from);
	stored_from(&r->stored, d, f, from);
}

static bool
next_record(struct records *r, struct str *key, struct str *val)
{
	while (r->buffered) {
		const struct mem_node *n = r->buffered;
		int order;

		*key = n->key;
		order = r->stored.node ? str_cmp(*key, r->stored.key) : -1;
		if (order > 0)
			break;
		r->buffered = n->next[0];
		if (!order)
			next_stored(&r->stored, r->file);
		if (str_eq(n->val, ST_BUFFERED_REMOVAL))
			continue;
		*val = str_skip(n->val, 1);
		return true;
	}
	if (!r->stored.node)
		return false;
	*key = r->stored.key;
	*val = r->stored.val;
	next_stored(&r->stored, r->file);
	return true;
}

void
engine_mem_each(const struct engine_mem_disk *d, enum kv_file f,
    struct str from, bool (*fn)(void *arg, struct str key, struct str val),
    void *arg)
{
	struct arena *a = arena_new(NULL, "keys");
	struct ranges ranges = {a, .disk = d};
	struct str stored, val;
	struct records r;
	struct buf key;

	buf_init(&key, a);
	records_from(&r, d, a, f, with_slot(&key, f, from, NULL));
	while (next_record(&r, &stored, &val)) {
		struct str k = with_slot(&key, f, stored, &val);
		uint8_t tombstone[CL_ROW_HEADER];

		if (f == KV_ROWS && st_has_checksum(val))
			val = str_skip(val, ST_CHECKSUM_BYTES);
		if (f == KV_ROWS)
			val = as_read(&ranges, k, val, tombstone);
		if (!fn(arg, k, val))
			break;
	}
	arena_free(a);
}

/* Makes the records of a pack loose if it covers the stored key. No crash could
 * undo a transaction afterwards, so all become durable. */
static void
unpack(struct engine_mem_disk *d, enum kv_file f, struct str key)
{
	struct mem_map *m = &d->files[f];
	struct mem_node *n = mem_map_from(m, key);
	struct st_pack pack;

	if (!is_pack(f, n, &pack) || str_cmp(key, st_pack_key(&pack, 0)) < 0)
		return;
	keep_all(d);
	mem_map_unlink(m, n);
	for (uint32_t i = 0; i < pack.n; i++)
		mem_map_link(m, mem_node_new(m, st_pack_key(&pack, i),
				    st_pack_value(&pack, i)));
}

void
engine_mem_add(
    struct engine_mem_disk *d, enum kv_file f, struct str key, struct str val)
{
	unpack(d, f, key);
	ASSERT(!mem_map_find(&d->files[f], key));
	mem_map_link(&d->files[f], mem_node_new(&d->files[f], key, val));
}

struct engine_mem_disk *
engine_mem_copy(struct arena *a, const struct engine_mem_disk *d)
{
	struct engine_mem_disk *copy = engine_mem_disk_new(a);

	for (unsigned f = 0; f < KV_FILES; f++)
		for (const struct mem_node *n =
			 mem_map_from(&d->files[f], STR(""));
		     n; n = n->next[0])
			engine_mem_add(copy, f, n->key, n->val);
	return copy;
}

static struct str
as_stored(struct arena *a, enum kv_file f, struct str key)
{
	struct buf stored;

	buf_init(&stored, a);
	return with_slot(&stored, f, key, NULL);
}

static struct mem_node *
find_loose(struct engine_mem_disk *d, enum kv_file f, struct str key)
{
	struct arena *a = arena_new(NULL, "key");
	struct mem_node *n;

	key = as_stored(a, f, key);
	unpack(d, f, key);
	n = mem_map_find(&d->files[f], key);
	arena_free(a);
	return n;
}

struct str
engine_mem_stored(
    const struct engine_mem_disk *d, enum kv_file f, struct str key)
{
	struct arena *a = arena_new(NULL, "key");
	struct stored s;
	bool found;

	key = as_stored(a, f, key);
	stored_from(&s, d, f, key);
	found = s.node && str_eq(s.key, key);
	arena_free(a);
	return found ? s.val : STR_NONE;
}

void
engine_mem_each_stored(const struct engine_mem_disk *d, enum kv_file f,
    void (*fn)(void *arg, struct str key, struct str val), void *arg)
{
	struct stored s;

	for (stored_from(&s, d, f, STR("")); s.node; next_stored(&s, f))
		fn(arg, s.key, s.val);
}

struct str
engine_mem_pack(const struct engine_mem_disk *d, enum kv_file f, struct str key)
{
	struct arena *a = arena_new(NULL, "key");
	struct stored s;

	stored_from(&s, d, f, as_stored(a, f, key));
	arena_free(a);
	return s.packed ? s.node->val : STR_NONE;
}

void
engine_mem_forge(struct engine_mem_disk *d, enum kv_file f, struct str key,
    struct str new_key, struct str stored)
{
	struct mem_node *n = find_loose(d, f, key);
	struct str val = mem_pool_str(&d->pool, stored);

	ASSERT(n && (!new_key.len || new_key.len == key.len));
	mem_map_unlink(&d->files[f], n);
	if (new_key.len) {
		unpack(d, f, new_key);
		memcpy((char *)(uintptr_t)n->key.p, new_key.p, new_key.len);
	}
	mem_pool_put(&d->pool, n->val.p, n->val.len);
	n->val = val;
	mem_map_link(&d->files[f], n);
}

static size_t
slot_bytes(enum kv_file f, struct str key)
{
	return f <= KV_INDEX && cl_key_is_interleaved(key) ? sizeof(uint16_t)
							   : 0;
}

void
engine_mem_strip(struct engine_mem_disk *d, struct str key)
{
	struct str stored = engine_mem_stored(d, KV_ROWS, key);
	size_t at = slot_bytes(KV_ROWS, key);
	struct buf b;

	if (!st_has_checksum(str_skip(stored, at)))
		return;
	buf_init(&b, d->arena);
	buf_put(&b, stored.p, at);
	buf_str(&b, str_skip(stored, at + ST_CHECKSUM_BYTES));
	engine_mem_forge(d, KV_ROWS, key, STR_NONE, buf_view(&b));
}

void
engine_mem_damage(
    struct engine_mem_disk *d, enum kv_file f, struct str key, size_t at)
{
	struct str val =
	    str_skip(engine_mem_stored(d, f, key), slot_bytes(f, key));

	if (f == KV_ROWS && st_has_checksum(val))
		at += ST_CHECKSUM_BYTES;
	ASSERT(at < val.len);
	((uint8_t *)(uintptr_t)val.p)[at] ^= 1;
}

uint64_t
engine_mem_digest(const struct engine_mem_disk *d)
{
	XXH64_hash_t h = 0;

	for (int f = 0; f < KV_FILES; f++)
		for (const struct mem_node *n = d->files[f].head->next[0]; n;
		     n = n->next[0]) {
			h = XXH3_64bits_withSeed(n->key.p, n->key.len, h + 1);
			h = XXH3_64bits_withSeed(n->val.p, n->val.len, h);
		}
	return h;
}
