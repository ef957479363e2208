/* DROP ROLE, and the list of the objects that prevent it. */
#include <stdlib.h>

#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "cluster/privilege.h"
#include "gateway/commands/access/large_object.h"
#include "gateway/commands/access/role_change.h"
#include "gateway/schema/pending_change.h"
#include "gateway/schema/role_users.h"
#include "gateway/session/identity.h"
#include "sql/print/print_object.h"

/* More dependents than this are counted but not listed. */
#define REPORTED_MAX 100u

/* What outlasts one try of the change; gw_roles.arg. */
struct dropping {
	/* Keeps new large objects from naming the roles; may be NULL. */
	struct gw_gate *gate;
	/* The scans behind that gate that have found nothing. Without them, a
	 * long scan could lose every race for the catalog. */
	struct map *empty_scans;
};

struct dependent {
	uint32_t database; /* 0: the current one, or none */
	uint32_t oid, order;
	const char *text;
	uint32_t count; /* itself, and the unlisted objects that follow it */
};

struct dependents {
	struct gw_roles *x;
	uint32_t role;
	struct dependent *items;
	uint32_t n, cap;
};

static void
add(struct dependents *d, uint32_t database, uint32_t oid, const char *why,
    const char *what)
{
	struct arena *a = d->x->ch->own;

	d->items = arena_more(a, d->items, d->n, &d->cap, sizeof *d->items);
	d->items[d->n] =
	    (struct dependent){database == d->x->p->env.database ? 0 : database,
		oid, d->n, arena_printf(a, "%s %s", why, what), 1};
	d->n++;
}

static bool
applies_to(const struct cl_object *o, uint32_t role)
{
	uint32_t n;
	const uint32_t *roles = cl_object_roles(o, &n);

	while (n && roles[n - 1] != role)
		n--;
	return n > 0;
}

static void
add_object(struct dependents *d, const struct cl_object *o)
{
	const struct cl_catalog *c = d->x->ch->catalog;
	uint32_t database = cl_object_database(c, o), oid = cl_object_oid(o);
	bool owns = gw_roles_owner_of(c, o) == d->role;
	struct cl_securable s;
	const char *what =
	    sql_describe_object(d->x->ch->own, c, &d->x->p->env, o);

	if (applies_to(o, d->role) && cl_object_parent(c, o))
		add(d, database, oid, "target of", what);
	/* PostgreSQL creates the sequence of a column before the table. */
	if (o->kind == CL_SEQUENCE && o->u.sequence.table)
		oid = o->u.sequence.table - 1;
	if (owns) {
		add(d, database, oid, "owner of", what);
		return;
	}
	if (!cl_securable_of(c, o, &s) || !cl_object_acls_name(c, o, d->role))
		return;
	if (cl_acl_names(s.stored, d->role))
		add(d, database, oid, "privileges for", what);
	for (uint32_t i = 0; i < s.n_columns; i++)
		if (cl_acl_names(s.columns[i].acl, d->role))
			add(d, database, oid, "privileges for",
			    arena_printf(d->x->ch->own, "column %.*s of %s",
				STR_FMT(s.columns[i].name), what));
}

static const char *
plural_of(enum cl_acl_kind kind)
{
	switch (kind) {
	case CL_ACL_SEQUENCE:
		return "sequences";
	case CL_ACL_FUNCTION:
		return "functions";
	case CL_ACL_TYPE:
		return "types";
	case CL_ACL_LARGE_OBJECT:
		return "large objects";
	case CL_ACL_SCHEMA:
		return "schemas";
	default:
		return "relations";
	}
}

static void
add_defaults(struct dependents *d, const struct cl_role *holder)
{
	struct gw_change *ch = d->x->ch;
	struct cl_default_acl entry;

	for (size_t at = 0;
	     cl_defaults_next(holder->default_acl, &at, &entry);) {
		const struct cl_object *schema =
		    cl_find(ch->catalog, CL_SCHEMA, entry.schema);

		if (!cl_defaults_live(ch->catalog, &entry) ||
		    (holder->id != d->role &&
			!cl_acl_names(entry.acl, d->role)))
			continue;
		add(d, entry.database, UINT32_MAX,
		    holder->id == d->role ? "owner of" : "privileges for",
		    arena_printf(ch->own,
			"default privileges on new %s belonging to role "
			"%.*s%s%.*s",
			plural_of(entry.kind), STR_FMT(holder->name),
			schema ? " in schema " : "",
			STR_FMT(schema ? schema->u.schema.name : STR(""))));
	}
}

