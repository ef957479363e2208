/* REASSIGN OWNED and DROP OWNED. Both work on the objects of the current
 * database, and on the databases themselves. */
#include "cluster/catalog_link.h"
#include "cluster/privilege.h"
#include "cluster/publication.h"
#include "gateway/commands/access/large_object.h"
#include "gateway/commands/access/policy.h"
#include "gateway/commands/access/role_change.h"
#include "gateway/commands/table/alter.h"
#include "gateway/schema/ddl_object.h"
#include "gateway/schema/depend_drop.h"
#include "gateway/schema/stale_index.h"
#include "gateway/session/txn/txn_deferred.h"

uint32_t
gw_roles_owner_of(const struct cl_catalog *c, const struct cl_object *o)
{
	if (o->kind != CL_SCHEMA || o->u.schema.owner)
		return cl_object_stored_owner(o);
	return cl_id_is_temp(o->id) || str_eq(o->u.schema.name, STR("public"))
		   ? 0
		   : cl_object_owner(c, o);
}

struct owners {
	struct gw_roles *x;
	uint32_t *ids;
	uint32_t n;
};

static struct err *
find_owners(struct gw_roles *x, struct owners *out)
{
	const struct sql_owned *q = x->stmt->u.owned;

	*out = (struct owners){x, NEW_N(x->ch->own, uint32_t, q->roles.n), 0};
	for (uint32_t i = 0; i < q->roles.n; i++) {
		const struct cl_object *o;

		TRY(gw_roles_find(x, &q->roles.items[i], &o));
		if (!cl_role_has_privileges_of(x->ch->catalog, x->actor, o->id))
			return gw_roles_denied(
			    x, q->reassign
				   ? "permission denied to reassign objects"
				   : "permission denied to drop objects");
		if (o->id < CL_ID_FIRST)
			return ERR(x->arena,
			    ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
			    "cannot %s objects owned by role %.*s because they "
			    "are required by the database system",
			    q->reassign ? "reassign ownership of" : "drop",
			    STR_FMT(o->u.role.name));
		out->ids[out->n++] = o->id;
	}
	return NULL;
}

static const struct cl_object *
next_of(const struct owners *w, enum cl_kind kind, size_t *at)
{
	const struct cl_object *o;

	do
		o = cl_each_of_roles(w->x->ch->catalog, w->ids, w->n, at);
	while (o && o->kind != kind);
	return o;
}

static bool
is_in_reach(const struct gw_roles *x, const struct cl_object *o)
{
	uint32_t database = cl_object_database(x->ch->catalog, o);

	return !database || database == x->p->env.database;
}

/* A sequence that belongs to a column goes with its table. */
static bool
is_owned(const struct owners *w, const struct cl_object *o)
{
	uint32_t owner = gw_roles_owner_of(w->x->ch->catalog, o);

	if (o->kind == CL_SEQUENCE && o->u.sequence.table)
		return false;
	if (cl_ids_have(w->ids, w->n, owner))
		return is_in_reach(w->x, o);
	return false;
}

/* ---- REASSIGN OWNED ---- */

/* The conditions of OWNER TO, beyond those that the statement has checked. */
static struct err *
may_give(struct gw_roles *x, const struct cl_object *o)
{
	const struct cl_catalog *c = x->ch->catalog;
	const struct cl_role *actor = cl_catalog_role(c, x->actor);

	if (x->superuser)
		return NULL;
	if (o->kind == CL_SCHEMA)
		return cl_require(x->arena, c, x->actor, CL_DATABASE,
		    o->u.schema.database, CL_CREATE);
	if (o->kind == CL_DATABASE && !(actor && actor->createdb))
		return gw_roles_denied(
		    x, "permission denied to change owner of database");
	return NULL;
}

