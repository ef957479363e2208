/* Keeps the membership of objects in extensions. While an extension's script
 * runs (gw_ops.extension), each object that the session creates joins it. */
#ifndef GATEWAY_SCHEMA_MEMBERSHIP_H
#define GATEWAY_SCHEMA_MEMBERSHIP_H

#include "cluster/extension_member.h"
#include "gateway/schema/change.h"

/* Returns the extension whose script the statement is part of, or 0. */
static inline uint32_t
gw_script_extension(const struct gw_stmt *s)
{
	return s->ops ? s->ops->extension : 0;
}

/* Makes members of the objects that a decided change creates in a script. */
void gw_membership_adopt(struct gw_change *ch);

/* A script may replace an object, or skip it with IF NOT EXISTS, only if it is
 * a member. Otherwise any role could plant an object for a superuser's script
 * to use. Both fail with 55000; the second looks `name` up among `kind`. */
struct err *gw_membership_may_replace(
    const struct gw_change *ch, const struct cl_object *old);
struct err *gw_membership_may_skip(struct gw_stmt *s, struct arena *a,
    enum cl_kind kind, uint32_t parent, struct str name);

/* ALTER EXTENSION ... ADD or DROP. */
struct err *gw_membership_set(struct gw_stmt *s, struct arena *a,
    const struct cl_object *extension, const struct cl_object *o, bool add);
/* Ends a script that began with the catalog `before`: records the privileges
 * that it has set, and forgets the members that it has dropped. */
struct err *gw_membership_record(struct gw_stmt *s, struct arena *a,
    uint32_t extension, const struct cl_catalog *before);
/* pg_extension_config_dump. */
struct err *gw_membership_dump_rows(
    struct gw_stmt *s, struct arena *a, uint32_t oid, struct str condition);

#endif
