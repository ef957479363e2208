#include "gateway/commands/access/large_object.h"

#include "cluster/object_ids.h"
#include "expr/scalar/reg.h"
#include "gateway/commands/define/define.h"
#include "gateway/schema/role_users.h"
#include "sql/ast/ast_grant.h"

#define BATCH 1000u /* objects that DROP OWNED lists at a time */

static struct err *
lock_named(
    struct gw_lo *x, const struct sql_name *name, struct gw_large_object *out)
{
	struct val oid;

	TRY(ex_in(x->arena, &gw_nested_portal(x->session)->ex, EX_OID, -1,
	    str_c(name->name), &oid));
	return gw_lo_lock(x, (uint32_t)oid.u.i, out);
}

static struct err *
use_role(struct gw_lo *x, uint32_t role)
{
	return gw_role_use(gw_session_stmt(x->session), x->arena, role);
}

static struct err *
give(struct gw_lo *x, struct gw_large_object *o, uint32_t role)
{
	TRY(use_role(x, role));
	cl_acl_replace_role(x->arena, &o->acl, o->owner, role);
	o->owner = role;
	return gw_lo_save(x, o);
}

static struct err *
alter(struct gw_lo *x, void *portal)
{
	struct gw_portal *p = portal;
	const struct sql_define *d = p->st->stmt->u.define;
	struct gw_large_object o;
	uint32_t role;

	TRY(lock_named(x, &d->objects->name, &o));
	if (d->action == SQL_DEFINE_OWNER || !gw_lo_unprotected(x))
		TRY(gw_lo_require_owner(x, &o));
	if (d->action == SQL_DEFINE_COMMENT)
		return gw_lo_set_comment(x, &o, str_c(d->text));
	TRY(gw_new_owner(p, d->text, d->special, &role));
	return give(x, &o, role);
}

struct err *
gw_lo_alter(struct gw_portal *p)
{
	return gw_lo_run(p->session, p->arena, alter, p);
}

/* ---- GRANT and REVOKE ---- */

struct granting {
	struct gw_portal *p;
	struct gw_grant grant;
	const struct sql_name *name;
};

/* Uses the roles that the object's ACL has gained since `before`. */
static struct err *
use_new_roles(
    struct gw_lo *x, const struct gw_large_object *o, struct str before)
{
	for (const struct cl_grant *g = o->acl.items;
	     g < o->acl.items + o->acl.n; g++) {
		if (g->grantee != CL_PUBLIC &&
		    !cl_acl_names(before, g->grantee))
			TRY(use_role(x, g->grantee));
		if (g->grantor != o->owner && !cl_acl_names(before, g->grantor))
			TRY(use_role(x, g->grantor));
	}
	return NULL;
}

static struct err *
grant(struct gw_lo *x, void *arg)
{
	const struct granting *g = arg;
	/* As for a column, no predefined role adds to the ACL. */
	struct cl_securable s = {.kind = CL_ACL_COLUMN, .what = "large object"};
	struct gw_large_object o;
	struct str before;

	TRY(lock_named(x, g->name, &o));
	before = cl_acl_encode(x->arena, &o.acl);
	s.context = gw_lo_acl_context(x, &o);
	s.name = str_c(arena_printf(x->arena, "large object %u", o.oid));
	TRY(gw_grant_in_list(&g->p->stmt, x->arena, &g->grant, &s, &o.acl));
	TRY(use_new_roles(x, &o, before));
	o.has_acl = true;
	return gw_lo_save(x, &o);
}

struct err *
gw_lo_grant(struct gw_portal *p, const struct gw_grant *g)
{
	const struct sql_names *names = &p->st->stmt->u.grant->names;
	struct granting each = {p, *g, names->items};

	if (g->all)
		each.grant.privileges = GW_LO_PRIVILEGES;
	for (; each.name < names->items + names->n; each.name++)
		TRY(gw_lo_run(p->session, p->arena, grant, &each));
	return NULL;
}

/* ---- DROP OWNED and REASSIGN OWNED ---- */

struct batch {
	uint32_t role, heir;
	uint32_t last; /* the highest OID so far */
	uint32_t oids[BATCH], n;
};

static struct err *
take_oid(void *arg, struct arena *a, const struct val *row)
{
	struct batch *b = arg;

	(void)a;
	ASSERT(b->n < BATCH);
	b->oids[b->n++] = b->last = (uint32_t)row[0].u.i;
	return NULL;
}

