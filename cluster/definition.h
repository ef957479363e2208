/* The stored definitions of a catalog object: each piece of SQL in it, whatever
 * field holds it (doc/internals/stored-definitions.md). */
#ifndef CLUSTER_DEFINITION_H
#define CLUSTER_DEFINITION_H

#include "cluster/needs.h"

/* The kind of a reference that gives the value of a reg* literal: `name` is the
 * literal, `schema` the OID of its type, and `id` the value. The number is on
 * disk, from CL_FEATURE_BOUND_DEFINITIONS on. */
#define CL_CONSTANT ((enum cl_kind)0)

/* Whether the reference lists the fields of a composite type or row type. */
static inline bool
cl_reference_is_fields(const struct cl_reference *r)
{
	return r->kind == CL_TYPE && r->schema && !r->name.len;
}

enum cl_definition_kind {
	CL_DEF_VALUE,  /* a default, which reads no row */
	CL_DEF_ROW,    /* a check, generated column or index expression */
	CL_DEF_KEY,    /* a partition key */
	CL_DEF_DOMAIN, /* a check of a domain */
	CL_DEF_WHEN,
	CL_DEF_POLICY, /* or the filter of a publication */
	CL_DEF_QUERY,
	CL_DEF_BODY,
	CL_DEF_RULE
};

/* It points into its object. The parts of an index share their references. */
struct cl_definition {
	const struct cl_object *of;
	enum cl_definition_kind kind;
	enum cl_subobject part;
	uint32_t index; /* of the column or check */
	uint32_t type;  /* to which its value is assigned, or 0 */
	const struct str *text;
	const struct cl_reference *const *references;
	const uint32_t *n_references;
	const struct cl_stored_sql *settings; /* NULL: it has none */
	struct cl_definition *next;
};

/* Returns the first definition of `o`, or NULL. */
const struct cl_definition *cl_definitions(
    struct arena *a, const struct cl_object *o);
struct cl_stored_sql cl_definition_sql(const struct cl_definition *d);
/* Changes the object, which must be a result of cl_object_copy. */
void cl_definition_set(const struct cl_definition *d, struct cl_stored_sql sql);
/* The table or view whose rows the definitions of `o` read, or else `o`. NULL
 * if the snapshot lacks it. */
const struct cl_object *cl_definition_subject(
    const struct cl_catalog *c, const struct cl_object *o);

/* Whether the text calls its table's columns by their present names. */
static inline bool
cl_definition_follows_names(const struct cl_definition *d)
{
	return d->kind == CL_DEF_ROW || d->kind == CL_DEF_KEY;
}

/* Returns a copy that shares no memory with `o`, so that all of it may change.
 */
struct cl_object *cl_object_copy(struct arena *a, const struct cl_object *o);

/* Whether all definitions in the database of `o` record the fields that they
 * use, and all gateways follow those records. */
bool cl_definitions_are_bound(
    const struct cl_catalog *c, const struct cl_object *o);

#endif
