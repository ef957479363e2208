#include "gateway/largeobject/object.h"

#include "base/guard.h"
#include "cluster/privilege.h"
#include "cluster/roles.h"
#include "expr/array/array.h"
#include "expr/scalar/reg.h"
#include "gateway/schema/role_users.h"
#include "gateway/session/descriptors.h"

#define SKIP_MAX 65536u /* OIDs that one allocation skips */

struct cl_acl
gw_lo_decode_acl(struct arena *a, struct val roles, struct val rights)
{
	struct ex_array pairs = ex_array_open(roles),
			bits = ex_array_open(rights);
	struct val grantee, grantor, held;
	struct cl_acl acl = {0};

	while (acl.n < CL_ACL_ENTRIES_MAX && ex_array_next(&pairs, &grantee) &&
	       ex_array_next(&pairs, &grantor) && ex_array_next(&bits, &held)) {
		guard_poll();
		if (!grantee.null && !grantor.null && !held.null)
			cl_acl_add(a, &acl,
			    (struct cl_grant){(uint32_t)grantee.u.i,
				(uint32_t)grantor.u.i,
				(uint32_t)held.u.i & CL_ALL_RIGHTS});
	}
	return acl;
}

struct gw_large_object
gw_lo_decode(struct arena *a, const struct val *row)
{
	struct gw_large_object o = {.oid = (uint32_t)row[GW_LO_OID].u.i,
	    .owner = (uint32_t)row[GW_LO_OWNER].u.i,
	    .size = row[GW_LO_SIZE].u.i,
	    .has_acl = !row[GW_LO_ROLES].null,
	    .commented = row[GW_LO_COMMENTED].u.b};

	if (o.has_acl)
		o.acl =
		    gw_lo_decode_acl(a, row[GW_LO_ROLES], row[GW_LO_RIGHTS]);
	else
		cl_acl_add(a, &o.acl,
		    (struct cl_grant){o.owner, o.owner, GW_LO_PRIVILEGES});
	return o;
}

/* ---- its row ---- */

struct result {
	struct arena *arena;
	struct gw_large_object *object;
};

static struct err *
take_object(void *arg, struct arena *a, const struct val *row)
{
	const struct result *r = arg;

	(void)a;
	*r->object = gw_lo_decode(r->arena, row);
	return NULL;
}

static struct err *
fetch(
    struct gw_lo *x, const char *sql, uint32_t oid, struct gw_large_object *out)
{
	struct result r = {x->arena, out};
	bool any;

	*out = (struct gw_large_object){0};
	TRY(gw_lo_has_table(x->session, x->arena, "objects", &any));
	if (any)
		TRY(gw_lo_execute(x, sql, GW_LO_PARAMS(val_int(EX_OID, oid)),
		    take_object, &r));
	return out->oid ? NULL
			: ERR(x->arena, ERRCODE_UNDEFINED_OBJECT,
			      "large object %u does not exist", oid);
}

struct err *
gw_lo_find(struct gw_lo *x, uint32_t oid, struct gw_large_object *out)
{
	return fetch(x, "SELECT * FROM objects WHERE loid = $1", oid, out);
}

/* Unlike FOR UPDATE, a write also conflicts with older snapshots and in BEGIN
 * ATOMIC, and later calls find the row in the write buffer. */
struct err *
gw_lo_lock(struct gw_lo *x, uint32_t oid, struct gw_large_object *out)
{
	return fetch(x,
	    "UPDATE objects SET size = size WHERE loid = $1 RETURNING *", oid,
	    out);
}

static struct err *
oid_taken(struct arena *a, uint32_t oid)
{
	const char *index = "pg_largeobject_metadata_oid_index";
	struct err *e = ERR(a, ERRCODE_UNIQUE_VIOLATION,
	    "duplicate key value violates unique constraint \"%s\"", index);

	e->schema = "pg_catalog";
	e->table = "pg_largeobject_metadata";
	e->constraint = index;
	return err_detail(e, "Key (oid)=(%u) already exists.", oid);
}

