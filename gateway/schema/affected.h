/* Which users of a relation a change of the catalog would harm. */
#ifndef GATEWAY_SCHEMA_AFFECTED_H
#define GATEWAY_SCHEMA_AFFECTED_H

#include "gateway/schema/users.h"

/* Adds the writers of a table in `c`, and the statements that may become such.
 */
void gw_affected_writers(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t);
/* Adds the users that cannot go on when the object with this id, of any kind,
 * changes between the two catalogs. Most changes harm no reader. */
void gw_affected_readers(struct gw_user_wait *w, const struct cl_catalog *from,
    const struct cl_catalog *to, uint32_t id);
/* The same for a table in `c` that becomes `to`, or with NULL is dropped. */
void gw_affected_by_table(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *from, const struct cl_table *to);
/* Returns whether `to`, which may be NULL, has the rows of `from`. */
bool gw_keeps_rows(const struct cl_table *from, const struct cl_table *to);
/* Adds the intents of the new readers that such a change would harm if they
 * passed its hold and then had to wait for it. */
void gw_affected_newcomers(struct gw_user_wait *w,
    const struct cl_catalog *from, const struct cl_catalog *to, uint32_t id);
/* The same for a table whose rows are copied to a new one. */
void gw_affected_lazy_readers(struct gw_user_wait *w,
    const struct cl_catalog *c, const struct cl_table *t);
/* For a table that is truncated, dropped or renamed between the catalogs. Adds
 * the effects (enum gw_effect) if a query of it would succeed with other rows.
 */
void gw_affected_names(struct gw_user_wait *w, const struct cl_catalog *from,
    const struct cl_catalog *to, uint32_t oid);

#endif
