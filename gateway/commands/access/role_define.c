/* CREATE ROLE, ALTER ROLE and ALTER ROLE ... RENAME TO. */
#include "base/fiber.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "expr/type.h"
#include "gateway/commands/access/large_object.h"
#include "gateway/commands/access/role_change.h"
#include "gateway/schema/ddl_object.h"
#include "gateway/session/identity.h"
#include "wire/scram.h"

static const struct gw_role_grant plain;

/* What outlasts one attempt; gw_roles.arg. */
struct defining {
	struct cl_role given; /* the values of the statement's options */
	struct map *stale_roles;
};

/* What PostgreSQL would keep as an MD5 hash of the password. */
static bool
is_md5(const char *text)
{
	return strlen(text) == 35 && strncmp(text, "md5", 3) == 0 &&
	       strspn(text + 3, "0123456789abcdef") == 32;
}

struct probing {
	const char *verifier;
	bool empty;
};

static void
probe(void *arg)
{
	struct probing *x = arg;

	x->empty = verifier_is_empty(str_c(x->verifier));
}

/* A client may have hashed the password, with many iterations. Can yield. */
static bool
is_empty_password(struct gw_session *s, const char *text)
{
	struct probing x = {text, !*text};

	if (wire_scram_is_verifier(str_c(text)))
		fiber_compute(gw_session_worker(s)->world, probe, &x);
	return x.empty;
}

static struct err *
set_password(struct gw_session *s, struct arena *a, struct cl_role *role,
    const struct sql_option *o)
{
	uint8_t salt[WIRE_SCRAM_SALT];
	const char *text, *verifier;

	role->verifier = STR_NONE;
	if (o->kind == SQL_OPT_NONE) /* PASSWORD NULL */
		return NULL;
	TRY(sql_option_text(a, o, &text));
	if (is_empty_password(s, text)) {
		struct err *e = ERR(a, ERRCODE_WARNING,
		    "empty string is not a valid password, clearing "
		    "password");

		e->severity = ERR_NOTICE;
		gw_session_notice(s, e);
		return NULL;
	}
	if (wire_scram_is_verifier(str_c(text))) {
		role->verifier = str_c(text);
		return NULL;
	}
	if (is_md5(text))
		return err_at(
		    err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				 "MD5-hashed passwords are not supported"),
			"Specify the password in plain text or as a "
			"SCRAM-SHA-256 verifier."),
		    o->position);
	world_random(gw_session_worker(s)->world, salt, sizeof salt);
	verifier = wire_scram_verifier(a, str_c(text), salt);
	if (!verifier)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "could not compute a SCRAM verifier for the password");
	role->verifier = str_c(verifier);
	return NULL;
}

/* ---- options ---- */

/* The values that do not depend on the catalog, which are computed once. */
static struct err *
read_values(struct gw_portal *p, struct cl_role *given)
{
	const struct sql_options *all = &p->st->stmt->u.role.options;
	struct val until;

	for (const struct sql_option *o = all->items; o < all->items + all->n;
	     o++) {
		if (strcmp(o->name, "sysid") == 0)
			gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
			    "SYSID can no longer be specified");
		else if (sql_option_find(all, o->name) != o)
			return err_at(ERR(p->arena, ERRCODE_SYNTAX_ERROR,
					  "conflicting or redundant options"),
			    o->position);
		if (strcmp(o->name, "password") == 0)
			TRY(set_password(p->session, p->arena, given, o));
		if (strcmp(o->name, "connectionlimit") == 0 && o->integer < -1)
			return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "invalid connection limit: %lld",
			    (long long)o->integer);
		if (strcmp(o->name, "validUntil") != 0)
			continue;
		TRY(ex_in(p->arena, &p->ex, EX_TIMESTAMPTZ, -1, str_c(o->text),
		    &until));
		given->valid_until = until.u.i;
	}
	return NULL;
}

static bool
mentions(const struct gw_roles *x, const char *option)
{
	return sql_option_find(&x->stmt->u.role.options, option);
}

