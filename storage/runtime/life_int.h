/* The state that life.c, generation.c, disk_probe.c and introduction.c share.
 */
#ifndef STORAGE_RUNTIME_LIFE_INT_H
#define STORAGE_RUNTIME_LIFE_INT_H

#include "storage/runtime/disk_probe.h"
#include "storage/runtime/life.h"
#include "storage/state/lineage.h"

/* What this node knows about a member. */
struct st_known {
	/* Its newest process that this node has accepted: */
	uint32_t incarnation;
	uint8_t life[ST_LIFE];
	uint64_t generation;
	uint64_t contact_until_us; /* after its last announcement */
	/* Its address in the roster, when this node started. */
	struct str stored_addr;
	/* The newest address that it has announced since then, if any. */
	struct cl_member_address announced;
	/* The address in its last introduction, even a tentative one, in which
	 * both lineages passed. Empty until then. */
	struct str greeted_from;
	bool disowns; /* it knows another process in this node's place */
};

struct st_lives {
	struct map *known; /* by member id */
	struct st_lineage lineage;
	struct st_whereabouts
	    former;         /* without an address if none are stored */
	struct str addr;    /* that this process advertises */
	bool has_roster;    /* on disk, from any process */
	bool has_peers;     /* in that roster */
	uint64_t issued;    /* the highest generation given to a write */
	uint64_t issued_us; /* to a batch of the log */
	uint64_t flushed;   /* 0 until the roster lists this process */
	struct st_disk_probe probe;
};

/* Whether the directory has another address or other files than at its last
 * use. */
bool st_has_moved(const struct st_node *n);
/* Adds the member if it is unknown. */
struct st_known *st_known(struct st_node *n, uint32_t member);
/* NULL if it is unknown. */
struct st_known *st_known_find(const struct st_node *n, uint32_t member);
struct cl_process st_known_process(const struct st_node *n, uint32_t member);
/* The refusal of a member whose lineage lacks what `peer` has seen. */
struct err *st_life_outdated(struct arena *a, uint32_t member, uint32_t peer,
    enum st_descent why, const struct cl_process *seen);

#endif