static struct err *
apply_default_privileges(struct gw_lo *x, struct gw_large_object *o)
{
	const struct str stored = cl_acl_initial(x->arena,
	    gw_txn_catalog(x->session), CL_ACL_LARGE_OBJECT, o->owner,
	    gw_session_info(x->session).database, 0);

	if (!stored.len)
		return NULL;
	o->acl = cl_acl_decode(x->arena, stored);
	o->has_acl = true;
	for (uint32_t i = 0; i < o->acl.n; i++)
		if (o->acl.items[i].grantee != CL_PUBLIC)
			TRY(gw_role_use(gw_session_stmt(x->session), x->arena,
			    o->acl.items[i].grantee));
	return gw_lo_save(x, o);
}

/* A restored dump may occupy a long range of OIDs, so the steps grow. */
struct err *
gw_lo_create(struct gw_lo *x, uint32_t oid, struct gw_large_object *out)
{
	const uint32_t owner = gw_session_info(x->session).role;
	struct result r = {x->arena, out};

	*out = (struct gw_large_object){0};
	TRY(gw_lo_need_table(x->session, x->arena, "objects"));
	TRY(gw_role_use(gw_session_stmt(x->session), x->arena, owner));
	for (uint32_t step = 1; !out->oid; step *= step < SKIP_MAX ? 2 : 1) {
		uint32_t next = oid;

		if (!oid)
			TRY(gw_lo_draw_oid(x->session, x->arena, step, &next));
		TRY(gw_lo_execute(x,
		    "INSERT INTO objects VALUES ($1, $2, 0, NULL, NULL, false) "
		    "ON CONFLICT DO NOTHING RETURNING *",
		    GW_LO_PARAMS(
			val_int(EX_OID, next), val_int(EX_REGROLE, owner)),
		    take_object, &r));
		if (oid && !out->oid)
			return oid_taken(x->arena, oid);
	}
	return apply_default_privileges(x, out);
}

struct err *
gw_lo_save(struct gw_lo *x, const struct gw_large_object *o)
{
	const uint32_t n = o->acl.n;
	struct val *roles = NEW_N(x->arena, struct val, 2 * n + 1);
	struct val *rights = NEW_N(x->arena, struct val, n + 1);
	struct val row[GW_LO_COLUMNS] = {val_int(EX_OID, o->oid),
	    val_int(EX_REGROLE, o->owner), val_int(EX_INT8, o->size)};

	for (size_t i = 0; i < n; i++) {
		roles[2 * i] = val_int(EX_REGROLE, o->acl.items[i].grantee);
		roles[2 * i + 1] = val_int(EX_REGROLE, o->acl.items[i].grantor);
		rights[i] = val_int(EX_INT4, o->acl.items[i].rights);
	}
	TRY(ex_array_make(
	    x->arena, EX_REGROLE, roles, 2 * n, &row[GW_LO_ROLES]));
	TRY(ex_array_make(x->arena, EX_INT4, rights, n, &row[GW_LO_RIGHTS]));
	row[GW_LO_ROLES].null = row[GW_LO_RIGHTS].null = !o->has_acl;
	row[GW_LO_COMMENTED] = val_bool(o->commented);
	return gw_lo_execute(x,
	    "UPDATE objects SET owner = $2, size = $3, roles = $4, "
	    "rights = $5, commented = $6 WHERE loid = $1",
	    row, GW_LO_COLUMNS, NULL, NULL);
}

static struct err *
remove_comment(struct gw_lo *x, const struct gw_large_object *o)
{
	if (!o->commented)
		return NULL;
	return gw_lo_execute(x, "DELETE FROM comments WHERE loid = $1",
	    GW_LO_PARAMS(val_int(EX_OID, o->oid)), NULL, NULL);
}

