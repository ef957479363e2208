#include "storage/engine/segments.h"

#include <endian.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/err.h"
#include "base/memory.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/chunk.h"

#define RANGES_MAX (1u << 17)
/* A small cache has small segments: one row for each so many bytes. */
#define BYTES_PER_SEGMENT_ROW 8192u
/* New segments leave one in so many bytes to the parts of the old ones. */
#define PARTS_SHARE 8u
/* Only idle ranges are evicted, so that the scan of a table that does not fit
 * keeps a part of the table, and does not copy all of it each time. */
#define IDLE_US            20000000u
#define IDLE_SAME_TABLE_US 600000000u
#define EVICTION_STEPS     64u
/* A segment is dropped when more than one in so many of its keys change. */
#define CHANGED_SHARE    8u
#define CHANGES_MIN      4u
#define CHANGE_BYTES_MAX (256u << 10)
/* A range is filled only if a segment would last for so many scans. */
#define SCANS_TO_PAY 4u
/* Beside a row's bytes: its offsets, its abbreviation and a few vectors. */
#define ROW_OVERHEAD   56u
#define RANGES_SAMPLED 64u

struct content {
	struct st_segment rows;
	struct arena *arena; /* a root */
	atomic_uint references;
	size_t bytes;      /* that the cache is charged; 0: it is not kept */
	struct str common; /* the prefix of all primary keys */
	uint64_t *abbreviated; /* the next eight bytes of each */
	struct st_segment_part *_Atomic parts;
	/* A bit for each row that a change replaces; read without the lock. */
	_Atomic uint64_t replaced[ST_SEGMENT_ROWS / 64];
	/* The rest is under the lock. Readers share the keys and values in
	 * `changed`, so these are never overwritten. */
	struct arena *changed; /* a root, or NULL */
	size_t changed_bytes;  /* its part of `bytes` */
	struct st_segment_change *changes;
	uint32_t n_changes, cap_changes;
	uint64_t wear; /* the changes that scans have been given */
};

/* A range outlives its content, because it has to observe the writes. */
struct range {
	struct arena *arena; /* a root */
	uint32_t table;
	struct str start, end;
	uint64_t writer;
	uint64_t writes;   /* since a scan last asked to fill it */
	uint64_t refusals; /* consecutive scans that found too many writes */
	struct content *content;
	struct list link;
	uint64_t used_us;
};

struct entry {
	uint32_t table;
	uint64_t end; /* abbreviated */
	struct range *range;
};

struct st_segments {
	pthread_mutex_t lock;
	struct arena *arena;   /* a root, for `entries` */
	struct entry *entries; /* in key order, without overlaps */
	uint32_t n, cap;
	struct list ranges; /* the least recently used first */
	uint64_t bytes, bytes_max, now_us;
	uint32_t rows_max, changes_max; /* of a segment */
	struct list writers;            /* running jobs, by their numbers */
	uint64_t last_writer;
	_Atomic uint64_t ended;
};

static struct content *
content_of(const struct st_segment *g)
{
	return CONTAINER((uintptr_t)g, struct content, rows);
}

/* ---- searching ---- */

static inline uint64_t
abbreviate(struct str s)
{
	uint64_t u = 0;

	if (s.len >= sizeof u) {
		memcpy(&u, s.p, sizeof u);
		return be64toh(u);
	}
	for (size_t i = 0; i < s.len; i++)
		u |= (uint64_t)(uint8_t)s.p[i] << (56 - 8 * i);
	return u;
}

static struct str
pk_at(const struct st_segment *g, uint32_t i)
{
	return str_skip(st_segment_key(g, i), CL_KEY_PREFIX);
}

uint32_t
st_segment_search(const struct st_segment *g, struct str pk)
{
	const struct content *c = content_of(g);
	const uint64_t *keys = c->abbreviated;
	uint32_t low = 0, high = g->n;
	uint64_t wanted;

	if (!g->n || !str_has_prefix(pk, c->common))
		return str_cmp(pk, c->common) < 0 ? 0 : g->n;
	wanted = abbreviate(str_skip(pk, c->common.len));
	for (uint32_t n = g->n; n > 1; n -= n / 2)
		low += keys[low + n / 2 - 1] < wanted ? n / 2 : 0;
	low += keys[low] < wanted;
	/* The first of equal abbreviations is usually the answer. */
	for (uint32_t at = low; low < high; at = low + (high - low) / 2)
		if (keys[at] == wanted && str_cmp(pk_at(g, at), pk) < 0)
			low = at + 1;
		else
			high = at;
	return low;
}

