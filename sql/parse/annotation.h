/* Annotations: comments that carry skaidb's own properties of a table or index
 * through SQL that PostgreSQL must accept too, such as a dump.
 *
 * An annotation is a block comment anywhere in CREATE TABLE or CREATE INDEX.
 * Its text is " skaidb:" and then entries "name=value,value", separated by
 * blanks. In a value, %XX stands for a byte. These entries make a table open:
 *
 *   open         the columns of its primary key
 *   constraint   the name of that key
 *   untyped      the columns that have no type yet
 *   mixed        the columns with several types (rewrite/value_types.h)
 *   keyless      stands in place of "open" if the key was dropped
 *
 * The entry "key" is as "open" for a time-series table with declared columns.
 * In CREATE INDEX, the entry "search" makes a search index of the statement's
 * index. Its values are the name, analyzer and boost of each column.
 *
 * Every other entry is an option of WITH (...). */
#ifndef SQL_PARSE_ANNOTATION_H
#define SQL_PARSE_ANNOTATION_H

#include "base/buf.h"
#include "sql/ast/ast.h"

/* The last column of a dumped table that has mixed columns. */
#define SQL_TYPES_COLUMN "skaidb.types"

/* Applies the statement's first annotation to its tree. 42601 if the annotation
 * is malformed. */
struct err *sql_annotation_apply(struct arena *a, struct sql_stmt *s);

/* Appends a value to `entries`. It starts a new entry if `name` is not NULL,
 * and otherwise continues the list of the last one. */
void sql_annotation_put(
    struct buf *entries, const char *name, struct str value);
/* The comment, with a blank before it; empty if there are no entries. */
const char *sql_annotation_text(struct buf *entries);

#endif
