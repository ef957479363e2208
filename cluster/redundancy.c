#include "cluster/redundancy.h"

#include "base/log.h"

bool
cl_single_replica(const struct cl_catalog *c)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	const struct cl_object *o;
	size_t at = 0, nodes = 0;

	if (!cluster || cluster->replication != 1)
		return false;
	while ((o = cl_each(c, CL_MEMBER, &at)))
		nodes += !o->u.member.witness && !o->u.member.leaves;
	return nodes > 1;
}

void
cl_single_replica_warn(
    struct world *w, const struct cl_catalog *c, bool *warned)
{
	bool single = cl_single_replica(c);

	if (single && !*warned)
		LOG(w, LOG_WARN, "cluster", "single_replica",
		    "why=\"%s\" fix=\"%s\"", CL_SINGLE_REPLICA_WARNING,
		    CL_SINGLE_REPLICA_FIX);
	*warned = single;
}
