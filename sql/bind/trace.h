/* A record of what the binder made of each part of a stored text, from which
 * sql/print writes the text with resolved names and types. */
#ifndef SQL_BIND_TRACE_H
#define SQL_BIND_TRACE_H

#include "sql/bind/bind_int.h"

struct sql_traced_type {
	uint32_t type;
	int32_t typmod;
	uint32_t domain;
	const struct expr *bound; /* for the fields of a record */
};

/* One column that a reference or a star resolved to. */
struct sql_traced_column {
	const struct sql_query *query;
	const struct sql_item *item;
	const struct sql_item_col *col; /* NULL: the whole row */
	struct sql_traced_column *next; /* of a star */
	struct sql_traced_column *last; /* set in the first of a list */
};

struct sql_trace {
	struct map *types, *columns, *queries;
	int last_made_up; /* see sql_trace_target */
};

/* Starts a trace of what is bound in `env`, which is a stored or recording
 * environment. The texts of views that it reads are not traced. */
struct sql_trace *sql_trace_start(struct arena *a, const struct sql_env *env);

/* Each does nothing unless a trace was started. */
void sql_trace_expr(
    struct sql_bind *b, const struct sql_expr *e, const struct expr *bound);
void sql_trace_column(struct sql_bind *b, int position,
    const struct sql_query *q, const struct sql_item *item,
    const struct sql_item_col *col);
/* Columns are traced by position. The select lists that the grammar makes up
 * for TABLE and CREATE RECURSIVE VIEW have none, so they get negative ones. */
void sql_trace_target(struct sql_bind *b, struct sql_expr *e);
void sql_trace_query(
    struct sql_bind *b, const struct sql_select *s, struct sql_query *q);

/* Each returns NULL for a part that the binder did not bind by itself. */
const struct sql_traced_type *sql_traced_type(
    const struct sql_trace *t, const struct sql_expr *e);
const struct sql_traced_column *sql_traced_columns(
    const struct sql_trace *t, const struct sql_expr *e);
const struct sql_query *sql_traced_query(
    const struct sql_trace *t, const struct sql_select *s);

#endif
