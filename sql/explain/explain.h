/* The output formats of EXPLAIN. */
#ifndef SQL_EXPLAIN_EXPLAIN_H
#define SQL_EXPLAIN_EXPLAIN_H

#include "sql/sql.h"

/* The type of the column that an EXPLAIN statement returns: json or text. */
uint32_t sql_explain_type(struct arena *a, const struct sql_stmt *stmt);
/* Reads the option SERIALIZE: *format is "text", "binary", or NULL for none. */
struct err *sql_explain_serialize(
    struct arena *a, const struct sql_options *o, const char **format);

#endif
