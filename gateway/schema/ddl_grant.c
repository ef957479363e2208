#include "gateway/schema/ddl_grant.h"

#include "base/map.h"
#include "cluster/roles.h"
#include "gateway/schema/ddl_int.h"
#include "sql/access/member.h"
#include "sql/bind/extension.h"
#include "sql/bind/system.h"

struct granting {
	const struct gw_grant *g;
	const struct cl_object *const *objects;
	uint32_t n;
	const struct gw_default_scope *scope;
	/* Of the current try. */
	struct gw_change *ch;
	struct err **warnings;
	uint32_t n_warnings, warnings_cap;
};

/* One ACL to change: that of an object, or of one of its columns. */
struct change {
	const struct cl_securable *object;
	struct cl_acl held; /* the entries that give the role its rights */
	struct str column;  /* empty: the object itself */
	uint32_t privileges;
	bool all;
};

static void
warn(struct granting *x, struct err *e)
{
	e->severity = ERR_WARNING;
	x->warnings = arena_more(x->ch->arena, x->warnings, x->n_warnings,
	    &x->warnings_cap, sizeof(struct err *));
	x->warnings[x->n_warnings++] = e;
}

static struct err *
require_role(struct gw_change *ch, uint32_t role)
{
	if (role == CL_PUBLIC || cl_predefined_role(role))
		return NULL;
	if (!cl_find(ch->catalog, CL_ROLE, role))
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "role %u was concurrently dropped", role);
	cl_ddl_require(ch->ddl, CL_ROLE, role);
	return NULL;
}

static struct err *
begin_try(struct granting *x, struct gw_change *ch)
{
	x->ch = ch;
	x->n_warnings = 0;
	ch->nothing = true;
	for (uint32_t i = 0; i < x->g->n_grantees; i++)
		TRY(require_role(ch, x->g->grantees[i]));
	return NULL;
}

/* What the statement grants or revokes on objects of the kind. */
static uint32_t
privileges_of(const struct gw_grant *g, enum cl_acl_kind kind)
{
	uint32_t known = cl_acl_privileges(kind);

	if (kind == CL_ACL_RELATION && (!g->all || g->maintain || g->revoke))
		known |= CL_MAINTAIN;
	return g->all ? known : g->privileges & known;
}

static void
show_maintain(struct cl_acl *acl, uint32_t owner, bool shown)
{
	for (uint32_t i = 0; i < acl->n; i++)
		if (acl->items[i].grantee == owner)
			cl_grant_show_maintain(&acl->items[i], shown);
}

static bool
owner_lacks_maintain(const struct cl_acl *acl)
{
	for (uint32_t i = 0; i < acl->n; i++)
		if (acl->items[i].rights & CL_LACKS_MAINTAIN)
			return true;
	return false;
}

/* Grants or revokes `by.rights` for every grantee, in the name of by.grantor.
 */
static struct err *
apply(const struct granting *x, const struct cl_acl_context *context,
    struct cl_acl *acl, struct cl_grant by)
{
	const struct gw_grant *g = x->g;
	struct arena *a = x->ch->own;
	/* Under version 15, all other privileges bring MAINTAIN with them. */
	bool shown = g->maintain || owner_lacks_maintain(acl);

	if (shown)
		show_maintain(acl, context->owner, true);
	if (g->grant_option)
		by.rights =
		    CL_GRANT_OPTION(by.rights) | (g->revoke ? 0 : by.rights);
	for (uint32_t i = 0; i < g->n_grantees; i++) {
		struct err *e;

		by.grantee = g->grantees[i];
		if (by.grantee == CL_PUBLIC && g->grant_option && !g->revoke)
			return ERR(x->ch->arena,
			    ERRCODE_INVALID_GRANT_OPERATION,
			    "grant options can only be granted to roles");
		e = g->revoke ? cl_acl_revoke(a, context, acl, by, g->cascade)
			      : cl_acl_grant(a, context, acl, by);
		if (e)
			return err_copy(x->ch->arena, e);
	}
	if (!shown)
		show_maintain(acl, context->owner, true);
	show_maintain(acl, context->owner, false);
	return NULL;
}

/* ---- objects ---- */

static const char *
subject(struct arena *a, const struct change *c)
{
	if (!c->column.len)
		return arena_printf(a, "\"%.*s\"", STR_FMT(c->object->name));
	return arena_printf(a, "column \"%.*s\" of relation \"%.*s\"",
	    STR_FMT(c->column), STR_FMT(c->object->name));
}

