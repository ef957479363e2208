/* Parses a long text in parts, because the parser library's tree takes some
 * fifty times the memory of its text and no arena counts it.
 *
 * The library sees one statement at a time, and the rows of a long
 * INSERT ... VALUES in groups. The trees and positions are those that parsing
 * the whole text would give. */
#ifndef SQL_PARSE_LONG_TEXT_H
#define SQL_PARSE_LONG_TEXT_H

#include "sql/ast/ast.h"
#include "sql/parse/text.h"

/* A text of up to this many bytes goes to the library whole. */
#define SQL_PART_BYTES (256u << 10)
/* The most tokens of a part that cannot be divided further; 54000 beyond. */
#define SQL_PART_TOKENS_MAX 8000000u

/* As sql_parse. */
struct err *sql_parse_long(struct arena *a, const struct sql_text *t,
    struct sql_stmt **stmts, size_t *n);

#endif
