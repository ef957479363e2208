/* pg_stat_statements. Its views and functions need a session, and are in
 * gateway/system/pg_catalog/pg_statements.c. */
#include "cluster/catalog.h"
#include "expr/extension/extension.h"

EX_EXTENSION(pg_stat_statements, .name = "pg_stat_statements",
    .version = "1.10", .comment = "execution statistics of SQL statements",
    .level = CL_FEATURE_STATEMENTS_EXTENSION);
