/* One request to S3: its headers, the checks of its reply, retries and errors.
 *
 * Servers quote credentials in their messages, and libcurl quotes the endpoint.
 * So errors are made only from status numbers and error codes. */
#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/filestore_s3.h"

#define DOCUMENT_MAX     (8u << 20)
#define ETAG_MAX         200u
#define LENGTHY_FACTOR   10u
#define POLL_MS          50
#define BACKOFF_US       100000u
#define BACKOFF_MAX_US   10000000u
#define CLEANUP_PAUSE_US 5000000u

struct transfer {
	struct s3_store *store;
	struct s3_request *request;
	struct arena *arena;
	bool was_denied; /* in an earlier attempt */

	/* Of the last attempt. */
	struct s3_signer signer;
	const struct s3_sts_failure *no_credentials;
	struct s3_exchange exchange;
	const char *md5; /* of the body, as an ETag */
	bool truncated;  /* the reply may be an error that has lost its code */
};

/* ---- the request ---- */

static bool
has_body(const struct s3_request *r)
{
	return strcmp(r->method, "PUT") == 0 || strcmp(r->method, "POST") == 0;
}

/* OpenSSL may lack MD5. The signature covers the body in any case. */
static void
add_md5(struct transfer *t, struct s3_headers *h)
{
	uint8_t sum[16], *base64 = arena_alloc(t->arena, 2 * sizeof sum);
	struct str body = t->request->body;

	t->md5 = "";
	if (!body.len ||
	    !EVP_Digest(body.p, body.len, sum, NULL, EVP_md5(), NULL))
		return;
	EVP_EncodeBlock(base64, sum, sizeof sum);
	filestore_s3_header(h, "content-md5", (const char *)base64);
	t->md5 = arena_printf(
	    t->arena, "\"%s\"", filestore_s3_hex(t->arena, sum, sizeof sum));
}

static void
add_headers(struct transfer *t, const char *path, struct s3_headers *h)
{
	const struct s3_request *r = t->request;

	add_md5(t, h);
	if (has_body(r))
		filestore_s3_header(h, "content-type",
		    r->root && r->body.len ? "application/xml"
					   : "application/octet-stream");
	filestore_s3_header(h, "host", t->store->host);
	if (r->condition && *r->condition)
		filestore_s3_header(h, "if-match", r->condition);
	else if (r->condition)
		filestore_s3_header(h, "if-none-match", "*");
	if (r->len)
		filestore_s3_header(h, "range",
		    arena_printf(t->arena, "bytes=%" PRIu64 "-%" PRIu64,
			r->offset, r->offset + r->len - 1));
	filestore_s3_sign(
	    t->arena, t->store->conf->region, &t->signer, r, path, h);
}

static const char *
make_path(const struct transfer *t)
{
	const struct s3_store *s = t->store;

	if (!t->request->name)
		return *s->root ? s->root : "/";
	return filestore_s3_escape(t->arena,
	    arena_printf(
		t->arena, "%s/%s%s", s->root, s->prefix, t->request->name),
	    true);
}

static void
prepare(struct transfer *t)
{
	const struct s3_conf *conf = t->store->conf;
	struct s3_request *r = t->request;
	const char *path = make_path(t);

	t->exchange = (struct s3_exchange){.method = r->method,
	    .url = arena_printf(t->arena, "%s%s%s%s%s", t->store->scheme,
		t->store->host, path, r->query ? "?" : "",
		r->query ? r->query : ""),
	    .ca_file = conf->ca_file,
	    .body = has_body(r) ? &r->body : NULL,
	    .timeout_us = conf->timeout_us * (r->lengthy ? LENGTHY_FACTOR : 1),
	    .reply_max = r->len + DOCUMENT_MAX,
	    .reply = &r->reply};
	add_headers(t, path, &t->exchange.headers);
}

/* ---- one attempt ---- */

