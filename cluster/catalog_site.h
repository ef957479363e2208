/* The part of the cluster's object that says whether the cluster is a primary
 * or a standby (site.h). All fields are zero in a cluster that has never been
 * anything but a primary. */
#ifndef CLUSTER_CATALOG_SITE_H
#define CLUSTER_CATALOG_SITE_H

#include "base/str.h"

/* The numbers are on disk.
 *
 *   PRIMARY -> DEMOTING -> STANDBY <-> PROMOTING -> PRIMARY
 *   PRIMARY, DEMOTING -> DISPLACED <-> REJOINING -> STANDBY
 *
 * A promotion without the archive leads to PRIMARY from any role. */
enum cl_site_role {
	CL_SITE_PRIMARY = 0,
	CL_SITE_STANDBY = 1,
	CL_SITE_DEMOTING = 2,
	CL_SITE_PROMOTING = 3,
	CL_SITE_DISPLACED = 4, /* another cluster has taken the archive over */
	CL_SITE_REJOINING = 5,
	CL_SITE_ROLES
};

struct cl_site {
	uint32_t role; /* an enum cl_site_role */
	/* Rises when the set of permitted writers changes. Raft groups log it
	 * as CL_MARK_SITE. */
	uint32_t era;
	/* A timestamp of the archive. The definitions are at least that new,
	 * and so are the rows at the start of an era. A displaced cluster
	 * shares its state at this timestamp with the new primary, or has 0. */
	int64_t position;
	/* A local timestamp. Of a primary: its writes are above it. While it is
	 * demoting or rejoining: all its writes are at or below it, or 0 until
	 * that is known. */
	int64_t boundary;
	/* A promotion may replace the owners that took the archive over up to
	 * this timestamp. 0: no promotion has been requested. */
	int64_t promoted_at;
	bool accepts_loss; /* that promotion may leave a part of the archive */
	bool paused;
	bool inconsistent;    /* the rows do not match the definitions yet */
	uint32_t checked_lap; /* see cl_site_lap_step */
	uint32_t max_lag_ms;  /* archive_max_lag; 0: off */
	struct str name;
	struct str archive; /* the archive's cluster id; empty: the own one */
	struct str origins; /* see struct cl_origin */
	struct str moves;   /* ids of tables whose move is due, big-endian */
	/* The result of the last request, for its statement: a SQLSTATE, and
	 * then a message. */
	struct str outcome;
};

#endif
