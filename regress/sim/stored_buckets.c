#include "regress/sim/stored_buckets.h"

#include "storage/engine/kv.h"
#include "storage/rows/counts.h"
#include "storage/rows/index_terms.h"

struct check {
	struct st_buckets of;
	struct engine_mem_disk *disk;
	struct st_bucket real;
	bool wrong;
};

static bool
take_item(void *arg, struct str key, struct str val)
{
	struct check *c = arg;

	if (!str_has_prefix(key, c->of.item_prefix) ||
	    str_cmp(str_skip(key, c->of.item_prefix.len), c->real.keys.end) >=
		0)
		return false;
	c->of.kind->measure(c->real.sums, key, val);
	return true;
}

/* Counts the items from the previous end to this one. */
static void
count_items(struct check *c, struct str end)
{
	struct buf from;

	c->real = (struct st_bucket){.keys = {c->real.keys.end, end}};
	buf_init(&from, c->of.arena);
	buf_str(&from, c->of.item_prefix);
	buf_str(&from, c->real.keys.start);
	engine_mem_each(
	    c->disk, c->of.kind->items, buf_view(&from), take_item, c);
}

static bool
take_bucket(void *arg, struct str key, struct str val)
{
	struct check *c = arg;
	uint64_t sums[ST_BUCKET_SUMS] = {0};

	if (!str_has_prefix(key, c->of.record_prefix))
		return false;
	c->wrong |= !st_bucket_decode(val, sums, c->of.n_sums);
	count_items(
	    c, arena_str(c->of.arena, str_skip(key, c->of.record_prefix.len)));
	c->wrong |= memcmp(sums, c->real.sums, sizeof sums) != 0;
	return true;
}

bool
stored_buckets_are_right(struct engine_mem_disk *disk, struct arena *a,
    uint32_t table, const struct cl_index *search)
{
	struct kv unused = {.is_view = false};
	struct check c = {search ? st_terms_buckets(&unused, a, search, NULL)
				 : st_count_buckets(&unused, a, table, NULL),
	    .disk = disk};

	engine_mem_each(
	    disk, c.of.kind->records, c.of.record_prefix, take_bucket, &c);
	count_items(&c, ST_CHUNKS_END);
	return !c.wrong && !c.real.sums[0];
}
