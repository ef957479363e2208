/* ACLs as the system relations show them. */
#ifndef GATEWAY_SYSTEM_ACL_H
#define GATEWAY_SYSTEM_ACL_H

#include "cluster/privilege.h"
#include "gateway/system/objects.h"

/* Sets an aclitem[] column to a stored ACL. The default ACL leaves it NULL. */
struct err *gw_set_acl(
    struct gw_fill *f, const char *column, struct str stored);
struct err *gw_set_acl_list(
    struct gw_fill *f, const char *column, const struct cl_acl *acl);

/* Makes an aclitem[]. */
struct err *gw_acl_array(struct arena *a, const struct sql_env *env,
    const struct cl_acl *acl, struct val *out);

#define GW_PG_DEFAULT_ACL 826

/* Visits the rows of pg_default_acl. `role` creates the objects. */
typedef struct err *gw_default_acl_visitor(struct gw_fill *f, uint32_t oid,
    uint32_t role, const struct cl_default_acl *d);
struct err *gw_each_default_acl(
    struct gw_fill *f, gw_default_acl_visitor *visit);

/* Describes a row of pg_class, also a system relation or an index. */
struct cl_securable gw_class_securable(
    struct arena *a, const struct sql_env *env, const struct gw_class *c);
/* Whether env->role has the privileges of `role`. */
bool gw_acts_for(const struct sql_env *env, uint32_t role);

#endif
