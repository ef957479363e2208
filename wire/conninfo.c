#include "wire/conninfo.h"

#define DEFAULT_PORT  5432u
#define HOST_NAME_LEN 255u

enum key {
	HOST,
	HOSTADDR,
	PORT,
	USER,
	PASSWORD,
	DBNAME,
	OPTIONS,
	APPLICATION_NAME,
	SSLMODE,
	SSLROOTCERT,
	SSLCERT,
	SSLKEY,
	SSLCRL,
	CONNECT_TIMEOUT,
	TARGET_SESSION_ATTRS,
	CHANNEL_BINDING,
	GSSENCMODE,
	SSLNEGOTIATION,
	KEYS
};

static const char keys[] =
    "host,hostaddr,port,user,password,dbname,options,application_name,sslmode,"
    "sslrootcert,sslcert,sslkey,sslcrl,connect_timeout,target_session_attrs,"
    "channel_binding,gssencmode,sslnegotiation";
static const char ignored[] =
    "client_encoding,fallback_application_name,keepalives,keepalives_count,"
    "keepalives_idle,keepalives_interval,replication,sslcompression,sslsni,"
    "tcp_user_timeout";
static const char unsupported[] =
    "gsslib,krbsrvname,passfile,requirepeer,requiressl,service,sslcrldir,"
    "sslpassword,ssl_max_protocol_version,ssl_min_protocol_version";

struct parser {
	struct arena *arena;
	const char *values[KEYS];
};

/* The position of a word in a list with commas; -1 if it is not there. */
static int
index_in(const char *words, struct str word)
{
	struct str list = str_c(words), item;

	for (int i = 0; (item = str_next_item(&list)).len; i++)
		if (str_eq(item, word))
			return i;
	return -1;
}

static struct err *
malformed(const struct parser *p, const char *why)
{
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
	    "invalid connection string syntax: %s", why);
}

static struct err *
set(struct parser *p, struct str key, const char *value)
{
	int i = index_in(keys, key);

	if (i >= 0)
		p->values[i] = *value ? value : NULL;
	else if (index_in(unsupported, key) >= 0)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "connection option \"%.*s\" is not supported",
		    STR_FMT(key));
	else if (index_in(ignored, key) < 0)
		return malformed(p, "it has an unknown connection option");
	return NULL;
}

/* ---- keyword=value ---- */

#define BLANKS " \t\n\r\f\v"

static struct err *
read_value(struct parser *p, const char **at, const char **value)
{
	bool quoted = **at == '\'';
	const char *c = *at + quoted;
	struct buf b;

	buf_init(&b, p->arena);
	for (; *c && (quoted ? *c != '\'' : !strchr(BLANKS, *c)); c++) {
		if (*c == '\\' && c[1])
			c++;
		buf_u8(&b, (uint8_t)*c);
	}
	if (quoted && !*c)
		return malformed(p, "a quoted string is not terminated");
	*at = c + quoted;
	*value = buf_cstr(&b);
	return NULL;
}

static struct err *
read_pairs(struct parser *p, const char *at)
{
	while (*(at += strspn(at, BLANKS))) {
		struct str key = str_of(at, strcspn(at, "=" BLANKS));
		const char *value = "";

		at += key.len;
		at += strspn(at, BLANKS);
		if (*at++ != '=')
			return malformed(
			    p, "a keyword is not followed by \"=\"");
		at += strspn(at, BLANKS);
		TRY(read_value(p, &at, &value));
		TRY(set(p, key, value));
	}
	return NULL;
}

/* ---- URIs ---- */

static struct err *
decode(struct parser *p, struct str text, const char **out)
{
	struct buf b;

	buf_init(&b, p->arena);
	for (size_t i = 0; i < text.len; i++) {
		int c = (uint8_t)text.p[i];

		if (c == '%') {
			int high = i + 2 < text.len
				       ? str_hex_digit(text.p[i + 1])
				       : -1;
			int low = high < 0 ? -1 : str_hex_digit(text.p[i + 2]);

			if (low < 0 || !(high | low))
				return malformed(p, "invalid percent-encoding");
			c = high << 4 | low;
			i += 2;
		}
		buf_u8(&b, (uint8_t)c);
	}
	*out = buf_cstr(&b);
	return NULL;
}

