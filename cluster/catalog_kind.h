/* One descriptor for each kind of catalog object. Code that handles objects of
 * several kinds uses the descriptor or the functions below and does not list
 * the kinds, so it also handles a kind that is added later. */
#ifndef CLUSTER_CATALOG_KIND_H
#define CLUSTER_CATALOG_KIND_H

#include "cluster/acl.h"

struct reader;

struct cl_kind_info {
	const char *name; /* NULL: this build does not know the kind */
	uint32_t level;   /* the feature level that introduced it */
	void (*put)(struct buf *b, const struct cl_object *o);
	void (*read)(struct reader *r, struct cl_object *o);
	/* For a kind with several formats: the one that an object needs, and
	 * the feature level of each from format 2 on. */
	unsigned (*format)(const struct cl_object *o);
	uint8_t format_levels[8];

	uint32_t catalog; /* the OID of its relation in pg_catalog, or 0 */
	const char *catalog_name;
	const char *undefined; /* SQLSTATE for a missing one; NULL: 42704 */
	enum cl_kind parent;   /* its name is unique there; 0: in the cluster */
	bool attached;    /* the parent is any relation, and is given by OID */
	bool is_relation; /* it shares the name space of tables */
	enum cl_acl_kind acl_kind;

	/* Offsets in struct cl_object; 0 if the kind has no such field. */
	size_t name_at, parent_at, owner_at, acl_at;
	size_t key_at; /* replaces the name in lookups */
	size_t oid_at;
	struct cl_list_at {
		size_t items, n;
	} columns, checks, roles;
};

extern const struct cl_kind_info cl_kinds[CL_KIND_MAX + 1];

/* Includes the unused numbers, of which no snapshot has objects. */
#define CL_EACH_KIND(k) for (enum cl_kind k = CL_COUNTER; k <= CL_KIND_MAX; k++)
/* A field of an object as an lvalue. The kind must have the field. */
#define CL_FIELD(type, o, at)                                                  \
	(*(type *)cl_object_field(o, cl_kinds[(o)->kind].at))
void *cl_object_field(struct cl_object *o, size_t at);

/* Each returns 0, NULL or an empty value if the object has no such thing. */

/* Its name as SQL writes it, also while the object is unnamed. */
struct str cl_object_label(const struct cl_object *o);
/* Few objects have comments on their derived types, so the list is separate.
 * The setter makes a new one in `a`. */
struct str cl_type_comment(const struct cl_object *o, enum cl_derived_type d);
void cl_set_type_comment(struct arena *a, struct cl_object *o,
    enum cl_derived_type d, struct str text);
/* As cl_kind_name, but it knows materialized views. */
const char *cl_object_noun(const struct cl_object *o);
uint32_t cl_object_parent_id(const struct cl_object *o);
const struct cl_object *cl_object_parent(
    const struct cl_catalog *c, const struct cl_object *o);
/* The parent of an attached object, such as a trigger. */
const struct cl_object *cl_object_relation(
    const struct cl_catalog *c, const struct cl_object *o);
/* The database that contains it. */
uint32_t cl_object_database(
    const struct cl_catalog *c, const struct cl_object *o);
/* Whether the object and its parents have names, and lie in the database. */
bool cl_object_shown_in(
    const struct cl_catalog *c, const struct cl_object *o, uint32_t database);
uint32_t cl_object_stored_owner(const struct cl_object *o);
/* The stored owner, or else the owner of its table or database. */
uint32_t cl_object_owner(const struct cl_catalog *c, const struct cl_object *o);
struct str cl_object_acl(const struct cl_object *o);
const struct cl_column *cl_object_columns(
    const struct cl_object *o, uint32_t *n);
/* Dropped and hidden columns are not found. */
const struct cl_column *cl_object_column(
    const struct cl_object *o, struct str name);
const struct cl_check *cl_object_checks(const struct cl_object *o, uint32_t *n);
/* The roles to which it applies, as a policy does. */
const uint32_t *cl_object_roles(const struct cl_object *o, uint32_t *n);

/* Returns the error that no object of the kind has this name. */
struct err *cl_undefined(struct arena *a, enum cl_kind kind, struct str name);

#endif