/* Returns the first entry that ends after the key. */
static uint32_t
locate(const struct st_segments *c, uint32_t table, struct str pk)
{
	uint64_t wanted = abbreviate(pk);
	uint32_t low = 0, high = c->n;

	while (low < high) {
		uint32_t at = low + (high - low) / 2;
		const struct entry *e = &c->entries[at];

		if (e->table != table  ? e->table < table
		    : e->end != wanted ? e->end < wanted
				       : str_cmp(e->range->end, pk) <= 0)
			low = at + 1;
		else
			high = at;
	}
	return low;
}

static struct range *
range_at(const struct st_segments *c, uint32_t i, uint32_t table)
{
	return i < c->n && c->entries[i].table == table ? c->entries[i].range
							: NULL;
}

/* ---- memory ---- */

static void
account(struct st_segments *c, size_t more, size_t less)
{
	ASSERT(c->bytes >= less);
	c->bytes = c->bytes - less + more;
	metric_set(M_NODE_SCAN_CACHE, (int64_t)c->bytes);
}

void
st_segment_release(const struct st_segment *g)
{
	struct content *c = g ? content_of(g) : NULL;

	if (!c || atomic_fetch_sub(&c->references, 1) > 1)
		return;
	for (struct st_segment_part *p = c->parts, *next; p; p = next) {
		next = p->next;
		arena_free(p->arena);
	}
	arena_free(c->changed);
	arena_free(c->arena);
}

static void
drop_content(struct st_segments *c, struct range *r)
{
	if (!r->content)
		return;
	account(c, 0, r->content->bytes);
	r->content->bytes = 0;
	st_segment_release(&r->content->rows);
	r->content = NULL;
}

static void
drop_range(struct st_segments *c, struct range *r)
{
	uint32_t i = locate(c, r->table, r->start);

	ASSERT(range_at(c, i, r->table) == r);
	memmove(&c->entries[i], &c->entries[i + 1],
	    (--c->n - i) * sizeof *c->entries);
	drop_content(c, r);
	list_del(&r->link);
	account(c, 0, arena_bytes(r->arena));
	arena_free(r->arena);
}

/* Evicts idle ranges until the cache is smaller than `bytes`, if it can. */
static bool
make_room(struct st_segments *c, uint32_t table, uint64_t bytes)
{
	struct list *at = c->ranges.next;

	for (uint32_t i = 0; c->bytes >= bytes || c->n >= RANGES_MAX; i++) {
		struct range *r;

		if (at == &c->ranges || i == EVICTION_STEPS)
			return false;
		r = LIST_ENTRY(at, struct range, link);
		at = at->next;
		if (r->used_us + IDLE_US > c->now_us)
			return false;
		if (r->table != table ||
		    r->used_us + IDLE_SAME_TABLE_US <= c->now_us)
			drop_range(c, r);
	}
	return true;
}

static void
drop_all(struct st_segments *c)
{
	while (c->n)
		drop_range(c, c->entries[c->n - 1].range);
}

static void
destroy(void *arg)
{
	struct st_segments *c = arg;

	drop_all(c);
	arena_free(c->arena);
	pthread_mutex_destroy(&c->lock);
}

struct st_segments *
st_segments_new(struct arena *a, uint64_t bytes)
{
	uint64_t rows = bytes / BYTES_PER_SEGMENT_ROW + 1;
	struct st_segments *c;

	if (!bytes)
		return NULL;
	c = NEW(a, struct st_segments);
	pthread_mutex_init(&c->lock, NULL);
	c->arena = arena_new(NULL, "scan cache");
	c->bytes_max = bytes;
	c->rows_max = rows < ST_SEGMENT_ROWS ? (uint32_t)rows : ST_SEGMENT_ROWS;
	c->changes_max = CHANGES_MIN + c->rows_max / CHANGED_SHARE;
	list_init(&c->ranges);
	list_init(&c->writers);
	arena_cleanup(a, destroy, c);
	return c;
}

