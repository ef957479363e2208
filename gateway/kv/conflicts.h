/* Asks the leaders for the committed entries of an exclusion constraint that
 * conflict with some keys (doc/internals/exclusion.md). */
#ifndef GATEWAY_KV_CONFLICTS_H
#define GATEWAY_KV_CONFLICTS_H

#include "gateway/worker/stmt.h"
#include "sql/source.h"

struct gw_conflicts {
	const struct cl_table *entries;
	const struct str *keys;
	size_t n;
	/* CL_CONFLICTS_CLAIM needs the statement's row locks. The caller
	 * releases the claims by a savepoint if it does not write the keys. */
	enum cl_conflict_mode mode;
	/* Whether an entry does not count. May be NULL. */
	bool (*ignores)(void *arg, uint32_t table, struct str key);
	/* Precedes a wait, and may find a conflict for the first open key. That
	 * spares the wait. May be NULL, and may yield. */
	struct err *(*before_wait)(const struct gw_conflicts *c, size_t key);
	void *arg;
	/* Keys that are `found` already are skipped. For the others, `rows`
	 * gets the key and stamp of a conflicting entry. */
	struct sql_row *rows;
	bool *found;
};

/* Waits as for a row lock, unless the mode is CL_CONFLICTS_READ. */
struct err *gw_conflicts_find(
    struct gw_stmt *s, struct arena *a, const struct gw_conflicts *c);

#endif
