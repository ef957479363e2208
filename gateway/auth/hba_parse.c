#include "gateway/auth/hba.h"

#define COUNT(array)    (sizeof(array) / sizeof *(array))
#define V4_BITS         96u /* of the prefix that maps IPv4 into IPv6 */
#define INVALID(p, ...) ERR((p)->arena, ERRCODE_CONFIG_FILE_ERROR, __VA_ARGS__)

static const char *const types[] = {
    "local", "host", "hostssl", "hostnossl", "hostgssenc", "hostnogssenc"};
static const char *const hosts[] = {"all", "samehost", "samenet", "localhost"};
static const char *const methods[] = {"reject", "trust", "scram-sha-256", "md5",
    "password", "cert", "peer", "ldap", "oauth", "jwt"};
/* PostgreSQL's other methods. */
static const char *const unsupported[] = {
    "ident", "gss", "sspi", "pam", "bsd", "radius"};

struct parser {
	struct arena *arena;
	const struct gw_line *line;
	uint32_t at; /* the next field */
	struct gw_hba_rule *rule;
	bool quotes_nothing; /* the error has no text of the line */
};

const char *
gw_hba_type_name(enum gw_hba_type type)
{
	return types[type];
}

const char *
gw_hba_hosts_name(enum gw_hba_hosts h)
{
	ASSERT(h != GW_HBA_NETWORK);
	return hosts[h];
}

const char *
gw_hba_method_name(enum gw_hba_method method)
{
	return methods[method];
}

/* Returns the index of the word, or n. */
static size_t
find(const char *const *words, size_t n, struct str word)
{
	size_t i = 0;

	while (i < n && !str_eq(word, str_c(words[i])))
		i++;
	return i;
}

static struct err *
take_list(struct parser *p, const char *what, struct gw_field *out)
{
	if (p->at == p->line->n)
		return INVALID(p, "end-of-line before %s", what);
	*out = p->line->fields[p->at++];
	for (uint32_t i = 0; i < out->n; i++) {
		const char *why =
		    gw_name_error(p->arena, out->tokens[i].text, NULL);

		if (why)
			return INVALID(p, "%s", why);
	}
	return NULL;
}

static struct err *
take_word(struct parser *p, const char *what, const char *noun, struct str *out)
{
	*out = STR_NONE;
	if (p->at == p->line->n)
		return INVALID(p, "end-of-line before %s", what);
	if (p->line->fields[p->at].n > 1)
		return INVALID(p, "multiple values specified for %s", noun);
	*out = p->line->fields[p->at++].tokens[0].text;
	return NULL;
}

static bool
has(struct str s, char c)
{
	return s.len && memchr(s.p, c, s.len);
}

static bool
bit(const struct cidr *c, unsigned i)
{
	return c->addr[i / 8] >> (7 - i % 8) & 1;
}

static struct err *
parse_mask(struct parser *p)
{
	struct gw_hba_rule *r = p->rule;
	unsigned bits = r->ipv4 ? V4_BITS : 0;
	struct cidr mask;
	struct str text;

	TRY(take_word(p, "netmask specification", "netmask", &text));
	if (has(text, '/') || !cidr_parse(text, &mask))
		return INVALID(p,
		    "invalid IP mask \"%.*s\": give the address a prefix "
		    "length, "
		    "such as /%d, or a netmask",
		    STR_FMT(text), r->ipv4 ? 32 : 128);
	if (has(text, ':') == r->ipv4)
		return INVALID(p, "IP address and mask do not match");
	while (bits < 128 && bit(&mask, bits))
		bits++;
	r->network.bits = (uint8_t)bits;
	while (bits < 128)
		if (bit(&mask, bits++))
			return INVALID(p,
			    "invalid IP mask \"%.*s\": its bits are not "
			    "contiguous",
			    STR_FMT(text));
	return NULL;
}

static bool
looks_numeric(struct str s)
{
	for (size_t i = 0; i < s.len; i++)
		if (s.p[i] != '.' && (s.p[i] < '0' || s.p[i] > '9'))
			return has(s, ':');
	return true;
}

