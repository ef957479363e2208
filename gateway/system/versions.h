/* How the system relations of later versions differ from those of PostgreSQL
 * 15, which the files of this folder declare. registry.c derives their other
 * forms. */
#ifndef GATEWAY_SYSTEM_VERSIONS_H
#define GATEWAY_SYSTEM_VERSIONS_H

#include <stddef.h>
#include <stdint.h>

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

/* Returns what version 17 or 18 changes about a column, or NULL. */
const struct gw_column_change *gw_column_change(
    uint32_t version, const char *relation, const char *column);

#endif
