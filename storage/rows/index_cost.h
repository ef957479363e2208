/* Predicts which rows are costly to index. A wrong prediction changes only
 * where the time is spent (storage/txn/precompute.h). */
#ifndef STORAGE_ROWS_INDEX_COST_H
#define STORAGE_ROWS_INDEX_COST_H

#include "base/engine.h"
#include "cluster/catalog.h"

/* 'j' | table 4 -> nothing: st_collation_cost has found a row of the table. */
#define ST_COSTLY_TEXT_RECORD 'j'

enum st_index_cost {
	ST_COST_NONE,    /* no row takes long */
	ST_COST_READING, /* only the reading of chunks takes long */
	ST_COST_BY_SIZE, /* only a long row takes long */
	ST_COST_ANY      /* any row may take long */
};

enum st_index_cost st_index_cost(const struct cl_index *x);
/* Returns the highest cost among the table's indexes. */
enum st_index_cost st_table_index_cost(
    const struct cl_catalog *c, uint32_t table);
/* Whether a stored row, which may be empty, is long once it is expanded. */
bool st_row_is_long(struct str row);

/* Whether the index stores ICU's sort keys, and whether one of the table does.
 * Such an index is cheap, except for text with long runs of combining marks. */
bool st_index_is_collated(const struct cl_index *x);
bool st_table_is_collated(const struct cl_catalog *c, uint32_t table);
/* Returns 0 unless the collated indexes of a stored row may have such text.
 * Otherwise returns how many bytes of ordinary rows take as long to index. The
 * row may be empty, and `key` is that of KV_ROWS. */
size_t st_collation_cost(
    const struct cl_catalog *c, struct str key, struct str row);
/* Whether a stored row has such text, or a long one, for a collated index. */
bool st_row_is_costly_to_collate(const struct cl_catalog *c,
    const struct cl_index *x, struct str key, struct str row);
/* Whether any write may replace such a row: st_collation_cost has found one in
 * the table, or the index's backfill may yet do so. */
bool st_index_may_have_costly_text(const struct cl_index *x);
bool st_table_may_have_costly_text(const struct cl_catalog *c, uint32_t table);
/* In a job that writes the table's indexes: makes that finding durable. */
void st_costly_text_store(
    struct kv *kv, const struct cl_catalog *c, uint32_t table);
/* In a fiber, before the node applies writes: reads those records. */
void st_costly_text_load(struct engine *e);
/* Whether a collation of the index has rules that this process has yet to
 * compile. Until then, any row may take long. */
bool st_index_lacks_rules(const struct cl_index *x);
/* Compiles them, which can block the thread for minutes. */
void st_index_compile_rules(const struct cl_index *x);
/* Whether a job that makes the index's keys should be submitted as slow. */
bool st_index_is_slow(const struct cl_index *x);

#endif
