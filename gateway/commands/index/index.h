/* The commands on indexes and extensions. */
#ifndef GATEWAY_COMMANDS_INDEX_INDEX_H
#define GATEWAY_COMMANDS_INDEX_INDEX_H

#include "gateway/commands/create.h"

/* ---- index_options.c ---- */

/* Checks storage parameters of an index with this access method (empty: btree)
 * and sets them in *list (cluster/options.h). 22023. */
struct err *gw_index_options_set(struct arena *a, struct str method,
    const struct sql_options *options, struct str *list);
/* Reads INCLUDE and WITH of a PRIMARY KEY or UNIQUE constraint that has
 * `n_columns` columns, and checks its tablespace. */
struct err *gw_key_clauses_read(struct arena *a, const struct sql_constraint *c,
    uint32_t n_columns, struct gw_key_clauses *out);

/* ---- index_search.c ---- */

/* Sets the options of a new search index, and the analyzer and boost of each of
 * its columns. 22023, 42703. */
struct err *gw_search_index_options(struct arena *a, const struct cl_table *t,
    const struct sql_options *options, uint32_t level, struct cl_index *x);
/* 0A000 for options that ALTER INDEX cannot set or reset. */
struct err *gw_search_index_check_change(
    struct arena *a, const struct sql_options *options);
/* 42809 unless x, which may be NULL, is a search index. */
struct err *gw_search_index_expected(
    struct arena *a, const struct cl_index *x, const char *name);

/* ---- util_index.c ---- */

/* An index as a statement names it. */
struct gw_named_index {
	const struct cl_table *table; /* NULL: missing, with IF EXISTS */
	const struct cl_index *index; /* NULL: the table's primary key */
};
/* Looks the index up and checks that the session owns it. 42P01, 42809. */
struct err *gw_index_find(struct gw_portal *p, const struct sql_name *name,
    bool if_exists, struct gw_named_index *out);
/* ALTER INDEX, except for RENAME and OWNER TO. */
gw_command gw_util_alter_index;

/* ---- util_reindex.c ---- */

gw_command gw_util_index, gw_util_reindex;
/* REINDEX TABLE within another statement, without a check of privileges. */
struct err *gw_reindex_table(struct gw_portal *p, const struct cl_table *t);

/* ---- util_extension.c ---- */

gw_command gw_util_extension;

#endif
