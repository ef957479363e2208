/* Gives the rows of a bulk insert their load keys (expr/load_key.h). */
#ifndef SQL_EXEC_MODIFY_LOAD_KEYS_H
#define SQL_EXEC_MODIFY_LOAD_KEYS_H

#include "sql/exec/exec_int.h"

/* A statement with fewer rows leaves the catalog alone. */
#define SQL_LOAD_ROWS 256u

/* Called once, while the batch has the statement's first rows. If they suit
 * load keys and the source grants those, it replaces their keys and sets
 * b->load_keys. Yields. */
struct err *sql_load_keys_begin(struct sql_batch *b);
/* Sets the hidden key of the next row. Returns false for the first row that can
 * have no load key, and for all later ones. */
bool sql_load_keys_next(struct sql_load_keys *k, struct val *row);

#endif
