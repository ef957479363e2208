/* Role membership: GRANT role TO role, and REVOKE role FROM role.
 *
 * By the rules of PostgreSQL 15 a member has one grant of a role. By those of
 * 17 it has one for each grantor, and the grantor must hold ADMIN OPTION. */
#include <stdlib.h>

#include "base/map.h"
#include "cluster/acl.h"
#include "gateway/commands/access/role_change.h"

/* The grants of one role to one member, with room for one more. */
struct grants {
	const struct cl_object *member;
	uint32_t role;
	struct cl_membership *items;
	uint32_t n;
};

static struct cl_membership *
granted_by(const struct grants *g, uint32_t grantor)
{
	for (uint32_t i = 0; i < g->n; i++)
		if (g->items[i].grantor == grantor)
			return &g->items[i];
	return NULL;
}

/* Under the rules of 17, grants get the grantors that pg_auth_members shows. */
static struct grants
grants_of(struct gw_roles *x, const struct cl_object *member, uint32_t role)
{
	const struct cl_role *r = &member->u.role;
	struct grants g = {member, role,
	    NEW_N(x->ch->own, struct cl_membership, r->n_member_of + 1), 0};

	for (uint32_t i = 0; i < r->n_member_of; i++) {
		struct cl_membership m = r->member_of[i], *same;

		if (m.role != role)
			continue;
		if (x->rules_17)
			m.grantor =
			    cl_membership_grantor(x->ch->catalog, r, &m);
		same = granted_by(&g, m.grantor);
		if (!same) {
			g.items[g.n++] = m;
			continue;
		}
		same->admin |= m.admin;
		same->no_set &= m.no_set;
		if (cl_membership_inherits(r, &m))
			same->inherit = m.inherit;
	}
	return g;
}

static int
by_role_and_grantor(const void *left, const void *right)
{
	const struct cl_membership *x = left, *y = right;

	if (x->role != y->role)
		return x->role < y->role ? -1 : 1;
	return (x->grantor > y->grantor) - (x->grantor < y->grantor);
}

static void
store(struct gw_roles *x, const struct grants *g)
{
	const struct cl_role *old = &g->member->u.role;
	struct cl_membership *list = NEW_N(
	    x->ch->own, struct cl_membership, old->n_member_of + g->n + 1);
	struct cl_object o = *g->member;
	uint32_t n = 0;

	for (; n < g->n; n++)
		list[n] = g->items[n];
	for (uint32_t i = 0; i < old->n_member_of; i++)
		if (old->member_of[i].role != g->role)
			list[n++] = old->member_of[i];
	qsort(list, n, sizeof *list, by_role_and_grantor);
	o.u.role.member_of = list;
	o.u.role.n_member_of = n;
	gw_roles_put(x, &o);
}

/* Returns whether the options change the grant. */
static bool
apply(const struct cl_role *member, const struct gw_role_grant *how,
    struct cl_membership *m)
{
	const struct cl_membership was = *m;

	if (how->admin)
		m->admin = how->admin == GW_SET;
	if (how->set)
		m->no_set = how->set == GW_CLEAR;
	if (how->inherit)
		cl_membership_set_inherit(member, m, how->inherit == GW_SET);
	return m->admin != was.admin || m->no_set != was.no_set ||
	       cl_membership_inherits(member, m) !=
		   cl_membership_inherits(member, &was);
}

static struct str
name_of(const struct gw_roles *x, uint32_t role)
{
	return cl_catalog_role(x->ch->catalog, role)->name;
}

/* ---- who may grant ---- */

static struct err *
may_administer_15(struct gw_roles *x, const struct cl_role *role, uint32_t as)
{
	if (role->superuser && !x->superuser)
		return gw_roles_denied(
		    x, "must be superuser to alter superusers");
	if (x->createrole || cl_role_is_admin(x->ch->catalog, as, role->id))
		return NULL;
	return ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must have admin option on role \"%.*s\"", STR_FMT(role->name));
}

/* The nearest role with ADMIN OPTION whose privileges the actor has, or 0. */
static uint32_t
nearest_admin(struct gw_roles *x, uint32_t role)
{
	const struct cl_catalog *c = x->ch->catalog;
	uint32_t n;
	const uint32_t *all =
	    cl_role_closure(x->ch->own, c, x->actor, CL_INHERITED_ROLES, &n);

	for (uint32_t i = 0; i < n; i++)
		if (cl_role_holds_admin(cl_catalog_role(c, all[i]), role))
			return all[i];
	return 0;
}

/* *grantor comes in as that of GRANTED BY, or 0. A superuser grants in the name
 * of the bootstrap superuser. */
