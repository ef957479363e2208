/* The outline of a SQL text: its structure and names, without any value. It is
 * for files that leave the operator's hands. */
#ifndef SQL_PARSE_OUTLINE_H
#define SQL_PARSE_OUTLINE_H

#include "base/buf.h"

/* Appends the text without comments, and with "?" for each string and number.
 * A statement that is neither a query nor a data change can have values without
 * quotes, so only its first word remains. The outline ends with "..." where the
 * quotes of the text seem to be wrong. */
void sql_outline(struct buf *out, struct str text);

#endif