/* ---- changed keys ---- */

/* Returns the change of a key, or NULL. *place is its position in the list. */
static struct st_segment_change *
find_change(const struct content *g, struct str key, uint32_t *place)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	uint32_t high = g->n_changes;

	for (*place = 0; *place < high;) {
		uint32_t at = *place + (high - *place) / 2;
		int order =
		    str_cmp(str_skip(g->changes[at].key, CL_KEY_PREFIX), pk);

		if (!order)
			return &g->changes[*place = at];
		if (order < 0)
			*place = at + 1;
		else
			high = at;
	}
	return NULL;
}

static bool
has_room_for(const struct st_segments *c, const struct content *g, size_t bytes)
{
	return g->changed_bytes + bytes <= CHANGE_BYTES_MAX &&
	       c->bytes + bytes <= c->bytes_max;
}

static void
account_changes(struct st_segments *c, struct content *g)
{
	size_t bytes = arena_bytes(g->changed);

	account(c, bytes, g->changed_bytes);
	g->bytes = g->bytes - g->changed_bytes + bytes;
	g->changed_bytes = bytes;
}

/* Returns false if the list is full. */
static bool
list_change(
    struct st_segments *c, struct content *g, struct str key, uint64_t writer)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	uint32_t i, at;
	struct st_segment_change *x = find_change(g, key, &i);

	if (x) {
		x->writer = writer;
		x->known &= mutate("change_outlives_write");
		return true;
	}
	if (g->n_changes == c->changes_max || !has_room_for(c, g, key.len))
		return false;
	if (!g->changed)
		g->changed = arena_new(NULL, "changed keys");
	g->changes = arena_more(
	    g->changed, g->changes, g->n_changes, &g->cap_changes, sizeof *x);
	x = &g->changes[i];
	memmove(x + 1, x, (g->n_changes++ - i) * sizeof *x);
	at = st_segment_search(&g->rows, pk);
	*x = (struct st_segment_change){.key = arena_str(g->changed, key),
	    .writer = writer,
	    .at = at,
	    .replaces = at < g->rows.n && str_eq(pk_at(&g->rows, at), pk)};
	if (x->replaces)
		atomic_fetch_or(&g->replaced[at / 64], UINT64_C(1) << at % 64);
	account_changes(c, g);
	return true;
}

/* For a write that is not listed. */
static void
invalidate(struct st_segments *c, struct range *r)
{
	r->writer = c->last_writer;
	drop_content(c, r);
}

void
st_segment_learn(struct st_segment_job *j, const struct st_segment *rows,
    struct str key, struct str value)
{
	struct st_segments *c = j->cache;
	struct content *g = content_of(rows);
	struct st_segment_change *x;
	uint32_t i;

	pthread_mutex_lock(&c->lock);
	x = find_change(g, key, &i);
	ASSERT(x);
	if (g->bytes && !x->known && has_room_for(c, g, key.len + value.len) &&
	    (x->writer <= j->ended || mutate("change_of_other_moment"))) {
		if (!str_eq(x->key, key))
			x->key = arena_str(g->changed, key);
		x->value = arena_str(g->changed, value);
		x->known = true;
		account_changes(c, g);
	}
	pthread_mutex_unlock(&c->lock);
}

/* ---- jobs ---- */

void
st_segments_begin(struct st_segment_job *j, struct st_segments *cache)
{
	*j = (struct st_segment_job){
	    .cache = cache, .ended = cache ? atomic_load(&cache->ended) : 0};
}

void
st_segments_end(struct st_segment_job *j)
{
	struct st_segments *c = j->cache;
	uint64_t running;

	st_segment_release(j->held);
	j->held = NULL;
	if (!j->number)
		return;
	pthread_mutex_lock(&c->lock);
	list_del(&j->link);
	running = c->last_writer + 1;
	if (!list_empty(&c->writers))
		running =
		    LIST_ENTRY(c->writers.next, struct st_segment_job, link)
			->number;
	atomic_store(&c->ended, running - 1);
	pthread_mutex_unlock(&c->lock);
}

