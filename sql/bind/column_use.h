/* Which columns stored SQL reads.  The catalog does not record this; the
 * functions bind the text again.  Text that no longer binds, or that cannot be
 * bound because env->ex is NULL, counts as reading every column that it may. */
#ifndef SQL_BIND_COLUMN_USE_H
#define SQL_BIND_COLUMN_USE_H

#include "sql/sql.h"

struct sql_item_col;
struct sql_rel;

/* A column of a table or view on which a text depends. */
struct sql_column_use {
	uint32_t relation, column; /* ids */
};

struct sql_column_uses {
	struct arena *arena;
	/* The columns that the text names, also by a star or a join.
	 * PostgreSQL's catalogs list only these. */
	struct sql_column_use *named;
	uint32_t n_named, cap;
	/* Also the table columns in a whole-row value or under a column alias.
	 */
	struct map *all;
};

/* Collects the columns of all that is bound in `env`, a stored environment.
 * DROP, ALTER and the system catalogs all read this collection. */
struct sql_column_uses *sql_collect_columns(
    struct arena *a, const struct sql_env *env);
void sql_note_named_column(
    const struct sql_env *env, const struct sql_item_col *c);
/* Notes the column behind a field, if the type is the row type of a table. */
void sql_note_field(const struct sql_env *env, uint32_t type, const char *name);
/* Notes the table column behind a column of a table or function in FROM. */
void sql_note_rel_column(
    const struct sql_env *env, const struct sql_rel *r, uint32_t col);
bool sql_uses_column(
    const struct sql_column_uses *uses, uint32_t table, uint32_t column);

/* Binds the view's query in `a` and collects its columns. */
struct err *sql_view_column_uses(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, struct sql_column_uses **out);
/* Whether the view's own query, not that of a view below it, reads the column
 * with this id. */
bool sql_view_reads_column(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, uint32_t table, uint32_t column);
/* Whether a check of `t` reads the column at this position. */
bool sql_check_reads_column(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_check *check, uint32_t position);

#endif
