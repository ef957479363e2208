/* Exclusion constraints and the write buffer (doc/internals/exclusion.md). The
 * gateway compares a transaction's entries with each other, and the leaders
 * compare them with those of other transactions. */
#ifndef GATEWAY_TXN_EXCLUSION_H
#define GATEWAY_TXN_EXCLUSION_H

#include "expr/exclusion/footprint.h"
#include "gateway/txn/commit.h"

struct gw_overlay_source;

static inline bool
gw_adds_exclusion(const struct sql_write *w)
{
	return w->kind == SQL_INSERT && ex_is_exclusion(w->table);
}

/* The source's `get` with sql_get_req.conflicts. */
struct err *gw_exclusion_get(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found);
/* Checks tied writes that were just buffered. If entries conflict, at least one
 * gets SQL_WRITE_EXISTS. Without `ask`, committed entries are left to the
 * commit. */
struct err *gw_exclusion_check(struct gw_overlay_source *os, struct arena *a,
    struct sql_write *w, size_t n, bool ask);
/* Sets *out if the transaction has replaced one of the two rows of w's conflict
 * and another one has changed it since. May yield. */
struct err *gw_exclusion_outdated(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, bool *out);

/* Replaces the preconditions of a part's new entries by CL_COND_EXCLUDES. */
void gw_exclusion_conditions(
    struct arena *a, struct gw_overlay_view v, struct gw_commit_part *p);
/* For gw_transact.is_doomed: whether the held row is a claim, and a new entry
 * conflicts with a row that has no writer. */
bool gw_exclusion_is_doomed(
    void *commit, struct arena *a, const struct cl_proposed *held);
/* After a precondition failure: returns 23P01 if an entry conflicts and a retry
 * would not help, the error of a wait, or else NULL. Sets c->moved if a
 * conflict has ended during a wait. */
struct err *gw_exclusion_violation(struct arena *a, struct gw_commit *c);

#endif
