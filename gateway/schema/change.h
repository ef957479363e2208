/* The loop that every catalog change runs in. */
#ifndef GATEWAY_SCHEMA_CHANGE_H
#define GATEWAY_SCHEMA_CHANGE_H

#include "cluster/ddl.h"
#include "gateway/schema/ddl.h"
#include "gateway/worker/view.h"

/* One try: the newest catalog, and the builder against it. */
struct gw_change {
	struct gw_stmt *stmt;
	struct arena *arena; /* of the error and the result */
	struct arena *own;   /* of this try */
	struct cl_catalog *catalog;
	struct cl_catalog
	    *stored;             /* as the nodes have it (cluster/pending.h) */
	struct cl_catalog *base; /* `catalog` before gw_change_see */
	struct cl_ddl *ddl;
	bool nothing; /* there is nothing to change */
	/* `nothing` need not be confirmed with the catalog leader, because
	 * the transaction holds the objects in question. */
	bool held;
	/* It rests on nothing but the objects that it replaces, and no other
	 * change on what it does to them: it need not take its turn. */
	bool apart;
	/* Outside a block, other sessions may go on writing to the tables that
	 * it holds, provided that it only adds constraints and indexes to them.
	 */
	bool online;
	bool unseen; /* out: it is applied, but not yet in this worker's catalog
		      */
	bool unchecked; /* it changes holds, so it does not wait for them */
	bool unlogged;  /* it only cleans up, so it gets no event */
	bool waited;    /* out: for a newer catalog, by which to decide again */
	/* A table whose writers stop for a rewrite, and its copy; or 0. The
	 * change first waits for the readers, so that writers need not. */
	uint32_t rewritten, copy;
	uint32_t altered; /* a table that ALTER TABLE sets, perhaps as it was */
	/* The tables of gw_assume_empty, and whether a try was wrong about one.
	 */
	uint32_t *empty, n_empty, empty_cap;
	bool found_rows;
};

struct err *gw_change_run(struct gw_stmt *s, struct arena *a,
    struct err *(*decide)(struct gw_change *ch, void *arg), void *arg);
/* The time until which a change that begins now may outlast statement_timeout,
 * so that it ends with all or nothing. */
uint64_t gw_change_grace(const struct gw_stmt *s);

/* Pins nest, and each is valid until gw_change_unpin. */
void gw_change_pin(struct gw_stmt *s, struct gw_pinned_table *pin);
void gw_change_unpin(struct gw_stmt *s, const struct gw_pinned_table *pin);

#endif
