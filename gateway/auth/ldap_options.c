#include "gateway/auth/ldap_options.h"

#include <ldap.h>

#include "base/buf.h"

#define INVALID(a, ...) ERR((a), ERRCODE_CONFIG_FILE_ERROR, __VA_ARGS__)
#define PLACEHOLDER     "$username"
#define BLANKS          " \t"
#define HOST_LEN_MAX    255u
#define HOST_CHARACTERS                                                        \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:"

static const char *const names[GW_LDAP_OPTIONS] = {"ldapserver", "ldapport",
    "ldapscheme", "ldaptls", "ldapprefix", "ldapsuffix", "ldapbasedn",
    "ldapbinddn", "ldapbindpasswd", "ldapsearchattribute", "ldapsearchfilter"};

static size_t
find_option(struct str name)
{
	size_t i = 0;

	while (i < GW_LDAP_OPTIONS && !str_eq(name, str_c(names[i])))
		i++;
	return i;
}

bool
gw_ldap_is_option(struct str name)
{
	return find_option(name) < GW_LDAP_OPTIONS ||
	       str_eq(name, STR("ldapurl"));
}

struct gw_ldap *
gw_ldap_new(struct arena *a)
{
	struct gw_ldap *l = NEW(a, struct gw_ldap);

	l->scope = LDAP_SCOPE_SUBTREE;
	return l;
}

/* ---- reading ---- */

static struct err *
set_url(struct arena *a, struct gw_ldap *l, const char *text)
{
	const char *parts[GW_LDAP_OPTIONS] = {NULL};
	LDAPURLDesc *url;
	bool critical;

	if (ldap_url_parse(text, &url) != LDAP_URL_SUCCESS)
		return INVALID(a, "could not parse LDAP URL");
	parts[GW_LDAP_SERVER] = url->lud_host;
	parts[GW_LDAP_PORT] = arena_printf(a, "%d", url->lud_port);
	parts[GW_LDAP_SCHEME] = url->lud_scheme;
	parts[GW_LDAP_BASE_DN] = url->lud_dn;
	parts[GW_LDAP_ATTRIBUTE] = url->lud_attrs ? url->lud_attrs[0] : NULL;
	parts[GW_LDAP_FILTER] = url->lud_filter;
	for (size_t i = 0; i < GW_LDAP_OPTIONS; i++)
		if (parts[i])
			l->values[i] = arena_strdup(a, parts[i]);
	l->scope = url->lud_scope;
	l->scope_given =
	    l->scope != LDAP_SCOPE_BASE || strcasestr(text, "?base");
	critical = url->lud_crit_exts != 0;
	ldap_free_urldesc(url);
	for (size_t i = 0; i < GW_LDAP_OPTIONS; i++)
		if (!str_utf8(str_c(l->values[i]), NULL))
			return INVALID(
			    a, "the LDAP URL is not valid UTF-8 text");
	return critical ? INVALID(a, "critical extensions of an LDAP URL are "
				     "not supported")
			: NULL;
}

struct err *
gw_ldap_set(
    struct arena *a, struct gw_ldap *l, struct str name, struct str value)
{
	size_t i = find_option(name);

	ASSERT(gw_ldap_is_option(name));
	if (i == GW_LDAP_OPTIONS)
		return set_url(a, l, arena_cstr(a, value));
	/* PostgreSQL searches the subtree if another option follows the URL,
	 * and files that were written for it may rely on that. */
	if (!l->scope_given)
		l->scope = LDAP_SCOPE_SUBTREE;
	l->values[i] = arena_cstr(a, value);
	if (i != GW_LDAP_TLS)
		return NULL;
	/* PostgreSQL takes "true" as off, and sends passwords unencrypted. */
	if (!str_eq(value, STR("0")) && !str_eq(value, STR("1")))
		return INVALID(a, "invalid value for ldaptls: use 0 or 1");
	l->values[i] = value.p[0] == '1' ? "true" : NULL;
	return NULL;
}

static bool
is_port(const char *text)
{
	uint64_t n;

	return str_u64(str_c(text), &n) && n > 0 && n <= UINT16_MAX;
}

/* Returns "host:port", or NULL if the entry is malformed. */
static const char *
read_server(struct arena *a, char *host, const char *port)
{
	char *colon = strrchr(host, ':');
	size_t n;

	/* An IPv6 address needs brackets before a port. */
	if (colon && colon != host &&
	    (colon[-1] == ']' || colon == strchr(host, ':'))) {
		*colon = '\0';
		port = colon + 1;
	}
	n = strlen(host);
	if (n > 2 && host[0] == '[' && host[n - 1] == ']') {
		host[n - 1] = '\0';
		host++;
		n -= 2;
	}
	if (!n || n > HOST_LEN_MAX || strspn(host, HOST_CHARACTERS) != n ||
	    !is_port(port))
		return NULL;
	return arena_printf(
	    a, strchr(host, ':') ? "[%s]:%s" : "%s:%s", host, port);
}