/* A role that has no right at all may not even try. */
static struct err *
check_any_right(const struct granting *x, const struct change *c)
{
	const struct cl_securable *s = c->object;
	struct cl_securable shown = *s;
	struct arena *a = x->ch->arena;
	uint32_t all =
	    cl_acl_privileges(c->column.len ? CL_ACL_COLUMN : s->kind);

	if (!c->column.len && s->kind == CL_ACL_RELATION)
		all |= CL_MAINTAIN;
	if ((cl_securable_rights(s, x->g->role) |
		cl_acl_rights(&s->context, &c->held, x->g->role)) &
	    (all | CL_GRANT_OPTION(all)))
		return NULL;
	if (c->column.len)
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied for %s", subject(a, c));
	/* Here PostgreSQL calls a view a table. */
	if (s->kind == CL_ACL_RELATION)
		shown.what = "table";
	return cl_denied(a, &shown);
}

static struct err *
change_acl(struct granting *x, const struct change *c, struct cl_acl *acl)
{
	const struct cl_acl_context *context = &c->object->context;
	struct cl_grant by =
	    cl_acl_grantor(context, &c->held, x->g->role, c->privileges);
	struct arena *a = x->ch->arena;

	if (!by.rights)
		TRY(check_any_right(x, c));
	if (!by.rights || (!c->all && by.rights != c->privileges))
		warn(x,
		    ERR(a,
			x->g->revoke ? ERRCODE_WARNING_PRIVILEGE_NOT_REVOKED
				     : ERRCODE_WARNING_PRIVILEGE_NOT_GRANTED,
			"%s privileges %s for %s", by.rights ? "not all" : "no",
			x->g->revoke ? "could be revoked" : "were granted",
			subject(a, c)));
	return apply(x, context, acl, by);
}

static struct err *
change_column(struct granting *x, const struct cl_securable *s,
    struct cl_column *col, uint32_t privileges)
{
	struct arena *a = x->ch->own;
	struct cl_acl acl = cl_acl_decode(a, col->acl);
	struct change c = {s, cl_securable_acl(a, s), col->name, privileges,
	    privileges == cl_acl_privileges(CL_ACL_COLUMN)};

	for (uint32_t i = 0; i < acl.n; i++)
		cl_acl_add(a, &c.held, acl.items[i]);
	TRY(change_acl(x, &c, &acl));
	col->acl = acl.n ? cl_acl_encode(a, &acl) : STR_NONE;
	return NULL;
}

static struct err *
no_column(struct arena *a, const struct cl_object *o,
    const struct cl_securable *s, struct str name)
{
	for (uint32_t i = 0; o->kind == CL_TABLE && i < SQL_SYSTEM_COLUMNS; i++)
		if (str_eq(name, str_c(sql_system_columns[i].name)))
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "privileges on system columns are not supported");
	return ERR(a, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%.*s\" of relation \"%.*s\" does not exist",
	    STR_FMT(name), STR_FMT(s->name));
}

/* The system columns and the columns of a sequence have no ACL, but a REVOKE on
 * their relation warns of them as of any other column. */
static struct err *
revoke_fixed_columns(
    struct granting *x, const struct cl_securable *s, uint32_t privileges)
{
	static const char *const names[] = {"tableoid", "cmax", "xmax", "cmin",
	    "xmin", "ctid", "last_value", "log_cnt", "is_called"};
	size_t n = s->kind == CL_ACL_SEQUENCE ? sizeof names / sizeof *names
					      : SQL_SYSTEM_COLUMNS;

	for (size_t i = 0; i < n; i++)
		TRY(change_column(x, s,
		    &(struct cl_column){.name = str_c(names[i])}, privileges));
	return NULL;
}

/* `implied` is revoked on every column, because it is on the relation. */
static struct err *
change_columns(struct granting *x, struct cl_object *o,
    const struct cl_securable *s, uint32_t implied)
{
	const struct cl_table shape = {
	    .columns = s->columns, .n_columns = s->n_columns};
	uint32_t *named = NEW_N(x->ch->own, uint32_t, s->n_columns + 1);
	struct cl_column *columns = cl_acl_columns(x->ch->own, o);

	for (uint32_t i = 0; i < x->g->n_columns; i++) {
		const struct gw_column_grant *given = &x->g->columns[i];
		const struct cl_column *col =
		    cl_table_column(&shape, given->name);

		if (!col)
			return no_column(x->ch->arena, o, s, given->name);
		named[col - s->columns] |= given->privileges;
	}
	for (uint32_t i = 0; i < s->n_columns; i++)
		if ((named[i] | implied) && sql_column_visible(&columns[i]))
			TRY(change_column(
			    x, s, &columns[i], named[i] | implied));
	return NULL;
}

/* GRANT ... ON TABLE takes sequences too, so its privileges may not fit. */
static struct err *
privileges_for(
    struct granting *x, const struct cl_securable *s, uint32_t *privileges)
{
	struct arena *a = x->ch->arena;

