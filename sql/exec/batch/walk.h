/* Detects *walks*: repeated lookups whose integer key moves in one direction,
 * as in a recursion over rows that were inserted one after another. One read of
 * the *window* of keys ahead then serves the next lookups (table_copy.c). */
#ifndef SQL_EXEC_BATCH_WALK_H
#define SQL_EXEC_BATCH_WALK_H

#include "sql/plan/path.h"

#define SQL_WALK_KEYS_MAX 4u

/* The conditions of one lookup that equate a column with constants. */
struct sql_walk_keys {
	struct sql_conj conjs[SQL_WALK_KEYS_MAX];
	struct expr *columns[SQL_WALK_KEYS_MAX];
	uint32_t n;
};

struct sql_walk;

struct sql_walk *sql_walk_new(struct arena *a);
/* Records a lookup. Returns the index of the moving key if the last window has
 * all rows of the lookup, and otherwise -1. */
int sql_walk_step(struct sql_walk *w, struct arena *scratch,
    const struct sql_walk_keys *keys);
/* Starts a new window at that lookup, if it costs less than the lookups that it
 * should save. Then sets *window to its conditions, and returns the index of
 * the moving key. Otherwise returns -1. */
int sql_walk_advance(struct sql_walk *w, const struct sql_planning *p,
    const struct sql_rel *r, const struct sql_walk_keys *keys,
    struct sql_conjs *window);

#endif
