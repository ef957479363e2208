/* Two clusters that share an archive in an object store. The second one starts
 * as a standby of the first. */
#ifndef REGRESS_SIM_SITES_H
#define REGRESS_SIM_SITES_H

#include "cluster/backup/reader.h"
#include "cluster/site.h"
#include "gateway/standby/standby.h"
#include "regress/sim/drive.h"
#include "regress/sim/object_store.h"

#define SITE_UNKNOWN CL_SITE_ROLES

struct site {
	struct sites *sites;
	struct fleet *fleet;
	struct object_link links[SIM_GATEWAYS_MAX];
	uint64_t cut_until;       /* the store is out of reach until then */
	struct filestore *source; /* of its last restore */
	cl_stamp restored_at;
	uint32_t restores;
};

struct sites {
	struct run *run;
	struct site site[2];
	struct filestore *objects;
	struct filestore *archive; /* for the checks; it has no faults */
	struct gw_archiver_conf archiver;
	struct gw_standby_conf standby;
	bool stopped;
};

/* All run in a client's fiber. */

/* Starts the archive, restores the second cluster, and waits until it serves.
 * Lives in the simulation's arena. */
struct sites *sites_start(struct client *c);
/* Restarts the gateways without the archive, so that both clusters can rest. */
void sites_stop(struct client *c, struct sites *s);
/* Replaces the cluster by a new standby. Does not wait. */
void site_restore(struct site *x);
/* Makes the store refuse or hold back the site's requests for a while. */
void site_cut_store(struct site *x, enum object_link_state how, uint64_t us);

static inline struct site *
site_other(const struct site *x)
{
	return &x->sites->site[x == x->sites->site];
}

/* As the nodes know it. Both give SITE_UNKNOWN or NULL while none is ready. The
 * pointer is valid until the client waits. */
uint32_t site_role(const struct site *x);
const struct cl_site *site_state(const struct site *x);
/* The client's next statement goes to this site. */
void site_visit(struct client *c, const struct site *x);
/* Returns the archive's end, or 0 if that cannot be restored. */
cl_stamp sites_archived(const struct sites *s, struct arena *a);

#endif