	*privileges = privileges_of(x->g, s->kind);
	if (s->kind == CL_ACL_SEQUENCE && x->g->n_columns)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "privileges on the columns of a sequence are not "
		    "supported");
	if (!(x->g->privileges & ~*privileges))
		return NULL;
	if (s->kind != CL_ACL_SEQUENCE)
		return ERR(a, ERRCODE_INVALID_GRANT_OPERATION,
		    "invalid privilege type USAGE for table");
	warn(x, ERR(a, ERRCODE_INVALID_GRANT_OPERATION,
		    "sequence \"%.*s\" only supports USAGE, SELECT, and UPDATE "
		    "privileges",
		    STR_FMT(s->name)));
	return NULL;
}

bool
gw_same_object(
    struct arena *a, const struct cl_object *x, const struct cl_object *y)
{
	struct buf left, right;

	buf_init(&left, a);
	buf_init(&right, a);
	cl_object_encode(&left, x);
	cl_object_encode(&right, y);
	return str_eq(buf_view(&left), buf_view(&right));
}

static struct err *
store(struct gw_change *ch, const struct cl_object *old,
    const struct cl_object *o)
{
	struct err *e;

	if (gw_same_object(ch->own, old, o))
		return NULL;
	e = cl_ddl_need(ch->ddl, CL_FEATURE_PRIVILEGES);
	if (e)
		return err_copy(ch->arena, e);
	ch->nothing = false;
	cl_ddl_replace(ch->ddl, o);
	return NULL;
}

static struct err *
change_members(struct granting *x, const struct cl_object *old)
{
	struct arena *a = x->ch->own;
	const struct sql_env env = {
	    .catalog = x->ch->catalog, .database = old->u.extension.database};
	struct map *done = map_new(a);
	struct cl_object o = *old;
	struct buf acls;
	uint32_t id;

	buf_init(&acls, a);
	for (uint32_t i = 0; i < x->g->n_members; i++) {
		const uint32_t *member = &x->g->members[i];
		const struct cl_object *of =
		    sql_member_extension(&env, *member);
		struct cl_securable s;
		struct cl_acl acl;

		if (!of || of->id != old->id || map_get(done, MAP_KEY(member)))
			continue;
		map_put(done, MAP_KEY(member), x);
		s = sql_member_securable(a, env.catalog, old, *member);
		acl = cl_securable_acl(a, &s);
		TRY(change_acl(x,
		    &(struct change){&s, cl_securable_acl(a, &s), STR_NONE,
			privileges_of(x->g, s.kind), x->g->all},
		    &acl));
		cl_extension_put_acl(&acls, *member, cl_acl_encode(a, &acl));
	}
	for (size_t at = 0;
	     (id = cl_extension_next_acl(&old->u.extension, &at));)
		if (!map_get(done, MAP_KEY(&id)))
			cl_extension_put_acl(&acls, id,
			    sql_member_securable(a, env.catalog, old, id)
				.stored);
	o.u.extension.acls = buf_view(&acls);
	return store(x->ch, old, &o);
}

static struct err *
change_object(struct granting *x, const struct cl_object *named)
{
	struct gw_change *ch = x->ch;
	const struct cl_object *old =
	    cl_ddl_find(ch->ddl, named->kind, named->id);
	struct cl_securable s;
	struct change c = {.object = &s, .all = x->g->all};
	struct cl_object o;
	struct cl_acl acl;
	uint32_t implied;

	if (old && old->kind == CL_EXTENSION)
		return change_members(x, old);
	if (!old || !cl_securable_of(ch->catalog, old, &s))
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the %s was dropped while the statement ran",
		    cl_kind_name(named->kind));
	o = *old;
	TRY(privileges_for(x, &s, &c.privileges));
	if (c.privileges) {
		c.held = cl_securable_acl(ch->own, &s);
		acl = cl_securable_acl(ch->own, &s);
		TRY(change_acl(x, &c, &acl));
		/* Below that level, what changes nothing still succeeds. */
		if (cl_has_level(ch->catalog, CL_FEATURE_PRIVILEGES) ||
		    !cl_acl_equal(&acl, &c.held))
			*cl_acl_field(&o) = cl_acl_encode(ch->own, &acl);
	}
	/* Entries name their grantor, so the owner can no longer be implicit.
	 */
	if (o.kind == CL_SCHEMA && o.u.schema.acl.len)
		o.u.schema.owner = s.context.owner;
	implied =
	    x->g->revoke ? c.privileges & cl_acl_privileges(CL_ACL_COLUMN) : 0;
	if (implied && o.kind != CL_VIEW)
		TRY(revoke_fixed_columns(x, &s, implied));
	if (s.kind == CL_ACL_RELATION && (implied || x->g->n_columns))
		TRY(change_columns(x, &o, &s, implied));
	return store(ch, old, &o);
}

static struct err *
decide_objects(struct gw_change *ch, void *arg)
{
	struct granting *x = arg;

	TRY(begin_try(x, ch));
	for (uint32_t i = 0; i < x->n; i++)
		TRY(change_object(x, x->objects[i]));
	return NULL;
}

