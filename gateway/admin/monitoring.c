#include "gateway/admin/monitoring.h"

#include "base/log.h"
#include "base/log_text.h"
#include "cluster/monitor_login.h"
#include "gateway/admin/call.h"
#include "gateway/auth/ldap_login.h"
#include "gateway/auth/provider.h"
#include "gateway/session/login_rule.h"
#include "gateway/worker/worker.h"

#define LOGGED_MAX 400u

static struct err *
ask_directory(struct gw_worker *w, struct arena *a,
    const struct gw_hba_rule *rule, const struct http_login *login,
    uint64_t deadline_us, const char **reason)
{
	struct gw_ldap_login l = {.options = rule->ldap,
	    .client = GW_LDAP_MONITORING,
	    .user = login->user,
	    .password = login->password,
	    .deadline_us = deadline_us};
	struct err *e = gw_ldap_log_in(w->auth, w->world, a, &l);

	*reason = l.reason;
	return e;
}

static struct err *
check_token(struct gw_worker *w, struct gw_oauth_call *call,
    const struct gw_rules *rules, const struct gw_hba_rule *rule,
    const struct http_login *login)
{
	const char *identity;
	const enum gw_oauth_result result =
	    gw_oauth_verify(call, login->password, &identity);

	if (result == GW_OAUTH_OK && gw_login_maps(w, call->arena, rules,
					 rule->map, identity, login->user))
		return NULL;
	return ERR(call->arena,
	    result == GW_OAUTH_UNAVAILABLE
		? ERRCODE_UNABLE_TO_CONNECT
		: ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
	    "OAuth bearer authentication failed for user \"%.*s\"",
	    STR_FMT(login->user));
}

/* For a rule by which a directory or a provider vouches for the client. */
static struct err *
check_elsewhere(struct gw_worker *w, struct arena *a,
    const struct gw_rules *rules, const struct gw_hba_rule *rule,
    const struct http_login *login)
{
	struct gw_oauth_call call = {.auth = w->auth,
	    .world = w->world,
	    .arena = a,
	    .rule = rule->oauth,
	    .http = true,
	    .deadline_us =
		world_mono_us(w->world) + gw_auth_conf(w->auth)->timeout_us};
	struct err *e;
	struct buf b;

	if (rule->clientcert != GW_HBA_NO_CERT)
		return ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
		    "connection requires a valid client certificate");
	e = rule->ldap ? ask_directory(
			     w, a, rule, login, call.deadline_us, &call.reason)
		       : check_token(w, &call, rules, rule, login);
	if (!e)
		return cl_monitor_admit(a, gw_worker_catalog(w), login->user);
	buf_init(&b, a);
	log_put_text(&b, "user", login->user, LOGGED_MAX);
	log_put_text(&b, "reason",
	    str_c(call.reason ? call.reason : e->message), LOGGED_MAX);
	if (rule->ldap)
		LOG(w->world, LOG_WARN, "auth", "ldap_login_failed",
		    "hba_line=%u%s", rule->line, buf_cstr(&b));
	else
		LOG(w->world, LOG_WARN, "auth", "token_login_failed",
		    "hba_line=%u%s", rule->line, buf_cstr(&b));
	return e;
}

struct err *
gw_admin_monitoring_login(
    struct gw_worker *w, struct arena *a, const struct http_login *login)
{
	const struct gw_rules *rules = gw_auth_rules(w->auth, a);
	const struct gw_hba_rule *rule =
	    gw_admin_rule(w, a, rules, login->request, login->user);

	if (rule && (rule->ldap || rule->oauth))
		return check_elsewhere(w, a, rules, rule, login);
	return cl_monitor_login(
	    w->world, a, gw_worker_catalog(w), login->user, login->password);
}
