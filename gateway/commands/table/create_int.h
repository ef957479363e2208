/* The state of CREATE TABLE while it describes the table (util_table.c). */
#ifndef GATEWAY_COMMANDS_TABLE_CREATE_INT_H
#define GATEWAY_COMMANDS_TABLE_CREATE_INT_H

#include "gateway/commands/table/table.h"

struct making {
	struct gw_session *s;
	struct gw_portal *p;
	struct arena *a;
	const struct sql_create_table *ct;
	struct gw_table_def *t;
	struct cl_column *columns;
	const struct sql_constraint *key; /* PRIMARY KEY, once found */
	bool key_of_column;
	uint32_t key_column;
	struct gw_column_sequence *sequences; /* at most one per column */
	struct unique {
		const struct sql_constraint *c;
		const char *column; /* that it stands with, or NULL */
	} * uniques;
	uint32_t n_uniques;
	struct gw_foreign_def *foreigns;
	const struct sql_constraint **checks;
	uint32_t n_checks;
	const struct sql_expr **generated; /* by column; NULL: none */
	bool altering; /* one column is read for ALTER TABLE */
	struct gw_like *likes;
	uint32_t *uses, n_uses;
};

static inline uint32_t
find_column(const struct making *m, const char *name)
{
	for (uint32_t i = 0; i < m->t->n_columns; i++)
		if (str_eq(m->columns[i].name, str_c(name)))
			return i;
	return UINT32_MAX;
}

/* ---- create_not_null.c ---- */
struct err *gw_making_not_null(
    struct making *m, struct cl_column *col, const struct sql_constraint *c);
struct err *gw_making_not_null_named(
    struct making *m, const char *name, const struct sql_constraint *c);
/* The columns of a LIKE clause, with the details that their copies get. */
const struct cl_column *gw_making_like_columns(
    struct making *m, const struct gw_like *like);
/* The name for an unnamed check, which may stand for a NOT NULL. */
struct str gw_making_check_name(
    struct making *m, struct str column, const struct cl_check *check);
void gw_making_virtual_not_nulls(struct making *m);
struct err *gw_making_name_not_nulls(struct making *m);

#endif
