#include "gateway/session/identity.h"

#include "cluster/privilege.h"
#include "cluster/roles.h"
#include "gateway/session/cached_roles.h"
#include "gateway/session/session_int.h"
#include "gateway/settings/settings_identity.h"
#include "gateway/worker/view.h"
#include "sql/bind/system.h"

/* How long SET ROLE waits for the catalog leader before it fails. */
#define ASK_US 2000000u

/* Everything that the session's roles are computed from. */
struct basis {
	uint64_t catalog; /* its version; 0: it shows uncommitted changes */
	uint32_t session, role, acting, definer, database;
	uint32_t padding;
};

/* The last search path, and what it was computed from. */
struct path_cache {
	uint64_t catalog; /* its version */
	uint64_t uses, path_version;
	uint32_t database, definer;
	uint32_t n, room[GW_PATH_ROOM];
	const uint32_t *ids; /* NULL: there is no path yet */
};

struct gw_identity {
	uint32_t login, session;
	uint32_t acting;  /* gw_identity_act_as */
	uint32_t definer; /* gw_identity_set_definer */
	unsigned context; /* bits of enum gw_context */
	struct gw_maintenance *maintenance;
	struct str login_name, session_name;
	/* Every name that it has had. Open portals still point to old ones. */
	struct map *names;
	struct map *paths;  /* the same for paths outside a caller's room */
	struct basis basis; /* of the last computation */
	bool valid;         /* its result */
	struct path_cache path;
	const char *qualified_path; /* see gw_identity_qualify */
};

static const struct cl_catalog *
catalog_of(struct gw_session *s)
{
	return gw_view_now(gw_pending_view(s->pending), s->w);
}

/* The role's present name, or `last` if it was dropped. */
static struct str
name_of(struct gw_session *s, uint32_t id, struct str last)
{
	const struct cl_role *r = cl_catalog_role(catalog_of(s), id);
	struct str *name;

	if (!r || str_eq(r->name, last))
		return last;
	name = map_get(s->identity->names, r->name);
	if (!name) {
		name = NEW(s->arena, struct str);
		*name = arena_str(s->arena, r->name);
		map_put(s->identity->names, *name, name);
	}
	return *name;
}

/* ---- what the session may be ---- */

static bool
may_be_session_role(struct gw_session *s, uint32_t role)
{
	uint32_t login = s->identity->login;

	return cl_catalog_role(catalog_of(s), role) &&
	       (role == login || cl_role_is_superuser(catalog_of(s), login));
}

static bool
may_be_current_role(struct gw_session *s, uint32_t role)
{
	uint32_t session = s->identity->session;

	return may_be_session_role(s, session) &&
	       cl_catalog_role(catalog_of(s), role) &&
	       cl_role_may_become(catalog_of(s), s->database, session, role);
}

/* Returns whether the session may still act as its roles. If it may not, it
 * does not fall back to the login role, which might have more privileges. */
static bool
compute(struct gw_session *s, uint32_t session, uint32_t role)
{
	struct gw_identity *id = s->identity;
	struct str user;
	bool valid, superuser;

	id->session = session ? session : id->login;
	role = role ? role : id->session;
	valid = may_be_current_role(s, role);
	if (id->definer)
		role = id->definer;
	superuser = valid && cl_role_is_superuser(catalog_of(s), role);
	if (id->acting)
		role = id->acting;
	user = name_of(s, role, s->user);
	/* Plans depend on the role, and on its name through "$user". */
	if (role != s->role || superuser != s->superuser ||
	    !str_eq(user, s->user))
		s->uses++;
	id->session_name = name_of(s, id->session, id->session_name);
	s->role = role;
	s->user = user;
	s->superuser = superuser;
	gw_settings_show_superuser(s->settings, superuser);
	return valid;
}

/* As compute, which runs only if its result may have changed. */
static bool
recompute(struct gw_session *s)
{
	struct gw_identity *id = s->identity;
	const struct cl_catalog *c = catalog_of(s);
	struct basis now = {.catalog = c == gw_catalog_now(s->w->catalog)
					   ? cl_catalog_version(c)
					   : 0,
	    .session = gw_settings_role(s->settings, GW_SESSION_ROLE),
	    .role = gw_settings_role(s->settings, GW_CURRENT_ROLE),
	    .acting = id->acting,
	    .definer = id->definer,
	    .database = s->database};

	if (!now.catalog || memcmp(&now, &id->basis, sizeof now) != 0) {
		id->basis = now;
		id->valid = compute(s, now.session, now.role);
	}
	return id->valid;
}

