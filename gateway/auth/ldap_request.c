/* libldap's timeouts cover neither the TLS handshake nor a message that stops
 * halfway. So this file sets none, and gives libldap a socket that is shut down
 * when the login stops waiting. */
#include "gateway/auth/ldap_request.h"

#include <ldap.h>
#include <openldap.h>
#include <pthread.h>
#include <unistd.h>

#include "base/blocking.h"

#define MESSAGE_MAX (1u << 20)
/* A second entry shows that the user's name is ambiguous. */
#define ENTRIES_MAX 2

struct conversation {
	struct gw_ldap_request *request;
	LDAP *ld;
	uint32_t n_entries; /* of the search */
	const char *found;  /* the name of its last entry */
};

/* libldap initializes itself and its TLS library on first use, and that is not
 * thread-safe. */
static void
initialize(void)
{
	LDAP *ld = NULL;
	int server = 0;

	if (ldap_initialize(&ld, NULL) != LDAP_SUCCESS)
		return;
	(void)ldap_set_option(ld, LDAP_OPT_X_TLS_NEWCTX, &server);
	(void)ldap_unbind_ext(ld, NULL, NULL);
}

static pthread_once_t initialized = PTHREAD_ONCE_INIT;

/* Returns whether `code` is success, and otherwise records the verdict. */
static bool
succeeded(struct conversation *c, int code, const char *step)
{
	struct gw_ldap_request *r = c->request;
	char *detail = NULL;

	if (code == LDAP_SUCCESS)
		return true;
	if (c->ld)
		(void)ldap_get_option(
		    c->ld, LDAP_OPT_DIAGNOSTIC_MESSAGE, &detail);
	r->verdict = (LDAP_API_ERROR(code) && code != LDAP_FILTER_ERROR) ||
			     code == LDAP_BUSY || code == LDAP_UNAVAILABLE
			 ? GW_LDAP_UNAVAILABLE
			 : GW_LDAP_REFUSED;
	r->why =
	    arena_printf(r->arena, "%s: %s%s%s", step, ldap_err2string(code),
		detail && *detail ? ": " : "", detail ? detail : "");
	ldap_memfree(detail);
	return false;
}

static void
note_entry(struct conversation *c, LDAPMessage *m)
{
	char *dn = ldap_get_dn(c->ld, m);

	if (++c->n_entries < ENTRIES_MAX)
		c->found = arena_strdup(c->request->arena, dn ? dn : "");
	ldap_memfree(dn);
}

/* Returns the result code of the request `id`. It holds one message at a time,
 * however many the server sends. */
static int
await_result(struct conversation *c, int id, ber_tag_t expected)
{
	while (c->n_entries < ENTRIES_MAX) {
		LDAPMessage *m = NULL;
		int type = ldap_result(c->ld, id, LDAP_MSG_ONE, NULL, &m);
		int code = LDAP_DECODING_ERROR;

		if (type <= 0)
			return LDAP_SERVER_DOWN;
		if (expected == LDAP_RES_SEARCH_RESULT &&
		    (type == LDAP_RES_SEARCH_ENTRY ||
			type == LDAP_RES_SEARCH_REFERENCE)) {
			if (type == LDAP_RES_SEARCH_ENTRY)
				note_entry(c, m);
			ldap_msgfree(m);
			continue;
		}
		if ((ber_tag_t)type != expected ||
		    ldap_parse_result(c->ld, m, &code, NULL, NULL, NULL, NULL,
			0) != LDAP_SUCCESS)
			code = LDAP_DECODING_ERROR;
		ldap_msgfree(m);
		return code;
	}
	return LDAP_SIZELIMIT_EXCEEDED;
}

/* ---- connecting ---- */

/* libldap's shared TLS context reads its files only once. With a context for
 * each connection, new certificates and revocations apply at once. */
static bool
load_tls_files(LDAP *ld)
{
	static const int texts[] = {LDAP_OPT_X_TLS_CACERTFILE,
	    LDAP_OPT_X_TLS_CACERTDIR, LDAP_OPT_X_TLS_CERTFILE,
	    LDAP_OPT_X_TLS_KEYFILE, LDAP_OPT_X_TLS_CRLFILE,
	    LDAP_OPT_X_TLS_CIPHER_SUITE, LDAP_OPT_X_TLS_ECNAME};
	int minimum = 0, server = 0;
	bool ok = true;

	for (size_t i = 0; ok && i < sizeof texts / sizeof *texts; i++) {
		char *value = NULL;

		if (ldap_get_option(NULL, texts[i], &value) == 0 && value)
			ok = ldap_set_option(ld, texts[i], value) == 0;
		ldap_memfree(value);
	}
	if (ok && !ldap_get_option(NULL, LDAP_OPT_X_TLS_PROTOCOL_MIN, &minimum))
		ok =
		    !ldap_set_option(ld, LDAP_OPT_X_TLS_PROTOCOL_MIN, &minimum);
	return ok && ldap_set_option(ld, LDAP_OPT_X_TLS_NEWCTX, &server) == 0;
}

