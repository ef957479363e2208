#include "gateway/admin/monitoring.h"

#include "base/log.h"
#include "base/log_text.h"
#include "cluster/monitor_login.h"
#include "gateway/admin/call.h"
#include "gateway/auth/ldap_login.h"
#include "gateway/session/login_rule.h"
#include "gateway/worker/worker.h"

#define LOGGED_MAX 400u

static struct err *
check_at_directory(struct gw_worker *w, struct arena *a,
    const struct gw_hba_rule *rule, const struct http_login *login)
{
	struct gw_ldap_login l = {.options = rule->ldap,
	    .client = GW_LDAP_MONITORING,
	    .user = login->user,
	    .password = login->password,
	    .deadline_us =
		world_mono_us(w->world) + gw_auth_conf(w->auth)->timeout_us};
	struct err *e;
	struct buf b;

	if (rule->clientcert != GW_HBA_NO_CERT)
		return ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
		    "connection requires a valid client certificate");
	e = gw_ldap_log_in(w->auth, w->world, a, &l);
	if (!e)
		return cl_monitor_admit(a, gw_worker_catalog(w), login->user);
	buf_init(&b, a);
	log_put_text(&b, "user", login->user, LOGGED_MAX);
	log_put_text(
	    &b, "reason", str_c(l.reason ? l.reason : e->message), LOGGED_MAX);
	LOG(w->world, LOG_WARN, "auth", "ldap_login_failed", "hba_line=%u%s",
	    rule->line, buf_cstr(&b));
	return e;
}

struct err *
gw_admin_monitoring_login(
    struct gw_worker *w, struct arena *a, const struct http_login *login)
{
	const struct cl_catalog *c = gw_worker_catalog(w);
	const struct gw_rules *rules = gw_auth_rules(w->auth, a);
	const struct gw_hba_rule *rule = NULL;

	if (rules && c && cl_catalog_cluster(c))
		rule = gw_login_match(w, a, rules,
		    &(struct gw_login_client){.peer = login->request->peer,
			.encrypted = login->request->encrypted,
			.user = login->user,
			.database =
			    gw_admin_default_database(a, c, login->user)});
	if (rule && rule->method == GW_HBA_LDAP)
		return check_at_directory(w, a, rule, login);
	return cl_monitor_login(w->world, a, c, login->user, login->password);
}
