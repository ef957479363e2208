/* Foreign keys whose parent has a nondeterministic collation, under an index
 * that compares bytes. Keys that are equal by the collation form a *class*. A
 * child needs any key of its class, and is a child of each one, as in
 * PostgreSQL. */
#ifndef SQL_CONSTRAINT_FOREIGN_LOOSE_H
#define SQL_CONSTRAINT_FOREIGN_LOOSE_H

#include "sql/constraint/foreign.h"

/* Sets k->loose. It is in partition/referenced.c. */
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

#endif
