/* The versions of PostgreSQL that a session can see. */
#ifndef CLUSTER_POSTGRES_VERSION_H
#define CLUSTER_POSTGRES_VERSION_H

#include "cluster/catalog.h"

#define CL_VERSION_SETTING   "skaidb.postgres_version"
#define CL_POSTGRES_VERSIONS "15, 17 or 18"

static inline bool
cl_is_postgres_version(int64_t version)
{
	return version == 15 || version == 17 || version == 18;
}

static inline uint32_t
cl_cluster_postgres(const struct cl_cluster *c)
{
	return c->shows_18 ? 18 : c->shows_17 ? 17 : 15;
}

static inline void
cl_cluster_set_postgres(struct cl_cluster *c, uint32_t version)
{
	c->shows_17 = version == 17;
	c->shows_18 = version == 18;
}

#endif
