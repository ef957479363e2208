/* Renumbering: a table, index or sequence continues under a new id, and all
 * that refers to it follows.  TRUNCATE and the table rewrite both do this. */
#ifndef GATEWAY_SCHEMA_RENUMBER_H
#define GATEWAY_SCHEMA_RENUMBER_H

#include "gateway/schema/ddl_int.h"

/* Lives as long as one try of the change. */
struct gw_renumbering;
struct gw_renumbering *gw_renumbering_new(struct gw_change *ch);

/* Records that `old` continues as `id`.  A sequence restarts. */
void gw_renumber(
    struct gw_renumbering *m, const struct cl_object *old, uint32_t id);
/* The new id of a renumbered object; any other id is returned unchanged. */
uint32_t gw_renumbered(const struct gw_renumbering *m, uint32_t id);
/* Moves the renumbered objects of ch->catalog to their new ids, and updates the
 * objects that refer to them.  Where the new id exists already, that definition
 * is kept and takes over the name. */
void gw_renumber_apply(struct gw_renumbering *m);

/* 55006 unless the table can be renumbered: it must not be leaving its groups,
 * and all its indexes must be built.  `verb` is for the message. */
struct err *gw_renumber_check(
    struct gw_change *ch, const struct cl_table *t, const char *verb);

#endif