static struct err *
set_decoded(struct parser *p, struct str key, struct str text)
{
	const char *value = "";

	TRY(decode(p, text, &value));
	return set(p, key, value);
}

/* Takes the text up to one of the characters, or to the end. */
static struct str
take_until(const char **at, const char *ends)
{
	struct str part = str_of(*at, strcspn(*at, ends));

	*at += part.len;
	return part;
}

static bool
skip(const char **at, char c)
{
	bool found = **at == c;

	*at += found;
	return found;
}

static struct err *
read_uri_hosts(struct parser *p, const char **at)
{
	struct buf hosts, ports;

	buf_init(&hosts, p->arena);
	buf_init(&ports, p->arena);
	for (;;) {
		bool bracket = skip(at, '[');

		buf_str(&hosts, take_until(at, bracket ? "]" : ":/?,"));
		if (bracket && !skip(at, ']'))
			return malformed(p, "an IPv6 address lacks its \"]\"");
		if (skip(at, ':'))
			buf_str(&ports, take_until(at, "/?,"));
		if (!skip(at, ','))
			break;
		buf_u8(&hosts, ',');
		buf_u8(&ports, ',');
	}
	TRY(set_decoded(p, STR("host"), buf_view(&hosts)));
	return set_decoded(p, STR("port"), buf_view(&ports));
}

static struct err *
read_uri(struct parser *p, const char *at)
{
	if (at[strcspn(at, "@/")] == '@') {
		TRY(set_decoded(p, STR("user"), take_until(&at, ":@")));
		if (skip(&at, ':'))
			TRY(set_decoded(
			    p, STR("password"), take_until(&at, "@")));
		at++;
	}
	TRY(read_uri_hosts(p, &at));
	if (skip(&at, '/'))
		TRY(set_decoded(p, STR("dbname"), take_until(&at, "?")));
	if (*at && !skip(&at, '?'))
		return malformed(p, "unexpected text follows a host");
	while (*at) {
		struct str key = take_until(&at, "=&");

		if (!skip(&at, '='))
			return malformed(p, "a URI parameter lacks its \"=\"");
		TRY(set_decoded(p, key, take_until(&at, "&")));
		(void)skip(&at, '&');
	}
	return NULL;
}

/* ---- values ---- */

static uint32_t
count_items(const char *list)
{
	uint32_t n = list != NULL;

	for (; list && *list; list++)
		n += *list == ',';
	return n;
}

/* A list of one item serves every host. */
static struct str
item_at(const char *list, uint32_t i)
{
	if (!list)
		return STR("");
	for (; i && strchr(list, ','); i--)
		list = strchr(list, ',') + 1;
	return take_until(&list, ",");
}

static struct err *
make_host(struct parser *p, uint32_t i, struct wire_host *h)
{
	struct str name = item_at(p->values[HOST], i);
	struct str address = item_at(p->values[HOSTADDR], i);
	struct str port = item_at(p->values[PORT], i);
	uint64_t number = DEFAULT_PORT;

	if (port.len &&
	    (!str_u64(port, &number) || !number || number > UINT16_MAX))
		return malformed(p, "invalid port number");
	if (!address.len)
		address = name;
	if (!address.len)
		return malformed(p, "it must name a host");
	if (address.len > HOST_NAME_LEN || name.len > HOST_NAME_LEN)
		return malformed(p, "a host name is too long");
	h->name = arena_cstr(p->arena, name.len ? name : address);
	h->port = (uint16_t)number;
	h->is_unix = address.p[0] == '/';
	if (h->is_unix)
		h->address = arena_printf(p->arena, "unix:%.*s/.s.PGSQL.%u",
		    STR_FMT(address), h->port);
	else if (memchr(address.p, ':', address.len))
		h->address = arena_printf(
		    p->arena, "[%.*s]:%u", STR_FMT(address), h->port);
	else
		h->address = arena_printf(
		    p->arena, "%.*s:%u", STR_FMT(address), h->port);
	return NULL;
}

