/* Collects the columns and fields that stored SQL reads while it is bound. */
#ifndef SQL_BIND_COLUMN_USE_H
#define SQL_BIND_COLUMN_USE_H

#include "sql/sql.h"

#define SQL_USE_ANY   1u
#define SQL_USE_NAMED 2u /* it is in sql_column_uses.named */
#define SQL_USE_FIELD 4u /* as the field of a value */

struct sql_bind;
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
	/* The SQL_USE_* bits of each column. A whole row of a named type uses
	 * none. */
	struct map *all;
};

/* Collects the columns of all that is bound in `env`, a stored environment.
 * DROP, ALTER and the system catalogs all read this collection. */
struct sql_column_uses *sql_collect_columns(
    struct arena *a, const struct sql_env *env);
void sql_note_named_column(
    const struct sql_env *env, const struct sql_item_col *c);
/* Notes the field at a position, if the type has a name. */
void sql_note_field(
    const struct sql_env *env, uint32_t type, uint32_t position, uint8_t how);
/* Notes the table column behind a column of a table or function in FROM. */
void sql_note_rel_column(
    const struct sql_env *env, const struct sql_rel *r, uint32_t col);
uint8_t sql_column_use(
    const struct sql_column_uses *uses, uint32_t table, uint32_t column);

/* Binds the text of a view in b->env, only for the notes that this takes. */
struct err *sql_view_text_bind(struct sql_bind *b, struct str text);

#endif
