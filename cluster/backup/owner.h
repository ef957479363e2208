/* Which cluster may write an archive (doc/internals/standby.md). The first
 * owner is the cluster whose id the files have. */
#ifndef CLUSTER_BACKUP_OWNER_H
#define CLUSTER_BACKUP_OWNER_H

#include "base/buf.h"
#include "cluster/stamp.h"

/* A change of the owner, which may also take back an archive that it has
 * released. */
struct cl_takeover {
	uint8_t from[16], to[16];
	cl_stamp end; /* the new owner starts with the state at this stamp */
	/* The stamp of the segment with the new owner's whole catalog, which
	 * voids all earlier rows of the catalog. 0: that is still to come. */
	cl_stamp resumed;
	/* The new owner lacks some of the archive. No chain below `resumed` may
	 * grow, and there is no such segment. */
	bool breaks;
};

struct cl_ownership {
	bool released; /* the owner has been demoted, and writes no more */
	/* Unless it is 0, the owner's nodes accept writes only up to this
	 * stamp (archive_max_lag). */
	cl_stamp writes_until;
	uint32_t n;
	struct cl_takeover *takeovers; /* oldest first */
};

#define CL_TAKEOVERS_MAX 10000u

/* Whether HEAD needs format 4 for it. */
bool cl_ownership_is_used(const struct cl_ownership *o);
/* Returns NULL if there was none. */
struct cl_takeover *cl_ownership_last(const struct cl_ownership *o);
/* Returns the id of the owner; `first` is that of the archive. */
const uint8_t *cl_ownership_owner(
    const struct cl_ownership *o, const uint8_t first[16]);
/* Returns the last takeover from that cluster by another one, or NULL. */
const struct cl_takeover *cl_ownership_lost_by(
    const struct cl_ownership *o, const uint8_t cluster[16]);
/* Returns the stamp below which the catalog's rows are void in the state at
 * `stamp`, or 0. */
cl_stamp cl_ownership_catalog_from(
    const struct cl_ownership *o, cl_stamp stamp);

void cl_ownership_put(struct buf *b, const struct cl_ownership *o);
/* Marks the cursor as bad if the bytes are malformed. */
struct cl_ownership cl_ownership_get(struct cur *c, struct arena *a);

#endif