static struct err *
disown(struct gw_lo *x, const struct batch *b, uint32_t oid)
{
	struct gw_large_object o;
	struct err *e = gw_lo_lock(x, oid, &o);
	struct cl_acl_context context;
	struct cl_acl old;

	/* Another transaction may have removed it since the scan. */
	if (e)
		return err_is(e, ERRCODE_UNDEFINED_OBJECT) ? NULL : e;
	if (o.owner == b->role)
		return b->heir ? give(x, &o, b->heir) : gw_lo_remove(x, &o);
	if (b->heir)
		return NULL;
	context = gw_lo_acl_context(x, &o);
	old = cl_acl_copy(x->arena, o.acl.items, o.acl.n);
	for (const struct cl_grant *g = old.items; old.n; old.n--, g++)
		if (g->grantee == b->role || g->grantor == b->role)
			TRY(cl_acl_revoke(
			    x->arena, &context, &o.acl, *g, true));
	return gw_lo_save(x, &o);
}

static struct err *
disown_batch(struct gw_lo *x, void *arg)
{
	struct batch *b = arg;

	b->n = 0;
	TRY(gw_lo_execute(x,
	    "SELECT loid FROM objects WHERE loid > $1 "
	    "AND (owner = $2 OR $3 AND roles @> ARRAY[$2]) "
	    "ORDER BY loid LIMIT $4",
	    GW_LO_PARAMS(val_int(EX_OID, b->last), val_int(EX_REGROLE, b->role),
		val_bool(!b->heir), val_int(EX_INT8, BATCH)),
	    take_oid, b));
	for (uint32_t i = 0; i < b->n; i++)
		TRY(disown(x, b, b->oids[i]));
	return NULL;
}

struct err *
gw_lo_disown(struct gw_portal *p, struct gw_lo_owned *what)
{
	for (uint32_t i = 0; i < what->n; i++) {
		struct batch b = {.role = what->roles[i], .heir = what->heir};

		do
			TRY(gw_lo_run(p->session, p->arena, disown_batch, &b));
		while (b.n == BATCH);
	}
	return NULL;
}

/* ---- DROP ROLE ---- */

static struct err *
count_dependent(void *arg, struct arena *a, const struct val *row)
{
	struct gw_lo_dependents *d = arg;
	const struct gw_large_object o = gw_lo_decode(a, row);

	if (o.owner != d->role &&
	    !cl_acl_names(cl_acl_encode(a, &o.acl), d->role))
		return NULL;
	if (d->n < GW_LO_LISTED_MAX) {
		d->first[d->n].oid = o.oid;
		d->first[d->n].owned = o.owner == d->role;
	}
	d->n++;
	return NULL;
}

static struct err *
scan_committed(struct gw_portal *p, const struct cl_catalog *c,
    const struct cl_object *table, gw_lo_visit *visit, void *arg)
{
	const struct cl_catalog *planned = p->stmt.catalog;
	struct err *e;

	p->stmt.catalog = c;
	p->stmt.consistency = CL_QUORUM;
	e = gw_lo_scan(gw_txn_source(p->session, p, false), p->arena, table, 0,
	    visit, arg);
	p->stmt.catalog = planned;
	return e;
}

struct err *
gw_lo_find_dependents(struct gw_portal *p, const struct cl_catalog *c,
    const struct cl_object *table, struct gw_lo_dependents *out)
{
	return scan_committed(p, c, table, count_dependent, out);
}

/* ---- the ids of new roles ---- */

struct stale_roles {
	const struct cl_catalog *catalog;
	struct map *ids;
};

static void
note_if_stale(struct stale_roles *s, uint32_t role)
{
	if (!cl_find(s->catalog, CL_ROLE, role))
		map_put(s->ids, MAP_KEY(&role), s->ids);
}

static struct err *
note_stale_roles(void *arg, struct arena *a, const struct val *row)
{
	const struct gw_large_object o = gw_lo_decode(a, row);

	note_if_stale(arg, o.owner);
	for (uint32_t i = 0; i < o.acl.n; i++) {
		note_if_stale(arg, o.acl.items[i].grantee);
		note_if_stale(arg, o.acl.items[i].grantor);
	}
	return NULL;
}

struct err *
gw_lo_find_stale_roles(
    struct gw_portal *p, struct cl_catalog *c, struct map **stale)
{
	struct stale_roles s = {.catalog = c};
	const struct cl_object *o;

	if (*stale || !cl_ids_cleared_lap(c))
		return NULL;
	s.ids = map_new(p->arena);
	/* The scans yield. */
	cl_catalog_keep(cl_catalog_ref(c), p->arena);
	for (size_t at = 0; (o = cl_each(c, CL_DATABASE, &at));)
		if ((o = sql_lo_relation(c, o->id, "objects")))
			TRY(scan_committed(p, c, o, note_stale_roles, &s));
	*stale = s.ids;
	return NULL;
}

uint32_t
gw_lo_take_role_id(struct cl_ddl *d, const struct map *stale)
{
	uint32_t id;

	do
		id = cl_ddl_ids(d, 1);
	while (stale && map_get(stale, MAP_KEY(&id)));
	return id;
}
