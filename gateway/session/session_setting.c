/* Session parameters as statements see them: SET, SHOW, set_config() and
 * current_setting() go through these functions. */
#include "cluster/roles.h"
#include "gateway/session/identity.h"
#include "gateway/session/nested.h"
#include "gateway/session/session_int.h"
#include "gateway/session/text_objects.h"
#include "gateway/settings/program_options.h"
#include "gateway/settings/settings_checks.h"
#include "gateway/settings/settings_info.h"
#include "sql/bind/compatibility.h"

const char *
gw_session_show(const struct gw_session *s, struct arena *a, const char *name)
{
	struct conf_state option;
	const char *value;

	/* Outside a block, a statement's transaction has the defaults. */
	if (s->txn == GW_TXN_IDLE && gw_txn_is_property(name))
		name = arena_printf(a, "default_%s", name);
	value = gw_setting_get(s->settings, name);
	if (value ||
	    !gw_option_state(s->w, a, gw_option_name(a, name), &option))
		return value;
	/* As in pg_settings, the options do not exist for other roles. */
	return s->superuser ||
		       cl_role_has_privileges_in(gw_worker_catalog(s->w),
			   s->database, s->role, CL_ROLE_READ_ALL_SETTINGS)
		   ? option.text
		   : NULL;
}

/* PostgreSQL refuses these values. Earlier releases accepted them, so programs,
 * stored routines and dumps get only a warning. */
static void
warn_if_invalid(
    struct gw_session *s, struct arena *a, const char *name, const char *value)
{
	struct err *e = gw_check_storage_setting(a, name, value);

	if (!e)
		e = gw_check_plpgsql_setting(a, name, value);
	if (e)
		gw_session_warn(s, a, e->sqlstate, "%s", e->message);
}

/* Under version 15 and in 0.4.0, RESET changes a transaction's mode at any
 * time. */
static bool
checks_reset(const struct gw_session *s)
{
	const struct gw_derived *d = gw_settings_derived(s->settings);

	return d->postgres >= 17 &&
	       (!d->compat_level || d->compat_level > SQL_RELEASE_10);
}

struct err *
gw_session_excuse(
    struct gw_session *s, struct arena *a, const char *name, struct err *e)
{
	const uint32_t level = gw_settings_derived(s->settings)->compat_level;

	if (!e || !gw_setting_was_custom(name) ||
	    ((!level || level > SQL_RELEASE_11) &&
		gw_level(s->w) > SQL_RELEASE_11))
		return e;
	gw_session_warn(
	    s, a, e->sqlstate, "%s; the value has no effect", e->message);
	return NULL;
}

struct err *
gw_session_set(struct gw_session *s, struct arena *a, const char *name,
    const char *value, bool local)
{
	if (gw_identity_definer(s) &&
	    (str_ieq(str_c(name), STR("role")) ||
		str_ieq(str_c(name), STR("session_authorization"))))
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "cannot set parameter \"%s\" within security-definer "
		    "function",
		    name);
	if (s->txn != GW_TXN_IDLE && gw_txn_is_property(name) &&
	    (value || checks_reset(s)))
		return gw_txn_property(s, a, name, value);
	if (value)
		warn_if_invalid(s, a, name, value);
	if (value && str_ieq(str_c(name), STR("default_text_search_config")))
		TRY(gw_qualify_search_config(s, a, &value));
	return gw_session_excuse(s, a, name,
	    gw_setting_set(s->settings, a, name, value,
		local ? GW_SET_LOCAL : GW_SET_SESSION));
}

void
gw_portal_load_settings(struct gw_portal *p)
{
	struct ex_env now, *ex = &p->ex;
	struct sql_env env;
	uint32_t path[16];

	p->run->settings_differ = p->run->checked_settings &&
				  p->run->checked_settings !=
				      gw_settings_digest(p->session->settings);
	gw_session_env(p->session, p->plan->catalog, &now, path, &env);
	ex->datestyle = now.datestyle;
	ex->dateorder = now.dateorder;
	ex->intervalstyle = now.intervalstyle;
	ex->timezone = now.timezone;
	ex->extra_float_digits = now.extra_float_digits;
	ex->bytea_escape = now.bytea_escape;
	ex->quote_all = now.quote_all;
	ex->null_word = now.null_word;
	ex->currency = now.currency;
	/* The portal may outlast the code that runs as another role. */
	if (gw_identity_definer(p->session))
		return;
	ex->user = now.user;
	ex->session_user = now.session_user;
	ex->schema = now.schema;
}

void
gw_session_settings_changed(struct gw_session *s)
{
	/* A routine's own expression: the statement learns at its return. */
	if (s->nesting.routine && s->nesting.routine->stmt == s->stmt)
		return;
	for (struct gw_portal *p = s->nesting.portal; p; p = p->inner)
		if (p->run->opened)
			gw_portal_load_settings(p);
}

struct err *
gw_session_setting(void *arg, struct arena *a, struct ex_setting *call)
{
	struct gw_session *s = gw_session_of(arg);
	const char *value;

	if (call->set && s->txn == GW_TXN_IDLE && !s->sets_config) {
		gw_settings_txn_begin(s->settings);
		s->sets_config = true;
	}
	if (call->set) {
		TRY(gw_session_set(s, a, call->name, call->value, call->local));
		gw_session_settings_changed(s);
	}
	value = gw_session_show(s, a, call->name);
	call->value = value ? arena_strdup(a, value) : NULL;
	return NULL;
}

void
gw_session_settings_end(struct gw_session *s, bool succeeded)
{
	if (s->sets_config && s->txn == GW_TXN_IDLE)
		gw_settings_txn_end(s->settings, succeeded);
	s->sets_config = false;
}
