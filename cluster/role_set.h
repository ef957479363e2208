/* The roles that one role belongs to, as a sorted set.
 *
 * A small set is computed for each use. Each thread caches the last few large
 * ones under the catalog's stamp for roles. Every change of a role makes a new
 * stamp, also in the private catalog of a transaction, so a cached set is never
 * used with other roles than those that it was computed from. */
#ifndef CLUSTER_ROLE_SET_H
#define CLUSTER_ROLE_SET_H

#include "cluster/roles.h"

#define CL_ROLE_SET_FEW 16u

/* It must not be copied, and is valid until the thread's next call of a
 * function in this file or in roles.h. */
struct cl_role_set {
	const uint32_t *ids; /* ascending */
	uint32_t n;
	uint32_t few[CL_ROLE_SET_FEW];
};

/* Finds the roles of cl_role_closure. */
void cl_role_set_of(const struct cl_catalog *c, uint32_t member,
    enum cl_role_links by, struct cl_role_set *out);
/* Finds the roles that `member` or one of its roles holds WITH ADMIN OPTION. */
void cl_role_set_administered(
    const struct cl_catalog *c, uint32_t member, struct cl_role_set *out);
/* Returns the index of the first id that is not below `id`, or else s->n. */
uint32_t cl_role_set_seek(const struct cl_role_set *s, uint32_t id);
bool cl_role_set_has(const struct cl_role_set *s, uint32_t id);

/* Frees the calling thread's cache. */
void cl_role_sets_fini(void);

#endif
