/* Foreign keys that refer to a partitioned table.
 *
 * Such a key is one catalog object. Statements handle its values as keys of the
 * partitioned table, and translate them only to read or lock a parent. The
 * functions are in partition/referenced.c. */
#ifndef SQL_CONSTRAINT_FOREIGN_ROUTE_H
#define SQL_CONSTRAINT_FOREIGN_ROUTE_H

#include "sql/constraint/foreign.h"

struct sql_foreign_routes {
	struct arena *arena;
	const struct cl_catalog *catalog;
	const struct sql_env *env;        /* of a statement, or NULL */
	const struct sql_part_node *tree; /* NULL: not loaded yet */
	struct map *partitions;           /* table id -> struct sql_foreign */
};

/* As sql_foreign_open, for a statement. It uses the cached partition tree, and
 * finds no parents in a partition that is being detached. */
struct err *sql_foreign_open_in(struct arena *a, const struct sql_env *env,
    const struct cl_foreign *f, struct sql_foreign **out);
/* The same foreign key as if it referred to t, which is k->parent or one of its
 * partitions. The result lives as long as k. */
struct err *sql_foreign_in_partition(const struct sql_foreign *k,
    const struct cl_table *t, const struct sql_foreign **out);
/* Replaces *k and *key by those of the partition for that key, if the parent is
 * partitioned. *k becomes NULL if no partition can have the key. */
struct err *sql_foreign_route(
    struct arena *a, const struct sql_foreign **k, struct str *key);

/* The foreign key of a partitioned table that f is a copy of, or else f. */
const struct cl_foreign *sql_foreign_declared(
    const struct cl_catalog *c, const struct cl_foreign *f);
/* The name that PostgreSQL gives to the part of k that refers to partition t.
 */
struct str sql_foreign_derived_name(
    struct arena *a, const struct sql_foreign *k, const struct cl_table *t);
/* As sql_referenced_error, with the names that PostgreSQL reports: the table
 * that declares the foreign key, and the partition of `key`. A parent that has
 * moved to the key `to` in another partition counts for the whole table. */
struct err *sql_still_referenced(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, struct str key, struct str to,
    const struct val *vals);

/* Sets k->equality, which a check of children needs. sql_foreign_open_in has
 * done so. */
void sql_foreign_choose_equality(
    struct arena *a, const struct cl_catalog *c, struct sql_foreign *k);

#endif
