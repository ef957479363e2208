/* The usual case of an index key, in which builds and bulk writes spend their
 * time: its columns are stored in the row as they are. */
#ifndef EXPR_INDEX_STORED_H
#define EXPR_INDEX_STORED_H

#include "expr/index.h"

/* As ex_index_row_key. Returns false, with `out` unchanged, for anything else:
 * an expression, a NULL, a default, a large or converted value, or an error. */
bool ex_index_stored_key(struct arena *a, const struct ex_index *x,
    struct str pk, struct str row, struct buf *out);

#endif
