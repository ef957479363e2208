/* What the commands that create tables, views, sequences and types share. */
#ifndef GATEWAY_COMMANDS_CREATE_H
#define GATEWAY_COMMANDS_CREATE_H

#include "gateway/commands/table/table.h"
#include "gateway/schema/ddl.h"

/* The schema in which an object of that name is created, after checking the
 * privilege; pg_temp is created if it is needed.  Errors have no position. */
struct err *gw_creation_schema(struct gw_portal *p, const struct sql_name *n,
    bool temporary, uint32_t *schema);
/* Runs SET SCHEMA. 0A000 if the old or the new schema is temporary. */
struct err *gw_move_to_schema(
    struct gw_portal *p, const struct cl_object *o, const char *to);
/* 42P16, for an option that places the rows of a temporary table. */
struct err *gw_temp_has_no_placement(struct arena *a);
/* 42701 if two of the columns have one name, 42P16 for a pseudo-type. */
struct err *gw_check_columns(
    struct arena *a, const struct cl_column *columns, uint32_t n);
/* "views", "indexes": for messages on the wrong kind of relation. */
const char *gw_kind_plural(enum cl_kind kind);

/* e, which may be NULL, for statements in which PostgreSQL points nowhere. */
static inline struct err *
gw_without_position(struct err *e)
{
	if (e)
		e->position = 0;
	return e;
}
/* 42501 without USAGE on the type of each column. */
struct err *gw_may_use_types(
    struct gw_portal *p, const struct cl_column *columns, uint32_t n);
/* Resolves the type of a column, of a field, or the base of a domain. */
struct err *gw_declare_column(struct gw_portal *p, const struct sql_typename *t,
    struct cl_column *column);
/* Applies a COLLATE clause (NULL: none) to a column that has its type. */
struct err *gw_declare_collation(
    struct gw_portal *p, const struct sql_name *name, struct cl_column *column);
/* The statement for undoing what a failed one has done: it has a few seconds
 * of its own and ignores an earlier cancel.  gw_cleanup_end restores that. */
struct gw_cleanup {
	struct gw_stmt stmt;
	bool cancelled;
};
void gw_cleanup_begin(struct gw_portal *p, struct gw_cleanup *c);
void gw_cleanup_end(const struct gw_cleanup *c);

/* ---- util_type.c, util_domain.c ---- */

gw_command gw_util_create_type, gw_util_alter_type;
struct err *gw_util_rename_type(struct gw_portal *p);
/* The type that DROP or ALTER names, which with `domain` must be one.  42704
 * or 3F000 if there is none; 42809 or 2BP01 if it is of another sort. */
struct err *gw_find_own_type(struct gw_portal *p, const struct sql_name *n,
    bool domain, const struct cl_object **out);
struct err *gw_define_domain(
    struct gw_portal *p, const struct sql_create_type *ct, struct cl_type *t);
struct err *gw_alter_domain(struct gw_portal *p,
    const struct sql_alter_type *at, const struct cl_type *t);

/* ---- util_view.c ---- */

gw_command gw_util_view;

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

/* ---- util_like.c ---- */

struct err *gw_like_read(struct gw_portal *p, const struct sql_like *clause,
    const char *name, struct gw_like *out);

/* ---- util_table.c ---- */

/* 42P16 unless a column or a field can hold values of the type. */
struct err *gw_check_column_type(
    struct arena *a, const char *column, uint32_t type);
/* 22023 unless an identity column can have the column's type. */
struct err *gw_check_identity_type(struct arena *a, const struct cl_column *c);
/* The sequence that GENERATED AS IDENTITY defines for a column. Its name is
 * empty unless the clause gives one. */
struct err *gw_identity_read(struct gw_portal *p, uint32_t schema,
    const struct cl_column *col, const struct sql_constraint *c,
    struct cl_sequence *out);
/* Widens a declared type as an open table widens the values written to it. */
struct err *gw_declare_open(struct arena *a, struct cl_column *c);
/* Whether a constraint is part of its column, and not an object of the table.
 */
bool gw_is_column_property(const struct sql_constraint *c);

/* A definition of a column for table t, without keys and checks. */
struct gw_column_spec {
	struct cl_column column;
	const struct cl_sequence *sequence; /* serial or identity; or NULL */
	const struct sql_expr *generated;   /* not bound yet; or NULL */
};
struct err *gw_column_read(struct gw_portal *p, const struct cl_table *t,
    const struct sql_column_def *d, struct gw_column_spec *out);

/* ---- util_sequence.c ---- */

gw_command gw_util_sequence;
/* Applies the options of ALTER SEQUENCE. */
struct err *gw_sequence_alter(struct gw_portal *p, const struct cl_sequence *q,
    const struct sql_options *options);

#endif
