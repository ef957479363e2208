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

#endif
