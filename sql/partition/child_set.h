/* Sets of the children of a partitioned table, by their indexes. A set is a
 * list of intervals, so its cost does not depend on the number of children. */
#ifndef SQL_PARTITION_CHILD_SET_H
#define SQL_PARTITION_CHILD_SET_H

#include "base/arena.h"

struct sql_child_set;

/* Returns an empty set that ignores indexes from n_children on. */
struct sql_child_set *sql_child_set_new(struct arena *a, uint32_t n_children);
/* Adds the indexes from `first` to before `end`. */
void sql_child_set_add(struct sql_child_set *s, uint32_t first, uint32_t end);
void sql_child_set_unite(
    struct sql_child_set *s, const struct sql_child_set *other);
struct sql_child_set *sql_child_set_intersection(
    struct sql_child_set *x, struct sql_child_set *y);
/* Returns the indexes in ascending order. */
uint32_t *sql_child_set_list(struct sql_child_set *s, uint32_t *n);

#endif
