/* What a node needs to return to its cluster after the engine's files have
 * become unreadable. It is stored outside those files. */
#ifndef STORAGE_ENGINE_MEMBERSHIP_H
#define STORAGE_ENGINE_MEMBERSHIP_H

#include "base/buf.h"

#define ST_MEMBERSHIP_MAX   8192u /* encoded bytes */
#define ST_REBUILDS_PER_DAY 3u

/* Whether the cluster can accept a successor. The numbers are stored. */
enum st_standing {
	ST_REPLACEABLE = 0,
	ST_INDISPENSABLE = 1, /* the system groups need this node's vote */
	ST_LEAVING = 2,
	ST_OLD_LEVEL = 3
};

struct st_membership {
	uint8_t cluster[16];
	uint32_t member; /* 0: there is no record */
	bool witness;
	enum st_standing standing;
	uint64_t rebuilt_s[ST_REBUILDS_PER_DAY]; /* Unix times, newest first */
	struct str addr;
	struct str seeds; /* addresses of other nodes, separated by commas */
};

/* Format 1, with a checksum. The decoded strings are views into `bytes`. A
 * malformed record gives false, and member 0. */
void st_membership_put(struct buf *b, const struct st_membership *m);
bool st_membership_get(struct str bytes, struct st_membership *m);

/* Returns why the node must not set its files aside now, or NULL. */
const char *st_membership_obstacle(
    const struct st_membership *m, bool has_files_aside, uint64_t now_s);

#endif