static void
apply_option(
    struct cl_role *r, const struct sql_option *o, const struct cl_role *given)
{
	bool bootstrap = r->id == CL_ROLE_POSTGRES;
	const struct {
		const char *name;
		bool *field;
		bool inverted;
	} flags[] = {{"superuser", &r->superuser, false},
	    {"createdb", &r->createdb, false},
	    {"createrole", &r->createrole, false},
	    {"canlogin", &r->login, false}, {"inherit", &r->noinherit, true},
	    {"isreplication", &r->replication, bootstrap},
	    {"bypassrls", &r->bypassrls, bootstrap}};

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		if (strcmp(o->name, flags[i].name) == 0)
			*flags[i].field =
			    (o->integer != 0) != flags[i].inverted;
	if (strcmp(o->name, "password") == 0)
		r->verifier = given->verifier;
	if (strcmp(o->name, "connectionlimit") == 0)
		r->connection_limit = (uint32_t)(o->integer + 1);
	if (strcmp(o->name, "validUntil") == 0) {
		r->expires = true;
		r->valid_until = given->valid_until;
	}
}

/* Earlier releases accepted NOINHERIT, and NOREPLICATION and NOBYPASSRLS for
 * the bootstrap superuser, without storing them. */
static void
forget_unstorable(struct gw_roles *x, struct cl_role *r)
{
	bool bootstrap = r->id == CL_ROLE_POSTGRES;

	if (cl_has_level(x->ch->catalog, CL_FEATURE_PRIVILEGES) ||
	    !(r->noinherit || (bootstrap && (r->replication || r->bypassrls))))
		return;
	gw_roles_notice(x, ERR_WARNING,
	    ERR(x->arena, ERRCODE_WARNING,
		"NOINHERIT, NOREPLICATION and NOBYPASSRLS are not stored below "
		"feature level %u",
		CL_RELEASED_LEVEL(CL_FEATURE_PRIVILEGES)));
	r->noinherit = false;
	if (bootstrap)
		r->replication = r->bypassrls = false;
}

static void
apply_options(struct gw_roles *x, struct cl_role *r)
{
	const struct sql_options *all = &x->stmt->u.role.options;

	for (uint32_t i = 0; i < all->n; i++)
		apply_option(
		    r, &all->items[i], &((struct defining *)x->arg)->given);
	forget_unstorable(x, r);
}

/* ---- names ---- */

static struct err *
check_unreserved(struct gw_roles *x, const char *name, const char *detail)
{
	if (strncmp(name, "pg_", 3) != 0)
		return NULL;
	return err_detail(ERR(x->arena, ERRCODE_RESERVED_NAME,
			      "role name \"%s\" is reserved", name),
	    "%s",
	    detail ? detail : "Role names starting with \"pg_\" are reserved.");
}

static struct err *
check_new_name(struct gw_roles *x, const char *name)
{
	TRY(check_unreserved(x, name, NULL));
	if (!cl_find_name(x->ch->catalog, CL_ROLE, 0, str_c(name)))
		return NULL;
	return ERR(x->arena, ERRCODE_DUPLICATE_OBJECT,
	    "role \"%s\" already exists", name);
}

/* By the rules of 17, a role passes on only the attributes that it has. `made`
 * is a new role, or NULL if the statement alters one. */
static struct err *
check_attributes(struct gw_roles *x, const struct cl_role *made)
{
	static const struct cl_role none;
	const struct cl_role *self = cl_catalog_role(x->ch->catalog, x->actor);
	const struct cl_role *has = self ? self : &none,
			     *r = made ? made : &none;
	const struct {
		const char *option, *word;
		bool held, given;
	} all[] = {{"superuser", "SUPERUSER", false, r->superuser},
	    {"createdb", "CREATEDB", has->createdb, r->createdb},
	    {"isreplication", "REPLICATION", has->replication, r->replication},
	    {"bypassrls", "BYPASSRLS", has->bypassrls, r->bypassrls}};

	for (size_t i = 0; !x->superuser && i < sizeof all / sizeof *all; i++)
		if (!all[i].held &&
		    (made ? all[i].given : mentions(x, all[i].option)))
			return err_detail(
			    ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				"permission denied to %s role",
				made ? "create" : "alter"),
			    "Only roles with the %s attribute may %s the %s "
			    "attribute.",
			    all[i].word, made ? "create roles with" : "change",
			    all[i].word);
	return NULL;
}

/* ---- CREATE ROLE ---- */

