/* The keys and bounds of partitioned tables, and the search for a row's
 * partition (doc/internals/partitioning.md). */
#ifndef SQL_PARTITION_TREE_H
#define SQL_PARTITION_TREE_H

#include "cluster/hierarchy.h"
#include "sql/ast/ast_partition.h"
#include "sql/bind/bind_int.h"

#define SQL_PART_KEY_MAX   32u
#define SQL_PART_DEPTH_MAX 32u /* levels of partitioned tables */

struct sql_part_key {
	char strategy;
	uint32_t n;
	const struct sql_expr *const *written;
	struct expr **values;
	struct expr **orders; /* `values`, or their collation keys */
	uint32_t *columns;    /* ids in its own table; 0 for an expression */
	/* The order of a collation has changed, so a row may lie outside the
	 * bounds of its partition. */
	bool outdated;
	/* ICU itself has changed, so no row can be assigned to a partition. */
	bool other_icu;
	uint32_t locale_of; /* as in sql_env; bounds need the same order */
};

struct sql_part_datum {
	int infinite; /* -1: MINVALUE; 1: MAXVALUE */
	struct val value, order;
};

struct sql_part_bound {
	char strategy; /* 0: DEFAULT */
	/* LIST: n values in `from`. RANGE: n columns in each. */
	uint32_t n;
	struct sql_part_datum *from, *to;
	uint32_t modulus, remainder;
};

/* One value of a LIST bound. */
struct sql_part_value {
	struct val order;
	uint32_t child;
};

/* A table of a partition tree. All keys of a tree compute over the rows of one
 * table, its layout. */
struct sql_part_node {
	const struct cl_table *table;
	struct sql_part_bound bound;
	struct sql_part_key key; /* strategy 0: a leaf */
	/* In the order of their bounds; the default partition is the last. */
	struct sql_part_node **children;
	uint32_t n_children, n_bounded;
	struct sql_part_value *values; /* sorted, with NULL last */
	uint32_t n_values;
	/* sql_part_load sets these two for the tables below it. */
	bool has_before_triggers;       /* for each row */
	uint64_t scope;                 /* their placements, as a cl_scope */
	struct sql_part_call *tableoid; /* of a root, once it is bound */
};

/* ---- key.c ---- */

/* Checks PARTITION BY for a table with the columns of t. */
struct err *sql_part_key_define(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_partition_by *by,
    struct cl_partitioning *out);
/* Binds the key of t over the columns of the same names in `layout`. */
struct err *sql_part_key_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_table *layout,
    struct sql_part_key *out);
/* 55000 if rows cannot be assigned to the partitions of the node. */
struct err *sql_part_check_icu(
    struct arena *a, const struct sql_part_node *node);
/* Whether the key of t, if it has one, reads the column. */
bool sql_part_key_reads(
    struct arena *a, const struct cl_table *t, const char *column);
/* The id of the column that element i is written as; 0 for an expression, even
 * if that is inlined to a column. */
uint32_t sql_part_key_written_column(
    const struct sql_part_key *key, uint32_t i);
/* The name of key column i, or the text of its expression. */
const char *sql_part_key_name(
    struct arena *a, const struct sql_part_key *key, uint32_t i);

/* ---- bound.c ---- */

/* Evaluates FOR VALUES. */
struct err *sql_part_bound_define(struct arena *a, const struct sql_env *env,
    const struct sql_part_key *key, const struct sql_for_values *values,
    struct sql_part_bound *out);
const struct cl_stored_sql *sql_part_bound_encode(
    struct arena *a, const struct sql_part_bound *bound);
struct err *sql_part_bound_decode(struct arena *a, const struct sql_env *env,
    const struct sql_part_key *key, const struct cl_table *partition,
    struct sql_part_bound *out);
bool sql_part_is_default(const struct cl_table *partition);
/* Compares two values of a key column; NULL is the greatest. */
int sql_part_compare(struct val x, struct val y);
/* Compares two ends of ranges. */
int sql_part_compare_ends(
    const struct sql_part_datum *x, const struct sql_part_datum *y, uint32_t n);

/* ---- hash.c ---- */

uint64_t sql_part_hash(struct arena *a, const struct val *key, uint32_t n);

/* ---- tree.c ---- */

/* The table that t is a partition of, or NULL. */
const struct cl_table *sql_part_parent(
    const struct cl_catalog *c, const struct cl_table *t);
/* Whether t has left `root`, or an ancestor below that has, by a DETACH
 * CONCURRENTLY that is still pending. */
bool sql_part_is_pending_below(const struct cl_catalog *c,
    const struct cl_table *root, const struct cl_table *t);
