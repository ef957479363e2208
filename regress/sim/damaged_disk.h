/* storage/engine/damage.h for a simulated node. Setting the files aside swaps
 * the disk for an empty one at the next boot. */
#ifndef REGRESS_SIM_DAMAGED_DISK_H
#define REGRESS_SIM_DAMAGED_DISK_H

#include "regress/sim/fleet.h"
#include "storage/engine/damage.h"

struct damaged_disk {
	struct engine_damage engine;
	struct fleet_node *node;
	struct st_membership own, predecessor;
	struct engine_mem_disk *other; /* the disk that is not in use */
	bool condemned;
	bool runs_predecessor;
	uint32_t discards; /* of files that were set aside */

	/* Set by the scenario. */
	bool bad_page;         /* a page check finds it */
	bool boot_predecessor; /* as an operator does with --dir */
	bool alternates;       /* a timer keeps changing that */
};

/* Before the node starts. */
void damaged_disk_boot(struct fleet_node *n);
/* The running node reads a damaged page. */
void damaged_disk_hit(struct fleet_node *n);

#endif
