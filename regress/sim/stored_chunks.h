/* The large values of one replica of a table, as its disk has them. */
#ifndef REGRESS_SIM_STORED_CHUNKS_H
#define REGRESS_SIM_STORED_CHUNKS_H

#include "base/buf.h"

struct stored_chunks {
	struct arena *arena;
	struct map *chunks, *rows; /* by key; NULL: there is none */
};

/* For engine_mem_each over the rows: keeps chunks, and rows with pointers. */
bool stored_chunks_take(void *chunks, struct str key, struct str val);
/* Returns the row with all its values; empty for a chunk, or if one is missing.
 */
struct str stored_chunks_fill(
    const struct stored_chunks *x, struct str key, struct str row);
/* NULL if each row has its chunks, and each chunk its row. */
const char *stored_chunks_wrong(const struct stored_chunks *x);

#endif