static struct err *
choose_grantor_17(struct gw_roles *x, const struct cl_role *role,
    const char *verb, uint32_t *grantor)
{
	const struct cl_catalog *c = x->ch->catalog;
	uint32_t own =
	    x->superuser ? CL_ROLE_POSTGRES : nearest_admin(x, role->id);
	const struct cl_role *named = cl_catalog_role(c, *grantor);
	struct err *e = ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied to %s role \"%.*s\"", verb, STR_FMT(role->name));

	if (role->superuser && !x->superuser)
		return err_detail(e,
		    "Only roles with the SUPERUSER attribute may %s roles with "
		    "the SUPERUSER attribute.",
		    verb);
	if (!own)
		return err_detail(e,
		    "Only roles with the ADMIN option on role \"%.*s\" may %s "
		    "this role.",
		    STR_FMT(role->name), verb);
	if (!named) {
		*grantor = own;
		return NULL;
	}
	e = ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied to %s privileges %s role \"%.*s\"", verb,
	    *verb == 'g' ? "as" : "granted by", STR_FMT(named->name));
	if (!cl_role_has_privileges_of(c, x->actor, named->id))
		return err_detail(e,
		    "Only roles with privileges of role \"%.*s\" may %s.",
		    STR_FMT(named->name),
		    *verb == 'g' ? "grant privileges as this role"
				 : "revoke privileges granted by this role");
	if (cl_role_holds_admin(named, role->id))
		return NULL;
	if (named->superuser)
		*grantor = CL_ROLE_POSTGRES;
	return named->superuser || *verb != 'g'
		   ? NULL
		   : err_detail(e,
			 "The grantor must have the ADMIN option on role "
			 "\"%.*s\".",
			 STR_FMT(role->name));
}

/* Whether the grantor has ADMIN OPTION by a chain of grants that starts at the
 * bootstrap superuser and does not pass through `member`. */
static bool
is_admin_without(
    struct gw_roles *x, uint32_t role, uint32_t grantor, uint32_t member)
{
	struct arena *a = x->ch->own;
	struct map *seen = map_new(a);
	uint32_t n = 0, cap = 0,
		 *open = arena_more(a, NULL, 0, &cap, sizeof *open);

	map_put(seen, MAP_KEY(&member), seen);
	for (open[n++] = grantor; n;) {
		uint32_t id = open[--n];
		struct grants g;

		if (id == CL_ROLE_POSTGRES)
			return true;
		if (map_get(seen, MAP_KEY(&id)))
			continue;
		map_put(seen, MAP_KEY(&id), seen);
		g = grants_of(x, cl_find(x->ch->catalog, CL_ROLE, id), role);
		for (uint32_t i = 0; i < g.n; i++) {
			open = arena_more(a, open, n, &cap, sizeof *open);
			open[n] = g.items[i].grantor;
			n += g.items[i].admin;
		}
	}
	return false;
}

/* ---- GRANT ---- */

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
	    cl_role_closure(ch->own, ch->catalog, role, CL_ALL_ROLES, &n);

	for (uint32_t i = 0; i < n; i++)
		if (!cl_predefined_role(all[i]))
			cl_ddl_replace(
			    ch->ddl, cl_find(ch->catalog, CL_ROLE, all[i]));
}

static struct err *
check_member(struct gw_roles *x, const struct cl_role *role,
    const struct cl_role *m, const struct gw_role_grant *how)
{
	if (m->id == CL_ROLE_DATABASE_OWNER)
		return ERR(x->arena, ERRCODE_INTERNAL_ERROR,
		    "role \"%.*s\" cannot be a member of any role",
		    STR_FMT(m->name));
	if (cl_role_reaches(x->ch->catalog, role->id, m->id))
		return ERR(x->arena, ERRCODE_INVALID_GRANT_OPERATION,
		    "role \"%.*s\" is a member of role \"%.*s\"",
		    STR_FMT(role->name), STR_FMT(m->name));
	if (x->rules_17 && how->admin == GW_SET &&
	    !is_admin_without(x, role->id, how->grantor, m->id))
		return ERR(x->arena, ERRCODE_INVALID_GRANT_OPERATION,
		    "ADMIN option cannot be granted back to your own grantor");
	return NULL;
}

static void
note_repeated(struct gw_roles *x, const struct grants *g, uint32_t grantor)
{
	struct str member = g->member->u.role.name, role = name_of(x, g->role);

	gw_roles_notice(x, ERR_NOTICE,
	    x->rules_17
		? ERR(x->arena, ERRCODE_SUCCESSFUL_COMPLETION,
		      "role \"%.*s\" has already been granted membership in "
		      "role \"%.*s\" by role \"%.*s\"",
		      STR_FMT(member), STR_FMT(role),
		      STR_FMT(name_of(x, grantor)))
		: ERR(x->arena, ERRCODE_SUCCESSFUL_COMPLETION,
		      "role \"%.*s\" is already a member of role \"%.*s\"",
		      STR_FMT(member), STR_FMT(role)));
}

