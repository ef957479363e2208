/* Predicts which rows are costly to index. A wrong prediction changes only
 * where the time is spent (storage/txn/precompute.h). */
#ifndef STORAGE_ROWS_INDEX_COST_H
#define STORAGE_ROWS_INDEX_COST_H

#include "cluster/catalog.h"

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
/* Whether st_collation_cost has found such a row in the table since the process
 * started. Any write may then replace one. */
bool st_table_had_costly_text(uint32_t table);
/* Whether a collation of the index has rules that this process has yet to
 * compile. Until then, any row may take long. */
bool st_index_lacks_rules(const struct cl_index *x);
/* Compiles them, which can block the thread for minutes. */
void st_index_compile_rules(const struct cl_index *x);
/* Whether a job that makes the index's keys should be submitted as slow. */
bool st_index_is_slow(const struct cl_index *x);

#endif
