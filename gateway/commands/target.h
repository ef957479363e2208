/* Finding the object that a command names, and the commands that work on
 * objects of any kind. */
#ifndef GATEWAY_COMMANDS_TARGET_H
#define GATEWAY_COMMANDS_TARGET_H

#include "gateway/commands/create.h"
#include "gateway/schema/ddl_object.h"

/* The catalog kind that a statement's keyword names; 0: none. */
enum cl_kind gw_target_kind(enum sql_object kind);
const char *gw_target_noun(enum sql_object kind);

static inline bool
gw_target_is_relation(enum sql_object kind)
{
	return cl_kinds[gw_target_kind(kind)].is_relation;
}

/* A table, view, sequence or index, or the index of a primary key.  With
 * if_exists a missing one gives a notice, and out->object is NULL. */
struct err *gw_target_relation(struct gw_portal *p, const struct sql_name *n,
    bool if_exists, struct gw_target *out);
/* 42809 unless the relation is of this kind. */
struct err *gw_target_check_kind(struct gw_portal *p, const struct gw_target *t,
    const char *name, enum sql_object kind);
/* A type, domain, schema, database, role or extension. */
struct err *gw_target_named(struct gw_portal *p, enum sql_object kind,
    const struct sql_name *n, struct gw_target *out);
/* A constraint of a table; false if it has none of that name. */
bool gw_target_constraint(const struct cl_catalog *c,
    const struct cl_object *table, struct str name, struct gw_target *out);
/* Whether the current role has the privileges of the object's owner. */
bool gw_target_owns(const struct gw_portal *p, const struct cl_object *o);
/* 42501 unless it has. */
struct err *gw_target_must_own(struct gw_portal *p, const struct gw_target *t);
/* The role of OWNER TO and AUTHORIZATION; `special` is current_user or its
 * like. 42704, or 42501 unless the current role is a member of it. */
struct err *gw_new_owner(
    struct gw_portal *p, const char *name, bool special, uint32_t *role);
/* What OWNER TO requires besides: that the new owner could have created the
 * object, or for a schema or database that the current role could. */
struct err *gw_may_give(
    struct gw_portal *p, const struct cl_object *o, uint32_t owner);
struct gw_change;
/* Claims a table or view whose triggers, policies or rules change. Writes that
 * were bound under the old ones are refused and bound again. */
void gw_touch_relation(struct gw_change *ch, const struct cl_object *relation);
/* 42939 for the names of system schemas. */
struct err *gw_check_schema_name(struct arena *a, const char *name);

/* ---- util_comment.c, util_schema.c, util_object.c ---- */
gw_command gw_util_comment;
/* Finds the catalog object that a COMMENT ON names, and requires its ownership.
 */
struct err *gw_comment_target(
    struct gw_portal *p, const struct sql_stmt *comment, struct gw_target *t);
gw_command gw_util_create_schema;
/* ALTER DATABASE ... WITH. */
struct err *gw_alter_database(
    struct gw_portal *p, uint32_t id, const struct sql_options *options);

/* ---- util_alter_object.c ---- */
/* SET SCHEMA, OWNER TO of what is no relation, and ALTER DATABASE. */
gw_command gw_util_alter_object;
/* OWNER TO of a relation; passes other forms of ALTER TABLE on. */
gw_command gw_util_alter_relation;
/* RENAME TO; passes on the kinds that have a command of their own. */
gw_command gw_util_rename_object;

bool gw_has_maintain(const struct gw_portal *p, const struct cl_table *t);
/* As gw_target_must_own, but MAINTAIN on the table is enough. */
struct err *gw_target_must_maintain(
    struct gw_portal *p, const struct gw_target *t);

#endif
