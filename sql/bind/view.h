/* Views: binding a new one, and expanding one in FROM. */
#ifndef SQL_BIND_VIEW_H
#define SQL_BIND_VIEW_H

#include "sql/sql.h"

struct sql_bind;
struct sql_query;
struct sql_rel;

/* Fills in the columns and the definition of the view that `stmt`, a CREATE
 * VIEW, describes.  They live in `a`. */
struct err *sql_view_define(struct arena *a, const struct sql_env *env,
    const struct sql_stmt *stmt, struct cl_view *out);

/* A materialized view's query and columns in the form of a view. */
struct cl_view sql_matview_as_view(struct arena *a, const struct cl_table *t);

/* Describes the view's result columns in the syntax of a pg_node_tree, with the
 * column that each one passes on unchanged. */
struct err *sql_view_target_list(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, struct str *out);

/* Whether the view's query casts the stored domain of column i away. Releases
 * before 0.5.0 stored it if the value came from a subquery or another view. */
bool sql_view_drops_domain(
    struct arena *a, const struct sql_env *env, uint32_t view, uint32_t i);

/* The modifier that releases before 0.5.0 would give column i. There it
 * outlasted a cast to the plain type. */
int32_t sql_view_former_typmod(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, uint32_t i);

/* The relation for a system view that is defined by SQL text. */
struct err *sql_bind_system_view(
    struct sql_bind *b, const struct sql_virtual *v, struct sql_rel **out);

/* Binds the query of a view, as its owner. */
struct err *sql_view_rows(
    struct sql_bind *b, const struct cl_view *v, struct sql_query **out);
/* The relation for a name in FROM that means a view or a sequence; *out NULL if
 * the name means neither. */
struct err *sql_bind_view(
    struct sql_bind *b, const struct sql_name *name, struct sql_rel **out);

#endif
