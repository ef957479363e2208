/* Finds the rule for a client, and runs the rule's authentication method. */
#include <pwd.h>

#include "base/http.h"
#include "base/tls.h"
#include "cluster/password.h"
#include "cluster/roles.h"
#include "gateway/auth/ldap_login.h"
#include "gateway/auth/provider.h"
#include "gateway/session/cached_roles.h"
#include "gateway/session/context.h"
#include "gateway/session/login.h"
#include "gateway/session/login_rule.h"
#include "wire/oauth.h"
#include "wire/scram.h"

#define REFUSED(a, ...)                                                        \
	ERR((a), ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION, __VA_ARGS__)

static const struct cl_role *
find_role(const struct gw_session *s, struct str name)
{
	const struct cl_object *o =
	    cl_find_name(gw_worker_catalog(s->w), CL_ROLE, 0, name);

	return o ? &o->u.role : NULL;
}

/* ---- rules ---- */

struct member {
	const struct gw_worker *worker;
	struct str name;
};

static bool
in_role(void *arg, struct str name)
{
	const struct member *m = arg;
	const struct cl_catalog *c = gw_worker_catalog(m->worker);
	const struct cl_object *user = cl_find_name(c, CL_ROLE, 0, m->name);
	const struct cl_object *group = cl_find_name(c, CL_ROLE, 0, name);

	return user && group && cl_role_reaches(c, user->id, group->id);
}

const struct gw_hba_rule *
gw_login_match(const struct gw_worker *w, struct arena *a,
    const struct gw_rules *rules, const struct gw_login_client *c)
{
	struct gw_hba_client client = {.encrypted = c->encrypted,
	    .unix_socket = str_has_prefix(str_c(c->peer), STR("unix")),
	    .database = c->database,
	    .user = {c->user, in_role, &(struct member){w, c->user}}};

	return cidr_of_endpoint(c->peer, &client.address) || client.unix_socket
		   ? gw_hba_match(a, &rules->hba, &client)
		   : NULL;
}

/* The client's address as messages show it. */
static const char *
host_of(const struct gw_session *s, struct arena *a)
{
	const char *peer = stream_peer(s->stream);
	const char *host = peer + (*peer == '[');
	struct cidr address;

	if (!cidr_of_endpoint(peer, &address))
		return "[local]";
	return arena_cstr(
	    a, str_of(host, strcspn(host, host == peer ? ":" : "]")));
}

bool
gw_login_trusted(const struct gw_session *s)
{
	const struct gw_auth_conf *c = gw_auth_conf(s->login->auth);

	return !*c->hba_file && c->trust_local && !s->login->http &&
	       stream_peer_is_local(s->stream);
}

static struct err *
find_rule(struct gw_session *s, struct arena *a, const struct gw_rules *rules,
    struct str database, struct gw_hba_rule *out)
{
	struct gw_login *l = s->login;
	struct gw_login_client client = {
	    stream_peer(s->stream), l->encrypted, l->user, database};
	const struct gw_hba_rule *r =
	    rules ? gw_login_match(s->w, a, rules, &client) : NULL;

	*out = (struct gw_hba_rule){
	    .method = gw_login_trusted(s) ? GW_HBA_TRUST : GW_HBA_SCRAM};
	if (r)
		*out = (struct gw_hba_rule){.line = r->line,
		    .method = r->method,
		    .clientcert = r->clientcert,
		    .by_dn = r->by_dn,
		    .map = arena_str(a, r->map),
		    .ldap = r->ldap,
		    .oauth = r->oauth};
	if (rules && (!r || r->method == GW_HBA_REJECT))
		return REFUSED(a,
		    "%s for host \"%s\", user \"%.*s\", database \"%.*s\", %s",
		    r ? "pg_hba.conf rejects connection"
		      : "no pg_hba.conf entry",
		    host_of(s, a), STR_FMT(l->user), STR_FMT(database),
		    l->encrypted ? "SSL encryption" : "no encryption");
	/* An HTTP request always presents a password or a token, and never a
	 * certificate.
	 */
	if (l->http && !out->ldap && !out->oauth)
		out->method = GW_HBA_PASSWORD;
	return NULL;
}

