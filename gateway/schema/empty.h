/* Lets a change skip a backfill or a copy because its table has no rows. See
 * "Empty tables" in doc/internals/schema-changes.md. */
#ifndef GATEWAY_SCHEMA_EMPTY_H
#define GATEWAY_SCHEMA_EMPTY_H

#include "gateway/schema/change.h"

struct gw_claims;

/* Returns whether the table has no rows now. The change must then hold it
 * against writers. If one still adds a row first, the change is undone and
 * decided again, and this returns false. Yields. */
bool gw_assume_empty(struct gw_change *ch, uint32_t table);
/* For a change whose holds are stored: announces their tables, and returns
 * whether its assumptions are now certain. Yields. */
bool gw_confirm_empty(struct gw_change *ch, const struct gw_claims *claims);

#endif