static bool
secure(struct conversation *c)
{
	int id, code = LDAP_SUCCESS;

	if (!load_tls_files(c->ld))
		return succeeded(c, LDAP_LOCAL_ERROR,
		    "could not load the TLS files that ldap.conf names");
	if (c->request->start_tls) {
		code = ldap_start_tls(c->ld, NULL, NULL, &id);
		if (code == LDAP_SUCCESS)
			code = await_result(c, id, LDAP_RES_EXTENDED);
	}
	return succeeded(c, code, "could not start TLS") &&
	       succeeded(c, ldap_install_tls(c->ld),
		   "the TLS handshake failed, or the server's certificate is "
		   "not trusted for this host name");
}

static bool
open_connection(struct conversation *c)
{
	struct gw_ldap_request *r = c->request;
	int fd = blocking_connect(&r->why), version = LDAP_VERSION3, code;
	ber_len_t limit = MESSAGE_MAX;
	Sockbuf *sb = NULL;

	if (fd < 0)
		return false;
	/* The certificate must carry the host name of this URL. */
	code = ldap_init_fd(fd, LDAP_PROTO_TCP,
	    arena_printf(
		r->arena, "%s://%s", r->ldaps ? "ldaps" : "ldap", r->address),
	    &c->ld);
	if (code != LDAP_SUCCESS)
		close(fd);
	/* A referral would open a connection that nothing interrupts, to a
	 * server that the rule does not name. */
	else if (ldap_set_option(c->ld, LDAP_OPT_PROTOCOL_VERSION, &version) ||
		 ldap_set_option(c->ld, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) ||
		 ldap_get_option(c->ld, LDAP_OPT_SOCKBUF, &sb) ||
		 ber_sockbuf_ctrl(sb, LBER_SB_OPT_SET_MAX_INCOMING, &limit) !=
		     1)
		code = LDAP_LOCAL_ERROR;
	return succeeded(c, code, "could not initialize libldap") &&
	       (!(r->ldaps || r->start_tls) || secure(c));
}

/* ---- asking ---- */

static bool
bind_as(struct conversation *c, const char *dn, const char *password)
{
	struct arena *a = c->request->arena;
	struct berval secret = {strlen(password), arena_strdup(a, password)};
	int id, code = ldap_sasl_bind(
		    c->ld, dn, LDAP_SASL_SIMPLE, &secret, NULL, NULL, &id);

	if (code == LDAP_SUCCESS)
		code = await_result(c, id, LDAP_RES_BIND);
	return succeeded(
	    c, code, arena_printf(a, "could not bind as \"%s\"", dn));
}

static bool
find_user(struct conversation *c)
{
	struct gw_ldap_request *r = c->request;
	char none[] = LDAP_NO_ATTRS, *attributes[] = {none, NULL};
	const char *step = arena_printf(r->arena, "search for %s", r->filter);
	const char *problem = NULL;
	int id, code;

	if (!bind_as(c, r->search_dn, r->search_password))
		return false;
	code = ldap_search_ext(c->ld, r->base_dn, r->scope, r->filter,
	    attributes, 0, NULL, NULL, NULL, ENTRIES_MAX, &id);
	if (code == LDAP_SUCCESS)
		code = await_result(c, id, LDAP_RES_SEARCH_RESULT);
	if (code == LDAP_SIZELIMIT_EXCEEDED)
		problem = "the user is not unique";
	else if (!succeeded(c, code, step))
		return false;
	else if (!c->found)
		problem = "the user does not exist";
	/* A bind with an empty name may succeed as an anonymous one. */
	else if (!*c->found || !str_utf8(str_c(c->found), NULL))
		problem = "the entry has an invalid name";
	else
		r->dn = c->found;
	if (problem) {
		r->verdict = GW_LDAP_REFUSED;
		r->why = arena_printf(r->arena, "%s: %s", step, problem);
	}
	return !problem;
}

void
gw_ldap_ask(void *request)
{
	struct gw_ldap_request *r = request;
	struct conversation c = {.request = r};

	ASSERT(*r->password);
	pthread_once(&initialized, initialize);
	if (!open_connection(&c))
		r->verdict = GW_LDAP_UNAVAILABLE;
	else if ((r->dn || find_user(&c)) && bind_as(&c, r->dn, r->password))
		r->verdict = GW_LDAP_ACCEPTED;
	if (c.ld)
		(void)ldap_unbind_ext(c.ld, NULL, NULL);
}

void
gw_ldap_discover(void *discovery)
{
	struct gw_ldap_discovery *d = discovery;
	char *domain = NULL, *list = NULL;

	pthread_once(&initialized, initialize);
	if (ldap_dn2domain(d->base_dn, &domain) == 0 && domain &&
	    ldap_domain2hostlist(domain, &list) == LDAP_SUCCESS && list)
		d->servers = arena_strdup(d->arena, list);
	ldap_memfree(list);
	ldap_memfree(domain);
}