/* The bound of a deleted range may be shorter than a table's id. */
static uint32_t
table_of(struct str key)
{
	return (uint32_t)(abbreviate(key) >> 32);
}

void
st_segments_write(struct st_segment_job *j, struct str first, struct str last)
{
	struct st_segments *c = j->cache;
	uint32_t table = table_of(last), i;
	struct str from = STR_NONE, to = CL_CHUNKS_FROM;
	bool one_key;

	if (!c || mutate("segment_outlives_write"))
		return;
	if (table && table == j->uncached && table == table_of(first))
		return;
	if (cl_key_is_interleaved(first))
		from = str_skip(first, CL_KEY_PREFIX);
	if (cl_key_is_interleaved(last))
		to = str_skip(last, CL_KEY_PREFIX);
	one_key = cl_key_is_interleaved(first) && str_eq(first, last);
	pthread_mutex_lock(&c->lock);
	if (!j->number) {
		j->number = ++c->last_writer;
		list_push(&c->writers, &j->link);
	}
	for (i = locate(c, table_of(first), from);
	     i < c->n && c->entries[i].table <= table; i++) {
		struct range *r = c->entries[i].range;

		if (r->table == table && str_cmp(r->start, to) > 0)
			break;
		r->writes += one_key ? 1 : c->changes_max;
		if (!one_key || !r->content ||
		    !list_change(c, r->content, first, c->last_writer))
			invalidate(c, r);
	}
	if (!range_at(c, i, table) && !(i && range_at(c, i - 1, table)))
		j->uncached = table;
	pthread_mutex_unlock(&c->lock);
}

/* ---- reading ---- */

static bool
is_current(const struct st_segment_job *j, const struct range *r)
{
	return r->writer <= j->ended || mutate("segment_of_other_moment");
}

static const struct st_segment *
acquire(struct st_segment_job *j, struct range *r)
{
	if (r->used_us != j->cache->now_us) {
		r->used_us = j->cache->now_us;
		list_del(&r->link);
		list_push(&j->cache->ranges, &r->link);
	}
	if (!r->content || !is_current(j, r))
		return NULL;
	atomic_fetch_add(&r->content->references, 1);
	return &r->content->rows;
}

bool
st_segments_get(struct st_segment_job *j, struct str key, struct str *row)
{
	struct st_segments *c = j->cache;
	const struct st_segment *g = j->held;
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	uint32_t table = table_of(key), i;

	ASSERT(!j->number);
	if (c && (!g || g->table != table || str_cmp(pk, g->end) >= 0 ||
		     str_cmp(pk, g->start) < 0)) {
		struct range *r;

		st_segment_release(g);
		pthread_mutex_lock(&c->lock);
		r = range_at(c, locate(c, table, pk), table);
		g = j->held = r ? acquire(j, r) : NULL;
		pthread_mutex_unlock(&c->lock);
	}
	if (!g)
		return false;
	i = st_segment_search(g, pk);
	if (i == g->n || !str_eq(pk_at(g, i), pk) ||
	    atomic_load(&content_of(g)->replaced[i / 64]) >> i % 64 & 1)
		return false;
	*row = st_segment_value(g, i);
	return true;
}

/* A changed row costs a scan about as much as copying a row does. */
static void
copy_changes(const struct st_segment_job *j, struct arena *a,
    struct st_segment_lookup *l)
{
	struct content *g = content_of(l->segment);

	if (!g->n_changes)
		return;
	l->n_changes = g->n_changes;
	l->changes =
	    arena_dup(a, g->changes, g->n_changes * sizeof *g->changes);
	for (uint32_t i = 0; i < l->n_changes; i++)
		l->changes[i].known &= l->changes[i].writer <= j->ended;
	if (!l->would_fill || !str_eq(l->start, l->pk))
		return;
	l->worn = g->wear > g->rows.n;
	g->wear = l->worn ? 0 : g->wear + g->n_changes;
}

