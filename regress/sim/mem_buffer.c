#include "regress/sim/mem_buffer.h"

#include <stdlib.h>

#include "storage/engine/run_store.h"

static void
replace(struct mem_map *changes, struct str key, struct str value)
{
	struct mem_node *old = mem_map_find(changes, key);

	if (old)
		mem_map_unlink(changes, old);
	mem_map_link(changes, mem_node_new(changes, key, value));
}

static const struct mem_node *
under(const struct mem_node *n, struct str prefix)
{
	return n && str_has_prefix(n->key, prefix) ? n : NULL;
}

/* It checks that the run's bounds hold. */
static void
add_run(struct mem_map *changes, const struct mem_map *meta,
    const struct st_buffered_run *run)
{
	struct buf head, value;
	struct st_pack block;

	buf_init(&head, changes->pool->arena);
	buf_init(&value, head.arena);
	buf_str(&head, ST_RUN_BLOCKS);
	buf_be64(&head, run->number);
	for (const struct mem_node *n = mem_map_from(meta, buf_view(&head));
	     under(n, buf_view(&head)); n = n->next[0]) {
		ASSERT(
		    st_pack_read(str_skip(n->key, head.len), n->val, &block));
		for (uint32_t i = 0; i < block.n; i++) {
			struct str key = st_pack_key(&block, i);

			ASSERT(str_cmp(run->first, key) <= 0 &&
			       str_cmp(key, run->last) <= 0);
			value.len = 0;
			buf_u8(&value, ST_BUFFERED_FORMAT);
			buf_str(&value, st_pack_value(&block, i));
			replace(changes, key,
			    value.len > 1 ? buf_view(&value)
					  : ST_BUFFERED_REMOVAL);
		}
	}
}

static void
add_runs(struct mem_map *changes, const struct mem_map *meta, enum kv_file f)
{
	struct st_buffered_run *runs = NULL;
	uint32_t count = 0, capacity = 0;
	struct buf head;

	buf_init(&head, changes->pool->arena);
	buf_str(&head, ST_RUN_RECORDS);
	buf_u8(&head, (uint8_t)f);
	for (const struct mem_node *n = mem_map_from(meta, buf_view(&head));
	     under(n, buf_view(&head)); n = n->next[0]) {
		runs = arena_more(
		    head.arena, runs, count, &capacity, sizeof *runs);
		ASSERT(st_run_decode(n->val, &runs[count]));
		count++;
	}
	if (count)
		qsort(runs, count, sizeof *runs, st_run_by_age);
	for (uint32_t i = 0; i < count; i++)
		add_run(changes, meta, &runs[i]);
}

const struct mem_node *
mem_buffered_from(struct arena *a, const struct mem_map *meta, enum kv_file f,
    struct str from)
{
	struct mem_pool pool = {.arena = a};
	struct mem_map changes;

	if (f != KV_INDEX && f != KV_HISTORY)
		return NULL;
	mem_map_init(&changes, &pool, 1);
	add_runs(&changes, meta, f);
	for (const struct mem_node *n = mem_map_from(meta, ST_BUFFERED_PREFIX);
	     f == KV_INDEX && under(n, ST_BUFFERED_PREFIX); n = n->next[0])
		if (n->val.len)
			replace(&changes,
			    str_skip(n->key, ST_BUFFERED_PREFIX.len), n->val);
	return mem_map_from(&changes, from);
}
