/* The parameters that a session starts with. */
#include "gateway/session/login.h"

#include "base/conf.h"
#include "base/tls.h"
#include "cluster/options.h"
#include "cluster/roles.h"
#include "expr/name_settings.h"
#include "expr/new_names.h"
#include "expr/text/locale.h"
#include "gateway/auth/auth.h"
#include "gateway/schema/ddl_settings.h"
#include "gateway/schema/version.h"
#include "gateway/session/identity.h"
#include "gateway/session/session_int.h"
#include "gateway/settings/program_options.h"
#include "gateway/settings/settings_base.h"
#include "gateway/settings/settings_identity.h"
#include "gateway/settings/settings_info.h"
#include "gateway/worker/options.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/convert.h"

static void
preset_authentication(struct gw_session *s, struct arena *a)
{
	const struct gw_auth_conf *c = gw_auth_conf(s->w->auth);
	uint32_t seconds = (uint32_t)((c->timeout_us + 999999) / 1000000);

	gw_setting_preset(s->settings, "max_connections",
	    arena_printf(a, "%u", c->connections_max));
	gw_setting_preset(s->settings, "superuser_reserved_connections",
	    arena_printf(a, "%u", c->reserved));
	gw_setting_preset(s->settings, "authentication_timeout",
	    seconds % 60 ? arena_printf(a, "%us", seconds)
			 : arena_printf(a, "%umin", seconds / 60));
	gw_setting_preset(s->settings, "hba_file", c->hba_file);
	gw_setting_preset(s->settings, "ident_file", c->ident_file);
	gw_setting_preset(
	    s->settings, "log_connections", c->log_connections ? "on" : "off");
	gw_setting_preset(
	    s->settings, "ssl", tls_process()->clients ? "on" : "off");
}

static void
preset_locale(struct gw_session *s, struct arena *a)
{
	const struct cl_locale *l =
	    cl_database_locale(gw_worker_catalog(s->w), s->database);
	struct str actual;

	if (l->collate.len)
		gw_setting_preset(
		    s->settings, "lc_collate", arena_cstr(a, l->collate));
	if (l->ctype.len)
		gw_setting_preset(
		    s->settings, "lc_ctype", arena_cstr(a, l->ctype));
	if (l->version.len && !ex_locale_actual_version(a, l, &actual) &&
	    !str_eq(actual, l->version))
		gw_session_warn(s, a, ERRCODE_WARNING,
		    "database \"%.*s\" has a collation version mismatch: it "
		    "has "
		    "%.*s, and ICU provides %.*s; run REINDEX DATABASE and "
		    "ALTER DATABASE ... REFRESH COLLATION VERSION",
		    STR_FMT(s->database_name), STR_FMT(l->version),
		    STR_FMT(actual));
}

static void
apply_presets(struct gw_session *s, struct arena *a)
{
	const struct gw_worker *w = s->w;
	const char *port = strrchr(stream_own_addr(s->stream), ':');
	int64_t number;

	if (w->settings)
		gw_setting_preset(s->settings, "listen_addresses",
		    conf_text(w->settings, "listen"));
	preset_locale(s, a);
	if (port && str_i64(str_c(port + 1), &number))
		gw_setting_preset(s->settings, "port", port + 1);
}

static bool
changes_results(const char *name)
{
	static const char *const prefixes[] = {EX_COMPAT_SETTING,
	    EX_DATABASE_QUALIFIERS, "bytea_output", "xmlbinary", "pg_trgm.",
	    "hnsw.", "ivfflat."};

	for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
		if (str_has_prefix(str_c(name), str_c(prefixes[i])))
			return true;
	return false;
}

/* An internal session takes only these defaults:
 * - those that need a superuser, because any client can ask for such a session,
 *   and must not escape the statement log by that;
 * - the locale and custom parameters, on which the values of tables and the
 *   results of their triggers depend;
 * - for the same reason those of changes_results, if it is a subscription's. */
static bool
takes_default(const struct gw_session *s, const char *name)
{
	const char *known;

	if (!s->login || !s->login->internal)
		return true;
	known = gw_setting_name(s->settings, name);
	if (known && changes_results(known))
		return s->login->applies && !s->login->upgrades;
	return !known || gw_setting_needs_superuser(str_c(known)) ||
	       str_has_prefix(str_c(known), STR("lc_")) ||
	       strcmp(known, "TimeZone") == 0 ||
	       strcmp(known, "default_text_search_config") == 0;
}

/* A login may depend on a default role for its privileges. The owner of a
 * database must not be able to merely take privileges away by one. */
