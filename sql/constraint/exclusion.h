/* Errors and validation of exclusion constraints. Their entries are written as
 * those of unique indexes are (unique.h), and the source finds the conflicts.
 */
#ifndef SQL_CONSTRAINT_EXCLUSION_H
#define SQL_CONSTRAINT_EXCLUSION_H

#include "sql/sql.h"

bool sql_has_exclusion(const struct cl_catalog *c, const struct cl_table *t);

/* Returns the entry that made a write fail with SQL_WRITE_EXISTS. */
static inline struct str
sql_conflict_of(const struct sql_write *w)
{
	return w->conflict ? *w->conflict : w->key;
}

/* Two entries that conflict. The first is the new one. */
struct sql_exclusion_pair {
	const struct cl_index *index;
	struct str keys[2];
	const struct val *rows[2]; /* by table column; NULL: to be read */
	bool creating;             /* both are older than the constraint */
};

/* Returns 23P01. */
struct err *sql_exclusion_error(struct arena *a, const struct sql_env *env,
    struct sql_source *src, const struct sql_exclusion_pair *pair);
/* Returns 23P01 if any two entries of the index conflict. The table must have
 * no other writers. */
struct err *sql_exclusion_validate(struct arena *a, const struct sql_env *env,
    struct sql_source *src, const struct cl_index *x);

#endif
