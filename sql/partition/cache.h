/* The partition trees that the statements of one thread share. Loading a tree
 * decodes and sorts all bounds, which costs more than a pruned query. */
#ifndef SQL_PARTITION_CACHE_H
#define SQL_PARTITION_CACHE_H

#include "base/err.h"

struct cl_table;
struct sql_env;
struct sql_part_node;

/* Returns an empty cache that lives as long as `a`. */
struct sql_part_cache *sql_part_cache_new(struct arena *a);
/* As sql_part_load, through env->partitions. The tree lives as long as `a`. */
struct err *sql_part_cached(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_part_node **out);
/* As cl_descendants, but may leave out the partitions that are no
 * representatives (representatives.h). The list lives as long as `a`. */
const struct cl_table *const *sql_part_representatives(struct arena *a,
    const struct sql_env *env, const struct cl_table *t, uint32_t *n);

#endif
