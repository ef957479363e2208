/* From the tls.* settings to the contexts of the process. */
#include "base/tls_int.h"

#include <strings.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/real_int.h"
#include "base/tls_trust.h"

#define DAY_SECS       86400
#define WARN_DAYS_LEFT 14

/* Written before threads start. */
static struct tls_process process;

const struct tls_process *
tls_process(void)
{
	return &process;
}

void
tls_process_set(const struct tls_process *p)
{
	process = *p;
}

static int
contexts(struct tls_context *v[TLS_RELOAD_MAX])
{
	int n = 0;

	if (process.clients)
		v[n++] = process.clients;
	if (process.http)
		v[n++] = process.http;
	if (process.cluster)
		v[n++] = process.cluster;
	return n;
}

static int64_t
first_ca_expiry(struct tls_context *const *v, int n)
{
	int64_t first = 0;

	for (int i = 0; i < n; i++) {
		int64_t at = tls_context_ca_expiry(v[i]);

		if (at != 0 && (first == 0 || at < first))
			first = at;
	}
	return first;
}

/* All contexts have the same certificate. */
static void
report(const char *event)
{
	struct tls_context *v[TLS_RELOAD_MAX];
	int n = contexts(v);
	int64_t expiry, days;
	const char *why;

	if (n == 0)
		return;
	expiry = tls_context_expiry(v[0]);
	days = (expiry - (int64_t)(clock_wall_us() / 1000000)) / DAY_SECS;
	metric_set(M_TLS_CERT_EXPIRY, expiry);
	metric_set(M_TLS_CA_EXPIRY, first_ca_expiry(v, n));
	LOG(NULL, LOG_INFO, "tls", event, "days_left=%lld", (long long)days);
	if (days < WARN_DAYS_LEFT)
		LOG(NULL, LOG_WARN, "tls", "certificate_expires_soon",
		    "days_left=%lld hint=\"replace tls.cert_file and "
		    "tls.key_file, then send SIGHUP\"",
		    (long long)days);
	why = process.cluster ? tls_context_self_check(process.cluster) : NULL;
	if (process.cluster)
		tls_trust_loaded(process.cluster, !why);
	if (why)
		LOG(NULL, LOG_WARN, "tls", "certificate_not_trusted",
		    "why=\"%s\" hint=\"peers will refuse tls.cert_file unless "
		    "an authority in their tls.ca_file signed it for both "
		    "server and client use; until tls.ca_file here accepts it, "
		    "open connections are not checked again\"",
		    why);
}

static struct err *
read_mode(struct arena *a, const struct conf *c, const char *name,
    enum tls_mode if_empty, enum tls_mode *out)
{
	static const char *const words[] = {[TLS_OFF] = "off",
	    [TLS_OPTIONAL] = "optional",
	    [TLS_REQUIRED] = "required"};
	const char *text = conf_text(c, name);

	*out = if_empty;
	if (!*text)
		return NULL;
	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strcasecmp(text, words[i]) == 0) {
			*out = (enum tls_mode)i;
			return NULL;
		}
	return err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			    "invalid value for %s: \"%s\"", name, text),
	    "Available values: off, optional, required.");
}

static struct err *
read_version(struct arena *a, const struct conf *c, bool *only_13)
{
	const char *text = conf_text(c, "tls.client_min_version");

	*only_13 = strcasecmp(text, "TLSv1.3") == 0;
	if (*only_13 || strcasecmp(text, "TLSv1.2") == 0)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		"invalid value for tls.client_min_version: \"%s\"", text),
	    "Available values: TLSv1.2, TLSv1.3.");
}

/* `user` is the setting that asks for the context. */
static struct err *
make(struct arena *a, const char *user, const struct tls_files *f,
    struct tls_context **out)
{
	const char *missing = !*f->cert              ? "tls.cert_file"
			      : !*f->key             ? "tls.key_file"
			      : f->mutual && !*f->ca ? "tls.ca_file"
						     : NULL;

	if (missing)
		return err_hint(
		    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			"%s is enabled, but %s is not set", user, missing),
		    "Set %s, or set %s to off.", missing, user);
	return tls_context_new(a, f, out);
}

struct err *
tls_process_setup(struct arena *a, const struct conf *c, bool serves_clients)
{
	struct tls_files f = {.cert = conf_text(c, "tls.cert_file"),
	    .key = conf_text(c, "tls.key_file"),
	    .crl = conf_text(c, "tls.crl_file")};
	struct tls_process p = {0};

	TRY(read_mode(a, c, "tls.cluster", TLS_OFF, &p.cluster_mode));
	if (serves_clients)
		TRY(read_mode(a, c, "tls.clients",
		    *f.cert || *f.key ? TLS_OPTIONAL : TLS_OFF,
		    &p.clients_mode));
	if (conf_bool(c, "tls.http"))
		TRY(make(a, "tls.http", &f, &p.http));
	if (p.clients_mode != TLS_OFF) {
		f.ca = conf_text(c, "tls.client_ca_file");
		p.client_ca = *f.ca != '\0';
		f.protocol = TLS_POSTGRESQL;
		TRY(read_version(a, c, &f.only_13));
		TRY(make(a, "tls.clients", &f, &p.clients));
		f.only_13 = false;
		f.protocol = NULL;
	}
	if (p.cluster_mode != TLS_OFF) {
		f.ca = conf_text(c, "tls.ca_file");
		f.mutual = true;
		TRY(make(a, "tls.cluster", &f, &p.cluster));
	} else if (*conf_text(c, "tls.ca_file")) {
		LOG(NULL, LOG_WARN, "tls", "cluster_not_encrypted",
		    "hint=\"%s\"",
		    "tls.ca_file has no effect while tls.cluster is off");
	}
	process = p;
	report("certificate-loaded");
	return NULL;
}

struct err *
tls_process_advertise(struct arena *a, const char *addrs)
{
	const char *first = arena_cstr(a, str_of(addrs, strcspn(addrs, ",")));
	char *host = arena_alloc(a, ADDR_HOST_MAX);
	const char *port;

	/* The listener reports a malformed address. */
	if (!process.cluster || addr_is_unix(first) ||
	    addr_split(first, host, &port))
		return NULL;
	return tls_context_require_host(a, process.cluster, host);
}

struct err *
tls_process_reload(struct arena *a)
{
	struct tls_context *v[TLS_RELOAD_MAX];
	int n = contexts(v);

	TRY(tls_contexts_reload(a, v, n));
	report("certificate_reloaded");
	return NULL;
}
