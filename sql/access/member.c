#include "sql/access/member.h"

#include "cluster/feature.h"
#include "expr/agg/agg.h"
#include "expr/extension/extension.h"
#include "expr/extension/postgis/members.h"

const char *
sql_built_in_name(uint32_t id)
{
	const struct ex_func *f = ex_func(id);

	return f ? f->name : ex_agg(id) ? ex_agg(id)->name : "";
}

uint32_t
sql_member_acl_holder(uint32_t function)
{
	return function == GEO_FN_KMEANS_SHORT ? GEO_FN_KMEANS : function;
}

struct cl_securable
sql_member_securable(struct arena *a, const struct cl_catalog *c,
    const struct cl_object *extension, uint32_t function)
{
	struct cl_securable s = cl_extension_function(
	    a, c, &extension->u.extension, sql_member_acl_holder(function));

	s.name = str_c(ex_member_name(sql_built_in_name(function)));
	if (!ex_func(function))
		s.what = "aggregate";
	return s;
}

struct err *
sql_member_require(struct arena *a, const struct sql_env *env,
    const struct cl_object *extension, uint32_t function)
{
	struct cl_securable s =
	    sql_member_securable(a, env->catalog, extension, function);

	return !env->role || cl_securable_rights(&s, env->role) & CL_EXECUTE
		   ? NULL
		   : cl_denied(a, &s);
}

struct err *
sql_denied_ev(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	const struct ex_func *f = ctx->call->u.func;

	(void)args;
	(void)n;
	(void)out;
	return ERR(ctx->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied for function %s",
	    f->stored ? f->name : ex_member_name(f->name));
}

static void
put_if_member(
    struct buf *acls, const struct ex_extension *x, uint32_t id, struct str acl)
{
	if (ex_extension_of_name(sql_built_in_name(id)) == x &&
	    sql_member_acl_holder(id) == id)
		cl_extension_put_acl(acls, id, acl);
}

/* As in PostgreSQL, the defaults of `postgres` count unless a superuser
 * installs the extension. The functions belong to `postgres` in either case. */
static struct str
initial_acl(
    struct arena *a, const struct cl_catalog *c, const struct cl_extension *def)
{
	const struct cl_object *creator = cl_find(c, CL_ROLE, def->owner);
	struct str stored = cl_acl_initial(a, c, CL_ACL_FUNCTION,
	    creator && creator->u.role.superuser ? def->owner
						 : CL_ROLE_POSTGRES,
	    def->database, def->schema);
	struct cl_acl acl = {0};
	struct cl_grant g;

	for (uint32_t i = 0; cl_acl_entry(stored, i, &g); i++) {
		g.grantor = CL_ROLE_POSTGRES;
		cl_acl_add(a, &acl, g);
	}
	return stored.len ? cl_acl_encode(a, &acl) : STR_NONE;
}

struct str
sql_members_initial_acls(
    struct arena *a, const struct cl_catalog *c, const struct cl_extension *def)
{
	const struct ex_extension *x = ex_extension_named(def->name);
	const struct ex_func *f;
	const struct ex_agg *g;
	struct str acl = initial_acl(a, c, def);
	struct buf acls;

	if (!acl.len || !cl_has_level(c, CL_FEATURE_EXTENSION_ACLS))
		return STR_NONE;
	buf_init(&acls, a);
	for (size_t i = 0; (f = ex_func_at(i)); i++)
		put_if_member(&acls, x, f->id, acl);
	for (size_t i = 0; (g = ex_extension_agg_at(i)); i++)
		put_if_member(&acls, x, g->id, acl);
	return buf_view(&acls);
}