struct err *
gw_ldap_read_servers(struct arena *a, const char *list,
    const char *default_port, struct gw_ldap_servers *out)
{
	out->n = 0;
	while (*(list += strspn(list, BLANKS))) {
		struct str entry = str_of(list, strcspn(list, BLANKS));
		const char *address =
		    read_server(a, arena_cstr(a, entry), default_port);

		if (out->n == GW_LDAP_SERVERS_MAX)
			return INVALID(a, "more than %u LDAP servers",
			    GW_LDAP_SERVERS_MAX);
		if (!address)
			return INVALID(a,
			    "invalid LDAP server: give host names "
			    "or IP addresses, separated by blanks");
		out->addresses[out->n++] = address;
		list += entry.len;
	}
	return NULL;
}

static struct err *
check_mode(struct arena *a, const char *const *v)
{
	bool simple = v[GW_LDAP_PREFIX] || v[GW_LDAP_SUFFIX];

	for (size_t i = GW_LDAP_BASE_DN; simple && i < GW_LDAP_OPTIONS; i++)
		if (v[i])
			return INVALID(a,
			    "cannot use %s together with ldapprefix or "
			    "ldapsuffix",
			    names[i]);
	if (!simple && !v[GW_LDAP_BASE_DN])
		return INVALID(a,
		    "authentication method \"ldap\" requires argument "
		    "\"ldapbasedn\", \"ldapprefix\", or \"ldapsuffix\" to be "
		    "set");
	if (v[GW_LDAP_ATTRIBUTE] && v[GW_LDAP_FILTER])
		return INVALID(a, "cannot use ldapsearchattribute together "
				  "with ldapsearchfilter");
	return NULL;
}

struct err *
gw_ldap_complete(struct arena *a, struct gw_ldap *l)
{
	const char *const *v = l->values;
	const char *scheme = v[GW_LDAP_SCHEME], *port = v[GW_LDAP_PORT];

	TRY(check_mode(a, v));
	l->ldaps = scheme && strcmp(scheme, "ldaps") == 0;
	if (scheme && !l->ldaps && strcmp(scheme, "ldap") != 0)
		return INVALID(a, "unsupported LDAP scheme: use ldap or ldaps");
	if (l->ldaps && v[GW_LDAP_TLS])
		return INVALID(a, "cannot use ldaptls together with ldaps");
	if (!port)
		port = l->ldaps ? "636" : "389";
	if (!is_port(port))
		return INVALID(a, "invalid LDAP port number");
	if (v[GW_LDAP_SERVER])
		TRY(gw_ldap_read_servers(
		    a, v[GW_LDAP_SERVER], port, &l->servers));
	if (!l->servers.n && !v[GW_LDAP_BASE_DN])
		return INVALID(a,
		    "authentication method \"ldap\" requires argument "
		    "\"ldapserver\" to be set");
	return NULL;
}

uint32_t
gw_ldap_show(struct arena *a, const struct gw_ldap *l, struct str *out)
{
	uint32_t n = 0;

	for (size_t i = 0; i < GW_LDAP_OPTIONS; i++)
		if (l->values[i])
			out[n++] = str_c(arena_printf(a, "%s=%s", names[i],
			    i == GW_LDAP_BIND_PASSWORD ? "********"
						       : l->values[i]));
	if (l->scope != LDAP_SCOPE_BASE)
		out[n++] = str_c(arena_printf(a, "ldapscope=%d", l->scope));
	return n;
}

/* ---- the user's name ---- */

/* Distinguished names (RFC 4514) and filters (RFC 4515) both allow any byte to
 * be written in hexadecimal. */
static void
put_escaped(struct buf *b, struct str text, const char *special)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = (uint8_t)text.p[i];
		bool outer_blank = c == ' ' && (i == 0 || i + 1 == text.len);

		if (c < ' ' || outer_blank || strchr(special, c))
			buf_printf(b, "\\%02X", c);
		else
			buf_u8(b, c);
	}
}

const char *
gw_ldap_bind_name(struct arena *a, const struct gw_ldap *l, struct str user)
{
	const char *prefix = l->values[GW_LDAP_PREFIX];
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, str_c(prefix));
	/* Other names, such as DOMAIN\user and user@domain, have no escapes. */
	if (prefix && strchr(prefix, '='))
		put_escaped(&b, user, "\"#+,;<=>\\");
	else
		buf_str(&b, user);
	buf_str(&b, str_c(l->values[GW_LDAP_SUFFIX]));
	return buf_cstr(&b);
}

const char *
gw_ldap_filter(struct arena *a, const struct gw_ldap *l, struct str user)
{
	const char *attribute = l->values[GW_LDAP_ATTRIBUTE];
	const char *rest = l->values[GW_LDAP_FILTER], *at;
	struct buf b;

	if (!rest)
		rest = arena_printf(
		    a, "(%s=" PLACEHOLDER ")", attribute ? attribute : "uid");
	buf_init(&b, a);
	while ((at = strstr(rest, PLACEHOLDER))) {
		buf_put(&b, rest, (size_t)(at - rest));
		put_escaped(&b, user, "()*\\");
		rest = at + strlen(PLACEHOLDER);
	}
	buf_str(&b, str_c(rest));
	return buf_cstr(&b);
}