static struct err *
make_hosts(struct parser *p, struct wire_conninfo *out)
{
	uint32_t names = count_items(p->values[HOST]);
	uint32_t addresses = count_items(p->values[HOSTADDR]);
	uint32_t ports = count_items(p->values[PORT]);
	uint32_t n = names ? names : addresses ? addresses : 1;

	if ((addresses && addresses != n) || (ports > 1 && ports != n))
		return malformed(p, "the numbers of hosts and ports differ");
	if (n > WIRE_HOSTS_MAX)
		return malformed(p, "it names too many hosts");
	for (out->n_hosts = 0; out->n_hosts < n; out->n_hosts++)
		TRY(make_host(p, out->n_hosts, &out->hosts[out->n_hosts]));
	return NULL;
}

/* *out keeps its value if the option is absent. */
static struct err *
choose(struct parser *p, enum key key, const char *choices, int *out)
{
	if (!p->values[key])
		return NULL;
	*out = index_in(choices, str_c(p->values[key]));
	if (*out >= 0)
		return NULL;
	return err_hint(ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "unsupported value for connection option \"%.*s\"",
			    STR_FMT(item_at(keys, key))),
	    "The supported values are %s.", choices);
}

static struct err *
read_modes(struct parser *p, struct wire_conninfo *out)
{
	int ssl = WIRE_SSL_PREFER, target = 0, direct = 0, unused = 0;
	uint64_t seconds = 0;

	TRY(choose(p, SSLMODE,
	    "disable, allow, prefer, require, verify-ca, verify-full", &ssl));
	TRY(choose(
	    p, TARGET_SESSION_ATTRS, "any, read-write, primary", &target));
	TRY(choose(p, CHANNEL_BINDING, "disable, prefer", &unused));
	TRY(choose(p, GSSENCMODE, "disable, prefer", &unused));
	TRY(choose(p, SSLNEGOTIATION, "postgres, direct", &direct));
	if (direct && ssl < WIRE_SSL_REQUIRE)
		return malformed(p, "sslnegotiation=direct needs the sslmode "
				    "require, verify-ca or verify-full");
	if (p->values[CONNECT_TIMEOUT] &&
	    (!str_u64(str_c(p->values[CONNECT_TIMEOUT]), &seconds) ||
		seconds > INT32_MAX))
		return malformed(p, "invalid connect_timeout");
	if (ssl >= WIRE_SSL_VERIFY_CA && !p->values[SSLROOTCERT])
		return malformed(p, "this sslmode needs sslrootcert");
	if (!p->values[SSLCERT] != !p->values[SSLKEY])
		return malformed(
		    p, "sslcert and sslkey must be given together");
	out->sslmode = (enum wire_sslmode)ssl;
	out->direct_tls = direct > 0;
	out->wants_primary = target > 0;
	out->connect_timeout_s = (uint32_t)seconds;
	return NULL;
}

struct err *
wire_conninfo_read(struct arena *a, struct str text, struct wire_conninfo *out)
{
	struct parser p = {.arena = a};
	const char *const *v = p.values;
	const char *copy;

	if (text.len > WIRE_CONNINFO_MAX)
		return malformed(&p, "it is too long");
	copy = arena_cstr(a, text);
	if (str_has_prefix(text, STR("postgresql://")) ||
	    str_has_prefix(text, STR("postgres://")))
		TRY(read_uri(&p, strchr(copy, ':') + 3));
	else
		TRY(read_pairs(&p, copy));
	*out = (struct wire_conninfo){.user = v[USER],
	    .password = v[PASSWORD],
	    .dbname = v[DBNAME],
	    .options = v[OPTIONS],
	    .application_name = v[APPLICATION_NAME],
	    .sslrootcert = v[SSLROOTCERT],
	    .sslcert = v[SSLCERT],
	    .sslkey = v[SSLKEY],
	    .sslcrl = v[SSLCRL]};
	TRY(make_hosts(&p, out));
	return read_modes(&p, out);
}
