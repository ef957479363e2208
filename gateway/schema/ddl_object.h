/* Catalog changes that apply to objects of any kind: name, schema, owner and
 * comment.  Each fails with 42704 if the object is gone by now. */
#ifndef GATEWAY_SCHEMA_DDL_OBJECT_H
#define GATEWAY_SCHEMA_DDL_OBJECT_H

#include "cluster/catalog_kind.h"
#include "gateway/schema/ddl.h"

/* An object, or a part of one that has no id of its own. */
struct gw_target {
	const struct cl_object *object;
	enum gw_target_part {
		GW_TARGET_WHOLE,
		GW_TARGET_COLUMN,     /* `name`: of a table, view or type */
		GW_TARGET_CHECK,      /* `name`: of a table or domain */
		GW_TARGET_CONSTRAINT, /* of an index or a trigger */
		GW_TARGET_TYPE,       /* `derived` */
		GW_TARGET_KEY,        /* a table's primary key constraint */
		GW_TARGET_KEY_INDEX   /* the index of that key */
	} part;
	struct str name;
	enum cl_derived_type derived;
};

/* Renames any object but a table, index, sequence or routine.  42P07, 42710,
 * 42P06 or 42P04 if the name is taken. */
struct err *gw_ddl_rename(struct gw_stmt *s, struct arena *a,
    const struct cl_object *o, struct str name);
/* The same for what may be a table, whose expressions are bound in `env`. */
struct sql_env;
struct err *gw_ddl_rename_relation(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_object *o, struct str name);
/* `t` is a table of ch->catalog with new names for itself or its columns. Gives
 * them to its own expressions, its indexes and its statistics objects. */
struct gw_change;
struct err *gw_change_names(
    struct gw_change *ch, const struct sql_env *env, struct cl_table *t);
/* Restarts a statement that has bound an expression over `t`, if another
 * transaction has renamed a column since. */
struct err *gw_check_same_names(struct gw_change *ch, const struct cl_table *t);
/* Moves a table with its indexes and sequences, or a view, sequence or type.
 * 42P07 or 42710 if a name is taken in the schema. */
struct err *gw_ddl_set_schema(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_object *o, uint32_t schema);
/* A table takes its sequences along. */
struct err *gw_ddl_set_owner(struct gw_stmt *s, struct arena *a,
    const struct cl_object *o, uint32_t role);
/* The same as a step of a larger change. */
struct err *gw_change_owner(
    struct gw_change *ch, const struct cl_object *o, uint32_t role);
/* For an object that is about to have an ordinary role in place of a superuser
 * as its owner, and may so lose its name to a built-in (expr/new_names.h). */
void gw_warn_if_hidden(struct gw_change *ch, const struct cl_object *o);
/* An empty text removes the comment. */
struct err *gw_ddl_comment(struct gw_stmt *s, struct arena *a,
    const struct gw_target *t, struct str text);

/* OWNER TO among other sub-commands of ALTER TABLE; the argument is the role's
 * id, a uint32_t. */
extern const struct gw_alter_op gw_alter_owner;

#endif
