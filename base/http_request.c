/* The parts of a request that evhttp leaves as text. */
#include "base/http.h"

#include <openssl/evp.h>

/* Returns what precedes the first `separator`, and leaves what follows it in
 * *s. Without a separator, it returns everything. */
static struct str
cut(struct str *s, char separator)
{
	const char *at = s->len ? memchr(s->p, separator, s->len) : NULL;
	struct str head = str_of(s->p, at ? (size_t)(at - s->p) : s->len);

	*s = at ? str_skip(*s, head.len + 1) : STR_NONE;
	return head;
}

static bool
base64_decode(struct arena *a, struct str text, struct str *out)
{
	unsigned char *p = arena_alloc(a, text.len + 1);
	size_t padding = 0;
	int n;

	if (!text.len || text.len % 4 != 0)
		return false;
	while (padding < 2 && text.p[text.len - 1 - padding] == '=')
		padding++;
	if (memchr(text.p, '=', text.len - padding))
		return false;
	n = EVP_DecodeBlock(p, (const unsigned char *)text.p, (int)text.len);
	if (n < 3)
		return false;
	*out = str_of(p, (size_t)n - padding);
	return true;
}

static bool
percent_decode(struct arena *a, struct str text, struct str *out)
{
	char *p = arena_alloc(a, text.len + 1);
	size_t n = 0;

	for (size_t i = 0; i < text.len; i++) {
		int high, low;

		if (text.p[i] != '%') {
			p[n++] = (char)(text.p[i] == '+' ? ' ' : text.p[i]);
			continue;
		}
		if (text.len - i < 3)
			return false;
		high = str_hex_digit(text.p[++i]);
		low = str_hex_digit(text.p[++i]);
		if (high < 0 || low < 0)
			return false;
		p[n++] = (char)(high << 4 | low);
	}
	*out = str_of(p, n);
	return str_utf8(*out, NULL);
}

static struct err *
read_bearer(const struct http_request *r, struct arena *a, struct str token,
    struct http_login *out)
{
	*out = (struct http_login){.password = token, .request = r};
	if (r->role.len && percent_decode(a, r->role, &out->user) &&
	    !memchr(out->user.p, 0, out->user.len) && str_utf8(out->user, NULL))
		return NULL;
	return ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
	    "a bearer token needs the header Skaidb-Role, with the "
	    "percent-encoded name of a role");
}

struct err *
http_login_of(
    const struct http_request *r, struct arena *a, struct http_login *out)
{
	struct str rest = str_trim_blanks(r->authorization), pair, scheme;

	if (!r->authorization.p)
		return err_hint(
		    ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
			"authentication is required"),
		    "Send a role's name and password with HTTP Basic "
		    "authentication.");
	if (!r->private_channel)
		return err_hint(ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
				    "passwords from other hosts are not "
				    "accepted over unencrypted HTTP"),
		    "Turn on tls.http, or http_insecure_passwords if the "
		    "network is protected otherwise.");
	scheme = cut(&rest, ' ');
	if (str_ieq(scheme, STR("Bearer")))
		return read_bearer(r, a, str_trim_blanks(rest), out);
	if (str_ieq(scheme, STR("Basic")) &&
	    base64_decode(a, str_trim_blanks(rest), &pair) &&
	    !memchr(pair.p, 0, pair.len)) {
		out->user = cut(&pair, ':');
		out->password = pair;
		out->request = r;
		if (pair.p && out->user.len && str_utf8(out->user, NULL))
			return NULL;
	}
	return ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
	    "the Authorization header holds no valid HTTP Basic credentials");
}

struct err *
http_query_next(
    struct arena *a, struct str *query, struct str *name, struct str *value)
{
	struct str pair = cut(query, '&');
	struct str encoded_name = cut(&pair, '=');

	if (percent_decode(a, encoded_name, name) &&
	    percent_decode(a, pair, value))
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "the query string is not percent-encoded UTF-8");
}

/* The schemes are not compared, because a proxy may have terminated TLS. */
bool
http_same_origin(const struct http_request *r)
{
	struct str origin = str_trim_blanks(r->origin);
	struct str host = str_trim_blanks(r->host);

	if (!r->origin.p)
		return true;
	if (!str_take(&origin, STR("http://")) &&
	    !str_take(&origin, STR("https://")))
		return false;
	return host.len && str_ieq(origin, host);
}

bool
http_body_is_json(const struct http_request *r)
{
	struct str type = r->content_type;

	return str_ieq(str_trim_blanks(cut(&type, ';')), STR(HTTP_JSON));
}
