/* Which changes of an object and of its dependents can be uncommitted together.
 *
 * A *minor* change leaves alone all that other definitions can rely on. It sets
 * privileges, comments or storage parameters, adds labels to an enum, renames
 * a type or a routine, or gives a table an index, a trigger, a foreign key,
 * statistics or an inheritance child.
 *
 * A *local* change leaves alone what a table's children, or the
 * users of a type, rely on, and its statement has no later step for them. It
 * renames a table, sets an owner, a policy or a domain's default, relaxes a
 * domain, or adds or removes a partition. */
#ifndef GATEWAY_SCHEMA_MINOR_H
#define GATEWAY_SCHEMA_MINOR_H

#include "gateway/schema/depend.h"
#include "gateway/schema/pending_change.h"

/* Marks the claims of objects that the transaction changes only in these ways.
 */
void gw_claims_mark_minor(struct gw_change *ch, struct gw_claims *claims);
/* Returns whether an object can be defined beside the hold on one that it
 * needs. With `is_child`, it is a partition or child of that one. */
bool gw_tolerates(
    enum cl_kind dependent, bool is_child, const struct cl_hold *needed);
/* Returns the needs of a changed object that its hold has to protect. `after`
 * is the outcome of the change. */
struct gw_dependencies gw_needs_to_hold(const struct gw_change *ch,
    const struct cl_catalog *after, const struct cl_object *o);

#endif