static struct err *
lost_role(struct gw_session *s, struct arena *a)
{
	const struct gw_identity *id = s->identity;
	const struct cl_catalog *c = catalog_of(s);
	bool current = may_be_session_role(s, id->session);
	const char *name = gw_setting_get(
	    s->settings, current ? "role" : "session_authorization");
	struct err *e;

	if (!cl_catalog_role(c, id->login))
		return err_hint(
		    ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
			"permission denied: role \"%.*s\" has been dropped",
			STR_FMT(id->login_name)),
		    "Connect as another role.");
	e = ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    cl_catalog_role(c, current ? s->role : id->session)
		? "permission denied: the session may no longer act as role "
		  "\"%s\""
		: "permission denied: role \"%s\" has been dropped",
	    name);
	return err_hint(e, "Use %s.",
	    current ? "SET ROLE NONE" : "RESET SESSION AUTHORIZATION");
}

static bool
needs_no_privileges(const struct sql_stmt *stmt)
{
	return !stmt || stmt->kind == SQL_STMT_TRANSACTION ||
	       stmt->kind == SQL_STMT_SET || stmt->kind == SQL_STMT_DISCARD;
}

struct err *
gw_identity_check(
    struct gw_session *s, struct arena *a, const struct sql_stmt *stmt)
{
	if (needs_no_privileges(stmt)) {
		(void)recompute(s);
		return NULL;
	}
	TRY(gw_cached_roles_check(s, a));
	return recompute(s) ? NULL : lost_role(s, a);
}

/* ---- SET ROLE and SET SESSION AUTHORIZATION ---- */

static struct err *
find_allowed(struct gw_session *s, struct arena *a, enum gw_role_setting which,
    const char *name, uint32_t *role)
{
	const struct cl_object *o =
	    cl_find_name(catalog_of(s), CL_ROLE, 0, str_c(name));

	if (!o)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "role \"%s\" does not exist", name);
	*role = o->id;
	if (which == GW_CURRENT_ROLE ? may_be_current_role(s, o->id)
				     : may_be_session_role(s, o->id))
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied to set %s \"%s\"",
	    which == GW_CURRENT_ROLE ? "role" : "session authorization", name);
}

/* Another gateway may just have created or granted the role. */
static struct err *
resolve(void *arg, struct arena *a, enum gw_role_setting which,
    const char *name, uint32_t *role)
{
	struct gw_session *s = gw_session_of(arg);
	struct err *e;

	(void)recompute(s);
	e = find_allowed(s, a, which, name, role);
	if (!e || !gw_cached_roles_verify(s, world_mono_us(s->world) + ASK_US))
		return e;
	(void)gw_pending_catch_up(s->pending, s->database);
	return find_allowed(s, a, which, name, role);
}

static void
changed(void *arg)
{
	(void)recompute(gw_session_of(arg));
}

void
gw_identity_start(struct gw_session *s)
{
	static const struct gw_role_hooks hooks = {resolve, changed};

	s->identity = NEW(s->arena, struct gw_identity);
	*s->identity = (struct gw_identity){.login = s->role,
	    .session = s->role,
	    .login_name = s->user,
	    .session_name = s->user,
	    .names = map_new(s->arena)};
	gw_settings_on_role(s->settings, &hooks, s);
}

struct err *
gw_identity_reset(struct gw_session *s, struct arena *a)
{
	TRY(gw_setting_set(
	    s->settings, a, "session_authorization", NULL, GW_SET_SESSION));
	return gw_setting_set(s->settings, a, "role", NULL, GW_SET_SESSION);
}

void
gw_identity_act_as(struct gw_session *s, uint32_t role)
{
	s->identity->acting = role;
	(void)recompute(s);
}

/* The definer is a part of the names version by itself, so that neither the
 * caller's plans nor the routine's are lost with each call. */
uint32_t
gw_identity_set_definer(struct gw_session *s, uint32_t role)
{
	uint32_t before = s->identity->definer;
	uint64_t uses = s->uses;

	s->identity->definer = role;
	(void)recompute(s);
	s->uses = uses;
	return before;
}

