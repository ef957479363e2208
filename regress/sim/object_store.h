/* A simulated object store. It has no locks, a file appears whole and replaces
 * one of the same name, and only filestore_swap is conditional. */
#ifndef REGRESS_SIM_OBJECT_STORE_H
#define REGRESS_SIM_OBJECT_STORE_H

#include "base/filestore.h"
#include "regress/sim/world_sim.h"

enum object_link_state {
	OBJECT_LINK_UP,
	OBJECT_LINK_REFUSED, /* all requests fail */
	OBJECT_LINK_HUNG,    /* changes wait, and are then sent */
	OBJECT_LINK_DEAD     /* the process has ended */
};

/* The connection of one host to the store. */
struct object_link {
	struct sim_host *host;
	struct filestore *objects; /* in memory, and shared by all links */
	struct rng rng;
	enum object_link_state state;
	/* So many changes time out, and arrive up to OBJECT_LATE_US later. The
	 * client either fails or has repeated the request with success. */
	uint32_t late_percent;
};

#define OBJECT_LATE_US 20000000u

/* Returns a folder of the store for the fibers of the link's host. */
struct filestore *object_store_open(
    struct object_link *link, struct arena *a, const char *folder);

#endif