/* Rows that change too fast are not copied. */
static bool
admits(const struct st_segments *c, struct range *r,
    const struct st_segment_lookup *l)
{
	bool calm = l->segment || r->writes <= c->changes_max / SCANS_TO_PAY;

	if (l->would_fill && str_eq(l->start, l->pk)) {
		r->refusals = calm ? 0 : r->refusals + 1;
		r->writes = 0;
	}
	return calm;
}

void
st_segments_find(
    struct st_segment_job *j, struct arena *a, struct st_segment_lookup *l)
{
	struct st_segments *c = j->cache;
	bool is_short = l->would_fill && memory_is_short();
	bool fills = l->would_fill && !is_short;
	struct range *r;

	l->segment = NULL;
	l->n_changes = 0;
	l->worn = false;
	l->start = l->pk;
	l->end = CL_CHUNKS_FROM;
	pthread_mutex_lock(&c->lock);
	if (is_short)
		drop_all(c);
	if (l->now_us > c->now_us)
		c->now_us = l->now_us;
	r = range_at(c, locate(c, l->table, l->pk), l->table);
	if (r && l->begins_shard && !r->content &&
	    str_cmp(r->start, l->pk) < 0) {
		drop_range(c, r);
		r = range_at(c, locate(c, l->table, l->pk), l->table);
	}
	if (r && str_cmp(r->start, l->pk) > 0) {
		l->end = arena_str(a, r->start);
	} else if (r) {
		l->start = arena_str(a, r->start);
		l->end = arena_str(a, r->end);
		l->segment = acquire(j, r);
		if (l->segment)
			copy_changes(j, a, l);
		fills &= admits(c, r, l) && is_current(j, r);
	}
	/* The successor of a worn segment takes its room. */
	fills = fills &&
		(l->worn || make_room(c, l->table,
				c->bytes_max - c->bytes_max / PARTS_SHARE));
	pthread_mutex_unlock(&c->lock);
	l->fill_rows = fills ? c->rows_max : 0;
}

/* A plain hit rate would keep a table that no scan has read from ever being
 * scanned. */
uint32_t
st_segments_missing(const struct st_segment_job *j, uint32_t table,
    uint64_t rows, uint64_t bytes)
{
	struct st_segments *c = j->cache;
	uint32_t first, n, sampled = 0, calm = 0;
	uint64_t found = 100;

	if (!c)
		return 100;
	bytes += rows * ROW_OVERHEAD;
	if (bytes > c->bytes_max)
		found = 100 * c->bytes_max / bytes;
	pthread_mutex_lock(&c->lock);
	first = locate(c, table, STR_NONE);
	n = locate(c, table, CL_CHUNKS_FROM) - first;
	for (uint32_t i = 0; i < n; i += n / RANGES_SAMPLED + 1, sampled++) {
		const struct range *r = c->entries[first + i].range;

		calm += r->refusals < SCANS_TO_PAY ||
			r->used_us + IDLE_SAME_TABLE_US <= c->now_us;
	}
	pthread_mutex_unlock(&c->lock);
	return (uint32_t)(100 - (sampled ? found * calm / sampled : found));
}

/* ---- filling ---- */

static struct content *
copy_rows(const struct st_segment *g)
{
	struct arena *a = arena_new(NULL, "segment");
	struct content *c = NEW(a, struct content);

	c->arena = a;
	c->references = 1;
	c->rows = *g;
	c->rows.start = arena_str(a, g->start);
	c->rows.end = arena_str(a, g->end);
	c->rows.slots = arena_dup(a, g->slots, g->n_slots * sizeof *g->slots);
	c->rows.bytes = arena_dup(a, g->bytes, g->offsets[2 * g->n]);
	c->rows.offsets =
	    arena_dup(a, g->offsets, (2 * g->n + 1) * sizeof *g->offsets);
	if (!g->n)
		return c;
	c->common = pk_at(&c->rows, 0);
	while (!str_has_prefix(pk_at(g, g->n - 1), c->common))
		c->common.len--;
	c->abbreviated = NEW_N(a, uint64_t, g->n);
	for (uint32_t i = 0; i < g->n; i++)
		c->abbreviated[i] =
		    abbreviate(str_skip(pk_at(g, i), c->common.len));
	return c;
}

