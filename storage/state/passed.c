#include "storage/state/passed.h"

#include "base/mutate.h"
#include "cluster/transfer.h"
#include "storage/engine/kv.h"

#define FORMAT 1u

/* ---- the ranges of one entry ---- */

void
st_ranges_add(struct buf *ranges, uint32_t table, struct cl_key_range keys)
{
	buf_le32(ranges, table);
	buf_lenstr(ranges, keys.start);
	buf_lenstr(ranges, keys.end);
}

bool
st_ranges_next(struct cur *c, uint32_t *table, struct cl_key_range *keys)
{
	if (!c->left)
		return false;
	*table = cur_le32(c);
	keys->start = cur_lenstr(c);
	keys->end = cur_lenstr(c);
	return cur_ok(c);
}

static bool
starts_before_end(struct cl_key_range x, struct cl_key_range y)
{
	return !y.end.len || str_cmp(x.start, y.end) < 0;
}

static struct str
to_log(const struct cl_catalog *c, const struct buf *ranges)
{
	return cl_has_level(c, CL_FEATURE_LOGGED_RANGES) &&
		       st_ranges_are_valid(buf_view(ranges))
		   ? buf_view(ranges)
		   : STR_NONE;
}

static bool
goes_to(const struct cl_shard *s, uint16_t target)
{
	return s->goes_to != s->group &&
	       (target == CL_ANY_GROUP || s->goes_to == target);
}

/* Adjacent shards make one range. */
static void
add_shards(struct buf *ranges, const struct cl_object *list, uint16_t target)
{
	const struct cl_shards *m = &list->u.shards;

	for (uint32_t i = 0; i < m->n && ranges->len <= ST_PASSED_BYTES; i++) {
		struct cl_key_range keys = cl_shard_keys(m, i);

		if (!goes_to(&m->list[i], target))
			continue;
		while (i + 1 < m->n && goes_to(&m->list[i + 1], target))
			keys.end = cl_shard_keys(m, ++i).end;
		if (!ranges->len || !mutate("only_first_range_logged"))
			st_ranges_add(ranges, list->id, keys);
	}
}

struct str
st_ranges_in_transfer(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, uint16_t target)
{
	const struct cl_object *list;
	struct buf ranges;

	ASSERT(cl_transfer_in_progress(p));
	buf_init(&ranges, a);
	for (size_t at = 0; (list = cl_transfer_next(c, p, target, &at));)
		add_shards(&ranges, list, target);
	return to_log(c, &ranges);
}

struct str
st_ranges_of_tables(struct arena *a, const struct cl_catalog *c,
    const struct st_schema *tables, uint32_t n)
{
	static const struct cl_key_range all;
	struct buf ranges;

	buf_init(&ranges, a);
	for (uint32_t i = 0; i < n; i++)
		st_ranges_add(&ranges, tables[i].table, all);
	return to_log(c, &ranges);
}

bool
st_ranges_are_valid(struct str ranges)
{
	struct cur c = cur_of(ranges);
	struct cl_key_range keys;
	uint32_t table;

	if (!ranges.len || ranges.len > ST_PASSED_BYTES)
		return false;
	while (st_ranges_next(&c, &table, &keys))
		if (!starts_before_end(keys, keys))
			return false;
	return cur_done(&c);
}

bool
st_ranges_overlap(struct str ranges, uint32_t table, struct cl_key_range keys)
{
	struct cur c = cur_of(ranges);
	struct cl_key_range listed;
	uint32_t id;

	while (st_ranges_next(&c, &id, &listed))
		if (id == table && starts_before_end(listed, keys) &&
		    starts_before_end(keys, listed))
			return true;
	return false;
}

/* ---- the ranges of a log ---- */

uint32_t
st_passages_last(const struct st_passages *p)
{
	return p->n ? p->list[p->n - 1].number : p->unlisted;
}

static void
unlist_upto(struct st_passages *p, uint32_t number)
{
	p->unlisted = number;
	p->n = 0;
}

