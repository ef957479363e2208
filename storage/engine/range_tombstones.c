#include "storage/engine/range_tombstones.h"

#include <endian.h>

#include "base/mutate.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"

#define FORMAT 1u
/* The letter, the table, the width and the first slot. */
#define HEAD_BYTES 8u
#define WIDTHS     16u
#define ALL_SLOTS  15u /* the width of a span that has them */
/* In each hint, until a job has read the records of earlier processes. */
#define UNLOADED (1u << WIDTHS)
#define BUCKETS  64u

/* What a job has looked up last for one table and span: a range, or keys
 * between two. Rows mostly come in key order, so that saves most searches. */
struct region {
	uint32_t table;
	struct cl_span span;
	bool known;
	struct buf start, end; /* an empty end: none */
	cl_stamp stamp;        /* 0: there is no range */
	bool mixed;
	struct region *next;
};

struct st_range_cache {
	struct buf key, value;
	struct region *buckets[BUCKETS];
	struct region *recent;
};

/* ---- records ---- */

static unsigned
width_of(struct cl_span span)
{
	return (unsigned)__builtin_ctz(span.last - span.first + 1u);
}

static struct cl_span
span_around(uint16_t slot, unsigned width)
{
	uint32_t low = (1u << width) - 1;

	return (struct cl_span){
	    (uint16_t)(slot & ~low), (uint16_t)(slot | low)};
}

static struct str
record_key(struct buf *b, uint32_t table, struct cl_span span, struct str end)
{
	b->len = 0;
	buf_u8(b, ST_RANGE_RECORD);
	buf_be32(b, table);
	buf_u8(b, (uint8_t)width_of(span));
	buf_be16(b, span.first);
	buf_str(b, end);
	return buf_view(b);
}

bool
st_range_decode(struct str key, struct str value, struct st_range_tombstone *r)
{
	struct cur k = cur_of(key), v = cur_of(value);
	bool known = cur_u8(&k) == ST_RANGE_RECORD && cur_u8(&v) == FORMAT;
	unsigned width;
	uint16_t first;

	r->table = cur_be32(&k);
	width = cur_u8(&k);
	first = cur_be16(&k);
	r->span = span_around(first, width % WIDTHS);
	r->end = cur_bytes(&k, k.left);
	r->mixed = cur_u8(&v);
	r->stamp = cur_be64(&v);
	r->start = cur_bytes(&v, v.left);
	return known && cur_ok(&k) && cur_ok(&v) && width < WIDTHS &&
	       r->span.first == first && (first & CL_SLOT_INTERLEAVED) &&
	       r->stamp && str_cmp(r->start, r->end) < 0;
}

static struct st_range_cache *
cache_of(struct kv *kv)
{
	if (!kv->range_cache) {
		kv->range_cache = NEW(kv_scratch(kv), struct st_range_cache);
		buf_init(&kv->range_cache->key, kv->scratch);
		buf_init(&kv->range_cache->value, kv->scratch);
	}
	return kv->range_cache;
}

/* ---- hints ---- */

struct st_range_hints *
st_range_hints_new(struct arena *a)
{
	struct st_range_hints *h = NEW(a, struct st_range_hints);

	for (uint32_t i = 0; i < ST_RANGE_HINTS; i++)
		atomic_init(&h->widths[i], UNLOADED);
	return h;
}

static void
add_hint(struct kv *kv, uint32_t table, unsigned width)
{
	atomic_fetch_or(
	    &kv->range_hints->widths[table % ST_RANGE_HINTS], 1u << width);
}

/* Any job will do, and several may run this at once: a job removes a record
 * only after it has come here. */
static void
load_hints(struct kv *kv)
{
	struct buf *from = &cache_of(kv)->key;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;

	from->len = 0;
	buf_u8(from, ST_RANGE_RECORD);
	while (kv_seek(c, buf_view(from), &k, &v) && k.len >= HEAD_BYTES &&
	       k.p[0] == ST_RANGE_RECORD) {
		struct cur head = cur_of(str_skip(k, 1));
		uint32_t table = cur_be32(&head);
		unsigned width = cur_u8(&head);

		if (width >= WIDTHS)
			break;
		if (!mutate("range_hints_not_loaded"))
			add_hint(kv, table, width);
		from->len = 1;
		buf_be32(from, table);
		buf_u8(from, (uint8_t)(width + 1));
	}
	kv_close(c);
	for (uint32_t i = 0; i < ST_RANGE_HINTS && !kv_failed(kv); i++)
		atomic_fetch_and(&kv->range_hints->widths[i], ~UNLOADED);
}

