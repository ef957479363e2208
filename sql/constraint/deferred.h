/* The constraint checks that a transaction has deferred, and the modes that SET
 * CONSTRAINTS has chosen.
 *
 * A check names a row or a key and carries no values: it looks at the tables as
 * they are when it runs.  Checks and modes are only ever appended, so that a
 * savepoint is a position to go back to. */
#ifndef SQL_CONSTRAINT_DEFERRED_H
#define SQL_CONSTRAINT_DEFERRED_H

#include "sql/source.h"
#include "sql/sql.h"

#define SQL_DEFERRED_BYTES_MAX (1u << 30)
#define SQL_DEFERRED_MODES_MAX 100000u

enum sql_check_kind {
	SQL_CHECK_PARENT,   /* the child row with this key needs its parent */
	SQL_CHECK_CHILDREN, /* this parent key went, and must have no child */
	SQL_CHECK_UNIQUE,   /* the row with this key needs its index entry */
	SQL_CHECK_TRIGGER,  /* an event; see deferred_trigger.h */
	/* As SQL_CHECK_PARENT, but by sql_foreign_kept_parents. */
	SQL_CHECK_KEPT_PARENT
};

struct sql_deferred_check {
	enum sql_check_kind kind;
	uint32_t constraint; /* the OID of a foreign key or of an index */
	uint32_t table;      /* the OID of the table that was written to */
	struct str key;
};

struct sql_deferred;

/* An empty queue in `a`.  A large one goes to `spill`, which may be NULL. */
struct sql_deferred *sql_deferred_new(
    struct arena *a, const struct spill *spill);
/* 54000 if the queue is full. */
struct err *sql_deferred_add(struct sql_deferred *d, struct arena *a,
    const struct sql_deferred_check *c);
/* Keeps a catalog for an event, and returns its number in the queue. */
uint32_t sql_deferred_keep_catalog(
    struct sql_deferred *d, const struct cl_catalog *c);
const struct cl_catalog *sql_deferred_catalog(
    const struct sql_deferred *d, uint32_t number);
/* While the queue is restricted, adding a trigger event or a check of a foreign
 * key fails with 42501. */
void sql_deferred_restrict(struct sql_deferred *d, bool restricted);

/* Whether checks of a deferrable constraint wait now.  d may be NULL: no. */
bool sql_deferred_waits(
    const struct sql_deferred *d, uint32_t constraint, bool initially);
/* Sets the mode of one constraint, or with 0 of all.  Before it makes checks
 * immediate, the caller runs them: they count as done afterwards.  54000 after
 * too many calls. */
struct err *sql_deferred_set(
    struct sql_deferred *d, struct arena *a, uint32_t constraint, bool wait);

/* The present state, and the return to it; 0 is the empty one.  d may be NULL.
 */
uint64_t sql_deferred_mark(const struct sql_deferred *d);
void sql_deferred_cut(struct sql_deferred *d, uint64_t mark);

/* Marks the queue as being run, or no longer. */
void sql_deferred_set_running(struct sql_deferred *d, bool running);
bool sql_deferred_is_running(const struct sql_deferred *d);

/* Reads the checks that are not done, oldest first. */
struct sql_deferred_reader {
	const struct sql_deferred *queue;
	size_t at;
	struct map *done; /* constraint -> where its open checks begin */
};
void sql_deferred_read(struct sql_deferred_reader *r, struct arena *a,
    const struct sql_deferred *d);
/* False at the end.  c->key is valid until the queue changes. */
bool sql_deferred_next(
    struct sql_deferred_reader *r, struct sql_deferred_check *c);
/* Whether a write to the table with this OID has a check that is not done.
 * *first is then the oldest one. */
bool sql_deferred_pending(struct arena *a, const struct sql_deferred *d,
    uint32_t table, struct sql_deferred_check *first);

/* ---- deferred_run.c ---- */

/* Runs the open checks of one constraint, or with 0 of all, and returns 23503
 * or 23505 for the oldest that fails.  It writes the entries of unique indexes
 * to `src`, and does not call `finish`. It locks parents in the given order,
 * which is that of the checks, or in key order. */
struct err *sql_deferred_run(struct sql_deferred *d, struct arena *a,
    const struct sql_env *env, struct sql_source *src, uint32_t constraint,
    enum sql_lock_order order);

#endif
