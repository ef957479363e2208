/* Waits for the open transactions that have written some rows, but not for
 * those that have only locked them (doc/internals/locking.md; model
 * writers.pml).
 *
 * A leader cannot tell the two apart, because a transaction writes a row that
 * it has locked without another request. So the waiter asks the gateways. */
#ifndef GATEWAY_LOCK_WRITERS_H
#define GATEWAY_LOCK_WRITERS_H

#include "sql/source.h"

/* gw_source_get with SQL_ROW_WRITERS. Each row is returned as it was at a
 * moment of the call at which no other transaction had an uncommitted change of
 * it. It honours sql_lock_req.busy. */
struct err *gw_writers_await(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found);
/* Asks the gateways whether the key's holder has only locked it by now. */
bool gw_writers_none(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, struct str key);

struct sql_env;
/* An inquiry into keys of one table that a write has found taken. */
struct gw_duplicates {
	struct sql_source *src;
	struct arena *arena;
	const struct sql_env *env;
	const struct cl_table *table;
	bool *busy; /* as in sql_lock_req */
};
/* Whether the table has the entries of an index, and a conflict with one of
 * them must wait for the writer of its row, the *owner*. Release 0.5.0 reports
 * the conflict at once. */
bool gw_duplicates_have_owners(const struct gw_duplicates *d);
/* Waits for the writers of n > 0 owners. */
struct err *gw_duplicates_await_owners(
    const struct gw_duplicates *d, const struct str *owners, size_t n);
/* Waits for the writers of the keys, and of their owners. Those keys that it
 * then finds are duplicates. It takes no lock, and the caller must not wait
 * with a lock on such an entry, which the writer needs to free it. */
struct err *gw_duplicates_find(const struct gw_duplicates *d,
    const struct str *keys, size_t n, struct sql_row *rows, bool *found);

#endif
