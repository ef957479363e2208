#include "wire/oauth.h"

static struct err *
malformed(struct arena *a, const char *why)
{
	return err_detail(ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			      "malformed " WIRE_OAUTH " message"),
	    "%s", why);
}

static struct err *
read_bearer(struct arena *a, struct str value, struct str *token)
{
	const struct str scheme = STR("Bearer ");

	*token = value;
	if (!value.len)
		return NULL;
	if (value.len <= scheme.len ||
	    !str_ieq(str_of(value.p, scheme.len), scheme))
		return malformed(
		    a, "The value of \"auth\" is no bearer token.");
	*token = str_skip(value, scheme.len);
	while (token->len > 1 && token->p[0] == ' ')
		*token = str_skip(*token, 1);
	return NULL;
}

/* Each pair ends with the byte 1, and a further one ends the message. */
struct err *
wire_oauth_read(struct arena *a, struct str data, struct str *token)
{
	bool found = false;

	if (!str_has_prefix(data, STR("n,,\1")) &&
	    !str_has_prefix(data, STR("y,,\1")))
		return malformed(a,
		    "It must begin with a header without channel "
		    "binding or an authorization identity.");
	for (data = str_skip(data, 4); !str_eq(data, WIRE_OAUTH_END);) {
		const char *end = data.len ? memchr(data.p, 1, data.len) : NULL;
		const struct str pair =
		    str_of(data.p, end ? (size_t)(end - data.p) : 0);

		if (!pair.len || !memchr(pair.p, '=', pair.len))
			return malformed(
			    a, "A pair of key and value is incomplete.");
		data = str_skip(data, pair.len + 1);
		if (!str_has_prefix(pair, STR("auth=")))
			continue;
		if (found)
			return malformed(a, "It has two values of \"auth\".");
		found = true;
		TRY(read_bearer(a, str_skip(pair, strlen("auth=")), token));
	}
	return found ? NULL : malformed(a, "It has no value of \"auth\".");
}