static void
add_memberships(struct dependents *d, const struct cl_role *member)
{
	struct gw_change *ch = d->x->ch;

	for (uint32_t i = 0; i < member->n_member_of; i++) {
		const struct cl_membership *m = &member->member_of[i];
		const struct cl_role *of =
		    cl_catalog_role(ch->catalog, m->role);

		if (member->id != d->role && m->role != d->role &&
		    gw_roles_granted(d->x, d->role, member, m))
			add(d, 0, UINT32_MAX, "privileges for",
			    arena_printf(ch->own,
				"membership of role %.*s in role %.*s",
				STR_FMT(member->name), STR_FMT(of->name)));
	}
}

/* One gate serves all roles of the statement, so that it never waits for users
 * behind a closed gate. */
static struct err *
exclude_users(struct gw_roles *x)
{
	const struct sql_names *names = &x->stmt->u.drop.names;
	struct gw_user_wait w = {.stmt = &x->p->stmt, .arena = x->arena};
	struct dropping *state = x->arg;
	const struct cl_object *o;
	bool reopened;

	for (uint32_t i = 0; i < names->n; i++)
		if (!gw_roles_named(x, names->items[i].name, &o))
			gw_users_add(&w, o->id, GW_RULE_ALTERS, GW_WRITERS);
	TRY(gw_role_exclude_users(&w, &state->gate, &reopened));
	if (reopened)
		state->empty_scans = map_new(x->arena);
	return NULL;
}

static struct err *
add_large_objects(struct dependents *d, const struct cl_object *table)
{
	struct gw_roles *x = d->x;
	const uint64_t key = (uint64_t)table->id << 32 | d->role;
	const struct dropping *state = x->arg;
	struct gw_lo_dependents *found;

	TRY(exclude_users(x));
	found = map_get(state->empty_scans, MAP_KEY(&key));
	if (!found) {
		found = NEW(x->arena, struct gw_lo_dependents);
		found->role = d->role;
		TRY(gw_lo_find_dependents(x->p, x->ch->catalog, table, found));
		if (!found->n)
			map_put(state->empty_scans, MAP_KEY(&key), found);
	}
	for (uint32_t i = 0; i < found->n && i < GW_LO_LISTED_MAX; i++)
		add(d, table->u.table.database, found->first[i].oid,
		    found->first[i].owned ? "owner of" : "privileges for",
		    arena_printf(
			x->ch->own, "large object %u", found->first[i].oid));
	if (found->n > GW_LO_LISTED_MAX)
		d->items[d->n - 1].count += found->n - GW_LO_LISTED_MAX;
	return NULL;
}

static int
dependent_order(const void *left, const void *right)
{
	const struct dependent *x = left, *y = right;

	if (x->database != y->database)
		return x->database < y->database ? -1 : 1;
	if (x->oid != y->oid)
		return x->oid < y->oid ? -1 : 1;
	return x->order < y->order ? -1 : x->order > y->order;
}

/* Names the objects of the current database, and counts those of others. */
static const char *
list(struct dependents *d)
{
	struct gw_change *ch = d->x->ch;
	uint32_t i, n = 0;
	struct buf b;

	qsort(d->items, d->n, sizeof *d->items, dependent_order);
	buf_init(&b, ch->own);
	for (i = 0; i < d->n && !d->items[i].database; n += d->items[i++].count)
		if (i < REPORTED_MAX)
			buf_printf(&b, "\n%s", d->items[i].text);
	if (n > REPORTED_MAX)
		buf_printf(&b, "\nand %u other object%s", n - REPORTED_MAX,
		    n - REPORTED_MAX > 1 ? "s" : "");
	while (i < d->n) {
		uint32_t id = d->items[i].database;
		const struct cl_object *db =
		    cl_find(ch->catalog, CL_DATABASE, id);

		for (n = 0; i < d->n && d->items[i].database == id; i++)
			n += d->items[i].count;
		buf_printf(&b, "\n%u object%s in database %.*s", n,
		    n > 1 ? "s" : "",
		    STR_FMT(db ? db->u.database.name : STR("?")));
	}
	return buf_cstr(&b) + 1;
}

