/* Equality under a nondeterministic collation.
 *
 * The equality key of a text is ICU's sort key, written as text. Keys compare
 * by bytes as the texts do under the collation, so the planner, the executor
 * and the indexes need no knowledge of it. The key of an array is the array of
 * its elements' keys. Indexes store keys, and record the version of ICU
 * (expr/index_libraries.h). */
#ifndef EXPR_TEXT_EQUALITY_H
#define EXPR_TEXT_EQUALITY_H

#include "expr/func.h"

/* (value, locale, major version of ICU). A node with another version raises
 * 55000, because its keys would not match those of the gateway's constants. */
#define EX_FN_EQUALITY_KEY  2080010u
#define EX_FN_EQUALITY_KEYS 2080011u /* of an array */
/* (record, field from 0, locale) replaces a field by its key. */
#define EX_FN_FIELD_KEY 2080012u

/* An internal type for grouping: a value that compares as its key does. */
#define EX_KEYED          8100u
#define EX_FN_KEYED       2080013u /* (key, value) */
#define EX_FN_KEYED_VALUE 2080014u /* (keyed) */

/* Replaces *v by its key and keeps its type. An empty locale leaves it as it
 * is. */
struct err *ex_equality_key(struct arena *a, struct str locale, struct val *v);
/* Returns the expression for the key of e. Queries and indexes both use this,
 * so that their trees match. */
struct expr *ex_equality_key_of(
    struct arena *a, struct expr *e, struct str locale);

#endif
