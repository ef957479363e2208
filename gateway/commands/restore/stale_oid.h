/* Finds values of type oid that would be stale in the copy of a template.
 *
 * The copies of objects get new OIDs. A value of type oid may be a reference or
 * just a number, so it can be neither kept nor translated if it equals the OID
 * of a copied object. Large objects keep their OIDs. */
#ifndef GATEWAY_COMMANDS_RESTORE_STALE_OID_H
#define GATEWAY_COMMANDS_RESTORE_STALE_OID_H

#include "gateway/commands/restore/plan.h"

/* Starts as zero, except for `restore`. */
struct gw_stale_oids {
	struct gw_restore *restore;
	struct map *objects; /* by OID; made when the first value is seen */
};

/* Examines the n values of a row of the template's table t. */
void gw_stale_oids_note(struct gw_stale_oids *s, struct arena *scratch,
    const struct cl_table *t, const struct val *row, uint32_t n);
/* After all rows, returns 0A000 if one has a value that would be stale. A
 * program of the level 9 release gets a warning instead. */
struct err *gw_stale_oids_check(const struct gw_stale_oids *s);

#endif
