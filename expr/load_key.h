/* Load keys: hidden keys whose bytes are those of a future primary key. See
 * doc/internals/load-keys.md.
 *
 * A hidden key has two columns, a block and a counter. In a load key the block
 * is a value of the table's load column, and the counter is EX_NO_COUNTER,
 * which is stored as no bytes. All other keys have blocks above those of load
 * keys, so no key is a prefix of another, and later rows follow the load. */
#ifndef EXPR_LOAD_KEY_H
#define EXPR_LOAD_KEY_H

#include "cluster/catalog.h"
#include "expr/type.h"

#define EX_NO_COUNTER (-1)
/* The lowest block of an ordinary key. */
#define EX_FIRST_BLOCK (UINT64_C(1) << 61)

/* Returns the type of the block for a new table without a primary key. */
uint32_t ex_block_type(const struct cl_column *columns, uint32_t n);
/* Returns an ordinary block as a value of that type, in `a`. */
struct val ex_block_value(struct arena *a, uint32_t type, uint64_t block);

/* Returns the column that may supply load keys: the first one that is NOT NULL,
 * if the table has no primary key and its block can hold the values. Otherwise
 * returns NULL. */
const struct cl_column *ex_load_column(const struct cl_table *t);
/* Whether a value of that column can be the block of a load key. */
bool ex_is_load_value(struct val v);

/* Whether the i-th key column is the counter of a hidden key. */
static inline bool
ex_is_key_counter(const struct cl_table *t, uint32_t i)
{
	return i == 1 && !t->open && !cl_table_has_key(t);
}

#endif