static struct err *
may_create(struct gw_roles *x, const struct cl_role *r)
{
	const char *reserved = r->superuser     ? "superusers"
			       : r->replication ? "replication users"
			       : r->bypassrls   ? "bypassrls users"
						: NULL;

	if (x->rules_17 && !x->createrole)
		return err_detail(
		    gw_roles_denied(x, "permission denied to create role"),
		    "Only roles with the CREATEROLE attribute may create "
		    "roles.");
	if (x->rules_17)
		return check_attributes(x, r);
	if (reserved && !x->superuser)
		return ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to create %s", reserved);
	return x->createrole
		   ? NULL
		   : gw_roles_denied(x, "permission denied to create role");
}

/* By the rules of 17 the creator administers the role, and is a member only if
 * createrole_self_grant says so. */
static struct err *
grant_to_creator(struct gw_roles *x, uint32_t role)
{
	const char *wanted = gw_setting_get(
	    gw_session_settings(x->p->session), "createrole_self_grant");
	const struct gw_role_grant own = {
	    .inherit = strcasestr(wanted, "inherit") ? GW_SET : GW_CLEAR,
	    .set = strcasestr(wanted, "set") ? GW_SET : GW_CLEAR,
	    .grantor = x->actor};

	TRY(gw_roles_add_member(x, role,
	    cl_find(x->ch->catalog, CL_ROLE, x->actor),
	    &(struct gw_role_grant){
		GW_SET, GW_CLEAR, GW_CLEAR, CL_ROLE_POSTGRES, false}));
	return own.inherit == GW_SET || own.set == GW_SET
		   ? gw_roles_add_member(x, role,
			 cl_find(x->ch->catalog, CL_ROLE, x->actor), &own)
		   : NULL;
}

static struct err *
decide_create(struct gw_roles *x)
{
	const struct sql_role *q = &x->stmt->u.role;
	struct sql_grantee self = {SQL_GRANTEE_NAME, q->name};
	struct defining *state = x->arg;
	struct cl_object o = {.kind = CL_ROLE,
	    .u.role = {
		.name = str_c(q->name), .login = q->word == SQL_ROLE_USER}};

	apply_options(x, &o.u.role);
	TRY(may_create(x, &o.u.role));
	TRY(check_new_name(x, q->name));
	TRY(gw_lo_find_stale_roles(x->p, x->ch->catalog, &state->stale_roles));
	o.u.role.id = o.id = gw_lo_take_role_id(x->ch->ddl, state->stale_roles);
	cl_ddl_create(x->ch->ddl, &o);
	gw_change_see(x->ch);
	x->ch->nothing = false;
	for (uint32_t i = 0; i < q->lists->in_roles.n; i++) {
		const struct cl_object *group;

		TRY(gw_roles_find(x, &q->lists->in_roles.items[i], &group));
		TRY(gw_roles_add_members(
		    x, group->id, &(struct sql_grantees){&self, 1}, plain));
	}
	if (x->rules_17 && !x->superuser)
		TRY(grant_to_creator(x, o.id));
	TRY(gw_roles_add_members(x, o.id, &q->lists->admins,
	    (struct gw_role_grant){.admin = GW_SET}));
	return gw_roles_add_members(x, o.id, &q->lists->members, plain);
}

/* ---- ALTER ROLE ---- */

/* ALTER GROUP is a GRANT or a REVOKE, which has its own checks. */
static struct err *
may_alter_17(struct gw_roles *x, const struct cl_role *r)
{
	if (x->stmt->u.role.options.n == 1 &&
	    (mentions(x, "rolemembers") ||
		(r->id == x->actor && mentions(x, "password"))))
		return NULL;
	TRY(gw_role_may_manage(x->arena, x->ch->catalog, x->actor, r, "alter"));
	return check_attributes(x, NULL);
}

/* By the rules of 17, INHERIT is only the default of later grants. */
static void
keep_inheritance(struct arena *a, const struct cl_role *old, struct cl_role *r)
{
	struct cl_membership *list =
	    NEW_N(a, struct cl_membership, r->n_member_of + 1);

	for (uint32_t i = 0; i < r->n_member_of; i++) {
		list[i] = old->member_of[i];
		cl_membership_set_inherit(
		    r, &list[i], cl_membership_inherits(old, &list[i]));
	}
	r->member_of = list;
}

