/* The part of binding an index that its copies need too. */
#ifndef SQL_DEFINE_BIND_INDEX_H
#define SQL_DEFINE_BIND_INDEX_H

#include "base/arena.h"
#include "base/str.h"

/* The name of an index column, with a number if it is among those taken. */
struct str sql_distinct_name(
    struct arena *a, const struct str *taken, uint32_t n, struct str name);

#endif
