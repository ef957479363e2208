/* The catalog object that lists the shards of an ordered table (shards.h). */
#ifndef CLUSTER_CATALOG_SHARDS_H
#define CLUSTER_CATALOG_SHARDS_H

#include "base/str.h"

struct cl_shard {
	struct str start; /* its lowest key; empty for the first shard */
	uint16_t group;   /* its owner */
	/* Each equals `group` while the shard stays. */
	uint16_t goes_to; /* its owner after the transfer in progress */
	uint16_t target;  /* the group that the balancer has chosen */
	bool kept;        /* skaidb.split() made it, so it does not merge */
};

/* The object has the id of its table or index. */
struct cl_shards {
	uint32_t placement; /* the table's; the map outlives a dropped table */
	uint32_t n;
	const struct cl_shard *list; /* by start key */
	/* While skaidb.split() is in progress: the number of shards that it
	 * asks for, and whether their bounds are in the list. */
	uint32_t parts;
	bool is_cut;
};

#endif
