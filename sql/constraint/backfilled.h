/* Detects the backfill of a unique index between two reads of its entries. */
#ifndef SQL_CONSTRAINT_BACKFILLED_H
#define SQL_CONSTRAINT_BACKFILLED_H

#include "sql/constraint/unique.h"

/* Repeats sql_unique_held for the same rows. Sets *out if an entry that was
 * absent then exists now. */
struct err *sql_unique_backfilled(const struct sql_unique *u,
    struct sql_source *src, struct arena *a, struct sql_unique_row *rows,
    uint32_t n, bool *out);

#endif