struct err *
gw_roles_add_member(struct gw_roles *x, uint32_t role,
    const struct cl_object *member, const struct gw_role_grant *how)
{
	const struct cl_role *m = &member->u.role;
	struct grants g = grants_of(x, member, role);
	struct cl_membership *entry = granted_by(&g, how->grantor);

	TRY(check_member(x, cl_catalog_role(x->ch->catalog, role), m, how));
	/* A creator's grant from the rules of 17 is no membership by those
	 * of 15.
	 */
	for (uint32_t i = 0; !x->rules_17 && !entry && i < g.n; i++)
		if (!g.items[i].no_set || how->set)
			entry = &g.items[i];
	if (entry && !apply(m, how, entry)) {
		note_repeated(x, &g, how->grantor);
		return NULL;
	}
	if (!entry && m->n_member_of >= cl_memberships_max(x->ch->catalog))
		return ERR(x->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a role can be a direct member of at most %u roles",
		    cl_memberships_max(x->ch->catalog));
	if (!entry) {
		entry = &g.items[g.n++];
		*entry = (struct cl_membership){.role = role};
		apply(m, how, entry);
	}
	entry->grantor = how->grantor;
	hold_ancestors(x, role);
	store(x, &g);
	return NULL;
}

struct err *
gw_roles_add_members(struct gw_roles *x, uint32_t id,
    const struct sql_grantees *members, struct gw_role_grant how)
{
	const struct cl_role *role = cl_catalog_role(x->ch->catalog, id);

	if (!members->n)
		return NULL;
	if (!x->rules_17 && !how.grantor)
		how.grantor = x->actor;
	TRY(x->rules_17 ? choose_grantor_17(x, role, "grant", &how.grantor)
			: may_administer_15(x, role, how.grantor));
	if (id == CL_ROLE_DATABASE_OWNER)
		return ERR(x->arena, ERRCODE_INTERNAL_ERROR,
		    "role \"%.*s\" cannot have explicit members",
		    STR_FMT(role->name));
	if (cl_is_role_of_17(id))
		TRY(gw_need(x->p->stmt.worker, x->arena, GW_NEED_ROLE_OF_17));
	if (!x->rules_17 && how.grantor != x->actor && !x->superuser)
		return gw_roles_denied(x, "must be superuser to set grantor");
	for (uint32_t i = 0; i < members->n; i++) {
		const struct cl_object *member;

		TRY(gw_roles_find(x, &members->items[i], &member));
		TRY(gw_roles_add_member(x, id, member, &how));
	}
	return NULL;
}

/* ---- REVOKE ---- */

/* Revokes the grants of `role` that `first` has made, now that it has lost
 * ADMIN OPTION, and those that rest on them. */
static struct err *
revoke_dependents(
    struct gw_roles *x, uint32_t role, uint32_t first, bool cascade)
{
	struct arena *a = x->ch->own;
	uint32_t n = 0, cap = 0,
		 *lost = arena_more(a, NULL, 0, &cap, sizeof *lost);

	for (lost[n++] = first; n;) {
		const struct cl_catalog *c = x->ch->catalog;
		uint32_t grantor = lost[--n];
		const struct cl_object *o;

		for (size_t at = 0; (o = cl_each(c, CL_ROLE, &at));) {
			const struct cl_role *r = &o->u.role;
			struct grants g = {o, role, NULL, 0};
			bool found = false;

			if (!cl_role_membership(r, role))
				continue;
			g.items =
			    NEW_N(a, struct cl_membership, r->n_member_of);
			for (uint32_t i = 0; i < r->n_member_of; i++)
				if (r->member_of[i].role == role &&
				    r->member_of[i].grantor == grantor)
					found = true;
				else if (r->member_of[i].role == role)
					g.items[g.n++] = r->member_of[i];
			if (!found)
				continue;
			if (!cascade)
				return err_hint(
				    ERR(x->arena,
					ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
					"dependent privileges exist"),
				    "Use CASCADE to revoke them too.");
			store(x, &g);
			lost = arena_more(a, lost, n, &cap, sizeof *lost);
			lost[n] = o->id;
			n += cl_role_holds_admin(r, role) &&
			     !cl_role_holds_admin(
				 cl_catalog_role(x->ch->catalog, o->id), role);
		}
	}
	return NULL;
}

static void
warn_absent(struct gw_roles *x, const struct grants *g, uint32_t grantor)
{
	struct str member = g->member->u.role.name, role = name_of(x, g->role);

	gw_roles_notice(x, ERR_WARNING,
	    x->rules_17
		? ERR(x->arena, ERRCODE_WARNING,
		      "role \"%.*s\" has not been granted membership in role "
		      "\"%.*s\" by role \"%.*s\"",
		      STR_FMT(member), STR_FMT(role),
		      STR_FMT(name_of(x, grantor)))
		: ERR(x->arena, ERRCODE_WARNING,
		      "role \"%.*s\" is not a member of role \"%.*s\"",
		      STR_FMT(member), STR_FMT(role)));
}

