/* The secondary indexes of a catalog snapshot. A link leads from a 32-bit key
 * to live objects, in the order of their ids. Code that runs for each
 * statement, connection or catalog change follows a link and does not scan with
 * cl_each, so that its cost does not depend on the size of the catalog. */
#ifndef CLUSTER_CATALOG_LINK_H
#define CLUSTER_CATALOG_LINK_H

#include "cluster/catalog.h"

/* Each comment names the key. The numbers are not stored. */
enum cl_link {
	CL_LINK_NAME,     /* a hash; use cl_find_name */
	CL_LINK_ANY_NAME, /* a hash; use cl_each_with_name */
	CL_LINK_CHILDREN, /* the parent of their name, such as a schema */
	CL_LINK_OID,      /* the object's OID, if that is not its id */
	CL_LINK_ROW_TYPE, /* cl_table.row_type, if set */

	CL_LINK_ROLE,            /* use cl_each_of_roles */
	CL_LINK_DOMAINS,         /* 0 */
	CL_LINK_LIBRARY_INDEXES, /* 0; those with term_libraries */
	CL_LINK_PLACING_COLUMN,  /* use cl_placing_type */
	CL_LINK_COLLATION, /* that of a column, unless it is the default */

	CL_LINK_INDEXES,        /* the table's id */
	CL_LINK_SEQUENCES,      /* the id of the table that owns them */
	CL_LINK_FOREIGN_OF,     /* the referencing table's id */
	CL_LINK_FOREIGN_TO,     /* the referenced table's id */
	CL_LINK_FOREIGN_TO_KEY, /* the same, or the referenced index's id */
	CL_LINK_TRIGGERS,       /* the relation's OID */
	CL_LINK_ATTACHED,       /* the same, for the other attached kinds */
	CL_LINK_EVENT_TRIGGERS, /* the database */
	CL_LINK_PARTITIONS,     /* the partitioned table's OID */
	CL_LINK_INHERITORS,     /* the OID of an inheritance parent */

	CL_LINK_PARTITIONS_STAMP, /* use cl_partitions_stamp */

	/* Holds, by the keys of cluster/pending.h. */
	CL_LINK_HOLDS,
	CL_LINK_HELD_NAMES,
	CL_LINK_HELD_USES,

	CL_LINK_PLACED_TABLES, /* the placement that they are in or move to */
	CL_LINK_MOVING_TABLES, /* 0 */
	CL_LINK_SERIES_TABLES, /* 0 */
	CL_LINK_ADDED_INDEXES, /* 0; those that are younger than their table */
	CL_LINK_INDEX_STATE,   /* CL_INDEX_BUILDING or CL_INDEX_FAILED */

	CL_LINK_DEPENDENTS,   /* a number or a hash; use cl_next_dependent */
	CL_LINK_ENTRY_TABLES, /* the indexed table's id */

	CL_LINK_INNER_NAME,        /* a hash; use cl_each_with_inner_name */
	CL_LINK_HASHED_TABLES,     /* 0 */
	CL_LINK_UNBOUND_SCHEMAS,   /* 0 */
	CL_LINK_UNVERIFIED_TABLES, /* 0 */

	CL_LINKS
};

/* Returns the next object, or NULL. As for cl_each, *at is the lowest id that
 * may follow, so it starts at 0 and stays valid in another snapshot. */
const struct cl_object *cl_linked(
    const struct cl_catalog *c, enum cl_link link, uint32_t key, size_t *at);
size_t cl_linked_count(
    const struct cl_catalog *c, enum cl_link link, uint32_t key);

/* Returns the type of `column` in the database's tables that are distributed by
 * just these n columns. 0: there is no such table, or their types differ. */
uint32_t cl_placing_type(const struct cl_catalog *c, uint32_t database,
    const struct str *columns, uint32_t n, struct str column);

/* Raises *key to the next key that leads to an object. False: there is none. */
bool cl_link_next_key(
    const struct cl_catalog *c, enum cl_link link, uint32_t *key);

/* Calls `fn` for the object's owner, the roles in its ACLs, and its targets. A
 * role may be repeated, and may be 0. */
typedef void cl_role_fn(void *arg, uint32_t role);
void cl_each_named_role(const struct cl_object *o, cl_role_fn *fn, void *arg);
/* Lists candidates for the objects that depend on any of the roles, which are
 * not built in: as owner, in an ACL or as a target. Roles with default
 * privileges and schemas without a stored owner are always listed. */
const struct cl_object *cl_each_of_roles(
    const struct cl_catalog *c, const uint32_t *roles, uint32_t n, size_t *at);

/* Lists candidates for a name, of any kind and in any schema or database: the
 * objects with that name, and those whose primary key, CHECK constraint or
 * multirange type has it. Hashes collide, so the caller compares the name.
 * Unnamed objects are left out. Tenants' schemas repeat their names, so a
 * caller that knows the schema uses one of the next two functions. */
const struct cl_object *cl_each_with_name(
    const struct cl_catalog *c, struct str name, size_t *at);
size_t cl_count_with_name(const struct cl_catalog *c, struct str name);
/* Lists candidates for the table of a schema whose primary key has the name,
 * and for the type whose multirange type has it. */
const struct cl_object *cl_each_with_inner_name(
    const struct cl_catalog *c, uint32_t schema, struct str name, size_t *at);
/* Calls fn with candidates for a constraint of a schema's tables: foreign keys,
 * triggers and the tables themselves. The caller compares schema and name. */
void cl_visit_constraint_name(const struct cl_catalog *c, uint32_t schema,
    struct str name, void (*fn)(void *arg, const struct cl_object *o),
    void *arg);

#endif
