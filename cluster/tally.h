/* A tally holds the cumulative counters of one database, table or index
 * (doc/internals/counters.md). Its id is the OID of that object. */
#ifndef CLUSTER_TALLY_H
#define CLUSTER_TALLY_H

#include "cluster/catalog.h"

/* The tallies that belong to no object. */
#define CL_TALLY_ORIGIN 0u /* `since` is when the cluster began to count */
#define CL_TALLY_WRITES 2u /* never reset */
/* With a table's OID, the id for the index of its primary key. */
#define CL_TALLY_KEY 0x08000000u

enum cl_count_kind { /* the order is on disk */
	/* Of relations and databases. */
	CL_N_SEQ_SCANS,
	CL_N_SEQ_ROWS,
	CL_N_INDEX_SCANS,
	CL_N_INDEX_ROWS,
	CL_N_INSERTED,
	CL_N_UPDATED,
	CL_N_DELETED,
	/* Of databases and CL_TALLY_WRITES. */
	CL_N_WRITES,
	CL_N_WRITTEN_BYTES,
	/* Of databases. */
	CL_N_COMMITS,
	CL_N_ROLLBACKS,
	CL_N_TEMP_FILES,
	CL_N_TEMP_BYTES,
	CL_N_DEADLOCKS,
	CL_N_SESSION_US,
	CL_N_ACTIVE_US,
	CL_N_IDLE_IN_TXN_US,
	CL_N_SESSIONS,
	CL_N_ABANDONED,
	CL_N_FATAL,
	CL_N_KILLED,
	CL_N_RESET_US, /* the time of the last reset of one of its relations */
	/* Of tables, from CL_FEATURE_MONITORING on. */
	CL_N_VACUUMS,
	CL_N_VACUUM_US, /* the time of the last one */
	CL_N_KINDS
};

struct cl_tally {
	uint64_t since; /* the last reset, in Unix microseconds; 0: none */
	uint64_t n[CL_N_KINDS];
};

/* Adds the counts, and keeps the later CL_N_VACUUM_US. */
void cl_tally_add(struct cl_tally *to, const struct cl_tally *more);
/* Keeps the tally with the later reset, or else the maximum of each counter.
 * Returns whether `to` has changed. */
bool cl_tally_merge(struct cl_tally *to, const struct cl_tally *other);

/* A format byte, then varints without the trailing zeros. */
struct str cl_tally_encode(struct arena *a, const struct cl_tally *t);
/* Empty and malformed input give a tally of zeros. */
struct cl_tally cl_tally_decode(struct str bytes);

/* Whether the object of a tally exists, possibly uncommitted. */
bool cl_tally_has_object(const struct cl_catalog *c, uint32_t id);

#endif