struct err *
gw_lo_remove(struct gw_lo *x, const struct gw_large_object *o)
{
	const struct val oid = val_int(EX_OID, o->oid);

	gw_descriptors_close_object(x->session, o->oid);
	TRY(remove_comment(x, o));
	TRY(gw_lo_execute(
	    x, "DELETE FROM pages WHERE loid = $1", &oid, 1, NULL, NULL));
	return gw_lo_execute(
	    x, "DELETE FROM objects WHERE loid = $1", &oid, 1, NULL, NULL);
}

/* ---- its comment ---- */

struct err *
gw_lo_set_comment(struct gw_lo *x, struct gw_large_object *o, struct str text)
{
	TRY(remove_comment(x, o));
	o->commented = text.len > 0;
	if (o->commented) {
		TRY(gw_lo_need_table(x->session, x->arena, "comments"));
		TRY(gw_lo_execute(x, "INSERT INTO comments VALUES ($1, $2)",
		    GW_LO_PARAMS(
			val_int(EX_OID, o->oid), val_str(EX_TEXT, text)),
		    NULL, NULL));
	}
	return gw_lo_save(x, o);
}

struct comment {
	struct arena *arena;
	struct val oid, *text;
};

static struct err *
take_comment(void *arg, struct arena *a, const struct val *row)
{
	const struct comment *c = arg;

	(void)a;
	*c->text = val_copy(c->arena, row[0]);
	return NULL;
}

static struct err *
read_comment(struct gw_lo *x, void *arg)
{
	struct comment *c = arg;

	x->act.reads_as = x->caller;
	return gw_lo_execute(x,
	    "SELECT description FROM comments WHERE loid = $1", &c->oid, 1,
	    take_comment, c);
}

struct err *
gw_lo_get_comment(
    struct gw_session *s, struct arena *a, uint32_t oid, struct val *out)
{
	if (!sql_lo_relation(
		gw_txn_catalog(s), gw_session_info(s).database, "comments"))
		return NULL;
	return gw_lo_run(s, a, read_comment,
	    &(struct comment){a, val_int(EX_OID, oid), out});
}

/* ---- privileges ---- */

static struct err *
look_up(struct gw_lo *x, void *arg)
{
	const struct result *r = arg;
	struct err *e;

	x->act.reads_as = x->caller;
	e = gw_lo_find(x, r->object->oid, r->object);
	r->object->acl =
	    cl_acl_copy(r->arena, r->object->acl.items, r->object->acl.n);
	return err_is(e, ERRCODE_UNDEFINED_OBJECT) ? NULL : e;
}

struct err *
gw_lo_look_up(struct gw_session *s, struct arena *a, uint32_t oid,
    struct gw_large_object *out)
{
	*out = (struct gw_large_object){.oid = oid};
	return gw_lo_run(s, a, look_up, &(struct result){a, out});
}

struct cl_acl_context
gw_lo_acl_context(const struct gw_lo *x, const struct gw_large_object *o)
{
	return (struct cl_acl_context){gw_txn_catalog(x->session),
	    gw_session_info(x->session).database, o->owner};
}

bool
gw_lo_unprotected(const struct gw_lo *x)
{
	return strcmp(gw_setting_get(gw_session_settings(x->session),
			  "lo_compat_privileges"),
		   "on") == 0;
}

struct err *
gw_lo_require(
    struct gw_lo *x, const struct gw_large_object *o, uint32_t privileges)
{
	const struct gw_session_info user = gw_session_info(x->session);
	const struct cl_acl_context context = gw_lo_acl_context(x, o);

	if (user.superuser ||
	    !(privileges & ~cl_acl_rights(&context, &o->acl, user.role)) ||
	    gw_lo_unprotected(x))
		return NULL;
	return ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied for large object %u", o->oid);
}

struct err *
gw_lo_require_owner(struct gw_lo *x, const struct gw_large_object *o)
{
	const struct gw_session_info user = gw_session_info(x->session);

	if (user.superuser ||
	    cl_role_has_privileges_in(
		gw_txn_catalog(x->session), user.database, user.role, o->owner))
		return NULL;
	return ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must be owner of large object %u", o->oid);
}
