/* skaidb's own options of CREATE TABLE and ALTER TABLE. Each has one descriptor
 * in table_options.c, from which its parsing, inheritance, RESET, dumps and
 * pg_class.reloptions follow. */
#ifndef GATEWAY_SCHEMA_TABLE_OPTIONS_H
#define GATEWAY_SCHEMA_TABLE_OPTIONS_H

#include "gateway/schema/ddl.h"

enum gw_option_group {
	GW_GROUP_NONE,
	GW_GROUP_PLACEMENT, /* in struct gw_placing; a change moves the table */
	GW_GROUP_SERIES,    /* in struct cl_series; a change edits it */
	GW_GROUP_LAYOUT     /* a change rewrites the table */
};

/* Returns GW_GROUP_NONE for PostgreSQL's parameters and for unknown names. */
enum gw_option_group gw_option_group(const struct sql_option *o);
/* Whether only CREATE TABLE can set the option, which must have a group. */
bool gw_option_is_fixed(const struct sql_option *o);

/* Reads an option of GW_GROUP_PLACEMENT into *how. */
struct err *gw_placing_read(
    struct arena *a, const struct sql_option *o, struct gw_placing *how);
/* Returns the GW_PLACE_ bit of the option with this name, or 0. */
unsigned gw_placing_option(const char *name);
/* Returns the GW_PLACE_ bits of the options that have a value. */
unsigned gw_placing_given(const struct gw_placing *how);
/* Returns `bits`, and those of the options that they exclude. */
unsigned gw_placing_affected(unsigned bits);
/* Returns the options of a placement (none for NULL), marked as inherited.
 * Nodes are named by id. */
struct gw_placing gw_placing_of(struct arena *a, const struct cl_placement *p);
/* Returns those of the table, with the placement that it is to have. */
struct gw_placing gw_placing_of_table(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t);
/* Returns `own` with those options of `base` that it neither sets, resets nor
 * excludes. */
struct gw_placing gw_placing_over(
    struct gw_placing own, struct gw_placing base);
/* Copies the options that a placement stores as they are. */
void gw_placing_store(const struct gw_placing *how, struct cl_placement *p);

/* Both handle the options of GW_GROUP_SERIES in `all`, and skip the others. */
struct err *gw_series_read(
    struct arena *a, const struct sql_options *all, struct cl_series *series);
void gw_series_reset(const struct sql_options *all, struct cl_series *series);

/* Returns the storage parameters, and then the options that differ from their
 * defaults, as a list of cluster/options.h. */
struct str gw_table_options(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t);
/* Appends those options to an annotation (sql/parse/annotation.h). */
void gw_table_options_annotate(
    struct buf *entries, const struct cl_catalog *c, const struct cl_table *t);

/* 22023, at the option. */
#define GW_OPTION_ERR(a, o, ...)                                               \
	err_at(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, __VA_ARGS__),           \
	    (o)->position)
struct err *gw_option_unknown(struct arena *a, const struct sql_option *o);
struct err *gw_option_repeated(struct arena *a, const struct sql_option *o);
/* The names of a list: (a, b), ['a', 'b'], or 'a,b'. */
struct err *gw_option_names(struct arena *a, const struct sql_option *o,
    const char ***out, uint32_t *n);
/* A positive integer. */
struct err *gw_option_count(
    struct arena *a, const struct sql_option *o, uint32_t *out);

#endif