static struct err *
may_alter(struct gw_roles *x, const struct cl_role *r)
{
	if (x->superuser)
		return NULL;
	if (x->rules_17)
		return may_alter_17(x, r);
	if (r->superuser || mentions(x, "superuser"))
		return gw_roles_denied(x,
		    "must be superuser to alter superuser "
		    "roles or change superuser attribute");
	if (r->replication || mentions(x, "isreplication"))
		return gw_roles_denied(x,
		    "must be superuser to alter replication roles or change "
		    "replication attribute");
	if (mentions(x, "bypassrls"))
		return gw_roles_denied(
		    x, "must be superuser to change bypassrls attribute");
	if (x->createrole ||
	    (r->id == x->actor && x->stmt->u.role.options.n == 1 &&
		mentions(x, "password")))
		return NULL;
	return gw_roles_denied(x, "permission denied");
}

static void
warn_of_hidden_objects(struct gw_change *ch, uint32_t role)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each_of_roles(ch->catalog, &role, 1, &at));)
		if (cl_object_owner(ch->catalog, o) == role)
			gw_warn_if_hidden(ch, o);
}

static struct err *
decide_alter(struct gw_roles *x)
{
	const struct sql_role *q = &x->stmt->u.role;
	struct sql_grantee spec = {SQL_GRANTEE_NAME, q->name};
	const struct cl_object *old;
	struct cl_object o;

	if (q->special)
		spec.kind = strcmp(q->name, "session_user") == 0
				? SQL_GRANTEE_SESSION_USER
				: SQL_GRANTEE_CURRENT_USER;
	TRY(check_unreserved(x, q->name, "Cannot alter reserved roles."));
	TRY(gw_roles_find(x, &spec, &old));
	TRY(may_alter(x, &old->u.role));
	if (q->lists->drop_members)
		return gw_roles_remove_members(
		    x, old->id, &q->lists->members, plain);
	o = *old;
	apply_options(x, &o.u.role);
	if (x->rules_17)
		keep_inheritance(x->ch->own, &old->u.role, &o.u.role);
	if (o.id == CL_ROLE_POSTGRES && old->u.role.superuser &&
	    !o.u.role.superuser)
		return err_detail(ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				      "permission denied to alter role"),
		    "The bootstrap superuser must have the SUPERUSER "
		    "attribute.");
	if (old->u.role.superuser && !o.u.role.superuser)
		warn_of_hidden_objects(x->ch, o.id);
	gw_roles_put(x, &o);
	return gw_roles_add_members(x, o.id, &q->lists->members, plain);
}

struct err *
gw_util_role(struct gw_session *s, struct gw_portal *p)
{
	struct defining state = {0};

	(void)s;
	TRY(read_values(p, &state.given));
	return gw_roles_run(p,
	    p->st->stmt->kind == SQL_STMT_CREATE_ROLE ? decide_create
						      : decide_alter,
	    &state);
}

/* ---- RENAME TO ---- */

static struct err *
decide_rename(struct gw_roles *x)
{
	const struct sql_rename *q = &x->stmt->u.rename;
	const struct cl_object *old;
	struct cl_object o;

	TRY(gw_roles_named(x, q->name.name, &old));
	if (old->id == gw_identity_session_role(x->p->session))
		return ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "session user cannot be renamed");
	if (old->id == x->actor)
		return ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "current user cannot be renamed");
	TRY(check_unreserved(x, q->name.name, NULL));
	TRY(check_new_name(x, q->to));
	if (x->rules_17)
		TRY(gw_role_may_manage(x->arena, x->ch->catalog, x->actor,
		    &old->u.role, "rename"));
	if (old->u.role.superuser && !x->superuser)
		return gw_roles_denied(
		    x, "must be superuser to rename superusers");
	if (!x->createrole)
		return gw_roles_denied(x, "permission denied to rename role");
	o = *old;
	o.u.role.name = str_c(q->to);
	gw_roles_put(x, &o);
	return NULL;
}

struct err *
gw_util_rename_role(struct gw_portal *p)
{
	return gw_roles_run(p, decide_rename, NULL);
}
