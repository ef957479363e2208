/* The commands on large objects. They change rows instead of the catalog. */
#ifndef GATEWAY_COMMANDS_ACCESS_LARGE_OBJECT_H
#define GATEWAY_COMMANDS_ACCESS_LARGE_OBJECT_H

#include "cluster/ddl.h"
#include "gateway/largeobject/object.h"
#include "gateway/schema/ddl_grant.h"

/* ALTER LARGE OBJECT and COMMENT ON LARGE OBJECT. */
struct err *gw_lo_alter(struct gw_portal *p);
struct err *gw_lo_grant(struct gw_portal *p, const struct gw_grant *g);

/* DROP OWNED or REASSIGN OWNED, whose privileges have been checked. */
struct gw_lo_owned {
	const uint32_t *roles;
	uint32_t n;
	uint32_t heir; /* 0: DROP */
};
struct err *gw_lo_disown(struct gw_portal *p, struct gw_lo_owned *what);

#define GW_LO_LISTED_MAX 100u

/* The objects of one database that depend on a role. */
struct gw_lo_dependents {
	uint32_t role, n;
	struct {
		uint32_t oid;
		bool owned;
	} first[GW_LO_LISTED_MAX];
};
/* Scans a table "objects" of catalog `c` for out->role. */
struct err *gw_lo_find_dependents(struct gw_portal *p,
    const struct cl_catalog *c, const struct cl_object *table,
    struct gw_lo_dependents *out);

/* An object can name a dropped role, because DROP ROLE of 0.5.0 missed
 * uncommitted objects, and none waits for a gateway that is cut off. A new role
 * must not get such an id.
 *
 * This sets *stale to those ids, in the portal's arena, unless it is set
 * already. It scans the objects only in a cluster that can reuse ids. */
struct err *gw_lo_find_stale_roles(
    struct gw_portal *p, struct cl_catalog *c, struct map **stale);
/* Takes an id for a new role. `stale` may be NULL. */
uint32_t gw_lo_take_role_id(struct cl_ddl *d, const struct map *stale);

#endif
