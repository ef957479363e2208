/* How the system relations of PostgreSQL 17 differ from those of 15, which the
 * files of this folder declare. registry.c derives their second form. */
#ifndef GATEWAY_SYSTEM_POSTGRES_17_H
#define GATEWAY_SYSTEM_POSTGRES_17_H

#include <stdbool.h>
#include <stddef.h>

enum gw_column_edit {
	GW_ADD_AFTER,
	GW_ADD_BEFORE,
	GW_REPLACE, /* by `columns`, which may be empty */
	/* The same, and a fill function reaches the first by the old name. */
	GW_RENAME
};

struct gw_column_change {
	const char *relation, *column;
	enum gw_column_edit edit;
	const char *columns; /* as in struct gw_relation */
};

/* Returns the change of a column, or NULL. */
const struct gw_column_change *gw_column_change(
    const char *relation, const char *column);

#endif
