/* How far a standby has applied the archive's rows. It is a note among the
 * outcome rows, under the cluster's id. Every transaction of the replay
 * rewrites it on the condition that it is unchanged, so of two appliers only
 * one can commit (doc/internals/standby.md). */
#ifndef GATEWAY_TXN_SITE_POSITION_H
#define GATEWAY_TXN_SITE_POSITION_H

#include "gateway/worker/stmt.h"

struct gw_site_position {
	uint32_t era;
	cl_stamp stamp;  /* of the archive; the rows are applied up to here */
	uint64_t driver; /* the hold of the gateway that does the work, or 0 */
	/* Unless it is 0, a promotion has ended the replay, and the cluster's
	 * own writes are to be above this stamp. */
	cl_stamp ended_at;
	bool without_archive; /* of that promotion */
	cl_stamp row_stamp;   /* not stored; 0: there is no row */
};

void gw_site_position_put(struct buf *b, const struct gw_site_position *p);
/* Returns false if the bytes are malformed. */
bool gw_site_position_get(struct str bytes, struct gw_site_position *out);

/* Reads the newest one. A row of an earlier era than that of `c` gives the
 * position at which this era began; one of a later era gives 40001. Yields. */
struct err *gw_site_position_read(const struct gw_stmt *s, struct arena *a,
    const struct cl_catalog *c, struct gw_site_position *out);
/* The stamp up to which a standby has all commits; 0 for any other cluster. */
struct err *gw_site_replayed(
    const struct gw_stmt *s, struct arena *a, cl_stamp *out);

#endif
