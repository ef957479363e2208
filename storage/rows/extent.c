#include "storage/rows/extent.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "storage/rows/slice.h"

struct cl_extent
st_extent_of(const struct cl_catalog *c, struct st_gid gid, uint32_t table)
{
	const struct cl_table *t = cl_catalog_table(c, table);
	bool ordered = (t && t->ordered) || cl_find(c, CL_SHARDS, table);

	return (struct cl_extent){
	    ordered ? CL_SPAN_NONE : st_slice_span(c, gid),
	    cl_shards_of(c, table), gid.slot};
}

/* Without a list, all ordered keys count as those of group 0. */
struct cl_extent
st_extent_to_write(
    const struct cl_catalog *c, struct st_gid gid, uint32_t table)
{
	struct cl_extent e = st_extent_of(c, gid, table);
	uint32_t placement;

	if (st_slice_owner(c, table, &placement) == ST_OWNER_UNKNOWN &&
	    !mutate("unknown_table_in_group_0"))
		e.group = 0;
	return e;
}

uint32_t
st_extent_version(const struct cl_catalog *c, struct st_gid gid)
{
	const struct cl_placement *p = cl_catalog_placement(c, gid.placement);
	uint32_t version = st_slice_span(c, gid).last;

	/* A split lowers the last slot too, so no two changes cancel out. */
	if (p && gid.slot < p->n_slots)
		version -=
		    p->slots[gid.slot].sent + p->slots[gid.slot].received;
	return version;
}

bool
st_extent_is_empty(const struct cl_extent *e)
{
	struct cl_key_range run;
	uint32_t at = 0;

	return st_span_is_empty(e->slots) &&
	       !cl_shards_next_run(e->shards, e->group, &at, &run);
}

bool
st_extent_is_ordered(const struct cl_extent *e)
{
	return st_span_is_empty(e->slots) && !st_extent_is_empty(e);
}

static bool
is_among_chunks(struct str key)
{
	return str_has_prefix(key, CL_CHUNKS_FROM);
}

uint32_t
st_stored_shard_at(const struct cl_shards *m, struct str key)
{
	return cl_shard_at(m, str_skip(key, is_among_chunks(key)));
}

struct cl_key_range
st_stored_range(struct arena *a, struct cl_key_range rows, bool chunks)
{
	if (chunks)
		rows = cl_shard_chunks(a, rows);
	if (!rows.end.len)
		rows.end = chunks ? ST_CHUNKS_END : CL_CHUNKS_FROM;
	return rows;
}

struct cl_key_range
st_stored_shard(struct arena *a, const struct cl_shards *m, struct str key)
{
	return st_stored_range(a, cl_shard_keys(m, st_stored_shard_at(m, key)),
	    is_among_chunks(key));
}

bool
st_same_stored_shard(const struct cl_shards *m, struct str x, struct str y)
{
	x = str_skip(x, CL_KEY_PREFIX);
	y = str_skip(y, CL_KEY_PREFIX);
	return is_among_chunks(x) == is_among_chunks(y) &&
	       st_stored_shard_at(m, x) == st_stored_shard_at(m, y);
}

bool
st_extent_next(const struct cl_extent *e, struct arena *a, struct str from,
    struct cl_key_range *out)
{
	uint32_t at = st_stored_shard_at(e->shards, from);
	bool chunks = is_among_chunks(from);

	if (str_cmp(from, ST_CHUNKS_END) >= 0)
		return false;
	while (!cl_shards_next_run(e->shards, e->group, &at, out)) {
		if (chunks)
			return false;
		chunks = true;
		at = 0;
	}
	*out = st_stored_range(a, *out, chunks);
	return true;
}