static inline uint32_t
widths_of(struct kv *kv, uint32_t table)
{
	_Atomic uint32_t *word;

	if (!kv->range_hints)
		return 0;
	word = &kv->range_hints->widths[table % ST_RANGE_HINTS];
	if (atomic_load(word) & UNLOADED)
		load_hints(kv);
	return atomic_load(word) & ~UNLOADED;
}

/* ---- regions ---- */

static inline bool
is_for(const struct region *g, uint32_t table, struct cl_span span)
{
	return g->table == table && g->span.first == span.first &&
	       g->span.last == span.last;
}

static struct region *
region_of(struct kv *kv, uint32_t table, struct cl_span span)
{
	struct region **bucket =
	    &cache_of(kv)
		 ->buckets[(table + (span.first >> width_of(span))) % BUCKETS];
	struct region *g = *bucket;

	while (g && !is_for(g, table, span))
		g = g->next;
	if (g)
		return g;
	g = NEW(kv->scratch, struct region);
	*g = (struct region){.table = table, .span = span, .next = *bucket};
	buf_init(&g->start, kv->scratch);
	buf_init(&g->end, kv->scratch);
	return *bucket = g;
}

static bool
is_of_region(struct str head, struct str key, struct str value,
    struct st_range_tombstone *r)
{
	return str_has_prefix(key, str_of(head.p, HEAD_BYTES)) &&
	       st_range_decode(key, value, r);
}

/* Only a reader that moves backwards learns where a gap begins. */
static void
look_up(struct kv *kv, struct region *g, struct str pk, bool backwards)
{
	struct buf *b = &kv->range_cache->key;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct st_range_tombstone r;
	struct str after, k, v;
	bool found;

	(void)record_key(b, g->table, g->span, pk);
	buf_u8(b, 0);
	after = buf_view(b);
	found = kv_seek(c, after, &k, &v) && is_of_region(after, k, v, &r);
	g->known = true;
	if (found && str_cmp(r.start, pk) <= 0) {
		g->stamp = r.stamp;
		g->mixed = r.mixed;
		buf_set(&g->start, r.start);
		buf_set(&g->end, r.end);
	} else {
		g->stamp = 0;
		buf_set(&g->end, found ? r.start : STR_NONE);
		found = backwards && kv_seek_before(c, after, &k, &v) &&
			is_of_region(after, k, v, &r);
		buf_set(&g->start, found ? r.end : backwards ? STR_NONE : pk);
	}
	kv_close(c);
}

static inline uint32_t
table_of(struct str key)
{
	uint32_t id;

	memcpy(&id, key.p, sizeof id);
	return be32toh(id);
}

/* The region of that key among the ranges of that width. */
static inline struct region *
locate(struct kv *kv, uint32_t table, struct str key, unsigned width)
{
	struct cl_span span = span_around(cl_key_slot_of(key), width);
	struct region *g = kv->range_cache ? kv->range_cache->recent : NULL;
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	bool below;

	if (!g || !is_for(g, table, span)) {
		g = region_of(kv, table, span);
		kv->range_cache->recent = g;
	}
	below = g->known && str_cmp(pk, str_of(g->start.p, g->start.len)) < 0;
	if (!g->known || below ||
	    (g->end.len && str_cmp(pk, str_of(g->end.p, g->end.len)) >= 0))
		look_up(kv, g, pk, below);
	return g;
}

/* Finds a range that has the key, with a stamp from `least` to `most`. */
static inline struct region *
find(struct kv *kv, struct str key, cl_stamp least, cl_stamp most)
{
	uint32_t table = table_of(key);

	for (uint32_t w = widths_of(kv, table); w; w &= w - 1) {
		struct region *g =
		    locate(kv, table, key, (unsigned)__builtin_ctz(w));

		if (g->stamp && g->stamp >= least && g->stamp <= most)
			return g;
	}
	return NULL;
}

