/* Where a standby places its tables. It has placements of its own, and follows
 * only the options of the primary's (struct cl_origin). */
#ifndef GATEWAY_STANDBY_ORIGINS_H
#define GATEWAY_STANDBY_ORIGINS_H

#include "gateway/standby/driver.h"
#include "gateway/standby/role.h"

/* Takes a version of one of the primary's placements. With `moves`, its tables
 * are to follow a change of its options. */
void gw_origins_take(
    struct gw_site_change *x, const struct cl_object *placement, bool moves);
/* Gives the primary's version of a table its local fields. `old` is the local
 * version, or NULL. */
struct err *gw_origins_place(struct gw_site_change *x, struct cl_object *table,
    const struct cl_object *old, bool moves);
/* Begins the moves that are due. One that cannot begin yet stays due. */
void gw_origins_move_tables(struct gw_driver *d, struct arena *a);

#endif
