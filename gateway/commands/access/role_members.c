/* Role membership: GRANT role TO role, and REVOKE role FROM role. */
#include "cluster/acl.h"
#include "gateway/commands/access/role_change.h"

/* Replaces or adds the member's entry for `role`; NULL removes it. */
static void
set_membership(struct gw_roles *x, const struct cl_object *member,
    uint32_t role, const struct cl_membership *entry)
{
	const struct cl_role *old = &member->u.role;
	struct cl_membership *list =
	    NEW_N(x->ch->own, struct cl_membership, old->n_member_of + 1);
	struct cl_object o = *member;
	uint32_t i = 0, n = 0;

	while (i < old->n_member_of && old->member_of[i].role < role)
		list[n++] = old->member_of[i++];
	if (entry)
		list[n++] = *entry;
	for (; i < old->n_member_of; i++)
		if (old->member_of[i].role != role)
			list[n++] = old->member_of[i];
	o.u.role.member_of = list;
	o.u.role.n_member_of = n;
	gw_roles_put(x, &o);
}

static struct err *
may_administer(struct gw_roles *x, const struct cl_role *role, uint32_t as)
{
	if (role->superuser && !x->superuser)
		return gw_roles_denied(
		    x, "must be superuser to alter superusers");
	if (x->createrole || cl_role_is_admin(x->ch->catalog, as, role->id))
		return NULL;
	return ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must have admin option on role \"%.*s\"", STR_FMT(role->name));
}

/* The check for cycles cannot see uncommitted memberships. So the change also
 * holds the role and every role that it belongs to. A transaction that would
 * close a cycle with this one changes one of them, and therefore has to wait.
 */
static void
hold_ancestors(struct gw_roles *x, uint32_t role)
{
	struct gw_change *ch = x->ch;
	uint32_t n;
	const uint32_t *all =
	    cl_role_closure(ch->own, ch->catalog, role, false, &n);

	for (uint32_t i = 0; i < n; i++)
		if (!cl_predefined_role(all[i]))
			cl_ddl_replace(
			    ch->ddl, cl_find(ch->catalog, CL_ROLE, all[i]));
}

static struct err *
add_member(struct gw_roles *x, const struct cl_role *role,
    const struct cl_object *member, const struct cl_membership *entry)
{
	const struct cl_role *m = &member->u.role;
	const struct cl_membership *had = cl_role_membership(m, role->id);

	if (m->id == CL_ROLE_DATABASE_OWNER)
		return ERR(x->arena, ERRCODE_INTERNAL_ERROR,
		    "role \"%.*s\" cannot be a member of any role",
		    STR_FMT(m->name));
	if (cl_role_reaches(x->ch->catalog, role->id, m->id))
		return ERR(x->arena, ERRCODE_INVALID_GRANT_OPERATION,
		    "role \"%.*s\" is a member of role \"%.*s\"",
		    STR_FMT(role->name), STR_FMT(m->name));
	if (had && (had->admin || !entry->admin)) {
		gw_roles_notice(x, ERR_NOTICE,
		    ERR(x->arena, ERRCODE_SUCCESSFUL_COMPLETION,
			"role \"%.*s\" is already a member of role \"%.*s\"",
			STR_FMT(m->name), STR_FMT(role->name)));
		return NULL;
	}
	if (!had && m->n_member_of == CL_MEMBERSHIPS_MAX)
		return ERR(x->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a role can be a direct member of at most %u roles",
		    CL_MEMBERSHIPS_MAX);
	hold_ancestors(x, role->id);
	set_membership(x, member, role->id, entry);
	return NULL;
}

struct err *
gw_roles_add_members(struct gw_roles *x, uint32_t id,
    const struct sql_grantees *members, uint32_t grantor, bool admin)
{
	const struct cl_role *role = cl_catalog_role(x->ch->catalog, id);
	const struct cl_membership entry = {id, grantor, admin};

	if (!members->n)
		return NULL;
	TRY(may_administer(x, role, grantor));
	if (id == CL_ROLE_DATABASE_OWNER)
		return ERR(x->arena, ERRCODE_INTERNAL_ERROR,
		    "role \"%.*s\" cannot have explicit members",
		    STR_FMT(role->name));
	if (grantor != x->actor && !x->superuser)
		return gw_roles_denied(x, "must be superuser to set grantor");
	for (uint32_t i = 0; i < members->n; i++) {
		const struct cl_object *member;

		TRY(gw_roles_find(x, &members->items[i], &member));
		TRY(add_member(x, role, member, &entry));
	}
	return NULL;
}

struct err *
gw_roles_remove_members(struct gw_roles *x, uint32_t id,
    const struct sql_grantees *members, bool only_admin_option)
{
	const struct cl_role *role = cl_catalog_role(x->ch->catalog, id);

	TRY(may_administer(x, role, x->actor));
	for (uint32_t i = 0; i < members->n; i++) {
		const struct cl_membership *had;
		const struct cl_object *member;
		struct cl_membership plain;

		TRY(gw_roles_find(x, &members->items[i], &member));
		had = cl_role_membership(&member->u.role, id);
		if (!had) {
			gw_roles_notice(x, ERR_WARNING,
			    ERR(x->arena, ERRCODE_WARNING,
				"role \"%.*s\" is not a member of role "
				"\"%.*s\"",
				STR_FMT(member->u.role.name),
				STR_FMT(role->name)));
			continue;
		}
		plain = (struct cl_membership){id, had->grantor, false};
		set_membership(
		    x, member, id, only_admin_option ? &plain : NULL);
	}
	return NULL;
}

void
gw_roles_disband(struct gw_roles *x, uint32_t role)
{
	const struct cl_catalog *c = x->ch->catalog;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_ROLE, &at));)
		if (cl_role_membership(&o->u.role, role))
			set_membership(x, o, role, NULL);
}

static struct err *
decide_grant(struct gw_roles *x)
{
	const struct sql_grant_role *g = x->stmt->u.grant_role;
	const struct cl_object *grantor, *o;

	TRY(gw_roles_find(x, &g->grantor, &grantor));
	for (uint32_t i = 0; i < g->members.n; i++)
		TRY(gw_roles_find(x, &g->members.items[i], &o));
	for (uint32_t i = 0; i < g->n_roles; i++) {
		TRY(gw_roles_named(x, g->roles[i], &o));
		TRY(g->revoke ? gw_roles_remove_members(
				    x, o->id, &g->members, g->admin_option)
			      : gw_roles_add_members(x, o->id, &g->members,
				    grantor->id, g->admin_option));
	}
	return NULL;
}

struct err *
gw_util_grant_role(struct gw_session *s, struct gw_portal *p)
{
	(void)s;
	return gw_roles_run(p, decide_grant, NULL);
}