/* Databases come last: schemas can have their database's owner. */
static struct err *
reassign(struct gw_roles *x, const struct owners *w)
{
	struct gw_change *ch = x->ch;
	const struct cl_object *to, *o;

	TRY(gw_roles_find(x, &x->stmt->u.owned->to, &to));
	if (!cl_role_has_privileges_of(ch->catalog, x->actor, to->id))
		return gw_roles_denied(
		    x, "permission denied to reassign objects");
	((struct gw_lo_owned *)x->arg)->heir = to->id;
	for (enum cl_kind kind = CL_KIND_MAX; kind; kind--) {
		if (!cl_kinds[kind].owner_at)
			continue;
		for (size_t at = 0; (o = next_of(w, kind, &at));) {
			if (!is_owned(w, o) ||
			    gw_roles_owner_of(ch->catalog, o) == to->id)
				continue;
			TRY(may_give(x, o));
			TRY(gw_change_owner(ch, o, to->id));
		}
		gw_change_see(ch);
	}
	return NULL;
}

/* ---- DROP OWNED ---- */

/* What has to follow the catalog change. */
struct disowning {
	struct gw_lo_owned large;
	struct gw_stale stale;
};

/* Subscriptions stay, because only DROP SUBSCRIPTION removes the slot that each
 * has on its publisher. */
static struct err *
drop_objects(struct gw_roles *x, const struct owners *w)
{
	struct gw_change *ch = x->ch;
	struct err *cascaded = NULL;
	struct gw_drop how = {.kind = CL_TABLE,
	    .env = &x->p->env,
	    .cascade = x->stmt->u.owned->cascade,
	    .notice = &cascaded,
	    .stale = &((struct disowning *)x->arg)->stale};
	const struct cl_object **owned = NULL, *o;
	uint32_t cap = 0;

	CL_EACH_KIND (kind)
		for (size_t at = 0; (o = next_of(w, kind, &at));) {
			if (kind == CL_DATABASE || kind == CL_SUBSCRIPTION ||
			    !is_owned(w, o))
				continue;
			if (kind == CL_TABLE)
				TRY(gw_deferred_allow_drop(x->p, &o->u.table));
			owned = arena_more(ch->own, owned, how.n, &cap,
			    sizeof(struct cl_object *));
			owned[how.n++] = o;
		}
	if (!how.n)
		return NULL;
	TRY(gw_drop_listed(ch, &how, owned));
	gw_change_see(ch);
	ch->nothing = false;
	if (cascaded)
		gw_roles_notice(x, ERR_NOTICE, cascaded);
	return NULL;
}

static void
revoke_all(struct gw_roles *x, const struct owners *w)
{
	struct gw_change *ch = x->ch;
	const struct cl_object *old;

	for (size_t at = 0;
	     (old = cl_each_of_roles(ch->catalog, w->ids, w->n, &at));) {
		struct cl_object o = *old;
		bool changed = false;

		for (uint32_t i = 0; i < w->n && is_in_reach(x, old); i++)
			changed |= cl_object_acls_forget(ch->own, ch->catalog,
			    &o, w->ids[i], x->p->env.database);
		if (changed)
			cl_ddl_replace(ch->ddl, &o);
		ch->nothing &= !changed;
	}
}

static struct err *
decide_owned(struct gw_roles *x)
{
	struct gw_lo_owned *large = &((struct disowning *)x->arg)->large;
	struct owners w;

	TRY(find_owners(x, &w));
	large->roles = arena_dup(x->arena, w.ids, w.n * sizeof *w.ids);
	large->n = w.n;
	if (x->stmt->u.owned->reassign)
		return reassign(x, &w);
	TRY(drop_objects(x, &w));
	gw_policies_forget(x->ch, x->p->env.database, w.ids, w.n);
	revoke_all(x, &w);
	gw_change_see(x->ch);
	for (uint32_t i = 0; i < w.n; i++)
		TRY(gw_roles_revoke_granted(x, w.ids[i]));
	return NULL;
}

struct err *
gw_util_owned(struct gw_session *s, struct gw_portal *p)
{
	struct disowning rest = {.stale.arena = p->arena};
	bool any;

	/* The catalog and the large objects change in one transaction. */
	TRY(gw_lo_has_table(s, p->arena, "objects", &any));
	if (any)
		TRY(gw_nested_enter(s, p->arena));
	TRY(gw_roles_run(p, decide_owned, &rest));
	TRY(gw_stale_rebuild(p, &rest.stale));
	return any ? gw_lo_disown(p, &rest.large) : NULL;
}
