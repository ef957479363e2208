/* Indexes of long ACLs, so that a privilege check need not read every entry.
 * They are built when an object enters a catalog snapshot. */
#ifndef CLUSTER_ACL_INDEX_H
#define CLUSTER_ACL_INDEX_H

#include "cluster/privilege.h"

struct cl_acl_index;

/* Indexes the long ACLs of an object and its columns; NULL if it has none. */
const struct cl_acl_index *cl_acl_indexes_new(
    struct arena *a, const struct cl_object *o);
/* Returns the index of `stored`, or NULL unless that is a long ACL within the
 * snapshot's own copy of the object. */
const struct cl_acl_index *cl_acl_index_of(
    const struct cl_securable *s, struct str stored);
/* Returns the rights of the entries for which cl_acl_applies holds. */
uint32_t cl_acl_index_rights(const struct cl_acl_index *index,
    const struct cl_acl_context *x, uint32_t role);

#endif
