/* What the catalog functions and the system views share. */
#ifndef GATEWAY_SYSTEM_OBJECTS_H
#define GATEWAY_SYSTEM_OBJECTS_H

#include "expr/scalar/system_types.h"
#include "gateway/system/pg_catalog/class.h"
#include "sql/print/print.h"

#define GW_AM_HASH 405u

/* ---- objects.c ---- */

/* A row of pg_class. */
struct gw_class {
	char kind; /* relkind; 0: there is no such relation */
	uint32_t schema, owner;
	struct str name;
	const struct cl_object
	    *object; /* of a primary key's index: its table */
	const struct gw_system *system;
	const struct cl_table *table; /* of a table, or of an index */
	const struct cl_index *index; /* also describes a primary key */
};
/* Finds relations of the session's database only. */
struct gw_class gw_class_of(
    struct arena *a, const struct sql_env *env, uint32_t oid);
struct gw_class gw_class_of_object(
    const struct sql_env *env, const struct cl_object *o);
/* The column with this number; NULL if there is none, or if the
 * relation is a system relation. A dropped column is none. */
const struct cl_column *gw_class_column(
    const struct gw_class *c, int64_t attnum);
/* The key that orders the rows of t, in the form of an index. */
const struct cl_index *gw_key_as_index(
    struct arena *a, const struct cl_table *t);
/* The OID in pg_class that a regclass literal means; 42P01. */
struct err *gw_class_named(
    const struct ex_ctx *ctx, struct str text, uint32_t *oid);

const struct cl_object *gw_foreign_by_oid(
    const struct cl_catalog *c, uint32_t oid);
/* The body of a function about a kind of object of which none exist: it
 * returns NULL, as for any unknown OID. */
struct err *gw_no_such_object(const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out);

/* As cl_each for roles, with the predefined ones. */
const struct cl_object *gw_each_role(const struct cl_catalog *c, size_t *at);
/* Empty if there is no such role. */
struct str gw_role_name(const struct cl_catalog *c, uint32_t role);
/* schema.name, each quoted as needed. */
const char *gw_qualified_name(struct arena *a, const struct cl_catalog *c,
    uint32_t schema, struct str name);

/* The rows of a set-returning function that makes them all when it opens. */
struct gw_row_list {
	uint32_t width, n, cap, at; /* all count values */
	struct val *values;
};
struct gw_row_list *gw_row_list_new(struct arena *a, uint32_t width);
/* Appends `width` values. */
void gw_row_list_add(
    struct arena *a, struct gw_row_list *list, const struct val *row);
struct err *gw_row_list_next(
    const struct ex_ctx *ctx, void *state, struct val *out, bool *done);
#define GW_SET_FUNCTION(id, name, open, ret, ...)                              \
	FN_HEAD(id, name, ret, ##__VA_ARGS__),                                 \
	    .set = &(const struct ex_set){open, gw_row_list_next, NULL},       \
	    .strict = true, .volatility = EX_STABLE

/* ---- definitions.c ---- */

/* CREATE INDEX, or with `column` from 1 that column alone. */
struct err *gw_index_definition(const struct sql_print *p,
    const struct cl_table *t, const struct cl_index *x, int64_t column,
    struct str *out);
/* The condition of a check on a table or domain. */
struct err *gw_check_condition(const struct sql_print *p,
    const struct cl_object *owner, const struct cl_check *check,
    struct str *out);
const char *gw_action_name(enum cl_action action);

#endif
