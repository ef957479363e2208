/* The part of the cluster's object that lists ids for reuse (object_ids.h). */
#ifndef CLUSTER_CATALOG_IDS_H
#define CLUSTER_CATALOG_IDS_H

#include "base/str.h"

/* The ids from `first` up to `end`, which is excluded. */
struct cl_id_range {
	uint32_t first, end;
};

struct cl_id_list {
	/* Rising ranges that do not touch, each as two big-endian numbers. */
	struct str ranges;
	/* When it was listed. From CL_LAP_CLEARING on, when that began, which
	 * is after the drops of all former owners of these ids. */
	int64_t since;
};

/* The steps of the newest lap follow each other as 1, 2, 3, 0. The numbers are
 * on disk. */
enum cl_lap_state {
	CL_LAP_READY = 0,    /* its ids may be assigned */
	CL_LAP_LISTED = 1,   /* older transactions may still use them */
	CL_LAP_CLEARING = 2, /* gateways and nodes forget them */
	CL_LAP_CLEARED = 3   /* they count as unassigned */
};

struct cl_id_reuse {
	uint32_t lap;   /* the number of the newest list; 0: there is none */
	uint32_t state; /* an enum cl_lap_state */
	uint32_t due;   /* clearing begins when only this many ids are left */
	uint32_t fence; /* that every Raft group logs during the clearing */
	/* Nodes refuse gateways whose catalog version is below this one. */
	int64_t horizon;
	struct cl_id_list newest, previous;
};

#endif
