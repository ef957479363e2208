/* A set of byte keys that is filled once and then tested. Within work_mem it is
 * a hash table. Beyond that it is a sorted run on disk with a sparse index. */
#ifndef SQL_EXEC_KEY_SET_H
#define SQL_EXEC_KEY_SET_H

#include "sql/sql.h"

struct sql_exec;
struct sql_key_set;

/* The set lives in x->work. */
struct sql_key_set *sql_key_set_new(struct sql_exec *x);
/* Adds a copy of the key. Not after the first test. May yield. */
struct err *sql_key_set_add(struct sql_key_set *s, struct str key);
/* May yield. */
struct err *sql_key_set_has(struct sql_key_set *s, struct str key, bool *out);
/* In place of any test: returns the keys in order, each valid until the next
 * call. A key may repeat. key->p is NULL at the end. May yield. */
struct err *sql_key_set_next(struct sql_key_set *s, struct str *key);

#endif
