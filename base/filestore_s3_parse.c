/* The texts of the S3 protocol: addresses, XML replies and headers. */
#include <expat.h>
#include <limits.h>

#include "base/filestore_s3.h"

#define ALPHANUMERIC                                                           \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define BUCKET_MAX       63u
#define PREFIX_MAX       800u /* a key has at most 1,024 bytes */
#define ELEMENT_PATH_MAX 200u
#define FIELD_BYTES_MAX  16384u
#define CODE_MAX         48u
#define CODES_PER_STATUS 16u
#define FIELDS_MAX       100000u

/* ---- XML ---- */

struct parse {
	XML_Parser parser;
	struct s3_document *document;
	uint32_t cap;
	struct buf path; /* "/Root/Child" */
	struct buf text;
	bool leaf; /* the open element has no child so far */
};

static void
start_ev(void *arg, const char *name, const char **attributes)
{
	struct parse *p = arg;

	(void)attributes;
	if (!p->path.len)
		p->document->root = arena_strdup(p->path.arena, name);
	buf_printf(&p->path, "/%s", name);
	p->text.len = 0;
	p->leaf = true;
	if (p->path.len > ELEMENT_PATH_MAX || p->document->n == FIELDS_MAX)
		XML_StopParser(p->parser, XML_FALSE);
}

static void
text_ev(void *arg, const char *text, int len)
{
	struct parse *p = arg;

	buf_put(&p->text, text, (size_t)len);
	if (p->text.len > FIELD_BYTES_MAX)
		XML_StopParser(p->parser, XML_FALSE);
}

static void
end_ev(void *arg, const char *name)
{
	struct parse *p = arg;
	struct s3_document *d = p->document;
	struct arena *a = p->path.arena;

	if (p->leaf) {
		d->fields =
		    arena_more(a, d->fields, d->n, &p->cap, sizeof *d->fields);
		d->fields[d->n++] = (struct s3_field){
		    arena_cstr(
			a, str_skip(buf_view(&p->path), strlen(d->root) + 2)),
		    arena_strdup(a, buf_cstr(&p->text))};
	}
	p->leaf = false;
	p->path.len -= strlen(name) + 1;
}

/* Without a document type there are no entities to expand. */
static void
doctype_ev(
    void *arg, const char *name, const char *system, const char *id, int subset)
{
	const struct parse *p = arg;

	(void)name;
	(void)system;
	(void)id;
	(void)subset;
	XML_StopParser(p->parser, XML_FALSE);
}

/* A busy server sends white space to keep the connection open. */
static struct str
skip_space(struct str text)
{
	while (text.len && *text.p && strchr(" \t\r\n", *text.p))
		text = str_skip(text, 1);
	return text;
}

bool
filestore_s3_begins_error(struct str text)
{
	static const char *const starts[] = {"<?xml", "<Error"};
	struct str rest = skip_space(text);

	for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
		if (rest.len && (str_has_prefix(rest, str_c(starts[i])) ||
				    str_has_prefix(str_c(starts[i]), rest)))
			return true;
	return false;
}

bool
filestore_s3_xml(struct arena *a, struct str text, struct s3_document *out)
{
	struct parse p = {.parser = XML_ParserCreate("UTF-8"), .document = out};
	bool ok;

	*out = (struct s3_document){.root = ""};
	if (!p.parser)
		return false;
	text = skip_space(text);
	buf_init(&p.path, a);
	buf_init(&p.text, a);
	XML_SetUserData(p.parser, &p);
	XML_SetElementHandler(p.parser, start_ev, end_ev);
	XML_SetCharacterDataHandler(p.parser, text_ev);
	XML_SetStartDoctypeDeclHandler(p.parser, doctype_ev);
	ok = text.len < INT_MAX && XML_Parse(p.parser, text.p, (int)text.len,
				       XML_TRUE) == XML_STATUS_OK;
	XML_ParserFree(p.parser);
	if (!ok)
		*out = (struct s3_document){.root = ""};
	return ok;
}