static bool
uses_password(enum gw_hba_method m)
{
	return m == GW_HBA_SCRAM || m == GW_HBA_MD5 || m == GW_HBA_PASSWORD;
}

/* Whether a client that has passed rule `had` would pass rule `next`. */
static bool
covers(const struct gw_hba_rule *had, const struct gw_hba_rule *next)
{
	if (next->clientcert > had->clientcert)
		return false;
	if ((next->clientcert == GW_HBA_VERIFY_FULL ||
		next->method == GW_HBA_PEER || next->oauth) &&
	    (next->by_dn != had->by_dn || !str_eq(next->map, had->map)))
		return false;
	return next->method == GW_HBA_TRUST || next->method == had->method ||
	       (uses_password(next->method) && uses_password(had->method));
}

/* Equal for rules that admit the same users, and empty without LDAP or tokens.
 */
static struct str
directory_of(struct arena *a, const struct gw_hba_rule *r)
{
	struct str options[GW_LDAP_SHOWN_MAX + GW_OAUTH_OPTIONS];
	uint32_t n = r->ldap    ? gw_ldap_show(a, r->ldap, options)
		     : r->oauth ? gw_oauth_show(a, r->oauth, options)
				: 0;
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < n; i++)
		buf_lenstr(&b, options[i]);
	return buf_view(&b);
}

struct err *
gw_login_recheck(struct gw_session *s, struct arena *a, struct str database)
{
	struct gw_hba_rule next;

	TRY(find_rule(s, a, gw_auth_rules(s->login->auth, a), database, &next));
	if (covers(&s->login->rule, &next) &&
	    (!(next.ldap || next.oauth) ||
		str_eq(directory_of(a, &next), s->login->directory)))
		return NULL;
	return err_hint(
	    REFUSED(a,
		"pg_hba.conf requires a different authentication for "
		"database \"%.*s\"",
		STR_FMT(database)),
	    "Open a new connection to that database.");
}

/* ---- passwords ---- */

/* The client cannot tell the reasons apart. */
static struct err *
failed(struct gw_session *s, const char *reason)
{
	struct gw_login *l = s->login;
	enum gw_hba_method m = l->rule.method;

	l->reason = reason;
	if (uses_password(m))
		return ERR(l->arena, ERRCODE_INVALID_PASSWORD,
		    "password authentication failed for user \"%.*s\"",
		    STR_FMT(l->user));
	return REFUSED(l->arena, "%s authentication failed for user \"%.*s\"",
	    m == GW_HBA_CERT                       ? "certificate"
	    : m == GW_HBA_PEER                     ? "Peer"
	    : m == GW_HBA_OAUTH || m == GW_HBA_JWT ? "OAuth bearer"
						   : "\"trust\"",
	    STR_FMT(l->user));
}

static struct err *
scram(struct gw_session *s, struct str verifier, bool *ok)
{
	struct gw_login *l = s->login;
	struct str body, mechanism, data, reply;
	const struct tls_info *tls = stream_tls(s->stream);
	struct str binding = tls ? tls->end_point_hash : STR_NONE;
	uint8_t nonce[WIRE_SCRAM_NONCE];
	struct wire_scram *x;
	struct buf mock;

	world_random(s->world, nonce, sizeof nonce);
	buf_init(&mock, l->arena);
	buf_str(&mock, gw_worker_mock_secret(s->w));
	buf_str(&mock, l->user);
	x = wire_scram_new(l->arena, verifier, buf_view(&mock), nonce);
	if (binding.len)
		wire_auth_sasl_plus(&s->out);
	else
		wire_auth_sasl(&s->out);
	TRY(gw_login_read(s, &body));
	TRY(wire_sasl_first_read(l->arena, body, &mechanism, &data));
	TRY(wire_scram_choose(x, mechanism, binding));
	TRY(wire_scram_first(x, data, &reply));
	wire_auth_sasl_continue(&s->out, reply);
	TRY(gw_login_read(s, &body));
	TRY(wire_scram_final(x, body, &reply, ok));
	if (*ok)
		wire_auth_sasl_final(&s->out, reply);
	return NULL;
}