static struct err *
check_dependents(struct gw_roles *x, const struct cl_role *role)
{
	const struct cl_catalog *c = x->ch->catalog;
	struct dependents d = {.x = x, .role = role->id};
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each_of_roles(c, &role->id, 1, &at));)
		if (o->kind == CL_ROLE)
			add_defaults(&d, &o->u.role);
		else
			add_object(&d, o);
	for (size_t at = 0; x->rules_17 && (o = cl_each(c, CL_ROLE, &at));)
		add_memberships(&d, &o->u.role);
	/* The scans yield. */
	cl_catalog_keep(cl_catalog_ref(x->ch->catalog), x->arena);
	for (size_t at = 0; (o = cl_each(c, CL_DATABASE, &at));)
		if ((o = sql_lo_relation(c, o->id, "objects")))
			TRY(add_large_objects(&d, o));
	if (!d.n)
		return NULL;
	return err_detail(ERR(x->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
			      "role \"%.*s\" cannot be dropped because some "
			      "objects depend on it",
			      STR_FMT(role->name)),
	    "%s", list(&d));
}

static struct err *
check_drop(struct gw_roles *x, const struct cl_role *role)
{
	const struct gw_session *s = x->p->session;

	if (role->id == x->actor)
		return ERR(x->arena, ERRCODE_OBJECT_IN_USE,
		    "current user cannot be dropped");
	if (role->id == gw_identity_session_role(s))
		return ERR(x->arena, ERRCODE_OBJECT_IN_USE,
		    "session user cannot be dropped");
	if (x->rules_17)
		TRY(gw_role_may_manage(
		    x->arena, x->ch->catalog, x->actor, role, "drop"));
	if (role->superuser && !x->superuser)
		return gw_roles_denied(
		    x, "must be superuser to drop superusers");
	if (role->id < CL_ID_FIRST)
		return ERR(x->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop role %.*s because it is required by the "
		    "database system",
		    STR_FMT(role->name));
	return check_dependents(x, role);
}

static bool
is_repeated(const struct sql_drop *d, uint32_t i)
{
	for (uint32_t k = 0; k < i; k++)
		if (strcmp(d->names.items[k].name, d->names.items[i].name) == 0)
			return true;
	return false;
}

/* A gate admits the transactions that its owner waits for, so it protects no
 * scan across the wait for another schema change. */
static void
open_gate_if_blocked(struct gw_roles *x)
{
	struct dropping *state = x->arg;
	struct gw_claims claims;

	if (!state->gate)
		return;
	claims = gw_claims_of(x->ch);
	if (gw_claims_blocker(x->ch, &claims).txn)
		gw_gate_open(&state->gate);
}

static struct err *
decide_drop(struct gw_roles *x)
{
	const struct sql_drop *d = &x->stmt->u.drop;

	if (!x->createrole)
		return gw_roles_denied(x, "permission denied to drop role");
	for (uint32_t i = 0; i < d->names.n; i++) {
		const struct cl_object *o;
		struct err *e = gw_roles_named(x, d->names.items[i].name, &o);

		if (e && is_repeated(d, i))
			continue;
		if (e && !d->if_exists)
			return e;
		if (e) {
			gw_roles_notice(x, ERR_NOTICE,
			    ERR(x->arena, ERRCODE_SUCCESSFUL_COMPLETION,
				"%s, skipping", e->message));
			continue;
		}
		TRY(check_drop(x, &o->u.role));
		gw_roles_disband(x, o->id);
		cl_ddl_drop(x->ch->ddl, CL_ROLE, o->id);
		gw_change_see(x->ch);
		x->ch->nothing = false;
	}
	open_gate_if_blocked(x);
	return NULL;
}

struct err *
gw_util_drop_role(struct gw_portal *p)
{
	struct dropping state = {.empty_scans = map_new(p->arena)};
	struct err *e = gw_roles_run(p, decide_drop, &state);

	gw_gate_open(&state.gate);
	return e;
}