static struct err *
parse_address(struct parser *p)
{
	struct gw_hba_rule *r = p->rule;
	struct str text, host;

	TRY(take_word(p, "IP address specification", "host address", &text));
	r->hosts = (enum gw_hba_hosts)find(hosts, COUNT(hosts), text);
	if (r->hosts != GW_HBA_NETWORK)
		return NULL;
	host = str_of(text.p, 0);
	while (host.len < text.len && text.p[host.len] != '/')
		host.len++;
	if (!cidr_parse(host, &r->network))
		return looks_numeric(host)
			   ? INVALID(p, "invalid IP address \"%.*s\"",
				 STR_FMT(host))
			   : INVALID(p,
				 "host name \"%.*s\" is not supported: use an "
				 "IP "
				 "address range",
				 STR_FMT(host));
	r->ipv4 = !has(host, ':');
	if (host.len == text.len)
		return parse_mask(p);
	if (!cidr_parse(text, &r->network))
		return INVALID(
		    p, "invalid CIDR mask in address \"%.*s\"", STR_FMT(text));
	return NULL;
}

static struct err *
parse_method(struct parser *p)
{
	struct gw_hba_rule *r = p->rule;
	struct str word;
	size_t i;

	TRY(take_word(
	    p, "authentication method", "authentication type", &word));
	if (r->type == GW_HBA_LOCAL && str_eq(word, STR("ident")))
		word = STR("peer");
	i = find(methods, COUNT(methods), word);
	if (i == COUNT(methods))
		return INVALID(p, "invalid authentication method \"%.*s\"%s",
		    STR_FMT(word),
		    find(unsupported, COUNT(unsupported), word) <
			    COUNT(unsupported)
			? ": not supported by this build"
			: "");
	r->method = (enum gw_hba_method)i;
	if (r->method == GW_HBA_PEER && r->type != GW_HBA_LOCAL)
		return INVALID(p,
		    "peer authentication is only supported on local sockets");
	if (r->method == GW_HBA_CERT && r->type != GW_HBA_HOSTSSL)
		return INVALID(p,
		    "cert authentication is only supported on hostssl "
		    "connections");
	if (r->method == GW_HBA_CERT)
		r->clientcert = GW_HBA_VERIFY_FULL;
	if (r->method == GW_HBA_LDAP)
		r->ldap = gw_ldap_new(p->arena);
	if (r->method == GW_HBA_OAUTH || r->method == GW_HBA_JWT)
		r->oauth = NEW(p->arena, struct gw_oauth);
	return NULL;
}

static struct err *
set_certificate_option(struct parser *p, struct str name, struct str value)
{
	struct gw_hba_rule *r = p->rule;
	bool valid;

	if (r->type != GW_HBA_HOSTSSL)
		return INVALID(p,
		    "%.*s can only be configured for \"hostssl\" rows",
		    STR_FMT(name));
	if (str_eq(name, STR("clientname"))) {
		r->by_dn = str_eq(value, STR("DN"));
		valid = r->by_dn || str_eq(value, STR("CN"));
	} else if (str_eq(value, STR("verify-ca"))) {
		if (r->method == GW_HBA_CERT)
			return INVALID(p, "clientcert can only be set to "
					  "\"verify-full\" when "
					  "using \"cert\" authentication");
		r->clientcert = GW_HBA_VERIFY_CA;
		valid = true;
	} else {
		r->clientcert = GW_HBA_VERIFY_FULL;
		valid = str_eq(value, STR("verify-full"));
	}
	return valid ? NULL
		     : INVALID(p, "invalid value for %.*s: \"%.*s\"",
			   STR_FMT(name), STR_FMT(value));
}

static struct err *
set_ldap_option(struct parser *p, struct str name, struct str value)
{
	struct err *e =
	    p->rule->ldap
		? gw_ldap_set(p->arena, p->rule->ldap, name, value)
		: INVALID(p,
		      "authentication option \"%.*s\" is only valid for "
		      "authentication methods ldap",
		      STR_FMT(name));

	p->quotes_nothing = e != NULL;
	return e;
}

