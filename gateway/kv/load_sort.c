/* The sorted runs are lists in an arena that spills. Unlike a file, that loses
 * no record when the disk is full. */
#include "gateway/kv/load_sort.h"

#include "base/arena_evict.h"
#include "base/map.h"
#include "base/sorter.h"
#include "gateway/worker/worker.h"

/* A round may change all pages of the earlier ones. So it takes a multiple of
 * their scattered bytes, and all passes together cost little more than the
 * last. Ordered keys keep the rounds short. */
#define GROWTH 7u
/* A rewrite has three users of the room, and nodes may be on the same disk. */
#define MEMORY_SHARE 4u
#define LIMIT_SHARE  4u
#define DISK_SHARE   8u

#define RESIDENT_BYTES (16u << 20) /* of the runs on disk */
#define BREATHE_TICKS  64u

struct record {
	struct record *next;
	uint32_t len;
	char bytes[];
};

struct run {
	struct gw_load_sort *owner;
	struct record *first, **end;
};

struct gw_load_sort {
	struct arena *arena, *runs;
	struct gw_stmt *stmt;
	struct sorter *sorter;
	struct spill room;
	size_t tag_bytes, run_bytes, resident;
	struct buf record;
	struct map *highest; /* a struct buf for each stream */
	uint64_t scattered;  /* bytes that were behind when they were taken */
	uint64_t count, bytes, limit; /* of this round */
	uint32_t ticks;
	bool lacks_room, reading;
};

struct spill
gw_load_sort_room(const struct gw_stmt *s)
{
	struct spill room = s->worker->conf->spill;
	uint64_t share = room.dir ? spill_available(room.dir) / DISK_SHARE : 0;

	room.memory /= MEMORY_SHARE;
	room.disk /= LIMIT_SHARE;
	if (room.disk > share)
		room.disk = share;
	return room;
}

/* ---- runs ---- */

static void
touch(struct gw_load_sort *s, const struct record *x)
{
	s->resident += sizeof *x + x->len;
	if (s->resident < RESIDENT_BYTES)
		return;
	arena_evict(s->runs);
	s->resident = 0;
}

static void *
op_begin(void *owner, struct arena *a)
{
	struct run *r = NEW(a, struct run);

	r->owner = owner;
	r->end = &r->first;
	return r;
}

static struct err *
op_write(void *run, struct str record)
{
	struct run *r = run;
	struct gw_load_sort *s = r->owner;
	size_t memory = arena_bytes(s->runs);
	struct record *x = arena_alloc_raw(s->runs, sizeof *x + record.len);

	s->lacks_room |=
	    memory >= s->room.memory && arena_bytes(s->runs) > memory;
	x->next = NULL;
	x->len = (uint32_t)record.len;
	memcpy(x->bytes, record.p, record.len);
	*r->end = x;
	r->end = &x->next;
	touch(s, x);
	return NULL;
}

static struct err *
op_finish(void *run)
{
	(void)run;
	return NULL;
}

static struct err *
op_read(void *run, struct str *record)
{
	struct run *r = run;
	const struct record *x = r->first;

	*record = x ? str_of(x->bytes, x->len) : STR_NONE;
	if (x) {
		r->first = x->next;
		touch(r->owner, x);
	}
	return NULL;
}

static struct err *
op_corrupt(void *owner)
{
	const struct gw_load_sort *s = owner;

	return ERR(s->arena, ERRCODE_DATA_CORRUPTED,
	    "a temporary file of sorted rows is corrupt");
}

static struct err *
op_tick(void *owner)
{
	struct gw_load_sort *s = owner;

	return ++s->ticks % BREATHE_TICKS ? NULL
					  : gw_stmt_breathe(s->stmt, s->arena);
}

/* ---- rounds ---- */

