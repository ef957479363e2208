/* The privileges that roles have on the objects of a catalog snapshot.
 *
 * A schema whose `acl` field is empty is schema public as a database starts
 * with it, or was created before feature level 4.  Every role may use it, the
 * owner of its database may create objects in it, and that owner counts as an
 * owner of the schema.  Later schemas start with CL_ACL_MARKED_DEFAULT. */
#ifndef CLUSTER_PRIVILEGE_H
#define CLUSTER_PRIVILEGE_H

#include "cluster/acl.h"

/* An object that has an ACL: a database, schema, table, view, sequence or type.
 * The members point into the object. */
struct cl_securable {
	struct cl_acl_context context;
	enum cl_acl_kind kind;
	const char *what; /* "table", for messages */
	struct str name;
	struct str stored;
	const struct cl_column *columns; /* of a table or view */
	uint32_t n_columns;
	/* Where long ACLs have their indexes (acl_index.h); 0: nowhere. */
	enum cl_kind object_kind;
	uint32_t object_id;
};

/* Returns false for other kinds of objects. */
bool cl_securable_of(const struct cl_catalog *c, const struct cl_object *o,
    struct cl_securable *out);
/* The ACL that is in effect, with the default filled in. */
struct cl_acl cl_securable_acl(struct arena *a, const struct cl_securable *s);
/* The field of an object for which cl_securable_of returns true. */
struct str *cl_acl_field(struct cl_object *o);
/* Gives a table or view a copy of its columns, which the caller may change. */
struct cl_column *cl_acl_columns(struct arena *a, struct cl_object *o);

/* ---- checks ---- */

/* The rights (cluster/acl.h) of a role, or of CL_PUBLIC. They include those of
 * a superuser, of pg_read_all_data and of pg_write_all_data. */
uint32_t cl_securable_rights(const struct cl_securable *s, uint32_t role);
/* The rights that the ACL of one column adds to those on its relation. */
uint32_t cl_column_rights(
    const struct cl_securable *s, const struct cl_column *col, uint32_t role);
/* The rights that the role has on at least one column, without the relation's.
 */
uint32_t cl_any_column_rights(const struct cl_securable *s, uint32_t role);
/* Whether the role has any of the privileges on the object with this kind and
 * id. Role 0 stands for a superuser. A missing object grants nothing. */
bool cl_may(const struct cl_catalog *c, uint32_t role, enum cl_kind kind,
    uint32_t id, uint32_t privileges);
/* The same as a check: 42501. */
struct err *cl_require(struct arena *a, const struct cl_catalog *c,
    uint32_t role, enum cl_kind kind, uint32_t id, uint32_t privileges);
/* 42501: "permission denied for table t". */
struct err *cl_denied(struct arena *a, const struct cl_securable *s);

/* ---- changes ---- */

/* The `acl` field of an object that `owner` creates, from the owner's default
 * privileges. `schema` is 0 for a schema. */
struct str cl_acl_initial(struct arena *a, const struct cl_catalog *c,
    enum cl_acl_kind kind, uint32_t owner, uint32_t database, uint32_t schema);
/* Whether the database and the schema of the default privileges still exist. */
bool cl_defaults_live(
    const struct cl_catalog *c, const struct cl_default_acl *d);
/* Whether a stored ACL has the role as a grantee or grantor. */
bool cl_acl_names(struct str stored, uint32_t role);
/* The same for the ACLs of an object and its columns, or for the default
 * privileges of a role, which also name that role itself. */
bool cl_object_acls_name(
    const struct cl_catalog *c, const struct cl_object *o, uint32_t role);
/* For DROP OWNED: removes what the role was granted or has granted, with all
 * that rests on it, from those ACLs of `o`. For a role, it changes the default
 * privileges in `database`. Returns whether `o` changed. */
bool cl_object_acls_forget(struct arena *a, const struct cl_catalog *c,
    struct cl_object *o, uint32_t role, uint32_t database);
/* For OWNER TO, before the owner field changes: passes the old owner's entries
 * on to the new one. */
void cl_object_acls_give(struct arena *a, const struct cl_catalog *c,
    struct cl_object *o, uint32_t owner);

#endif