/* Inserts a range with the bounds of g, which no other one overlaps. */
static struct range *
place_range(struct st_segments *c, const struct st_segment *g, uint64_t writer)
{
	uint32_t i = locate(c, g->table, g->start);
	struct arena *a = arena_new(NULL, "segment range");
	struct range *r = NEW(a, struct range);

	*r = (struct range){.arena = a,
	    .table = g->table,
	    .start = arena_str(a, g->start),
	    .end = arena_str(a, g->end),
	    .writer = writer,
	    .used_us = c->now_us};
	c->entries =
	    arena_more(c->arena, c->entries, c->n, &c->cap, sizeof *c->entries);
	memmove(&c->entries[i + 1], &c->entries[i],
	    (c->n++ - i) * sizeof *c->entries);
	c->entries[i] = (struct entry){g->table, abbreviate(g->end), r};
	list_push(&c->ranges, &r->link);
	account(c, arena_bytes(a), 0);
	return r;
}

static void
keep(struct st_segments *c, struct range *r, struct content *copy)
{
	r->content = copy;
	copy->references++;
	copy->bytes = arena_bytes(copy->arena);
	account(c, copy->bytes, 0);
}

/* Replaces r by a range with the copy, which may end earlier. The changes that
 * the job may not have seen stay listed, and the others raise the mark. */
static void
refill(struct st_segment_job *j, struct range *r, struct content *copy)
{
	struct st_segments *c = j->cache;
	struct content *old = r->content;
	uint64_t writer = r->writer;

	if (old)
		old->references++;
	drop_range(c, r);
	r = place_range(c, &copy->rows, writer);
	keep(c, r, copy);
	if (!old)
		return;
	for (uint32_t i = 0; i < old->n_changes && r->content; i++) {
		const struct st_segment_change *x = &old->changes[i];

		if (str_cmp(str_skip(x->key, CL_KEY_PREFIX), r->end) >= 0)
			break;
		if (x->writer <= j->ended || mutate("change_lost_in_refill"))
			r->writer =
			    x->writer > r->writer ? x->writer : r->writer;
		else if (!list_change(c, copy, x->key, x->writer))
			invalidate(c, r);
	}
	st_segment_release(&old->rows);
}

const struct st_segment *
st_segments_add(struct st_segment_job *j, const struct st_segment *rows)
{
	struct st_segments *c = j->cache;
	struct content *copy = copy_rows(rows);
	struct range *r;

	ASSERT(
	    str_cmp(rows->start, rows->end) < 0 && rows->n <= ST_SEGMENT_ROWS);
	pthread_mutex_lock(&c->lock);
	r = range_at(c, locate(c, rows->table, rows->start), rows->table);
	if (!r || str_cmp(r->start, rows->end) >= 0) {
		r = place_range(c, rows, c->last_writer);
		if (is_current(j, r))
			keep(c, r, copy);
	} else if (is_current(j, r) && str_eq(r->start, rows->start) &&
		   str_cmp(rows->end, r->end) <= 0) {
		refill(j, r, copy);
	}
	pthread_mutex_unlock(&c->lock);
	return &copy->rows;
}

/* ---- parts ---- */

const struct st_segment_part *
st_segment_part(const struct st_segment *g, struct str name)
{
	const struct st_segment_part *p = content_of(g)->parts;

	while (p && !str_eq(p->name, name))
		p = p->next;
	return p;
}

bool
st_segment_has_room(struct st_segment_job *j, const struct st_segment *g)
{
	struct st_segments *c = j->cache;
	bool room;

	pthread_mutex_lock(&c->lock);
	room = content_of(g)->bytes && make_room(c, g->table, c->bytes_max);
	pthread_mutex_unlock(&c->lock);
	return room;
}

void
st_segment_attach(struct st_segment_job *j, const struct st_segment *g,
    struct st_segment_part *part)
{
	struct content *to = content_of(g);

	pthread_mutex_lock(&j->cache->lock);
	part->next = to->parts;
	to->parts = part;
	if (to->bytes) {
		to->bytes += arena_bytes(part->arena);
		account(j->cache, arena_bytes(part->arena), 0);
	}
	pthread_mutex_unlock(&j->cache->lock);
}