static struct err *
set_oauth_option(struct parser *p, struct str name, struct str value)
{
	if (!p->rule->oauth)
		return INVALID(p,
		    "authentication option \"%.*s\" is only valid for "
		    "authentication methods oauth and jwt",
		    STR_FMT(name));
	gw_oauth_set(p->arena, p->rule->oauth, name, value);
	return NULL;
}

static struct err *
parse_option(struct parser *p, struct str text)
{
	struct gw_hba_rule *r = p->rule;
	const char *equals = text.len ? memchr(text.p, '=', text.len) : NULL;
	struct str name, value;

	if (!equals)
		return INVALID(p,
		    "authentication option not in name=value format: %.*s",
		    STR_FMT(text));
	name = str_of(text.p, (size_t)(equals - text.p));
	value = str_skip(text, name.len + 1);
	if (str_eq(name, STR("clientcert")) || str_eq(name, STR("clientname")))
		return set_certificate_option(p, name, value);
	if (gw_ldap_is_option(name))
		return set_ldap_option(p, name, value);
	if (gw_oauth_is_option(name))
		return set_oauth_option(p, name, value);
	if (r->oauth && (str_eq(name, STR("validator")) ||
			    str_eq(name, STR("delegate_ident_mapping"))))
		return INVALID(p,
		    "authentication option \"%.*s\" is not supported, because "
		    "the server verifies tokens itself",
		    STR_FMT(name));
	if (!str_eq(name, STR("map")))
		return INVALID(p,
		    "unrecognized authentication option name: \"%.*s\"",
		    STR_FMT(name));
	if (r->method != GW_HBA_CERT && r->method != GW_HBA_PEER && !r->oauth)
		return INVALID(p,
		    "authentication option \"map\" is only valid for "
		    "authentication methods peer, cert, oauth and jwt");
	r->map = value;
	return NULL;
}

static struct err *
parse_rule(struct parser *p)
{
	struct gw_hba_rule *r = p->rule;
	struct str word;
	size_t type;

	TRY(take_word(p, "connection type", "connection type", &word));
	type = find(types, COUNT(types), word);
	if (type == COUNT(types))
		return INVALID(
		    p, "invalid connection type \"%.*s\"", STR_FMT(word));
	r->type = (enum gw_hba_type)type;
	TRY(take_list(p, "database specification", &r->databases));
	TRY(take_list(p, "role specification", &r->users));
	if (r->type != GW_HBA_LOCAL)
		TRY(parse_address(p));
	TRY(parse_method(p));
	for (; p->at < p->line->n; p->at++) {
		const struct gw_field *f = &p->line->fields[p->at];

		for (uint32_t i = 0; i < f->n; i++)
			TRY(parse_option(p, f->tokens[i].text));
	}
	p->quotes_nothing = true;
	if (r->oauth)
		return gw_oauth_complete(p->arena, r->oauth);
	return r->ldap ? gw_ldap_complete(p->arena, r->ldap) : NULL;
}

/* A password that lacks its quotes falls into pieces, which an error would
 * copy to the log. */
static const char *
without_password(const struct parser *p, const char *error)
{
	const struct gw_line *l = p->line;

	if (!error || p->quotes_nothing)
		return error;
	for (uint32_t i = 0; i < l->n && (l->error || i <= p->at); i++)
		for (uint32_t j = 0; j < l->fields[i].n; j++)
			if (strcasestr(arena_cstr(p->arena,
					   l->fields[i].tokens[j].text),
				"ldapbindp"))
				return "invalid entry at or after "
				       "\"ldapbindpasswd\" (not shown, because "
				       "it "
				       "may be part of the password): check "
				       "the "
				       "option names and the quotes";
	return error;
}

void
gw_hba_parse(struct arena *a, const struct gw_lines *lines, struct gw_hba *out)
{
	*out =
	    (struct gw_hba){NEW_N(a, struct gw_hba_rule, lines->n), lines->n};
	for (uint32_t i = 0; i < lines->n; i++) {
		struct parser p = {
		    a, &lines->items[i], 0, &out->rules[i], false};
		struct err *e = p.line->error ? NULL : parse_rule(&p);

		p.rule->line = p.line->number;
		p.rule->error =
		    without_password(&p, e ? e->message : p.line->error);
	}
}
