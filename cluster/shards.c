#include "cluster/shards.h"

#include "cluster/catalog_codec.h"
#include "cluster/chunk.h"

/* Stored bytes of a shard beside its start key. */
#define SHARD_MIN 3u
#define SHARD_MAX 9u

enum { KEPT = 1, IN_TRANSFER = 2, HAS_TARGET = 4 };

const struct cl_shards *
cl_shards_of(const struct cl_catalog *c, uint32_t table)
{
	static const struct cl_shard all = {.group = 0};
	static const struct cl_shards whole = {.n = 1, .list = &all};
	const struct cl_object *o = cl_find(c, CL_SHARDS, table);

	return o ? &o->u.shards : &whole;
}

size_t
cl_shards_size(const struct cl_shards *m)
{
	size_t size = 0;

	for (uint32_t i = 0; i < m->n; i++)
		size += SHARD_MAX + m->list[i].start.len;
	return size;
}

uint32_t
cl_shard_at(const struct cl_shards *m, struct str pk)
{
	uint32_t low = 0, high = m->n;

	if (cl_is_chunk(pk))
		pk = cl_chunk_owner(pk);
	while (high - low > 1) {
		uint32_t middle = low + (high - low) / 2;

		if (str_cmp(m->list[middle].start, pk) <= 0)
			low = middle;
		else
			high = middle;
	}
	return low;
}

struct cl_key_range
cl_shard_keys(const struct cl_shards *m, uint32_t at)
{
	ASSERT(at < m->n);
	return (struct cl_key_range){m->list[at].start,
	    at + 1 < m->n ? m->list[at + 1].start : STR_NONE};
}

static struct str
among_chunks(struct arena *a, struct str bound)
{
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, CL_CHUNKS_FROM);
	buf_str(&b, bound);
	return buf_view(&b);
}

/* A bound is a prefix of a primary key, and no primary key is a prefix of
 * another. So the bytes after a chunk's owner never decide a comparison. */
struct cl_key_range
cl_shard_chunks(struct arena *a, struct cl_key_range rows)
{
	return (struct cl_key_range){among_chunks(a, rows.start),
	    rows.end.len ? among_chunks(a, rows.end) : STR_NONE};
}

struct str
cl_shard_bound(struct str below, struct str above)
{
	size_t common = 0;

	ASSERT(str_cmp(below, above) < 0);
	while (common < below.len && below.p[common] == above.p[common])
		common++;
	return common < CL_SHARD_BOUND_MAX ? str_of(above.p, common + 1)
					   : STR_NONE;
}

bool
cl_shards_next_run(const struct cl_shards *m, uint16_t group, uint32_t *at,
    struct cl_key_range *run)
{
	while (*at < m->n && m->list[*at].group != group)
		++*at;
	if (*at >= m->n)
		return false;
	run->start = m->list[*at].start;
	while (*at < m->n && m->list[*at].group == group)
		++*at;
	run->end = cl_shard_keys(m, *at - 1).end;
	return true;
}

bool
cl_shards_cover(
    const struct cl_shards *m, uint16_t group, struct cl_key_range rows)
{
	for (uint32_t i = cl_shard_at(m, rows.start); m->list[i].group == group;
	     i++)
		if (i + 1 == m->n ||
		    (rows.end.len &&
			str_cmp(rows.end, m->list[i + 1].start) <= 0))
			return true;
	return false;
}

struct cl_owners
cl_owners_of(const struct cl_catalog *c, const struct cl_placement *p,
    const struct cl_table *t)
{
	const struct cl_shards *m =
	    t && t->ordered ? cl_shards_of(c, t->id) : NULL;

	if (!p || !p->n_slots)
		return (struct cl_owners){p, NULL, 0};
	return (struct cl_owners){p, m, m ? m->n : cl_hash_groups(p)};
}

const uint32_t *
cl_owners_by_group(struct arena *a, struct cl_owners o)
{
	uint32_t *owned = o.n ? NEW_N(a, uint32_t, o.placement->n_slots) : NULL;

	for (uint32_t i = 0; i < o.n; i++)
		owned[cl_owner_at(o, i)]++;
	return owned;
}

uint16_t
cl_key_group(
    const struct cl_catalog *c, const struct cl_placement *p, struct str key)
{
	struct cur table = cur_of(key);

	if (!cl_key_is_ordered(key))
		return cl_slot_group(p, cl_key_slot_of(key));
	return cl_shards_group(
	    cl_shards_of(c, cur_be32(&table)), str_skip(key, CL_KEY_PREFIX));
}

/* ---- the stored form ---- */

void
cl_shards_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_shards *m = &o->u.shards;

	ASSERT(m->n && m->n <= CL_SHARDS_MAX);
	buf_varint(b, m->placement);
	buf_varint(b, m->n);
	for (const struct cl_shard *s = m->list; s < m->list + m->n; s++) {
		buf_lenstr(b, s->start);
		buf_varint(b, s->group);
		buf_varint(b, (s->kept ? KEPT : 0u) |
				  (s->goes_to != s->group ? IN_TRANSFER : 0u) |
				  (s->target != s->group ? HAS_TARGET : 0u));
		if (s->goes_to != s->group)
			buf_varint(b, s->goes_to);
		if (s->target != s->group)
			buf_varint(b, s->target);
	}
}

static uint16_t
read_group(struct reader *r, uint32_t other_than)
{
	uint32_t group = read_u32(r);

	if (group >= CL_SLOTS_MAX || group == other_than)
		r->c.bad = true;
	return (uint16_t)group;
}

static bool
may_follow(struct str start, struct str previous)
{
	return start.len <= CL_SHARD_BOUND_MAX &&
	       str_cmp(previous, start) < 0 &&
	       str_cmp(start, CL_CHUNKS_FROM) < 0;
}

void
cl_shards_read(struct reader *r, struct cl_object *o)
{
	struct cl_shards *m = &o->u.shards;
	struct cl_shard *list;

	m->placement = read_u32(r);
	m->n = read_count(r, CL_SHARDS_MAX, SHARD_MIN);
	m->list = list = NEW_N(r->arena, struct cl_shard, m->n);
	if (!m->n)
		r->c.bad = true;
	for (uint32_t i = 0; i < m->n; i++) {
		struct cl_shard *s = &list[i];
		uint32_t flags;

		s->start = cur_lenstr(&r->c);
		s->group = s->goes_to = s->target = read_group(r, UINT32_MAX);
		flags = read_flags(r, KEPT | IN_TRANSFER | HAS_TARGET);
		s->kept = flags & KEPT;
		if (flags & IN_TRANSFER)
			s->goes_to = read_group(r, s->group);
		if (flags & HAS_TARGET)
			s->target = read_group(r, s->group);
		if (i ? !may_follow(s->start, s[-1].start) : s->start.len > 0)
			r->c.bad = true;
	}
}
