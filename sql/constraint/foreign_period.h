/* Foreign keys with PERIOD. The parents with a child's other values must cover
 * its period together.
 *
 * They refer to the entry rows of a temporal key (expr/exclusion/footprint.h).
 * A child relies on every entry that overlaps it, so each of its instants has
 * one row that protects it. The key of a child or a parent is such an entry's
 * key without an owner. A key that goes has as its children the rows that need
 * an instant of it which no other entry has taken over. */
#ifndef SQL_CONSTRAINT_FOREIGN_PERIOD_H
#define SQL_CONSTRAINT_FOREIGN_PERIOD_H

#include "sql/constraint/foreign.h"

/* `vals` are in the order of the index. Leaves *out alone for an empty period.
 */
void sql_period_key(struct arena *a, const struct sql_foreign *k,
    const struct val *vals, struct str *out);

/* A set of keys: for each combination of the other values, a set of instants.
 */
struct sql_periods;
struct sql_periods *sql_periods_new(
    struct arena *a, const struct sql_foreign *k);
struct err *sql_periods_add(struct sql_periods *set, struct str key);
/* Whether the key has an instant that is in `gone` but not in `cover`. */
struct err *sql_periods_miss(struct sql_periods *gone,
    struct sql_periods *cover, struct arena *a, struct str key, bool *misses);

/* Returns the parents that overlap one of the keys, without locking them. */
struct err *sql_periods_read(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct str *keys, uint32_t n,
    struct sql_periods **out);
/* Sets found[i] if parents cover keys[i]. It gets them as `what` says. */
struct err *sql_period_parents(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct sql_get_req *what,
    const struct str *keys, uint32_t n, bool *found);

#endif