struct comparison {
	struct str verifier, password;
	bool ok;
};

static void
compare(void *arg)
{
	struct comparison *c = arg;

	c->ok = cl_password_matches(c->verifier, c->password);
}

static struct err *
read_cleartext(struct gw_session *s, struct str *password)
{
	struct str body;
	struct cur in;

	wire_auth_cleartext(&s->out);
	TRY(gw_login_read(s, &body));
	in = cur_of(body);
	*password = cur_cstr(&in);
	if (!cur_done(&in))
		return ERR(s->login->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "invalid password packet size");
	return NULL;
}

static struct err *
cleartext(struct gw_session *s, struct str verifier, bool *ok)
{
	struct comparison c = {.verifier = verifier};

	TRY(read_cleartext(s, &c.password));
	fiber_compute(s->world, compare, &c);
	*ok = c.ok;
	return NULL;
}

static bool
expired(const struct gw_session *s, const struct cl_role *role)
{
	return cl_role_expired(role, (int64_t)world_wall_us(s->world));
}

static struct err *
check_password(struct gw_session *s)
{
	struct gw_login *l = s->login;
	const struct cl_role *role = find_role(s, l->user);
	struct str verifier = role && !expired(s, role)
				  ? arena_str(l->arena, role->verifier)
				  : STR_NONE;
	bool ok = false;

	TRY(l->rule.method == GW_HBA_PASSWORD ? cleartext(s, verifier, &ok)
					      : scram(s, verifier, &ok));
	/* The role may have changed while the client answered. */
	role = find_role(s, l->user);
	if (!role)
		return failed(s, "the role does not exist");
	if (!role->verifier.len)
		return failed(s, "the role has no password");
	if (expired(s, role))
		return failed(s, "the password has expired");
	if (!ok || !str_eq(role->verifier, verifier))
		return failed(s, "the password does not match");
	return NULL;
}

/* ---- names that others vouch for ---- */

/* The first method that identifies the client gives SYSTEM_USER. */
static void
note_identity(struct gw_session *s, struct str name)
{
	struct gw_login *l = s->login;

	if (!l->system_user && l->rule.method != GW_HBA_TRUST)
		l->system_user = arena_printf(s->arena, "%s:%.*s",
		    gw_hba_method_name(l->rule.method), STR_FMT(name));
}

bool
gw_login_maps(const struct gw_worker *w, struct arena *a,
    const struct gw_rules *rules, struct str map, const char *name,
    struct str user)
{
	return gw_ident_allows(&rules->ident, a, map, str_c(name),
	    &(struct gw_auth_user){user, in_role, &(struct member){w, user}});
}

static struct err *
check_name(struct gw_session *s, const struct gw_rules *rules, const char *name)
{
	struct gw_login *l = s->login;

	note_identity(s, str_c(name));
	if (gw_login_maps(s->w, l->arena, rules, l->rule.map, name, l->user))
		return NULL;
	if (l->rule.map.len)
		return failed(s, arena_printf(l->arena,
				     "no match in map \"%.*s\" for \"%s\"",
				     STR_FMT(l->rule.map), name));
	return failed(s, arena_printf(l->arena,
			     "the client has authenticated as \"%s\"", name));
}

