/* Foreign keys whose parent has a nondeterministic collation, under an index
 * that compares bytes. Keys that are equal by the collation form a *class*. A
 * child needs any key of its class, and is a child of each one, as in
 * PostgreSQL.
 *
 * When a key goes, PostgreSQL 17 searches for children by the parent column's
 * collation if that is nondeterministic, and otherwise by the child column's.
 * These *matching* children can include orphans and the children of other
 * keys. Actions and restrictions apply to them. COMMIT only prevents new
 * orphans, and so does not. */
#ifndef SQL_CONSTRAINT_FOREIGN_LOOSE_H
#define SQL_CONSTRAINT_FOREIGN_LOOSE_H

#include "sql/constraint/foreign.h"

/* Whether a column or the index has a nondeterministic collation. */
bool sql_foreign_is_collated(const struct sql_foreign *k);
/* Returns k->matching without its choice of an index, or NULL. */
struct sql_foreign *sql_foreign_matching(
    struct arena *a, const struct cl_catalog *c, const struct sql_foreign *k);
/* Sets k->loose. Both are in partition/referenced.c. */
void sql_foreign_choose_loose(
    struct arena *a, const struct cl_catalog *c, struct sql_foreign *k);

/* As sql_foreign_values, with the equality keys that identify the class. */
struct err *sql_foreign_class_values(struct arena *a,
    const struct sql_foreign *k, struct str key, struct val *vals);
/* Replaces a key by the name of its class, unless it is empty or k is not
 * loose. */
struct err *sql_foreign_class(
    struct arena *a, const struct sql_foreign *k, struct str *key);
/* Scans k->key for the classes of the keys that were not found. It reads one
 * key of each as `what` says, and then sets `found`. */
struct err *sql_foreign_find_equal(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct sql_get_req *what,
    const struct str *keys, uint32_t n, bool *found);
/* As sql_children_any for keys that are gone, but without the children whose
 * class has another key. COMMIT requires that one to be still there. */
struct err *sql_children_orphaned(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct sql_children_req *req,
    bool *found);
/* Whether a key that no parent has any more has a matching child. `sought` has
 * the same keys in the form of k->matching. */
struct err *sql_children_matching(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct str *keys,
    const struct sql_children_req *sought, bool *found);

/* The error for a child whose parent was not found. That is sql_orphan_error,
 * unless the index has another nondeterministic collation than its column, and
 * a scan finds a parent that the index has missed. The result is then 0A000:
 * COMMIT knows a deleted parent only by its key, and could not find the child.
 */
struct err *sql_missing_parent_error(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, struct sql_source *src, const struct val *row);

#endif
