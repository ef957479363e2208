/* Virtual tables: relations whose rows are computed when a query reads them, by
 * whoever knows them.  They can be read only, and their names come before those
 * of the catalog.  Who implements the table source finds them (sql_env). */
#ifndef SQL_VIRTUAL_H
#define SQL_VIRTUAL_H

#include "sql/source.h"

struct sql_virtual_column {
	const char *name;
	uint32_t type;
};

struct sql_env;
struct sql_virtual_rows;

struct sql_virtual {
	const char *schema; /* NULL: none, it is found by its name alone */
	const char *name;
	const struct sql_virtual_column *columns;
	uint32_t n_columns;
	/* All rows, in `a`, where they stay until the statement ends. It may
	 * wait. */
	struct err *(*fill)(const struct sql_virtual *t,
	    const struct sql_env *env, struct sql_source *s, struct arena *a,
	    struct sql_virtual_rows *out);
	/* The rest is zero outside the system schemas. */
	uint32_t oid;
	bool is_table;     /* it has system columns */
	bool restricted;   /* only superusers may read it */
	const char *query; /* a view in SQL text; `fill` is not called */
	uint64_t keys;     /* columns that `fill` can look up, as bits */
	uint32_t rows;     /* typical number; 0: unknown */
	/* Columns with few values. A few constants for such a column are passed
	 * as keys if the query gives no other key. */
	uint64_t coarse_keys;
	uint64_t schema_keys; /* columns with the name or OID of the schema */
	/* The pg_*_is_visible function for the OID in column 0; or 0. */
	uint32_t visibility;
	bool of_roles; /* its rows grow with the roles, not with the schemas */
	const char *secret; /* a column that only superusers may read */
};

/* A new row, all NULL: its values, by column. */
struct val *sql_virtual_add(struct sql_virtual_rows *rows);
/* Instead of sql_virtual_add: copies the wanted columns of a complete row. */
void sql_virtual_put(struct sql_virtual_rows *rows, const struct val *vals);
/* Whether the query reads the column. */
bool sql_virtual_wants(const struct sql_virtual_rows *rows, uint32_t column);

/* A key column and a value of any integer or string type, as the column is. */
struct sql_virtual_key {
	uint32_t column;
	struct val value;
};
/* Returns n > 0 if the query needs only the rows that have one of n keys. Keys
 * may repeat, be NULL, or be of different columns. */
uint32_t sql_virtual_keys(
    const struct sql_virtual_rows *rows, const struct sql_virtual_key **keys);
/* The same for the schemas that the needed rows are in. Both restrictions hold,
 * and `fill` may use either. SQL_VIRTUAL_PATH in place of a column stands for
 * the schemas of the search path. */
#define SQL_VIRTUAL_PATH UINT32_MAX
uint32_t sql_virtual_schemas(
    const struct sql_virtual_rows *rows, const struct sql_virtual_key **keys);

#endif
