/* The owners, privileges and role settings of restored objects.
 *
 * A missing role is created without any attribute. Giving its objects to the
 * restoring superuser would make its views and SECURITY DEFINER functions run
 * with that user's privileges. */
#include "cluster/extension_acl.h"
#include "cluster/extension_member.h"
#include "cluster/options.h"
#include "gateway/commands/access/large_object.h"
#include "gateway/commands/restore/plan.h"

static uint32_t
role_for(struct gw_restore *r, struct gw_change *ch, uint32_t id)
{
	const struct cl_object *old = cl_find(r->source, CL_ROLE, id);
	struct gw_restore_item *item;
	struct cl_object o = {.kind = CL_ROLE};

	if (!old)
		return id;
	item = gw_restore_item(r, old);
	if (item->existing)
		return item->existing->id;
	if (item->copied)
		return item->id;
	item->copied = true;
	item->id = o.id = gw_lo_take_role_id(ch->ddl, r->stale_roles);
	o.u.role = (struct cl_role){.id = o.id, .name = old->u.role.name};
	cl_ddl_create(ch->ddl, &o);
	err_detail(gw_restore_report(r, true,
		       "role \"%.*s\" did not exist, and was created",
		       STR_FMT(o.u.role.name)),
	    "It cannot log in, and has no attributes or memberships.");
	return o.id;
}

/* Leaves out the roles that were dropped while the restore ran. */
static struct str
translate_acl(struct gw_restore *r, struct gw_change *ch, struct str stored)
{
	struct cl_acl acl = {0};
	struct cl_grant g;

	if (cl_acl_is_default(stored))
		return stored;
	for (uint32_t i = 0; cl_acl_entry(stored, i, &g); i++) {
		g.grantor = role_for(r, ch, g.grantor);
		g.grantee = role_for(r, ch, g.grantee);
		if (g.grantee == CL_PUBLIC ||
		    cl_ddl_find(ch->ddl, CL_ROLE, g.grantee))
			cl_acl_add(ch->own, &acl, g);
	}
	return cl_acl_encode(ch->own, &acl);
}

/* A role's setting in a database is named "ROLE_ID:name". */
static struct str
translate_settings(struct gw_restore *r, struct gw_change *ch, struct str list)
{
	struct str name, value;
	struct buf b;

	buf_init(&b, ch->own);
	while (cl_options_next(&list, &name, &value)) {
		const char *colon = memchr(name.p, ':', name.len);
		size_t len = colon ? (size_t)(colon - name.p) : 0;
		uint64_t id;

		if (len && str_u64(str_of(name.p, len), &id)) {
			if (!cl_find(r->source, CL_ROLE, (uint32_t)id))
				continue;
			buf_printf(&b, "%u", role_for(r, ch, (uint32_t)id));
			name = str_skip(name, len);
		}
		buf_printf(&b, "%.*s=%.*s", STR_FMT(name), STR_FMT(value));
		buf_u8(&b, 0);
	}
	return buf_view(&b);
}

/* Translates the default privileges that a role had in the database. Adds them
 * to the cluster's role if `store` is set. */
static void
translate_defaults(struct gw_restore *r, struct gw_change *ch,
    const struct cl_role *old, bool store)
{
	struct cl_default_acl d;

	for (size_t at = 0; cl_defaults_next(old->default_acl, &at, &d);) {
		const struct cl_object *now;
		struct cl_object o;

		if (d.database != r->root->id ||
		    (d.schema && !cl_find(r->source, CL_SCHEMA, d.schema)))
			continue;
		now = cl_ddl_find(ch->ddl, CL_ROLE, role_for(r, ch, old->id));
		d.database = gw_restore_id(r, CL_DATABASE, d.database);
		d.schema = gw_restore_id(r, CL_SCHEMA, d.schema);
		d.acl = translate_acl(r, ch, d.acl);
		if (!store || !now)
			continue;
		o = *now;
		o.u.role.default_acl =
		    cl_defaults_put(ch->own, o.u.role.default_acl, &d);
		cl_ddl_replace(ch->ddl, &o);
		ch->nothing = false;
	}
}

static void
translate_all_defaults(struct gw_restore *r, struct gw_change *ch, bool store)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(r->source, CL_ROLE, &at));)
		translate_defaults(r, ch, &o->u.role, store);
}

static void
translate_extension(
    struct gw_restore *r, struct gw_change *ch, struct cl_extension *x)
{
	struct cl_initial_acl entry;
	struct buf acls;
	uint32_t id;

	buf_init(&acls, ch->own);
	for (size_t at = 0; (id = cl_extension_next_acl(x, &at));) {
		struct cl_securable s =
		    cl_extension_function(ch->own, r->source, x, id);

		cl_extension_put_acl(&acls, id, translate_acl(r, ch, s.stored));
	}
	x->acls = buf_view(&acls);
	buf_init(&acls, ch->own);
	for (size_t at = 0;
	     cl_initial_acl_next(x->initial_acls, &at, &entry);) {
		entry.acl = translate_acl(r, ch, entry.acl);
		cl_initial_acl_append(&acls, &entry);
	}
	x->initial_acls = buf_view(&acls);
}

void
gw_restore_roles(
    struct gw_restore *r, struct gw_change *ch, struct cl_object *o)
{
	const struct cl_column *c;
	const uint32_t *role;
	uint32_t n;

	if (cl_object_stored_owner(o))
		CL_FIELD(uint32_t, o, owner_at) =
		    role_for(r, ch, cl_object_stored_owner(o));
	if (cl_kinds[o->kind].acl_at)
		CL_FIELD(struct str, o, acl_at) =
		    translate_acl(r, ch, cl_object_acl(o));
	for (c = cl_object_columns(o, &n); n; n--, c++)
		GW_MUTABLE(struct cl_column, c)->acl =
		    translate_acl(r, ch, c->acl);
	for (role = cl_object_roles(o, &n); n; n--, role++)
		*GW_MUTABLE(uint32_t, role) = role_for(r, ch, *role);
	if (o->kind == CL_EXTENSION)
		translate_extension(r, ch, &o->u.extension);
	if (o->kind != CL_DATABASE)
		return;
	o->u.database.settings =
	    translate_settings(r, ch, o->u.database.settings);
	translate_all_defaults(r, ch, false); /* creates their roles */
}

/* They are stored in roles. This is the last step, so that ALTER ROLE does not
 * wait for the load. */
struct err *
gw_restore_default_privileges(struct gw_change *ch, void *restore)
{
	ch->nothing = true;
	translate_all_defaults(restore, ch, true);
	return NULL;
}
