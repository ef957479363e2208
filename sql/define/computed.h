/* Indexes on stored functions (doc/internals/indexes.md).
 *
 * Nodes cannot run a stored function. An index expression or predicate that
 * calls one is *computed*: gateways evaluate its text and store the result in a
 * hidden column of the row, and the tree that the nodes get only reads that
 * column. Each such column belongs to one index. The same holds for casts to
 * domains, for functions of users' range types, for the calls of
 * ex_is_nearly_immutable, and for those of expr/by_host.h. */
#ifndef SQL_DEFINE_COMPUTED_H
#define SQL_DEFINE_COMPUTED_H

#include "sql/routine/computed_column.h"
#include "sql/sql.h"

/* Which calls make a key computed although a node could evaluate them. */
enum sql_computing {
	SQL_COMPUTE_NONE, /* for statistics, which are only estimates */
	SQL_COMPUTE_BY_HOST,
	SQL_COMPUTE_ZONES /* also those that read a time zone's rules */
};

/* As sql_bind_index, which lets the session's compatibility level choose. */
struct err *sql_bind_keys(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_create_index *ci,
    enum sql_computing computing, struct cl_index *out, struct str **names);
/* Whether each replica reads zone rules for the index, although the session
 * would create it as a computed one. REINDEX converts such an index. */
bool sql_index_should_be_computed(
    struct arena *a, const struct sql_env *env, const struct cl_index *x);

bool sql_index_is_computed(const struct cl_index *x);
bool sql_table_has_computed(const struct cl_table *t);

/* Gives `t` new hidden columns for the index, and makes the index read them.
 * The table must never have had rows. Fails with 54011. */
struct err *sql_computed_attach(
    struct arena *a, struct cl_table *t, struct cl_index *x);
/* Drops the hidden columns of the index from `t`. */
void sql_computed_detach(
    struct arena *a, struct cl_table *t, const struct cl_index *x);

/* 0A000 if the keys of a statistics object are computed. */
struct err *sql_computed_refuse(struct arena *a, const struct cl_index *keys);

/* Binds the expression of a computed column, over the positions of the table's
 * columns. *out is NULL for any other column id. */
struct err *sql_computed_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t column, struct expr **out);

/* Runs the index's calls of stored functions that read no column, and returns
 * the first error. May yield. */
struct err *sql_computed_try_constants(struct arena *a,
    const struct sql_env *env, const struct cl_table *t,
    const struct cl_index *x);

/* The computed indexes of a table, ready for evaluation. */
struct sql_computed;
/* *out is NULL if there are none. */
struct err *sql_computed_open(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct sql_computed **out);
/* The same for one computed index. */
struct err *sql_computed_open_index(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_index *x,
    struct sql_computed **out);
/* Sets the computed columns of a row, in ctx.arena, and checks that it has keys
 * in their indexes. May yield. */
struct err *sql_computed_fill(const struct sql_computed *c, struct ex_ctx ctx,
    struct val *row, struct str pk);

#endif
