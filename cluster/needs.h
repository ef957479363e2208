/* What a catalog object needs: the one source of dependencies. They are not
 * stored. Each follows from a field of the dependent object alone, so the two
 * cannot disagree. gateway/schema/depend.h resolves them in a snapshot. */
#ifndef CLUSTER_NEEDS_H
#define CLUSTER_NEEDS_H

#include "cluster/catalog.h"

/* The part of an object that has a need. */
enum cl_subobject {
	CL_SUB_WHOLE,
	CL_SUB_COLUMN,  /* of a relation, or a field of a composite type */
	CL_SUB_DEFAULT, /* or the expression of a generated column */
	CL_SUB_CHECK
};

#define CL_NEED_OWNED (1u << 0) /* dropped with its target, without CASCADE */
#define CL_NEED_OID   (1u << 1) /* the number is the OID of any relation */
/* It is needed only if it exists and has that kind. */
#define CL_NEED_OPTIONAL (1u << 2)
#define CL_NEED_MEMBER   (1u << 3) /* of its extension, which owns it */

struct cl_need {
	enum cl_subobject part;
	uint32_t index; /* of the column or check */
	enum cl_kind kind;
	/* The target's id, or for CL_TYPE a type's OID. An id points into the
	 * dependent object, so that the owner of a copy can renumber it. */
	const uint32_t *number;
	uint32_t column; /* the id of a column of the target, or 0 */
	unsigned flags;
	/* Set for a name in stored SQL. Only binding that SQL shows which
	 * columns it reads. */
	const struct cl_reference *reference;
	const struct cl_object *of; /* the dependent object */
};

/* Calls `visit` for each need. Needs may repeat, and may be of `o` itself.
 * Built-in types and functions are left out. */
typedef void cl_need_visit(void *arg, const struct cl_need *need);
void cl_each_need(const struct cl_object *o, cl_need_visit *visit, void *arg);

/* The catalog id in the OID of a user's type (expr/user_type.h). */
#define CL_TYPE_ID_MASK 0x07ffffffu

/* A type of an extension has the same OID in every database. It stands for the
 * extension in the database of the dependent object. */
#define CL_EXTENSION_TYPES_FROM 2900000u
#define CL_EXTENSION_TYPES_TO   2949999u

static inline bool
cl_is_extension_type(uint32_t oid)
{
	return oid >= CL_EXTENSION_TYPES_FROM && oid <= CL_EXTENSION_TYPES_TO;
}

/* Returns the next object that may need `o`, or NULL; *at as for cl_each. None
 * is missed, but the caller has to resolve the needs to be sure of one. */
const struct cl_object *cl_next_dependent(
    const struct cl_catalog *c, const struct cl_object *o, size_t *at);

/* Returns the OID in the next '123'::regclass of a default's text, or 0. The
 * search starts at *at; the constant then lies between *from and *at. */
uint32_t cl_default_next_oid(struct str text, size_t *at, size_t *from);

#endif