static struct err *
remove_member(struct gw_roles *x, uint32_t role, const struct cl_object *member,
    const struct gw_role_grant *how)
{
	bool was_admin = cl_role_holds_admin(&member->u.role, role);
	struct grants g = grants_of(x, member, role);
	uint32_t id = member->id, n = 0;
	bool found = false;

	for (uint32_t i = 0; i < g.n; i++) {
		bool meant = !x->rules_17 || g.items[i].grantor == how->grantor;

		found |= meant;
		if (meant)
			apply(&member->u.role, how, &g.items[i]);
		if (!meant || how->admin || how->inherit || how->set)
			g.items[n++] = g.items[i];
	}
	if (!found) {
		warn_absent(x, &g, how->grantor);
		return NULL;
	}
	g.n = n;
	store(x, &g);
	if (!x->rules_17 || !was_admin ||
	    cl_role_holds_admin(cl_catalog_role(x->ch->catalog, id), role))
		return NULL;
	return revoke_dependents(x, role, id, how->cascade);
}

struct err *
gw_roles_remove_members(struct gw_roles *x, uint32_t id,
    const struct sql_grantees *members, struct gw_role_grant how)
{
	const struct cl_role *role = cl_catalog_role(x->ch->catalog, id);

	TRY(x->rules_17 ? choose_grantor_17(x, role, "revoke", &how.grantor)
			: may_administer_15(x, role, x->actor));
	for (uint32_t i = 0; i < members->n; i++) {
		const struct cl_object *member;

		TRY(gw_roles_find(x, &members->items[i], &member));
		TRY(remove_member(x, id, member, &how));
	}
	return NULL;
}

bool
gw_roles_granted(const struct gw_roles *x, uint32_t grantor,
    const struct cl_role *member, const struct cl_membership *m)
{
	return x->rules_17 && grantor != CL_ROLE_POSTGRES &&
	       m->grantor == grantor &&
	       cl_membership_grantor(x->ch->catalog, member, m) == grantor;
}

struct err *
gw_roles_revoke_granted(struct gw_roles *x, uint32_t grantor)
{
	const struct cl_role *r = cl_catalog_role(x->ch->catalog, grantor);

	if (!x->rules_17 || grantor == CL_ROLE_POSTGRES)
		return NULL;
	for (uint32_t i = 0; i < r->n_member_of; i++)
		if (r->member_of[i].admin)
			TRY(revoke_dependents(
			    x, r->member_of[i].role, grantor, true));
	return NULL;
}

void
gw_roles_disband(struct gw_roles *x, uint32_t role)
{
	const struct cl_catalog *c = x->ch->catalog;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_ROLE, &at));)
		if (cl_role_membership(&o->u.role, role))
			store(x, &(struct grants){o, role, NULL, 0});
}

/* ---- the statements ---- */

static struct err *
read_options(
    struct arena *a, const struct sql_options *all, struct gw_role_grant *how)
{
	for (const struct sql_option *o = all->items; o < all->items + all->n;
	     o++) {
		enum gw_flag *flag = strcmp(o->name, "admin") == 0 ? &how->admin
				     : strcmp(o->name, "inherit") == 0
					 ? &how->inherit
				     : strcmp(o->name, "set") == 0 ? &how->set
								   : NULL;

		if (!flag)
			return err_at(
			    ERR(a, ERRCODE_SYNTAX_ERROR,
				"unrecognized role option \"%s\"", o->name),
			    o->position);
		*flag = o->integer ? GW_SET : GW_CLEAR;
	}
	return NULL;
}

static struct err *
decide_grant(struct gw_roles *x)
{
	const struct sql_grant_role *g = x->stmt->u.grant_role;
	struct gw_role_grant how = {.cascade = g->cascade};
	const struct cl_object *o;

	TRY(read_options(x->arena, &g->options, &how));
	if (g->has_grantor && (x->rules_17 || !g->revoke)) {
		TRY(gw_roles_find(x, &g->grantor, &o));
		how.grantor = o->id;
	}
	for (uint32_t i = 0; i < g->members.n; i++)
		TRY(gw_roles_find(x, &g->members.items[i], &o));
	for (uint32_t i = 0; i < g->n_roles; i++) {
		TRY(gw_roles_named(x, g->roles[i], &o));
		TRY((g->revoke
			 ? gw_roles_remove_members
			 : gw_roles_add_members)(x, o->id, &g->members, how));
	}
	return NULL;
}

struct err *
gw_util_grant_role(struct gw_session *s, struct gw_portal *p)
{
	(void)s;
	return gw_roles_run(p, decide_grant, NULL);
}
