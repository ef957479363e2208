#include "cluster/extension_acl.h"

static bool
is_dropped(const struct cl_catalog *c, uint32_t role)
{
	return role >= CL_ID_FIRST && !cl_find(c, CL_ROLE, role);
}

struct cl_securable
cl_extension_function(struct arena *a, const struct cl_catalog *c,
    const struct cl_extension *x, uint32_t function)
{
	const struct cl_default_acl key = {
	    0, function, CL_ACL_FUNCTION, STR_NONE};
	struct cl_securable s = {.context = {c, x->database, CL_ROLE_POSTGRES},
	    .kind = CL_ACL_FUNCTION,
	    .what = "function",
	    .stored = cl_defaults_find(x->acls, &key)};
	struct cl_acl acl;
	struct cl_grant g;

	if (!s.stored.len)
		return s;
	acl = cl_acl_decode(a, s.stored);
	for (uint32_t i = 0; cl_acl_entry(s.stored, i, &g); i++)
		if (is_dropped(c, g.grantee) || is_dropped(c, g.grantor))
			(void)cl_acl_revoke(a, &s.context, &acl, g, true);
	s.stored = cl_acl_encode(a, &acl);
	return s;
}

void
cl_extension_put_acl(struct buf *acls, uint32_t function, struct str acl)
{
	cl_defaults_append(
	    acls, &(struct cl_default_acl){0, function, CL_ACL_FUNCTION, acl});
}

uint32_t
cl_extension_next_acl(const struct cl_extension *x, size_t *at)
{
	struct cl_default_acl d;

	return cl_defaults_next(x->acls, at, &d) ? d.schema : 0;
}
