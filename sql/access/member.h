/* EXECUTE on the functions and aggregates of extensions
 * (cluster/extension_acl.h). Any other built-in function is open to all. */
#ifndef SQL_ACCESS_MEMBER_H
#define SQL_ACCESS_MEMBER_H

#include "cluster/extension_acl.h"
#include "sql/sql.h"

/* The full name of a built-in function or aggregate; empty if there is none. */
const char *sql_built_in_name(uint32_t id);
/* The function whose ACL applies to this one; usually itself. */
uint32_t sql_member_acl_holder(uint32_t function);
/* As cl_extension_function, with the name. */
struct cl_securable sql_member_securable(struct arena *a,
    const struct cl_catalog *c, const struct cl_object *extension,
    uint32_t function);
/* Returns 42501 unless env->role may call the function. */
struct err *sql_member_require(struct arena *a, const struct sql_env *env,
    const struct cl_object *extension, uint32_t function);
/* The body that a function gets for a role that lacks EXECUTE. */
struct err *sql_denied_ev(const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out);
/* The `acls` of a new extension, from the default privileges. */
struct str sql_members_initial_acls(struct arena *a, const struct cl_catalog *c,
    const struct cl_extension *def);

#endif