/* The ETag goes back to the server in a header. */
static bool
take_etag(const struct transfer *t)
{
	struct s3_request *r = t->request;

	r->etag = t->exchange.etag;
	r->etag_differs =
	    *t->md5 && strlen(r->etag) == strlen(t->md5) &&
	    strspn(r->etag, "\"0123456789abcdef") == strlen(t->md5) &&
	    strcmp(r->etag, t->md5) != 0;
	for (const char *p = r->etag; *p; p++)
		if (*p < ' ' || *p > '~')
			return false;
	return strlen(r->etag) <= ETAG_MAX;
}

static bool
is_requested_range(const struct transfer *t)
{
	struct s3_request *r = t->request;
	uint64_t first, end;

	r->size = r->reply.len;
	if (r->status != 206)
		return r->status == 200 && !r->offset && r->size <= r->len;
	return filestore_s3_range(t->exchange.range, &first, &end, &r->size) &&
	       first == r->offset && end - first == r->reply.len &&
	       (r->reply.len == r->len ||
		   (r->reply.len < r->len && end == r->size));
}

static enum s3_outcome
check_reply(struct transfer *t)
{
	struct s3_request *r = t->request;
	const struct str body = buf_view(&r->reply);

	/* Only the status 206 proves that the body is an object's data. */
	t->truncated = t->exchange.status != 206 &&
		       !filestore_s3_xml(t->arena, body, &r->document) &&
		       filestore_s3_begins_error(body);
	r->status = filestore_s3_status(t->exchange.status, &r->document);
	r->encrypted = *t->exchange.encryption ||
		       (r->creates && *t->signer.access.encryption);
	if (!take_etag(t))
		return S3_MALFORMED;
	/* An empty object has no range. */
	if (r->status == 416 && r->len && !r->offset) {
		r->size = r->reply.len = 0;
		return S3_DONE;
	}
	if (r->status / 100 != 2)
		return S3_REFUSED;
	if (t->truncated || (r->needs_etag && !*r->etag) ||
	    (r->root && strcmp(r->document.root, r->root) != 0))
		return S3_MALFORMED;
	return !r->len || is_requested_range(t) ? S3_DONE : S3_MALFORMED;
}

static bool
means_expired(const char *code)
{
	return strcmp(code, "ExpiredToken") == 0 ||
	       strcmp(code, "TokenRefreshRequired") == 0;
}

/* Some servers answer so to credentials that have expired or been revoked. */
static bool
means_denied(long status, const char *code)
{
	return status == 401 || status == 403 ||
	       strcmp(code, "InvalidToken") == 0;
}

/* If new credentials are denied too, the cause is a missing permission. */
static void
note_refusal(struct transfer *t)
{
	const char *code = filestore_s3_error_code(&t->request->document);
	bool denied = means_denied(t->request->status, code);

	if (means_expired(code) || (denied && !t->was_denied))
		filestore_s3_distrust(&t->signer, means_expired(code));
	t->was_denied |= denied;
}

static enum s3_outcome
attempt(struct transfer *t)
{
	struct s3_request *r = t->request;
	struct s3_store *s = t->store;
	enum s3_outcome outcome;

	r->status = 0;
	r->reply.len = 0;
	r->document = (struct s3_document){.root = ""};
	t->no_credentials = filestore_s3_signer(t->arena, s->conf, &t->signer);
	if (t->no_credentials)
		return S3_NO_CREDENTIALS;
	prepare(t);
	outcome =
	    filestore_s3_exchange(&s->connections, t->arena, &t->exchange);
	if (outcome == S3_DONE)
		outcome = check_reply(t);
	if (outcome == S3_REFUSED)
		note_refusal(t);
	return outcome;
}

/* ---- failures ---- */

static bool
means_full(long status, const char *code)
{
	return status == 507 || strstr(code, "Quota") ||
	       strstr(code, "StorageFull");
}