static void
send_warnings(const struct gw_stmt *s, const struct granting *x)
{
	for (uint32_t i = 0; s->ops->notice && i < x->n_warnings; i++)
		s->ops->notice(s->ops->notice_arg, x->warnings[i]);
}

struct err *
gw_grant_in_list(struct gw_stmt *s, struct arena *a, const struct gw_grant *g,
    const struct cl_securable *object, struct cl_acl *acl)
{
	struct granting x = {
	    .g = g, .ch = &(struct gw_change){.arena = a, .own = a}};
	const struct change c = {object, cl_acl_copy(a, acl->items, acl->n),
	    STR_NONE, g->privileges, g->all};
	struct err *e = change_acl(&x, &c, acl);

	send_warnings(s, &x);
	return e;
}

struct err *
gw_ddl_grant(struct gw_stmt *s, struct arena *a, const struct gw_grant *g,
    const struct cl_object *const *objects, uint32_t n)
{
	struct granting x = {.g = g, .objects = objects, .n = n};
	struct err *e = gw_change_run(s, a, decide_objects, &x);

	send_warnings(s, &x);
	return e;
}

/* ---- default privileges ---- */

/* An entry for all schemas replaces the built-in default, and one for a schema
 * adds to that. An entry that would change nothing is not kept. */
static struct err *
change_default(struct granting *x, struct cl_role *r, uint32_t schema)
{
	struct gw_change *ch = x->ch;
	struct cl_default_acl d = {
	    x->scope->database, schema, x->scope->kind, STR_NONE};
	const struct cl_acl_context context = {ch->catalog, d.database, r->id};
	struct str stored = cl_defaults_find(r->default_acl, &d);
	struct cl_grant items[CL_ACL_DEFAULT_MAX];
	struct cl_acl usual = {.items = items,
	    .n = schema ? 0 : cl_acl_default(d.kind, r->id, items)};
	struct cl_acl acl = stored.len ? cl_acl_decode(ch->own, stored)
				       : cl_acl_copy(ch->own, items, usual.n);

	if (!cl_defaults_live(ch->catalog, &d))
		return ERR(ch->arena, ERRCODE_INVALID_SCHEMA_NAME,
		    "the schema was dropped while the statement ran");
	TRY(apply(x, &context, &acl,
	    (struct cl_grant){
		.grantor = r->id, .rights = privileges_of(x->g, d.kind)}));
	cl_acl_sort(&acl);
	if (!cl_acl_equal(&acl, &usual))
		d.acl = cl_acl_encode(ch->own, &acl);
	r->default_acl = cl_defaults_put(ch->own, r->default_acl, &d);
	return NULL;
}

/* Dropping a schema or a database leaves its entries behind. */
static void
prune_defaults(struct gw_change *ch, struct cl_role *r)
{
	struct str old = r->default_acl;
	struct cl_default_acl d;
	size_t at = 0;

	while (cl_defaults_next(old, &at, &d)) {
		d.acl = STR_NONE;
		if (!cl_defaults_live(ch->catalog, &d) &&
		    !cl_defaults_live(ch->stored, &d))
			r->default_acl =
			    cl_defaults_put(ch->own, r->default_acl, &d);
	}
}

static struct err *
decide_defaults(struct gw_change *ch, void *arg)
{
	struct granting *x = arg;

	TRY(begin_try(x, ch));
	for (uint32_t i = 0; i < x->scope->n_owners; i++) {
		const struct cl_object *old;
		struct cl_object o;

		TRY(require_role(ch, x->scope->owners[i]));
		old = cl_ddl_find(ch->ddl, CL_ROLE, x->scope->owners[i]);
		ASSERT(old);
		o = *old;
		prune_defaults(ch, &o.u.role);
		for (uint32_t k = 0; k < x->scope->n_schemas; k++)
			TRY(change_default(x, &o.u.role, x->scope->schemas[k]));
		TRY(store(ch, old, &o));
	}
	return NULL;
}

struct err *
gw_ddl_grant_defaults(struct gw_stmt *s, struct arena *a,
    const struct gw_grant *g, const struct gw_default_scope *scope)
{
	struct granting x = {.g = g, .scope = scope};

	return gw_change_run(s, a, decide_defaults, &x);
}

void
gw_grant_initial(struct gw_change *ch, struct cl_object *o)
{
	struct cl_securable s;
	uint32_t parent;
	struct str name;

	if (cl_securable_of(ch->catalog, o, &s) &&
	    cl_object_name(o, &parent, &name))
		*cl_acl_field(o) = cl_acl_initial(ch->own, ch->catalog, s.kind,
		    s.context.owner, s.context.database,
		    o->kind == CL_SCHEMA ? 0 : parent);
}