static void
add_passage(struct st_passages *p, uint32_t number, struct str ranges)
{
	const uint32_t last = st_passages_last(p);
	size_t bytes = ranges.len;
	uint32_t first = p->n;

	if (!ranges.len || number <= last) {
		unlist_upto(p, number > last ? number : last);
		return;
	}
	while (first && p->n - first + 1 < ST_PASSED_ENTRIES &&
	       bytes + p->list[first - 1].ranges.len <= ST_PASSED_BYTES)
		bytes += p->list[--first].ranges.len;
	if (first)
		p->unlisted = p->list[first - 1].number;
	p->n -= first;
	memmove(p->list, p->list + first, p->n * sizeof *p->list);
	p->list[p->n++] = (struct st_passage){number, ranges};
}

void
st_passed_take(struct st_passed *p, const struct st_entry *e)
{
	if (e->kind == ST_ENTRY_FREEZE)
		add_passage(&p->frozen, e->version, e->ranges);
	else if (e->kind == ST_ENTRY_ADOPT)
		add_passage(&p->adopted, e->version, e->ranges);
}

bool
st_passages_concern(const struct st_passages *p, uint32_t since, uint32_t table,
    struct cl_key_range keys)
{
	for (uint32_t i = p->n; i-- > 0 && p->list[i].number > since;)
		if (st_ranges_overlap(p->list[i].ranges, table, keys))
			return true;
	return p->unlisted > since;
}

/* ---- the record ---- */

void
st_key_passed(struct buf *b, struct st_gid gid)
{
	buf_u8(b, ST_PASSED_RECORD);
	st_gid_put(b, gid);
}

static void
put_passages(struct buf *b, const struct st_passages *p)
{
	buf_varint(b, p->unlisted);
	buf_varint(b, p->n);
	for (uint32_t i = 0; i < p->n; i++) {
		buf_varint(b, p->list[i].number);
		buf_lenstr(b, p->list[i].ranges);
	}
}

void
st_passed_put(struct buf *b, const struct st_passed *p)
{
	buf_u8(b, FORMAT);
	put_passages(b, &p->frozen);
	put_passages(b, &p->adopted);
}

static bool
get_passages(struct cur *c, struct st_passages *p)
{
	const uint64_t unlisted = cur_varint(c);
	const uint64_t n = cur_varint(c);

	if (unlisted > UINT32_MAX || n > ST_PASSED_ENTRIES)
		return false;
	unlist_upto(p, (uint32_t)unlisted);
	for (uint64_t i = 0; i < n; i++) {
		const uint64_t number = cur_varint(c);
		const struct str ranges = cur_lenstr(c);

		if (number > UINT32_MAX || !st_ranges_are_valid(ranges))
			return false;
		add_passage(p, (uint32_t)number, ranges);
	}
	return true;
}

/* An entry without ranges does not write the record, so the numbers differ. */
void
st_passed_get(struct str record, const struct st_owned *o, struct st_passed *p)
{
	struct cur c = cur_of(record);
	const bool sound = cur_u8(&c) == FORMAT &&
			   get_passages(&c, &p->frozen) &&
			   get_passages(&c, &p->adopted) && cur_done(&c);

	if (!sound || st_passages_last(&p->frozen) != o->frozen)
		unlist_upto(&p->frozen, o->frozen);
	if (!sound || st_passages_last(&p->adopted) != o->adopted)
		unlist_upto(&p->adopted, o->adopted);
}

struct st_passed *
st_passed_read(
    struct kv *kv, struct arena *a, struct st_gid gid, const struct st_owned *o)
{
	struct st_passed *p = NEW(a, struct st_passed);
	struct str record;
	struct buf key;

	buf_init(&key, a);
	st_key_passed(&key, gid);
	st_passed_get(kv_get(kv, KV_META, buf_view(&key), &record)
			  ? arena_str(a, record)
			  : STR_NONE,
	    o, p);
	return p;
}
