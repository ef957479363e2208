/* UNIQUE, as whoever writes rows needs it.  Beside the entries that members
 * derive, a unique index has one row per value in a table of its own
 * (cl_index.entries), written with the row that has the value, in one
 * transaction.  That no two rows have it then is what INSERT is anyway: the key
 * must be absent.
 *
 *   TRY(sql_unique_open(a, catalog, table, &u));
 *   TRY(sql_unique_writes(u, a, &was, &is, &writes));
 *   ... to the source, together with the write of the row ...
 *   a write with SQL_WRITE_EXISTS: sql_unique_error, or a row to settle with
 *
 * It rests on the row's own condition: what is given back, or passed on, is the
 * value that the row has as long as it has the stamp that was read.
 *
 * While an index is being built a row may not have its entry yet, and another
 * row with the same value may have one.  Then whoever changes the row looks,
 * after it has read the row (sql_unique_held), gives back only what is the
 * row's, and may add its entry (backfilled.h).  The backfill may add it after
 * that lookup, without changing the row's version.  So a writer that takes the
 * value away from such a row adds a guard: a precondition that the entry is
 * still as it was read.  An absent entry also gets a tombstone, which keeps a
 * later bulk load from adding it.
 *
 * A deferrable index gives a row its entry only when the constraint is checked
 * (sql_unique_claim), in the same transaction.  Until then writers treat the
 * row as one that a build has not reached. */
#ifndef SQL_CONSTRAINT_UNIQUE_H
#define SQL_CONSTRAINT_UNIQUE_H

#include "sql/sql.h"

/* The unique indexes of a table; read-only. */
struct sql_unique;

/* Lives in `a`; table and catalog must outlive it. *out NULL: there are none.
 * Fails as ex_index_open. */
struct err *sql_unique_open(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct sql_unique **out);

/* Does a unique index look at the column? Then whoever deletes a row reads it.
 */
bool sql_unique_needs(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t column);

/* Whether rows get their entries when the constraint is checked. */
static inline bool
sql_unique_is_late(const struct cl_index *x)
{
	return x->deferrable &&
	       (x->state == CL_INDEX_PUBLIC ||
		   (x->copy_of && x->state == CL_INDEX_BUILDING));
}

/* Who has the entry of a row's value. */
enum sql_held { SQL_HELD, SQL_HELD_BY_NONE, SQL_HELD_BY_OTHER };

/* A row, by table column, and its primary key; vals NULL: there is none. */
struct sql_unique_row {
	const struct val *vals;
	struct str key;
	const enum sql_held *held; /* by index; NULL: it has all its entries */
	const cl_stamp *seen; /* with held: the entry's version, 0 if absent */
};
/* Sets `held` of rows that were read before, if an index is being built or
 * is deferrable. */
struct err *sql_unique_held(const struct sql_unique *u, struct sql_source *src,
    struct arena *a, struct sql_unique_row *rows, uint32_t n);

/* A guard changes no row. Its entry must have the version w->stamp, or be
 * absent if that is 0. Otherwise its result is SQL_WRITE_CHANGED. */
static inline bool
sql_unique_is_guard(const struct sql_write *w)
{
	return w->kind == SQL_DELETE && w->looked;
}

struct sql_writes {
	struct sql_write *items;
	uint32_t n, cap;
};
/* Appends what happens to entries when `was` becomes `is`; nothing for an index
 * in which both have the same one. First what is given back (SQL_DELETE with
 * stamp 0: whatever it has) or passed on to another primary key (SQL_UPSERT),
 * then what must be free (SQL_INSERT), or is by itself in a global index. The
 * row has been found to have keys in all indexes. Everything lives in `a`. */
struct err *sql_unique_writes(const struct sql_unique *u, struct arena *a,
    const struct sql_unique_row *was, const struct sql_unique_row *is,
    struct sql_writes *out);

/* Rows that are to have their entries in a deferrable index. */
struct sql_claims {
	const struct val *const *rows; /* by table column; NULL: it is gone */
	const struct str *keys;        /* primary keys */
	uint32_t n;
	struct err *violation; /* out: 23505, ... */
	uint32_t failed;       /* ... for this row */
};
struct err *sql_unique_claim(struct arena *a, const struct sql_env *env,
    struct sql_source *src, const struct cl_index *index, struct sql_claims *c);

/* The unique keys that ON CONFLICT speaks of. */
struct sql_arbiters {
	bool all;                        /* no target: whichever */
	bool pkey;                       /* this alone */
	const struct cl_index **indexes; /* these, each of them */
	uint32_t n;
};
bool sql_is_arbiter(const struct sql_arbiters *on, const struct cl_index *x);
/* Which rows of the table have a value, in one of these indexes, that a row to
 * be inserted has: by primary key, empty where there is none. As the statement
 * itself sees it. Of `how`, only what it says of locks counts. */
struct err *sql_unique_owners(const struct sql_unique *u,
    struct sql_source *src, struct arena *a, const struct sql_arbiters *on,
    const struct sql_unique_row *rows, uint32_t n,
    const struct sql_get_req *how, struct str *owners);
/* Whether the rows have the same value in one of these indexes. A value that
 * cannot be computed equals none. */
bool sql_unique_collide(const struct sql_unique *u, struct arena *a,
    const struct sql_arbiters *on, const struct sql_unique_row *x,
    const struct sql_unique_row *y);

/* 23505 for an entry that another row has: table and values as in the write. */
struct err *sql_unique_error(struct arena *a, const struct sql_env *env,
    const struct cl_table *entries, const struct val *vals);
#endif
