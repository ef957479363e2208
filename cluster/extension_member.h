/* The catalog objects that are members of an extension. A member names its
 * extension in cl_object.extension. The extension stores what a dump needs to
 * know about its members, by their OIDs. */
#ifndef CLUSTER_EXTENSION_MEMBER_H
#define CLUSTER_EXTENSION_MEMBER_H

#include "cluster/acl.h"

/* Indexes, triggers and the like belong to their table instead. */
bool cl_can_join_extension(enum cl_kind kind);

/* Returns the id of the object's extension, or 0. The copy that a rewrite
 * prepares is no member. */
static inline uint32_t
cl_object_extension(const struct cl_object *o)
{
	return o && !o->unnamed ? o->extension : 0;
}

/* Returns the next member, or NULL; *at as for cl_each. */
const struct cl_object *cl_extension_next_member(
    const struct cl_catalog *c, const struct cl_object *extension, size_t *at);

/* ---- cl_extension.config ----
 * The tables and sequences whose contents a dump includes. It is a list of
 * "OID=condition" (cluster/options.h). */

/* Takes the first entry off *list. Returns false at the end. */
bool cl_config_next(struct str *list, uint32_t *oid, struct str *condition);
void cl_config_append(struct buf *list, uint32_t oid, struct str condition);

/* ---- cl_extension.initial_acls ----
 * The ACLs that the extension's scripts have set, from which a dump derives the
 * later changes. They are stored as default privileges are (cluster/acl.h). */

struct cl_initial_acl {
	uint32_t oid;
	uint32_t column; /* an id, or 0 for the whole object */
	enum cl_acl_kind kind;
	struct str acl;
};

/* Reads the entry at *at, which starts at 0. Returns false at the end. */
bool cl_initial_acl_next(
    struct str list, size_t *at, struct cl_initial_acl *out);
void cl_initial_acl_append(struct buf *list, const struct cl_initial_acl *x);
/* Returns the object that the entry describes, or NULL. */
const struct cl_object *cl_initial_acl_object(
    const struct cl_catalog *c, const struct cl_initial_acl *x);

#endif
