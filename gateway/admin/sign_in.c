#include "gateway/admin/sign_in.h"

#include "base/log_queue.h"
#include "gateway/auth/https.h"
#include "gateway/auth/provider.h"
#include "gateway/worker/worker.h"

#define LOGGED_MAX 400u
#define FIELD_MAX  4096u /* bytes of each value that goes to the provider */

/* A SQL client learns as much from the server's request for a token. */
static struct err *
prepare(struct gw_admin_call *c, struct gw_oauth_call *out)
{
	const struct http_request *r = http_request_of(c->exchange);
	struct gw_worker *w = c->host->worker;
	const struct gw_hba_rule *rule = gw_admin_rule(
	    w, c->arena, gw_auth_rules(w->auth, c->arena), r, c->in.role);

	*out = (struct gw_oauth_call){.auth = w->auth,
	    .world = w->world,
	    .arena = c->arena,
	    .rule = rule ? rule->oauth : NULL,
	    .http = true,
	    .deadline_us =
		world_mono_us(w->world) + gw_auth_conf(w->auth)->timeout_us};
	if (!r->private_channel)
		return err_hint(ERR(c->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				    "tokens are not sent to other hosts over "
				    "unencrypted HTTP"),
		    "Turn on tls.http.");
	if (out->rule && *out->rule->values[GW_OAUTH_CLIENT_ID])
		return NULL;
	return err_hint(
	    ERR(c->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		"role \"%.*s\" has no identity provider", STR_FMT(c->in.role)),
	    "It needs a rule of pg_hba.conf with the option client_id.");
}

static struct err *
failed(struct gw_admin_call *c, const struct gw_oauth_call *call,
    enum gw_oauth_result result)
{
	struct buf source, fields;

	buf_init(&source, c->arena);
	buf_str(&source, STR(" kind=logins"));
	log_put_host(&source, http_request_of(c->exchange)->peer);
	buf_init(&fields, c->arena);
	log_put_text(&fields, "user", c->in.role, LOGGED_MAX);
	log_put_text(&fields, "reason", str_c(call->reason), LOGGED_MAX);
	if (log_enabled(LOG_WARN) && log_admit(buf_view(&source), fields.len))
		log_queue(call->world, LOG_WARN, "auth", "sign_in_failed",
		    buf_view(&source), &fields);
	return result == GW_OAUTH_REFUSED
		   ? ERR(c->arena, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
			 "the identity provider has refused the code")
		   : ERR(c->arena, ERRCODE_UNABLE_TO_CONNECT,
			 "the identity provider is not available");
}

struct err *
gw_admin_sign_in_start(struct gw_admin_call *c)
{
	enum gw_oauth_result result;
	struct gw_oauth_call call;
	const char *const *option;
	const char *endpoint;
	struct buf query;

	TRY(prepare(c, &call));
	if ((result = gw_oauth_endpoint(&call, &endpoint)))
		return failed(c, &call, result);
	option = call.rule->values;
	buf_init(&query, c->arena);
	gw_form_put(&query, "response_type", STR("code"));
	gw_form_put(&query, "client_id", str_c(option[GW_OAUTH_CLIENT_ID]));
	gw_form_put(&query, "scope",
	    *option[GW_OAUTH_SCOPE] ? str_c(option[GW_OAUTH_SCOPE])
				    : STR("openid"));
	gw_form_put(&query, "audience", str_c(option[GW_OAUTH_AUDIENCE]));
	buf_str(&c->out, STR("\"url\":"));
	http_json_string(
	    &c->out, str_c(arena_printf(c->arena, "%s%c%s", endpoint,
			 strchr(endpoint, '?') ? '&' : '?', buf_cstr(&query))));
	return NULL;
}

struct err *
gw_admin_sign_in_finish(struct gw_admin_call *c)
{
	enum gw_oauth_result result;
	struct gw_oauth_call call;
	const char *token;

	if (c->in.code.len > FIELD_MAX || c->in.verifier.len > FIELD_MAX ||
	    c->in.redirect_uri.len > FIELD_MAX)
		return ERR(c->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "an argument is longer than %u bytes", FIELD_MAX);
	TRY(prepare(c, &call));
	result = gw_oauth_redeem(&call,
	    (struct gw_oauth_code){
		c->in.code, c->in.verifier, c->in.redirect_uri},
	    &token);
	if (result)
		return failed(c, &call, result);
	buf_str(&c->out, STR("\"token\":"));
	http_json_string(&c->out, str_c(token));
	return NULL;
}