const char *
filestore_s3_field(const struct s3_document *d, const char *path)
{
	for (uint32_t i = 0; i < d->n; i++)
		if (strcmp(d->fields[i].path, path) == 0)
			return d->fields[i].text;
	return "";
}

void
filestore_s3_put_element(struct buf *b, const char *name, const char *text)
{
	buf_printf(b, "<%s>", name);
	for (; *text; text++)
		if (strchr("<>&\t\r\n", *text))
			buf_printf(b, "&#%d;", *text);
		else
			buf_u8(b, (uint8_t)*text);
	buf_printf(b, "</%s>", name);
}

/* Some servers treat keys as paths, so other names could leave the prefix. */
static bool
is_name(struct str s)
{
	return s.len && !memchr(s.p, '/', s.len) && !str_eq(s, STR(".")) &&
	       !str_eq(s, STR(".."));
}

bool
filestore_s3_names(const struct s3_document *page, const char *prefix,
    struct filestore_names *names)
{
	for (uint32_t i = 0; i < page->n; i++) {
		const struct s3_field *f = &page->fields[i];
		struct str name = str_skip(str_c(f->text), strlen(prefix));

		if (strcmp(f->path, "Contents/Key") != 0 &&
		    strcmp(f->path, "CommonPrefixes/Prefix") != 0)
			continue;
		if (!str_has_prefix(str_c(f->text), str_c(prefix)))
			return false;
		if (name.len && name.p[name.len - 1] == '/')
			name.len--;
		/* An empty name is the placeholder of the folder itself. */
		if (is_name(name))
			filestore_names_add(names, name);
		else if (name.len)
			return false;
	}
	return true;
}

/* ---- errors ---- */

/* The token service and a bulk deletion put <Error> below the root. */
const char *
filestore_s3_error_code(const struct s3_document *d)
{
	return filestore_s3_field(
	    d, strcmp(d->root, "Error") == 0 ? "Code" : "Error/Code");
}

/* Each entry is the start of codes of S3 or of the token service. The first one
 * that fits counts. */
static const struct {
	long status;
	const char *codes[CODES_PER_STATUS];
} usual_statuses[] = {{301, {"PermanentRedirect"}},
    {307, {"TemporaryRedirect", "Redirect"}}, {401, {"Unauthorized"}},
    {403, {"AccessDenied", "AccountProblem", "AllAccessDisabled",
	      "IDPRejectedClaim", "InvalidAccessKeyId", "InvalidObjectState",
	      "InvalidSecurity", "NotSignedUp", "Quota", "RegionDisabled",
	      "RequestTimeTooSkewed", "SignatureDoesNotMatch"}},
    {404, {"NoSuch"}}, {405, {"MethodNotAllowed"}},
    {409, {"ConditionalRequestConflict", "OperationAborted"}},
    {412, {"PreconditionFailed"}}, {416, {"InvalidRange"}},
    {429, {"TooManyRequests"}}, {501, {"NotImplemented"}},
    {503, {"RequestLimitExceeded", "ServiceUnavailable", "SlowDown"}},
    {400, {"Authorization", "BadDigest", "EntityToo", "ExpiredToken",
	      "IDPCommunicationError", "IncompleteBody", "Invalid",
	      "KeyTooLong", "KMS", "Malformed", "Missing", "RequestTimeout",
	      "Throttling", "TokenRefreshRequired", "ValidationError",
	      "XAmzContentSHA256Mismatch"}}};

/* An unknown error counts as a fault of the server, so it is retried. */
long
filestore_s3_status(long status, const struct s3_document *d)
{
	const struct str code = str_c(filestore_s3_error_code(d));

	if (status / 100 != 2 ||
	    (!code.len && !str_has_prefix(str_c(d->root), STR("Error"))))
		return status;
	for (size_t i = 0; i < sizeof usual_statuses / sizeof *usual_statuses;
	     i++) {
		const char *const *codes = usual_statuses[i].codes;

		for (size_t k = 0; k < CODES_PER_STATUS && codes[k]; k++)
			if (str_has_prefix(code, str_c(codes[k])))
				return usual_statuses[i].status;
	}
	return 500;
}