uint32_t
gw_identity_definer(const struct gw_session *s)
{
	return s->identity ? s->identity->definer : 0;
}

uint32_t
gw_identity_caller(const struct gw_session *s)
{
	uint32_t role = gw_settings_role(s->settings, GW_CURRENT_ROLE);

	return role ? role : s->identity->session;
}

unsigned
gw_identity_context(const struct gw_session *s)
{
	return s->identity ? s->identity->context : 0;
}

void
gw_identity_set_context(struct gw_session *s, unsigned context)
{
	s->identity->context = context;
}

struct gw_maintenance *
gw_identity_maintenance(const struct gw_session *s)
{
	return s->identity ? s->identity->maintenance : NULL;
}

void
gw_identity_set_maintenance(struct gw_session *s, struct gw_maintenance *m)
{
	s->uses++;
	if (m && !m->number)
		m->number = s->uses;
	s->identity->maintenance = m;
}

uint32_t
gw_identity_login_role(const struct gw_session *s)
{
	return s->identity->login;
}

uint32_t
gw_identity_session_role(const struct gw_session *s)
{
	return s->identity->session;
}

struct str
gw_identity_session_user(const struct gw_session *s)
{
	return s->identity->session_name;
}

bool
gw_identity_has(struct gw_session *s, uint32_t role)
{
	return s->superuser || cl_role_has_privileges_in(
				   catalog_of(s), s->database, s->role, role);
}

/* ---- the schemas that the current role sees ---- */

/* Reads the next name of a search path, and returns its schema or 0. Earlier
 * releases did not fold unquoted names, so that spelling is tried second. */
static uint32_t
next_schema(struct gw_session *s, const struct cl_catalog *c, struct str user,
    const char **at)
{
	static const char separators[] = " ,\t\n\r\f";
	const char *start = *at + strspn(*at, separators);
	const bool quoted = *start == '"';
	const char *p = start + quoted;
	char name[CL_NAME_MAX];
	size_t len = 0;
	uint32_t id;

	for (; *p && (quoted || !strchr(separators, *p)); p++) {
		if (quoted && *p == '"' && *++p != '"')
			break;
		if (len < sizeof name)
			name[len++] = (char)(!quoted && *p >= 'A' && *p <= 'Z'
						 ? *p - 'A' + 'a'
						 : *p);
	}
	*at = p;
	if (!len)
		return 0;
	id = sql_schema_id(c, s->database,
	    str_eq(str_of(name, len), STR("$user")) ? user : str_of(name, len));
	return id || quoted ? id
			    : sql_schema_id(c, s->database, str_of(start, len));
}

/* Returns a copy that lasts as long as the session. Equal paths share it. */
static const uint32_t *
intern_path(struct gw_session *s, const uint32_t *ids, uint32_t n)
{
	const size_t size = n * sizeof *ids;
	uint32_t *kept;

	if (!n)
		return NULL;
	if (!s->identity)
		return arena_dup(s->arena, ids, size);
	if (!s->identity->paths)
		s->identity->paths = map_new(s->arena);
	kept = map_get(s->identity->paths, str_of(ids, size));
	if (!kept) {
		kept = arena_dup(s->arena, ids, size);
		map_put(s->identity->paths, str_of(kept, size), kept);
	}
	return kept;
}

/* Returns the next schema that the role may use, or 0 at the end. */
static uint32_t
next_usable(struct gw_session *s, const struct cl_catalog *c, const char **at)
{
	const struct gw_maintenance *m = gw_identity_maintenance(s);
	const struct cl_role *owner = m && m->definer == s->identity->definer
					  ? cl_catalog_role(c, m->owner)
					  : NULL;
	const uint32_t role = owner ? owner->id : s->superuser ? 0 : s->role;

	while (**at) {
		uint32_t id =
		    next_schema(s, c, owner ? owner->name : s->user, at);

		if (id && !(m && id == CL_SCHEMA_TEMP) &&
		    (!role || !cl_find(c, CL_SCHEMA, id) ||
			cl_may(c, role, CL_SCHEMA, id, CL_USAGE)))
			return id;
	}
	return 0;
}