static bool
takes_role(
    const struct gw_session *s, struct gw_defaults_key key, struct str name)
{
	const struct cl_catalog *c = gw_worker_catalog(s->w);
	const struct cl_role *login =
	    cl_catalog_role(c, gw_identity_login_role(s));
	const struct cl_object *o = cl_find_name(c, CL_ROLE, 0, name);

	if (s->login->applies || s->login->launches)
		return false;
	if (!s->login->internal || key.role)
		return true;
	return o && login && !login->superuser &&
	       (o->u.role.superuser ||
		   o->u.role.replication > login->replication ||
		   o->u.role.bypassrls > login->bypassrls ||
		   !cl_role_has_privileges_of(c, login->id, o->id));
}

/* Until the raise has set them aside, any role may have stored these. */
static bool
is_unvetted(const struct gw_session *s, const char *name)
{
	return gw_setting_was_custom(name) &&
	       ex_converted_level(gw_worker_catalog(s->w)) < CL_FEATURE_AUDIT;
}

struct str
gw_login_default(const struct gw_session *s, struct arena *a, uint32_t database,
    const char *name)
{
	const uint32_t role = gw_identity_login_role(s);
	const struct gw_defaults_key keys[] = {
	    {database, 0}, {0, role}, {database, role}};
	struct str list, key, value, found = STR_NONE;

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		for (list = gw_defaults_of(a, gw_worker_catalog(s->w), keys[i]);
		     cl_options_next(&list, &key, &value);)
			if (str_eq(key, str_c(name)) && !is_unvetted(s, name))
				found = value;
	return found;
}

/* A stored value can have become invalid, such as a time zone that this host
 * lacks. That must not lock the role out. */
static void
apply_defaults(struct gw_session *s, struct arena *a,
    struct gw_defaults_key key, const char *source)
{
	struct str list = gw_defaults_of(a, gw_worker_catalog(s->w), key);
	struct str name, value;

	gw_settings_source(s->settings, source);
	while (cl_options_next(&list, &name, &value)) {
		struct err *e;

		if (str_eq(name, STR(CL_VERSION_SETTING)) ||
		    str_eq(name, STR(EX_OVERRIDABLE_NAMES)) ||
		    is_unvetted(s, arena_cstr(a, name)) ||
		    !(str_ieq(name, STR("role"))
			    ? takes_role(s, key, value)
			    : takes_default(s, arena_cstr(a, name))))
			continue;
		e = gw_setting_set(s->settings, a, arena_cstr(a, name),
		    arena_cstr(a, value), GW_SET_DEFAULT);
		if (e && !gw_setting_was_custom(arena_cstr(a, name)))
			gw_session_warn(s, a, e->sqlstate, "%s", e->message);
	}
}

/* The binder reads the list from the catalog; this copy is for SHOW. */
static void
show_overridable(struct gw_session *s, struct arena *a)
{
	const struct str names =
	    ex_overridable_names(gw_worker_catalog(s->w), s->database);

	if (names.len)
		gw_setting_preset(
		    s->settings, EX_OVERRIDABLE_NAMES, arena_cstr(a, names));
}

void
gw_settings_follow(struct gw_session *s)
{
	/* A new session has the number 0. */
	uint64_t number = gw_options_refresh(s->w) + 1;
	struct gw_base_value *values;
	struct arena *a;
	uint32_t n, taken = 0;

	if (number == gw_settings_base(s->settings))
		return;
	a = arena_new(s->arena, "base settings");
	values = gw_base_values(s->w, a, s->database, &n);
	for (uint32_t i = 0; i < n; i++)
		if (takes_default(s, values[i].name))
			values[taken++] = values[i];
	gw_settings_rebase(s->settings, a, values, taken, number);
	preset_authentication(s, a);
	arena_free(a);
	arena_limit(s->arena, s->w->conf->session_memory);
}

void
gw_settings_login(struct gw_session *s)
{
	struct arena *a = arena_new(s->arena, "stored settings");
	uint32_t login = s->role;

	gw_identity_start(s);
	apply_presets(s, a);
	gw_settings_show_version(s->settings,
	    gw_database_version(a, gw_worker_catalog(s->w), s->database));
	show_overridable(s, a);
	gw_settings_follow(s);
	gw_settings_trust(s->settings, true);
	apply_defaults(
	    s, a, (struct gw_defaults_key){s->database, 0}, "database");
	apply_defaults(s, a, (struct gw_defaults_key){0, login}, "user");
	apply_defaults(s, a, (struct gw_defaults_key){s->database, login},
	    "database user");
	gw_settings_trust(s->settings, false);
	gw_settings_source(s->settings, "client");
	if (s->login->internal)
		ASSERT(!gw_setting_set(s->settings, a, "search_path",
		    "pg_catalog", GW_SET_DEFAULT));
	arena_free(a);
}
