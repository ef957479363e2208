/* Privileges on the functions and aggregates of an extension. These are built
 * in, so the extension's object has their ACLs. They are stored as default
 * privileges are (cluster/acl.h), with a function's id in place of the schema.
 *
 * Earlier releases ignored a GRANT on them, and then let its role be dropped.
 * So an entry does not keep its roles, and lapses with either of them. */
#ifndef CLUSTER_EXTENSION_ACL_H
#define CLUSTER_EXTENSION_ACL_H

#include "cluster/privilege.h"

/* Describes one function, without its name. `stored` is empty for the default
 * ACL, and has no lapsed entries. */
struct cl_securable cl_extension_function(struct arena *a,
    const struct cl_catalog *c, const struct cl_extension *x,
    uint32_t function);
/* Appends to a new value of cl_extension.acls that lacks the function. */
void cl_extension_put_acl(struct buf *acls, uint32_t function, struct str acl);
/* Returns the next function that has a stored ACL, or 0. *at starts at 0. */
uint32_t cl_extension_next_acl(const struct cl_extension *x, size_t *at);

#endif