cl_stamp
st_range_covering(struct kv *kv, struct str key, struct str row)
{
	const struct region *g;
	struct cl_row_head h;

	if (!cl_row_head(row, &h) || (h.flags & CL_ROW_TOMBSTONE))
		return 0;
	g = find(kv, key, mutate("range_covers_newer_rows") ? 0 : h.stamp + 1,
	    UINT64_MAX);
	return g ? g->stamp : 0;
}

bool
st_range_has(struct kv *kv, struct str key, cl_stamp stamp)
{
	return cl_key_is_interleaved(key) && find(kv, key, stamp, stamp);
}

bool
st_range_room(
    struct kv *kv, struct cl_span span, struct str key, struct buf *limit)
{
	const struct region *g = locate(kv, table_of(key), key, width_of(span));

	buf_set(limit, buf_view(&g->end));
	return !g->stamp;
}

static struct st_range_tombstone
range_of(const struct region *g)
{
	return (struct st_range_tombstone){g->table, g->span,
	    buf_view(&g->start), buf_view(&g->end), g->stamp, g->mixed};
}

bool
st_range_vacant(struct kv *kv, struct str key, struct st_range_tombstone *r)
{
	uint32_t table = table_of(key);

	if (!(widths_of(kv, table) & 1u << ALL_SLOTS))
		return false;
	*r = range_of(locate(kv, table, key, ALL_SLOTS));
	return r->stamp && (!r->mixed || mutate("mixed_range_skipped"));
}

/* ---- writing ---- */

/* Returns the record's key. */
static struct str
begin_change(struct kv *kv, const struct st_range_tombstone *r)
{
	struct cl_span aligned = span_around(r->span.first, width_of(r->span));

	ASSERT(aligned.first == r->span.first && aligned.last == r->span.last);
	(void)widths_of(kv, r->table);
	region_of(kv, r->table, r->span)->known = false;
	return record_key(&kv->range_cache->key, r->table, r->span, r->end);
}

void
st_range_put(struct kv *kv, const struct st_range_tombstone *r)
{
	struct str key = begin_change(kv, r);
	struct buf *value = &kv->range_cache->value;

	ASSERT(r->stamp && str_cmp(r->start, r->end) < 0);
	add_hint(kv, r->table, width_of(r->span));
	value->len = 0;
	buf_u8(value, FORMAT);
	buf_u8(value, r->mixed);
	buf_be64(value, r->stamp);
	buf_str(value, r->start);
	kv_put(kv, KV_META, key, buf_view(value));
}

void
st_range_del(struct kv *kv, const struct st_range_tombstone *r)
{
	kv_del(kv, KV_META, begin_change(kv, r));
}

/* After a split two lanes may cut one range. Both write its record, so the
 * engine runs one of the jobs again. */
static void
cut_out(struct kv *kv, const struct st_range_tombstone *r, struct str pk)
{
	struct st_range_tombstone lower = *r, upper = *r;

	lower.end = pk;
	upper.start = cl_key_after(kv->scratch, pk);
	if (str_cmp(lower.start, lower.end) < 0)
		st_range_put(kv, &lower);
	if (str_cmp(upper.start, upper.end) < 0)
		st_range_put(kv, &upper);
	else
		st_range_del(kv, &upper);
}

void
st_range_note_row(struct kv *kv, struct str key, cl_stamp stamp)
{
	uint32_t table = table_of(key);

	for (uint32_t w = widths_of(kv, table); w; w &= w - 1) {
		struct st_range_tombstone r = range_of(
		    locate(kv, table, key, (unsigned)__builtin_ctz(w)));

		if (r.stamp > stamp && !mutate("range_covers_late_rows")) {
			cut_out(kv, &r, str_skip(key, CL_KEY_PREFIX));
		} else if (r.stamp && !r.mixed) {
			r.mixed = true;
			st_range_put(kv, &r);
		}
	}
}