/* Whether t has that pending state, or sql_part_is_detaching. */
bool sql_part_is_leaving(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t);
/* Whether another transaction holds t for a DETACH CONCURRENTLY. */
bool sql_part_is_detaching(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t);
/* Lists t and all partitions below it, each before its own partitions. */
const struct cl_table **sql_part_tables(struct arena *a,
    const struct cl_catalog *c, const struct cl_table *t, uint32_t *n);
/* Loads the key and the direct partitions of t. With `only`, which is one of
 * them, the others are left out unless its bound depends on them. */
struct err *sql_part_load_level(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_table *layout,
    const struct cl_table *only, struct sql_part_node **out);
/* Binds the key of node->table over `layout`, as a tree has it. */
struct err *sql_part_node_bind(struct arena *a, const struct sql_env *env,
    struct sql_part_node *node, const struct cl_table *layout);
/* A copy of an inheritance parent that stands for it and its descendants. */
const struct cl_table *sql_hierarchy_of(
    struct arena *a, const struct cl_table *t);
/* Loads all levels below t, which is their layout. A hierarchy has one level
 * without bounds: the parent itself, and then its descendants. */
struct err *sql_part_load(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_part_node **out);
/* The index of the child for these values of key.orders; n_children if there
 * is none. */
uint32_t sql_part_find(
    struct arena *a, const struct sql_part_node *node, const struct val *key);
/* The child for the row of ctx, or NULL. */
struct err *sql_part_child(const struct ex_ctx *ctx,
    const struct sql_part_node *node, const struct sql_part_node **out);
/* Descends as far as the row of ctx has a partition. */
struct err *sql_part_descend(const struct ex_ctx *ctx,
    const struct sql_part_node *root, const struct sql_part_node **out);
/* The column of `to` that has the name of column `id` of `from`. */
const struct cl_column *sql_part_column(
    const struct cl_table *from, uint32_t id, const struct cl_table *to);
/* The same for a statement's use of partition `to`; *out is NULL for a column
 * that is not visible. 55006 while ALTER TABLE has changed only one of them. */
struct err *sql_part_match(struct arena *a, const struct cl_table *from,
    uint32_t id, const struct cl_table *to, const struct cl_column **out);

/* ---- bind_partition.c ---- */

/* Makes r include the partitions of its table, or its inheritance children. In
 * that case r->table becomes a hierarchy. */
struct err *sql_part_expand(struct sql_bind *b, struct sql_rel *r);
/* Binds tableoid of a partitioned table, which follows from the row. */
struct err *sql_part_tableoid(struct sql_bind *b, struct sql_query *q,
    struct sql_rel *r, struct expr **out);
/* Whether this conjunct of a partition constraint, if it is true for two values
 * of its column, is true for all between them. */
bool sql_part_is_interval(const struct expr *level);
/* The partition constraint of t, with those of its ancestors, over its row.
 * *out is NULL if t is no partition. */
struct err *sql_part_constraint(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct expr **out);

/* ---- identity.c ---- */

/* The ancestor whose identity column c of t shares, or NULL. */
const struct cl_table *sql_part_identity_owner(struct arena *a,
    const struct sql_env *env, const struct cl_table *t,
    const struct cl_column *c);
/* That ancestor's column, or NULL. */
const struct cl_column *sql_part_identity(const struct sql_bind *b,
    const struct cl_table *t, const struct cl_column *c);
/* CL_COL_ALWAYS, CL_COL_IDENTITY or 0, as the catalogs show it: version 17
 * includes a shared identity. t is NULL for a column of another relation. */
uint32_t sql_shown_identity(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c);

/* ---- prune.c ---- */

/* Lists the *n_found children that may have rows which satisfy all n
 * conditions, by ascending index.
 * `columns` gives the expression for each column of the layout as the
 * conditions have it, or NULL. `env` has the time zone; NULL if it may change.
 */
uint32_t *sql_part_prune(struct arena *a, const struct ex_env *env,
    const struct sql_part_node *node, struct expr *const *columns,
    struct expr *const *conditions, uint32_t n, uint32_t *n_found);
/* Returns key.orders[i] over `columns`; NULL if they lack one that it reads. */
struct expr *sql_part_key_over(struct arena *a,
    const struct sql_part_node *node, struct expr *const *columns, uint32_t i);
/* If e is a long IN list or OR that restricts the key, returns for each child
 * the part of e that its rows can satisfy, or NULL for no part. Otherwise
 * returns NULL. */
struct expr **sql_part_divide(struct arena *a, const struct sql_part_node *node,
    struct expr *const *columns, const struct expr *e);

#endif