/* Whether only time can end the failure. An outage of the token service counts
 * once there is work to lose, so that a wrong address is reported soon. */
static bool
asks_for_patience(const struct transfer *t, enum s3_outcome outcome)
{
	const char *code = filestore_s3_error_code(&t->request->document);
	long status = t->request->status;

	if (outcome == S3_NO_CREDENTIALS)
		return t->no_credentials->is_outage && t->store->has_worked;
	if (outcome != S3_REFUSED || means_full(status, code))
		return false;
	return status == 429 || status == 503 ||
	       strcmp(code, "SlowDown") == 0 || strstr(code, "Throttling") ||
	       (means_expired(code) && filestore_s3_may_renew(&t->signer));
}

static bool
is_temporary(const struct transfer *t, enum s3_outcome outcome)
{
	static const char *const codes[] = {"RequestTimeout", "BadDigest",
	    "IncompleteBody", "XAmzContentSHA256Mismatch", "InternalError",
	    "SlowDown", "OperationAborted", "ConditionalRequestConflict"};
	const char *code = filestore_s3_error_code(&t->request->document);
	long status = t->request->status;

	if (outcome != S3_REFUSED)
		return outcome != S3_DONE && outcome != S3_UNTRUSTED;
	for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
		if (strcmp(code, codes[i]) == 0)
			return true;
	/* The request may have raced with a renewal of the credentials. */
	return !means_full(status, code) &&
	       (t->truncated || status == 408 ||
		   asks_for_patience(t, outcome) ||
		   (means_denied(status, code) &&
		       filestore_s3_may_renew(&t->signer)) ||
		   (status >= 500 && status != 501));
}

int
filestore_s3_malformed(void)
{
	return filestore_fail(
	    ERRCODE_IO_ERROR, NULL, "the S3 server sent an invalid reply");
}

static int
refused(const struct transfer *t, long status, const char *code)
{
	const struct s3_credentials *keys = &t->signer.credentials;
	const char *const secrets[] = {
	    keys->key_id, keys->secret, keys->token, NULL};
	const char *sqlstate = ERRCODE_IO_ERROR, *what = "refused the request",
		   *hint = NULL;

	if (means_full(status, code)) {
		sqlstate = ERRCODE_DISK_FULL;
		what = "is full";
	} else if (status == 401 || status == 403 ||
		   strcmp(code, "AccessDenied") == 0) {
		sqlstate = ERRCODE_INSUFFICIENT_PRIVILEGE;
		what = "denied access";
		hint = t->request->creates
			   ? "Check the credentials, s3.region, this machine's "
			     "clock, and whether the bucket's policy demands "
			     "s3.server_side_encryption or s3.kms_key_id."
			   : "Check the credentials, s3.region, the bucket's "
			     "policy and this machine's clock.";
	} else if (str_has_prefix(str_c(code), STR("KMS"))) {
		hint = "Check s3.kms_key_id, and the state and policy of that "
		       "key.";
	} else if (strcmp(code, "NoSuchBucket") == 0) {
		what = "has no such bucket";
	} else if (strcmp(code, "EntityTooSmall") == 0) {
		hint = "Increase s3.part_size.";
	} else if (means_expired(code) &&
		   t->signer.access.source != S3_FROM_WEB_IDENTITY) {
		hint = "Keep current credentials in s3.credentials_file.";
	} else if (status / 100 == 3 || strstr(code, "Authorization")) {
		hint = "Check s3.endpoint, s3.region and s3.path_style.";
	} else if (status >= 500) {
		what = "failed";
	}
	if (!hint && t->request->creates && *t->signer.access.encryption &&
	    (status == 400 || status == 501))
		hint =
		    "Check that the server supports s3.server_side_encryption.";
	return filestore_fail(sqlstate, hint, "the S3 server %s (HTTP %ld, %s)",
	    what, t->exchange.status, filestore_s3_shown_code(code, secrets));
}

