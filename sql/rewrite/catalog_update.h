/* pg_dump and test runners change a database's flags by UPDATE pg_database.
 * Migrations turn indexes off by UPDATE pg_index. Such a statement runs as a
 * utility, on the result of a query. */
#ifndef SQL_REWRITE_CATALOG_UPDATE_H
#define SQL_REWRITE_CATALOG_UPDATE_H

#include "sql/sql.h"

/* That query has the new rows. For pg_database it has these columns, and for
 * pg_index the index and indisready. */
enum {
	SQL_DATABASE_OID,
	SQL_DATABASE_TEMPLATE,
	SQL_DATABASE_CONNECT,
	SQL_DATABASE_LIMIT,
	SQL_DATABASE_COLUMNS
};

/* Returns the query, or NULL for any other statement. */
struct sql_select *sql_catalog_update(
    struct arena *a, const struct sql_env *env, const struct sql_stmt *stmt);

/* An UPDATE of pg_settings is a query that calls set_config for each row, as by
 * a rule. Sets *out to that query, or to NULL for any other statement. */
struct err *sql_settings_update(struct arena *a, const struct sql_env *env,
    const struct sql_stmt *stmt, const struct sql_stmt **out);

#endif
