/* A *minor* change leaves alone all that other definitions can rely on. It sets
 * privileges, comments or storage parameters, adds labels to an enum, renames
 * a type or a routine, or gives a table an index, a trigger, a foreign key or
 * statistics. */
#ifndef GATEWAY_SCHEMA_MINOR_H
#define GATEWAY_SCHEMA_MINOR_H

#include "gateway/schema/pending_change.h"

/* Marks the claims of objects that the transaction changes only in this way. */
void gw_claims_mark_minor(struct gw_change *ch, struct gw_claims *claims);
/* Returns whether an object can be defined beside an uncommitted minor change
 * of one that it needs. */
bool gw_tolerates_minor(enum cl_kind dependent, enum cl_kind needed);

#endif