static void
begin_round(struct gw_load_sort *s)
{
	sorter_reset(s->sorter);
	arena_reset(s->runs);
	s->room = gw_load_sort_room(s->stmt);
	arena_spill(s->runs, &s->room);
	s->count = s->bytes = 0;
	s->limit = GW_ROUND_BATCHES * s->stmt->worker->conf->insert_batch +
		   GROWTH * s->scattered;
	s->lacks_room = s->reading = false;
}

struct gw_load_sort *
gw_load_sort_new(struct arena *a, struct gw_stmt *stmt, size_t tag_bytes)
{
	static const struct sorter_ops ops = {
	    op_begin, op_write, op_finish, op_read, op_corrupt, op_tick};
	struct gw_load_sort *s = NEW(a, struct gw_load_sort);

	*s = (struct gw_load_sort){.arena = a,
	    .runs = arena_new(a, "sorted rows"),
	    .stmt = stmt,
	    .sorter = sorter_new(a, &ops, s, 0),
	    .tag_bytes = tag_bytes,
	    .run_bytes = stmt->worker->conf->insert_batch,
	    .highest = map_new(a)};
	buf_init(&s->record, a);
	begin_round(s);
	if (s->room.memory && s->run_bytes > s->room.memory)
		s->run_bytes = s->room.memory;
	return s;
}

bool
gw_load_sort_is_behind(
    const struct gw_load_sort *s, uint32_t stream, struct str key)
{
	const struct buf *highest = map_get(s->highest, MAP_KEY(&stream));

	return highest && str_cmp(key, buf_view(highest)) <= 0;
}

/* Returns false if the key is behind. */
static bool
advance(struct gw_load_sort *s, uint32_t stream, struct str key)
{
	struct buf *highest = map_get(s->highest, MAP_KEY(&stream));

	if (highest && str_cmp(key, buf_view(highest)) <= 0)
		return false;
	if (!highest) {
		highest = NEW(s->arena, struct buf);
		buf_init(highest, s->arena);
		map_put(s->highest, MAP_KEY(&stream), highest);
	}
	buf_set(highest, key);
	return true;
}

void
gw_load_sort_pass(struct gw_load_sort *s, uint32_t stream, struct str key)
{
	(void)advance(s, stream, key);
}

struct err *
gw_load_sort_add(struct gw_load_sort *s, uint32_t stream, struct str key,
    struct str value, const void *tag)
{
	size_t key_bytes = sizeof stream + key.len;
	struct buf *b = &s->record;

	ASSERT(!s->reading);
	b->len = 0;
	buf_be32(b, stream);
	buf_str(b, key);
	buf_put(b, tag, s->tag_bytes);
	buf_str(b, value);
	s->count++;
	s->bytes += b->len;
	TRY(sorter_add(s->sorter, str_of(b->p, key_bytes),
	    str_skip(buf_view(b), key_bytes)));
	return sorter_memory(s->sorter) < s->run_bytes
		   ? NULL
		   : sorter_spill(s->sorter);
}

uint64_t
gw_load_sort_count(const struct gw_load_sort *s)
{
	return s->count;
}

bool
gw_load_sort_is_full(const struct gw_load_sort *s)
{
	return s->lacks_room || s->bytes >= s->limit;
}

bool
gw_load_sort_lacks_room(const struct gw_load_sort *s)
{
	return s->lacks_room;
}

struct err *
gw_load_sort_next(
    struct gw_load_sort *s, struct str *key, struct str *value, void *tag)
{
	struct cur head;
	size_t bytes;

	if (!s->reading)
		TRY(sorter_finish(s->sorter, UINT32_MAX));
	s->reading = true;
	TRY(sorter_next(s->sorter, key, value));
	if (!key->p) {
		begin_round(s);
		return NULL;
	}
	bytes = key->len + value->len;
	head = cur_of(*key);
	memcpy(tag, value->p, s->tag_bytes);
	*key = str_skip(*key, sizeof(uint32_t));
	*value = str_skip(*value, s->tag_bytes);
	if (!advance(s, cur_be32(&head), *key))
		s->scattered += bytes;
	return NULL;
}
