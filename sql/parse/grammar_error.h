/* libpg_query reports an error as a message and a position. This is the only
 * place that interprets those messages. */
#ifndef SQL_PARSE_GRAMMAR_ERROR_H
#define SQL_PARSE_GRAMMAR_ERROR_H

#include "sql/parse/pgparse.h"

/* Returns the client's error, and sets in->failure. `location` is a byte offset
 * in in->sql, or -1. */
struct err *sql_grammar_error(struct arena *a, struct sql_pg_input *in,
    const char *message, int location);

#endif