static int
describe(const struct transfer *t, enum s3_outcome outcome)
{
	const char *code = filestore_s3_error_code(&t->request->document);
	long status = t->request->status;

	switch (outcome) {
	case S3_DONE:
		return 0;
	case S3_REFUSED:
		/* A 404 without this code may come from a proxy. */
		if (status == 404 && strcmp(code, "NoSuchKey") == 0)
			return ENOENT;
		return status == 412 ? FILESTORE_MISMATCH
				     : refused(t, status, code);
	case S3_NO_CREDENTIALS:
		return filestore_fail(t->no_credentials->sqlstate,
		    t->no_credentials->hint, "%s", t->no_credentials->text);
	case S3_MALFORMED:
		return filestore_s3_malformed();
	case S3_BROKEN:
	case S3_UNTRUSTED:
		return filestore_fail(ERRCODE_IO_ERROR,
		    outcome == S3_BROKEN ? "Check s3.endpoint and the network."
					 : "Check s3.endpoint and s3.ca_file.",
		    "the connection to the S3 server failed: %s",
		    t->exchange.why);
	case S3_TIMED_OUT:
		return filestore_fail(ERRCODE_IO_ERROR, NULL,
		    "the S3 server made no progress within s3.timeout");
	case S3_INTERRUPTED:
		break;
	}
	return filestore_fail(ERRCODE_QUERY_CANCELED, NULL,
	    "the request to the S3 server was canceled");
}

/* Exponential backoff with jitter. Returns false after an interrupt. */
static bool
back_off(unsigned retry)
{
	uint64_t us = BACKOFF_US, jitter, end_us;

	for (; retry && us < BACKOFF_MAX_US; retry--)
		us = 2 * us < BACKOFF_MAX_US ? 2 * us : BACKOFF_MAX_US;
	clock_random(&jitter, sizeof jitter);
	end_us = clock_mono_us() + us + jitter % us;
	while (!filestore_interrupted_us() && clock_mono_us() < end_us)
		(void)usleep(POLL_MS * 1000);
	return !filestore_interrupted_us();
}

/* Throttled attempts do not use up s3.retries, so a connection that breaks late
 * in a period of throttling is still retried. */
static enum s3_outcome
attempt_with_retries(struct transfer *t)
{
	const struct s3_conf *conf = t->store->conf;
	uint64_t patient_us = clock_mono_us() + conf->retry_us;
	enum s3_outcome outcome = attempt(t);

	for (unsigned i = 0, failures = 0;
	     outcome != S3_INTERRUPTED && is_temporary(t, outcome); i++) {
		if (asks_for_patience(t, outcome)
			? i >= conf->retries && clock_mono_us() >= patient_us
			: failures++ >= conf->retries)
			break;
		outcome = back_off(i) ? attempt(t) : S3_INTERRUPTED;
	}
	return outcome;
}

/* A failed backup has many files to remove, and must not wait for a dead server
 * once for each. So after a failure, one failed cleanup ends the others. */
int
filestore_s3_send(struct s3_store *s, struct arena *a, struct s3_request *r)
{
	struct transfer t = {.store = s, .request = r, .arena = a};
	bool hurried = r->cleanup && s->failing;
	enum s3_outcome outcome;

	if (hurried && clock_mono_us() < s->no_cleanup_until_us)
		return r->quiet ? EIO
				: filestore_fail(ERRCODE_IO_ERROR, NULL,
				      "the S3 server is unavailable");
	buf_init(&r->reply, a);
	outcome = hurried ? attempt(&t) : attempt_with_retries(&t);
	s->has_worked |= outcome == S3_DONE;
	s->failing = is_temporary(&t, outcome);
	s->no_cleanup_until_us =
	    r->cleanup ? clock_mono_us() + CLEANUP_PAUSE_US : 0;
	return r->quiet && outcome != S3_DONE ? EIO : describe(&t, outcome);
}
