/* Classifies a change of the catalog by the rules in lock/rules.def, and finds
 * the relations under which its users are noted. */
#ifndef GATEWAY_SCHEMA_AFFECTED_H
#define GATEWAY_SCHEMA_AFFECTED_H

#include "gateway/schema/users.h"

/* Adds the writers of a table in `c`, and the statements that may become such.
 */
void gw_affected_writers(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t);
/* The same, but without the transactions that only lock its rows. */
void gw_affected_changers(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t);
/* Adds the writers of a table that cannot go on when its foreign key's other
 * table is replaced. `replaced_child` is that table, or NULL if it is the
 * parent. */
void gw_affected_partner(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t, const struct cl_table *replaced_child);
/* Adds the readers that the rule waits for, also through t's ancestors. */
void gw_affected_by_rule(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t, enum gw_rule rule);
/* Adds the open blocks that have used a table or view (exclusive.h). */
void gw_affected_blocks(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_object *relation);
/* Adds the users that cannot go on when the object with this id, of any kind,
 * changes between the two catalogs. Most changes harm no reader. */
void gw_affected_readers(struct gw_user_wait *w, const struct cl_catalog *from,
    const struct cl_catalog *to, uint32_t id);
/* The same for a table in `c` that becomes `to`, or with NULL is dropped. */
void gw_affected_by_table(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *from, const struct cl_table *to);
/* Returns whether `to`, which may be NULL, has the rows of `from`. */
bool gw_keeps_rows(const struct cl_table *from, const struct cl_table *to);
/* Returns whether `to` is still a partition or child of all parents of `from`.
 */
bool gw_keeps_parents(const struct cl_table *from, const struct cl_table *to);
/* Returns whether a view, which is dropped if `is` is NULL, may stand for other
 * rows after the change. */
bool gw_redirects_view(const struct cl_object *was, const struct cl_object *is);
/* Adds the intents of the new readers that such a change would harm if they
 * passed its hold and then had to wait for it. */
void gw_affected_newcomers(struct gw_user_wait *w,
    const struct cl_catalog *from, const struct cl_catalog *to, uint32_t id);
/* The same for a table and a known rule. */
void gw_affected_newcomers_by_rule(struct gw_user_wait *w,
    const struct cl_catalog *c, const struct cl_table *t, enum gw_rule rule);

#endif