static struct err *
need_certificate(struct gw_session *s)
{
	const struct tls_info *tls = stream_tls(s->stream);

	if (!s->login->http && !tls_process()->client_ca)
		return err_hint(ERR(s->login->arena, ERRCODE_CONFIG_FILE_ERROR,
				    "client certificates can only be checked "
				    "if a root certificate store is available"),
		    "Set tls.client_ca_file on the gateway.");
	if (!tls || !tls->peer_dn)
		return REFUSED(s->login->arena,
		    "connection requires a valid client certificate");
	return NULL;
}

static struct err *
check_subject(struct gw_session *s, const struct gw_rules *rules)
{
	const struct tls_info *tls = stream_tls(s->stream);
	const char *name =
	    s->login->rule.by_dn ? tls->peer_dn_rfc2253 : tls->peer_cn;

	return name ? check_name(s, rules, name)
		    : failed(s,
			  "the client certificate has no single common name");
}

struct system_user {
	uint32_t uid;
	char strings[4096];
	struct passwd entry, *found;
};

static void
look_up_user(void *arg)
{
	struct system_user *u = arg;

	if (getpwuid_r(u->uid, &u->entry, u->strings, sizeof u->strings,
		&u->found) != 0)
		u->found = NULL;
}

static struct err *
check_peer(struct gw_session *s, const struct gw_rules *rules)
{
	struct system_user *u = NEW(s->login->arena, struct system_user);

	if (!stream_peer_uid(s->stream, &u->uid))
		return failed(s, "could not get the client's system user");
	/* The user database may be on the network. */
	fiber_compute(s->world, look_up_user, u);
	return u->found ? check_name(s, rules, u->found->pw_name)
			: failed(s, "the client's system user has no name");
}

/* The role's own password and its expiry do not count. */
static struct err *
check_directory(struct gw_session *s)
{
	struct gw_login *l = s->login;
	struct gw_ldap_login login = {.options = l->rule.ldap,
	    .client = l->http ? GW_LDAP_ADMIN_API : GW_LDAP_SQL,
	    .user = l->user,
	    .deadline_us = l->deadline_us};
	struct err *e;

	l->directory = arena_str(s->arena, directory_of(l->arena, &l->rule));
	TRY(read_cleartext(s, &login.password));
	e = gw_ldap_log_in(l->auth, s->world, l->arena, &login);
	l->reason = login.reason;
	if (!e)
		note_identity(s, str_c(login.identity));
	return e;
}

/* ---- tokens ---- */

static struct err *
read_bearer(struct gw_session *s, struct str *token)
{
	struct arena *a = s->login->arena;
	struct str body, mechanism, data;

	wire_auth_oauth(&s->out);
	TRY(gw_login_read(s, &body));
	TRY(wire_sasl_first_read(a, body, &mechanism, &data));
	if (!str_eq(mechanism, STR(WIRE_OAUTH)))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "client selected an invalid SASL authentication mechanism");
	/* The client may leave its first message for a further round. */
	if (!data.p) {
		wire_auth_sasl_continue(&s->out, STR(""));
		TRY(gw_login_read(s, &data));
	}
	return wire_oauth_read(a, data, token);
}

/* Tells the client where it can get a token. */
static struct err *
name_provider(struct gw_session *s)
{
	const struct gw_oauth *rule = s->login->rule.oauth;
	struct buf json;
	struct str end;

	buf_init(&json, s->login->arena);
	buf_str(&json,
	    STR("{\"status\":\"invalid_token\",\"openid-configuration\":"));
	http_json_string(&json, str_c(rule->advertised));
	buf_str(&json, STR(",\"scope\":"));
	http_json_string(&json, str_c(rule->values[GW_OAUTH_SCOPE]));
	buf_u8(&json, '}');
	wire_auth_sasl_continue(&s->out, buf_view(&json));
	TRY(gw_login_read(s, &end));
	return str_eq(end, WIRE_OAUTH_END)
		   ? NULL
		   : ERR(s->login->arena, ERRCODE_PROTOCOL_VIOLATION,
			 "malformed " WIRE_OAUTH " message");
}