static const uint32_t *
resolve_long_path(struct gw_session *s, const struct cl_catalog *c, uint32_t *n)
{
	const char *p = gw_settings_derived(s->settings)->search_path;
	struct arena *a = arena_new(s->arena, "search path");
	struct map *seen = map_new(a);
	uint32_t *ids = NULL, cap = 0, id;
	const uint32_t *kept;

	for (*n = 0; (id = next_usable(s, c, &p));) {
		if (map_get(seen, MAP_KEY(&id)))
			continue;
		map_put(seen, MAP_KEY(&id), seen);
		ids = arena_more(a, ids, *n, &cap, sizeof *ids);
		ids[(*n)++] = id;
	}
	kept = intern_path(s, ids, *n);
	arena_free(a);
	return kept;
}

static const uint32_t *
resolve_path(struct gw_session *s, const struct cl_catalog *c, uint32_t *room,
    uint32_t *n)
{
	const char *p = gw_settings_derived(s->settings)->search_path;
	uint32_t id;

	for (*n = 0; (id = next_usable(s, c, &p));) {
		uint32_t i = 0;

		while (i < *n && room[i] != id)
			i++;
		if (i == GW_PATH_ROOM)
			return resolve_long_path(s, c, n);
		if (i == *n)
			room[(*n)++] = id;
	}
	return room;
}

void
gw_identity_set_path(
    struct gw_session *s, struct sql_env *env, uint32_t room[GW_PATH_ROOM])
{
	struct path_cache *last = s->identity ? &s->identity->path : NULL;
	uint64_t path_version = gw_settings_derived(s->settings)->path_version;
	const struct cl_catalog *c = env->catalog;

	/* A catalog with uncommitted or temporary objects has the version of
	 * the one that it is made from. */
	if (!last || c != gw_catalog_now(s->w->catalog)) {
		env->path = resolve_path(s, c, room, &env->n_path);
		return;
	}
	if (!last->ids || last->catalog != cl_catalog_version(c) ||
	    last->uses != s->uses || last->path_version != path_version ||
	    last->database != s->database ||
	    last->definer != s->identity->definer) {
		*last = (struct path_cache){.catalog = cl_catalog_version(c),
		    .uses = s->uses,
		    .path_version = path_version,
		    .database = s->database,
		    .definer = s->identity->definer};
		last->ids = resolve_path(s, c, last->room, &last->n);
	}
	env->n_path = last->n;
	env->path = last->ids == last->room
			? memcpy(room, last->room, last->n * sizeof *room)
			: last->ids;
}

bool
gw_identity_path_is_temp(const struct gw_session *s)
{
	const char *path = gw_settings_derived(s->settings)->search_path;

	path += strspn(path, " \"");
	return str_eq(str_of(path, strcspn(path, " ,\"")), STR("pg_temp"));
}

struct str
gw_identity_schema(const struct gw_session *s, const struct sql_env *env)
{
	if (gw_identity_path_is_temp(s))
		return STR(SQL_TEMP_SCHEMA_NAME);
	return env->n_path ? sql_schema_name(env->catalog, env->path[0])
			   : STR_NONE;
}

void
gw_identity_renew_path(struct gw_session *s, struct sql_env *env)
{
	const uint32_t *old = env->path, n = env->n_path;
	uint32_t room[GW_PATH_ROOM];

	gw_identity_set_path(s, env, room);
	if (n && n == env->n_path &&
	    memcmp(old, env->path, n * sizeof *old) == 0)
		env->path = old;
	else
		env->path = intern_path(s, env->path, env->n_path);
}

struct str
gw_identity_login_name(const struct gw_session *s)
{
	const struct cl_object *o = cl_find(
	    gw_catalog_now(s->w->catalog), CL_ROLE, gw_identity_login_role(s));

	return o ? o->u.role.name : STR_NONE;
}

const char *
gw_identity_qualify(struct gw_session *s, const char *path)
{
	const char *old = s->identity->qualified_path;

	s->identity->qualified_path = path;
	return old;
}

struct sql_env *
gw_identity_for_output(struct gw_session *s, struct sql_env *env)
{
	const char *path = s->identity ? s->identity->qualified_path : NULL;

	if (path &&
	    strcmp(path, gw_setting_get(s->settings, "search_path")) == 0)
		env->n_path = 0;
	return env;
}
