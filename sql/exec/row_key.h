/* The keys by which rows are sorted, grouped and joined.
 *
 * A row can refer to one large value many times, so its key or copy may be far
 * larger than the memory that the statement holds. */
#ifndef SQL_EXEC_ROW_KEY_H
#define SQL_EXEC_ROW_KEY_H

#include "expr/guarded.h"

/* The bytes of the long values. */
static inline size_t
sql_row_bytes(const struct val *vals, uint32_t n)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < n; i++)
		if (!vals[i].null && vals[i].u.s.len >= EX_LONG_VALUE &&
		    val_has_bytes(vals[i].type))
			bytes += vals[i].u.s.len;
	return bytes;
}

/* Appends the key of one value. A long value can yield, and fail. */
struct err *sql_key_put(
    struct buf *b, struct cl_key_order order, const struct val *v) MUST_USE;
/* Appends bytes that are equal exactly if the values are not distinct. */
struct err *sql_hash_key(
    struct buf *b, const struct val *vals, uint32_t n) MUST_USE;

#endif