/* If the provider is down, HTTP clients get 08001, so that they keep their
 * token. The role's own password and its expiry do not count. */
static struct err *
check_token(struct gw_session *s, const struct gw_rules *rules)
{
	struct gw_login *l = s->login;
	const bool sasl = l->rule.method == GW_HBA_OAUTH && !l->http;
	struct gw_oauth_call call = {.auth = l->auth,
	    .world = s->world,
	    .arena = l->arena,
	    .rule = l->rule.oauth,
	    .http = l->http,
	    .deadline_us = l->deadline_us};
	enum gw_oauth_result result;
	const char *identity = NULL;
	struct str token = STR_NONE;
	struct err *e;

	if (!l->http && !l->encrypted && !stream_peer_is_local(s->stream))
		return err_hint(
		    REFUSED(l->arena, "a token requires SSL encryption (TLS)"),
		    "Connect with sslmode=verify-full.");
	l->directory = arena_str(s->arena, directory_of(l->arena, &l->rule));
	TRY(sasl ? read_bearer(s, &token) : read_cleartext(s, &token));
	l->only_asks = sasl && !token.len;
	result = gw_oauth_verify(&call, token, &identity);
	if (result == GW_OAUTH_OK)
		return check_name(s, rules, identity);
	e = failed(s, call.reason);
	if (result == GW_OAUTH_UNAVAILABLE)
		err_detail(e, "The identity provider is not available.");
	if (result == GW_OAUTH_UNAVAILABLE && l->http)
		memcpy(
		    e->sqlstate, ERRCODE_UNABLE_TO_CONNECT, sizeof e->sqlstate);
	if (sasl)
		TRY(name_provider(s));
	return e;
}

static struct err *
run_method(struct gw_session *s, const struct gw_rules *rules)
{
	const struct gw_hba_rule *r = &s->login->rule;

	ASSERT(r->method != GW_HBA_REJECT);
	if (r->clientcert != GW_HBA_NO_CERT)
		TRY(need_certificate(s));
	if (uses_password(r->method)) {
		TRY(check_password(s));
		note_identity(s, s->login->user);
	}
	if (r->method == GW_HBA_LDAP)
		TRY(check_directory(s));
	if (r->oauth)
		TRY(check_token(s, rules));
	if (r->method == GW_HBA_PEER)
		TRY(check_peer(s, rules));
	return r->clientcert == GW_HBA_VERIFY_FULL ? check_subject(s, rules)
						   : NULL;
}

const char *
gw_session_system_user(const struct gw_session *s)
{
	return s->login ? s->login->system_user : NULL;
}

struct err *
gw_login_authenticate(struct gw_session *s)
{
	struct gw_login *l = s->login;
	const struct gw_rules *rules = gw_auth_rules(l->auth, l->arena);
	const bool is_job = l->local && !l->applies && !l->launches;
	const struct cl_role *role;

	l->rule.method = GW_HBA_TRUST;
	if (is_job)
		TRY(gw_cached_roles_check_login(s, l->arena, false));
	if (!l->local) {
		TRY(find_rule(s, l->arena, rules, s->database_name, &l->rule));
		l->rule.map = arena_str(s->arena, l->rule.map);
		TRY(gw_cached_roles_check_login(
		    s, l->arena, uses_password(l->rule.method)));
		TRY(run_method(s, rules));
		l->rule.ldap = NULL;
		l->rule.oauth = NULL;
	}
	wire_auth_ok(&s->out);
	role = find_role(s, l->user);
	if (!role)
		return REFUSED(
		    l->arena, "role \"%.*s\" does not exist", STR_FMT(l->user));
	if (!role->login && (is_job || !l->local))
		return REFUSED(l->arena,
		    "role \"%.*s\" is not permitted to log in",
		    STR_FMT(l->user));
	l->role = s->role = role->id;
	s->superuser = role->superuser;
	return NULL;
}