/* ---- headers and addresses ---- */

static bool
take_number(const char **text, struct str before, uint64_t *out)
{
	struct str digits;

	if (!str_has_prefix(str_c(*text), before))
		return false;
	digits.p = *text + before.len;
	digits.len = strspn(digits.p, "0123456789");
	*text = digits.p + digits.len;
	return str_u64(digits, out) && *out < INT64_MAX;
}

bool
filestore_s3_range(
    const char *text, uint64_t *first, uint64_t *end, uint64_t *size)
{
	if (!take_number(&text, STR("bytes "), first) ||
	    !take_number(&text, STR("-"), end) ||
	    !take_number(&text, STR("/"), size))
		return false;
	++*end;
	return !*text && *first < *end && *end <= *size;
}

struct str
filestore_s3_host(const char *endpoint)
{
	struct str host = str_c(endpoint);

	if (!str_has_prefix(host, STR("http://")) &&
	    !str_has_prefix(host, STR("https://")))
		return STR_NONE;
	host.p = strchr(endpoint, '/') + 2;
	host.len = strspn(host.p, ALPHANUMERIC ".-_:[]");
	return !host.p[host.len] || strcmp(host.p + host.len, "/") == 0
		   ? host
		   : STR_NONE;
}

bool
filestore_s3_address(struct arena *a, const char *address, const char **bucket,
    const char **prefix)
{
	const char *p;
	struct buf b;
	size_t n;

	if (!filestore_is_remote(address) || !str_utf8(str_c(address), NULL))
		return false;
	for (p = address; *p; p++)
		if ((uint8_t)*p < ' ')
			return false;
	p = address + strlen("s3://");
	n = strspn(p, ALPHANUMERIC ".-_");
	if (!strspn(p, ALPHANUMERIC) || n > BUCKET_MAX || (p[n] && p[n] != '/'))
		return false;
	*bucket = arena_cstr(a, str_of(p, n));
	buf_init(&b, a);
	/* As in a path, repeated slashes count as one. */
	for (p += n; *(p += strspn(p, "/")); p += n) {
		n = strcspn(p, "/");
		if (!is_name(str_of(p, n)) || b.len + n > PREFIX_MAX)
			return false;
		buf_printf(&b, "%.*s/", (int)n, p);
	}
	*prefix = buf_cstr(&b);
	return true;
}

const char *
filestore_s3_escape(struct arena *a, const char *text, bool path)
{
	struct buf b;

	buf_init(&b, a);
	for (; *text; text++)
		if (strchr(ALPHANUMERIC "-._~", *text) ||
		    (path && *text == '/'))
			buf_u8(&b, (uint8_t)*text);
		else
			buf_printf(&b, "%%%02X", (uint8_t)*text);
	return buf_cstr(&b);
}

/* ---- credentials ---- */

bool
filestore_s3_is_word(const char *text, const char *forbidden)
{
	for (const char *p = text; *p; p++)
		if (*p <= ' ' || *p > '~' || strchr(forbidden, *p))
			return false;
	return true;
}

bool
filestore_s3_are_valid(const struct s3_credentials *c)
{
	return *c->key_id && *c->secret &&
	       filestore_s3_is_word(c->key_id, ",") &&
	       filestore_s3_is_word(c->secret, "") &&
	       filestore_s3_is_word(c->token, "");
}

const char *
filestore_s3_shown_code(const char *code, const char *const *secrets)
{
	size_t n = strspn(code, ALPHANUMERIC ".");
	bool shown = n && n <= CODE_MAX && !code[n];

	for (; shown && *secrets; secrets++)
		shown = !**secrets ||
			(!strstr(code, *secrets) && !strstr(*secrets, code));
	return shown ? code : "no error code";
}
