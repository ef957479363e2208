/* What the commands that create tables, views, sequences and types share. */
#ifndef GATEWAY_COMMANDS_CREATE_H
#define GATEWAY_COMMANDS_CREATE_H

#include "gateway/ddl/ddl.h"
#include "gateway/session/session_int.h"

/* The schema in which an object of that name is created, after checking the
 * privilege; pg_temp is created if it is needed.  Errors have no position. */
struct err *gw_creation_schema(struct gw_portal *p, const struct sql_name *n,
    bool temporary, uint32_t *schema);
/* 42P16, for an option that places the rows of a temporary table. */
struct err *gw_temp_has_no_placement(struct arena *a);
/* 42701 if two of the columns have one name, 42P16 for a pseudo-type. */
struct err *gw_check_columns(
    struct arena *a, const struct cl_column *columns, uint32_t n);
/* "views", "indexes": for messages on the wrong kind of relation. */
const char *gw_kind_plural(enum cl_kind kind);

/* ---- util_view.c ---- */

struct err *gw_util_view(struct gw_session *s, struct gw_portal *p);
struct err *gw_util_rename_view(struct gw_portal *p);

/* ---- util_table_as.c ---- */

/* The query of CREATE TABLE AS, bound before the table exists. */
struct gw_table_query {
	const struct sql_prepared *prepared;
	const struct val *params;
};
/* Binds the query and derives the new table's columns from its result. */
struct err *gw_table_query_bind(struct gw_portal *p,
    const struct sql_table_as *as, struct gw_table_def *def,
    struct gw_table_query *out);
/* Inserts the query's rows into the table that was just created, and sets the
 * command tag.  On failure the table is dropped again. */
struct err *gw_table_query_run(
    struct gw_portal *p, const struct gw_table_query *q, uint32_t table);

/* ---- util_table.c ---- */

/* 42P16 unless a column or a field can hold values of the type. */
struct err *gw_check_column_type(
    struct arena *a, const char *column, uint32_t type);

#endif
