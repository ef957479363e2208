#include "gateway/auth/oauth_options.h"

#define WELL_KNOWN      "/.well-known/"
#define DESCRIPTION     WELL_KNOWN "openid-configuration"
#define INVALID(a, ...) ERR((a), ERRCODE_CONFIG_FILE_ERROR, __VA_ARGS__)

static const char *const names[GW_OAUTH_OPTIONS] = {
    "issuer", "scope", "audience", "claim", "jwks", "ca_file", "client_id"};

static size_t
find(struct str name)
{
	size_t i = 0;

	while (i < GW_OAUTH_OPTIONS && !str_eq(name, str_c(names[i])))
		i++;
	return i;
}

bool
gw_is_https(const char *url)
{
	return str_has_prefix(str_c(url), STR("https://"));
}

bool
gw_oauth_is_option(struct str name)
{
	return find(name) < GW_OAUTH_OPTIONS;
}

void
gw_oauth_set(
    struct arena *a, struct gw_oauth *o, struct str name, struct str value)
{
	o->values[find(name)] = arena_cstr(a, value);
}

/* As in PostgreSQL, the option may also be the URL of the description. libpq
 * derives the issuer from that URL, so a final slash must stay in it. */
static void
read_issuer(struct arena *a, struct gw_oauth *o)
{
	const char *given = o->values[GW_OAUTH_ISSUER];
	const char *known = strstr(given, WELL_KNOWN), *name;
	const int len = (int)strlen(given);

	if (known) {
		name = known + strlen(WELL_KNOWN);
		o->issuer = arena_printf(a, "%.*s%s", (int)(known - given),
		    given, name + strcspn(name, "/"));
		o->advertised = o->discovery = given;
		return;
	}
	o->issuer = given;
	o->advertised = arena_printf(a, "%s" DESCRIPTION, given);
	o->discovery = arena_printf(
	    a, "%.*s" DESCRIPTION, len - (given[len - 1] == '/'), given);
}

struct err *
gw_oauth_complete(struct arena *a, struct gw_oauth *o)
{
	const char **v = o->values;

	for (size_t i = 0; i < GW_OAUTH_OPTIONS; i++)
		v[i] = v[i] ? v[i] : "";
	if (!*v[GW_OAUTH_ISSUER] || !*v[GW_OAUTH_AUDIENCE])
		return INVALID(a, "token authentication requires the options "
				  "\"issuer\" and \"audience\"");
	if (*v[GW_OAUTH_JWKS] && *v[GW_OAUTH_JWKS] != '/' &&
	    !gw_is_https(v[GW_OAUTH_JWKS]))
		return INVALID(a, "the option \"jwks\" must be an absolute "
				  "path or begin with https://");
	if ((!*v[GW_OAUTH_JWKS] || *v[GW_OAUTH_CLIENT_ID]) &&
	    !gw_is_https(v[GW_OAUTH_ISSUER]))
		return INVALID(
		    a, "the option \"issuer\" must begin with https://");
	read_issuer(a, o);
	return *o->issuer ? NULL
			  : INVALID(a, "the option \"issuer\" names no issuer");
}

uint32_t
gw_oauth_show(
    struct arena *a, const struct gw_oauth *o, struct str out[GW_OAUTH_OPTIONS])
{
	uint32_t n = 0;

	for (size_t i = 0; i < GW_OAUTH_OPTIONS; i++)
		if (*o->values[i])
			out[n++] = str_c(
			    arena_printf(a, "%s=%s", names[i], o->values[i]));
	return n;
}
