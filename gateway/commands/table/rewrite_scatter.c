/* Predicts whether a copy at the nodes would scatter its keys. They sort only
 * the rows of one page, so the engine could not pack the rows, and beyond the
 * cache each key would cost a page on disk. */
#include <stdlib.h>

#include "base/order.h"
#include "expr/table.h"
#include "gateway/analyze/sample_keys.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/kv/everyone.h"
#include "gateway/kv/load_sort.h"
#include "gateway/kv/source.h"

#define ROWS_MIN    20000u /* a smaller table is not worth the questions */
#define SAMPLE_ROWS 64u
#define TURN_SHARE  8u  /* of the keys may go against an order */
#define ROW_BYTES   32u /* in the cache, besides key and value */
/* The old table and the Raft log pass through the cache too. */
#define CACHE_SHARE 2u
/* A gateway keeps pace with the nodes unless each has so small a share of the
 * rows. Until then it sorts all but so few scattered bytes. */
#define WIDE_SPREAD 3u
#define FEW_BYTES   (2u << 20)

/* The sampled keys of the new table, or those of one table of entries. */
struct keys {
	struct str last;
	uint32_t rises, falls;
	uint64_t bytes;
};

struct sample {
	struct arena *arena;
	struct gw_converter *converter;
	const struct cl_table *to;
	struct map *tables; /* of struct keys */
};

static void
add_key(struct sample *s, uint32_t table, struct str key, size_t value_bytes)
{
	struct keys *k = map_get(s->tables, MAP_KEY(&table));

	if (!k) {
		k = NEW(s->arena, struct keys);
		map_put(s->tables, MAP_KEY(&table), k);
	} else if (str_cmp(key, k->last) < 0) {
		k->falls++;
	} else {
		k->rises++;
	}
	k->last = arena_str(s->arena, key);
	k->bytes += ROW_BYTES + key.len + value_bytes;
}

/* A row may have large values, so each is read by itself, into `a`. */
static struct err *
add_row(struct sample *s, struct arena *a, struct sql_source *source,
    struct str key)
{
	const struct sql_get_req what = {
	    .read = gw_converter_request(s->converter).read};
	uint32_t *ids = NEW_N(a, uint32_t, s->to->n_columns);
	struct val *vals = NEW_N(a, struct val, s->to->n_columns);
	struct sql_writes entries = {.items = NULL};
	struct sql_row row;
	struct str value;
	bool found;

	TRY(source->ops->get(source, a, &what, &key, 1, &row, &found));
	if (!found)
		return NULL;
	for (uint32_t i = 0; i < s->to->n_columns; i++)
		ids[i] = s->to->columns[i].id;
	TRY(gw_convert_row(s->converter, &row, &key, &value));
	TRY(ex_table_read_stored(
	    a, s->to, key, value, ids, s->to->n_columns, vals));
	TRY(gw_convert_entries(s->converter, a, key, vals, &entries));
	add_key(s, s->to->id, key, value.len);
	for (uint32_t i = 0; i < entries.n; i++)
		add_key(s, entries.items[i].table->id, entries.items[i].key,
		    key.len);
	return NULL;
}

/* Returns the scattered bytes of an average row; 0 without a sample. */
static uint64_t
scattered_bytes(struct sample *s, struct gw_stmt *stmt)
{
	const struct cl_table *from = gw_converter_request(s->converter).table;
	struct sql_source *source = gw_source_new(s->arena, stmt);
	struct arena *scratch = arena_new(s->arena, "row");
	struct str *keys, id;
	uint64_t bytes = 0;
	uint32_t n;
	void *v;

	if (gw_sample_keys(stmt, s->arena, from, &keys, &n) || n < SAMPLE_ROWS)
		return 0;
	qsort(keys, n, sizeof *keys, order_str);
	for (uint32_t i = 0; i < SAMPLE_ROWS; i++) {
		arena_reset(scratch);
		gw_stmt_progress(stmt);
		if (add_row(s, scratch, source, keys[i * n / SAMPLE_ROWS]))
			return 0;
	}
	for (size_t at = 0; map_next(s->tables, &at, &id, &v);) {
		const struct keys *k = v;
		uint32_t turns = k->falls < k->rises ? k->falls : k->rises;

		if (turns * TURN_SHARE > k->falls + k->rises)
			bytes += k->bytes;
	}
	return bytes / SAMPLE_ROWS;
}

/* Finds the largest share of the table at a node, and the smallest cache. */
static bool
survey(struct gw_stmt *s, struct arena *a, struct cl_table_count *most,
    uint64_t *cache)
{
	const struct cl_task_page get_cache = {
	    .kind = CL_PAGE_CACHE, .flags = CL_PAGE_URGENT};
	const struct cl_counts_get get_counts = {.table = most->table};
	struct gw_everyone all;

	if (!gw_rewrite_ask_all(
		s, a, &all, CL_MSG_COUNTS_GET, &get_counts, CL_MSG_COUNTS))
		return false;
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_counts *counts =
		    gw_everyone_reply(&all, i, CL_MSG_COUNTS);

		if (counts->n_tables && counts->tables->rows > most->rows)
			*most = *counts->tables;
	}
	if (!most->rows || !gw_rewrite_ask_all(s, a, &all, CL_MSG_TASK_PAGE,
			       &get_cache, CL_MSG_TASK_PAGED))
		return false;
	*cache = UINT64_MAX;
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_task_paged *page =
		    gw_everyone_reply(&all, i, CL_MSG_TASK_PAGED);

		if (page->rows < *cache)
			*cache = page->rows;
	}
	return true;
}

/* One gateway takes over from many nodes, so the threshold rises with the
 * spread of the table. */
static bool
scatters(struct sample *s, struct gw_task *task, uint32_t table)
{
	struct gw_stmt *stmt = task->stmt;
	uint64_t rows = task->info.rows_total, cache, fits;
	size_t room = gw_load_sort_room(stmt).disk;
	struct cl_table_count most = {.table = table};

	if (room < GW_ROUND_BATCHES * stmt->worker->conf->insert_batch ||
	    !survey(stmt, s->arena, &most, &cache))
		return false;
	if (rows < most.rows)
		rows = most.rows;
	fits = cache / CACHE_SHARE * (rows / most.rows);
	if (rows / most.rows < WIDE_SPREAD && fits > FEW_BYTES &&
	    gw_has_level(stmt, CL_FEATURE_SORTED_BUILDS))
		fits = FEW_BYTES;
	return most.bytes + most.rows * ROW_BYTES > fits &&
	       scattered_bytes(s, stmt) * most.rows > fits;
}

bool
gw_rewrite_scatters(struct gw_task *task, const struct gw_rewrite *r,
    struct gw_converter *converter)
{
	const struct cl_catalog *c = task->stmt->catalog;
	struct sample s = {
	    .converter = converter, .to = cl_catalog_table(c, r->id)};
	bool result;

	if (task->info.rows_total < ROWS_MIN ||
	    !gw_has_level(task->stmt, CL_FEATURE_CACHE_PAGE) ||
	    (gw_rewrite_keeps_keys(r, s.to) &&
		!gw_converter_has_entries(converter)))
		return false;
	s.arena = arena_new(r->arena, "sample");
	s.tables = map_new(s.arena);
	result = scatters(&s, task, r->bound->id);
	arena_free(s.arena);
	gw_stmt_progress(task->stmt);
	return result;
}
